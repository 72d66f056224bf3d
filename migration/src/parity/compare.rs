//! Builds a parity report from the ZooKeeper and KRaft states.
//!
//! ```text
//! ZookeeperInput ─┐          ┌─▶ Tally ───────┐
//!                 ├─ Diff ───┤                ├─▶ ParityReport
//! KraftInput ─────┘          └─ conditions ───┘
//! ```

use std::collections::BTreeSet;

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_protocol::{OffsetAndEpoch, Timestamp};

use super::settle::ConfirmedDifferences;
use super::tally::Tally;
use super::{
    IgnoreList, KraftProgress, KraftSide, Notice, ParityReport, RuleUse, SCHEMA_VERSION, Settling, Totals,
    Verdict, ZookeeperSide, conditions, digest,
};
use crate::capture::CaptureSummary;
use crate::diff::acl_matrix::DecisionOptions;
use crate::diff::{Diff, DiffItem, Difference, Kind, Relation, Scope, relation};
use crate::legacy::LegacyCluster;
use crate::translate::ids;
use crate::translate::project::Projection;
use crate::znode::rfc3339;

/// The fully read ZooKeeper side of a comparison.
#[derive(Clone, Copy, Debug)]
pub struct ZookeeperInput<'a> {
    /// The cluster, with passwords decrypted.
    pub cluster: &'a LegacyCluster,
    /// Findings from decoding its znodes.
    pub findings: &'a [Finding],
    /// Summary of the capture.
    pub summary: &'a CaptureSummary,
    /// Time of the latest write to one of Kafka's znodes.
    pub last_modified: Timestamp,
}

/// The fully read KRaft side of a comparison.
#[derive(Clone, Copy, Debug)]
pub struct KraftInput<'a> {
    /// The replayed metadata log.
    pub replay: &'a Replay,
    /// Human-readable description of the log's source.
    pub target: &'a str,
    /// Cluster id, if the target provides one.
    pub cluster_id: Option<&'a str>,
    /// Exclusive end of the records that were read.
    pub end: OffsetAndEpoch,
    /// True if the log was read from a live quorum rather than from files.
    pub is_live: bool,
}

/// The outcome of a comparison, without the list of differences.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParitySummary {
    /// Overall result.
    pub verdict: Verdict,
    /// Items that could not be compared, with the reasons.
    pub not_compared: Vec<Notice>,
}

/// The outcome of a comparison, without the digests and notices that only a report needs.
#[derive(Debug)]
pub struct ParityCheck {
    /// The verdict, and what could not be compared.
    pub summary: ParitySummary,
    /// Number of ZooKeeper entities that were compared.
    pub entities: u64,
    /// The unexplained differences, most severe first.
    pub differences: Vec<Difference>,
}

/// Options for a comparison.
#[derive(Clone, Debug)]
pub struct CompareOptions {
    /// Kinds to compare.
    pub kinds: BTreeSet<Kind>,
    /// Differences to ignore.
    pub ignore: IgnoreList,
    /// Options for comparing authorization decisions.
    pub decisions: DecisionOptions,
    /// The brokers' static `min.insync.replicas`, if known.
    pub min_insync_replicas: Option<u32>,
    /// The relation whose rules apply; `None` to derive it from both sides.
    pub relation: Option<Relation>,
    /// Current time.
    pub now: Timestamp,
    /// Random per-run salt for the digests of secrets.
    pub salt: [u8; 32],
}

impl CompareOptions {
    /// Creates options that compare all kinds, ignore nothing and assume default broker settings.
    pub fn new(now: Timestamp, salt: [u8; 32]) -> CompareOptions {
        CompareOptions {
            kinds: Kind::ALL.iter().copied().collect(),
            ignore: IgnoreList::default(),
            decisions: DecisionOptions::default(),
            min_insync_replicas: None,
            relation: None,
            now,
            salt,
        }
    }

    fn relation(&self, observed: &LegacyCluster, wanted: &MetadataImage) -> Relation {
        self.relation.unwrap_or_else(|| relation(observed, wanted))
    }
}

/// Compares ZooKeeper and KRaft and builds a report. If `confirmed` is given, only those differences count.
pub fn compare(
    observed: ZookeeperInput<'_>,
    wanted: KraftInput<'_>,
    options: &CompareOptions,
    confirmed: Option<&ConfirmedDifferences>,
) -> ParityReport {
    let projection = Projection::new(wanted.replay.image()).sharing_acls(&observed.cluster.acls);
    let relation = options.relation(observed.cluster, projection.image);
    let ((tally, check), (zookeeper, kraft)) = rayon::join(
        || run(&observed, &wanted, &projection, options, confirmed),
        || rayon::join(|| zookeeper_side(&observed), || kraft_side(&wanted, &projection)),
    );
    let mut settling = confirmed.map_or_else(Settling::default, |confirmed| confirmed.settling);
    settling.settled += tally.transient;
    let rules = tally.explained.iter().map(|(rule, explained)| {
        let (text, differences) = (rule.text().to_owned(), explained.differences);
        (rule.name().to_owned(), RuleUse { text, differences })
    });
    let listed = tally.explained.values().flat_map(|explained| &explained.listed);
    let mut explained: Vec<Difference> = listed.map(Difference::from).collect();
    explained.sort_by(|a, b| (&a.rule, sort_key(a)).cmp(&(&b.rule, sort_key(b))));
    let ignored = tally.ignored.iter().map(|(item, line)| Difference {
        rule: Some(line.clone()),
        ..Difference::from(item)
    });
    let excluded = Kind::ALL.iter().filter(|kind| !options.kinds.contains(*kind));
    ParityReport {
        schema_version: SCHEMA_VERSION,
        tool_version: env!("CARGO_PKG_VERSION").to_owned(),
        time: rfc3339(options.now),
        verdict: check.summary.verdict,
        relation,
        zookeeper,
        kraft,
        excluded: excluded.copied().collect(),
        differences: check.differences,
        explained,
        ignored: ignored.collect(),
        rules: rules.collect(),
        totals: tally.totals,
        data: None,
        not_compared: check.summary.not_compared,
        notices: conditions::notices(&observed, &wanted, &projection, relation),
        settling,
    }
}

/// Makes the same comparison as [`compare`], but builds no report.
pub fn check(observed: ZookeeperInput<'_>, wanted: KraftInput<'_>, options: &CompareOptions) -> ParityCheck {
    let projection = Projection::new(wanted.replay.image()).sharing_acls(&observed.cluster.acls);
    run(&observed, &wanted, &projection, options, None).1
}

/// Runs the diff of all selected kinds, and derives the verdict.
fn run<'a>(
    observed: &ZookeeperInput<'_>,
    wanted: &KraftInput<'_>,
    projection: &Projection<'_>,
    options: &'a CompareOptions,
    confirmed: Option<&'a ConfirmedDifferences>,
) -> (Tally<'a>, ParityCheck) {
    let not_compared = conditions::not_compared(observed, wanted, &options.kinds, confirmed);
    let keys = confirmed.map(|confirmed| &confirmed.keys);
    let mut tally = Tally::new(options, projection.image, conditions::unknown(observed), keys);
    diff(observed, wanted, projection, options).for_kinds_in_parallel(&options.kinds, &mut tally);
    let mut differences: Vec<Difference> = tally.differences.iter().map(Difference::from).collect();
    differences.sort_by(|a, b| sort_key(a).cmp(&sort_key(b)));
    let unexplained = tally.totals.values().map(Totals::unexplained).sum();
    let check = ParityCheck {
        summary: ParitySummary {
            verdict: Verdict::new(unexplained, &not_compared),
            not_compared,
        },
        entities: tally.totals.values().map(|totals| totals.zookeeper).sum(),
        differences,
    };
    (tally, check)
}

/// Summarizes parity from the confirmed differences, without running a diff.
pub fn summarize(
    observed: ZookeeperInput<'_>,
    wanted: KraftInput<'_>,
    options: &CompareOptions,
    confirmed: &ConfirmedDifferences,
) -> ParitySummary {
    let not_compared = conditions::not_compared(&observed, &wanted, &options.kinds, Some(confirmed));
    ParitySummary {
        verdict: Verdict::new(confirmed.keys.len() as u64, &not_compared),
        not_compared,
    }
}

/// Returns the differences within `scopes` that are neither explained nor ignored.
pub fn unexplained(
    observed: ZookeeperInput<'_>,
    wanted: KraftInput<'_>,
    options: &CompareOptions,
    scopes: &BTreeSet<Scope>,
) -> Vec<DiffItem> {
    let projection = Projection::new(wanted.replay.image()).sharing_acls(&observed.cluster.acls);
    let unknown = conditions::unknown(&observed);
    let mut tally = Tally::new(options, projection.image, unknown, None).without_limit();
    let diff = diff(&observed, &wanted, &projection, options);
    if scopes.contains(&Scope::All) {
        diff.for_kinds(&options.kinds, &mut tally);
    } else {
        for scope in scopes {
            diff.for_scope(scope, &options.kinds, &mut tally);
        }
    }
    tally.differences
}

fn diff<'a>(
    observed: &ZookeeperInput<'a>,
    wanted: &KraftInput<'a>,
    projection: &'a Projection<'a>,
    options: &'a CompareOptions,
) -> Diff<'a> {
    Diff {
        observed: observed.cluster,
        wanted: projection,
        kraft_cluster_id: wanted.cluster_id,
        relation: options.relation(observed.cluster, projection.image),
        // The current time cannot precede the last write, even if the local clock is behind.
        now: options.now.max(observed.last_modified),
        decisions: &options.decisions,
        min_insync_replicas: options.min_insync_replicas,
        salt: options.salt,
    }
}

/// Returns a sort key: most severe first, then by kind, entity and field.
fn sort_key(difference: &Difference) -> impl Ord + '_ {
    let Difference { kind, change, .. } = *difference;
    // A cluster id mismatch comes first, because it makes all other differences meaningless.
    let same_cluster = kind != Kind::ClusterId;
    (same_cluster, change, kind, &difference.entity, &difference.field)
}

fn zookeeper_side(observed: &ZookeeperInput<'_>) -> ZookeeperSide {
    let (cluster, summary) = (observed.cluster, observed.summary);
    ZookeeperSide {
        source: summary.source.clone(),
        cluster_id: ids::cluster_id(cluster),
        first_zxid: summary.first_zxid,
        last_zxid: summary.last_zxid,
        znodes: summary.znodes,
        last_modified: (observed.last_modified.0 > 0).then(|| rfc3339(observed.last_modified)),
        migration: cluster.migration,
        digest: digest::for_zookeeper(cluster),
    }
}

fn kraft_side(wanted: &KraftInput<'_>, projection: &Projection<'_>) -> KraftSide {
    let features = &projection.image.features;
    KraftSide {
        target: wanted.target.to_owned(),
        cluster_id: wanted.cluster_id.map(str::to_owned),
        end_offset: wanted.end.offset,
        epoch: wanted.end.epoch,
        records: wanted.replay.records(),
        metadata_version: features.metadata_version().map(|level| level.name().to_owned()),
        migration_state: features.migration_state.map(|state| state.name().to_owned()),
        progress: progress(projection.image, wanted.is_live),
        digest: digest::for_kraft(projection, wanted.cluster_id),
    }
}

fn progress(image: &MetadataImage, is_live: bool) -> KraftProgress {
    // The placeholder registrations that `migrate` writes have epoch −1.
    if image.brokers.values().any(|broker| broker.broker_epoch.0 >= 0) {
        KraftProgress::BrokersStarted
    } else if is_live || !image.controllers.is_empty() {
        KraftProgress::ControllersStarted
    } else {
        KraftProgress::NotStarted
    }
}
