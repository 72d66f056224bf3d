//! Moves leadership to a chosen node without restarting any node.

use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{Voters, pause};
use serde_json::Value;

use super::broker::Broker;
use super::faults::VOTERS;
use super::quorum::{Case, Quorum, Release};
use super::teardown::stop_and_verify;
use crate::PROGRAM;

/// Long enough for a paused node to miss some records.
const LAG: Duration = Duration::from_millis(1_500);

/// Long enough for an election after the leader stops responding.
const ELECTION_TIME: Duration = Duration::from_secs(6);

/// Makes a voter the leader. The third voter is paused until it lags, then the leader is paused, so only the
/// chosen voter has all committed records. The old leader is then resumed.
///
/// Returns the epoch in which all voters caught up: that of the chosen node, unless it has resigned.
pub(crate) fn make_leader(quorum: &mut Quorum, id: i32) -> i64 {
    let status = quorum.wait_until_caught_up(&VOTERS);
    if status.leader == id {
        return status.epoch;
    }
    let third = VOTERS
        .into_iter()
        .find(|other| ![id, status.leader].contains(other));
    let third = third.unwrap();
    quorum.member_mut(third).pause();
    pause(LAG);
    quorum.member_mut(status.leader).pause();
    quorum.member_mut(third).resume();
    if [id, third]
        .iter()
        .any(|voter| quorum.member(*voter).kind.stays_leader())
    {
        quorum.wait_for("another leader", |current| current.epoch > status.epoch);
    } else {
        pause(ELECTION_TIME);
    }
    quorum.member_mut(status.leader).resume();
    quorum.wait_until_caught_up(&VOTERS).epoch
}

/// Makes each voter leader in turn. A kraft-bridge node commits the first record of its epoch and resigns.
pub(crate) fn every_voter_can_lead(release: Release, voters: Voters, bridge_nodes: usize) {
    let mut quorum = Quorum::start(Case::new(release, voters, bridge_nodes));
    let broker = Broker::start(&quorum);
    for id in VOTERS.into_iter().chain(VOTERS) {
        make_leader(&mut quorum, id);
    }
    let status = quorum.wait_for("an Apache Kafka leader", |current| {
        !quorum.is_bridge(current.leader)
    });
    broker.smoke_test(&quorum, "after");
    let later = quorum.wait_until_caught_up(&VOTERS);
    assert_eq!((later.leader, later.epoch), (status.leader, status.epoch));
    stop_and_verify(&mut quorum, Some(broker));
    let leaders = leaders_in_log(&quorum);
    for id in VOTERS {
        assert!(
            leaders.contains(&i64::from(id)),
            "{id} was never leader: {leaders:?}"
        );
    }
}

/// Returns the leader of each epoch that has a record, according to `kraft-bridge dump`.
fn leaders_in_log(quorum: &Quorum) -> Vec<i64> {
    let segment = quorum.log_dirs()[0].join(format!("{:020}.log", 0));
    let output = Command::new(PROGRAM)
        .args(["--json", "dump"])
        .arg(segment)
        .output()
        .unwrap();
    let lines = String::from_utf8(output.stdout).unwrap();
    let records = lines
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    records
        .filter(|record| record["type"] == "LeaderChange")
        .map(|record| record["data"]["leaderId"].as_i64().unwrap())
        .collect()
}
