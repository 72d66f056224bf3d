//! Restores lost log start offsets.
//!
//! A start of Kafka 4.4 that fails empties `log-start-offset-checkpoint`: see `findings/deleted-records-return.sh`.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_network::clock::pause;
use kraft_bridge_protocol::rpc::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use kraft_bridge_protocol::{NodeId, Offset};
use kraft_bridge_terminal::plain_text;

use crate::data::baseline::TopicPartition;
use crate::data::fetch::{Fetcher, Results, by_partition, by_topic, checked, locate};
use crate::data::live::{FetchError, Fetched};
use crate::data::{DataChecker, RETRY_INTERVAL, restoration_findings};

/// The time that a leader waits for its followers, in milliseconds.
const TIMEOUT_MS: i32 = 5_000;

/// The broker that has lost the log start offset of each partition, and that offset.
type LogStarts = BTreeMap<TopicPartition, (NodeId, Offset)>;

/// Deletes the records that have returned, and reports the result for each partition.
pub(super) fn restore(mut checker: DataChecker, starts: &LogStarts) -> Vec<Finding> {
    let mut results = attempt(&mut checker, starts);
    let mut failed = starts.clone();
    failed.retain(|key, _| !matches!(results.get(key), Some(Ok(()))));
    if !failed.is_empty() {
        // The leader may have been loading its replicas.
        pause(RETRY_INTERVAL);
        results.extend(attempt(&mut checker, &failed));
    }
    restoration_findings(starts, &results)
}

fn attempt(checker: &mut DataChecker, starts: &LogStarts) -> BTreeMap<TopicPartition, Fetched<()>> {
    match locate(&mut checker.client, &checker.bootstrap) {
        Ok((mut fetcher, _)) => {
            let leaders = starts.iter().map(|(key, (leader, _))| (*leader, key));
            fetcher.in_batches(leaders, |fetcher, broker, keys| {
                fetcher.delete_records(broker, keys, |key| starts[key].1)
            })
        }
        Err(error) => {
            let error = FetchError::Request(plain_text(&error));
            starts
                .keys()
                .map(|key| (key.clone(), Err(error.clone())))
                .collect()
        }
    }
}

impl Fetcher<'_> {
    fn delete_records(
        &mut self,
        broker: NodeId,
        keys: &[&TopicPartition],
        start: impl Fn(&TopicPartition) -> Offset,
    ) -> Fetched<Results<TopicPartition, ()>> {
        let partition = |key: &TopicPartition| DeleteRecordsPartition {
            partition_index: key.1,
            offset: start(key),
            ..Default::default()
        };
        let topics = by_topic(keys, partition).map(|(name, partitions)| DeleteRecordsTopic {
            name,
            partitions,
            ..Default::default()
        });
        let request = DeleteRecordsRequest {
            topics: topics.collect(),
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        };
        let topics = self.send(broker, &request)?.topics.into_iter();
        let topics = topics.map(|topic| (topic.name, topic.partitions));
        Ok(by_partition(topics, |result| {
            (result.partition_index, checked(result.error_code, ()))
        }))
    }
}
