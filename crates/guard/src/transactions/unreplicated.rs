//! Finds the transactions in partitions with one replica, which a rolling restart leaves without a leader.

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_health::TRANSACTIONS_TOPIC;
use kraft_bridge_network::clock::wall;
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::rpc::ActiveProducer;

use super::markers::ADD_REPLICA;
use crate::data::DataChecker;
use crate::data::fetch::locate;
use crate::data::live::get;

/// The time for which a producer counts as running after its last batch, in milliseconds.
const RECENT_MS: i64 = 60_000;

impl DataChecker {
    /// Returns a blocker for each topic with such a transaction in the last minute.
    ///
    /// # Errors
    ///
    /// Fails if the producers of such a partition cannot be read, as before Kafka 2.8.
    pub fn find_unreplicated_transactions(&mut self) -> anyhow::Result<Vec<Finding>> {
        let (mut fetcher, live) = locate(&mut self.client, &self.bootstrap)?;
        let logs = live
            .partitions
            .iter()
            .filter(|(key, _)| key.0 == TRANSACTIONS_TOPIC);
        let coordinators = logs
            .flat_map(|(_, it)| it)
            .flat_map(|it| &it.replicas)
            .unique()
            .collect_vec();
        // A coordinator on the same broker restarts together with the partition.
        let exposed = live.leaders().filter(|(leader, key)| {
            get(&live.partitions, key).is_ok_and(|it| it.replicas.len() == 1)
                && coordinators.iter().any(|id| *id != leader)
        });
        let since = wall().0 - RECENT_MS;
        let is_running = |it: &ActiveProducer| {
            (it.coordinator_epoch >= 0 || it.current_txn_start_offset >= Offset(0))
                && it.last_timestamp.0 >= since
        };
        let results = fetcher.in_batches(exposed, |fetcher, broker, keys| {
            fetcher.producers(broker, keys, |all| all.iter().any(is_running))
        });
        let mut findings = Vec::new();
        for ((topic, _), result) in results {
            let problem = "a partition with one replica has had a transaction in the last minute";
            findings.extend(result?.then(|| {
                Code::TransactionInProgress
                    .at_key("topic", &topic, problem)
                    .with_fix(ADD_REPLICA)
            }));
        }
        findings.dedup();
        Ok(findings)
    }
}
