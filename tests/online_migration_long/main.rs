//! Online migrations as described in docs/online-migration.md: under continuous load, and with rollback. Slow
//! and timing-sensitive, so run separately in release mode:
//!
//! ```text
//! cargo test --release --test online_migration_long
//! ```

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(clippy::print_stdout, reason = "progress is shown with --nocapture")]

#[path = "../online_migration/bridge.rs"]
mod bridge;
mod faults;
#[path = "../native_quorum_long/fencing.rs"]
mod fencing;
mod rehearsal;
mod rollback;
#[path = "../verify_dual_write/support.rs"]
mod support;
mod traffic;
mod under_load;
#[path = "../verify_dual_write/watching.rs"]
mod watching;

use kraft_bridge_harness::cluster_lock;
use under_load::Case;

#[test]
fn no_loss_from_3_9_to_4_3_with_tls_and_sasl_zookeeper() {
    let _guard = cluster_lock();
    under_load::migrate_under_load(&Case {
        is_secured: true,
        ..Case::new("3.9.2").up_to("4.3.1")
    });
}

#[test]
fn no_loss_with_kafka_3_8() {
    let _guard = cluster_lock();
    under_load::migrate_under_load(&Case::new("3.8.1"));
}

#[test]
fn no_loss_with_kafka_3_7() {
    let _guard = cluster_lock();
    under_load::migrate_under_load(&Case::new("3.7.2"));
}

#[test]
fn no_loss_from_3_6_to_4_3() {
    let _guard = cluster_lock();
    under_load::migrate_under_load(&Case::new("3.6.2").up_to("4.3.1"));
}

/// Kafka 3.4 must be upgraded before an online migration.
#[test]
fn no_loss_from_3_4_to_4_3_via_3_9() {
    let _guard = cluster_lock();
    under_load::migrate_under_load(&Case::upgraded("3.4.1").up_to("4.3.1"));
}

/// Kafka 2.8 must be upgraded first too, and its ZooKeeper cannot be watched for changes.
#[test]
fn no_loss_from_2_8_via_3_9() {
    let _guard = cluster_lock();
    under_load::migrate_under_load(&Case::upgraded("2.8.2"));
}

#[test]
fn rollback_from_every_phase_allows_remigration() {
    let _guard = cluster_lock();
    rollback::roll_back_from_every_phase();
}

#[test]
fn stores_converge_under_random_faults() {
    let _guard = cluster_lock();
    faults::run_faults(1);
}
