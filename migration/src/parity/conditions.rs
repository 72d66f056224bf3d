//! Caveats of a comparison: what could not be compared, and anomalies that are not differences.

use std::collections::BTreeSet;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_metadata::authorizer::HostMatching;
use kraft_bridge_metadata::records::{ConfigResource, ZkMigrationState};
use kraft_bridge_protocol::text::counted;

use super::compare::{KraftInput, ZookeeperInput};
use super::tally::UnreadableData;
use super::{ConfirmedDifferences, Notice};
use crate::diff::{DiffItem, Difference, Entity, Kind, Relation, is_shadow, kraft_host_matching};
use crate::legacy::{DirectWrites, LegacyCluster};
use crate::translate::ids;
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
        match finding.code {
            Code::SecretRedacted if finding.path.starts_with("/config/users/") => {
                unknown.credentials.insert(finding.path.clone());
            }
            // Passwords that could not be decrypted are excluded individually, not by znode.
            Code::SecretRedacted
            | Code::PasswordEncoderSecretMissing
            | Code::PasswordEncoderSecretWrong
            | Code::PasswordNotDecodable => {}
            _ => drop(unknown.paths.insert(finding.path.clone())),
        }
    }
    unknown
}

/// Returns what could not be compared; any entry prevents a verdict of equal. `pass` is `None` between files.
pub(super) fn not_compared(
    observed: &ZookeeperInput<'_>,
    wanted: &KraftInput<'_>,
    kinds: &BTreeSet<Kind>,
    pass: Option<&ConfirmedDifferences>,
) -> Vec<Notice> {
    // A znode that could not be decoded could not be compared either.
    let findings = blockers(observed)
        .cloned()
        .chain(unfinished_log(observed, wanted))
        .chain(pass.iter().flat_map(|it| &it.pending).map(not_settled))
        .chain(
            pass.filter(|it| it.is_writer_stuck)
                .map(|_| Code::WriterStuck.summary_at("/migration")),
        )
        .chain(nothing_compared(observed, wanted, kinds));
    findings.map(Notice::from).sorted().collect()
}

/// Returns the anomalies that are not differences.
pub(super) fn notices(
    observed: &ZookeeperInput<'_>,
    wanted: &KraftInput<'_>,
    projection: &Projection<'_>,
    relation: Relation,
) -> Vec<Notice> {
    let findings = observed.findings.iter();
    let findings = findings
        .filter(|finding| finding.severity < Severity::Blocker)
        .cloned()
        .chain(direct_writes(observed.cluster))
        .chain(kraft_not_authoritative(wanted, relation))
        .chain(rolled_back(wanted, relation))
        .chain(lag(observed, wanted, relation))
        .chain(cluster_id_unknown(observed, wanted))
        .chain(cidr_acls(observed, projection))
        .chain(configs_without_topic(projection));
    findings.map(Notice::from).sorted().collect()
}

fn blockers<'a>(observed: &ZookeeperInput<'a>) -> impl Iterator<Item = &'a Finding> {
    let findings = observed.findings.iter();
    findings.filter(|finding| finding.severity >= Severity::Blocker)
}

/// Reports a log that ends in an open transaction or before the migration, so its state is not final.
fn unfinished_log(observed: &ZookeeperInput<'_>, wanted: &KraftInput<'_>) -> impl Iterator<Item = Finding> {
    let open = wanted.replay.open_transaction().map(|open| {
        let problem = format!(
            "the log ends inside metadata transaction {:?}, which began at offset {}; none of its records \
             have taken effect",
            open.name, open.begin_offset
        );
        Code::OpenTransaction.at(wanted.target, problem)
    });
    let image = wanted.replay.image();
    let awaits_copy = image.features.migration_state == Some(ZkMigrationState::PreMigration);
    let is_kept_in_sync =
        wanted.is_live && is_shadow(observed.cluster, image) && !image.features.is_rolling_back();
    let not_started = (awaits_copy && !is_kept_in_sync).then(|| {
        let problem = "the log is in the pre-migration state: ZooKeeper is still the source of truth, and \
                       any copy in the log may be stale";
        Code::MigrationNotStarted.at(wanted.target, problem)
    });
    open.into_iter().chain(not_started)
}

/// Reports the changes that were reverted, unless their migration was rolled back or its successor has not taken over.
fn direct_writes(cluster: &LegacyCluster) -> impl Iterator<Item = Finding> {
    let record = cluster
        .direct_writes
        .iter()
        .filter(|_| cluster.has_kraft_controller());
    record
        .flat_map(DirectWrites::findings)
        .map(|finding| finding.with_severity(Severity::Warning))
}

fn kraft_not_authoritative(wanted: &KraftInput<'_>, relation: Relation) -> Option<Finding> {
    let problem = "the log contains only a copy of the metadata";
    (relation == Relation::Shadow).then(|| Code::KraftNotAuthoritative.at(wanted.target, problem))
}

fn rolled_back(wanted: &KraftInput<'_>, relation: Relation) -> Option<Finding> {
    let features = &wanted.replay.image().features;
    let finding = |problem| Code::MigrationRolledBack.at(wanted.target, problem);
    if features.is_rolling_back() {
        let finding = finding("the log records that the cluster was rolled back to ZooKeeper");
        let impact = "the log is stale, and Apache Kafka controllers do not start from it";
        return Some(finding.with_advice(impact, "remove it"));
    }
    let is_unrecorded =
        (features.migration_state, relation) == (Some(ZkMigrationState::Migration), Relation::Copied);
    let problem = "the log records a migration in progress, but ZooKeeper has no record of it: the source \
                   predates the takeover, or the migration was rolled back";
    is_unrecorded.then(|| finding(problem))
}

/// Reports a copy of the log that is older than the ZooKeeper state.
fn lag(observed: &ZookeeperInput<'_>, wanted: &KraftInput<'_>, relation: Relation) -> Option<Finding> {
    let migration = observed.cluster.migration?;
    let written = migration.kraft_metadata_offset;
    let is_behind = relation == Relation::DualWrite && written >= wanted.end.offset.0;
    is_behind.then(|| {
        let problem = format!(
            "ZooKeeper reflects the log up to offset {written}, but the log that was read ends before \
             offset {}",
            wanted.end.offset
        );
        Code::LogBehind.at(wanted.target, problem)
    })
}

fn cluster_id_unknown(observed: &ZookeeperInput<'_>, wanted: &KraftInput<'_>) -> Option<Finding> {
    let (path, problem) = match (ids::cluster_id(observed.cluster), wanted.cluster_id) {
        (Some(_), Some(_)) => return None,
        (None, _) => ("/cluster/id", "ZooKeeper has no cluster id"),
        (_, None) => (
            wanted.target,
            "the cluster id of the log is unknown because meta.properties was not read",
        ),
    };
    Some(Code::ClusterIdUnknown.at(path, problem))
}

/// Reports migrated ACLs with a CIDR range, and the release whose decisions were compared.
fn cidr_acls(observed: &ZookeeperInput<'_>, projection: &Projection<'_>) -> Option<Finding> {
    let migrated = observed
        .cluster
        .acls
        .iter()
        .flat_map(|(pattern, acls)| acls.iter().map(move |acl| (pattern, acl)))
        .filter(|(_, acl)| acl.range().is_some())
        .filter(|(pattern, acl)| {
            projection
                .acls()
                .get(pattern)
                .is_some_and(|acls| acls.contains(acl))
        });
    let count = migrated.count();
    let state = match kraft_host_matching(projection.image) {
        HostMatching::Text => "no broker of Kafka 4.4 is registered, so ranges were treated as not matching",
        HostMatching::Ranges | HostMatching::Mixed => "ranges were treated as matching, as in Kafka 4.4",
    };
    (count > 0).then(|| {
        let acls = counted(count, "migrated ACL has", "migrated ACLs have");
        let finding = Code::CidrAcl.at("/kafka-acl", format!("{acls} a CIDR range as host; {state}"));
        let fix = "list them with `kraft-bridge preflight`, and remove those that should not take effect";
        finding
            .with_severity(Severity::Warning)
            .with_advice(Code::CidrAcl.info().impact, fix)
    })
}

/// Reports configs of nonexistent topics, which Kafka applies to the next topic with that name.
fn configs_without_topic(projection: &Projection<'_>) -> impl Iterator<Item = Finding> {
    let image = projection.image;
    let configs = image.configs.by_type(ConfigResource::Topic);
    configs
        .filter(|(topic, _)| image.topics.get(topic).is_none())
        .map(|(topic, configs)| {
            let configs = counted(configs.len(), "config", "configs");
            let problem = format!("KRaft has {configs} for a topic that does not exist");
            Code::ConfigWithoutTopic.at(format!("topic {topic}"), problem)
        })
}

/// Reports a difference that kept changing and so was never confirmed.
fn not_settled(item: &DiffItem) -> Finding {
    let difference = Difference::from(item);
    let problem = format!("the difference changed on every read and could not be confirmed: {difference}");
    Code::NotSettled.at(item.entity.path(), problem)
}

/// Reports a pass that had nothing in ZooKeeper to compare, so that it does not count as a success.
fn nothing_compared(
    observed: &ZookeeperInput<'_>,
    wanted: &KraftInput<'_>,
    kinds: &BTreeSet<Kind>,
) -> Option<Finding> {
    let compared = kinds.iter().any(|kind| {
        has_kind(observed.cluster, *kind) && (*kind != Kind::ClusterId || wanted.cluster_id.is_some())
    });
    (!compared).then(|| Code::NothingCompared.summary_at("/"))
}

/// Returns whether ZooKeeper contains any entity of this kind.
fn has_kind(cluster: &LegacyCluster, kind: Kind) -> bool {
    match kind {
        Kind::ClusterId => ids::cluster_id(cluster).is_some(),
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
