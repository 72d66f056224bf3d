//! Online migrations as described in docs/guides/manual-migration.md: under continuous load, and with rollback. Slow
//! and timing-sensitive, so run separately in release mode:
//!
//! ```text
//! ./test soak full_cluster
//! ```

mod faults;
mod rehearsal;
mod rollback;
mod traffic;
mod under_load;

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use under_load::Case;

#[test]
#[ignore = "soak test"]
fn no_loss_from_3_9_to_newest_with_tls_and_sasl_zookeeper() {
    under_load::migrate_under_load(&Case {
        is_secured: true,
        ..Case::new(KAFKA_3_9).up_to(KAFKA_NEWEST)
    });
}

#[test]
#[ignore = "soak test"]
fn no_loss_with_kafka_3_8() {
    under_load::migrate_under_load(&Case::new("3.8.1"));
}

#[test]
#[ignore = "soak test"]
fn no_loss_with_kafka_3_7() {
    under_load::migrate_under_load(&Case::new("3.7.2"));
}

#[test]
#[ignore = "soak test"]
fn no_loss_from_3_6_to_newest() {
    under_load::migrate_under_load(&Case::new("3.6.2").up_to(KAFKA_NEWEST));
}

/// Kafka 3.4 must be upgraded before an online migration.
#[test]
#[ignore = "soak test"]
fn no_loss_from_3_4_to_newest_via_3_9() {
    under_load::migrate_under_load(&Case::upgraded("3.4.1").up_to(KAFKA_NEWEST));
}

/// Kafka 2.8 must be upgraded first too, and its ZooKeeper cannot be watched for changes.
#[test]
#[ignore = "soak test"]
fn no_loss_from_2_8_via_3_9() {
    under_load::migrate_under_load(&Case::upgraded("2.8.2"));
}

#[test]
#[ignore = "soak test"]
fn rollback_from_every_phase_allows_remigration() {
    rollback::roll_back_from_every_phase();
}

#[test]
#[ignore = "soak test"]
fn stores_converge_under_random_faults() {
    faults::run_faults(1);
}
