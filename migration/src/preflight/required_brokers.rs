//! Required brokers: those that are the sole in-sync replica of at least one partition.
//!
//! If brokers are shut down cleanly one at a time, the last one is required for all of its partitions.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use kraft_bridge_protocol::NodeId;

use super::Preflight;

/// Maximum number of example partitions listed per broker.
const EXAMPLES_MAX: usize = 5;

/// A broker without which some partitions can get a leader only through an unclean election.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct RequiredBroker {
    /// Broker id.
    pub broker: NodeId,
    /// Number of partitions for which it is the sole in-sync replica.
    pub partitions: u64,
    /// Number of those partitions that also have out-of-sync replicas.
    pub replicated: u64,
    /// The first few partitions, such as `orders-0`.
    pub examples: Vec<String>,
}

/// Returns the required brokers, most partitions first.
pub(super) fn required_brokers(preflight: &Preflight<'_>) -> Vec<RequiredBroker> {
    let mut brokers: BTreeMap<NodeId, RequiredBroker> = BTreeMap::new();
    for (name, topic) in preflight.topics() {
        for (id, partition) in topic.partitions.scan() {
            let Some(broker) = partition.sole_in_sync() else {
                continue;
            };
            let entry = brokers.entry(broker).or_insert_with(|| RequiredBroker {
                broker,
                ..RequiredBroker::default()
            });
            entry.partitions += 1;
            entry.replicated += u64::from(partition.replicas.len() > 1);
            if entry.examples.len() < EXAMPLES_MAX {
                entry.examples.push(format!("{name}-{id}"));
            }
        }
    }
    let mut brokers: Vec<_> = brokers.into_values().collect();
    brokers.sort_by_key(|broker| (Reverse(broker.partitions), broker.broker));
    brokers
}
