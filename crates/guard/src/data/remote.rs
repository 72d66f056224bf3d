//! Fetches the oldest batch of tiered topics (KIP-405), which no offset and no local file shows to exist.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_protocol::rpc::{
    EARLIEST_LOCAL_TIMESTAMP, ErrorCode, FetchPartition, FetchRequest, FetchTopic,
};
use kraft_bridge_protocol::{NodeId, Offset};

use super::baseline::TopicPartition;
use super::compare::{Observation, Rule};
use super::fetch::{Fetcher, READ_UNCOMMITTED, checked};
use super::live::{FetchError, Fetched, LiveCluster, get};

/// The time for a remote read, in milliseconds. From Kafka 3.8 on, `remote.fetch.max.wait.ms` replaces it.
const WAIT_MS: i32 = 5_000;

impl Fetcher<'_> {
    /// Fetches from one partition of each topic and leader, among those whose oldest records are only remote. A
    /// broker reads one such partition per request, and downloads its indexes first.
    pub(super) fn remote_reads(&mut self, live: &LiveCluster) -> BTreeMap<TopicPartition, Fetched<()>> {
        let tiered = live.leaders().filter(|(_, key)| live.is_tiered(&key.0));
        let local_starts = self.list_offsets(tiered.clone(), EARLIEST_LOCAL_TIMESTAMP, READ_UNCOMMITTED);
        let remote = tiered.filter_map(|(broker, key)| {
            let start = *get(&live.log_start_offsets, key).ok()?;
            match get(&local_starts, key) {
                Ok(local) if *local <= start => None,
                local => Some((broker, key, local.map(|_| start))),
            }
        });
        remote
            .unique_by(|(broker, key, _)| (*broker, key.0.clone()))
            .map(|(broker, key, start)| {
                (
                    key.clone(),
                    start.and_then(|start| self.read(live, broker, key, start)),
                )
            })
            .collect()
    }

    fn read(
        &mut self,
        live: &LiveCluster,
        broker: NodeId,
        key: &TopicPartition,
        offset: Offset,
    ) -> Fetched<()> {
        // A broker returns the first batch whatever its size.
        let partition = FetchPartition {
            partition: key.1,
            fetch_offset: offset,
            partition_max_bytes: 1024,
            ..Default::default()
        };
        let topic = FetchTopic {
            topic_id: *live.topic_ids.get(&key.0).ok_or(FetchError::Missing)?,
            partitions: vec![partition],
            ..Default::default()
        };
        let request = FetchRequest {
            max_wait_ms: WAIT_MS,
            min_bytes: 1,
            topics: vec![topic],
            ..Default::default()
        };
        let response = self.send(broker, &request)?;
        let topic = checked(response.error_code, response.responses)?.pop();
        let partition = topic
            .and_then(|mut topic| topic.partitions.pop())
            .ok_or(FetchError::Missing)?;
        let records = checked(partition.error_code, partition.records)?;
        records
            .filter(|records| !records.0.is_empty())
            .map(drop)
            .ok_or(FetchError::Missing)
    }
}

/// Returns the meaning of a failed fetch.
pub(super) fn failure(error: &FetchError) -> Observation {
    let rule = match error {
        FetchError::Code(
            ErrorCode::OffsetOutOfRange | ErrorCode::UnknownServerError | ErrorCode::CorruptMessage,
        ) => Rule::RemoteUnreadable,
        FetchError::Code(ErrorCode::TopicAuthorizationFailed) => Rule::NotChecked,
        _ => Rule::RemoteNotReady,
    };
    rule.with(format!(
        "the oldest batch could not be fetched from tiered storage: {error}"
    ))
}
