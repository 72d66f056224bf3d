//! Offline migration with real Kafka: stop a ZooKeeper-mode cluster, run kraft-bridge, start Apache Kafka in
//! KRaft mode on the same data directories, and check that nothing is lost.
//!
//! Each source cluster (three brokers with two disks each, 200 partitions, populated by
//! `kraft_bridge_harness::fill`) is created for each case. `./test soak matrix`
//! covers more releases and kinds of quorum.

mod administration;
mod checks;
mod data;
mod migration;
mod scenarios;
mod soak;

use kraft_bridge_harness::Shutdown;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use migration::Case;

#[test]
fn from_3_9_to_newest_with_three_controllers_and_late_broker() {
    scenarios::migrate_with_late_broker(&Case {
        controllers: 3,
        ..Case::new(KAFKA_3_9, KAFKA_NEWEST)
    });
}

#[test]
fn from_0_11_to_3_9() {
    scenarios::migrate_and_check(&Case {
        shutdown: Shutdown::Controlled,
        ..Case::new("0.11.0.3", KAFKA_3_9)
    });
}

#[test]
fn from_3_9_to_newest_with_bridge_controller() {
    scenarios::migrate_and_check(&Case {
        use_bridge: true,
        ..Case::new(KAFKA_3_9, KAFKA_NEWEST)
    });
}

#[test]
fn all_sources_give_the_same_records() {
    scenarios::compare_sources(KAFKA_3_9);
}
