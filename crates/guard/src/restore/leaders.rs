//! Returns its leaderships to a broker that has restarted, by a preferred election (KIP-183).
//!
//! Kafka does that only every five minutes, or never with `auto.leader.rebalance.enable=false`. Until then, the broker
//! serves no client, and the next stop moves twice as many leaders.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, ensure};
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{ElectLeadersRequest, ErrorCode, TopicPartitions};
use kraft_bridge_protocol::text::short_list;

use crate::data::baseline::TopicPartition;
use crate::data::fetch::{Fetcher, Results, by_partition, by_topic, checked, locate};
use crate::data::live::{FetchError, Fetched, get};
use crate::data::replicas::name;
use crate::data::{DataChecker, RETRY_INTERVAL, SETTLE_TIMEOUT};

/// The time that the controller waits for the new leaders, in milliseconds.
const TIMEOUT_MS: i32 = 10_000;

/// Elects the brokers in `leaderships` that are preferred and in sync, and waits until the metadata shows that.
///
/// # Errors
///
/// Fails if the election is denied, or has no effect within 20 seconds.
pub(super) fn elect(
    mut checker: DataChecker,
    leaderships: &BTreeMap<TopicPartition, NodeId>,
) -> anyhow::Result<()> {
    let clock = Clock::start();
    loop {
        let (mut fetcher, live) = locate(&mut checker.client, &checker.bootstrap)?;
        let is_due = |&(key, broker): &(&TopicPartition, &NodeId)| {
            get(&live.partitions, key)
                .is_ok_and(|partition| partition.awaits_election(*broker) && partition.isr.contains(broker))
        };
        let due: BTreeSet<_> = leaderships.iter().filter(is_due).map(|(key, _)| key).collect();
        if due.is_empty() {
            return Ok(());
        }
        let names = short_list(due.iter().copied().map(name));
        ensure!(
            clock.elapsed() < SETTLE_TIMEOUT,
            "other brokers still lead {names}"
        );
        let keys = due.iter().filter_map(|&key| Some((live.controller?, key)));
        let mut errors = fetcher
            .in_batches(keys, Fetcher::elect)
            .into_values()
            .filter_map(Result::err);
        match errors.find(|error| !error.is_transient()) {
            // The request is from Kafka 2.2.
            Some(FetchError::Unsupported) => return Ok(()),
            Some(error) => return Err(error).context("ElectLeaders failed"),
            None => pause(RETRY_INTERVAL / 4),
        }
    }
}

impl Fetcher<'_> {
    fn elect(
        &mut self,
        controller: NodeId,
        keys: &[&TopicPartition],
    ) -> Fetched<Results<TopicPartition, ()>> {
        let topics = by_topic(keys, |key| key.1).map(|(topic, partitions)| TopicPartitions {
            topic,
            partitions,
            ..Default::default()
        });
        let request = ElectLeadersRequest {
            topic_partitions: Some(topics.collect()),
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        };
        let response = self.send(controller, &request)?;
        let topics = checked(response.error_code, response.replica_election_results)?;
        let topics = topics
            .into_iter()
            .map(|result| (result.topic, result.partition_result));
        Ok(by_partition(topics, |result| match result.error_code {
            // The metadata was out of date, or the topic is being deleted.
            ErrorCode::ElectionNotNeeded
            | ErrorCode::PreferredLeaderNotAvailable
            | ErrorCode::InvalidTopicException => (result.partition_id, Ok(())),
            code => (result.partition_id, checked(code, ())),
        }))
    }
}
