//! Migration blockers: missing brokers or controllers, and ZooKeeper data that cannot be migrated.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_config::InterBrokerListener;
use kraft_bridge_controller::check_readiness;
use kraft_bridge_diagnostics::{Blocker, BlockerCode};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;

use super::LeadershipState;
use super::initial_copy::target;
use super::isr_growth::IsrGrowth;
use crate::legacy::LegacyCluster;
use crate::legacy::paths::topic_path;
use crate::online::driver::error::DriverError;
use crate::online::driver::host::{DriverConfig, MigrationHost};
use crate::online::driver::listener::mismatch;
use crate::online::driver::state::WaitingFor;
use crate::online::driver::to_blocker::not_ready;
use crate::preflight::content_blockers;
use crate::translate::target::Target;

const NO_CLUSTER: &str = "the active controller's ZooKeeper chroot contains no Kafka cluster (no /cluster/id, no broker); set \
     zookeeper.connect in its configuration file to the brokers' value, including the chroot, and restart it";

impl<H: MigrationHost> LeadershipState<H> {
    /// Returns the brokers that have replicas in ZooKeeper, or `None` until it has been read.
    pub(crate) fn assigned_brokers(&self) -> Option<BTreeSet<NodeId>> {
        let topics = self.cache.as_ref()?.cluster().live_topics();
        let partitions = topics.flat_map(|(_, topic)| topic.partitions.values());
        let replicas = partitions.flat_map(|partition| partition.replicas.iter().copied());
        Some(replicas.collect())
    }

    /// Returns the brokers under `/brokers/ids`; empty until ZooKeeper has been read.
    pub(crate) fn live_brokers(&self) -> Vec<NodeId> {
        let brokers = self.cache.iter().flat_map(|cache| cache.cluster().brokers.keys());
        brokers.copied().collect()
    }

    /// Returns the endpoint of each live broker that advertises `listener` with the same security protocol.
    pub(crate) fn broker_endpoints(&self, listener: &InterBrokerListener) -> BTreeMap<NodeId, Endpoint> {
        let brokers = self.cache.iter().flat_map(|cache| &cache.cluster().brokers);
        let endpoints = brokers.filter_map(|(id, broker)| {
            let advertised = broker.endpoints.get(&listener.name)?;
            (advertised.security_protocol == listener.protocol).then_some((*id, advertised.address()))
        });
        endpoints.collect()
    }

    /// Returns the cluster id in ZooKeeper, if there is one.
    pub(crate) fn cluster_id(&self) -> Option<&str> {
        self.cache.as_ref()?.cluster().cluster_id.as_deref()
    }

    /// Returns the reasons not to claim leadership at the monotonic time `now`.
    pub(crate) fn reasons_to_wait(
        &mut self,
        image: &MetadataImage,
        assigned_brokers: &BTreeSet<NodeId>,
        config: &DriverConfig,
        now: Duration,
    ) -> (WaitingFor, Vec<Blocker>) {
        let unmet = self.unmet_preconditions(image, assigned_brokers, config);
        // Without a broker as the controller, no ISR can change.
        let can_grow = unmet.0 == WaitingFor::Nothing && self.controller_broker().is_some();
        let Some(cache) = self.cache.as_ref().filter(|_| can_grow) else {
            self.isr_growth = IsrGrowth::default();
            return unmet;
        };
        let growth = self.isr_growth.blocker(cache.cluster(), now);
        growth.map_or(unmet, |blocker| (WaitingFor::Brokers, vec![blocker]))
    }

    /// Returns the unmet preconditions of the migration. They must all hold before leadership is claimed,
    /// because the cluster then has no controller until the copy is committed.
    fn unmet_preconditions(
        &self,
        image: &MetadataImage,
        assigned_brokers: &BTreeSet<NodeId>,
        config: &DriverConfig,
    ) -> (WaitingFor, Vec<Blocker>) {
        let Some(cache) = &self.cache else {
            return Default::default();
        };
        let cluster = cache.cluster();
        if cluster.cluster_id.is_none() && cluster.brokers.is_empty() {
            let no_cluster = Blocker::new(BlockerCode::NoCluster, NO_CLUSTER);
            return (WaitingFor::Blockers, vec![no_cluster]);
        }
        if let Some(listener) = &config.inter_broker_listener
            && let Some(mismatch) = cluster
                .brokers
                .iter()
                .find_map(|(id, broker)| mismatch(listener, *id, broker))
        {
            return (WaitingFor::Blockers, vec![mismatch]);
        }
        let alive = cluster.brokers.keys().copied().collect();
        let required = assigned_brokers
            .difference(&config.overrides.decommissioned)
            .copied();
        let missing = check_readiness(image, &alive, &required.collect(), &self.voters).err();
        let missing = missing.unwrap_or_default();
        let blocked = self.blockers(cluster, target(image), config);
        let waiting_for = match (&missing[..], &blocked[..]) {
            ([], []) => WaitingFor::Nothing,
            (_, []) if missing.iter().all(|missing| missing.is_broker_related()) => WaitingFor::Brokers,
            _ => WaitingFor::Blockers,
        };
        let missing = missing.into_iter().map(not_ready);
        let blocked = blocked.iter().map(Blocker::from);
        (waiting_for, missing.chain(blocked).collect())
    }

    /// Returns the blockers in the ZooKeeper data. Content checks cover only `subset`.
    pub(super) fn blockers(
        &self,
        subset: &LegacyCluster,
        target: Result<Target, DriverError>,
        config: &DriverConfig,
    ) -> Vec<DriverError> {
        let Some(cache) = &self.cache else {
            return Vec::new();
        };
        let blocked = target.map_or_else(Some, |target| {
            let in_content = content_blockers(subset, &target);
            let mut blockers = cache.blockers().chain(&in_content);
            Some(DriverError::Blocked {
                first: blockers.next()?.to_string(),
                count: 1 + blockers.count(),
            })
        });
        let lacks_authorizer = config.lacks_authorizer && !cache.cluster().acls.is_empty();
        let authorizer_error = lacks_authorizer.then_some(DriverError::MissingAuthorizer);
        let lost_ids = lost_ids(subset, cache.cluster());
        let blocked = blocked.into_iter().chain(lost_ids);
        blocked.chain(authorizer_error).collect()
    }
}

/// Returns an error if topics in `subset` have lost their id.
fn lost_ids(subset: &LegacyCluster, cluster: &LegacyCluster) -> Option<DriverError> {
    let mut lost = subset.topics_with_lost_id(cluster);
    Some(DriverError::LostIds {
        first: topic_path(lost.next()?),
        count: 1 + lost.count(),
    })
}
