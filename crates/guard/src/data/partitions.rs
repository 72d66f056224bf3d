//! Compares one partition with its state at shutdown.

use kraft_bridge_log_dir::listing::Changes;
use kraft_bridge_migration::parity::DataCheck;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{NodeId, Offset, Timestamp};

use super::baseline::{Baseline, BaselineGap, PartitionBaseline, TopicPartition};
use super::compare::{Observation, Rule};
use super::live::{FetchError, Fetched, LiveCluster, LivePartition, Retention, get};
use super::remote;
use super::replicas::is_repartition_topic;

/// Compares one partition at shutdown with its live state.
pub(super) struct PartitionCheck<'a> {
    pub(super) key: &'a TopicPartition,
    pub(super) expected: &'a PartitionBaseline,
    pub(super) live: &'a LiveCluster,
    pub(super) baseline: &'a Baseline,
    pub(super) now: Timestamp,
}

impl PartitionCheck<'_> {
    /// Returns the differences of the partition `name`, and counts it in `check`.
    pub(super) fn observe(&self, name: &str, check: &mut DataCheck) -> Vec<Observation> {
        let mut found = Vec::new();
        let is_compared = self.run(&mut found);
        if is_compared {
            check.partitions += 1;
            let (start, end) = (
                self.expected.log_start_offset.0,
                self.expected.committed_end_offset.0,
            );
            check.offsets = check
                .offsets
                .saturating_add_signed(end.saturating_sub(start).max(0));
        }
        check.replicas += self.check_segments(name, &mut found);
        if is_compared
            && !found.iter().any(|it| {
                matches!(
                    it.rule,
                    Rule::RecordsLost | Rule::EndOffsetLower | Rule::SegmentLost
                )
            })
        {
            found.extend(self.check_followers());
        }
        match self.live.remote_reads.get(self.key) {
            Some(Ok(())) => check.remote_reads += 1,
            Some(Err(error)) => found.push(remote::failure(error)),
            None => {}
        }
        let has = |rules: &[Rule]| u64::from(found.iter().any(|it| rules.contains(&it.rule)));
        check.partitions_trimmed += has(&[Rule::Trimmed]);
        check.partitions_under_replicated += has(&[Rule::BrokerOffline, Rule::LeftIsr, Rule::StillOutOfSync]);
        if !self.baseline.is_revert && self.baseline.pending_markers.contains(name) {
            found.push(Rule::TransactionAtShutdown.with("a transaction was in progress at shutdown"));
        }
        found
    }

    /// Adds each difference to `found`, and returns whether the offsets were compared.
    fn run(&self, found: &mut Vec<Observation>) -> bool {
        found.extend(self.expected.gap.map(baseline_gap));
        let compared = match get(&self.live.partitions, self.key) {
            Err(FetchError::Code(ErrorCode::UnknownTopicOrPartition)) => {
                found.push(Rule::PartitionMissing.with("the partition does not exist on the brokers"));
                Ok(false)
            }
            Err(error) => Err(error),
            Ok(LivePartition { leader: None, .. }) if self.baseline.online.is_some() => {
                Err(FetchError::Code(ErrorCode::LeaderNotAvailable))
            }
            Ok(LivePartition { leader: None, .. }) => {
                let isr = self.expected.isr_text();
                found.push(Rule::NoLeader.with(format!("no leader; its ISR at shutdown was {isr}")));
                Ok(false)
            }
            Ok(partition) => {
                let missing = partition
                    .replicas
                    .iter()
                    .filter(|broker| !partition.isr.contains(broker));
                found.extend(missing.map(|&broker| self.out_of_sync(broker)));
                self.compare_offsets(partition, found).map(|()| true)
            }
        };
        let compared = compared.unwrap_or_else(|error| {
            found.push(Observation::unreadable("messages were not checked", &error));
            false
        });
        compared && self.expected.gap.is_none()
    }

    /// Adds the damage to the segments of the partition `name` to `found`, and returns the number of replicas that
    /// were compared.
    fn check_segments(&self, name: &str, found: &mut Vec<Observation>) -> u64 {
        let Ok(partition) = get(&self.live.partitions, self.key) else {
            return 0;
        };
        let changes = match self.live.retention.get(&self.key.0) {
            Some(Ok(retention)) => Changes::Running {
                may_compact: retention.is_compacted,
                retained_from: get(&self.live.log_start_offsets, self.key)
                    .ok()
                    .copied()
                    .filter(|_| self.replicas_share_start()),
            },
            Some(Err(error)) => {
                let problem = format!(
                    "tiered storage and replaced segments were not checked: DescribeConfigs failed: {error}"
                );
                found.push(Rule::NotChecked.with(problem));
                Changes::ANY
            }
            None => Changes::ANY,
        };
        let replicas = partition.replicas.iter();
        replicas
            .map(|&broker| u64::from(self.baseline.listings.check(broker, name, changes, found)))
            .sum()
    }

    /// Returns the losses of the in-sync followers.
    fn check_followers(&self) -> Vec<Observation> {
        let PartitionCheck {
            key,
            expected,
            live,
            now,
            ..
        } = *self;
        let Ok(partition) = get(&live.partitions, key) else {
            return Vec::new();
        };
        let earlier = (expected.highest_start, Retention::default());
        let is_purged_to = |start| self.baseline.is_purged_to(key, start, live);
        let check = |&broker: &NodeId| {
            let start = live
                .lost_start(broker, key, earlier, is_purged_to, now)
                .transpose();
            let loss = start.or(live
                .lost_end(broker, key, expected.committed_end_offset)
                .transpose())?;
            Some(loss.unwrap_or_else(|error| Observation::unreadable("followers were not checked", &error)))
        };
        let followers = partition.isr.iter().filter(|&&id| Some(id) != partition.leader);
        followers.filter_map(check).collect()
    }

    /// Returns the reason why a replica is not in the ISR.
    fn out_of_sync(&self, broker: NodeId) -> Observation {
        if !self.live.brokers.contains(&broker) {
            Rule::BrokerOffline.with(format!("broker {broker} is not in the ISR because it is offline"))
        } else if self.baseline.online.is_some() {
            Rule::StillOutOfSync.with(format!("broker {broker} is not in the ISR"))
        } else if self.expected.isr.contains(&broker) {
            Rule::LeftIsr.with(format!(
                "broker {broker} is online and was in the ISR at shutdown, but is not in it now"
            ))
        } else {
            Rule::StillOutOfSync.with(format!("broker {broker} is not in the ISR, as at shutdown"))
        }
    }

    fn compare_offsets(&self, partition: &LivePartition, found: &mut Vec<Observation>) -> Fetched<()> {
        let expected = self.expected;
        let (start, committed) = (expected.log_start_offset, expected.committed_end_offset);
        let live_start = *get(&self.live.log_start_offsets, self.key)?;
        let mut epoch_end = *get(&self.live.epoch_end_offsets, self.key)?;
        if self.baseline.is_revert && epoch_end < Offset(0) {
            match self.end_without_epoch(live_start, *get(&self.live.high_watermarks, self.key)?) {
                Ok(end) => epoch_end = end,
                Err(observation) => {
                    found.push(observation);
                    return Ok(());
                }
            }
        }
        // The result is −1 if the leader's epoch is lower than ZooKeeper's: this log is not the migrated one.
        if epoch_end.max(Offset(0)) < committed {
            let (first, last) = (epoch_end.max(start), committed.0 - 1);
            found.push(Rule::RecordsLost.with(if start < committed {
                format!("committed records at offsets {first} to {last} are not in the leader's log")
            } else {
                format!("the empty log ended at offset {committed}, but its offsets have restarted")
            }));
            return Ok(());
        }
        let was_replica = partition
            .leader
            .is_some_and(|leader| expected.replicas.contains(&leader));
        if was_replica && expected.gap.is_none() && epoch_end > expected.log_end_offset.max(live_start) {
            let mode = if self.baseline.is_revert {
                "KRaft"
            } else {
                "ZooKeeper"
            };
            let problem = format!("records were written in {mode} mode after the recording");
            found.push(Rule::RecordingOutdated.with(problem));
        }
        if start < live_start.min(committed) {
            found.push(self.trimmed(live_start)?);
        }
        if live_start < start && self.replicas_share_start() {
            let problem = format!("the log starts at offset {live_start}, but started at offset {start}");
            found.push(Rule::LogStartLower.with(problem));
        }
        match get(&self.live.high_watermarks, self.key) {
            Ok(&high_watermark) if high_watermark >= committed || start >= committed => {}
            Ok(_) | Err(FetchError::Code(ErrorCode::OffsetNotAvailable)) => {
                found.push(Rule::NotReadable.with(format!(
                    "the leader has the records below offset {committed}, but its high watermark has not \
                     caught up"
                )));
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Returns the end of the records from before the shutdown if the leader did not return it. Kafka 1.1
    /// starts an epoch only with its first record (KAFKA-7415), and message formats before 0.11 have no epochs.
    fn end_without_epoch(&self, live_start: Offset, high_watermark: Offset) -> Result<Offset, Observation> {
        let committed = self.expected.committed_end_offset;
        if high_watermark < committed {
            Err(Rule::EndOffsetLower.with(format!(
                "the partition ends at offset {high_watermark}, but ended at offset {committed} at shutdown"
            )))
        } else if high_watermark <= self.expected.log_end_offset || live_start >= committed {
            Ok(committed)
        } else {
            Err(Rule::Unreadable.with(
                "messages were not checked: producers have written to the partition, and the leader's log has \
                 no leader epoch from before the shutdown. Unless its message format is older than 0.11, the \
                 earlier records are lost",
            ))
        }
    }

    /// Returns true if all replicas are known to start at the same offset. Each replica applies retention
    /// independently, so a follower can be ahead of its leader.
    fn replicas_share_start(&self) -> bool {
        get(&self.live.retention, &self.key.0).is_ok_and(|it| !it.is_tiered && !self.may_expire(it))
    }

    /// Returns true if retention can have removed the oldest record.
    fn may_expire(&self, retention: &Retention) -> bool {
        let age = self
            .expected
            .oldest_timestamp
            .map(|time| self.now.0.saturating_sub(time.0));
        retention.bytes.is_some()
            || retention
                .milliseconds
                .is_some_and(|limit| age.is_none_or(|age| age > limit))
    }

    /// Decides whether retention can have removed the records below `end`.
    fn trimmed(&self, end: Offset) -> Fetched<Observation> {
        Ok(if is_repartition_topic(&self.key.0) {
            Rule::Trimmed.with("the oldest records were deleted, as Kafka Streams does in repartition topics")
        } else if self.baseline.is_purged_to(self.key, end, self.live) {
            Rule::Trimmed.with("the oldest records were deleted, as they were in earlier purges")
        } else if self.may_expire(get(&self.live.retention, &self.key.0)?) {
            Rule::Trimmed.with("the oldest records were deleted; the topic's retention settings allow that")
        } else {
            Rule::RecordsDeleted.with(format!(
                "committed records at offsets {} to {} were deleted, which the topic's retention settings \
             do not explain",
                self.expected.log_start_offset,
                end.min(self.expected.committed_end_offset).0 - 1
            ))
        })
    }
}

fn baseline_gap(gap: BaselineGap) -> Observation {
    let rule = match gap {
        BaselineGap::NoResponse => Rule::NotInBaseline,
        BaselineGap::NotRecorded(_) => Rule::NotRecorded,
        BaselineGap::NoReplica => Rule::ReplicaNotRecorded,
        BaselineGap::LaterEpoch(_) => Rule::RecordedLater,
    };
    rule.with(gap.to_string())
}
