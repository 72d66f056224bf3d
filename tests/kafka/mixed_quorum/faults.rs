//! Faults of a single node: kill, pause and directory loss. All voters must catch up afterwards.

use std::fs;
use std::time::Duration;

use kraft_bridge_harness::{Tool, Voters, pause};

use super::broker::Broker;
use super::leaders::make_leader;
use super::member::Implementation;
use super::quorum::{Case, Quorum};
use super::teardown::stop_and_verify;

/// Longer than every quorum timeout.
const PAUSE: Duration = Duration::from_secs(10);

/// The voters of every case.
pub(crate) const VOTERS: [i32; 3] = [1, 2, 3];

/// Starts a quorum with a broker and applies every fault to every voter.
pub(crate) fn every_node_survives_every_fault(case: Case) {
    let mut quorum = Quorum::start(case);
    let broker = Broker::start(&quorum);
    broker.smoke_test(&quorum, "before");
    for fault in [kill_and_restart, pause_and_resume, wipe_and_restart] {
        for id in VOTERS {
            fault(&mut quorum, id);
        }
    }
    broker.smoke_test(&quorum, "after");
    stop_and_verify(&mut quorum, Some(broker));
}

/// Kills the node and restarts it on its existing directory.
pub(crate) fn kill_and_restart(quorum: &mut Quorum, id: i32) {
    quorum.member_mut(id).kill();
    quorum.wait_for_stable_leader();
    quorum.start_member(id);
    quorum.wait_until_caught_up(&VOTERS);
}

/// Suspends the node until the others continue without it, then resumes it.
pub(crate) fn pause_and_resume(quorum: &mut Quorum, id: i32) {
    quorum.member_mut(id).pause();
    pause(PAUSE);
    quorum.wait_for_stable_leader();
    quorum.member_mut(id).resume();
    quorum.wait_until_caught_up(&VOTERS);
}

/// Stops the node, wipes and formats its directory, and restarts it. A static voter rejoins as itself; a
/// dynamic one is removed and added with its new directory id.
///
/// Voter changes need a stable leader. If no other node stays leader, a kraft-bridge node does so
/// temporarily.
pub(crate) fn wipe_and_restart(quorum: &mut Quorum, id: i32) {
    let stays = |other: &i32| *other != id && quorum.member(*other).kind.stays_leader();
    if quorum.case.voters == Voters::Static || VOTERS.iter().any(stays) {
        return replace_directory(quorum, id);
    }
    let interim_leader = VOTERS.into_iter().find(|other| *other != id).unwrap();
    restart_as(
        quorum,
        interim_leader,
        Implementation::Bridge {
            keeps_leadership: true,
        },
    );
    replace_directory(quorum, id);
    make_leader(quorum, id);
    restart_as(
        quorum,
        interim_leader,
        Implementation::Bridge {
            keeps_leadership: false,
        },
    );
}

fn restart_as(quorum: &mut Quorum, id: i32, kind: Implementation) {
    quorum.member_mut(id).stop();
    quorum.member_mut(id).kind = kind;
    quorum.start_member(id);
    quorum.wait_until_caught_up(&VOTERS);
}

fn replace_directory(quorum: &mut Quorum, id: i32) {
    let old_id = directory_id(quorum, id);
    quorum.member_mut(id).stop();
    fs::remove_dir_all(&quorum.member(id).dir).unwrap();
    quorum.format_member(quorum.member(id), None);
    if quorum.case.voters == Voters::Dynamic {
        remove_controller(quorum, id, &old_id);
    }
    quorum.start_member(id);
    if quorum.case.voters == Voters::Dynamic {
        assert_ne!(directory_id(quorum, id), old_id);
        add_controller(quorum, id);
    }
    quorum.wait_until_caught_up(&VOTERS);
}

/// Reads `directory.id` from a node's `meta.properties`.
pub(crate) fn directory_id(quorum: &Quorum, id: i32) -> String {
    let text = fs::read_to_string(quorum.member(id).dir.join("meta.properties")).unwrap();
    let line = text.lines().find_map(|line| line.strip_prefix("directory.id="));
    line.unwrap().to_owned()
}

/// Runs `kafka-metadata-quorum remove-controller`.
pub(crate) fn remove_controller(quorum: &Quorum, id: i32, directory: &str) {
    let arguments = format!("remove-controller --controller-id {id} --controller-directory-id {directory}");
    let output = quorum.run_tool(Tool::MetadataQuorum, &arguments);
    assert!(output.contains("KRaft controller"), "{output}");
}

/// Runs `kafka-metadata-quorum add-controller` once the node has caught up.
pub(crate) fn add_controller(quorum: &Quorum, id: i32) {
    quorum.wait_for(&format!("observer {id} has caught up"), |status| {
        let end = status.observers.get(&id).copied().flatten();
        end >= Some(status.high_watermark)
    });
    let config = quorum.member(id).config.display();
    let arguments = format!("--command-config {config} add-controller");
    let output = quorum.run_tool(Tool::MetadataQuorum, &arguments);
    assert!(output.contains("Added controller"), "{output}");
}
