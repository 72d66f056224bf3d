//! Migrates whole clusters, changes them in KRaft mode, reverts them with `revert`, and migrates them again.
//! Kafka's own clients check the result.
//!
//! `./test soak revert` covers the other releases, combined nodes, `--undo` and the online method.

mod checks;
mod groups;
mod scenario;
mod soak;
mod workload;

use kraft_bridge_harness::HookedOptions;
use scenario::{Scenario, options};

#[test]
fn secured_2_8_is_reverted_with_converted_records() {
    let options = HookedOptions {
        has_zookeeper_sasl: true,
        ..options("2.8.2", 2)
    };
    let scenario = Scenario::start("revert-2.8", options, "offline", &[3000]);
    scenario.revert_and_migrate_again();
}
