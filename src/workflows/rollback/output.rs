//! Output of a rehearsed rollback, as text and JSON.

use std::collections::BTreeSet;

use kraft_bridge_diagnostics::{Blocker, BlockerCode};
use kraft_bridge_health::BrokerMode;
use kraft_bridge_migration::diff::Difference;
use kraft_bridge_migration::online::rollback_preview::ZnodeChanges;
use kraft_bridge_migration::online::status::{MigrationStatus, format_ids};
use kraft_bridge_migration::parity::summary::one_line_summary;
use kraft_bridge_migration::parity::{ParityReport, Verdict};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};
use kraft_bridge_protocol::text::{counted, short_list};
use kraft_bridge_terminal::{Terminal, or_dash, or_none};
use serde::Serialize;

use crate::workflows::assessment;

/// Result of rolling back the in-memory copy.
pub(crate) struct SimulatedRollback {
    pub(super) znodes: ZnodeChanges,
    /// Partitions that no running broker can lead.
    pub(super) without_leader: Vec<String>,
    /// Comparison of the copy with the log; `None` before the metadata has been copied to the log.
    pub(crate) parity: Option<ParityReport>,
    pub(crate) blockers: Vec<Blocker>,
}

/// Output of a rehearsed rollback.
#[derive(Debug, Serialize, derive_more::Display)]
#[serde(rename_all = "camelCase")]
#[display("{}", self.render(Terminal::stdout()))]
pub(crate) struct RehearsalOutput {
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
    /// Status of the migration, with the blockers and steps of the rollback.
    #[serde(flatten)]
    pub(crate) status: MigrationStatus,
}

/// A rehearsal whose text leaves out the steps, because a plan has its own.
#[derive(Serialize, derive_more::Display)]
#[display("{}", Terminal::stdout().fields(_0.changes()))]
pub(crate) struct RehearsedChanges(pub(super) RehearsalOutput);

/// A restart of a broker in another mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Restart {
    broker: NodeId,
    /// Migration mode before the rollback, or ZooKeeper mode after it.
    mode: BrokerMode,
}

impl RehearsalOutput {
    /// Combines the migration status with the simulation result.
    pub(super) fn new(response: OnlineMigrationResponse, simulation: SimulatedRollback) -> RehearsalOutput {
        let mut status = MigrationStatus::for_rollback(response.clone());
        status
            .assessment
            .blockers
            .extend(simulation_blockers(&simulation));
        let restarts = restarts(&response);
        status.assessment.next_steps = next_steps(response);
        RehearsalOutput {
            znodes: simulation.znodes,
            without_leader: simulation.without_leader,
            verdict: simulation.parity.as_ref().map(|report| report.verdict),
            differences: simulation
                .parity
                .map_or_else(Vec::new, |report| report.differences),
            restarts,
            status,
        }
    }
}

/// Returns the blockers that only the simulation detects.
fn simulation_blockers(simulation: &SimulatedRollback) -> impl Iterator<Item = Blocker> {
    let partitions = &simulation.without_leader;
    let leaders = (!partitions.is_empty()).then(|| {
        let count = counted(partitions.len(), "partition", "partitions");
        let message = format!("{count} would have no leader: {}", short_list(partitions));
        Blocker::new(BlockerCode::PartitionsWithoutLeader, message)
    });
    let report = simulation.parity.as_ref();
    let differs = report
        .filter(|report| report.verdict != Verdict::Equal)
        .map(|report| {
            let message = format!(
                "ZooKeeper would differ from the metadata log: {}",
                one_line_summary(report)
            );
            Blocker::new(BlockerCode::ParityMismatch, message)
        });
    simulation.blockers.iter().cloned().chain(leaders).chain(differs)
}

/// Returns the restarts. KRaft-mode brokers come first, so that no broker is left without a controller.
fn restarts(response: &OnlineMigrationResponse) -> Vec<Restart> {
    let first = response
        .kraft_brokers
        .iter()
        .map(|&id| (id, BrokerMode::Migration));
    let then = all_brokers(response)
        .into_iter()
        .map(|id| (id, BrokerMode::Zookeeper));
    first
        .chain(then)
        .map(|(broker, mode)| Restart { broker, mode })
        .collect()
}

fn all_brokers(response: &OnlineMigrationResponse) -> BTreeSet<NodeId> {
    let brokers = response.kraft_brokers.iter().chain(&response.zookeeper_brokers);
    brokers.copied().collect()
}

/// Returns all steps of the rollback, which `rollback` otherwise prints one phase at a time.
fn next_steps(response: OnlineMigrationResponse) -> Vec<String> {
    let apply = "only if you want to roll back, run `kraft-bridge rollback --apply`";
    let rolled_back = OnlineMigrationResponse {
        phase: MigrationPhase::RolledBack,
        zookeeper_brokers: all_brokers(&response).into_iter().collect(),
        ..response
    };
    let afterwards = MigrationStatus::for_rollback(rolled_back).assessment.next_steps;
    [apply.to_owned()].into_iter().chain(afterwards).collect()
}

impl RehearsalOutput {
    fn changes(&self) -> [(&'static str, String); 6] {
        let list = |names: &[String]| or_none((!names.is_empty()).then(|| short_list(names)));
        [
            ("znodes created", list(&self.znodes.created)),
            ("znodes changed", list(&self.znodes.changed)),
            ("znodes deleted", list(&self.znodes.deleted)),
            ("znodes rewritten as is", list(&self.znodes.rewritten)),
            ("parity with the log", or_dash(self.verdict)),
            ("partitions without leader", list(&self.without_leader)),
        ]
    }

    fn render(&self, terminal: Terminal) -> String {
        let restarts = |mode| {
            let restarts = self.restarts.iter().filter(|restart| restart.mode == mode);
            format_ids(&restarts.map(|restart| restart.broker).collect::<Vec<_>>())
        };
        let fields = [
            ("restart in migration mode", restarts(BrokerMode::Migration)),
            ("then in ZooKeeper mode", restarts(BrokerMode::Zookeeper)),
        ];
        let success = "a rollback would succeed; nothing was changed";
        terminal.fields(
            assessment::status_fields(&self.status)
                .into_iter()
                .chain(self.changes())
                .chain(fields),
        ) + &assessment::render(
            terminal,
            &self.status.assessment,
            success,
            "not ready to roll back",
        )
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
    fn text_matches_snapshot() {
        let leaderless = SimulatedRollback {
            without_leader: vec!["orders-3".to_owned()],
            ..simulation()
        };
        let cases = [
            (
                "ready",
                RehearsalOutput::new(response(&[], &[1, 2]), simulation()),
            ),
            ("blocked", RehearsalOutput::new(response(&[1], &[2]), leaderless)),
        ];
        assessment::assert_output("rollback-rehearsal", &cases, RehearsalOutput::render);
    }

    fn codes(output: &RehearsalOutput) -> Vec<BlockerCode> {
        output
            .status
            .assessment
            .blockers
            .iter()
            .map(|blocker| blocker.code)
            .collect()
    }

    #[test]
    fn kraft_mode_brokers_block_and_restart_twice() {
        let output = RehearsalOutput::new(response(&[1, 3], &[2]), simulation());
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
        assert_eq!(codes(&output), [BlockerCode::KraftModeBrokers]);
    }

    #[test]
    fn simulation_blockers_are_reported() {
        let simulation = SimulatedRollback {
            without_leader: vec!["orders-3".to_owned()],
            blockers: vec![Blocker::new(BlockerCode::MassDelete, "test blocker")],
            ..simulation()
        };
        let output = RehearsalOutput::new(response(&[], &[1]), simulation);
        assert_eq!(
            codes(&output),
            [BlockerCode::MassDelete, BlockerCode::PartitionsWithoutLeader]
        );
    }
}
