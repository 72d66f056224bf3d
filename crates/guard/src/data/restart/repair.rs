//! Restores lost log start offsets.
//!
//! A start of Kafka 4.4 that fails empties `log-start-offset-checkpoint`: see `findings/deleted-records-return.sh`.

use kraft_bridge_protocol::rpc::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use kraft_bridge_protocol::{NodeId, Offset};

use super::Outcome;
use crate::data::baseline::TopicPartition;
use crate::data::compare::{Observation, Rule};
use crate::data::fetch::{Fetcher, Results, by_partition, by_topic, checked};
use crate::data::live::{Fetched, get};

/// The time that a leader waits for its followers, in milliseconds.
const TIMEOUT_MS: i32 = 5_000;

impl Fetcher<'_> {
    /// Deletes the records that have returned. Returns the repairs, and adds the failures to `outcome`.
    pub(in crate::data) fn restore_starts(
        &mut self,
        outcome: &mut Outcome,
    ) -> Vec<(TopicPartition, Observation)> {
        let forgotten = &outcome.forgotten;
        let leaders = forgotten.iter().map(|(key, (leader, _))| (*leader, key));
        let results = self.in_batches(leaders, |fetcher, broker, keys| {
            fetcher.delete_records(broker, keys, |key| forgotten[key].1)
        });
        let mut restored = Vec::new();
        for (key, (broker, start)) in forgotten {
            let problem = format!("broker {broker} has lost the log start offset");
            match get(&results, key) {
                Ok(()) => restored.push((key.clone(), Rule::LogStartRestored.with(problem))),
                Err(error) => {
                    let problem = format!("{problem} {start}, and DeleteRecords failed: {error}");
                    outcome
                        .found
                        .push((key.clone(), Rule::LogStartLower.with(problem)));
                }
            }
        }
        restored
    }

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
        let topics = topics.map(|it| (it.name, it.partitions));
        Ok(by_partition(topics, |it| {
            (it.partition_index, checked(it.error_code, ()))
        }))
    }
}
