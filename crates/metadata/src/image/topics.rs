//! Topics and partitions.

use itertools::EitherOrBoth;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, NodeIds, PartitionEpoch, PartitionId, Uuid};
use rpds::RedBlackTreeMapSync;

use super::ReplayError;
use super::by_topic_id::ByTopicId;
use crate::pack_fields;
use crate::partition_map::PartitionMap;
use crate::records::{
    LeaderRecovery, MetadataRecord, NewLeader, PartitionChangeRecord, PartitionRecord, TopicRecord,
};
use crate::release::MetadataVersion;

/// All topics, indexed by id and by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topics {
    by_id: ByTopicId,
    ids: RedBlackTreeMapSync<String, Uuid>,
    /// Number of topics per metric name, for names that contain `.` or `_`.
    metric_names: RedBlackTreeMapSync<Box<str>, u32>,
}

/// A topic with its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// Topic id.
    pub id: Uuid,
    /// Topic name.
    pub name: String,
    /// Partitions by id.
    pub partitions: Partitions,
}

/// The partitions of a topic, by id.
pub type Partitions = PartitionMap<Partition>;

/// The state of one partition. Kept small because a cluster may have a million of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// Replicas, preferred leader first. Includes both old and new replicas during a reassignment.
    pub replicas: NodeIds,
    /// In-sync replicas.
    pub isr: NodeIds,
    /// Leader, if there is one.
    pub leader: Option<NodeId>,
    /// Incremented on each leader change.
    pub leader_epoch: LeaderEpoch,
    /// Incremented on each change.
    pub partition_epoch: PartitionEpoch,
    /// Leader recovery state after an unclean election.
    pub recovery: LeaderRecovery,
    /// Log directory of each replica, in the order of `replicas`; empty if none is known.
    pub directories: Box<[Uuid]>,
    /// The reassignment in progress, if any.
    pub reassignment: Option<Box<Reassignment>>,
    /// Eligible leader replicas and the last known leader (KIP-966).
    pub eligible: Option<Box<EligibleLeaders>>,
}

/// A reassignment in progress.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reassignment {
    /// Replicas that are being added.
    pub adding: NodeIds,
    /// Replicas that are being removed.
    pub removing: NodeIds,
}

/// The ELR state of a partition (KIP-966).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EligibleLeaders {
    /// Replicas that can be elected although they left the ISR.
    pub replicas: NodeIds,
    /// The last known leader, used when no replica is eligible.
    pub last_known: NodeIds,
}

pack_fields!(Partition {
    replicas,
    isr,
    leader,
    leader_epoch,
    partition_epoch,
    recovery,
    directories,
    reassignment,
    eligible
});
pack_fields!(Reassignment { adding, removing });
pack_fields!(EligibleLeaders { replicas, last_known });

impl Partition {
    /// Returns the replicas that can be elected although they left the ISR.
    pub fn eligible_leader_replicas(&self) -> &[NodeId] {
        self.eligible.as_ref().map_or(&[], |eligible| &eligible.replicas)
    }

    /// Returns the last known eligible leader replicas.
    pub fn last_known_elr(&self) -> &[NodeId] {
        self.eligible
            .as_ref()
            .map_or(&[], |eligible| &eligible.last_known)
    }

    /// Returns the log directory of the broker's replica. `None` if it has no replica, or if the partition
    /// has no directories.
    pub fn directory(&self, broker: NodeId) -> Option<Uuid> {
        let index = self.replicas.iter().position(|replica| *replica == broker)?;
        self.directories.get(index).copied()
    }

    /// Returns true if the replica is in the ISR or the ELR, or is the last known leader.
    pub fn is_leader_candidate(&self, id: NodeId) -> bool {
        let lists = [&self.isr, self.eligible_leader_replicas(), self.last_known_elr()];
        lists.iter().any(|list| list.contains(&id))
    }

    /// Returns the number of replicas after any ongoing reassignment completes.
    pub fn replication_factor(&self) -> usize {
        let removing = self.reassignment.as_ref().map_or(0, |lists| lists.removing.len());
        self.replicas.len().saturating_sub(removing)
    }

    /// Returns the record for this partition at `metadata_version`.
    pub(super) fn record(
        &self,
        topic_id: Uuid,
        partition_id: PartitionId,
        metadata_version: MetadataVersion,
    ) -> PartitionRecord {
        // Versions with directories require one per replica; unknown ones are written as zero.
        let directories = if self.directories.is_empty() && metadata_version >= MetadataVersion::DIRECTORIES {
            vec![Uuid::ZERO; self.replicas.len()]
        } else {
            self.directories.to_vec()
        };
        let reassignment = self.reassignment.as_deref();
        let eligible = self.eligible.as_deref();
        let unless_empty = |list: &NodeIds| Some(list.clone()).filter(|list| !list.is_empty());
        PartitionRecord {
            partition_id,
            topic_id,
            replicas: self.replicas.clone(),
            isr: self.isr.clone(),
            removing_replicas: reassignment.map_or_else(NodeIds::default, |lists| lists.removing.clone()),
            adding_replicas: reassignment.map_or_else(NodeIds::default, |lists| lists.adding.clone()),
            leader: self.leader,
            leader_recovery_state: self.recovery,
            leader_epoch: self.leader_epoch,
            partition_epoch: self.partition_epoch,
            directories,
            eligible_leader_replicas: eligible.and_then(|lists| unless_empty(&lists.replicas)),
            last_known_elr: eligible.and_then(|lists| unless_empty(&lists.last_known)),
            ..Default::default()
        }
    }

    fn set_directories(&mut self, directories: Vec<Uuid>) {
        let known = directories.iter().any(|directory| *directory != Uuid::ZERO);
        self.directories = if known { directories.into() } else { Box::default() };
    }

    fn next_epoch(&mut self) {
        self.partition_epoch = PartitionEpoch(self.partition_epoch.0.saturating_add(1));
    }
}

impl Topics {
    /// Returns all topics, ordered by name.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&str, &Topic)> {
        self.ids
            .iter()
            .map(|(name, id)| (name.as_str(), self.existing(*id)))
    }

    /// Returns the topic with this name.
    pub fn get(&self, name: &str) -> Option<&Topic> {
        self.ids.get(name).map(|id| self.existing(*id))
    }

    /// Returns the topic with this id.
    pub fn get_by_id(&self, id: Uuid) -> Option<&Topic> {
        self.by_id.get(id)
    }

    /// Returns a partition by topic id and index.
    pub fn partition(&self, id: Uuid, index: PartitionId) -> Option<&Partition> {
        self.get_by_id(id)?.partitions.get(&index)
    }

    /// Returns all partitions, ordered by topic name and index.
    pub fn partitions(&self) -> impl Iterator<Item = (&Topic, PartitionId, &Partition)> {
        self.iter().flat_map(|(_, topic)| {
            let partitions = topic.partitions.iter();
            partitions.map(move |(index, partition)| (topic, *index, partition))
        })
    }

    fn existing(&self, id: Uuid) -> &Topic {
        self.by_id.get(id).expect("every indexed name has a topic")
    }

    /// Returns the old and new state of each topic that changed since `before`. May include unchanged topics.
    pub fn changed<'a>(&'a self, before: &'a Topics) -> impl Iterator<Item = EitherOrBoth<&'a Topic>> {
        self.by_id.changed(&before.by_id)
    }

    /// Returns the name of the topic with this id.
    pub fn name(&self, id: Uuid) -> Option<&str> {
        self.get_by_id(id).map(|topic| topic.name.as_str())
    }

    /// Reserves capacity for more partitions of a topic, if it exists.
    pub fn reserve(&mut self, id: Uuid, partitions: usize) {
        if let Some(topic) = self.by_id.get_mut(id) {
            topic.partitions.reserve(partitions);
        }
    }

    /// Packs the partitions of a topic, if it exists.
    pub(super) fn pack(&mut self, id: Uuid) {
        if let Some(topic) = self.by_id.get_mut(id) {
            topic.partitions.pack();
        }
    }

    /// Returns the topics whose names collide with `name` in metrics, which replace `.` with `_`
    /// (KAFKA-13743).
    pub fn colliding<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        let key = metric_name(name).filter(|key| self.metric_names.contains_key(key));
        // Collisions are rare, so scan only if the index has one.
        key.into_iter().flat_map(|key| {
            let names = self.ids.keys();
            names
                .filter(move |name| metric_name(name).as_deref() == Some(&*key))
                .map(String::as_str)
        })
    }

    /// Returns each topic's record, followed by its partition records.
    pub(super) fn records(&self, metadata_version: MetadataVersion) -> impl Iterator<Item = MetadataRecord> {
        self.iter().flat_map(move |(name, topic)| {
            let record = TopicRecord::new(name, topic.id);
            let partitions = topic.partitions.iter();
            let partitions =
                partitions.map(move |(id, partition)| partition.record(topic.id, *id, metadata_version));
            std::iter::once(record.into()).chain(partitions.map(MetadataRecord::from))
        })
    }

    pub(super) fn create(&mut self, record: TopicRecord) -> Result<(), ReplayError> {
        let TopicRecord {
            name, topic_id: id, ..
        } = record;
        if self.by_id.get(id).is_some() || self.ids.contains_key(&name) {
            return Err(ReplayError::TopicExists { name, id });
        }
        if let Some(metric_name) = metric_name(&name) {
            match self.metric_names.get_mut(&metric_name) {
                Some(count) => *count += 1,
                None => self.metric_names.insert_mut(metric_name, 1),
            }
        }
        self.ids.insert_mut(name.clone(), id);
        let partitions = Partitions::default();
        self.by_id.insert(Topic { id, name, partitions });
        Ok(())
    }

    /// Removes a topic and returns its name.
    pub(super) fn remove(&mut self, id: Uuid) -> Result<String, ReplayError> {
        let topic = self.by_id.remove(id).ok_or(ReplayError::UnknownTopic { id })?;
        let name = topic.name.clone();
        self.ids.remove_mut(&name);
        if let Some(metric_name) = metric_name(&name)
            && let Some(count) = self.metric_names.get_mut(&metric_name)
        {
            *count -= 1;
            if *count == 0 {
                self.metric_names.remove_mut(&metric_name);
            }
        }
        Ok(name)
    }

    pub(super) fn set_partition(&mut self, record: PartitionRecord) -> Result<(), ReplayError> {
        let id = record.topic_id;
        check_directories(
            id,
            record.partition_id,
            record.replicas.len(),
            &record.directories,
        )?;
        let partition_id = record.partition_id;
        self.topic(id)?.partitions.insert(partition_id, partition(record));
        Ok(())
    }

    pub(super) fn change_partition(&mut self, record: PartitionChangeRecord) -> Result<(), ReplayError> {
        let (id, index) = (record.topic_id, record.partition_id);
        let found = self.topic(id)?.partitions.get_mut(&index);
        let partition = found.ok_or(ReplayError::UnknownPartition { id, partition: index })?;
        let replicas = record
            .replicas
            .as_ref()
            .map_or(partition.replicas.len(), |replicas| replicas.len());
        check_directories(
            id,
            index,
            replicas,
            record.directories.as_deref().unwrap_or_default(),
        )?;
        apply(partition, record);
        Ok(())
    }

    /// Clears the ELRs of one topic, or of all topics if `name` is empty.
    pub(super) fn clear_elr(&mut self, name: &str) -> Result<(), ReplayError> {
        if name.is_empty() {
            let affected = self.by_id.values().filter(|topic| topic.has_elr());
            let ids: Vec<Uuid> = affected.map(|topic| topic.id).collect();
            for id in ids {
                self.topic(id)?.clear_elr();
            }
            return Ok(());
        }
        let id = self.ids.get(name).ok_or_else(|| ReplayError::UnknownTopicName {
            name: name.to_owned(),
        })?;
        self.topic(*id)?.clear_elr();
        Ok(())
    }

    fn topic(&mut self, id: Uuid) -> Result<&mut Topic, ReplayError> {
        self.by_id.get_mut(id).ok_or(ReplayError::UnknownTopic { id })
    }
}

/// Returns a topic's name in metrics, or `None` if it cannot collide with another.
fn metric_name(name: &str) -> Option<Box<str>> {
    let can_collide = name.contains(['.', '_']);
    can_collide.then(|| name.replace('.', "_").into())
}

impl Topic {
    fn has_elr(&self) -> bool {
        self.partitions
            .values()
            .any(|partition| partition.eligible.is_some())
    }

    fn clear_elr(&mut self) {
        let partitions = self.partitions.values_mut();
        for partition in partitions.filter(|partition| partition.eligible.is_some()) {
            partition.eligible = None;
            partition.next_epoch();
        }
    }
}

/// Changes lists that are allocated only while one of them is not empty.
fn update_lists<T: Default + PartialEq>(stored: &mut Option<Box<T>>, change: impl FnOnce(&mut T)) {
    let mut lists = stored.take().map_or_else(T::default, |lists| *lists);
    change(&mut lists);
    *stored = (lists != T::default()).then(|| Box::new(lists));
}

fn check_directories(
    id: Uuid,
    partition: PartitionId,
    replicas: usize,
    directories: &[Uuid],
) -> Result<(), ReplayError> {
    if directories.is_empty() || directories.len() == replicas {
        return Ok(());
    }
    Err(ReplayError::Directories {
        id,
        partition,
        replicas,
        directories: directories.len(),
    })
}

fn partition(record: PartitionRecord) -> Partition {
    let mut partition = Partition {
        replicas: record.replicas,
        isr: record.isr,
        leader: record.leader,
        leader_epoch: record.leader_epoch,
        partition_epoch: record.partition_epoch,
        recovery: record.leader_recovery_state,
        directories: Box::default(),
        reassignment: None,
        eligible: None,
    };
    partition.set_directories(record.directories);
    update_lists(&mut partition.reassignment, |lists| {
        lists.adding = record.adding_replicas;
        lists.removing = record.removing_replicas;
    });
    update_lists(&mut partition.eligible, |lists| {
        lists.replicas = record.eligible_leader_replicas.unwrap_or_default();
        lists.last_known = record.last_known_elr.unwrap_or_default();
    });
    partition
}

/// Applies a change. The partition epoch is always bumped, and the leader epoch whenever the record sets a
/// leader or none.
fn apply(partition: &mut Partition, record: PartitionChangeRecord) {
    if let Some(isr) = record.isr {
        partition.isr = isr;
    }
    if let Some(replicas) = record.replicas {
        // If the record has no directories, the old ones keep their positions, even if the replicas differ.
        if replicas.len() != partition.replicas.len() {
            partition.directories = Box::default();
        }
        partition.replicas = replicas;
    }
    if let NewLeader::Changed(leader) = record.leader {
        partition.leader = leader;
        partition.leader_epoch = LeaderEpoch(partition.leader_epoch.0.saturating_add(1));
    }
    update_lists(&mut partition.reassignment, |lists| {
        replace(&mut lists.adding, record.adding_replicas);
        replace(&mut lists.removing, record.removing_replicas);
    });
    update_lists(&mut partition.eligible, |lists| {
        replace(&mut lists.replicas, record.eligible_leader_replicas);
        replace(&mut lists.last_known, record.last_known_elr);
    });
    if let Some(recovery) = record.leader_recovery_state.0 {
        partition.recovery = recovery;
    }
    if let Some(directories) = record.directories {
        partition.set_directories(directories);
    }
    partition.next_epoch();
}

fn replace(list: &mut NodeIds, new: Option<NodeIds>) {
    if let Some(new) = new {
        *list = new;
    }
}
