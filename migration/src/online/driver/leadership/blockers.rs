//! What stands in the way of a migration: brokers and controllers that are missing, and what ZooKeeper holds that the log cannot take.

use std::collections::BTreeSet;

use kraft_bridge_controller::readiness;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::NodeId;

use super::Tenure;
use super::initial_copy::target;
use crate::legacy::LegacyCluster;
use crate::legacy::paths::topic_path;
use crate::online::driver::error::MigratingError;
use crate::online::driver::host::{Host, Terms};
use crate::online::driver::listener::mismatch;
use crate::online::driver::state::Awaited;
use crate::preflight::blockers_in_content;
use crate::translate::target::Target;

const NO_CLUSTER: &str = "the active controller's ZooKeeper chroot contains no Kafka cluster (no /cluster/id, no broker); set \
                          zookeeper.connect in its configuration file to the brokers' value, including the chroot, and restart it";

impl<H: Host> Tenure<H> {
    /// The brokers that have replicas by what ZooKeeper holds, once it has been read.
    pub(crate) fn assigned_brokers(&self) -> Option<BTreeSet<NodeId>> {
        let topics = self.mirror.as_ref()?.cluster().live_topics();
        let partitions = topics.flat_map(|(_, topic)| topic.partitions.values());
        let replicas = partitions.flat_map(|partition| partition.replicas.iter().copied());
        Some(replicas.collect())
    }

    /// Returns the brokers under `/brokers/ids`; empty until ZooKeeper has been read.
    pub(crate) fn live_brokers(&self) -> Vec<NodeId> {
        let brokers = self
            .mirror
            .iter()
            .flat_map(|mirror| mirror.cluster().brokers.keys());
        brokers.copied().collect()
    }

    /// The cluster that ZooKeeper holds, if it says so.
    pub(crate) fn cluster_id(&self) -> Option<&str> {
        self.mirror.as_ref()?.cluster().cluster_id.as_deref()
    }

    /// What is missing before the migration can begin. Once the role is taken the brokers have no controller until the copy is made,
    /// so nothing may stand in its way then.
    pub(crate) fn waiting(
        &self,
        image: &MetadataImage,
        assigned_brokers: &BTreeSet<NodeId>,
        terms: &Terms,
    ) -> (Awaited, Vec<String>) {
        let Some(mirror) = &self.mirror else {
            return Default::default();
        };
        let cluster = mirror.cluster();
        if cluster.cluster_id.is_none() && cluster.brokers.is_empty() {
            return (Awaited::Mending, vec![NO_CLUSTER.to_owned()]);
        }
        if let Some(listener) = &terms.inter_broker_listener
            && let Some(mismatch) = cluster
                .brokers
                .iter()
                .find_map(|(id, broker)| mismatch(listener, *id, broker))
        {
            return (Awaited::Mending, vec![mismatch]);
        }
        let alive = cluster.brokers.keys().copied().collect();
        let awaited = assigned_brokers
            .difference(&terms.consent.decommissioned)
            .copied();
        let missing = readiness(image, &alive, &awaited.collect(), &self.voters).err();
        let missing = missing.unwrap_or_default();
        let blocked = self.blocked(cluster, target(image), terms);
        let awaits = match (&missing[..], &blocked[..]) {
            ([], []) => Awaited::Nothing,
            (_, []) if missing.iter().all(|missing| missing.is_for_brokers()) => Awaited::Brokers,
            _ => Awaited::Mending,
        };
        let missing = missing.iter().map(ToString::to_string);
        (
            awaits,
            missing.chain(blocked.iter().map(ToString::to_string)).collect(),
        )
    }

    /// What keeps the cluster from being carried over as ZooKeeper holds it; of its content `looked_at` alone is looked at.
    pub(super) fn blocked(
        &self,
        looked_at: &LegacyCluster,
        target: Result<Target, MigratingError>,
        terms: &Terms,
    ) -> Vec<MigratingError> {
        let Some(mirror) = &self.mirror else {
            return Vec::new();
        };
        let blocked = target.map_or_else(Some, |target| {
            let in_content = blockers_in_content(looked_at, &target);
            let mut blockers = mirror.blockers().chain(&in_content);
            Some(MigratingError::Blocked {
                first: blockers.next()?.to_string(),
                count: 1 + blockers.count(),
            })
        });
        let forgets_acls = terms.forgets_acls && !mirror.cluster().acls.is_empty();
        let unguarded = forgets_acls.then_some(MigratingError::Unguarded);
        let lost_ids = lost_ids(looked_at, mirror.cluster());
        let blocked = blocked.into_iter().chain(lost_ids);
        blocked.chain(unguarded).collect()
    }
}

/// Topics that have lost their id.
fn lost_ids(looked_at: &LegacyCluster, cluster: &LegacyCluster) -> Option<MigratingError> {
    let mut lost = looked_at.topics_with_lost_id(cluster);
    Some(MigratingError::LostIds {
        first: topic_path(lost.next()?),
        count: 1 + lost.count(),
    })
}
