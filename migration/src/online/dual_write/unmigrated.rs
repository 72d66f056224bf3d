//! Finds the znodes whose content exists only in ZooKeeper, so that `cleanup` can keep them.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::Timestamp;

use crate::diff::acl_matrix::DecisionOptions;
use crate::diff::{Diff, DiffItem, DiffSink, Entity, Kind, Relation};
use crate::legacy::Decoder;
use crate::legacy::paths::topic_path;
use crate::translate::project::Projection;
use crate::znode::{Stat, Zxid};

/// Warnings about content that is not migrated.
const NOT_MIGRATED: [Code; 2] = [Code::IgnoredQuota, Code::UnknownQuota];

/// Returns the roots of the subtrees that were never migrated into `image`. `znodes` are Kafka's znodes, by
/// path.
pub(super) fn unmigrated(
    decoder: &Decoder,
    znodes: &BTreeMap<String, Stat>,
    image: &MetadataImage,
) -> BTreeSet<String> {
    let is_group = |path: &&String| {
        path.strip_prefix("/consumers/")
            .is_some_and(|rest| !rest.contains('/'))
    };
    let groups = znodes.keys().filter(is_group).cloned();
    let findings = decoder.findings().into_iter();
    let reported = findings
        .filter(|finding| finding.severity == Severity::Blocker || NOT_MIGRATED.contains(&finding.code));
    let topics = decoder.cluster().topics.iter();
    let unassigned = topics.filter(|(_, topic)| !topic.partitions.is_empty() && !topic.has_replicas());
    groups
        .chain(reported.map(|finding| finding.path))
        .chain(unassigned.map(|(name, _)| topic_path(name)))
        .chain(written_late(decoder, znodes, image))
        .collect()
}

/// Returns the znodes that were written after the cluster stopped using ZooKeeper and whose content KRaft
/// does not have.
///
/// An older znode that differs was migrated, and the entity was changed in KRaft afterwards.
fn written_late(
    decoder: &Decoder,
    znodes: &BTreeMap<String, Stat>,
    image: &MetadataImage,
) -> BTreeSet<String> {
    // The last broker's deregistration, or the last dual write.
    let last_broker = znodes.get("/brokers/ids").map(|stat| stat.pzxid);
    let last_dual_write = znodes
        .get("/migration")
        .filter(|_| decoder.cluster().migration.is_some());
    let last_use: Zxid = last_broker
        .max(last_dual_write.map(|stat| stat.mzxid))
        .unwrap_or_default();
    let diff = Diff {
        observed: decoder.cluster(),
        wanted: &Projection::new(image),
        kraft_cluster_id: None,
        relation: Relation::Copied,
        now: Timestamp(0),
        decisions: &DecisionOptions::default(),
        min_insync_replicas: None,
        salt: [0; 32],
    };
    let mut differing = DifferingPaths::default();
    diff.for_kinds(&Kind::WRITTEN_BY_TOOLS.into(), &mut differing);
    differing
        .0
        .retain(|path| znodes.get(path).is_some_and(|stat| stat.mzxid > last_use));
    differing.0
}

/// The znodes with a value that KRaft does not have, partition states excepted.
#[derive(Default)]
struct DifferingPaths(BTreeSet<String>);

impl DiffSink for DifferingPaths {
    fn item(&mut self, item: DiffItem) {
        if item.rule.is_none() && item.zookeeper.is_some() && !matches!(item.entity, Entity::Partition(..)) {
            self.0.insert(item.entity.path());
        }
    }

    fn count(&mut self, _: Kind, _: u64, _: u64) {}
}
