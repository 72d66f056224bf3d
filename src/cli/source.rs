//! `--from`: the five forms of a source, and the reading of one into the legacy model.
//!
//! ```text
//! zk://host:2181/chroot          a live ensemble
//! server.properties              the same, as a ZooKeeper-mode broker is configured
//! a directory                    ZooKeeper's data directory
//! a ZooKeeper snapshot file      that snapshot, without transaction logs
//! a file made by `capture`       a capture
//! ```
//!
//! From here on nothing can tell them apart.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use clap::Args;
use kraft_bridge_config::zookeeper_login;
use kraft_bridge_migration::capture::{Capture, CaptureFile, DataDir, SnapshotFile, Summary, WithAclStore};
use kraft_bridge_migration::config::LegacyBroker;
use kraft_bridge_migration::diff::acl_matrix::DecisionOptions;
use kraft_bridge_migration::finding::Finding;
use kraft_bridge_migration::legacy::password_encoder::PasswordEncoder;
use kraft_bridge_migration::legacy::{Decoder, LegacyCluster};
use kraft_bridge_migration::parity::Observed;
use kraft_bridge_migration::zk::{ConnectOptions, EnsembleUri, JUTE_MAXBUFFER, LiveEnsemble, SCHEME};
use kraft_bridge_protocol::Timestamp;

use crate::clock;
use crate::output::progress::Progress;

/// Where a ZooKeeper-mode cluster is read from.
#[derive(Debug, Args)]
pub(crate) struct SourceArgs {
    /// The ZooKeeper-mode cluster: zk://host1:2181,host2:2181/chroot, a broker's server.properties, a ZooKeeper
    /// data directory, a ZooKeeper snapshot file, or a file made by `capture`.
    #[arg(long, value_name = "SOURCE")]
    from: String,
    /// A ZooKeeper-mode broker's server.properties, for what the source itself can't know: the password encoder's
    /// secret, TLS settings, the chroot inside a data directory, static settings.
    #[arg(long, value_name = "FILE")]
    old_config: Option<PathBuf>,
    /// The JAAS file whose Client section the brokers log in to ZooKeeper with (DIGEST-MD5).
    #[arg(long, value_name = "FILE")]
    zookeeper_jaas: Option<PathBuf>,
    /// Read no more than so many znodes in a second from a live ensemble.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    znodes_per_second: Option<u32>,
    /// Ask a live ensemble for no more than so many bytes at once: its jute.maxbuffer.
    #[arg(long, value_name = "BYTES", default_value_t = JUTE_MAXBUFFER)]
    jute_maxbuffer: usize,
    /// A file with the passphrase of a sealed capture in its first line.
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
    /// Kafka's chroot inside a data directory that holds several clusters.
    #[arg(long, value_name = "PATH")]
    chroot: Option<String>,
    /// The dataLogDir of the ZooKeeper server, if a data directory has one.
    #[arg(long, value_name = "DIR")]
    zookeeper_log_dir: Option<PathBuf>,
}

/// A source that has been read to its end.
pub(crate) struct Captured {
    /// The cluster, passwords of broker configs opened.
    pub(crate) cluster: LegacyCluster,
    /// What is odd about its znodes.
    pub(crate) findings: Vec<Finding>,
    /// What the reading was.
    pub(crate) summary: Summary,
    /// When the youngest of Kafka's znodes was written.
    pub(crate) youngest: Timestamp,
    /// What a broker's configuration file knows, if one was given.
    pub(crate) legacy_broker: Option<LegacyBroker>,
}

impl Captured {
    /// What the comparison looks at.
    pub(crate) fn observed(&self) -> Observed<'_> {
        Observed {
            cluster: &self.cluster,
            findings: &self.findings,
            summary: &self.summary,
            youngest: self.youngest,
        }
    }
}

impl SourceArgs {
    /// Reads the whole source.
    ///
    /// # Errors
    ///
    /// When it can't be opened or read to its end.
    pub(crate) fn read(&self) -> anyhow::Result<Captured> {
        let legacy_broker = self.legacy_broker()?;
        let mut capture = self.open_with(legacy_broker.as_ref())?;
        let encoder = legacy_broker
            .as_ref()
            .and_then(|broker| broker.password_encoder.clone());
        let mut decoder = Decoder::new().opening_passwords(encoder);
        let summary = Progress::reading(&mut decoder).follow(capture.as_mut())?;
        let youngest = Timestamp(decoder.last_modified());
        let (cluster, mut findings) = decoder.finish();
        findings.extend(summary.staleness(youngest, clock::report_time()?));
        Ok(Captured {
            cluster,
            findings,
            summary,
            youngest,
            legacy_broker,
        })
    }

    /// Opens the source, whichever form it has.
    ///
    /// # Errors
    ///
    /// When it is none of the five, or cannot be opened.
    pub(crate) fn open(&self) -> anyhow::Result<Box<dyn Capture>> {
        self.open_with(self.legacy_broker()?.as_ref())
    }

    fn open_with(&self, legacy_broker: Option<&LegacyBroker>) -> anyhow::Result<Box<dyn Capture>> {
        Ok(match self.place(legacy_broker)? {
            Place::Still(capture) => capture,
            Place::Live { cluster, acls: None } => Box::new(LiveEnsemble::new(*cluster)),
            // The authorizer's own ensemble stands beside the cluster's.
            Place::Live {
                cluster,
                acls: Some(acls),
            } => Box::new(WithAclStore::new(
                Box::new(LiveEnsemble::new(*cluster)),
                Box::new(LiveEnsemble::new(*acls)),
            )),
        })
    }

    /// Where the source is, and what only a broker's configuration knows.
    ///
    /// # Errors
    ///
    /// As [`SourceArgs::open`].
    pub(crate) fn locate(&self) -> anyhow::Result<(Place, Option<LegacyBroker>)> {
        let legacy_broker = self.legacy_broker()?;
        Ok((self.place(legacy_broker.as_ref())?, legacy_broker))
    }

    /// Under which settings the brokers' authorizer decides, as far as a broker's configuration was given.
    ///
    /// # Errors
    ///
    /// When that file can't be used.
    pub(crate) fn decision_options(&self) -> anyhow::Result<DecisionOptions> {
        Ok(self
            .legacy_broker()?
            .map(|broker| broker.decision_options())
            .unwrap_or_default())
    }

    /// `min.insync.replicas` of the brokers' files, if one was given.
    ///
    /// # Errors
    ///
    /// When that file can't be used.
    pub(crate) fn min_insync_replicas(&self) -> anyhow::Result<Option<u32>> {
        Ok(self.legacy_broker()?.map(|broker| broker.min_insync_replicas))
    }

    /// What opens the passwords of broker configs, if a broker's configuration was given that knows.
    ///
    /// # Errors
    ///
    /// When that file can't be used.
    pub(crate) fn password_encoder(&self) -> anyhow::Result<Option<PasswordEncoder>> {
        Ok(self.legacy_broker()?.and_then(|broker| broker.password_encoder))
    }

    fn place(&self, legacy_broker: Option<&LegacyBroker>) -> anyhow::Result<Place> {
        let path = Path::new(&self.from);
        let chroot = self.chroot.as_deref().or(legacy_broker.map(LegacyBroker::chroot));
        Ok(match self.form()? {
            Form::Ensemble(uri) => match legacy_broker {
                Some(broker) => {
                    let (mut cluster, acls) = broker.connections()?;
                    (cluster.servers, cluster.chroot) = (uri.servers, uri.chroot);
                    self.live(cluster, acls)?
                }
                None => self.live(ConnectOptions::plain(uri), None)?,
            },
            Form::BrokerConfig => {
                let broker = legacy_broker.context("a broker's file is both source and configuration")?;
                let (cluster, acls) = broker.connections()?;
                self.live(cluster, acls)?
            }
            Form::DataDirectory => {
                let log_dir = self.zookeeper_log_dir.as_deref();
                Place::Still(Box::new(DataDir::open(path, log_dir, chroot)?))
            }
            Form::SnapshotFile if self.zookeeper_log_dir.is_some() => {
                bail!(
                    "--from {} is a single snapshot, which is read without logs: to apply --zookeeper-log-dir, pass the snapshot's directory",
                    self.from
                )
            }
            Form::SnapshotFile => Place::Still(Box::new(SnapshotFile::new(path, chroot))),
            Form::CaptureFile => {
                let passphrase = self.passphrase_file.as_deref().map(passphrase).transpose()?;
                Place::Still(Box::new(CaptureFile::open(path, passphrase.as_deref())?))
            }
        })
    }

    /// Whether it is ZooKeeper's data directory, in which more is written while it runs.
    ///
    /// # Errors
    ///
    /// When nothing can be read there.
    pub(crate) fn is_data_directory(&self) -> anyhow::Result<bool> {
        Ok(matches!(self.form()?, Form::DataDirectory))
    }

    fn form(&self) -> anyhow::Result<Form> {
        if self.from.starts_with(SCHEME) {
            return Ok(Form::Ensemble(self.from.parse()?));
        }
        let path = Path::new(&self.from);
        if path.is_dir() {
            return Ok(Form::DataDirectory);
        }
        std::fs::metadata(path).with_context(|| {
            format!(
                "--from {} (for an ensemble, use zk://host:2181/chroot)",
                self.from
            )
        })?;
        if CaptureFile::is_one(path)? {
            return Ok(Form::CaptureFile);
        }
        if SnapshotFile::is_one(path) {
            return Ok(Form::SnapshotFile);
        }
        if path
            .extension()
            .is_some_and(|extension| extension == "properties")
        {
            return Ok(Form::BrokerConfig);
        }
        bail!(
            "--from {}: is neither a ZooKeeper data directory, a ZooKeeper snapshot, a file made by `kraft-bridge capture`, \
             a broker's configuration file named *.properties nor of the form zk://host1:2181,host2:2181/chroot",
            self.from
        )
    }

    /// A live ensemble, with the authorizer's own one beside it if it has one.
    fn live(&self, options: ConnectOptions, acls: Option<ConnectOptions>) -> anyhow::Result<Place> {
        Ok(Place::Live {
            cluster: Box::new(self.complete(options)?),
            acls: acls.map(|acls| self.complete(acls).map(Box::new)).transpose()?,
        })
    }

    fn complete(&self, mut options: ConnectOptions) -> anyhow::Result<ConnectOptions> {
        if let Some(file) = &self.zookeeper_jaas {
            options.digest = Some(zookeeper_login(file)?);
        }
        options.znodes_per_second = self.znodes_per_second;
        options.jute_maxbuffer = self.jute_maxbuffer;
        Ok(options)
    }

    /// The configuration file of a ZooKeeper-mode broker: the source itself, or the one beside it.
    fn legacy_broker(&self) -> anyhow::Result<Option<LegacyBroker>> {
        let file = match (&self.old_config, self.form()?) {
            (Some(_), Form::BrokerConfig) => {
                bail!(
                    "--from {} is a broker's file already: leave out --old-config",
                    self.from
                )
            }
            (Some(file), _) => file.as_path(),
            (None, Form::BrokerConfig) => Path::new(&self.from),
            (None, _) => return Ok(None),
        };
        Ok(Some(LegacyBroker::load(file)?))
    }
}

/// Where a source is.
pub(crate) enum Place {
    /// An ensemble that runs.
    Live {
        /// The cluster's own.
        cluster: Box<ConnectOptions>,
        /// The authorizer's, if its ACLs are elsewhere.
        acls: Option<Box<ConnectOptions>>,
    },
    /// Files that stand still.
    Still(Box<dyn Capture>),
}

/// The form of a source.
enum Form {
    /// `zk://…`
    Ensemble(EnsembleUri),
    /// A broker's `server.properties`, which names the ensemble.
    BrokerConfig,
    /// ZooKeeper's `dataDir`.
    DataDirectory,
    /// One ZooKeeper snapshot, without transaction logs.
    SnapshotFile,
    /// A file made by `capture`.
    CaptureFile,
}

/// The first line of a file.
///
/// # Errors
///
/// When the file cannot be read or has none.
pub(crate) fn passphrase(path: &Path) -> anyhow::Result<String> {
    let text = std::fs::read_to_string(path).with_context(|| path.display().to_string())?;
    match text.lines().next() {
        Some(line) if !line.is_empty() => Ok(line.to_owned()),
        _ => bail!(
            "{}: the first line is empty: write the passphrase there",
            path.display()
        ),
    }
}
