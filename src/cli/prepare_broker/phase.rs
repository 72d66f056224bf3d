//! A run without `--apply` while the broker runs. That the cluster runs is then expected, and not a blocker.

use kraft_bridge_migration::finding::Severity;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;

use crate::broker_dir::{LogDir, Plan};

/// A read-only look at a running broker.
#[derive(Clone, Copy, Debug)]
pub(super) struct Preview {
    /// True during an online migration. The next step is then a restart in KRaft mode, which `brokers-running` must stop.
    is_online: bool,
    /// True once an online migration has reached dual write. The broker has then prepared its directories itself.
    pub(super) is_dual_write: bool,
}

impl Preview {
    /// Returns `None` if broker `node` is stopped.
    pub(super) fn new(node: NodeId, cluster: &LegacyCluster, directories: &[LogDir]) -> Option<Preview> {
        let any = |test: fn(&LogDir) -> bool| directories.iter().any(test);
        // The lock is not visible on every shared file system.
        let is_running = any(|directory| directory.in_use)
            || (cluster.running_brokers().contains(&node)
                && !any(|directory| directory.clean_shutdown.is_some()));
        let is_online = match cluster.migration {
            Some(migration) => !migration.is_given_back(),
            None => any(|directory| directory.metadata_partition.is_some()),
        };
        let is_dual_write = cluster
            .migration
            .is_some_and(|migration| migration.log_end().is_some());
        is_running.then_some(Preview {
            is_online,
            is_dual_write,
        })
    }

    /// Turns the blockers that only report running brokers into information.
    pub(super) fn downgrade(self, mut plan: Plan) -> Plan {
        if self.is_dual_write {
            // No `--apply` follows, and the broker's metadata log is the current one.
            plan.directories
                .iter_mut()
                .for_each(|directory| directory.steps.clear());
            let expected = ["broker-running", "metadata-log-left-over"];
            plan.findings.retain(|finding| !expected.contains(&finding.code));
        }
        for finding in &mut plan.findings {
            if finding.code == "broker-running" || (finding.code == "brokers-running" && !self.is_online) {
                finding.severity = Severity::Info;
                "expected in a preview; --apply needs the broker stopped, and for an offline migration a source that was \
                 read after all brokers stopped"
                    .clone_into(&mut finding.action);
            }
        }
        // Sorts the findings again.
        plan.with_findings([])
    }
}
