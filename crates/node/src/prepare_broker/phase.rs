//! The phase of the migration in which the command runs, which decides what is expected and what is a
//! blocker.

use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_log_dir::{LogDir, PreparePlan};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;

/// State of the broker and of its cluster.
#[derive(Clone, Copy, Debug)]
pub(super) struct Phase {
    /// True if this broker is running.
    pub(super) is_running: bool,
    /// True during an online migration. The next step is then a restart in KRaft mode, which
    /// `brokers-running` must stop.
    is_online: bool,
    /// True once an online migration has reached dual write. The broker has then prepared its directories
    /// itself.
    pub(super) is_dual_write: bool,
}

impl Phase {
    /// Determines the phase for broker `node`. `is_abandoned` is true if `migration-in-progress` was
    /// accepted.
    pub(super) fn new(
        node: NodeId,
        cluster: &LegacyCluster,
        directories: &[LogDir],
        is_abandoned: bool,
    ) -> Phase {
        let any = |test: fn(&LogDir) -> bool| directories.iter().any(test);
        // The lock is not visible on every shared file system.
        let is_running = any(|directory| directory.in_use)
            || (cluster.running_brokers().contains(&node)
                && !any(|directory| directory.clean_shutdown.is_some()));
        let is_online = match cluster.migration {
            Some(migration) => !migration.is_rolled_back(),
            None => any(|directory| directory.metadata_partition.is_some()),
        };
        // A rollback by Kafka's own procedure can leave `/migration` behind, but it always deletes
        // `/controller`.
        let was_copied = cluster.migration.is_some_and(|znode| znode.log_end().is_some());
        Phase {
            is_running,
            is_online,
            is_dual_write: was_copied && cluster.has_kraft_controller() && !is_abandoned,
        }
    }

    /// Adapts a plan for a preview. With `requires_dual_write`, any earlier phase is a blocker.
    pub(super) fn preview(self, mut plan: PreparePlan, requires_dual_write: bool) -> PreparePlan {
        if self.is_dual_write && !plan.restores_strays {
            // No `--apply` follows, and the broker's metadata log is the current one.
            plan.directories
                .iter_mut()
                .for_each(|directory| directory.steps.clear());
            let expected = [Code::BrokerRunning, Code::MetadataLogLeftOver];
            plan.findings.retain(|finding| !expected.contains(&finding.code));
        }
        for finding in plan.findings.iter_mut().filter(|_| self.is_running) {
            if finding.code == Code::BrokerRunning
                || (finding.code == Code::BrokersRunning && !self.is_online)
            {
                finding.severity = Severity::Info;
                finding.impact =
                    "expected in a preview; --apply requires a stopped broker and, for an offline \
                     migration, a source that was read after all brokers stopped"
                        .into();
                finding.fix = "".into();
            }
        }
        plan.with_findings((requires_dual_write && !self.is_dual_write).then(|| {
            Code::DualWriteNotStarted.at("/migration", "no KRaft controller has taken over this cluster")
        }))
    }

    /// Blocks a plan that would rewrite the directories of a broker in an online migration.
    pub(super) fn guard_apply(self, plan: PreparePlan) -> PreparePlan {
        let is_blocked = self.is_dual_write && !plan.restores_strays;
        let blocker =
            Code::MigrationInProgress.at("/migration", "an online migration has reached dual write");
        plan.with_findings(is_blocked.then_some(blocker.with_advice(
            "--apply would move the broker's metadata log aside and prevent a rollback",
            "start the broker with its new configuration, without --apply. Accept this blocker only if you \
             accepted it for `migrate`",
        )))
    }
}
