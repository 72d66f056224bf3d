//! Output of `rehearse`, as text and JSON.

use std::collections::BTreeSet;
use std::fmt;

use kraft_bridge_migration::diff::Difference;
use kraft_bridge_migration::online::rehearsal::ZnodeChanges;
use kraft_bridge_migration::online::status::{MigrationStatus, write_blockers_and_steps};
use kraft_bridge_migration::parity::summary::one_line_summary;
use kraft_bridge_migration::parity::{ParityReport, Verdict};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};
use kraft_bridge_protocol::text::Escaped;
use serde::Serialize;

/// Maximum number of names printed per line.
const EXAMPLES_MAX: usize = 10;

/// Result of rolling back the in-memory copy.
pub(super) struct SimulatedRollback {
    pub(super) znodes: ZnodeChanges,
    /// Partitions that no running broker can lead.
    pub(super) without_leader: Vec<String>,
    /// Comparison of the copy with the log; `None` before the metadata has been copied to the log.
    pub(super) parity: Option<ParityReport>,
    pub(super) blockers: Vec<String>,
}

/// Output of `rehearse`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RehearseOutput {
    state: MigrationPhase,
    /// The changes that the controllers would make in ZooKeeper.
    znodes: ZnodeChanges,
    /// Partitions that no running broker can lead afterwards.
    without_leader: Vec<String>,
    /// Whether ZooKeeper would match the log afterwards; `None` if there is nothing to compare.
    #[serde(skip_serializing_if = "Option::is_none")]
    verdict: Option<Verdict>,
    differences: Vec<Difference>,
    /// Broker restarts, to be performed one at a time in this order.
    restarts: Vec<Restart>,
    /// Problems that block the rollback.
    pub(super) obstacles: Vec<String>,
    /// Next steps, in order.
    next: Vec<String>,
}

/// A restart of a broker in another mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Restart {
    broker: NodeId,
    mode: BrokerMode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
enum BrokerMode {
    /// Migration mode, before the rollback.
    Migration,
    /// ZooKeeper mode, after the rollback.
    Zookeeper,
}

impl RehearseOutput {
    /// Combines the migration status with the simulation result, which is `None` if the phase allows no
    /// rollback.
    pub(super) fn new(
        response: OnlineMigrationResponse,
        simulation: Option<SimulatedRollback>,
    ) -> RehearseOutput {
        let status = MigrationStatus::for_rollback(response.clone());
        let mut output = RehearseOutput {
            state: response.phase,
            znodes: ZnodeChanges::default(),
            without_leader: Vec::new(),
            verdict: None,
            differences: Vec::new(),
            restarts: Vec::new(),
            obstacles: status.obstacles,
            next: status.next,
        };
        if let Some(simulation) = simulation {
            output.obstacles.extend(simulation_blockers(&simulation));
            output.restarts = restarts(&response);
            output.next = next_steps(response);
            output.znodes = simulation.znodes;
            output.without_leader = simulation.without_leader;
            output.verdict = simulation.parity.as_ref().map(|report| report.verdict);
            output.differences = simulation
                .parity
                .map_or_else(Vec::new, |report| report.differences);
        }
        output
    }
}

/// Returns the blockers that only the simulation detects.
fn simulation_blockers(simulation: &SimulatedRollback) -> impl Iterator<Item = String> {
    let leaders = (!simulation.without_leader.is_empty()).then(|| {
        let partitions = abbreviate(&simulation.without_leader);
        format!(
            "partitions would have no leader: {partitions}; first start a broker that has an in-sync \
             replica of them"
        )
    });
    let report = simulation.parity.as_ref();
    let differs = report
        .filter(|report| report.verdict != Verdict::Equal)
        .map(|report| {
            let verdict = one_line_summary(report);
            format!("ZooKeeper would differ from the metadata log: {verdict}")
        });
    simulation.blockers.iter().cloned().chain(leaders).chain(differs)
}

/// Returns the restarts. KRaft-mode brokers come first, so that no broker is left without a controller.
fn restarts(response: &OnlineMigrationResponse) -> Vec<Restart> {
    let in_mode = |mode| {
        move |broker: &NodeId| Restart {
            broker: *broker,
            mode,
        }
    };
    let first = response.kraft_brokers.iter().map(in_mode(BrokerMode::Migration));
    let then = all_brokers(response).into_iter();
    first
        .chain(then.map(|broker| in_mode(BrokerMode::Zookeeper)(&broker)))
        .collect()
}

fn all_brokers(response: &OnlineMigrationResponse) -> BTreeSet<NodeId> {
    let brokers = response.kraft_brokers.iter().chain(&response.zookeeper_brokers);
    brokers.copied().collect()
}

/// Returns all steps of the rollback, which `rollback` prints one phase at a time.
fn next_steps(response: OnlineMigrationResponse) -> Vec<String> {
    let apply = "roll back with `kraft-bridge rollback --apply` once there are no blockers";
    let rolled_back = OnlineMigrationResponse {
        phase: MigrationPhase::RolledBack,
        zookeeper_brokers: all_brokers(&response).into_iter().collect(),
        ..response
    };
    let afterwards = MigrationStatus::for_rollback(rolled_back).next;
    [apply.to_owned()].into_iter().chain(afterwards).collect()
}

impl fmt::Display for RehearseOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verdict = self
            .verdict
            .map_or_else(|| "-".to_owned(), |verdict| verdict.to_string());
        let restarts = |mode| {
            let brokers = self.restarts.iter().filter(move |restart| restart.mode == mode);
            abbreviate(
                &brokers
                    .map(|restart| restart.broker.to_string())
                    .collect::<Vec<_>>(),
            )
        };
        for (name, value) in [
            ("state", self.state.name().to_owned()),
            ("znodes created", abbreviate(&self.znodes.created)),
            ("znodes changed", abbreviate(&self.znodes.changed)),
            ("znodes deleted", abbreviate(&self.znodes.deleted)),
            ("znodes rewritten as is", abbreviate(&self.znodes.rewritten)),
            ("parity with the log", verdict),
            ("partitions without leader", abbreviate(&self.without_leader)),
            ("restart in migration mode", restarts(BrokerMode::Migration)),
            ("then in ZooKeeper mode", restarts(BrokerMode::Zookeeper)),
        ] {
            writeln!(f, "{name:<27}{value}")?;
        }
        write_blockers_and_steps(f, &self.obstacles, &self.next)
    }
}

/// Formats the first names, and the count of the rest.
fn abbreviate(names: &[String]) -> String {
    if names.is_empty() {
        return "none".to_owned();
    }
    let first: Vec<String> = names
        .iter()
        .take(EXAMPLES_MAX)
        .map(|name| Escaped(name).to_string())
        .collect();
    match names.len() - first.len() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn response(kraft: &[i32], zookeeper: &[i32]) -> OnlineMigrationResponse {
        let ids = |ids: &[i32]| ids.iter().copied().map(NodeId).collect();
        OnlineMigrationResponse {
            phase: MigrationPhase::Migration,
            kraft_brokers: ids(kraft),
            zookeeper_brokers: ids(zookeeper),
            migration_enabled: true,
            ..Default::default()
        }
    }

    fn simulation() -> SimulatedRollback {
        SimulatedRollback {
            znodes: ZnodeChanges {
                deleted: vec!["/controller".to_owned(), "/migration".to_owned()],
                rewritten: (0..12).map(|id| format!("/{id}")).collect(),
                ..ZnodeChanges::default()
            },
            without_leader: Vec::new(),
            parity: None,
            blockers: Vec::new(),
        }
    }

    #[test]
    fn text_shows_all_rollback_steps() {
        let output = RehearseOutput::new(response(&[], &[1, 2]), Some(simulation())).to_string();
        let expected = "state                      Migration
znodes created             none
znodes changed             none
znodes deleted             /controller, /migration
znodes rewritten as is     /0, /1, /2, /3, /4, /5, /6, /7, /8, /9 and 2 more
parity with the log        -
partitions without leader  none
restart in migration mode  none
then in ZooKeeper mode     1, 2
next: roll back with `kraft-bridge rollback --apply` once there are no blockers
next: restart brokers 1, 2 one at a time";
        assert!(output.starts_with(expected), "{output}");
    }

    #[test]
    fn kraft_mode_brokers_block_and_restart_twice() {
        let output = RehearseOutput::new(response(&[1, 3], &[2]), Some(simulation()));
        let restarts: Vec<_> = output
            .restarts
            .iter()
            .map(|restart| (restart.broker.0, restart.mode))
            .collect();
        let (first, then) = (BrokerMode::Migration, BrokerMode::Zookeeper);
        assert_eq!(
            restarts,
            [(1, first), (3, first), (1, then), (2, then), (3, then)]
        );
        assert_eq!(output.obstacles.len(), 1, "{output}");
    }

    #[test]
    fn simulation_blockers_are_reported() {
        let simulation = SimulatedRollback {
            without_leader: vec!["orders-3".to_owned()],
            blockers: vec!["test blocker".to_owned()],
            ..simulation()
        };
        let output = RehearseOutput::new(response(&[], &[1]), Some(simulation));
        assert_eq!(output.obstacles[0], "test blocker");
        assert!(output.obstacles[1].contains("orders-3"), "{output}");
    }

    #[test]
    fn finalized_migration_has_no_restarts() {
        let finalized = OnlineMigrationResponse {
            phase: MigrationPhase::PostMigration,
            ..response(&[1], &[])
        };
        let output = RehearseOutput::new(finalized, None);
        assert!(output.restarts.is_empty() && output.next.is_empty(), "{output}");
        assert_eq!(output.obstacles.len(), 1);
    }
}
