//! Offline migration for each supported release and kind of quorum. Slow, so run separately:
//!
//! ```text
//! ./test soak matrix
//! ```

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{Shutdown, Voters};

use super::old_releases;
use crate::offline::migration::Case;
use crate::offline::scenarios;

/// Returns a case with controlled shutdown, which leaves only the last broker in each ISR.
fn controlled_shutdown(from: &'static str, to: &'static str) -> Case {
    Case {
        shutdown: Shutdown::Controlled,
        ..Case::new(from, to)
    }
}

#[test]
#[ignore = "soak test"]
fn from_3_9_to_3_9_with_three_controllers_and_late_broker() {
    scenarios::migrate_with_late_broker(&Case {
        controllers: 3,
        ..Case::new(KAFKA_3_9, KAFKA_3_9)
    });
}

#[test]
#[ignore = "soak test"]
fn from_3_9_to_3_9_with_three_bridge_controllers() {
    scenarios::migrate_and_check(&Case {
        controllers: 3,
        use_bridge: true,
        ..Case::new(KAFKA_3_9, KAFKA_3_9)
    });
}

#[test]
#[ignore = "soak test"]
fn from_3_9_to_newest_with_three_dynamic_voters() {
    scenarios::migrate_and_check(&Case {
        controllers: 3,
        voters: Voters::Dynamic,
        ..Case::new(KAFKA_3_9, KAFKA_NEWEST)
    });
}

#[test]
#[ignore = "soak test"]
fn from_3_9_to_newest_after_controlled_shutdown() {
    scenarios::migrate_and_check(&controlled_shutdown(KAFKA_3_9, KAFKA_NEWEST));
}

#[test]
#[ignore = "soak test"]
fn from_3_8_to_4_3() {
    scenarios::migrate_and_check(&controlled_shutdown("3.8.1", "4.3.1"));
}

#[test]
#[ignore = "soak test"]
fn from_3_7_to_4_2() {
    scenarios::migrate_and_check(&controlled_shutdown("3.7.2", "4.2.0"));
}

#[test]
#[ignore = "soak test"]
fn from_3_6_to_4_1() {
    scenarios::migrate_and_check(&controlled_shutdown("3.6.2", "4.1.1"));
}

#[test]
#[ignore = "soak test"]
fn from_3_4_to_4_0() {
    scenarios::migrate_and_check(&controlled_shutdown("3.4.1", "4.0.2"));
}

#[test]
#[ignore = "soak test"]
fn from_2_8_to_newest() {
    scenarios::migrate_and_check(&controlled_shutdown("2.8.2", KAFKA_NEWEST));
}

#[test]
#[ignore = "soak test"]
fn from_1_1_to_newest() {
    scenarios::migrate_and_check(&controlled_shutdown("1.1.1", KAFKA_NEWEST));
}

#[test]
#[ignore = "soak test"]
fn from_0_11_to_newest() {
    scenarios::migrate_and_check(&controlled_shutdown("0.11.0.3", KAFKA_NEWEST));
}

#[test]
#[ignore = "soak test"]
fn from_0_10_2_to_newest() {
    old_releases::migrate_and_check("0.10.2.2");
}

#[test]
#[ignore = "soak test"]
fn from_0_8_2_to_newest() {
    old_releases::migrate_and_check("0.8.2.2");
}

#[test]
#[ignore = "soak test"]
fn from_2_8_to_newest_with_a_late_broker() {
    scenarios::migrate_with_late_broker(&Case::new("2.8.2", KAFKA_NEWEST));
}

#[test]
#[ignore = "soak test"]
fn all_sources_of_kafka_1_1_give_the_same_records() {
    scenarios::compare_sources("1.1.1");
}
