//! Checks that the chroot is empty, or holds only an outdated tree of this cluster.

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};

use super::Revert;
use crate::legacy::LegacyCluster;
use crate::legacy::paths::topic_path;
use crate::online::dual_write::ZnodeInventory;
use crate::translate::ids;

impl Revert<'_> {
    /// Returns the blockers for replacing Kafka's znodes in a chroot.
    pub fn check_chroot(&self, chroot: &ZnodeInventory) -> Vec<Finding> {
        let cluster = chroot.cluster();
        let unreadable = chroot
            .findings()
            .into_iter()
            .filter(|finding| finding.code == Code::Unreadable);
        let unreadable = unreadable.map(|finding| Code::RevertUnreadable.at(finding.path, finding.problem));
        let mut findings = unreadable.collect_vec();
        if let Some(problem) = self.other_cluster(cluster) {
            findings.push(Code::RevertOtherCluster.at("/cluster/id", problem));
            return findings;
        }
        let running =
            |id| Code::RevertBrokersRunning.at(format!("/brokers/ids/{id}"), "the broker is running");
        findings.extend(cluster.running_brokers().into_iter().map(running));
        findings.extend(self.newer_leader_epoch(cluster));
        findings
    }

    fn other_cluster(&self, cluster: &LegacyCluster) -> Option<String> {
        let is_empty = cluster.topics.is_empty()
            && cluster.acls.is_empty()
            && cluster.scram.is_empty()
            && cluster.quotas.is_empty()
            && cluster.tokens.is_empty()
            && cluster.broker_configs.is_empty();
        match ids::cluster_id(cluster) {
            Some(id) if id == self.cluster_id => None,
            Some(id) => Some(format!("the cluster id is {id}, not {}", self.cluster_id)),
            None if is_empty => None,
            None => Some("the chroot has metadata, but no cluster id".to_owned()),
        }
    }

    /// A revert writes no leaders, so every partition gets a new leader epoch when the brokers start.
    fn newer_leader_epoch(&self, cluster: &LegacyCluster) -> Option<Finding> {
        cluster.topics.iter().find_map(|(name, zookeeper)| {
            let kraft = self
                .image
                .topics
                .get_by_id(ids::topic_id(self.cluster_id, name, zookeeper))?;
            let kraft = kraft.partitions.to_slice();
            zookeeper.partitions.scan().find_map(|(id, partition)| {
                let index = kraft.binary_search_by_key(&id, |(id, _)| *id).ok()?;
                let (found, known) = (partition.leader_epoch(), kraft[index].1.leader_epoch);
                let problem =
                    || format!("partition {id} has leader epoch {found}, and {known} in the metadata log");
                (found > known).then(|| Code::RevertZookeeperAhead.at(topic_path(name), problem()))
            })
        })
    }
}
