//! The diff between ZooKeeper and KRaft, shared by the parity report and by dual write.
//!
//! ```text
//! LegacyCluster  (observed: ZooKeeper's state) ─┐
//!                                               ├─▶ diff ─▶ DiffSink: one DiffItem per difference
//! Projection     (wanted: KRaft's state)  ──────┘
//! ```
//!
//! The two sides are merge-joined in sorted order, without allocating for equal entities. An expected
//! difference is tagged with the rule that explains it. The files are named like those in [`crate::legacy`].

mod acls;
mod brokers;
mod configs;
mod decisions;
mod entity;
mod features;
mod item;
mod producer_ids;
mod quotas;
mod rule;
mod scope;
mod scope_tracker;
mod scram;
mod sink;
mod tokens;
mod topics;

pub mod acl_matrix;
mod difference;
mod kind;
mod relation;

use std::collections::BTreeSet;

use acl_matrix::DecisionOptions;
pub use decisions::CIDR_DECISION;
pub(crate) use decisions::kraft_host_matching;
pub use difference::{Difference, DifferenceKind};
pub use entity::Entity;
pub use item::{DiffItem, DiffValue};
pub use kind::Kind;
pub(crate) use kind::ParseKindError;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_protocol::Timestamp;
pub use relation::Relation;
pub use rule::Rule;
pub use scope::Scope;
pub use scope_tracker::ScopeTracker;
pub use sink::DiffSink;
pub(crate) use topics::ASSIGNMENT_FIELDS;

use crate::legacy::LegacyCluster;
use crate::translate::project::Projection;

/// The inputs of a diff: the ZooKeeper state, the KRaft state and how they relate.
#[derive(Clone, Copy, Debug)]
pub struct Diff<'a> {
    /// The ZooKeeper state, with passwords decrypted.
    pub observed: &'a LegacyCluster,
    /// The KRaft state.
    pub wanted: &'a Projection<'a>,
    /// The KRaft side's cluster id, if it is known.
    pub kraft_cluster_id: Option<&'a str>,
    /// The relation between the KRaft and ZooKeeper states.
    pub relation: Relation,
    /// Current time, used to check expiry.
    pub now: Timestamp,
    /// Options for comparing authorization decisions.
    pub decisions: &'a DecisionOptions,
    /// The brokers' static `min.insync.replicas`, if known.
    pub min_insync_replicas: Option<u32>,
    /// Random per-run salt for the digests of secrets.
    pub salt: [u8; 32],
}

impl Diff<'_> {
    /// Reports the differences and entity counts of `kind`, and of the kinds that share its traversal.
    pub fn for_kind(&self, kind: Kind, sink: &mut dyn DiffSink) {
        match kind {
            Kind::ClusterId => self.cluster_id(sink),
            Kind::Topics | Kind::Partitions | Kind::TopicConfigs => self.topics(sink),
            Kind::BrokerConfigs => self.broker_configs(sink),
            Kind::Quotas => self.quotas(sink),
            Kind::Scram => self.scram(sink),
            Kind::Acls => self.acls(sink),
            Kind::Tokens => self.tokens(sink),
            Kind::ProducerIds => self.producer_ids(sink),
            Kind::Features => self.features(sink),
            Kind::Brokers => self.brokers(sink),
            Kind::OtherConfigs => self.other_configs(sink),
            Kind::AclDecisions => self.evaluate_decisions().report(sink),
        }
    }

    /// Reports every difference of these kinds to `sink`.
    pub fn for_kinds(&self, kinds: &BTreeSet<Kind>, sink: &mut dyn DiffSink) {
        let walked: BTreeSet<Kind> = kinds.iter().map(|kind| kind.walked_with()).collect();
        walked.into_iter().for_each(|kind| self.for_kind(kind, sink));
    }

    /// Like [`Diff::for_kinds`], but evaluates the authorization decisions on another thread.
    pub(crate) fn for_kinds_in_parallel(&self, kinds: &BTreeSet<Kind>, sink: &mut (dyn DiffSink + Send)) {
        let mut before = kinds.clone();
        let mut after = before.split_off(&Kind::AclDecisions);
        let has_decisions = after.remove(&Kind::AclDecisions);
        let ((), decisions) = rayon::join(
            || self.for_kinds(&before, sink),
            || has_decisions.then(|| self.evaluate_decisions()),
        );
        decisions.iter().for_each(|decisions| decisions.report(sink));
        self.for_kinds(&after, sink);
    }

    /// Returns whether KRaft was copied from ZooKeeper once and has evolved independently since.
    fn is_copied(&self) -> bool {
        self.relation == Relation::Copied
    }

    /// Returns whether KRaft was translated from ZooKeeper and does not write back to it.
    fn is_translated(&self) -> bool {
        self.relation != Relation::DualWrite
    }
}

/// Determines how the KRaft state relates to the ZooKeeper state.
///
/// In dual write, `/migration` records a written offset and the log is in the `Migration` state.
pub fn relation(observed: &LegacyCluster, wanted: &MetadataImage) -> Relation {
    match wanted.features.migration_state {
        Some(ZkMigrationState::Migration) if was_dual_written(observed) => Relation::DualWrite,
        _ if is_shadow(observed, wanted) => Relation::Shadow,
        _ => Relation::Copied,
    }
}

/// Returns whether the log contains a copy while ZooKeeper is still the source of truth.
pub(crate) fn is_shadow(observed: &LegacyCluster, wanted: &MetadataImage) -> bool {
    // Unlike a wrong chroot, a cluster without topics has an id, which is compared.
    let needs_no_topics = observed.topics.is_empty() && observed.cluster_id.is_some();
    let has_copy = needs_no_topics || wanted.topics.iter().len() > 0;
    wanted.features.migration_state == Some(ZkMigrationState::PreMigration) && has_copy
}

/// Returns whether a KRaft controller has ever controlled the ZooKeeper-mode brokers.
fn had_kraft_controller(observed: &LegacyCluster) -> bool {
    observed.has_kraft_controller() || was_dual_written(observed)
}

/// Returns whether a KRaft controller has written to ZooKeeper, according to `/migration`.
fn was_dual_written(observed: &LegacyCluster) -> bool {
    observed
        .migration
        .is_some_and(|migration| migration.kraft_metadata_offset >= 0)
}
