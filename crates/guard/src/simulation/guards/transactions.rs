//! The transactions in the coordinators' logs, and the order of the starts that they require.

use std::collections::BTreeMap;

use kraft_bridge_health::{BrokerLogs, PartitionHealth, TRANSACTIONS_TOPIC, Transaction};
use kraft_bridge_plan::restart::RestartPoint;
use kraft_bridge_protocol::NodeId;

use crate::simulation::cluster::Cluster;
use crate::transactions::{RestartCheck, judge};
use crate::{Expected, Verdict};

/// The transactions in progress. By default, there are none.
#[derive(Clone, Default)]
pub(in crate::simulation) struct TransactionModel {
    /// The point at which brokers 1 and 2 each coordinate a transaction in a partition whose only in-sync replica is on
    /// the next broker. That endangers a rolling restart, and the starts of an outage must be in the order 3, 2, 1.
    pub(in crate::simulation) exposed_at: Option<RestartPoint>,
}

impl TransactionModel {
    pub(super) fn check(&self, expected: Expected<'_>, cluster: &Cluster, point: RestartPoint) -> Verdict {
        let (mut partitions, mut logs) = (cluster.partitions.clone(), BTreeMap::<_, BrokerLogs>::new());
        for [own, next] in [[1, 2], [2, 3]].map(|ids| ids.map(NodeId)) {
            if self.exposed_at != Some(point) {
                break;
            }
            let (coordinator, data) = (format!("{TRANSACTIONS_TOPIC}-{own}"), format!("payments-{own}"));
            let transaction = Transaction {
                pending: [data.clone()].into(),
                used: [data.clone()].into(),
                ..Transaction::default()
            };
            let replica = logs.entry(own).or_default().replicas.entry(coordinator.clone());
            replica
                .or_default()
                .transactions
                .insert(format!("writer-{own}"), transaction);
            partitions.extend([partition(coordinator, own), partition(data, next)]);
            if point == RestartPoint::RevertStart {
                // ZooKeeper mode loses no marker, so only an unclean election needs an order.
                partitions.push(PartitionHealth {
                    replicas: vec![own, next],
                    allows_unclean_election: true,
                    ..partition(format!("metrics-{own}"), next)
                });
            }
        }
        for partition in &partitions {
            for &broker in &partition.replicas {
                logs.entry(broker)
                    .or_default()
                    .replicas
                    .entry(partition.name.clone())
                    .or_default();
            }
        }
        let partitions = partitions
            .into_iter()
            .map(|partition| (partition.name.clone(), partition));
        let check = RestartCheck {
            manifest: expected.manifest,
            release: expected.manifest.release,
            partitions: &partitions.collect(),
            logs: &logs,
        };
        judge::verdict(expected, point, check.assess(point))
    }
}

fn partition(name: String, broker: NodeId) -> PartitionHealth {
    PartitionHealth {
        name,
        replicas: vec![broker],
        isr: vec![broker],
        ..PartitionHealth::default()
    }
}
