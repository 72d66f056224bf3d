//! Caveats of a comparison: what could not be compared, and anomalies that are not differences.

use std::collections::BTreeSet;

use kraft_bridge_metadata::records::{ConfigResource, ZkMigrationState};

use super::Notice;
use super::compare::{KraftInput, ZookeeperInput};
use super::tally::UnreadableData;
use crate::diff::{DiffItem, Difference, Entity, Kind, Relation, is_shadow};
use crate::finding::{Finding, Severity};
use crate::legacy::LegacyCluster;
use crate::translate::project::Projection;

/// Returns the znodes and entities that could not be read, whose differences are meaningless.
pub(super) fn unknown(observed: &ZookeeperInput<'_>) -> UnreadableData {
    let undecrypted = observed.cluster.undecrypted_passwords.keys();
    let mut unknown = UnreadableData {
        entities: undecrypted
            .map(|(broker, key)| Entity::BrokerConfig(*broker, key.clone()))
            .collect(),
        ..UnreadableData::default()
    };
    for finding in blockers(observed) {
        if finding.code != "secret-left-out" {
            // Passwords that could not be decrypted are excluded individually, not by znode.
            if !finding.code.starts_with("password-") {
                unknown.paths.insert(finding.path.clone());
            }
        } else if finding.path.starts_with("/config/users/") {
            unknown.credentials.insert(finding.path.clone());
        }
    }
    unknown
}

/// Returns what could not be compared; any entry prevents a verdict of equal. `pending` holds the differences
/// that were neither confirmed nor resolved.
pub(super) fn not_compared(
    observed: &ZookeeperInput<'_>,
    wanted: &KraftInput<'_>,
    kinds: &BTreeSet<Kind>,
    pending: &[DiffItem],
) -> Vec<Notice> {
    // A znode that could not be decoded could not be compared either.
    let undecoded = blockers(observed).map(|finding| Notice::from(finding.clone()));
    let mut notices: Vec<Notice> = undecoded
        .chain(unfinished_log(wanted))
        .chain(pending.iter().map(not_settled))
        .chain(nothing_compared(observed, wanted, kinds))
        .collect();
    notices.sort();
    notices
}

/// Returns the anomalies that are not differences.
pub(super) fn notices(
    observed: &ZookeeperInput<'_>,
    wanted: &KraftInput<'_>,
    projection: &Projection<'_>,
    relation: Relation,
) -> Vec<Notice> {
    let harmless = observed
        .findings
        .iter()
        .filter(|finding| finding.severity < Severity::Blocker);
    let mut notices: Vec<Notice> = harmless
        .map(|finding| Notice::from(finding.clone()))
        .chain(kraft_not_authoritative(wanted, relation))
        .chain(rolled_back(wanted, relation))
        .chain(lag(observed, wanted, relation))
        .chain(cluster_id_unknown(observed, wanted))
        .chain(configs_without_topic(projection))
        .collect();
    notices.sort();
    notices
}

fn blockers<'a>(observed: &ZookeeperInput<'a>) -> impl Iterator<Item = &'a Finding> {
    let findings = observed.findings.iter();
    findings.filter(|finding| finding.severity >= Severity::Blocker)
}

/// Reports a log that ends in an open transaction or before the migration, so its state is not final.
fn unfinished_log(wanted: &KraftInput<'_>) -> impl Iterator<Item = Notice> {
    let open = wanted.replay.open_transaction().map(|open| {
        notice(
            Severity::Blocker,
            wanted.target,
            "open-transaction",
            format!(
                "the log ends inside metadata transaction {:?}, which began at offset {}; none of its \
                 records have taken effect",
                open.name, open.begin_offset
            ),
            "not compared; compare again after a controller has become active and ended or aborted the \
             transaction",
        )
    });
    let image = wanted.replay.image();
    let awaits_copy = image.features.migration_state == Some(ZkMigrationState::PreMigration);
    let is_kept_in_sync = wanted.is_live && is_shadow(image) && !image.features.is_rolling_back();
    let not_started = (awaits_copy && !is_kept_in_sync).then(|| {
        notice(
            Severity::Blocker,
            wanted.target,
            "migration-not-begun",
            "the log is in the pre-migration state: ZooKeeper is still the source of truth, and any copy in \
             the log may be stale"
                .to_owned(),
            "not compared; do not start Kafka 4 on this log, because it would treat the log as the \
             cluster's metadata",
        )
    });
    open.into_iter().chain(not_started)
}

fn kraft_not_authoritative(wanted: &KraftInput<'_>, relation: Relation) -> Option<Notice> {
    (relation == Relation::Shadow).then(|| {
        notice(
            Severity::Warning,
            wanted.target,
            "copy-not-in-force",
            "the log contains a copy of the metadata; ZooKeeper is still the source of truth".to_owned(),
            "do not start brokers in KRaft mode, and do not start Apache Kafka controllers on this log",
        )
    })
}

fn rolled_back(wanted: &KraftInput<'_>, relation: Relation) -> Option<Notice> {
    let features = &wanted.replay.image().features;
    let (problem, action) = if features.is_rolling_back() {
        (
            "the log records that the cluster was rolled back to ZooKeeper",
            "the log is stale, and Apache Kafka controllers do not start from it; remove it",
        )
    } else if (features.migration_state, relation) == (Some(ZkMigrationState::Migration), Relation::Copied) {
        (
            "the log records a migration in progress, but ZooKeeper has no record of it, so it appears to \
             have been rolled back",
            "if ZooKeeper has lost its data, or the source predates the migration, the log is the only \
             current copy: keep it. If a broker is the controller again, the log is stale and Kafka 4 would \
             start from it without warning: remove it",
        )
    } else {
        return None;
    };
    let (code, problem) = ("migration-rolled-back", problem.to_owned());
    Some(notice(Severity::Warning, wanted.target, code, problem, action))
}

/// Reports a copy of the log that is older than the ZooKeeper state.
fn lag(observed: &ZookeeperInput<'_>, wanted: &KraftInput<'_>, relation: Relation) -> Option<Notice> {
    let migration = observed.cluster.migration?;
    let written = migration.kraft_metadata_offset;
    let is_behind = relation == Relation::DualWrite && written >= wanted.end.offset.0;
    is_behind.then(|| {
        notice(
            Severity::Warning,
            wanted.target,
            "log-behind",
            format!(
                "ZooKeeper reflects the log up to offset {written}, but the log that was read ends before \
                 offset {}",
                wanted.end.offset
            ),
            "changes between these offsets are reported as differences; compare with the live quorum or a \
             newer copy of the log",
        )
    })
}

fn cluster_id_unknown(observed: &ZookeeperInput<'_>, wanted: &KraftInput<'_>) -> Option<Notice> {
    let (path, problem) = match (observed.cluster.cluster_id.as_deref(), wanted.cluster_id) {
        (Some(_), Some(_)) => return None,
        (None, _) => ("/cluster/id", "ZooKeeper has no cluster id"),
        (_, None) => (
            wanted.target,
            "the cluster id of the log is unknown because meta.properties was not read",
        ),
    };
    Some(notice(
        Severity::Info,
        path,
        "cluster-id-unknown",
        problem.to_owned(),
        "the cluster id cannot confirm that ZooKeeper and the log belong to the same cluster",
    ))
}

/// Reports configs of nonexistent topics, which Kafka applies to the next topic with that name.
fn configs_without_topic(projection: &Projection<'_>) -> impl Iterator<Item = Notice> {
    let image = projection.image;
    let configs = image.configs.by_type(ConfigResource::Topic);
    configs
        .filter(|(topic, _)| image.topics.get(topic).is_none())
        .map(|(topic, configs)| {
            notice(
                Severity::Warning,
                &format!("topic {topic}"),
                "config-without-topic",
                format!(
                    "KRaft has {} configs for a topic that does not exist",
                    configs.len()
                ),
                "a new topic with this name would inherit them; delete them with kafka-configs.sh first",
            )
        })
}

/// Reports a difference that kept changing and so was never confirmed.
fn not_settled(item: &DiffItem) -> Notice {
    notice(
        Severity::Blocker,
        &item.entity.path(),
        "not-settled",
        format!(
            "the difference changed on every read and could not be confirmed: {}",
            Difference::from(item)
        ),
        "not compared; check that the active controller's writes to ZooKeeper are keeping up, then compare \
         again",
    )
}

/// Reports a pass that had nothing in ZooKeeper to compare, so that it does not count as a success.
fn nothing_compared(
    observed: &ZookeeperInput<'_>,
    wanted: &KraftInput<'_>,
    kinds: &BTreeSet<Kind>,
) -> Option<Notice> {
    let compared = kinds.iter().any(|kind| {
        has_kind(observed.cluster, *kind) && (*kind != Kind::ClusterId || wanted.cluster_id.is_some())
    });
    (!compared).then(|| {
        notice(
            Severity::Blocker,
            "/",
            "nothing-compared",
            "ZooKeeper contains no metadata of the kinds to compare".to_owned(),
            "not compared; check the source, its chroot and --only",
        )
    })
}

/// Returns whether ZooKeeper contains any entity of this kind.
fn has_kind(cluster: &LegacyCluster, kind: Kind) -> bool {
    match kind {
        Kind::ClusterId => cluster.cluster_id.is_some(),
        Kind::Topics | Kind::Partitions => !cluster.topics.is_empty(),
        Kind::TopicConfigs => !cluster.topic_configs.is_empty(),
        Kind::BrokerConfigs => !cluster.broker_configs.is_empty(),
        Kind::Quotas => !cluster.quotas.is_empty(),
        Kind::Scram => !cluster.scram.is_empty(),
        Kind::Acls | Kind::AclDecisions => !cluster.acls.is_empty(),
        Kind::Tokens => !cluster.tokens.is_empty(),
        Kind::ProducerIds => cluster.producer_ids.is_some(),
        Kind::Features => !cluster.features.is_empty(),
        Kind::Brokers => !cluster.brokers.is_empty(),
        Kind::OtherConfigs => false,
    }
}

fn notice(severity: Severity, path: &str, code: &str, problem: String, action: &str) -> Notice {
    Notice {
        severity,
        path: path.to_owned(),
        code: code.to_owned(),
        problem,
        action: action.to_owned(),
    }
}
