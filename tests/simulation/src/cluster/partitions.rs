//! Partition replication: leaders append records, followers fetch them, and leaders maintain the ISR.
//!
//! ```text
//!  producer ─▶ leader's log ─▶ follower's log       all in the ISR have it ─▶ high watermark ─▶ acknowledged
//!                   └── a follower has caught up, or lags ─▶ AlterPartition ─▶ controller
//! ```
//!
//! Source: KIP-101 (diverging logs), KIP-497 (the maximal ISR applies while a change is pending), KIP-966
//! (the high watermark does not advance below `min.insync.replicas`).

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_metadata::image::Partition;
use kraft_bridge_metadata::records::LeaderRecovery;
use kraft_bridge_protocol::rpc::{
    AlterPartition, AlterPartitionRequest, AlterPartitionTopic, AlteredPartition, AnyRequest, AnyResponse,
    ErrorCode, InSyncReplica,
};
use kraft_bridge_protocol::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch};

use super::acked::{Entry, common_prefix};
use super::brokers::{Broker, RequestKind};
use super::{Cluster, PartitionKey, broker_index, partitions};
use crate::invariants::Violation;
use crate::world::World;

/// Maximum time that a follower can lag and remain in the ISR.
const LAG_MAX: Duration = Duration::from_millis(600);
/// Maximum number of records per fetch.
const FETCHED_MAX: u64 = 5;

/// A replica on a broker's disk.
#[derive(Clone, Debug, Default)]
pub(super) struct Replica {
    pub(super) log: Vec<Entry>,
    pub(super) high_watermark: usize,
}

/// A broker's state for a partition that it leads.
#[derive(Debug)]
pub(super) struct Leadership {
    epoch: LeaderEpoch,
    partition_epoch: PartitionEpoch,
    isr: Vec<NodeId>,
    recovery: LeaderRecovery,
    /// The log end offset at the start of the leader epoch.
    epoch_start: usize,
    /// The proposed ISR whose outcome is not known yet, with each member's broker epoch.
    proposed: Option<Vec<(NodeId, BrokerEpoch)>>,
    /// Number of times that the proposed ISR was sent.
    attempts: u32,
    followers: BTreeMap<NodeId, Follower>,
}

/// The replication progress of a follower.
#[derive(Clone, Copy, Debug)]
struct Follower {
    end: usize,
    /// The follower's broker epoch.
    epoch: BrokerEpoch,
    /// The time at which the follower was last caught up.
    caught_up: Duration,
}

impl Leadership {
    fn new(partition: &Partition, end: usize, time: Duration) -> Leadership {
        let unseen = Follower {
            end: 0,
            epoch: BrokerEpoch(-1),
            caught_up: time,
        };
        Leadership {
            epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: partition.isr.to_vec(),
            recovery: partition.recovery,
            epoch_start: end,
            proposed: None,
            attempts: 0,
            followers: partition.replicas.iter().map(|id| (*id, unseen)).collect(),
        }
    }

    /// Applies the partition state if it is newer.
    fn update(&mut self, partition: &Partition) {
        if partition.partition_epoch > self.partition_epoch {
            self.partition_epoch = partition.partition_epoch;
            self.isr = partition.isr.to_vec();
            self.recovery = partition.recovery;
            self.proposed = None;
        }
    }

    /// Returns the replicas that must have a record before it is acknowledged.
    fn maximal_isr(&self) -> impl Iterator<Item = NodeId> {
        let proposed = self.proposed.iter().flatten().map(|(id, _)| *id);
        self.isr.iter().copied().chain(proposed)
    }
}

impl Broker {
    /// Builds the AlterPartition request for the proposed ISR, if there is one.
    pub(super) fn isr_request(&self, key: PartitionKey, broker_epoch: BrokerEpoch) -> Option<AnyRequest> {
        let leadership = self.leaderships.get(&key)?;
        let proposed = leadership.proposed.as_ref()?.iter();
        let members = proposed.map(|(broker_id, broker_epoch)| InSyncReplica {
            broker_id: *broker_id,
            broker_epoch: *broker_epoch,
            ..Default::default()
        });
        let partition = AlterPartition {
            partition_index: key.1,
            leader_epoch: leadership.epoch,
            new_isr_with_epochs: members.collect(),
            leader_recovery_state: LeaderRecovery::Recovered.code(),
            partition_epoch: leadership.partition_epoch,
            ..Default::default()
        };
        Some(AnyRequest::AlterPartition(AlterPartitionRequest {
            broker_id: self.id,
            broker_epoch,
            topics: vec![AlterPartitionTopic {
                topic_id: key.0,
                partitions: vec![partition],
                ..Default::default()
            }],
            ..Default::default()
        }))
    }

    /// Handles an AlterPartition response. If the outcome is unknown, the request is retried.
    pub(super) fn on_isr_response(&mut self, key: PartitionKey, response: Option<AnyResponse>) {
        let Some(leadership) = self.leaderships.get_mut(&key) else {
            return;
        };
        let Some(AnyResponse::AlterPartition(response)) = response else {
            return;
        };
        let altered = response.topics.first().and_then(|topic| topic.partitions.first());
        match altered {
            Some(AlteredPartition {
                error_code: ErrorCode::None,
                leader_epoch,
                partition_epoch,
                isr,
                leader_recovery_state,
                ..
            }) if *leader_epoch == leadership.epoch && *partition_epoch > leadership.partition_epoch => {
                leadership.isr.clone_from(isr);
                leadership.partition_epoch = *partition_epoch;
                let recovery = LeaderRecovery::from_code(*leader_recovery_state);
                leadership.recovery = recovery.expect("the recovery state is valid");
                leadership.proposed = None;
            }
            // Only a first attempt is safe to drop; otherwise an earlier attempt may still arrive.
            Some(rejected)
                if rejected.error_code == ErrorCode::IneligibleReplica && leadership.attempts == 1 =>
            {
                leadership.proposed = None;
            }
            _ => {}
        }
    }

    /// Updates leaderships from the broker's view. Returns the partitions that it newly leads.
    fn update_leaderships(&mut self, time: Duration) -> Vec<PartitionKey> {
        let mut newly_led = Vec::new();
        let mut leaderships = std::mem::take(&mut self.leaderships);
        let mut replicas = std::mem::take(&mut self.replicas);
        let is_assigned = |partition: &Partition| partition.replicas.contains(&self.id);
        let view = partitions(self.view.image()).filter(|(_, partition)| is_assigned(partition));
        for (key, partition) in view {
            let replica = replicas.remove(&key).unwrap_or_default();
            let led = leaderships
                .remove(&key)
                .filter(|led| led.epoch >= partition.leader_epoch);
            let leadership = match led {
                Some(mut led) if led.epoch == partition.leader_epoch => {
                    led.update(partition);
                    Some(led)
                }
                Some(led) => Some(led),
                None if partition.leader == Some(self.id) => {
                    newly_led.push(key);
                    Some(Leadership::new(partition, replica.log.len(), time))
                }
                None => None,
            };
            if let Some(leadership) = leadership.filter(|_| partition.leader == Some(self.id)) {
                self.leaderships.insert(key, leadership);
            }
            self.replicas.insert(key, replica);
        }
        newly_led
    }

    /// Advances the high watermark and returns the acknowledged records.
    fn advance(&mut self, key: PartitionKey, needed: usize) -> Option<(LeaderEpoch, &[Entry])> {
        let leadership = self.leaderships.get(&key)?;
        let replica = self.replicas.get_mut(&key)?;
        if leadership.isr.len() < needed {
            return None;
        }
        let end_of = |id: NodeId| {
            if id == self.id {
                replica.log.len()
            } else {
                leadership.followers.get(&id).map_or(0, |follower| follower.end)
            }
        };
        let common = leadership.maximal_isr().map(end_of).min()?;
        // Records from earlier leaders commit once this leader's own would (KIP-101).
        replica.high_watermark = replica.high_watermark.max(common);
        Some((leadership.epoch, &replica.log[..replica.high_watermark]))
    }
}

impl Cluster {
    /// Checks that a new leader has all acknowledged records, unless it has already been replaced.
    fn check_leader(&self, index: usize, key: PartitionKey) -> Result<(), Violation> {
        let broker = &self.brokers[index];
        let current = super::partition(self.log.image(), key);
        let is_current =
            current.is_some_and(|current| current.leader_epoch == broker.leaderships[&key].epoch);
        if !is_current || self.acked.is_in(key, broker.records(key)) {
            Ok(())
        } else {
            let problem =
                format!("broker {index} becomes leader of {key:?} without all acknowledged records");
            Err(Violation::new("a leader has all acknowledged records", problem))
        }
    }
}

impl World {
    /// Leads or follows each partition according to the broker's view.
    pub(super) fn serve_partitions(&mut self, cluster: &mut Cluster, index: usize) -> Result<(), Violation> {
        let broker = &mut cluster.brokers[index];
        if broker.epoch_in_view().is_none() {
            return Ok(());
        }
        let begun = broker.update_leaderships(self.time);
        for key in begun {
            cluster.check_leader(index, key)?;
        }
        let broker = &cluster.brokers[index];
        let keys: Vec<PartitionKey> = broker.replicas.keys().copied().collect();
        for key in keys {
            if cluster.brokers[index].leaderships.contains_key(&key) {
                self.lead(cluster, index, key)?
            } else {
                self.fetch(cluster, index, key)
            }
        }
        Ok(())
    }

    fn lead(&mut self, cluster: &mut Cluster, index: usize, key: PartitionKey) -> Result<(), Violation> {
        let broker = &mut cluster.brokers[index];
        let leadership = broker
            .leaderships
            .get_mut(&key)
            .expect("the broker is the leader");
        let replica = broker.replicas.get_mut(&key).expect("the leader has a replica");
        let is_writable = leadership.isr.len() >= cluster.plan.min_isr && replica.log.len() < 200;
        if is_writable && !self.is_healed && self.random.chance(300) {
            let entry = (leadership.epoch, self.random.number());
            replica.log.push(entry);
        }
        let needed = if cluster.plan.has_elr {
            cluster.plan.min_isr
        } else {
            1
        };
        if let Some((epoch, log)) = broker.advance(key, needed) {
            let result = cluster.acked.extend(key, epoch, log);
            let violation = |problem| Violation::new("acknowledged records never change", problem);
            result.map_err(|problem| violation(format!("broker {index}: {problem}")))?;
        }
        self.maybe_alter_isr(cluster, index, key);
        Ok(())
    }

    /// Proposes a new ISR if a change is needed.
    fn maybe_alter_isr(&mut self, cluster: &mut Cluster, index: usize, key: PartitionKey) {
        let broker = &mut cluster.brokers[index];
        if broker.is_pending(RequestKind::Isr(key), self.time) {
            return;
        }
        let (broker_id, Some(epoch)) = (broker.id, broker.epoch_in_view()) else {
            return;
        };
        let (end, high_watermark) = {
            let replica = &broker.replicas[&key];
            (replica.log.len(), replica.high_watermark)
        };
        let image = broker.view.image();
        let leadership = broker
            .leaderships
            .get_mut(&key)
            .expect("the broker is the leader");
        let is_current = |(id, epoch): &(NodeId, BrokerEpoch)| {
            let known = image.brokers.get(id);
            known.is_some_and(|known| known.broker_epoch == *epoch)
        };
        // A proposal with a stale broker epoch can never succeed.
        leadership
            .proposed
            .take_if(|proposed| !proposed.iter().all(is_current));
        if leadership.proposed.is_none() {
            leadership.attempts = 0;
            let proposed = next_isr(leadership, broker_id, self.time, |id, follower| {
                let is_unfenced = image
                    .brokers
                    .get(&id)
                    .is_some_and(|known| !known.fenced && known.broker_epoch == follower.epoch);
                is_unfenced
                    && follower.end >= high_watermark
                    && follower.end >= leadership.epoch_start
                    && follower.end <= end
            });
            let epoch_of = |id: NodeId| match leadership.followers.get(&id) {
                Some(follower) if id != broker_id => follower.epoch,
                _ => epoch,
            };
            leadership.proposed = proposed.map(|isr| isr.into_iter().map(|id| (id, epoch_of(id))).collect());
        }
        if leadership.proposed.is_some() {
            leadership.attempts += 1;
            self.send_broker_request(cluster, index, RequestKind::Isr(key));
        }
    }

    /// Fetches from the leader in the follower's view, if that broker leads in the same epoch.
    fn fetch(&mut self, cluster: &mut Cluster, follower_index: usize, key: PartitionKey) {
        let follower = &cluster.brokers[follower_index];
        let (broker_id, Some(epoch)) = (follower.id, follower.epoch_in_view()) else {
            return;
        };
        let Some(known) = super::partition(follower.view.image(), key) else {
            return;
        };
        let (leader_epoch, Some(leader)) = (known.leader_epoch, known.leader) else {
            return;
        };
        let from = &cluster.brokers[broker_index(leader)];
        let is_leader = from
            .leaderships
            .get(&key)
            .is_some_and(|led| led.epoch == leader_epoch);
        if !is_leader || !from.is_active(self.time) || self.random.chance(self.network.quality.loss_rate) {
            return;
        }
        let Some(source) = from.replicas.get(&key).cloned() else {
            return;
        };
        let replica = cluster.brokers[follower_index]
            .replicas
            .get_mut(&key)
            .expect("the follower has a replica");
        let common = common_prefix(&replica.log, &source.log);
        replica.log.truncate(common);
        let fetched = usize::try_from(self.random.between(0, FETCHED_MAX)).expect("the number is small");
        replica.log.extend(source.log[common..].iter().take(fetched));
        replica.high_watermark = source.high_watermark.min(replica.log.len());
        let leadership = cluster.brokers[broker_index(leader)]
            .leaderships
            .get_mut(&key)
            .expect("the broker is the leader");
        let earlier = leadership.followers.get(&broker_id).map(|known| known.caught_up);
        let is_caught_up = common == source.log.len();
        let caught_up = if is_caught_up {
            self.time
        } else {
            earlier.unwrap_or_default()
        };
        let known = Follower {
            end: common,
            epoch,
            caught_up,
        };
        leadership.followers.insert(broker_id, known);
    }
}

/// Returns the next ISR, if a change is needed. Leader recovery comes first, then expansion, then shrinking.
fn next_isr(
    leadership: &Leadership,
    broker_id: NodeId,
    time: Duration,
    can_join: impl Fn(NodeId, &Follower) -> bool,
) -> Option<Vec<NodeId>> {
    if leadership.recovery == LeaderRecovery::Recovering {
        return Some(vec![broker_id]);
    }
    let mut others = leadership.followers.iter().filter(|(id, _)| **id != broker_id);
    let is_in = |id: &NodeId| leadership.isr.contains(id);
    let joins = others
        .clone()
        .find(|(id, follower)| !is_in(id) && can_join(**id, follower));
    if let Some((id, _)) = joins {
        return Some(leadership.isr.iter().copied().chain([*id]).collect());
    }
    let (lags, _) = others.find(|(id, follower)| is_in(id) && follower.caught_up + LAG_MAX < time)?;
    let remaining = leadership.isr.iter().copied().filter(|id| id != lags);
    Some(remaining.collect())
}
