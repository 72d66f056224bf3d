//! Formats the nodes that have come back with empty directories, if the others can restore their data.

use anyhow::{bail, ensure};
use itertools::Itertools;
use kraft_bridge_admin::describe_quorum;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_health::ClusterHealth;
use kraft_bridge_node::task::{Content, Join};
use kraft_bridge_plan::Node;
use kraft_bridge_plan::sequencer::Progress;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use super::Driver;
use crate::workflows::quorum::Quorum;

impl<'a> Driver<'a> {
    /// Formats those of the nodes whose directories are empty.
    pub(super) fn format_replacements(&mut self, nodes: &[&'a Node]) -> anyhow::Result<()> {
        let contents = self.send(nodes, |_| Join(false))?;
        if let Some((node, _)) = contents.iter().find(|(_, it)| *it == Content::Reverted) {
            ensure!(
                !self.position()?.is_past_rollback,
                "a revert that the journal does not record has converted the directories of broker {}; run \
                 `kraft-bridge step revert-broker --undo --config FILE` on each broker, with its KRaft-mode file. If \
                 a broker has run in ZooKeeper mode since, that fails, and the quorum's metadata is out of date: \
                 stop the controllers, and start the brokers in ZooKeeper mode",
                node.id
            );
        }
        for (node, _) in contents.iter().filter(|(_, it)| *it == Content::Empty) {
            if node.controller.is_some() {
                self.require_leader(node)?;
            }
            if node.broker.is_some() {
                self.require_other_copies(node.id)?;
            }
            let warning = format!(
                "node {} has empty directories; it copies its data from the other nodes",
                node.id
            );
            self.report(Progress::Warning(warning));
            self.send(&[node], |_| Join(true))?;
        }
        Ok(())
    }

    /// Without a leader, the vote of an empty controller could elect one that lacks committed records.
    fn require_leader(&mut self, node: &Node) -> anyhow::Result<()> {
        let quorum = Quorum::for_plan(self.plan)?;
        if let Err(error) = describe_quorum(&quorum.uri, &quorum.config()?) {
            bail!(
                "controller {} on {} has no metadata log, and no leader was found to copy it from ({error}); mount \
                 its disk, or start the other controllers. If most of them have lost their logs, see docs/guides/troubleshooting.md",
                node.id,
                node.host
            );
        }
        if self.plan.manifest.has_dynamic_quorum {
            self.report(Progress::Warning(
                "if the quorum is already dynamic, a formatted controller is only an observer; make it a voter as \
                 \"Add or replace a controller\" in docs/guides/serve.md describes"
                    .to_owned(),
            ));
        }
        Ok(())
    }

    fn require_other_copies(&mut self, broker: NodeId) -> anyhow::Result<()> {
        let lost = lost_partitions(&self.observer.observe_partitions()?, broker);
        ensure!(
            self.note(Vec::from_iter(lost)),
            "broker {broker} has empty directories; see the error above"
        );
        Ok(())
    }
}

/// Reports the partitions that an empty `broker` could lead, so that the other replicas would truncate to match it.
fn lost_partitions(health: &ClusterHealth, broker: NodeId) -> Option<Finding> {
    let hosted = health
        .partitions
        .iter()
        .flatten()
        .filter(|it| it.replicas.contains(&broker));
    let lost = hosted
        .filter(|it| health.live_isr(it) == 0)
        .map(|it| &it.name)
        .collect_vec();
    (!lost.is_empty()).then(|| {
        let problem = format!("broker {broker} is empty, and no live broker is in sync for {}", short_list(lost));
        Code::OnlyCopyRemoved.at(format!("/brokers/ids/{broker}"), problem).with_advice(
            "the broker could lead these partitions without their messages",
            "mount its disks, or start the other replicas. If the data is lost, run `kafka-leader-election.sh \
             --election-type unclean` for the partitions that have other replicas, and then accept this blocker",
        )
    })
}

#[cfg(test)]
mod tests {
    use kraft_bridge_health::{BrokerMode, LiveBroker, PartitionHealth};

    use super::*;

    #[test]
    fn empty_broker_needs_a_live_replica_that_is_in_sync() {
        let (host, mode, version) = (String::new(), BrokerMode::Kraft, None);
        let partition = |(name, in_sync): (&str, i32)| PartitionHealth {
            name: name.to_owned(),
            replicas: vec![NodeId(1), NodeId(2)],
            isr: vec![NodeId(in_sync)],
            ..PartitionHealth::default()
        };
        let health = ClusterHealth {
            brokers: [(
                NodeId(1),
                LiveBroker {
                    host,
                    rack: None,
                    mode,
                    version,
                },
            )]
            .into(),
            partitions: Some([("kept-0", 1), ("lost-0", 2)].map(partition).into()),
        };
        assert!(
            lost_partitions(&health, NodeId(2))
                .unwrap()
                .problem
                .ends_with("for lost-0")
        );
        assert_eq!(lost_partitions(&health, NodeId(3)), None);
    }
}
