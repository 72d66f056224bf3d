//! Deletes a migrated cluster's znodes.

use anyhow::{Context, bail};
use kraft_bridge_diagnostics::{Acceptance, Blocker, BlockerCode, accept};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::online::dual_write::ZnodeInventory;
use kraft_bridge_migration::online::status::Assessment;
use kraft_bridge_migration::parity::KraftSource;
use kraft_bridge_migration::translate::ids;
use kraft_bridge_migration::zk::{ConnectOptions, ControllerSession, EnsembleClient, LiveEnsemble};
use kraft_bridge_migration::znode::ZkTransaction;
use kraft_bridge_observe::metadata::KraftMetadata;
use kraft_bridge_observe::source::{Source, SourceLocation};
use kraft_bridge_protocol::BrokerEpoch;
use kraft_bridge_protocol::text::{counted, shell_quoted};
use kraft_bridge_terminal::progress::Progress;
use kraft_bridge_terminal::{Terminal, or_dash};
use serde::Serialize;

use super::quorum::Quorum;
use super::zookeeper_sessions;
use crate::workflows::assessment;

const NO_CLUSTER: &str =
    "--from contains no Kafka znodes; check the chroot, unless an earlier cleanup has already deleted them";

/// Output of `cleanup`.
#[derive(Debug, Default, Serialize, derive_more::Display)]
#[serde(rename_all = "camelCase")]
#[display("{}", self.render(Terminal::stdout()))]
pub(crate) struct CleanupOutput {
    /// `None` if ZooKeeper has no cluster id and none can be derived.
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster_id: Option<String>,
    /// Number of Kafka's znodes that were found.
    znodes: usize,
    deleted: bool,
    /// Znodes that are kept: foreign, never migrated or unreadable.
    kept: Vec<String>,
    /// The subset of `kept` that `--delete-unmigrated` would delete.
    unmigrated: Vec<String>,
    /// Blockers and next steps for the deletion.
    #[serde(flatten)]
    pub(crate) assessment: Assessment,
}

/// Lists Kafka's znodes, and deletes them if `confirmation` is the cluster id and there are no blockers.
///
/// # Errors
///
/// Fails if ZooKeeper or the quorum cannot be accessed.
pub(crate) fn cleanup(
    source: &Source,
    quorum: &Quorum,
    delete_unmigrated: bool,
    confirmation: Option<&str>,
    accepted: &[Acceptance],
) -> anyhow::Result<CleanupOutput> {
    let (location, _) = source.locate()?;
    let SourceLocation::Live {
        cluster: ensemble, ..
    } = location
    else {
        bail!(
            "--from must be the live ensemble, not a copy; use zk://host:2181/chroot or a broker's \
             server.properties"
        );
    };
    let mut inventory = ZnodeInventory::default();
    Progress::new(&mut inventory).read_all(&mut LiveEnsemble::new((*ensemble).clone()))?;
    let cluster_id = ids::cluster_id(inventory.cluster());
    let kraft = match cluster_id.as_deref() {
        None => None,
        id => Some(KraftMetadata::from_quorum(&quorum.uri, &quorum.config()?, id)?),
    };
    let mut output = CleanupOutput {
        cluster_id,
        ..CleanupOutput::default()
    };
    let image = kraft.as_ref().map(|kraft| kraft.wanted().replay.image());
    if !delete_unmigrated {
        output.unmigrated = inventory.keep_unmigrated(image.unwrap_or(&MetadataImage::default()));
    }
    let transactions = inventory.removal();
    output.znodes = transactions.iter().map(ZkTransaction::len).sum();
    output.kept = inventory.others().map(str::to_owned).collect();
    if !transactions.is_empty() {
        output.assessment.blockers = blockers(inventory.cluster(), image, confirmation);
        if output.assessment.blockers.is_empty() {
            let mut findings = zookeeper_sessions::findings(source, &quorum.reports()?);
            accept(&mut findings, accepted);
            output.assessment.set_findings(findings);
        }
    } else if output.unmigrated.is_empty() {
        output.assessment.blockers = vec![Blocker::new(BlockerCode::NoCluster, NO_CLUSTER)];
    }
    if !transactions.is_empty() && output.assessment.blockers.is_empty() {
        if confirmation.is_some() {
            remove(*ensemble, &transactions)?
        } else {
            output.assessment.next_steps = next_steps(inventory.cluster(), !output.unmigrated.is_empty())
        }
        output.deleted = confirmation.is_some();
    }
    Ok(output)
}

/// Returns the blockers for deleting the cluster's znodes.
fn blockers(
    cluster: &LegacyCluster,
    image: Option<&MetadataImage>,
    confirmation: Option<&str>,
) -> Vec<Blocker> {
    let Some((cluster_id, image)) = ids::cluster_id(cluster).zip(image) else {
        let message = "/cluster/id is missing, so these znodes may belong to another cluster";
        return vec![Blocker::new(BlockerCode::ClusterIdMissing, message)];
    };
    // Until the migration is finalized, brokers in ZooKeeper mode are expected and must keep running.
    let in_use = unfinished(image, cluster).or_else(|| {
        let brokers: Vec<_> = cluster.running_brokers().into_iter().collect();
        Blocker::for_brokers(
            BlockerCode::BrokersInZookeeper,
            &brokers,
            "runs in ZooKeeper mode",
            "run in ZooKeeper mode",
        )
    });
    let mismatch = confirmation.filter(|given| *given != cluster_id);
    let mismatch = mismatch.map(|given| {
        let message = format!("--confirm {given} does not match the cluster id {cluster_id}");
        Blocker::new(BlockerCode::InvalidConfirmation, message)
    });
    in_use.into_iter().chain(mismatch).collect()
}

/// Returns a blocker if the migration is not known to be final.
fn unfinished(image: &MetadataImage, cluster: &LegacyCluster) -> Option<Blocker> {
    // For Kafka 4, `migrate` writes registrations for brokers that have not started yet.
    let has_been_run = image
        .brokers
        .values()
        .any(|broker| broker.broker_epoch >= BrokerEpoch(0));
    let (code, message) = match image.features.migration_state {
        _ if image.features.is_rolling_back() => (
            BlockerCode::RollbackStarted,
            "the migration was rolled back; ZooKeeper is the source of truth",
        ),
        Some(ZkMigrationState::PreMigration | ZkMigrationState::Migration) => {
            (BlockerCode::NotFinalized, "the migration is not finalized")
        }
        // Kafka 4 drops the migration state, so a migrated quorum looks like a new one with the same id.
        Some(ZkMigrationState::None) | None if !shares_topics(image, cluster) => (
            BlockerCode::NoSharedTopics,
            "the quorum has none of the topics in ZooKeeper",
        ),
        _ if !has_been_run => (
            BlockerCode::NoKraftBrokers,
            "no broker has registered with the quorum yet, and a rollback needs these znodes",
        ),
        Some(ZkMigrationState::PostMigration | ZkMigrationState::None) | None => return None,
    };
    Some(Blocker::new(code, message))
}

/// Returns true if the quorum has one of the cluster's topics. Topics had no id before Kafka 2.8.
fn shares_topics(image: &MetadataImage, cluster: &LegacyCluster) -> bool {
    cluster.topics.iter().any(|(name, legacy)| {
        let topic = image.topics.get(name);
        topic.is_some_and(|topic| legacy.id.is_none_or(|id| id == topic.id))
    })
}

fn next_steps(cluster: &LegacyCluster, has_unmigrated: bool) -> Vec<String> {
    let cluster_id = shell_quoted(&ids::cluster_id(cluster).unwrap_or_default());
    let mut next_steps = vec![
        "optionally, save a copy with `kraft-bridge step capture --from zk://HOST:PORT/CHROOT --output FILE`"
            .to_owned(),
        format!("delete the znodes with `--apply --confirm {cluster_id}`"),
    ];
    if has_unmigrated {
        let unmigrated = "review the znodes that were never migrated. If no program uses them, add --delete-unmigrated \
             now: after --apply they can only be deleted by hand";
        next_steps.insert(0, unmigrated.to_owned());
    }
    if !cluster.acls.is_empty() {
        let shared_acls = "check that no other cluster stores its ACLs here (authorizer.zookeeper.url); they would be \
             deleted too";
        next_steps.insert(0, shared_acls.to_owned());
    }
    next_steps
}

fn remove(ensemble: ConnectOptions, transactions: &[ZkTransaction]) -> anyhow::Result<()> {
    kraft_bridge_admin::runtime()?.block_on(async {
        let mut session = ControllerSession::new(EnsembleClient::open(ensemble, false).await?);
        let removed = session.remove(transactions).await;
        session.close().await;
        removed.context("some znodes were not deleted; run the command again to resume")
    })
}

impl CleanupOutput {
    fn render(&self, terminal: Terminal) -> String {
        let kept = self
            .kept
            .iter()
            .map(|path| match self.unmigrated.binary_search(path) {
                Ok(_) => ("kept (never migrated)", path.clone()),
                Err(_) => ("kept", path.clone()),
            });
        let head = [
            ("cluster", or_dash(self.cluster_id.as_ref())),
            ("Kafka znodes", self.znodes.to_string()),
        ];
        let znodes = counted(self.znodes, "znode", "znodes");
        let success = if self.deleted {
            format!("deleted {znodes}")
        } else {
            format!("{znodes} can be deleted; nothing was changed")
        };
        terminal.fields(head.into_iter().chain(kept))
            + &assessment::render(terminal, &self.assessment, &success, "no znodes were deleted")
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_diagnostics::Code;
    use kraft_bridge_metadata::image::Features;
    use kraft_bridge_metadata::records::{RegisterBrokerRecord, TopicRecord};
    use kraft_bridge_migration::legacy::Topic;
    use kraft_bridge_protocol::{NodeId, Uuid};

    use super::*;

    const ORDERS: Uuid = Uuid::from_u128(7);

    /// Returns a KRaft image and a ZooKeeper cluster that both have topic `orders`.
    fn with_orders(state: Option<ZkMigrationState>, id: Uuid) -> (MetadataImage, LegacyCluster) {
        let mut image = MetadataImage::default();
        let name = "orders".to_owned();
        let record = TopicRecord {
            name: name.clone(),
            topic_id: id,
            ..Default::default()
        };
        image.replay(record.into()).unwrap();
        register(&mut image, 17);
        image.features.migration_state = state;
        let mut cluster = LegacyCluster::default();
        let topic = Topic {
            id: Some(ORDERS),
            ..Default::default()
        };
        cluster.topics.insert(name, topic);
        (image, cluster)
    }

    /// Registers a broker with this epoch; −1 means that it has never started.
    fn register(image: &mut MetadataImage, epoch: i64) {
        let broker = RegisterBrokerRecord {
            broker_id: NodeId(1),
            broker_epoch: BrokerEpoch(epoch),
            ..Default::default()
        };
        image.replay(broker.into()).unwrap();
    }

    fn can_delete((image, cluster): &(MetadataImage, LegacyCluster)) -> bool {
        unfinished(image, cluster).is_none()
    }

    #[test]
    fn text_matches_snapshot() {
        let (image, mut cluster) = with_orders(Some(ZkMigrationState::Migration), ORDERS);
        cluster.cluster_id = Some("bXktY2x1c3Rlci1pZC0xMg".to_owned());
        let output = |deleted, assessment| CleanupOutput {
            cluster_id: cluster.cluster_id.clone(),
            znodes: 58,
            deleted,
            kept: vec!["/config/mine".to_owned(), "/consumers".to_owned()],
            unmigrated: vec!["/consumers".to_owned()],
            assessment,
        };
        let cases = [
            (
                "blocked",
                output(false, Assessment::blocked(unfinished(&image, &cluster))),
            ),
            (
                "ready",
                output(false, Assessment::steps(next_steps(&cluster, true))),
            ),
            ("deleted", output(true, Assessment::default())),
        ];
        assessment::assert_output("cleanup", &cases, CleanupOutput::render);
    }

    #[test]
    fn preview_is_ok_only_without_other_sessions() {
        for (code, expected) in [
            (Code::ZookeeperSessionsChecked, "ok: 0 znodes can be deleted"),
            (
                Code::ZookeeperSessionsNotChecked,
                "warning: 0 znodes can be deleted",
            ),
            (Code::ZookeeperInUse, "error: no znodes were deleted"),
        ] {
            let mut output = CleanupOutput::default();
            output.assessment.set_findings(vec![code.summary_at("host")]);
            let text = output.render(Terminal::PLAIN);
            assert!(text.contains(code.name()) && text.contains(expected), "{text}");
        }
    }

    #[test]
    fn cleanup_requires_a_finalized_migration() {
        for state in [
            None,
            Some(ZkMigrationState::None),
            Some(ZkMigrationState::PostMigration),
        ] {
            assert!(can_delete(&with_orders(state, ORDERS)), "{state:?}");
        }
        for state in [ZkMigrationState::PreMigration, ZkMigrationState::Migration] {
            assert!(!can_delete(&with_orders(Some(state), ORDERS)), "{state:?}");
        }
    }

    #[test]
    fn cleanup_is_blocked_until_a_broker_registers() {
        for state in [None, Some(ZkMigrationState::PostMigration)] {
            let (mut image, cluster) = with_orders(state, ORDERS);
            register(&mut image, -1);
            assert!(!can_delete(&(image, cluster)), "{state:?}");
        }
    }

    #[test]
    fn cleanup_is_blocked_for_a_new_quorum_with_the_same_id() {
        let another = Uuid::from_u128(8);
        assert!(!can_delete(&with_orders(None, another)));
        assert!(!can_delete(&(MetadataImage::default(), LegacyCluster::default())));
    }

    #[test]
    fn cleanup_is_blocked_after_rollback() {
        let (mut image, cluster) = with_orders(Some(ZkMigrationState::None), ORDERS);
        let marker = Features::rollback_record();
        image.features.levels.insert(marker.name, marker.feature_level);
        assert!(!can_delete(&(image, cluster)));
    }
}
