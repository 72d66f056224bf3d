//! Reads the partitions and the brokers' directories for a [`RestartCheck`](super::RestartCheck).

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_health::{BrokerLogs, ClusterHealth, PartitionHealth, TRANSACTIONS_TOPIC, version};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_node::revert::CommittedMetadata;
use kraft_bridge_node::task::revert::exports;
use kraft_bridge_node::task::{ReadCoordinators, ReadProducers};
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::restart::RestartPoint;
use kraft_bridge_plan::{Manifest, Plan, Program};
use kraft_bridge_protocol::NodeId;

use super::hanging::find_hanging;
use crate::data::reverted_topics;
use crate::{Context, Expected};

/// The metadata that the check needs.
pub(super) struct Topology {
    pub(super) release: Release,
    pub(super) partitions: BTreeMap<String, PartitionHealth>,
}

impl Topology {
    fn new(release: Release, health: ClusterHealth) -> Topology {
        let partitions = health.partitions.into_iter().flatten();
        Topology {
            release,
            partitions: partitions
                .map(|partition| (partition.name.clone(), partition))
                .collect(),
        }
    }

    pub(super) fn has_transactions(&self) -> bool {
        self.partitions.contains_key(&format!("{TRANSACTIONS_TOPIC}-0"))
    }
}

/// Returns false if the source release lacks the requests of KIP-664.
pub fn has_transaction_api(manifest: &Manifest) -> bool {
    let source = manifest.source_release.parse::<KafkaVersion>();
    !source.is_ok_and(|release| release.line() < (3, 0))
}

/// Returns false while a broker runs such a release.
pub(super) fn can_describe_transactions(expected: Expected<'_>) -> bool {
    let mut launches = expected.position.running.values();
    has_transaction_api(expected.manifest) || launches.all(|launch| launch.program != Program::KafkaOld)
}

pub(super) fn topology(context: &mut Context<'_>, point: RestartPoint) -> anyhow::Result<Topology> {
    let health = match point {
        _ if point.is_revert() => return exported_topology(context, point),
        RestartPoint::OfflineStart => {
            let cluster = Source::captured(context.plan).read()?.cluster;
            cluster.health(context.observer.static_config())
        }
        _ => context.observer.observe_partitions()?,
    };
    Ok(Topology::new(context.plan.manifest.release, health))
}

fn exported_topology(context: &Context<'_>, point: RestartPoint) -> anyhow::Result<Topology> {
    let manifest = &context.plan.manifest;
    let metadata = CommittedMetadata::load(&exports(context.plan, point == RestartPoint::RevertStart))?;
    let (image, config) = (metadata.image(), context.observer.static_config());
    // The brokers may have been upgraded since the migration.
    let lines = image.brokers.values().map(version::from_registration);
    let releases = lines.map(|line| line.and_then(|line| line.parse().ok()).unwrap_or(Release::NEWEST));
    let mut topology = Topology::new(
        releases.max().unwrap_or(manifest.release),
        ClusterHealth::from_image(image, config),
    );
    let reverted = reverted_topics(image);
    for (topic, index, partition) in image.topics.partitions() {
        let written = reverted
            .topics
            .get(&topic.name)
            .and_then(|topic| topic.partitions.get(&index));
        let is_eligible = |id: &NodeId| match point {
            RestartPoint::UndoStart => partition.is_leader_candidate(*id),
            _ => written.is_some_and(|written| written.in_sync().contains(id)),
        };
        if let Some(health) = topology.partitions.get_mut(&format!("{}-{index}", topic.name)) {
            health.isr = health.replicas.iter().copied().filter(is_eligible).collect();
        }
    }
    Ok(topology)
}

/// Reads the brokers' directories, unless the cluster has no transactions and no replica can be missing.
pub(super) fn read_logs(
    context: &mut Context<'_>,
    point: RestartPoint,
    topology: &Topology,
) -> anyhow::Result<BTreeMap<NodeId, BrokerLogs>> {
    let (plan, has_transactions) = (context.plan, topology.has_transactions());
    let accepts_missing = point.is_revert() && plan.manifest.needs_start_order(true);
    let brokers = plan.manifest.brokers().collect_vec();
    let logs = match point {
        RestartPoint::OfflineStart | RestartPoint::RevertStart if has_transactions => {
            context.send(&brokers, |_| ReadProducers)?
        }
        RestartPoint::Rolled => return Ok(BTreeMap::new()),
        // No partition loses its leader, and the read waits ten seconds for each running producer to continue.
        RestartPoint::Rolling
            if topology
                .partitions
                .values()
                .all(|partition| partition.replicas.len() > 1) =>
        {
            return Ok(BTreeMap::new());
        }
        _ if has_transactions || accepts_missing || point == RestartPoint::UndoStart => {
            context.send(&brokers, |_| ReadCoordinators)?
        }
        _ => return Ok(BTreeMap::new()),
    };
    Ok(logs.into_iter().map(|(node, logs)| (node.id, logs)).collect())
}

/// Returns the hanging transactions according to the running brokers.
pub(super) fn hanging(plan: &Plan, point: RestartPoint, topology: &Topology) -> anyhow::Result<Vec<Finding>> {
    let config = ClientConfig::load(&plan.broker_client(), &plan.view)?;
    let servers = plan.manifest.bootstrap_servers();
    find_hanging(&config, &servers, topology.partitions.values(), point)
}
