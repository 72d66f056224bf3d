//! What a rehearsal has shown, as text and as JSON.

use std::collections::BTreeSet;
use std::fmt;

use kraft_bridge_migration::diff::Difference;
use kraft_bridge_migration::online::rehearsal::Changes;
use kraft_bridge_migration::online::status::{Standing, write_way};
use kraft_bridge_migration::parity::summary::in_one_line;
use kraft_bridge_migration::parity::{Report, Verdict};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};
use kraft_bridge_protocol::text::Visible;
use serde::Serialize;

/// Names that are written out in a line; the rest is counted.
const EXAMPLES: usize = 10;

/// What became of the copy.
pub(super) struct Found {
    pub(super) znodes: Changes,
    /// Partitions that no running broker can lead.
    pub(super) without_leader: Vec<String>,
    /// The comparison of the copy with the log; none before the log holds the cluster.
    pub(super) parity: Option<Report>,
    pub(super) obstacles: Vec<String>,
}

/// The answer.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Answer {
    state: MigrationPhase,
    /// What the controllers change in ZooKeeper.
    znodes: Changes,
    /// Partitions that no running broker can lead afterwards.
    without_leader: Vec<String>,
    /// Whether ZooKeeper holds the same as the log then; absent if there is nothing to compare.
    #[serde(skip_serializing_if = "Option::is_none")]
    verdict: Option<Verdict>,
    differences: Vec<Difference>,
    /// In this order, one after the other.
    restarts: Vec<Restart>,
    /// What has to be done first.
    pub(super) obstacles: Vec<String>,
    /// What to do then, in this order.
    next: Vec<String>,
}

/// A broker that is restarted in another mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Restart {
    broker: NodeId,
    mode: Mode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
enum Mode {
    /// Before the controllers give the cluster back.
    Migration,
    /// Afterwards.
    Zookeeper,
}

impl Answer {
    /// Of how the migration stands, and of what was found if there is a way back to rehearse.
    pub(super) fn new(told: OnlineMigrationResponse, found: Option<Found>) -> Answer {
        let standing = Standing::to_go_back(told.clone());
        let mut answer = Answer {
            state: told.phase,
            znodes: Changes::default(),
            without_leader: Vec::new(),
            verdict: None,
            differences: Vec::new(),
            restarts: Vec::new(),
            obstacles: standing.obstacles,
            next: standing.next,
        };
        if let Some(found) = found {
            answer.obstacles.extend(obstacles(&found));
            answer.restarts = restarts(&told);
            answer.next = next(told);
            answer.znodes = found.znodes;
            answer.without_leader = found.without_leader;
            answer.verdict = found.parity.as_ref().map(|report| report.verdict);
            answer.differences = found.parity.map_or_else(Vec::new, |report| report.differences);
        }
        answer
    }
}

/// What only a rehearsal shows.
fn obstacles(found: &Found) -> impl Iterator<Item = String> {
    let leaders = (!found.without_leader.is_empty()).then(|| {
        let partitions = listed(&found.without_leader);
        format!("partitions without a leader: {partitions}: start a broker that holds them in sync first")
    });
    let report = found.parity.as_ref();
    let differs = report
        .filter(|report| report.verdict != Verdict::Equal)
        .map(|report| {
            let verdict = in_one_line(report);
            format!("ZooKeeper would not hold what the log holds: {verdict}")
        });
    found.obstacles.iter().cloned().chain(leaders).chain(differs)
}

/// Brokers in KRaft mode come back first; none is left without a controller then.
fn restarts(told: &OnlineMigrationResponse) -> Vec<Restart> {
    let in_mode = |mode| {
        move |broker: &NodeId| Restart {
            broker: *broker,
            mode,
        }
    };
    let first = told.kraft_brokers.iter().map(in_mode(Mode::Migration));
    let then = everybody(told).into_iter();
    first
        .chain(then.map(|broker| in_mode(Mode::Zookeeper)(&broker)))
        .collect()
}

fn everybody(told: &OnlineMigrationResponse) -> BTreeSet<NodeId> {
    let brokers = told.kraft_brokers.iter().chain(&told.zookeeper_brokers);
    brokers.copied().collect()
}

/// The whole way, as `rollback` tells it piece by piece.
fn next(told: OnlineMigrationResponse) -> Vec<String> {
    let apply = "give the cluster back with `kraft-bridge rollback --apply`, once nothing is in the way";
    let gone_back = OnlineMigrationResponse {
        phase: MigrationPhase::GoneBack,
        zookeeper_brokers: everybody(&told).into_iter().collect(),
        ..told
    };
    let afterwards = Standing::to_go_back(gone_back).next;
    [apply.to_owned()].into_iter().chain(afterwards).collect()
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verdict = self
            .verdict
            .map_or_else(|| "-".to_owned(), |verdict| verdict.to_string());
        let restarts = |mode| {
            let brokers = self.restarts.iter().filter(move |restart| restart.mode == mode);
            listed(
                &brokers
                    .map(|restart| restart.broker.to_string())
                    .collect::<Vec<_>>(),
            )
        };
        for (name, value) in [
            ("state", self.state.name().to_owned()),
            ("znodes made", listed(&self.znodes.made)),
            ("znodes changed", listed(&self.znodes.changed)),
            ("znodes deleted", listed(&self.znodes.deleted)),
            ("written again as they are", listed(&self.znodes.renewed)),
            ("ZooKeeper beside the log", verdict),
            ("partitions without leader", listed(&self.without_leader)),
            ("restart in migration mode", restarts(Mode::Migration)),
            ("then in ZooKeeper mode", restarts(Mode::Zookeeper)),
        ] {
            writeln!(f, "{name:<27}{value}")?;
        }
        write_way(f, &self.obstacles, &self.next)
    }
}

/// The first names, and how many there are besides.
fn listed(names: &[String]) -> String {
    if names.is_empty() {
        return "none".to_owned();
    }
    let first: Vec<String> = names
        .iter()
        .take(EXAMPLES)
        .map(|name| Visible(name).to_string())
        .collect();
    match names.len() - first.len() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(kraft: &[i32], zookeeper: &[i32]) -> OnlineMigrationResponse {
        let ids = |ids: &[i32]| ids.iter().copied().map(NodeId).collect();
        OnlineMigrationResponse {
            phase: MigrationPhase::Migration,
            kraft_brokers: ids(kraft),
            zookeeper_brokers: ids(zookeeper),
            speaks_to_zookeeper: true,
            ..Default::default()
        }
    }

    fn found() -> Found {
        Found {
            znodes: Changes {
                deleted: vec!["/controller".to_owned(), "/migration".to_owned()],
                renewed: (0..12).map(|id| format!("/{id}")).collect(),
                ..Changes::default()
            },
            without_leader: Vec::new(),
            parity: None,
            obstacles: Vec::new(),
        }
    }

    #[test]
    fn whoever_reads_it_sees_the_whole_way_back() {
        let answer = Answer::new(told(&[], &[1, 2]), Some(found())).to_string();
        let expected = "\
state                      Migration
znodes made                none
znodes changed             none
znodes deleted             /controller, /migration
written again as they are  /0, /1, /2, /3, /4, /5, /6, /7, /8, /9 and 2 more
ZooKeeper beside the log   -
partitions without leader  none
restart in migration mode  none
then in ZooKeeper mode     1, 2
next: give the cluster back with `kraft-bridge rollback --apply`, once nothing is in the way
next: restart brokers 1, 2, one after the other";
        assert!(answer.starts_with(expected), "{answer}");
    }

    #[test]
    fn brokers_in_kraft_mode_are_restarted_twice_and_are_in_the_way_until_then() {
        let answer = Answer::new(told(&[1, 3], &[2]), Some(found()));
        let restarts: Vec<_> = answer
            .restarts
            .iter()
            .map(|one| (one.broker.0, one.mode))
            .collect();
        let (first, then) = (Mode::Migration, Mode::Zookeeper);
        assert_eq!(
            restarts,
            [(1, first), (3, first), (1, then), (2, then), (3, then)]
        );
        assert_eq!(answer.obstacles.len(), 1, "{answer}");
    }

    #[test]
    fn what_only_the_copy_shows_is_in_the_way_as_well() {
        let found = Found {
            without_leader: vec!["orders-3".to_owned()],
            obstacles: vec!["a stone".to_owned()],
            ..found()
        };
        let answer = Answer::new(told(&[], &[1]), Some(found));
        assert_eq!(answer.obstacles[0], "a stone");
        assert!(answer.obstacles[1].contains("orders-3"), "{answer}");
    }

    #[test]
    fn where_there_is_no_way_back_nothing_is_restarted() {
        let ended = OnlineMigrationResponse {
            phase: MigrationPhase::PostMigration,
            ..told(&[1], &[])
        };
        let answer = Answer::new(ended, None);
        assert!(answer.restarts.is_empty() && answer.next.is_empty(), "{answer}");
        assert_eq!(answer.obstacles.len(), 1);
    }
}
