//! `kraft-bridge cleanup`

use std::fmt;

use anyhow::{Context, bail};
use clap::Args;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::online::dual_write::Inventory;
use kraft_bridge_migration::online::status::write_way;
use kraft_bridge_migration::parity::KraftSource;
use kraft_bridge_migration::zk::{ConnectOptions, ControllerSession, EnsembleClient, LiveEnsemble};
use kraft_bridge_migration::znode::Unit;
use kraft_bridge_protocol::BrokerEpoch;
use kraft_bridge_protocol::text::Visible;
use serde::Serialize;

use super::Outcome;
use super::quorum::QuorumArgs;
use super::source::{Place, SourceArgs};
use crate::output::Output;
use crate::output::progress::Progress;
use crate::verify::{Kraft, Source};

const NO_CLUSTER: &str = "--from contains no znode of Kafka; check the chroot, unless an earlier cleanup has already deleted the cluster";

/// Show what a migrated cluster has left in ZooKeeper, and delete it for good.
///
/// Only znodes that Kafka makes are deleted: what other programs keep beside them stays, and is listed. So does what was never
/// migrated, such as the offsets under /consumers. Refused while the quorum has
/// not got the cluster for good, before any broker has run in KRaft mode, and while one runs in ZooKeeper mode. ACLs that the
/// authorizer keeps in an ensemble of its own stay.
///
/// Exit status 0: they are, or could be, deleted; 1: something stands in the way, which is listed; 2: one of the sides could not be
/// read or written.
#[derive(Debug, Args)]
pub(crate) struct Cleanup {
    #[command(flatten)]
    quorum: QuorumArgs,
    #[command(flatten)]
    source: SourceArgs,
    /// Do it; otherwise nothing is changed.
    #[arg(long, requires = "confirm")]
    apply: bool,
    /// Also delete Kafka's znodes that were never migrated: offsets under /consumers, znodes that the migration skipped, and
    /// znodes that a tool wrote afterwards.
    #[arg(long)]
    delete_unmigrated: bool,
    /// The cluster's id.
    #[arg(
        long,
        value_name = "CLUSTER_ID",
        requires = "apply",
        allow_hyphen_values = true
    )]
    confirm: Option<String>,
}

/// The answer.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Answer {
    /// Absent if ZooKeeper holds no cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster_id: Option<String>,
    /// Number of Kafka's znodes that were found.
    znodes: usize,
    deleted: bool,
    /// Those that stay: of other programs, never migrated, or that could not be read.
    others: Vec<String>,
    /// The subset of `others` that `--delete-unmigrated` would delete.
    unmigrated: Vec<String>,
    /// What has to be done first.
    obstacles: Vec<String>,
    /// What to do then, in this order.
    next: Vec<String>,
}

impl Cleanup {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let (
            Place::Live {
                cluster: ensemble, ..
            },
            _,
        ) = self.source.locate()?
        else {
            bail!(
                "--from is a copy: name the ensemble itself (zk://host:2181/chroot, or a broker's server.properties)"
            );
        };
        let mut inventory = Inventory::default();
        Progress::reading(&mut inventory).follow(&mut LiveEnsemble::new((*ensemble).clone()))?;
        let mut answer = Answer {
            cluster_id: inventory.cluster().cluster_id.clone(),
            ..Answer::default()
        };
        let kraft = answer
            .cluster_id
            .as_deref()
            .map(|id| self.open_quorum(id))
            .transpose()?;
        let image = kraft.as_ref().map(|kraft| kraft.wanted().replay.image());
        if !self.delete_unmigrated {
            answer.unmigrated = inventory.keep_unmigrated(image.unwrap_or(&MetadataImage::default()));
        }
        let units = inventory.removal();
        answer.znodes = units.iter().map(Unit::len).sum();
        answer.others = inventory.others().map(str::to_owned).collect();
        if !units.is_empty() {
            answer.obstacles = self.obstacles(inventory.cluster(), image);
        } else if answer.unmigrated.is_empty() {
            answer.obstacles.push(NO_CLUSTER.to_owned());
        }
        if !units.is_empty() && answer.obstacles.is_empty() {
            match self.apply {
                true => remove(*ensemble, &units)?,
                false => answer.next = next(inventory.cluster(), !answer.unmigrated.is_empty()),
            }
            answer.deleted = self.apply;
        }
        out.answer(&answer)?;
        Ok(Outcome::of(&answer.obstacles))
    }

    fn open_quorum(&self, cluster_id: &str) -> anyhow::Result<Kraft> {
        let config = self.quorum.config()?;
        let log = Source::quorum(&self.quorum.quorum, &config, Some(cluster_id))?;
        Ok(Kraft::open(log, Some(cluster_id))?)
    }

    /// Returns the blockers for deleting the cluster's znodes.
    fn obstacles(&self, cluster: &LegacyCluster, image: Option<&MetadataImage>) -> Vec<String> {
        let Some((cluster_id, image)) = cluster.cluster_id.as_deref().zip(image) else {
            let unknown = "/cluster/id is missing, so these znodes may belong to another cluster; check the chroot. If an \
                 earlier cleanup kept them, delete them with `deleteall` in zookeeper-shell.sh";
            return vec![unknown.to_owned()];
        };
        let unfinished = unfinished(image, cluster);
        let brokers: Vec<String> = cluster
            .running_brokers()
            .iter()
            .map(ToString::to_string)
            .collect();
        // Before the migration has ended, brokers in ZooKeeper mode are expected and must keep running.
        let running = (unfinished.is_none() && !brokers.is_empty())
            .then(|| format!("brokers {} run in ZooKeeper mode: stop them", brokers.join(", ")));
        let wrong = self.confirm.as_deref().filter(|word| *word != cluster_id);
        let wrong = wrong.map(|word| format!("--confirm {word}: the cluster's id is {cluster_id}"));
        unfinished.into_iter().chain(running).chain(wrong).collect()
    }
}

/// Why the quorum has not got the cluster for good.
fn unfinished(image: &MetadataImage, cluster: &LegacyCluster) -> Option<String> {
    // What `migrate` writes for Kafka 4 names brokers that have never registered.
    let has_been_run = image
        .brokers
        .values()
        .any(|broker| broker.broker_epoch >= BrokerEpoch(0));
    let why = match image.features.migration_state {
        _ if image.features.goes_back() => "the cluster was given back to ZooKeeper, and lives there",
        Some(MigrationState::PreMigration | MigrationState::Migration) => {
            "the migration has not ended: see `kraft-bridge finalize`"
        }
        // Kafka 4 forgets that a cluster came from ZooKeeper, and a new quorum of the same id knows nothing of one.
        Some(MigrationState::None) | None if !shares_topics(image, cluster) => {
            "the quorum has none of the topics that ZooKeeper tells of: was the cluster ever migrated into it? If so, delete the \
             znodes by hand"
        }
        _ if !has_been_run => {
            "no broker has registered with the quorum yet, and these znodes are the way back: start the brokers in KRaft mode first"
        }
        Some(MigrationState::PostMigration | MigrationState::None) | None => return None,
    };
    Some(why.to_owned())
}

/// Whether the quorum has a topic of the cluster. Those of Kafka before 2.8 had no id.
fn shares_topics(image: &MetadataImage, cluster: &LegacyCluster) -> bool {
    cluster.topics.iter().any(|(name, legacy)| {
        let topic = image.topics.get(name);
        topic.is_some_and(|topic| legacy.id.is_none_or(|id| id == topic.id))
    })
}

fn next(cluster: &LegacyCluster, has_unmigrated: bool) -> Vec<String> {
    let cluster_id = cluster.cluster_id.as_deref().unwrap_or_default();
    let mut next = vec![
        "keep a copy, if you may ever want to look something up: `kraft-bridge capture`".to_owned(),
        format!("delete them with --apply --confirm {cluster_id}"),
    ];
    if has_unmigrated {
        let unmigrated = "review the znodes that were never migrated. If no program uses them, add --delete-unmigrated now: \
             after --apply they can only be deleted by hand";
        next.insert(0, unmigrated.to_owned());
    }
    if !cluster.acls.is_empty() {
        let others =
            "make sure that no other cluster keeps its ACLs here (authorizer.zookeeper.url): they go as well";
        next.insert(0, others.to_owned());
    }
    next
}

fn remove(ensemble: ConnectOptions, units: &[Unit]) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("no thread can be started")?;
    runtime.block_on(async {
        let mut session = ControllerSession::new(EnsembleClient::open(ensemble, false).await?);
        let removed = session.remove(units).await;
        session.close().await;
        removed.context("not everything is deleted: run the command again, and it goes on")
    })
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let deleted = if self.deleted { ", deleted" } else { "" };
        writeln!(
            f,
            "{:<27}{}",
            "cluster",
            self.cluster_id.as_deref().unwrap_or("-")
        )?;
        writeln!(f, "{:<27}{}{deleted}", "znodes of Kafka", self.znodes)?;
        for other in &self.others {
            let label = match self.unmigrated.binary_search(other) {
                Ok(_) => "stays (never migrated)",
                Err(_) => "stays",
            };
            writeln!(f, "{label:<27}{}", Visible(other))?;
        }
        write_way(f, &self.obstacles, &self.next)
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::image::Features;
    use kraft_bridge_metadata::records::{RegisterBrokerRecord, TopicRecord};
    use kraft_bridge_migration::legacy::Topic;
    use kraft_bridge_protocol::{NodeId, Uuid};

    use super::*;

    const ORDERS: Uuid = Uuid::from_u128(7);

    /// The quorum, and what ZooKeeper tells of it.
    fn with_orders(state: Option<MigrationState>, id: Uuid) -> (MetadataImage, LegacyCluster) {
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

    /// A broker that has registered in this epoch; in −1 if it never has.
    fn register(image: &mut MetadataImage, epoch: i64) {
        let broker = RegisterBrokerRecord {
            broker_id: NodeId(1),
            broker_epoch: BrokerEpoch(epoch),
            ..Default::default()
        };
        image.replay(broker.into()).unwrap();
    }

    fn may_go((image, cluster): &(MetadataImage, LegacyCluster)) -> bool {
        unfinished(image, cluster).is_none()
    }

    #[test]
    fn znodes_can_go_once_the_quorum_has_the_cluster_for_good() {
        for state in [
            None,
            Some(MigrationState::None),
            Some(MigrationState::PostMigration),
        ] {
            assert!(may_go(&with_orders(state, ORDERS)), "{state:?}");
        }
        for state in [MigrationState::PreMigration, MigrationState::Migration] {
            assert!(!may_go(&with_orders(Some(state), ORDERS)), "{state:?}");
        }
    }

    #[test]
    fn a_cluster_that_no_broker_has_run_yet_may_go_back_to_its_znodes() {
        for state in [None, Some(MigrationState::PostMigration)] {
            let (mut image, cluster) = with_orders(state, ORDERS);
            register(&mut image, -1);
            assert!(!may_go(&(image, cluster)), "{state:?}");
        }
    }

    #[test]
    fn a_new_quorum_of_the_same_id_has_not_got_the_cluster() {
        let another = Uuid::from_u128(8);
        assert!(!may_go(&with_orders(None, another)));
        assert!(!may_go(&(MetadataImage::default(), LegacyCluster::default())));
    }

    #[test]
    fn a_cluster_that_has_gone_back_needs_its_znodes() {
        let (mut image, cluster) = with_orders(Some(MigrationState::None), ORDERS);
        let mark = Features::going_back();
        image.features.levels.insert(mark.name, mark.feature_level);
        assert!(!may_go(&(image, cluster)));
    }
}
