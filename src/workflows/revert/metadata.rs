//! Writes the committed metadata to ZooKeeper: check, back up, replace, verify.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use kraft_bridge_admin::runtime;
use kraft_bridge_config::View;
use kraft_bridge_config::keys::ZOOKEEPER_SET_ACL;
use kraft_bridge_diagnostics::{Acceptance, Code, Finding, accept};
use kraft_bridge_files::atomic_file;
use kraft_bridge_metadata::image::Replay;
use kraft_bridge_migration::capture::file::{CaptureFileWriter, SecretsMode};
use kraft_bridge_migration::capture::{Capture, CaptureFile};
use kraft_bridge_migration::config::{ZkBrokerConfig, ZookeeperClient};
use kraft_bridge_migration::diff::Relation;
use kraft_bridge_migration::online::dual_write::ZnodeInventory;
use kraft_bridge_migration::online::rollback_preview::ZooKeeper;
use kraft_bridge_migration::parity::{self, CompareOptions, KraftInput, ParityCheck, Verdict};
use kraft_bridge_migration::revert::{Revert, ZkRelease, is_being_written, restore_tree};
use kraft_bridge_migration::zk::{
    ConnectOptions, ControllerSession, EnsembleClient, LiveEnsemble, WriteError,
};
use kraft_bridge_network::clock::wall;
use kraft_bridge_network::random_bytes;
use kraft_bridge_node::offline::problems;
use kraft_bridge_node::revert::CommittedMetadata;
use kraft_bridge_observe::default_compare_options;
use kraft_bridge_observe::source::{Source, SourceLocation};
use kraft_bridge_terminal::progress::Progress;

use super::last_election::LastElection;
use super::output::{MetadataOutput, TreeSummary};

/// The inputs of [`revert_metadata`].
#[derive(Clone, Debug)]
pub(crate) struct MetadataRevert {
    /// The directory with the controllers' exports.
    pub(crate) exports: PathBuf,
    /// The ZooKeeper-mode configuration of every broker. The first one names the ensemble.
    pub(crate) old_configs: Vec<PathBuf>,
    pub(crate) zookeeper_jaas: Option<PathBuf>,
    pub(crate) release: ZkRelease,
    pub(crate) accepted: Vec<Acceptance>,
    /// The capture of the chroot before the revert.
    pub(crate) backup: PathBuf,
    pub(crate) mode: Mode,
    /// The brokers' files and network.
    pub(crate) view: View,
    pub(crate) client: ZookeeperClient,
}

/// The effect of [`revert_metadata`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Mode {
    /// Only check.
    DryRun,
    /// Write the new tree.
    Apply,
    /// Restore the backup.
    Undo,
}

/// Checks the revert of the metadata, and performs or undoes it unless there are blockers. Can be repeated after
/// any failure.
///
/// # Errors
///
/// Fails if an input or ZooKeeper cannot be read, if a write fails, or if the new tree does not match.
pub(crate) fn revert_metadata(options: &MetadataRevert) -> anyhow::Result<MetadataOutput> {
    let metadata = CommittedMetadata::load(&options.exports)?;
    let brokers = options
        .old_configs
        .iter()
        .map(|path| ZkBrokerConfig::load(path, &options.view));
    let brokers = brokers.collect::<Result<Vec<_>, _>>()?;
    let revert = Revert {
        image: metadata.image(),
        cluster_id: &metadata.cluster_id,
        release: options.release,
        brokers: &brokers,
    };
    let chroot = Chroot::read(
        brokers.first().context("no old configuration file was given")?,
        options,
        &metadata,
    )?;
    let (wanted, mut findings) = revert.restrict()?;
    match options.mode {
        Mode::DryRun => {}
        Mode::Apply => metadata.require_stopped()?,
        Mode::Undo => findings.clear(),
    }
    let has_written = options.backup.exists() || is_being_written(chroot.inventory.cluster());
    if options.mode != Mode::Undo || has_written {
        findings.extend(revert.check_chroot(&chroot.inventory));
        findings.extend(chroot.later_election.clone());
        findings.extend(chroot.missing_identity());
    }
    accept(&mut findings, &options.accepted);
    let summary = TreeSummary::new(
        &metadata,
        wanted.image(),
        options,
        chroot.uri(),
        &chroot.inventory,
    );
    let mut output = MetadataOutput::new(options.mode, summary, findings);
    match options.mode {
        Mode::Apply if output.is_clear() => {
            metadata.remove_receipt()?;
            output.verified = Some(chroot.replace(&revert, &wanted, &metadata, &options.backup)?);
            metadata.write_receipt(options.release)?;
        }
        Mode::Undo if output.is_clear() && has_written => {
            metadata.remove_receipt()?;
            chroot.restore(&metadata.cluster_id, &options.backup)?;
            output.is_restored = true;
        }
        _ => {}
    }
    Ok(output)
}

/// The brokers' chroot, as it was when the command started.
struct Chroot {
    source: Source,
    connection: ConnectOptions,
    sets_acls: bool,
    /// Empty if the chroot does not exist.
    inventory: ZnodeInventory,
    later_election: Option<Finding>,
}

impl Chroot {
    fn read(
        broker: &ZkBrokerConfig,
        options: &MetadataRevert,
        metadata: &CommittedMetadata,
    ) -> anyhow::Result<Chroot> {
        let source = Source {
            zookeeper_jaas: options.zookeeper_jaas.clone(),
            client: options.client.clone(),
            ..Source::new(broker.path.to_string_lossy(), &options.view)
        };
        let SourceLocation::Live { cluster, .. } = source.locate()?.0 else {
            anyhow::bail!("{} is not a broker's configuration file", broker.path.display());
        };
        let (mut ensemble, mut znodes) = (LiveEnsemble::new((*cluster).clone()), LastElection::default());
        if ensemble.has_chroot()? {
            Progress::new(&mut znodes).read_all(&mut ensemble)?;
        }
        Ok(Chroot {
            source,
            connection: *cluster,
            sets_acls: broker.properties.flag(ZOOKEEPER_SET_ACL)?,
            later_election: znodes.check(metadata.last_record_time),
            inventory: znodes.inventory,
        })
    }

    fn uri(&self) -> String {
        format!("zk://{}{}", self.connection.servers, self.connection.chroot)
    }

    fn missing_identity(&self) -> Option<Finding> {
        let has_certificate = self
            .connection
            .tls
            .as_ref()
            .is_some_and(|tls| tls.identity.is_some());
        (self.sets_acls && self.connection.credentials.is_none() && !has_certificate).then(|| {
            let problem = "the new znodes need an owner, but no ZooKeeper credentials were given";
            let finding =
                Code::RevertOldConfig.at(format!("{}: {ZOOKEEPER_SET_ACL}", self.source.from), problem);
            finding.with_advice(
                "ZooKeeper would reject the writes",
                "pass the brokers' JAAS file to --zookeeper-jaas",
            )
        })
    }

    /// Returns the number of entities that were verified.
    fn replace(
        &self,
        revert: &Revert<'_>,
        wanted: &Replay,
        metadata: &CommittedMetadata,
        backup: &Path,
    ) -> anyhow::Result<u64> {
        runtime()?.block_on(EnsembleClient::create_chroot(
            self.connection.clone(),
            self.sets_acls,
        ))?;
        // The backup of an earlier run is kept if the tree is that run's work.
        let is_repeated = backup.exists()
            && (is_being_written(self.inventory.cluster())
                || self.compare(revert, wanted, metadata)?.summary.verdict == Verdict::Equal);
        if !is_repeated {
            self.back_up(backup)?;
        }
        let inputs = (wall(), random_bytes()?);
        self.write(async |session| {
            revert
                .write_tree(session, &self.inventory, wanted.image(), inputs)
                .await
        })?;
        let check = self.compare(revert, wanted, metadata)?;
        ensure!(
            check.summary.verdict == Verdict::Equal,
            "{}: the new tree does not match the metadata log: {}; brokers cannot use it. Stop any client that \
             writes to it and run the command again, or run it with --undo",
            self.uri(),
            problems(&check).join("; ")
        );
        self.write(async |session| Revert::release(session).await)?;
        Ok(check.entities)
    }

    fn back_up(&self, backup: &Path) -> anyhow::Result<()> {
        set_aside(backup)?;
        let mut writer = CaptureFileWriter::create(backup, SecretsMode::Included)?;
        let summary = Progress::new(&mut writer).read_all(&mut LiveEnsemble::new(self.connection.clone()))?;
        Ok(writer.finish(&summary)?)
    }

    /// Compares the live tree with the metadata as `verify` does during dual write, when no lag is expected.
    fn compare(
        &self,
        revert: &Revert<'_>,
        wanted: &Replay,
        metadata: &CommittedMetadata,
    ) -> anyhow::Result<ParityCheck> {
        let kraft = KraftInput {
            replay: wanted,
            target: &metadata.path.to_string_lossy(),
            cluster_id: Some(&metadata.cluster_id),
            end: metadata.end,
            is_live: false,
        };
        let options = CompareOptions {
            relation: Some(Relation::DualWrite),
            ..default_compare_options()?
        };
        let source = Source {
            password_encoder: revert.password_encoder(),
            ..self.source.clone()
        };
        let mut tree = source.read()?;
        if !revert.release.has_topic_ids() {
            // The ids were omitted on purpose.
            for (name, topic) in &mut tree.cluster.topics {
                topic.id = topic.id.or(wanted.image().topics.get(name).map(|topic| topic.id));
            }
        }
        Ok(parity::check(tree.observed(), kraft, &options))
    }

    fn restore(&self, cluster_id: &str, backup: &Path) -> anyhow::Result<()> {
        let mut saved = ZooKeeper::default();
        let mut file = CaptureFile::open(backup, None).context("pass the --backup that --apply wrote")?;
        let chroot = file.read(&mut saved)?.chroot;
        ensure!(
            chroot == self.connection.chroot,
            "{} is a backup of {chroot}, not of {}; pass the --old-config and --backup that --apply used",
            backup.display(),
            self.connection.chroot
        );
        let now = wall();
        self.write(async |session| restore_tree(session, cluster_id, &self.inventory, &saved, now).await)?;
        set_aside(backup)
    }

    fn write(
        &self,
        work: impl AsyncFnOnce(&mut ControllerSession<EnsembleClient>) -> Result<(), WriteError>,
    ) -> anyhow::Result<()> {
        runtime()?.block_on(async {
            let client = EnsembleClient::open_for_revert(self.connection.clone(), self.sets_acls).await?;
            let mut session = ControllerSession::new(client);
            let result = work(&mut session).await;
            session.close().await;
            result.with_context(|| {
                format!(
                    "{} was not written completely; run the command again, or run it with --undo",
                    self.uri()
                )
            })
        })
    }
}

/// Renames a backup that is no longer the current one to `NAME.1`, `NAME.2` and so on.
fn set_aside(backup: &Path) -> anyhow::Result<()> {
    if backup.exists() {
        let mut names = (1_u32..).map(|number| atomic_file::sibling(backup, &format!(".{number}")));
        atomic_file::rename(
            backup,
            &names.find(|name| !name.exists()).context("too many backups")?,
        )?;
    }
    Ok(())
}
