//! The restarts that a migration needs, and their effect on clients.

use std::collections::BTreeSet;

use itertools::Itertools;
use kraft_bridge_health::{BrokerMode, ClusterHealth, LiveBroker, Parallel, PartitionHealth};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::counted;
use serde::Serialize;

use crate::sequencer::step::{Group, Step, migration_steps};
use crate::{Manifest, Method};

/// The cost of a migration that is not rolled back.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Cost {
    /// The total number of restarts of brokers, including combined nodes.
    pub broker_restarts: usize,
    /// The total number of restarts of the other controllers, without their first start.
    pub controller_restarts: usize,
    /// The brokers that `--parallel rack` restarts together, with the present assignment. Empty for an offline
    /// migration.
    pub rack_batches: Vec<Vec<NodeId>>,
    /// The total number of restarts of those batches.
    pub rack_rounds: usize,
    /// The topics that a rolling restart takes offline or below `min.insync.replicas`. Empty for an offline
    /// migration, whose outage affects all topics.
    pub unavailable_topics: BTreeSet<String>,
}

impl Cost {
    /// Counts the restarts in the steps of a plan. `health` is called only if they are rolling restarts.
    pub(crate) fn new(manifest: &Manifest, health: impl FnOnce() -> ClusterHealth) -> Cost {
        let mut cost = Cost::default();
        let size = |group: Group| group.nodes(manifest).count();
        for step in migration_steps(manifest, false) {
            match step {
                Step::StartBrokers(_) | Step::RestartBrokers(_) => {
                    cost.broker_restarts += size(Group::Brokers)
                }
                Step::RestartControllers(_) => cost.controller_restarts += size(Group::Controllers),
                _ => {}
            }
        }
        if manifest.method == Method::Online {
            let (health, brokers) = (health(), Group::Brokers.ids(manifest));
            cost.rack_batches = health.restart_batches(&brokers, None, Parallel::Rack);
            cost.rack_rounds = cost.broker_restarts / brokers.len().max(1) * cost.rack_batches.len();
            cost.unavailable_topics = unavailable_topics(health.partitions.unwrap_or_default());
        }
        cost
    }
}

/// Formats `2 batches: [1, 3], [2, 4]`.
pub fn batch_list(batches: &[Vec<NodeId>]) -> String {
    let mut lists = batches
        .iter()
        .map(|batch| format!("[{}]", batch.iter().sorted().join(", ")));
    format!(
        "{}: {}",
        counted(batches.len(), "batch", "batches"),
        lists.join(", ")
    )
}

/// Returns the topics that a restart affects even when all replicas are in sync, which `apply` waits for.
///
/// Every broker restarts, so the placement does not matter. With the replicas of each partition on brokers 0, 1 and
/// so on, the restart of broker 0 covers all partitions in one pass.
fn unavailable_topics(mut partitions: Vec<PartitionHealth>) -> BTreeSet<String> {
    let ids = |count: usize| (0..).map(NodeId).take(count);
    for partition in &mut partitions {
        partition.replicas = ids(partition.replicas.len()).collect();
        partition.isr.clone_from(&partition.replicas);
    }
    let most_replicas = partitions.iter().map(|partition| partition.replicas.len()).max();
    let live = LiveBroker {
        host: String::new(),
        rack: None,
        mode: BrokerMode::Zookeeper,
        version: None,
    };
    let in_sync = ClusterHealth {
        brokers: ids(most_replicas.unwrap_or_default())
            .map(|id| (id, live.clone()))
            .collect(),
        partitions: Some(partitions),
    };
    let risk = in_sync.restart_risk(&[NodeId(0)].into()).unwrap_or_default();
    let topic = |partition: &String| Some(partition.rsplit_once('-')?.0.to_owned());
    risk.unavoidable.iter().filter_map(topic).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Upgrade;
    use crate::sequencer::testing::manifest;

    #[test]
    fn restarts_follow_the_steps() {
        for (method, upgrade, is_direct, expected) in [
            (Method::Offline, Upgrade::None, false, (5, 0)),
            (Method::Online, Upgrade::None, true, (10, 3)),
            (Method::Online, Upgrade::Reversible, true, (10, 3)),
            (Method::Online, Upgrade::Separate, true, (15, 3)),
            (Method::Online, Upgrade::None, false, (15, 3)),
            (Method::Online, Upgrade::Separate, false, (20, 3)),
        ] {
            let mut manifest = manifest(method, 5, &[3000, 3001, 3002]);
            (manifest.upgrade, manifest.upgrades_in_dual_write) = (upgrade, is_direct);
            let cost = Cost::new(&manifest, ClusterHealth::default);
            assert_eq!((cost.broker_restarts, cost.controller_restarts), expected);
        }
    }

    #[test]
    fn unavailable_topics_do_not_depend_on_the_current_isr() {
        let partition = |name: &str, replicas: i32, min_isr: usize| PartitionHealth {
            name: name.to_owned(),
            replicas: (1..=replicas).map(NodeId).collect(),
            isr: vec![NodeId(1)],
            leader: Some(NodeId(1)),
            min_isr,
            ..PartitionHealth::default()
        };
        let topics = unavailable_topics(vec![
            partition("one-replica-0", 1, 1),
            partition("one-replica-1", 1, 1),
            partition("safe-0", 3, 2),
            partition("strict-0", 2, 2),
        ]);
        assert_eq!(Vec::from_iter(topics), ["one-replica", "strict"]);
    }
}
