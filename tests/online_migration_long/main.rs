//! Migrations of clusters that run, as docs/online-migration.md tells them: under load from the first minute to the last, and
//! going back. Takes long, so it has a command of its own; and holds the program to times, so it is built as for users:
//!
//! ```text
//! cargo test --release --test online_migration_long
//! ```

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(clippy::print_stdout, reason = "what was done is told with --nocapture")]

#[path = "../native_quorum_long/fencing.rs"]
mod fencing;
mod going_back;
#[path = "../online_migration/ours.rs"]
mod ours;
mod rehearsing;
mod struck;
#[path = "../verify_dual_write/support.rs"]
mod support;
mod traffic;
mod under_load;
#[path = "../verify_dual_write/watching.rs"]
mod watching;

use kraft_bridge_harness::turn;
use under_load::Case;

#[test]
fn nothing_acknowledged_is_lost_from_3_9_to_4_3_beside_an_ensemble_that_wants_tls_and_a_login() {
    let _turn = turn();
    under_load::nothing_acknowledged_is_lost(&Case {
        is_secured: true,
        ..Case::of("3.9.2").up_to("4.3.1")
    });
}

#[test]
fn nothing_acknowledged_is_lost_by_brokers_of_3_8() {
    let _turn = turn();
    under_load::nothing_acknowledged_is_lost(&Case::of("3.8.1"));
}

#[test]
fn nothing_acknowledged_is_lost_by_brokers_of_3_7() {
    let _turn = turn();
    under_load::nothing_acknowledged_is_lost(&Case::of("3.7.2"));
}

#[test]
fn nothing_acknowledged_is_lost_from_3_6_to_4_3() {
    let _turn = turn();
    under_load::nothing_acknowledged_is_lost(&Case::of("3.6.2").up_to("4.3.1"));
}

/// 3.4 cannot be migrated while it runs.
#[test]
fn nothing_acknowledged_is_lost_from_3_4_to_4_3_by_way_of_3_9() {
    let _turn = turn();
    under_load::nothing_acknowledged_is_lost(&Case::upgraded("3.4.1").up_to("4.3.1"));
}

/// Nor can 2.8, whose ZooKeeper moreover tells nobody what changes.
#[test]
fn nothing_acknowledged_is_lost_by_brokers_of_2_8_that_are_upgraded_on_the_way() {
    let _turn = turn();
    under_load::nothing_acknowledged_is_lost(&Case::upgraded("2.8.2"));
}

#[test]
fn a_cluster_goes_back_from_every_phase_and_can_be_migrated_again() {
    let _turn = turn();
    going_back::a_cluster_goes_back_from_every_phase();
}

#[test]
fn both_stores_come_to_hold_the_same_whatever_strikes_for_a_quarter_of_an_hour() {
    let _turn = turn();
    struck::both_stores_come_to_hold_the_same_whatever_strikes(1);
}
