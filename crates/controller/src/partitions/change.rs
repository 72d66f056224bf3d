//! Builds `PartitionChangeRecord`s. Every change to a partition's state goes through this module.
//!
//! ```text
//! target ─▶ complete reassignment ─▶ ELR ─▶ election ─▶ leader epoch ─▶ directories ─▶ record, if anything changed
//! ```
//!
//! Source: KIP-455 (reassignment), KIP-704 (recovery), KIP-858 (directories), KIP-966 (eligible leader
//! replicas), KAFKA-15021 (leader epochs).

use std::collections::BTreeMap;

use kraft_bridge_metadata::image::{BrokerRegistration, Partition};
use kraft_bridge_metadata::records::{LeaderRecovery, NewLeader, NewRecovery, PartitionChangeRecord};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::{NodeId, NodeIds, PartitionId, Uuid};

use super::default_directory;
use super::directories::is_online;
use crate::draft::Draft;

/// The type of a leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Election {
    /// Elects the first replica if it is in sync; otherwise like `Online`.
    Preferred,
    /// Keeps the current leader if possible; otherwise elects the first in-sync replica.
    Online,
    /// Like `Online`, but falls back to any live replica, which may lose records.
    Unclean,
}

/// Builder for a change to one partition. It starts from the current state.
pub(crate) struct PartitionChangeBuilder<'a> {
    topic_id: Uuid,
    partition_id: PartitionId,
    current: &'a Partition,
    brokers: &'a BTreeMap<NodeId, BrokerRegistration>,
    metadata_version: MetadataVersion,
    /// True if brokers may be running in ZooKeeper mode.
    migration_enabled: bool,
    /// The ISR size at which the ELR is cleared. `None` if ELR is disabled.
    min_isr: Option<usize>,
    election: Election,
    leaving: Option<NodeId>,
    unclean: Option<NodeId>,
    replicas: NodeIds,
    isr: NodeIds,
    adding: NodeIds,
    removing: NodeIds,
    recovery: LeaderRecovery,
    eligible: NodeIds,
    last_known: NodeIds,
    /// A replica that moves to another directory, and that directory.
    moved: Option<(NodeId, Uuid)>,
}

impl<'a> PartitionChangeBuilder<'a> {
    /// Starts an empty change. Returns `None` if the partition does not exist.
    pub(crate) fn new(
        draft: &'a Draft<'_>,
        topic_id: Uuid,
        partition_id: PartitionId,
        election: Election,
    ) -> Option<PartitionChangeBuilder<'a>> {
        let topic = draft.image.topics.get_by_id(topic_id)?;
        let current = topic.partitions.get(&partition_id)?;
        let min_isr = draft.is_elr_enabled().then(|| {
            let first = topic.partitions.values().next().unwrap_or(current);
            draft.min_insync_replicas(&topic.name).min(first.replicas.len())
        });
        let reassignment = current.reassignment.as_deref();
        let eligible = current.eligible.as_deref();
        Some(PartitionChangeBuilder {
            topic_id,
            partition_id,
            current,
            brokers: &draft.image.brokers,
            metadata_version: draft.metadata_version(),
            migration_enabled: draft.settings.migration_enabled,
            min_isr,
            election,
            leaving: None,
            unclean: None,
            replicas: current.replicas.clone(),
            isr: current.isr.clone(),
            adding: reassignment.map_or_else(NodeIds::default, |lists| lists.adding.clone()),
            removing: reassignment.map_or_else(NodeIds::default, |lists| lists.removing.clone()),
            recovery: current.recovery,
            eligible: eligible.map_or_else(NodeIds::default, |lists| lists.replicas.clone()),
            last_known: eligible.map_or_else(NodeIds::default, |lists| lists.last_known.clone()),
            moved: None,
        })
    }

    /// Returns true if `broker` is a replica.
    pub(crate) fn has_replica(&self, broker: NodeId) -> bool {
        self.replicas.contains(&broker)
    }

    /// Removes a broker from the ISR and excludes it from the election, regardless of its registration.
    pub(crate) fn without(mut self, broker: NodeId) -> PartitionChangeBuilder<'a> {
        self.isr.retain(|id| *id != broker);
        self.leaving = Some(broker);
        self
    }

    /// Like [`Self::without`], but also removes the broker from the ELR because it may have lost records.
    pub(crate) fn without_unclean(self, broker: NodeId) -> PartitionChangeBuilder<'a> {
        let mut change = self.without(broker);
        if !mutant!(KeepsUncleanInElr) {
            change.unclean = Some(broker);
        }
        change
    }

    /// Sets the target ISR and leader recovery state.
    pub(crate) fn with_isr(mut self, isr: NodeIds, recovery: LeaderRecovery) -> PartitionChangeBuilder<'a> {
        (self.isr, self.recovery) = (isr, recovery);
        self
    }

    /// Sets the target replicas, including those being added and removed.
    pub(crate) fn with_replicas(
        mut self,
        replicas: NodeIds,
        adding: NodeIds,
        removing: NodeIds,
    ) -> PartitionChangeBuilder<'a> {
        (self.replicas, self.adding, self.removing) = (replicas, adding, removing);
        self
    }

    /// Assigns a replica to a directory.
    pub(crate) fn with_directory(mut self, broker: NodeId, directory: Uuid) -> PartitionChangeBuilder<'a> {
        self.moved = Some((broker, directory));
        self
    }

    /// Returns the change record, or `None` if nothing changes.
    pub(crate) fn build(mut self) -> Option<PartitionChangeRecord> {
        self.complete_reassignment();
        self.choose_eligible();
        let leader = self.elect();
        let mut record = PartitionChangeRecord {
            partition_id: self.partition_id,
            topic_id: self.topic_id,
            ..Default::default()
        };
        let empty = record.clone();
        self.put_leader(leader, &mut record);
        self.put_lists(&mut record);
        self.put_eligible(leader, &mut record);
        self.put_directories(&mut record);
        (record != empty).then_some(record)
    }

    /// Completes a reassignment once all target replicas are in sync (KAFKA-15665). From 4.0 on, only the
    /// adding replicas must be in sync, provided that the replication factor does not decrease.
    fn complete_reassignment(&mut self) {
        if self.adding.is_empty() && self.removing.is_empty() {
            return;
        }
        let remaining = |list: &[NodeId]| -> NodeIds {
            let remaining = list.iter().filter(|id| !self.removing.contains(id));
            remaining.copied().collect()
        };
        let (replicas, isr) = (remaining(&self.replicas), remaining(&self.isr));
        let mut adding = self.adding.iter().filter(|id| !self.removing.contains(id));
        let needs_all =
            self.metadata_version < MetadataVersion::KAFKA_4 || adding.clone().count() < self.removing.len();
        let are_in_sync = if needs_all {
            replicas.iter().all(|id| isr.contains(id))
        } else {
            adding.all(|id| isr.contains(id))
        };
        if !replicas.is_empty() && !isr.is_empty() && (are_in_sync || mutant!(CompletesReassignmentEarly)) {
            (self.replicas, self.isr) = (replicas, isr);
            (self.adding, self.removing) = Default::default();
        }
    }

    fn choose_eligible(&mut self) {
        let Some(min_isr) = self.min_isr else {
            // ELR is disabled. A leftover ELR stays valid only while the ISR is empty.
            if !self.current.isr.is_empty() {
                (self.eligible, self.last_known) = Default::default();
            }
            return;
        };
        if self.isr.len() >= min_isr {
            (self.eligible, self.last_known) = Default::default();
            return;
        }
        let former_isr = self.current.isr.iter().filter(|id| !self.eligible.contains(id));
        let mut eligible: NodeIds = self.eligible.iter().chain(former_isr).copied().collect();
        // Unlike Kafka, drop removed replicas: they have lost their records, even if they are added again.
        eligible.retain(|id| {
            (self.replicas.contains(id) || mutant!(KeepsRemovedInElr))
                && !self.isr.contains(id)
                && self.unclean != Some(*id)
        });
        eligible.sort();
        self.eligible = eligible;
    }

    /// Elects the leader and updates the ISR to match.
    fn elect(&mut self) -> Option<NodeId> {
        if let Some(leader) = self.first_in_sync() {
            if !self.isr.contains(&leader) {
                self.isr = [leader].into();
                self.eligible.retain(|id| *id != leader);
            }
            return Some(leader);
        }
        let leader = self.last_known_leader().or_else(|| self.unclean_leader())?;
        self.isr = [leader].into();
        self.eligible = NodeIds::default();
        if self.metadata_version >= MetadataVersion::LEADER_RECOVERY {
            self.recovery = LeaderRecovery::Recovering;
        }
        Some(leader)
    }

    fn first_in_sync(&self) -> Option<NodeId> {
        let preferred = self
            .replicas
            .first()
            .filter(|_| self.election == Election::Preferred);
        let candidates = preferred
            .into_iter()
            .chain(&self.current.leader)
            .chain(&self.replicas);
        candidates.copied().find(|id| self.is_valid(*id))
    }

    /// Returns true if the replica has all committed records and can be the leader.
    fn is_valid(&self, id: NodeId) -> bool {
        let is_complete = self.isr.contains(&id) || self.isr.is_empty() && self.eligible.contains(&id);
        (is_complete || mutant!(ElectsOutOfSync)) && self.is_acceptable(id)
    }

    /// Returns true if the broker is active, is not leaving, and has the replica in an online directory.
    fn is_acceptable(&self, id: NodeId) -> bool {
        let Some(broker) = self.brokers.get(&id) else {
            return false;
        };
        let directory = self.directory(id).unwrap_or(Uuid::ZERO);
        self.leaving != Some(id)
            && (!broker.fenced || mutant!(ElectsFenced))
            && !broker.in_controlled_shutdown
            && is_online(&broker.log_dirs, directory)
    }

    /// Returns the last known leader if the ISR and the ELR are both empty (KIP-966).
    fn last_known_leader(&self) -> Option<NodeId> {
        self.min_isr?;
        let [last] = self.last_known[..] else {
            return None;
        };
        let no_candidates = self.isr.is_empty() && self.eligible.is_empty();
        let can_lead = self.replicas.contains(&last) && self.is_acceptable(last);
        (no_candidates && can_lead).then_some(last)
    }

    fn unclean_leader(&self) -> Option<NodeId> {
        let replicas = self.replicas.iter().copied();
        replicas
            .filter(|_| self.election == Election::Unclean)
            .find(|id| self.is_acceptable(*id))
    }

    /// Sets the leader if it changes, or if the leader epoch must be bumped anyway.
    fn put_leader(&self, leader: Option<NodeId>, record: &mut PartitionChangeRecord) {
        let lost_replica = self.current.replicas.iter().any(|id| !self.replicas.contains(id));
        let lost_isr = self.current.isr.iter().any(|id| !self.isr.contains(id));
        let shrinks = lost_isr && self.isr_changes() && self.shrinking_raises_epoch();
        if leader != self.current.leader || lost_replica || shrinks {
            record.leader = NewLeader::Changed(leader);
        }
    }

    /// Returns true if brokers apply an ISR shrink only with a new leader epoch, as ZooKeeper-mode brokers do
    /// (KAFKA-15109).
    fn shrinking_raises_epoch(&self) -> bool {
        let mut brokers = self.brokers.values();
        self.metadata_version < MetadataVersion::ISR_SHRINK_KEEPS_EPOCH
            || self.migration_enabled && brokers.any(|broker| broker.is_migrating_zk_broker)
    }

    /// Returns true if the ISR changes. Without ELR, the last member stays in the ISR.
    fn isr_changes(&self) -> bool {
        *self.isr != *self.current.isr
            && (!self.isr.is_empty() || self.min_isr.is_some() || mutant!(EmptiesIsrs))
    }

    fn put_lists(&self, record: &mut PartitionChangeRecord) {
        let reassignment = self.current.reassignment.as_deref();
        let changed = |list: &NodeIds, old: &[NodeId]| (**list != *old).then(|| list.clone());
        record.isr = self.isr_changes().then(|| self.isr.clone());
        record.replicas = changed(&self.replicas, &self.current.replicas);
        record.adding_replicas = changed(&self.adding, reassignment.map_or(&[], |lists| &lists.adding));
        record.removing_replicas = changed(&self.removing, reassignment.map_or(&[], |lists| &lists.removing));
        if self.recovery != self.current.recovery {
            record.leader_recovery_state = NewRecovery(Some(self.recovery));
        }
    }

    fn put_eligible(&mut self, leader: Option<NodeId>, record: &mut PartitionChangeRecord) {
        if self.min_isr.is_some() {
            self.choose_last_known(record.leader, leader);
        }
        let changed = |list: &NodeIds, old: &[NodeId]| (**list != *old).then(|| list.clone());
        record.eligible_leader_replicas = changed(&self.eligible, self.current.eligible_leader_replicas());
        record.last_known_elr = changed(&self.last_known, self.current.last_known_elr());
    }

    fn choose_last_known(&mut self, change: NewLeader, leader: Option<NodeId>) {
        match (change, leader) {
            (NewLeader::Changed(_), Some(_)) => self.last_known = NodeIds::default(),
            (_, None) if self.last_known.is_empty() => {
                // A leader that failed before ELR was enabled has remained the sole ISR member.
                let sole_member = match self.current.isr[..] {
                    [last] if self.isr.is_empty() => Some(last),
                    _ => None,
                };
                self.last_known = self.current.leader.or(sole_member).into_iter().collect();
            }
            _ => {}
        }
    }

    /// Returns the directory of a broker's replica, if known.
    fn directory(&self, id: NodeId) -> Option<Uuid> {
        let moved = self.moved.filter(|(broker, _)| *broker == id);
        let known = || self.current.directory(id);
        moved.map(|(_, directory)| directory).or_else(known)
    }

    fn put_directories(&self, record: &mut PartitionChangeRecord) {
        if self.metadata_version < MetadataVersion::DIRECTORIES {
            return;
        }
        let directory_for = |id: &NodeId| {
            self.directory(*id).unwrap_or_else(|| {
                if self.current.replicas.contains(id) {
                    Uuid::ZERO
                } else {
                    default_directory(self.brokers.get(id))
                }
            })
        };
        let directories = self.replicas.iter().map(directory_for);
        let known = &self.current.directories;
        let old =
            (0..self.current.replicas.len()).map(|index| known.get(index).copied().unwrap_or(Uuid::ZERO));
        if !directories.clone().eq(old) {
            record.directories = Some(directories.collect());
        }
    }
}
