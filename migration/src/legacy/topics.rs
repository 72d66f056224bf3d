//! Topics and their partitions: `/brokers/topics/<topic>` and `…/partitions/<p>/state`.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::image::Reassignment;
use kraft_bridge_metadata::pack_fields;
use kraft_bridge_metadata::partition_map::PartitionMap;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, NodeIds, PartitionEpoch, PartitionId, Uuid};
use rayon::prelude::*;

use super::finding_sink::FindingSink;
use super::json;
use crate::znode::{Stat, Zxid};

/// A topic with its id and partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topic {
    /// Topic id; `None` if the cluster never ran with inter-broker protocol 2.8 or later.
    pub id: Option<Uuid>,
    /// Transaction that created the topic's znode.
    pub czxid: Zxid,
    /// Partitions in the assignment, plus those that have only a state znode and thus no replicas.
    pub partitions: PartitionMap<Partition>,
}

/// One partition. Kept small because a cluster may have a million of them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Partition {
    /// Replicas, preferred leader first. Includes both old and new replicas during a reassignment.
    pub replicas: NodeIds,
    /// The reassignment in progress, if any.
    pub reassignment: Option<Box<Reassignment>>,
    /// Leader and ISR; `None` until a controller first elects a leader.
    pub state: Option<PartitionState>,
}

/// The leader and ISR of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartitionState {
    /// Leader, `None` for −1.
    pub leader: Option<NodeId>,
    /// Leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// In-sync replicas.
    pub isr: NodeIds,
    /// Data version of the state znode.
    pub partition_epoch: PartitionEpoch,
    /// True while the leader is recovering from an unclean election.
    pub recovering: bool,
}

pack_fields!(Partition {
    replicas,
    reassignment,
    state
});
pack_fields!(PartitionState {
    leader,
    leader_epoch,
    isr,
    partition_epoch,
    recovering
});

/// Returns the brokers that `select` returns for any partition of `topics`.
pub fn collect_brokers<'a>(
    topics: impl Iterator<Item = &'a Topic>,
    select: impl Fn(Partition) -> NodeIds + Sync,
) -> BTreeSet<NodeId> {
    let add = |mut brokers: BTreeSet<NodeId>, topic: &Topic| {
        topic
            .partitions
            .scan()
            .for_each(|(_, partition)| brokers.extend(&select(partition)));
        brokers
    };
    let sets = Vec::from_iter(topics).into_par_iter().fold(BTreeSet::new, add);
    sets.reduce(BTreeSet::new, |left, right| &left | &right)
}

impl Topic {
    /// Returns whether any partition has a replica. In KRaft, a topic without replicas would block its name
    /// permanently: Kafka's tools could not list, delete or recreate it.
    pub fn has_replicas(&self) -> bool {
        let mut partitions = self.partitions.scan();
        partitions.any(|(_, partition)| !partition.replicas.is_empty())
    }
}

impl Partition {
    /// Iterates over the in-sync replicas. A partition without a state has never had a leader, so all of its
    /// replicas are in sync.
    pub fn in_sync(&self) -> impl Iterator<Item = NodeId> + '_ {
        let ids = match &self.state {
            Some(state) if !self.has_single_replica_and_empty_isr() => &state.isr,
            _ => &self.replicas,
        };
        ids.iter().copied().filter(|id| self.replicas.contains(id))
    }

    /// Returns the latest leader epoch, or 0 if there has never been a leader.
    pub fn leader_epoch(&self) -> LeaderEpoch {
        let state = self.state.as_ref();
        state.map_or(LeaderEpoch(0), |state| state.leader_epoch)
    }

    /// Returns whether a single-replica partition has an empty ISR. Kafka 0.11 brokers leave this state on
    /// shutdown for topics that allow unclean leader election; the replica still has all data.
    pub fn has_single_replica_and_empty_isr(&self) -> bool {
        self.replicas.len() == 1 && self.state.as_ref().is_some_and(|state| state.isr.is_empty())
    }

    /// Returns the sole in-sync replica, without which only an unclean election can produce a leader.
    pub fn sole_in_sync(&self) -> Option<NodeId> {
        self.in_sync().exactly_one().ok().filter(|_| self.state.is_some())
    }
}

/// Topic payload, versions 1 to 3. The version is ignored, since the keys determine the content.
#[derive(Default, serde::Deserialize, serde::Serialize)]
struct TopicPayload<'a> {
    #[serde(skip_deserializing)]
    version: i32,
    #[serde(borrow, default, skip_serializing_if = "Option::is_none")]
    topic_id: Option<Cow<'a, str>>,
    #[serde(borrow, default)]
    partitions: Assignment<'a>,
    #[serde(borrow, default)]
    adding_replicas: Assignment<'a>,
    #[serde(borrow, default)]
    removing_replicas: Assignment<'a>,
    /// Replicas that Confluent Server keeps out of the ISR.
    #[serde(borrow, default, skip_serializing)]
    observers: Option<Assignment<'a>>,
}

type Assignment<'a> = BTreeMap<Cow<'a, str>, NodeIds>;

#[derive(serde::Deserialize, serde::Serialize)]
struct StatePayload {
    #[serde(skip_deserializing)]
    version: i32,
    #[serde(skip_deserializing)]
    controller_epoch: i32,
    leader: i32,
    leader_epoch: i32,
    isr: NodeIds,
    #[serde(default, skip_serializing_if = "is_zero")]
    leader_recovery_state: i8,
}

/// Kafka omits `leader_recovery_state` for a recovered partition.
fn is_zero(state: &i8) -> bool {
    *state == 0
}

/// Sets the topic's id and assignment from its payload, keeping existing partition states.
pub(super) fn decode_topic(topic: &mut Topic, data: &[u8], stat: &Stat, sink: &mut FindingSink<'_>) {
    topic.czxid = stat.czxid;
    topic.id = None;
    topic.partitions.retain(|_, partition| {
        partition.replicas = NodeIds::default();
        partition.reassignment = None;
        partition.state.is_some()
    });
    if json::is_empty(data) {
        return;
    }
    let Some(payload) = json::typed::<TopicPayload<'_>>(data, sink) else {
        return;
    };
    topic.id = payload.topic_id.and_then(|text| topic_id(&text, sink));
    let mut observers = payload.observers.iter().flatten();
    if observers.any(|(_, brokers)| !brokers.is_empty()) {
        let problem = "the topic has observers, which Apache Kafka does not support";
        sink.add(Code::VendorObservers, problem);
    }
    // Sorting the keys by length puts them in numeric order, in which each partition is appended.
    let assignment = payload
        .partitions
        .into_iter()
        .sorted_by_key(|(text, _)| text.len());
    topic
        .partitions
        .reserve(assignment.len().saturating_sub(topic.partitions.len()));
    for (partition, replicas) in assignment {
        if let Some(entry) = partition_entry(topic, &partition, sink) {
            entry.replicas = replicas;
        }
    }
    for (partition, adding) in payload.adding_replicas {
        if let Some(entry) = partition_entry(topic, &partition, sink) {
            entry.reassignment.get_or_insert_default().adding = adding;
        }
    }
    for (partition, removing) in payload.removing_replicas {
        if let Some(entry) = partition_entry(topic, &partition, sink) {
            entry.reassignment.get_or_insert_default().removing = removing;
        }
    }
}

/// Encodes a topic payload in the format of Kafka 3.9. Partition states have their own znodes.
pub(crate) fn encode_topic(topic: &Topic) -> Vec<u8> {
    let mut payload = TopicPayload {
        version: 3,
        topic_id: topic.id.map(|id| id.to_string().into()),
        ..TopicPayload::default()
    };
    for (id, partition) in &topic.partitions {
        // A partition that has only a state is not part of the assignment.
        if partition.replicas.is_empty() && partition.state.is_some() {
            continue;
        }
        let key = || Cow::Owned(id.to_string());
        payload.partitions.insert(key(), partition.replicas.clone());
        let Some(reassignment) = &partition.reassignment else {
            continue;
        };
        for (list, ids) in [
            (&mut payload.adding_replicas, &reassignment.adding),
            (&mut payload.removing_replicas, &reassignment.removing),
        ] {
            if !ids.is_empty() {
                list.insert(key(), ids.clone());
            }
        }
    }
    serde_json::to_vec(&payload).expect("all map keys are strings")
}

fn topic_id(text: &str, sink: &mut FindingSink<'_>) -> Option<Uuid> {
    let id = text
        .parse()
        .ok()
        .filter(|id| ![Uuid::ZERO, Uuid::ONE].contains(id));
    if id.is_none() {
        sink.undecodable(format_args!("invalid topic_id {text:?}"));
    }
    id
}

fn partition_entry<'a>(
    topic: &'a mut Topic,
    text: &str,
    sink: &mut FindingSink<'_>,
) -> Option<&'a mut Partition> {
    let Some(partition) = partition_id(text) else {
        sink.undecodable(format_args!("invalid partition id {text:?}"));
        return None;
    };
    Some(topic.partitions.get_or_default(partition))
}

/// Parses a partition id in the canonical form that Kafka writes.
pub(super) fn partition_id(text: &str) -> Option<PartitionId> {
    let canonical = text == "0" || text.starts_with(|first: char| ('1'..='9').contains(&first));
    text.parse().ok().filter(|_| canonical)
}

pub(super) fn decode_state(data: &[u8], stat: &Stat, sink: &mut FindingSink<'_>) -> Option<PartitionState> {
    if json::is_empty(data) {
        sink.undecodable("the partition state is empty");
        return None;
    }
    let payload = json::parse(data);
    let StatePayload {
        leader,
        leader_epoch,
        isr,
        leader_recovery_state,
        ..
    } = payload.map_err(|error| sink.undecodable(error)).ok()?;
    if leader < -1 || leader_epoch < 0 || !(0..=1).contains(&leader_recovery_state) {
        sink.undecodable(format_args!(
            "invalid partition state (leader {leader}, leader epoch {leader_epoch}, recovery state \
             {leader_recovery_state})"
        ));
        return None;
    }
    Some(PartitionState {
        leader: (leader >= 0).then_some(NodeId(leader)),
        leader_epoch: LeaderEpoch(leader_epoch),
        isr,
        partition_epoch: PartitionEpoch(stat.version),
        recovering: leader_recovery_state == 1,
    })
}

/// Encodes a partition state. `controller_epoch` is the ZooKeeper controller epoch.
pub(crate) fn encode_state(state: &PartitionState, controller_epoch: i32) -> Vec<u8> {
    let payload = StatePayload {
        version: 1,
        controller_epoch,
        leader: state.leader.map_or(-1, |leader| leader.0),
        leader_epoch: state.leader_epoch.0,
        isr: state.isr.clone(),
        leader_recovery_state: state.recovering.into(),
    };
    serde_json::to_vec(&payload).expect("all map keys are strings")
}
