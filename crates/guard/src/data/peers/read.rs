//! Sends the Fetch and ListOffsets requests of the probes.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    DEBUGGING_REPLICA, FetchByNamePartition, FetchByNamePartitionResponse, FetchByNameRequest,
    FetchByNameTopic,
};

use super::judge::{self, Batch, Content, View};
use super::probes::Probe;
use crate::data::baseline::TopicPartition;
use crate::data::compare::Observation;
use crate::data::fetch::{
    Fetcher, READ_COMMITTED, READ_UNCOMMITTED, Results, by_partition, by_topic, checked,
};
use crate::data::live::{FetchError, Fetched, LiveCluster, get};

/// The bytes to request from a partition at first. A broker returns that many, even if the first batch is smaller.
const FIRST_BYTES: i32 = 4 << 10;
const GROWTH: i32 = 8;
const RESPONSE_BYTES_MAX: i32 = 16 << 20;

/// The probes of one round, by partition.
type Round<'a> = BTreeMap<&'a TopicPartition, Probe<'a>>;

impl Fetcher<'_> {
    /// Runs probes of different partitions. It skips a replica that is not in sync in the `current` metadata.
    pub(super) fn read_round<'a>(
        &mut self,
        current: &LiveCluster,
        probes: &[Probe<'a>],
    ) -> Vec<(Probe<'a>, Observation)> {
        let partition = |probe: &Probe<'_>| {
            get(&current.partitions, probe.key)
                .ok()
                .filter(|partition| partition.isr.contains(&probe.broker))
        };
        let in_sync = probes.iter().filter(|probe| partition(probe).is_some());
        let round = Round::from_iter(in_sync.map(|&probe| (probe.key, probe)));
        let peer = |probe: &Probe<'_>| partition(probe)?.peer_of(probe.broker);
        // The peer comes second, so that its view includes everything that the replica has copied from it.
        let own = self.views(&round, |probe| Some(probe.broker));
        let others = self.views(&round, peer);
        let observe = |probe: Probe<'a>| {
            let is_leader = partition(&probe)?.leader == Some(probe.broker);
            let other = peer(&probe).map(|id| (id, get(&others, probe.key)));
            Some((
                probe,
                judge::compare(&probe, is_leader, get(&own, probe.key), other)?,
            ))
        };
        round.into_values().filter_map(observe).collect()
    }

    fn views(
        &mut self,
        round: &Round<'_>,
        broker: impl Fn(&Probe<'_>) -> Option<NodeId>,
    ) -> BTreeMap<TopicPartition, Fetched<View>> {
        let replicas = round
            .values()
            .filter_map(|probe| Some((broker(probe)?, probe.key)));
        let mut views = self.in_batches(replicas.clone(), |fetcher, broker, keys| {
            fetcher.first_batches(broker, keys, round, READ_COMMITTED)
        });
        // Only `read_committed` returns the aborted transactions, and it returns no record of an open one.
        let is_hidden = |key| get(&views, key).is_ok_and(|view| view.is_unstable(round[key].offset));
        let hidden = replicas.clone().filter(|(_, key)| is_hidden(key)).collect_vec();
        views.extend(self.in_batches(hidden.into_iter(), |fetcher, broker, keys| {
            fetcher.first_batches(broker, keys, round, READ_UNCOMMITTED)
        }));
        let time = |key: &TopicPartition| {
            get(&views, key)
                .ok()?
                .searchable_time()
                .filter(|_| round[key].searches_time)
        };
        let searched = replicas.filter(|(_, key)| time(key).is_some());
        for (key, found) in self.search_replicas(searched, |key| time(key).unwrap_or_default()) {
            views.entry(key).and_modify(|view| match (view.as_mut(), found) {
                (Ok(view), Ok(offset)) => view.found_by_time = Some(offset),
                (_, Err(error)) => *view = Err(error),
                (Err(_), Ok(_)) => {}
            });
        }
        views
    }

    /// Fetches with a growing limit until each partition has returned a whole batch, or is known to have none.
    fn first_batches(
        &mut self,
        broker: NodeId,
        keys: &[&TopicPartition],
        round: &Round<'_>,
        isolation_level: i8,
    ) -> Fetched<Results<TopicPartition, View>> {
        let (mut pending, mut views, mut bytes) = (keys.to_vec(), Vec::new(), FIRST_BYTES);
        while !pending.is_empty() {
            let mut responses =
                BTreeMap::from_iter(self.fetch(broker, &pending, round, isolation_level, bytes)?);
            // The limit does not apply until the response has records, so each request completes a partition.
            let mut is_limited = false;
            pending.retain(|&key| {
                let response = responses.remove(key).unwrap_or(Err(FetchError::Missing));
                let view = response.map(|response| view(&response, isolation_level));
                let content = view.as_ref().ok().map(|view| &view.content);
                let is_cut = is_limited && matches!(content, Some(Content::Empty | Content::Incomplete));
                is_limited |= content.is_some_and(|content| *content != Content::Empty);
                views.extend((!is_cut).then(|| (key.clone(), view)));
                is_cut
            });
            bytes = (bytes * GROWTH).min(RESPONSE_BYTES_MAX);
        }
        Ok(views)
    }

    fn fetch(
        &mut self,
        broker: NodeId,
        keys: &[&TopicPartition],
        round: &Round<'_>,
        isolation_level: i8,
        partition_max_bytes: i32,
    ) -> Fetched<Results<TopicPartition, FetchByNamePartitionResponse>> {
        let partition = |key: &TopicPartition| FetchByNamePartition {
            partition: key.1,
            fetch_offset: round[key].offset,
            partition_max_bytes,
            ..Default::default()
        };
        let topics = by_topic(keys, partition).map(|(topic, partitions)| FetchByNameTopic {
            topic,
            partitions,
            ..Default::default()
        });
        let request = FetchByNameRequest {
            // Before Kafka 2.4, a follower serves no other client.
            replica_id: Some(DEBUGGING_REPLICA),
            max_bytes: RESPONSE_BYTES_MAX,
            isolation_level,
            topics: topics.collect(),
            ..Default::default()
        };
        let response = self.send(broker, &request)?;
        let topics = checked(response.error_code, response.responses)?.into_iter();
        Ok(by_partition(
            topics.map(|topic| (topic.topic, topic.partitions)),
            |response| {
                let result = match response.preferred_read_replica {
                    Some(other) => Err(FetchError::Request(format!(
                        "broker {broker} refers consumers to broker {other}"
                    ))),
                    None => checked(response.error_code, ()),
                };
                (response.partition_index, result.map(|()| response))
            },
        ))
    }
}

fn view(response: &FetchByNamePartitionResponse, isolation_level: i8) -> View {
    let aborted = response.aborted_transactions.iter().flatten();
    let aborted = aborted.map(|transaction| (transaction.producer_id, transaction.first_offset));
    View {
        log_start: response.log_start_offset,
        last_stable: response.last_stable_offset,
        high_watermark: response.high_watermark,
        content: response
            .records
            .as_ref()
            .map_or(Content::Empty, |records| Batch::decode(&records.0)),
        aborted: (isolation_level == READ_COMMITTED).then(|| aborted.collect()),
        found_by_time: None,
    }
}
