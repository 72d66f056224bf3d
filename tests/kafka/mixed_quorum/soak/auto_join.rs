//! Auto-join and the upgrade from static to dynamic voters. The newest Kafka only.

use std::time::Duration;

use kraft_bridge_harness::{Tool, Voters, pause};

use crate::mixed_quorum::faults::{
    VOTERS, add_controller, directory_id, kill_and_restart, remove_controller,
};
use crate::mixed_quorum::leaders::make_leader;
use crate::mixed_quorum::member::Implementation;
use crate::mixed_quorum::quorum::{Case, NEWEST, Quorum};
use crate::mixed_quorum::teardown::stop_and_verify;

const BRIDGE: i32 = 1;
const NEW_VOTER: i32 = 4;
/// Twice the fetch timeout.
const UPDATE_DELAY: Duration = Duration::from_secs(4);

/// With `controller.quorum.auto.join.enable`, a node becomes a voter automatically: kraft-bridge under a
/// Kafka leader, and the reverse.
pub(crate) fn voters_auto_join() {
    let case = Case::new(NEWEST, Voters::Dynamic, 1)
        .keep_leadership()
        .with("controller.quorum.auto.join.enable", true);
    let mut quorum = Quorum::start(case);
    for (leader, kind) in [
        (
            2,
            Implementation::Bridge {
                keeps_leadership: true,
            },
        ),
        (BRIDGE, Implementation::Kafka(NEWEST.version)),
    ] {
        make_leader(&mut quorum, leader);
        quorum.add_observer(NEW_VOTER, kind);
        quorum.start_member(NEW_VOTER);
        quorum.wait_until_caught_up(&[1, 2, 3, NEW_VOTER]);
        let directory = directory_id(&quorum, NEW_VOTER);
        quorum.remove_member(NEW_VOTER);
        remove_controller(&quorum, NEW_VOTER, &directory);
        quorum.wait_until_caught_up(&VOTERS);
    }
    stop_and_verify(&mut quorum, None);
}

/// `kafka-features upgrade` makes the voters of a mixed quorum dynamic, without configuration changes.
pub(crate) fn static_voters_become_dynamic(leader: i32) {
    let mut quorum = Quorum::start(Case::new(NEWEST, Voters::Static, 1).keep_leadership());
    make_leader(&mut quorum, leader);
    // A voter sends its directory id to the leader one fetch timeout after it starts following.
    pause(UPDATE_DELAY);
    let upgrade = "upgrade --feature kraft.version=1";
    quorum.run_tool(Tool::Features, upgrade);
    quorum.wait_until_caught_up(&VOTERS);
    let features = quorum.run_tool(Tool::Features, "describe");
    let is_upgraded =
        |line: &str| line.contains("kraft.version") && line.contains("FinalizedVersionLevel: 1");
    assert!(features.lines().any(is_upgraded), "{features}");
    for id in VOTERS {
        kill_and_restart(&mut quorum, id);
    }
    make_leader(&mut quorum, BRIDGE);
    let status = quorum.run_tool(Tool::MetadataQuorum, "describe --status");
    for id in VOTERS {
        let directory = directory_id(&quorum, id);
        assert!(status.contains(&directory), "{directory}: {status}");
    }
    make_leader(&mut quorum, 3);
    remove_controller(&quorum, BRIDGE, &directory_id(&quorum, BRIDGE));
    quorum.wait_until_caught_up(&[2, 3]);
    add_controller(&quorum, BRIDGE);
    stop_and_verify(&mut quorum, None);
}
