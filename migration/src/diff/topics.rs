//! Diffs topics, their partitions and their configs.

use itertools::Itertools;
use kraft_bridge_metadata::image;
use kraft_bridge_metadata::records::LeaderRecovery;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, NodeIds, PartitionEpoch, PartitionId, Uuid};

use super::kind::Kind;
use super::sink::{count, outer_join};
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule, had_kraft_controller, was_dual_written};
use crate::legacy::{ConfigMap, Partition, Topic};
use crate::translate::ids;

/// Partition fields stored in the topic znode. The other fields are in the state znode.
pub(crate) const ASSIGNMENT_FIELDS: [&str; 3] = ["replicas", "adding replicas", "removing replicas"];
/// The value of a field that is not set.
const NONE: &str = "none";

impl Diff<'_> {
    /// Diffs all topics with their partitions and configs, and then the orphaned topic configs.
    pub(super) fn topics(&self, sink: &mut dyn DiffSink) {
        let observed = self
            .observed
            .topics
            .iter()
            .map(|(name, topic)| (name.as_str(), topic));
        for (name, zookeeper, kraft) in outer_join(observed, self.wanted.image.topics.iter()) {
            self.topic(name, zookeeper, kraft, sink);
        }
        self.all_orphaned_configs(sink);
    }

    /// Diffs one topic with its partitions and configs.
    pub fn topic(
        &self,
        name: &str,
        zookeeper: Option<&Topic>,
        kraft: Option<&image::Topic>,
        sink: &mut dyn DiffSink,
    ) {
        let entity = || Entity::Topic(name.to_owned());
        let is_pending_deletion = self.observed.is_pending_deletion(name);
        sink.count_present(Kind::Topics, zookeeper.is_some(), kraft.is_some());
        match (zookeeper, kraft) {
            (_, Some(_)) if is_pending_deletion => {
                sink.item(DiffItem::plain(
                    entity(),
                    "deletion",
                    "to be deleted",
                    "to be kept",
                ));
            }
            (Some(zookeeper), Some(kraft)) => {
                self.topic_id(name, zookeeper, kraft, sink);
                self.partitions(name, zookeeper, kraft, sink);
                self.topic_configs(name, sink);
            }
            (Some(zookeeper), None) => {
                let rule = if is_pending_deletion {
                    Some(Rule::PendingDeletion)
                } else {
                    (!zookeeper.has_replicas()).then_some(Rule::NoAssignment)
                };
                let configs = self.observed.topic_configs.get(name);
                let value = summary(zookeeper.id, zookeeper.partitions.len(), configs);
                sink.item(DiffItem::missing(entity(), value).with_rule(rule));
                // A new topic with the same name would inherit these configs.
                if is_pending_deletion && self.wanted.topic_configs(name).is_some() {
                    self.orphaned_configs(name, sink);
                }
            }
            (None, Some(kraft)) => {
                let configs = self.wanted.topic_configs(name);
                let value = summary(Some(kraft.id), kraft.partitions.len(), configs);
                sink.item(DiffItem::only_in_kraft(entity(), value));
            }
            (None, None) => {}
        }
    }

    fn topic_id(&self, name: &str, zookeeper: &Topic, kraft: &image::Topic, sink: &mut dyn DiffSink) {
        if zookeeper.id == Some(kraft.id) {
            return;
        }
        let cluster_id = ids::cluster_id(self.observed).unwrap_or_default();
        let derived = zookeeper.id.is_none() && ids::topic_id(&cluster_id, name, zookeeper) == kraft.id;
        let (old, new) = (or_none(zookeeper.id), DiffValue::plain(kraft.id));
        let item = DiffItem::different(Entity::Topic(name.to_owned()), "id", old, new);
        sink.item(item.with_rule(derived.then_some(Rule::DerivedTopicId)));
    }

    fn partitions(&self, topic: &str, zookeeper: &Topic, kraft: &image::Topic, sink: &mut dyn DiffSink) {
        sink.count(
            Kind::Partitions,
            count(zookeeper.partitions.len()),
            count(kraft.partitions.len()),
        );
        let (zookeeper, kraft) = (zookeeper.partitions.to_slice(), kraft.partitions.to_slice());
        let zookeeper = zookeeper.iter().map(|(id, partition)| (*id, partition));
        let kraft = kraft.iter().map(|(id, partition)| (*id, partition));
        for (id, zookeeper, kraft) in outer_join(zookeeper, kraft) {
            let entity = || Entity::Partition(topic.to_owned(), id);
            match (zookeeper, kraft) {
                (Some(zookeeper), Some(kraft)) => self.partition(topic, id, zookeeper, kraft, sink),
                (Some(zookeeper), None) => {
                    let unassigned = zookeeper.replicas.is_empty() && zookeeper.state.is_some();
                    let ignored = unassigned.then_some(Rule::NoAssignment);
                    let value = DiffValue::plain(format_args!("replicas {}", list(&zookeeper.replicas)));
                    sink.item(DiffItem::missing(entity(), value).with_rule(ignored));
                }
                (None, Some(kraft)) => {
                    let value = DiffValue::plain(format_args!("replicas {}", list(&kraft.replicas)));
                    sink.item(DiffItem::only_in_kraft(entity(), value));
                }
                (None, None) => {}
            }
        }
    }

    fn partition(
        &self,
        topic: &str,
        id: PartitionId,
        zookeeper: &Partition,
        kraft: &image::Partition,
        sink: &mut dyn DiffSink,
    ) {
        let entity = || Entity::Partition(topic.to_owned(), id);
        let pair = PartitionPair {
            zookeeper,
            kraft,
            copied: self.is_copied(),
            translated: self.is_translated(),
            dual_written: was_dual_written(self.observed),
            started_leaderless: self.is_copied() && !had_kraft_controller(self.observed),
        };
        let completed = pair
            .reassignment_completed()
            .then_some(Rule::ReassignmentCompleted);
        if zookeeper.replicas != kraft.replicas {
            let (old, new) = (list(&zookeeper.replicas), list(&kraft.replicas));
            let item = DiffItem::different(entity(), ASSIGNMENT_FIELDS[0], old, new);
            sink.item(item.with_rule(completed));
        }
        let (old, new) = (zookeeper.reassignment.as_deref(), kraft.reassignment.as_deref());
        let adding = (old.map(|lists| &*lists.adding), new.map(|lists| &*lists.adding));
        let removing = (
            old.map(|lists| &*lists.removing),
            new.map(|lists| &*lists.removing),
        );
        for (field, (old, new)) in ASSIGNMENT_FIELDS[1..].iter().zip([adding, removing]) {
            let (old, new) = (old.unwrap_or_default(), new.unwrap_or_default());
            if !same_set(old, new) {
                sink.item(DiffItem::different(entity(), field, list(old), list(new)).with_rule(completed));
            }
        }
        if pair.has_advanced() {
            sink.lazy_item(Kind::Partitions, Some(Rule::LeadershipAdvanced), &|| {
                let (old, new) = (pair.observed_leadership(), pair.wanted_leadership());
                DiffItem::different(entity(), "leadership", old, new)
            });
        } else {
            pair.leadership(&entity, sink);
        }
    }
}

fn summary(id: Option<Uuid>, partitions: usize, configs: Option<&ConfigMap>) -> DiffValue {
    let id = or_none(id);
    DiffValue::plain(format_args!(
        "id {id}, {}, {}",
        counted(partitions, "partition", "partitions"),
        counted(configs.map_or(0, ConfigMap::len), "config", "configs")
    ))
}

/// Returns true if `value` is the id or the [`summary`] of a topic without an id.
pub(super) fn has_no_id(value: &str) -> bool {
    value.strip_prefix("id ").unwrap_or(value).split(',').next() == Some(NONE)
}

/// One partition as stored in ZooKeeper and in KRaft.
struct PartitionPair<'a> {
    zookeeper: &'a Partition,
    kraft: &'a image::Partition,
    copied: bool,
    translated: bool,
    /// True if a KRaft controller has ever written to ZooKeeper. The state znode's version then counts
    /// writes, and one write can contain several increments of KRaft's partition epoch.
    dual_written: bool,
    /// True if KRaft started from ZooKeeper's state of the partition, but without a leader.
    started_leaderless: bool,
}

impl PartitionPair<'_> {
    fn observed_epochs(&self) -> (LeaderEpoch, PartitionEpoch) {
        let state = self.zookeeper.state.as_ref();
        state.map_or((LeaderEpoch(0), PartitionEpoch(0)), |state| {
            (state.leader_epoch, state.partition_epoch)
        })
    }

    /// Returns whether the partition has advanced in KRaft since the migration, by valid transitions only.
    fn has_advanced(&self) -> bool {
        let observed = self.observed_epochs();
        let wanted = (self.kraft.leader_epoch, self.kraft.partition_epoch);
        let advanced = if self.dual_written {
            wanted.0 > observed.0 || (wanted.0 == observed.0 && self.isr_differs())
        } else {
            // Every leader change also increments the partition epoch.
            let changes = i64::from(wanted.1.0) - i64::from(observed.1.0);
            let leaders = self.new_leader_epochs();
            leaders >= 0 && changes >= leaders
        };
        self.copied && wanted != observed && advanced && self.is_leadership_valid()
    }

    fn new_leader_epochs(&self) -> i64 {
        i64::from(self.kraft.leader_epoch.0) - i64::from(self.observed_epochs().0.0)
    }

    fn isr_differs(&self) -> bool {
        !same_set(&self.kraft.isr, self.isr_as_stored())
    }

    /// Checks that an epoch has one leader, that the leader is in sync, and that only replicas join the ISR.
    fn is_leadership_valid(&self) -> bool {
        let kraft = self.kraft;
        let observed = self.observed_leader().or_else(|| self.leader_without_state());
        let same_leader = kraft.leader == observed;
        let is_valid = match kraft.leader {
            None => self.has_leader_candidate(),
            Some(_) if kraft.leader_epoch == self.observed_epochs().0 => same_leader,
            Some(leader) => kraft.isr.contains(&leader) && !self.was_elected_uncleanly(leader),
        };
        let may_be_in_isr = |id: &NodeId| kraft.replicas.contains(id) || self.isr_as_stored().contains(id);
        is_valid && kraft.isr.iter().all(may_be_in_isr)
    }

    /// Returns whether KRaft has a leader candidate, or ZooKeeper had none either.
    fn has_leader_candidate(&self) -> bool {
        let kraft = self.kraft;
        let eligible = kraft.eligible.iter();
        let eligible = eligible.flat_map(|lists| lists.replicas.iter().chain(&lists.last_known));
        let mut candidates = kraft.isr.iter().chain(eligible);
        candidates.any(|id| kraft.replicas.contains(id)) || self.zookeeper.in_sync().next().is_none()
    }

    /// Returns whether KRaft elected a leader that may be missing messages. KRaft marks the partition as
    /// recovering until another replica joins the ISR. Replicas join only under a leader, so the first leader
    /// must come from ZooKeeper's ISR.
    fn was_elected_uncleanly(&self, leader: NodeId) -> bool {
        let is_first = self.started_leaderless && self.new_leader_epochs() == 1;
        // A single-replica partition never changes its ISR, so after an unclean shutdown it stays recovering.
        let recovers = self.kraft.recovery == LeaderRecovery::Recovering
            && !self.was_recovering()
            && self.kraft.replicas.len() > 1;
        let mut in_sync = self.zookeeper.in_sync().peekable();
        in_sync.peek().is_some() && (recovers || is_first && !in_sync.any(|id| id == leader))
    }

    fn was_recovering(&self) -> bool {
        let state = self.zookeeper.state.as_ref();
        state.is_some_and(|state| state.recovering)
    }

    fn observed_leader(&self) -> Option<NodeId> {
        self.zookeeper.state.as_ref().and_then(|state| state.leader)
    }

    /// Returns the leader that Kafka's own migration picks for a partition without a state znode.
    fn leader_without_state(&self) -> Option<NodeId> {
        let replicas = &self.zookeeper.replicas;
        let has_no_state = self.translated && self.zookeeper.state.is_none();
        replicas.first().copied().filter(|_| has_no_state)
    }

    /// Returns whether the reassignment that was in progress in ZooKeeper mode has completed in KRaft.
    fn reassignment_completed(&self) -> bool {
        let Some(lists) = self.zookeeper.reassignment.as_deref() else {
            return false;
        };
        let target = self
            .zookeeper
            .replicas
            .iter()
            .filter(|id| !lists.removing.contains(id));
        self.has_advanced() && self.kraft.reassignment.is_none() && target.eq(self.kraft.replicas.iter())
    }

    /// Diffs the leader, the epochs, the ISR and the recovery state individually.
    fn leadership(&self, entity: &dyn Fn() -> Entity, sink: &mut dyn DiffSink) {
        let (leader_epoch, partition_epoch) = self.observed_epochs();
        self.leader(entity, sink);
        if leader_epoch != self.kraft.leader_epoch {
            let (old, new) = (leader_epoch, self.kraft.leader_epoch);
            sink.item(DiffItem::plain(entity(), "leader epoch", old, new));
        }
        if partition_epoch != self.kraft.partition_epoch {
            let rule = (self.dual_written || !self.translated).then_some(Rule::PartitionEpochCoalesced);
            sink.lazy_item(Kind::Partitions, rule, &|| {
                let (old, new) = (partition_epoch, self.kraft.partition_epoch);
                DiffItem::plain(entity(), "partition epoch", old, new)
            });
        }
        self.isr(entity, sink);
        let observed = self.was_recovering();
        let wanted = self.kraft.recovery == LeaderRecovery::Recovering;
        if observed != wanted {
            let name = |recovering: bool| if recovering { "recovering" } else { "recovered" };
            sink.item(DiffItem::plain(
                entity(),
                "recovery",
                name(observed),
                name(wanted),
            ));
        }
    }

    fn leader(&self, entity: &dyn Fn() -> Entity, sink: &mut dyn DiffSink) {
        let observed = self.observed_leader();
        if observed == self.kraft.leader {
            return;
        }
        let rule = if self.copied && self.kraft.leader.is_none() {
            Some(Rule::LeaderFenced)
        } else if self.kraft.leader.is_some() && self.kraft.leader == self.leader_without_state() {
            Some(Rule::NoState)
        } else {
            None
        };
        sink.lazy_item(Kind::Partitions, rule, &|| {
            DiffItem::different(entity(), "leader", or_none(observed), or_none(self.kraft.leader))
        });
    }

    fn isr(&self, entity: &dyn Fn() -> Entity, sink: &mut dyn DiffSink) {
        let (isr, eligible) = (&*self.kraft.isr, self.kraft.eligible_leader_replicas());
        // In dual write, ZooKeeper cannot store eligible leader replicas, so they are not compared.
        let reports_elr = self.copied && !eligible.is_empty();
        if !reports_elr && !self.isr_differs() {
            return;
        }
        let in_sync: NodeIds = self.zookeeper.in_sync().collect();
        let rule = if isr.is_empty() && !eligible.is_empty() && same_set(eligible, &in_sync) {
            Some(Rule::IsrAsElr)
        } else if self.translated && eligible.is_empty() && same_set(isr, &in_sync) {
            Some(Rule::IsrRepaired)
        } else {
            None
        };
        sink.lazy_item(Kind::Partitions, rule, &|| {
            let wanted = if eligible.is_empty() {
                list(isr)
            } else {
                DiffValue::plain(format_args!("{}, eligible {}", list(isr), list(eligible)))
            };
            DiffItem::different(entity(), "isr", list(self.isr_as_stored()), wanted)
        });
    }

    fn isr_as_stored(&self) -> &[NodeId] {
        self.zookeeper
            .state
            .as_ref()
            .map_or(&self.zookeeper.replicas, |state| &state.isr)
    }

    fn observed_leadership(&self) -> DiffValue {
        let epochs = self.observed_epochs();
        leadership(self.observed_leader(), epochs, self.isr_as_stored())
    }

    fn wanted_leadership(&self) -> DiffValue {
        let epochs = (self.kraft.leader_epoch, self.kraft.partition_epoch);
        leadership(self.kraft.leader, epochs, &self.kraft.isr)
    }
}

fn leadership(leader: Option<NodeId>, epochs: (LeaderEpoch, PartitionEpoch), isr: &[NodeId]) -> DiffValue {
    let (leader, isr) = (or_none(leader), list(isr));
    let (leader_epoch, partition_epoch) = epochs;
    DiffValue::plain(format_args!(
        "leader {leader}, leader epoch {leader_epoch}, partition epoch {partition_epoch}, isr {isr}"
    ))
}

fn or_none(value: Option<impl std::fmt::Display>) -> DiffValue {
    value.map_or_else(|| DiffValue::plain(NONE), DiffValue::plain)
}

/// Formats ids as `1,2,3`, or as `none`.
fn list(ids: &[NodeId]) -> DiffValue {
    or_none((!ids.is_empty()).then(|| ids.iter().format(",")))
}

/// Returns whether two short lists have the same elements, ignoring order and duplicates.
fn same_set(a: &[NodeId], b: &[NodeId]) -> bool {
    a == b || (a.iter().all(|id| b.contains(id)) && b.iter().all(|id| a.contains(id)))
}
