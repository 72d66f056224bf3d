//! Finds the transactions that are open in a partition, but not in progress on any coordinator (KIP-664).
//!
//! A coordinator forgets a partition only after its marker is written. A transaction that is open both before and
//! after the coordinators are read, and that none of them has, is therefore hanging whatever its age.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_admin::BrokerClient;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_health::{PartitionHealth, TRANSACTIONS_TOPIC};
use kraft_bridge_plan::restart::RestartPoint;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    ActiveProducer, DescribeProducersRequest, DescribeTransactionsRequest, ErrorCode, LATEST_TIMESTAMP,
    ListTransactionsRequest, TransactionTopic,
};
use kraft_bridge_protocol::{NodeId, Offset, ProducerId};

use super::markers::hanging_finding;
use crate::data::DataChecker;
use crate::data::baseline::{Baseline, TopicPartition};
use crate::data::fetch::{
    Fetcher, READ_COMMITTED, READ_UNCOMMITTED, Results, by_partition, by_topic, checked, connect, locate,
};
use crate::data::live::{FetchError, Fetched, get};

/// A transactional id that only a principal with access to all of them can describe.
const PROBE_ID: &str = "kraft-bridge-permission-probe";

/// The producer and the first offset of open transactions.
pub(crate) type OpenTransactions = Vec<(ProducerId, Offset)>;
/// The partitions that still need a marker, for each producer that has a coordinator.
type Pending = BTreeMap<ProducerId, BTreeSet<TopicPartition>>;

/// Returns a finding for each hanging transaction, and a warning for each partition that could not be checked.
///
/// # Errors
///
/// Fails if none of the `servers` responds.
pub(super) fn find_hanging<'a>(
    config: &ClientConfig,
    servers: &[Endpoint],
    partitions: impl Iterator<Item = &'a PartitionHealth>,
    point: RestartPoint,
) -> anyhow::Result<Vec<Finding>> {
    let mut client = BrokerClient::new(config)?;
    let (_, endpoints) = connect(&mut client, servers, &Baseline::default())?;
    let leaders = partitions.filter_map(|partition| {
        let (topic, index) = partition.name.rsplit_once('-')?;
        Some(((topic.to_owned(), index.parse().ok()?), partition.leader))
    });
    Ok(Fetcher::new(&mut client, endpoints).hanging_findings(&leaders.collect(), point))
}

impl DataChecker {
    /// Reports the hanging transactions before the first restart, in the partitions that the brokers report.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds.
    pub fn find_hanging_transactions(&mut self) -> anyhow::Result<Vec<Finding>> {
        let (mut fetcher, live) = locate(&mut self.client, &self.bootstrap)?;
        if !live
            .partitions
            .keys()
            .any(|(topic, _)| topic == TRANSACTIONS_TOPIC)
        {
            return Ok(Vec::new());
        }
        let leader = |key| get(&live.partitions, key).ok()?.leader;
        let leaders = live.partitions.keys().map(|key| (key.clone(), leader(key)));
        Ok(fetcher.hanging_findings(&leaders.collect(), RestartPoint::Rolling))
    }
}

impl Fetcher<'_> {
    fn hanging_findings(
        &mut self,
        leaders: &BTreeMap<TopicPartition, Option<NodeId>>,
        point: RestartPoint,
    ) -> Vec<Finding> {
        let mut findings = Vec::new();
        for ((topic, index), result) in self.hanging(leaders) {
            let name = format!("{topic}-{index}");
            match result {
                Ok(open) => findings.extend(
                    open.iter()
                        .map(|&(producer, start)| hanging_finding(point, &name, producer, start)),
                ),
                Err(error) => {
                    let finding = Code::TransactionsNotChecked
                        .at(name, format!("cannot read the open transactions: {error}"));
                    findings.push(finding.with_severity(Severity::Warning));
                }
            }
        }
        findings
    }

    /// Returns the hanging transactions in the partitions that have a leader. One without an entry has none.
    pub(crate) fn hanging(
        &mut self,
        partitions: &BTreeMap<TopicPartition, Option<NodeId>>,
    ) -> BTreeMap<TopicPartition, Fetched<OpenTransactions>> {
        let leaders = partitions
            .iter()
            .filter_map(|(key, leader)| Some(((*leader)?, key)));
        let has_coordinators = partitions
            .iter()
            .all(|((topic, _), leader)| topic != TRANSACTIONS_TOPIC || leader.is_some());
        // Unlike DescribeProducers, this needs no permission to read the topics.
        let [ends, stable] = [READ_UNCOMMITTED, READ_COMMITTED]
            .map(|isolation| self.list_offsets(leaders.clone(), LATEST_TIMESTAMP, isolation));
        let is_stable = |key: &TopicPartition| matches!((get(&stable, key), get(&ends, key)), (Ok(stable), Ok(end)) if stable >= end);
        let unstable = leaders.filter(|(_, key)| !is_stable(key));
        let before = self.in_batches(unstable.clone(), Fetcher::open_transactions);
        let producers = before.values().flatten().flatten().map(|(producer, _)| *producer);
        let pending = self.pending(&producers.collect(), has_coordinators);
        let after = self.in_batches(unstable.clone(), Fetcher::open_transactions);
        let hanging = |key: &TopicPartition| -> Fetched<OpenTransactions> {
            let (mut open, later) = (get(&before, key)?.clone(), get(&after, key)?);
            open.retain(|transaction| later.contains(transaction));
            if !open.is_empty() {
                let pending = pending.as_ref().map_err(Clone::clone)?;
                open.retain(|(producer, _)| pending.get(producer).is_none_or(|keys| !keys.contains(key)));
            }
            Ok(open)
        };
        unstable.map(|(_, key)| (key.clone(), hanging(key))).collect()
    }

    fn open_transactions(
        &mut self,
        broker: NodeId,
        keys: &[&TopicPartition],
    ) -> Fetched<Results<TopicPartition, OpenTransactions>> {
        self.producers(broker, keys, |producers| {
            let starts = producers
                .iter()
                .map(|it| (it.producer_id, it.current_txn_start_offset));
            starts.filter(|(_, start)| *start >= Offset(0)).collect()
        })
    }

    /// Sends DescribeProducers, and returns a `summary` of each partition's producers.
    pub(crate) fn producers<T>(
        &mut self,
        broker: NodeId,
        keys: &[&TopicPartition],
        summary: impl Fn(&[ActiveProducer]) -> T,
    ) -> Fetched<Results<TopicPartition, T>> {
        let topics = by_topic(keys, |key| key.1).map(|(name, partitions)| TransactionTopic {
            name,
            partitions,
            ..Default::default()
        });
        let request = DescribeProducersRequest {
            topics: topics.collect(),
            ..Default::default()
        };
        let topics = self.send(broker, &request)?.topics.into_iter();
        Ok(by_partition(topics.map(|it| (it.name, it.partitions)), |it| {
            (
                it.partition_index,
                checked(it.error_code, summary(&it.active_producers)),
            )
        }))
    }

    fn pending(&mut self, producers: &BTreeSet<ProducerId>, has_coordinators: bool) -> Fetched<Pending> {
        let mut pending = Pending::new();
        for broker in self.brokers() {
            if pending.len() < producers.len() {
                pending.extend(self.pending_on(broker, producers)?);
            }
        }
        if pending.len() < producers.len() {
            self.require_complete_list(has_coordinators)?;
        }
        Ok(pending)
    }

    fn pending_on(&mut self, broker: NodeId, producers: &BTreeSet<ProducerId>) -> Fetched<Pending> {
        let request = ListTransactionsRequest {
            producer_id_filters: producers.iter().copied().collect(),
            ..Default::default()
        };
        let response = self.send(broker, &request)?;
        let listed = checked(response.error_code, response.transaction_states)?;
        let request = DescribeTransactionsRequest {
            transactional_ids: listed.into_iter().map(|it| it.transactional_id).collect(),
            ..Default::default()
        };
        let mut pending = Pending::new();
        for transaction in self.send(broker, &request)?.transaction_states {
            let keys = pending.entry(transaction.producer_id).or_default();
            for topic in checked(transaction.error_code, transaction.topics)? {
                keys.extend(topic.partitions.iter().map(|&index| (topic.name.clone(), index)));
            }
        }
        Ok(pending)
    }

    /// Fails if ListTransactions may have omitted an id, which it does without an error.
    fn require_complete_list(&mut self, has_coordinators: bool) -> Fetched<()> {
        if !has_coordinators {
            return Err(FetchError::Code(ErrorCode::CoordinatorNotAvailable));
        }
        let request = DescribeTransactionsRequest {
            transactional_ids: vec![PROBE_ID.to_owned()],
            ..Default::default()
        };
        let broker = self.brokers().pop().ok_or(FetchError::Missing)?;
        let probe = self.send(broker, &request)?.transaction_states.pop();
        match probe.ok_or(FetchError::Missing)?.error_code {
            code @ ErrorCode::TransactionalIdAuthorizationFailed => Err(FetchError::Code(code)),
            _ => Ok(()),
        }
    }
}
