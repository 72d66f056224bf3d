//! The phase of the migration in which the command runs, which decides what is expected and what is a
//! blocker.

use kraft_bridge_migration::finding::{Finding, Severity};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;

use crate::broker_dir::{LogDir, PreparePlan};

/// Code of the blocker that an operator accepts to abandon an online migration for an offline one.
pub(super) const MIGRATION_UNDER_WAY: &str = "kafka-migration-under-way";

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
    /// Determines the phase for broker `node`. `is_abandoned` is true if [`MIGRATION_UNDER_WAY`] was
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
        let has_kraft_controller = cluster
            .controller
            .is_some_and(|znode| znode.kraft_epoch.is_some());
        Phase {
            is_running,
            is_online,
            is_dual_write: was_copied && has_kraft_controller && !is_abandoned,
        }
    }

    /// Adapts a plan for a preview. With `requires_dual_write`, any earlier phase is a blocker.
    pub(super) fn preview(self, mut plan: PreparePlan, requires_dual_write: bool) -> PreparePlan {
        if self.is_dual_write && !plan.restores_strays {
            // No `--apply` follows, and the broker's metadata log is the current one.
            plan.directories
                .iter_mut()
                .for_each(|directory| directory.steps.clear());
            let expected = ["broker-running", "metadata-log-left-over"];
            plan.findings.retain(|finding| !expected.contains(&finding.code));
        }
        for finding in plan.findings.iter_mut().filter(|_| self.is_running) {
            if finding.code == "broker-running" || (finding.code == "brokers-running" && !self.is_online) {
                finding.severity = Severity::Info;
                "expected in a preview; --apply requires a stopped broker and, for an offline migration, a \
                 source that was read after all brokers stopped"
                    .clone_into(&mut finding.action);
            }
        }
        plan.with_findings((requires_dual_write && !self.is_dual_write).then(|| {
            Finding {
                severity: Severity::Blocker,
                path: "/migration".to_owned(),
                code: "dual-write-not-started",
                problem: "no KRaft controller has taken over this cluster".to_owned(),
                action:
                    "do not restart the broker in KRaft mode until `kraft-bridge status` shows the state \
                 Migration"
                        .to_owned(),
            }
        }))
    }

    /// Blocks a plan that would rewrite the directories of a broker in an online migration.
    pub(super) fn guard_apply(self, plan: PreparePlan) -> PreparePlan {
        let is_blocked = self.is_dual_write && !plan.restores_strays;
        plan.with_findings(is_blocked.then(|| Finding {
            severity: Severity::Blocker,
            path: "/migration".to_owned(),
            code: MIGRATION_UNDER_WAY,
            problem: "an online migration has reached dual write; --apply would move the broker's metadata log \
                 aside and prevent a rollback"
                .to_owned(),
            action: "start the broker with its new configuration, without --apply. Accept this blocker only if \
                 you accepted it for `migrate`".to_owned(),
        }))
    }
}
