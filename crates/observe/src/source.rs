//! `--from`: the five kinds of source, and how they are read into the legacy model.
//!
//! ```text
//! zk://host:2181/chroot          a live ensemble
//! server.properties, kafka.env   the live ensemble that a ZooKeeper-mode broker uses
//! a directory                    ZooKeeper's data directory
//! a ZooKeeper snapshot file      that snapshot, without transaction logs; it may be alone in a directory
//! a file created by `capture`    a capture
//! ```
//!
//! The rest of the program treats them all alike.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use kraft_bridge_config::environment::is_environment_file;
use kraft_bridge_config::{View, zookeeper_credentials};
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_migration::capture::{
    Capture, CaptureFile, CaptureSummary, DataDir, SnapshotFile, WithAclStore,
};
use kraft_bridge_migration::config::{ZkBrokerConfig, ZookeeperClient, encoder_secrets};
use kraft_bridge_migration::legacy::password_encoder::PasswordEncoder;
use kraft_bridge_migration::legacy::{Decoder, LegacyCluster};
use kraft_bridge_migration::parity::ZookeeperInput;
use kraft_bridge_migration::preflight::{Preflight, PreflightReport};
use kraft_bridge_migration::translate::target::Target;
use kraft_bridge_migration::zk::{ConnectOptions, EnsembleUri, JUTE_MAXBUFFER, LiveEnsemble, SCHEME};
use kraft_bridge_migration::znode::piped;
use kraft_bridge_plan::Plan;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_terminal::progress::Progress;

use crate::report_time;

/// The source of a ZooKeeper-mode cluster. Each field but the last two is the command-line option of the same name.
#[derive(Clone, Debug)]
pub struct Source {
    /// `zk://host:2181/chroot`, or the path of a broker's `*.properties` file, a ZooKeeper data directory, a
    /// ZooKeeper snapshot or a capture.
    pub from: String,
    /// A ZooKeeper-mode broker's configuration file, unless `from` is one.
    pub old_config: Option<PathBuf>,
    /// JAAS file whose `Client` section authenticates to ZooKeeper.
    pub zookeeper_jaas: Option<PathBuf>,
    /// Read rate for a live ensemble; `None` for no limit.
    pub znodes_per_second: Option<u32>,
    /// The ensemble's `jute.maxbuffer`, in bytes.
    pub jute_maxbuffer: usize,
    /// File whose first line is the passphrase of an encrypted capture.
    pub passphrase_file: Option<PathBuf>,
    /// Kafka's chroot inside a data directory.
    pub chroot: Option<String>,
    /// The ZooKeeper server's `dataLogDir`, if it is separate from the data directory.
    pub zookeeper_log_dir: Option<PathBuf>,
    /// The secrets of all brokers; `None` for those in the old broker's file.
    pub password_encoder: Option<PasswordEncoder>,
    /// The files and the network of the cluster, including its controllers.
    pub view: View,
    /// The settings that replace those in the broker's file for the connection to a live ensemble.
    pub client: ZookeeperClient,
}

/// A source that has been fully read and decoded.
pub struct CapturedCluster {
    /// The cluster, with the passwords in broker configs decrypted.
    pub cluster: LegacyCluster,
    /// Problems found in its znodes.
    pub findings: Vec<Finding>,
    /// Summary of the read.
    pub summary: CaptureSummary,
    /// Modification time of Kafka's most recently written znode.
    pub last_modified: Timestamp,
    /// The old broker's configuration, if one was given.
    pub legacy_broker: Option<ZkBrokerConfig>,
}

impl CapturedCluster {
    /// Returns the ZooKeeper side of a parity comparison.
    pub fn observed(&self) -> ZookeeperInput<'_> {
        ZookeeperInput {
            cluster: &self.cluster,
            findings: &self.findings,
            summary: &self.summary,
            last_modified: self.last_modified,
        }
    }
}

impl Source {
    /// Creates a source with the default settings. Nothing is read yet.
    pub fn new(from: impl Into<String>, view: &View) -> Source {
        Source {
            from: from.into(),
            old_config: None,
            zookeeper_jaas: None,
            znodes_per_second: None,
            jute_maxbuffer: JUTE_MAXBUFFER,
            passphrase_file: None,
            chroot: None,
            zookeeper_log_dir: None,
            password_encoder: None,
            view: view.clone(),
            client: ZookeeperClient::default(),
        }
    }

    /// Returns the live ensemble of a plan's cluster.
    pub fn for_plan(plan: &Plan) -> Source {
        Source {
            zookeeper_jaas: plan.existing_zookeeper_jaas(),
            password_encoder: encoder_secrets::encoder(&plan.encoder_secrets()),
            client: plan.zookeeper_client(),
            ..Source::new(plan.old_config().to_string_lossy(), &plan.view)
        }
    }

    /// Returns another source of a plan's cluster, such as a capture, with the settings of the plan's brokers.
    pub fn for_plan_from(plan: &Plan, from: impl Into<String>) -> Source {
        Source {
            from: from.into(),
            old_config: Some(plan.old_config()),
            ..Source::for_plan(plan)
        }
    }

    /// Returns the capture of an offline migration. If it was lost, returns ZooKeeper, which no node has written since.
    pub fn captured(plan: &Plan) -> Source {
        if !plan.capture().exists() {
            return Source::for_plan(plan);
        }
        Source::for_plan_from(plan, plan.capture().to_string_lossy())
    }

    /// Reads and decodes the whole source.
    ///
    /// # Errors
    ///
    /// Fails if the source cannot be opened or fully read.
    pub fn read(&self) -> anyhow::Result<CapturedCluster> {
        let legacy_broker = self.legacy_broker()?;
        let mut capture = self.open_with(legacy_broker.as_ref())?;
        let mut decoder = decoder(legacy_broker.as_ref());
        let summary = piped(&mut decoder, |sink| {
            Progress::new(sink).read_all(capture.as_mut())
        })?;
        let last_modified = Timestamp(decoder.last_modified());
        let (cluster, mut findings) = decoder.finish();
        findings.extend(summary.staleness(last_modified, report_time()?));
        Ok(CapturedCluster {
            cluster,
            findings,
            summary,
            last_modified,
            legacy_broker,
        })
    }

    /// Opens the source.
    ///
    /// # Errors
    ///
    /// Fails if the source is not recognized or cannot be opened.
    pub fn open(&self) -> anyhow::Result<Box<dyn Capture>> {
        self.open_with(self.legacy_broker()?.as_ref())
    }

    fn open_with(&self, legacy_broker: Option<&ZkBrokerConfig>) -> anyhow::Result<Box<dyn Capture>> {
        Ok(match self.location(legacy_broker)? {
            SourceLocation::Files(capture) => capture,
            SourceLocation::Live { cluster, acls: None } => Box::new(LiveEnsemble::new(*cluster)),
            // The authorizer stores its ACLs in a separate ensemble.
            SourceLocation::Live {
                cluster,
                acls: Some(acls),
            } => Box::new(WithAclStore::new(
                Box::new(LiveEnsemble::new(*cluster)),
                Box::new(LiveEnsemble::new(*acls)),
            )),
        })
    }

    /// Returns the source's location and the old broker's configuration, if any.
    ///
    /// # Errors
    ///
    /// See [`Source::open`].
    pub fn locate(&self) -> anyhow::Result<(SourceLocation, Option<ZkBrokerConfig>)> {
        let legacy_broker = self.legacy_broker()?;
        Ok((self.location(legacy_broker.as_ref())?, legacy_broker))
    }

    fn location(&self, legacy_broker: Option<&ZkBrokerConfig>) -> anyhow::Result<SourceLocation> {
        let path = Path::new(&self.from);
        let chroot = self
            .chroot
            .as_deref()
            .or(legacy_broker.map(ZkBrokerConfig::chroot));
        Ok(match self.kind()? {
            SourceKind::Ensemble(uri) => match legacy_broker {
                Some(broker) => {
                    let (mut cluster, acls) = broker.connections()?;
                    (cluster.servers, cluster.chroot) = (uri.servers, uri.chroot);
                    self.live(cluster, acls)?
                }
                None => self.live(ConnectOptions::plain(uri, self.view.route.clone()), None)?,
            },
            SourceKind::BrokerConfig => {
                let broker =
                    legacy_broker.context("the broker configuration given as --from was not loaded")?;
                let (cluster, acls) = broker.connections()?;
                self.live(cluster, acls)?
            }
            SourceKind::DataDirectory => {
                let log_dir = self.zookeeper_log_dir.as_deref();
                SourceLocation::Files(Box::new(DataDir::open(path, log_dir, chroot)?))
            }
            SourceKind::SnapshotFile(_) if self.zookeeper_log_dir.is_some() => {
                bail!(
                    "--from {} is a single snapshot, which is read without transaction logs; to use \
                     --zookeeper-log-dir, pass the snapshot's directory",
                    self.from
                )
            }
            SourceKind::SnapshotFile(file) => {
                SourceLocation::Files(Box::new(SnapshotFile::new(&file, chroot)))
            }
            SourceKind::CaptureFile => {
                let passphrase = self.passphrase_file.as_deref().map(passphrase).transpose()?;
                SourceLocation::Files(Box::new(CaptureFile::open(path, passphrase.as_deref())?))
            }
        })
    }

    /// Returns true if the source is a ZooKeeper data directory, which a running server may still write to.
    ///
    /// # Errors
    ///
    /// Fails if the source is unreadable or not recognized.
    pub fn is_data_directory(&self) -> anyhow::Result<bool> {
        Ok(matches!(self.kind()?, SourceKind::DataDirectory))
    }

    fn kind(&self) -> anyhow::Result<SourceKind> {
        if self.from.starts_with(SCHEME) {
            return Ok(SourceKind::Ensemble(self.from.parse()?));
        }
        let path = Path::new(&self.from);
        if path.is_dir() {
            let snapshot = SnapshotFile::alone_in(path).filter(|_| self.zookeeper_log_dir.is_none());
            return Ok(snapshot.map_or(SourceKind::DataDirectory, SourceKind::SnapshotFile));
        }
        std::fs::metadata(path).with_context(|| {
            format!(
                "--from {} is neither a zk://host:2181/chroot URI nor a readable path",
                self.from
            )
        })?;
        if CaptureFile::is_capture(path)? {
            return Ok(SourceKind::CaptureFile);
        }
        if SnapshotFile::is_snapshot(path) {
            return Ok(SourceKind::SnapshotFile(path.to_owned()));
        }
        let is_properties = path
            .extension()
            .is_some_and(|extension| extension == "properties");
        if is_properties || is_environment_file(&std::fs::read(path)?) {
            return Ok(SourceKind::BrokerConfig);
        }
        bail!(
            "--from {}: unrecognized source; expected zk://host1:2181,host2:2181/chroot, a broker's \
             *.properties file, a ZooKeeper data directory or snapshot, or a file created by `kraft-bridge \
             capture`",
            self.from
        )
    }

    /// Returns the location of a live ensemble, and of the authorizer's if that is separate.
    fn live(&self, options: ConnectOptions, acls: Option<ConnectOptions>) -> anyhow::Result<SourceLocation> {
        Ok(SourceLocation::Live {
            cluster: Box::new(self.apply_flags(options)?),
            acls: acls
                .map(|acls| self.apply_flags(acls).map(Box::new))
                .transpose()?,
        })
    }

    fn apply_flags(&self, mut options: ConnectOptions) -> anyhow::Result<ConnectOptions> {
        if let Some(file) = &self.zookeeper_jaas {
            options.credentials = Some(zookeeper_credentials(file, &self.view)?);
        }
        options.znodes_per_second = self.znodes_per_second;
        options.jute_maxbuffer = self.jute_maxbuffer;
        Ok(options)
    }

    /// Loads the old broker's configuration from `--from` or `--old-config`; `None` if neither is one.
    ///
    /// # Errors
    ///
    /// Fails if that file is unreadable or invalid, or if both options name one.
    pub fn legacy_broker(&self) -> anyhow::Result<Option<ZkBrokerConfig>> {
        let file = match (&self.old_config, self.kind()?) {
            (Some(_), SourceKind::BrokerConfig) => {
                bail!(
                    "--from {} is already a broker configuration file; omit --old-config",
                    self.from
                )
            }
            (Some(file), _) => file.as_path(),
            (None, SourceKind::BrokerConfig) => Path::new(&self.from),
            (None, _) => return Ok(None),
        };
        let mut broker = ZkBrokerConfig::load(file, &self.view)?.with_client(&self.client);
        broker.password_encoder = self.password_encoder.clone().or(broker.password_encoder);
        Ok(Some(broker))
    }
}

/// Location of a source.
pub enum SourceLocation {
    /// A live ensemble.
    Live {
        /// The cluster's ensemble.
        cluster: Box<ConnectOptions>,
        /// The authorizer's ensemble, if ACLs are stored separately.
        acls: Option<Box<ConnectOptions>>,
    },
    /// A data directory, snapshot or capture file.
    Files(Box<dyn Capture>),
}

/// Kind of a source.
enum SourceKind {
    /// `zk://…`
    Ensemble(EnsembleUri),
    /// A broker's `server.properties`, which names the ensemble.
    BrokerConfig,
    /// ZooKeeper's `dataDir`.
    DataDirectory,
    /// One ZooKeeper snapshot, without transaction logs.
    SnapshotFile(PathBuf),
    /// A file created by `capture`.
    CaptureFile,
}

/// Returns a decoder with the old broker's password encoder secret and `delete.topic.enable`, if known.
pub fn decoder(broker: Option<&ZkBrokerConfig>) -> Decoder {
    Decoder::new()
        .with_password_encoder(broker.and_then(|broker| broker.password_encoder.clone()))
        .with_delete_topic_enable(
            broker
                .map(|broker| broker.delete_topic_enable)
                .unwrap_or_default(),
        )
}

/// Reads a passphrase from the first line of a file.
///
/// # Errors
///
/// Fails if the file cannot be read or its first line is empty.
pub fn passphrase(path: &Path) -> anyhow::Result<String> {
    let text = std::fs::read_to_string(path)
        .with_context(|| format!("cannot read the passphrase from {}", path.display()))?;
    match text.lines().next() {
        Some(line) if !line.is_empty() => Ok(line.to_owned()),
        _ => bail!(
            "{}: the first line is empty; it must contain the passphrase",
            path.display()
        ),
    }
}

impl CapturedCluster {
    /// Runs the preflight checks for `target`.
    pub fn preflight(&self, target: &Target) -> PreflightReport {
        let broker = self.legacy_broker.as_ref();
        let broker = broker.map(|broker| broker.facts(&self.summary));
        let check = Preflight {
            cluster: &self.cluster,
            summary: &self.summary,
            findings: &self.findings,
            target,
            broker: broker.as_ref(),
            last_modified: self.last_modified,
        };
        check.report()
    }
}

/// Formats a capture summary as one line.
pub fn summary_text(summary: &CaptureSummary) -> String {
    let (source, chroot) = (&summary.source, &summary.chroot);
    let (first_zxid, last_zxid) = (summary.first_zxid, summary.last_zxid);
    let znodes = counted(summary.znodes, "znode", "znodes");
    let bytes = counted(summary.data_bytes, "byte", "bytes");
    let consistency = if summary.consistent_cut {
        format!("consistent as of zxid {last_zxid}")
    } else if summary.is_consistency_unknown() {
        format!("up to zxid {last_zxid}, and not known to be consistent")
    } else {
        format!("NOT consistent: znodes were modified between zxid {first_zxid} and {last_zxid}")
    };
    let mut text = format!("read {znodes} ({bytes}) under {chroot} from {source}: {consistency}");
    if summary.reread > 0 {
        let reread = counted(summary.reread, "znode", "znodes");
        text += &format!("; reread {reread} that changed during the read");
    }
    text
}
