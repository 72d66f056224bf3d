//! Distinguishes the changes of other ZooKeeper clients from those of the log.
//!
//! ZooKeeper differs from the committed image for two reasons: the log has advanced, or a tool has written to ZooKeeper. Only
//! in the second case does it differ in the same way from the image that was last written.

mod commands;

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::image::MetadataImage;

use super::stale::diff;
use crate::diff::{DiffItem, DiffSink, DiffValue, Entity, Kind, Rule, Scope};
use crate::legacy::direct_writes::DirectWrite;
use crate::legacy::password_encoder::is_password;
use crate::legacy::paths::{topic_config_path, topic_path};
use crate::legacy::{DirectWrites, LegacyCluster};
use crate::translate::project::{self, Projection};
use crate::znode::{ZkTransaction, ZnodeOp};

/// The differences that a plan removes, apart from those in entities that only a controller changes.
pub(crate) struct Overwritten<'a> {
    observed: &'a LegacyCluster,
    image: &'a MetadataImage,
    scopes: BTreeSet<Scope>,
    differences: Differences,
}

/// By the name of the entity: the request that would make KRaft equal to ZooKeeper, and the value in KRaft.
type Differences = BTreeMap<String, (DirectWrite, Option<DiffValue>)>;

impl<'a> Overwritten<'a> {
    /// Finds the differences from `wanted` in the znodes that `txns` write.
    pub(crate) fn find(
        observed: &'a LegacyCluster,
        wanted: &Projection<'a>,
        txns: &[ZkTransaction],
    ) -> Overwritten<'a> {
        let mut scopes = BTreeSet::new();
        let paths = txns.iter().flatten().map(ZnodeOp::path);
        for path in paths.filter(|path| !is_partition(path)) {
            Scope::add_path(path, &mut scopes);
        }
        Overwritten {
            observed,
            image: wanted.image,
            differences: differences(observed, wanted, &scopes),
            scopes,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.differences.is_empty()
    }

    /// Returns the changes of other clients, by entity. ZooKeeper has each of the controller's values from one of the
    /// `written` images. If the log and a tool have changed the same entity, the log's change counts as the later one.
    pub(crate) fn direct_writes<'w>(
        &self,
        written: impl Iterator<Item = &'w MetadataImage>,
    ) -> BTreeMap<String, DirectWrite> {
        let mut direct = self.differences.clone();
        for image in written {
            let earlier = differences(self.observed, &Projection::new(image), &self.scopes);
            direct.retain(|entity, difference| earlier.get(entity) == Some(difference));
        }
        direct
            .into_iter()
            .map(|(entity, (write, _))| (entity, write))
            .collect()
    }

    /// Removes the changes from `record` that the log supersedes with this plan, whose other differences are `direct`.
    pub(crate) fn resolve(&self, record: &mut DirectWrites, direct: &BTreeMap<String, DirectWrite>) {
        let is_from_log =
            |entity: &str| self.differences.contains_key(entity) && !direct.contains_key(entity);
        record.resolve(|entity, write| match topic_of(&write.path) {
            Some(topic) if is_from_log(&commands::topic_entity(topic)) => self.is_superseded(topic, write),
            _ => is_from_log(entity),
        });
    }

    /// Returns true if a change no longer matters after the log has created or deleted its `topic`. A client can create
    /// a topic automatically, with other partitions and configs than the tool has requested.
    fn is_superseded(&self, topic: &str, write: &DirectWrite) -> bool {
        self.image.topics.get(topic).is_none_or(|created| {
            let configs = Projection::new(self.image).topic_configs(topic);
            commands::create_topic(topic, &project::topic(created), configs) == *write
        })
    }
}

/// Returns true if `path` is below a topic's znode.
fn is_partition(path: &str) -> bool {
    path.strip_prefix(&topic_path(""))
        .is_some_and(|rest| rest.contains('/'))
}

fn topic_of(path: &str) -> Option<&str> {
    path.strip_prefix(&topic_path(""))
        .or_else(|| path.strip_prefix(&topic_config_path("")))
}

fn differences(observed: &LegacyCluster, wanted: &Projection<'_>, scopes: &BTreeSet<Scope>) -> Differences {
    let mut sink = Sink {
        observed,
        wanted,
        differences: Differences::new(),
    };
    diff(observed, wanted, scopes, &Kind::WRITTEN_BY_TOOLS, &mut sink);
    if scopes.contains(&Scope::Kind(Kind::Partitions)) {
        sink.add_reassignments();
    }
    sink.differences
}

struct Sink<'a> {
    observed: &'a LegacyCluster,
    wanted: &'a Projection<'a>,
    differences: Differences,
}

impl Sink<'_> {
    fn insert(&mut self, (entity, write): (String, DirectWrite), kraft: Option<DiffValue>) {
        self.differences.entry(entity).or_insert((write, kraft));
    }

    /// Adds the requests in `/admin/reassign_partitions`, which the diff does not compare.
    fn add_reassignments(&mut self) {
        for request in &self.observed.pending_reassignments {
            let topic = self.wanted.image.topics.get(&request.topic);
            let partition = topic.and_then(|topic| topic.partitions.get(&request.partition));
            if partition.is_some_and(|partition| *partition.replicas != *request.replicas) {
                let change = commands::reassign(&request.topic, request.partition, &request.replicas);
                self.insert(change, None);
            }
        }
    }
}

impl DiffSink for Sink<'_> {
    fn item(&mut self, item: DiffItem) {
        // A tool writes the configs of a new topic first.
        if item.rule.is_some_and(|rule| rule != Rule::ConfigWithoutTopic) {
            return;
        }
        match &item.entity {
            // Without the brokers' encoder secret, the controller does not write passwords.
            Entity::BrokerConfig(_, key) if is_password(key) && item.zookeeper.is_none() => {}
            // The diff pairs similar entries, but a request adds or removes one.
            Entity::Acl(pattern, _) => {
                for change in commands::acls(pattern, &self.observed.acls, self.wanted.acls()) {
                    self.insert(change, None);
                }
            }
            _ => {
                if let Some(change) = commands::repeat(&item, self.observed) {
                    self.insert(change, item.kraft);
                }
            }
        }
    }

    fn lazy_item(&mut self, _: Kind, rule: Option<Rule>, make: &dyn Fn() -> DiffItem) {
        if rule.is_none() {
            self.item(make());
        }
    }

    fn count(&mut self, _: Kind, _: u64, _: u64) {}
}
