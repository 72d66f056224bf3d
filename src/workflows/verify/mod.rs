//! The comparison of the metadata in ZooKeeper and in KRaft.

mod watch;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use kraft_bridge_admin::QuorumUri;
use kraft_bridge_config::{ClientConfig, View};
use kraft_bridge_guard::data::{DataCheckOptions, DataChecker, not_requested};
use kraft_bridge_migration::diff::Kind;
use kraft_bridge_migration::parity::{CompareOptions, IgnoreList, ParityReport, Verification, ZkMetadata};
use kraft_bridge_migration::translate::ids;
use kraft_bridge_network::clock::wall;
use kraft_bridge_observe::default_compare_options;
use kraft_bridge_observe::metadata::KraftMetadata;
use kraft_bridge_observe::source::{Source, SourceLocation, decoder};
use kraft_bridge_plan::Plan;
use kraft_bridge_terminal::progress::Progress;

pub(crate) use self::watch::Watch;

/// Options of [`verify`].
#[derive(Clone, Debug)]
pub struct VerifyOptions {
    /// The KRaft metadata: `kafka://host:9093`, or the path of a metadata log directory, a snapshot, a
    /// segment, a controller's configuration file or a [`Destination::Directory`](kraft_bridge_node::migrate::Destination).
    pub target: String,
    /// Kafka client properties file, for a quorum that requires TLS or SASL.
    pub command_config: Option<PathBuf>,
    /// The kinds of entities to compare; empty for all.
    pub only: Vec<Kind>,
    /// File of known differences to ignore.
    pub ignore: Option<PathBuf>,
    /// Time that a difference must persist to be confirmed, if ZooKeeper or KRaft is live.
    pub settle: Duration,
    /// `None` to compare only the metadata.
    pub data_check: Option<DataCheckOptions>,
}

/// Compares the metadata in ZooKeeper and KRaft field by field, then the data if requested. Changes nothing.
///
/// # Errors
///
/// Fails if ZooKeeper or KRaft cannot be fully read. Differences are part of the report, not an error.
pub fn verify(source: &Source, options: &VerifyOptions) -> anyhow::Result<ParityReport> {
    let compare_options = options.compare_options(source)?;
    let data = options.data_check.as_ref();
    let data = data.map(DataCheckOptions::prepare).transpose()?;
    let mut verification = options.open(source)?;
    let report = options.compare(&mut verification, &compare_options, data);
    kraft_bridge_observe::drop_in_background(verification.close());
    report
}

impl VerifyOptions {
    /// Creates options that compare all metadata with `target`, and wait 10 s to confirm a difference.
    pub fn new(target: impl Into<String>) -> VerifyOptions {
        VerifyOptions {
            target: target.into(),
            command_config: None,
            only: Vec::new(),
            ignore: None,
            settle: Duration::from_secs(10),
            data_check: None,
        }
    }

    /// Creates the options for a plan's controllers.
    pub(crate) fn for_plan(plan: &Plan) -> VerifyOptions {
        VerifyOptions {
            command_config: Some(plan.controller_client()),
            ..VerifyOptions::new(plan.quorum())
        }
    }

    fn compare(
        &self,
        verification: &mut Verification<KraftMetadata>,
        options: &CompareOptions,
        data: Option<DataChecker>,
    ) -> anyhow::Result<ParityReport> {
        let mut report = verification.run_once(options)?;
        match data {
            Some(data) => data.run(verification.source(), options, self.settle, &mut report)?,
            None => report.notices.push(not_requested()),
        }
        Ok(report)
    }

    /// Reads ZooKeeper and the KRaft metadata.
    ///
    /// # Errors
    ///
    /// Fails if either cannot be fully read, or if ZooKeeper contains no cluster.
    pub(crate) fn open(&self, source: &Source) -> anyhow::Result<Verification<KraftMetadata>> {
        let (zookeeper, kraft) = if self.target.starts_with(kraft_bridge_admin::SCHEME) {
            // The quorum checks ZooKeeper's cluster id in every request.
            let zookeeper = self.zookeeper(source)?;
            let cluster_id = ids::cluster_id(zookeeper.observed().cluster);
            (zookeeper, self.quorum(cluster_id.as_deref(), &source.view)?)
        } else {
            let files = || KraftMetadata::from_path(Path::new(&self.target));
            let (zookeeper, kraft) = rayon::join(|| self.zookeeper(source), files);
            (zookeeper?, kraft?)
        };
        Ok(Verification::new(zookeeper, kraft, self.settle))
    }

    fn zookeeper(&self, source: &Source) -> anyhow::Result<ZkMetadata> {
        let (location, legacy_broker) = source.locate()?;
        let decoder = decoder(legacy_broker.as_ref());
        let zookeeper = match location {
            SourceLocation::Files(mut capture) => {
                let loaded = ZkMetadata::from_files(decoder, wall(), |sink| {
                    Progress::new(sink).read_all(capture.as_mut())
                })?;
                let acl_broker =
                    legacy_broker.filter(|_| self.compares(Kind::Acls) || self.compares(Kind::AclDecisions));
                match acl_broker.and_then(|broker| broker.uncaptured_acl_store(loaded.observed().summary)) {
                    Some(store) => loaded.without_acls(&store),
                    None => loaded,
                }
            }
            SourceLocation::Live { cluster, acls } => {
                ZkMetadata::connect(decoder, *cluster, acls.map(|acls| *acls), |live, sink| {
                    Progress::new(sink).read_all(live)
                })?
            }
        };
        // Otherwise, everything in KRaft would be reported as a difference to remove.
        ensure!(
            !zookeeper.observed().cluster.is_absent(),
            "nothing was compared: ZooKeeper contains no Kafka cluster; check the source and its chroot, unless \
             `step cleanup` has deleted the znodes"
        );
        Ok(zookeeper)
    }

    fn compares(&self, kind: Kind) -> bool {
        // A missing topic implies that its partitions and configs are missing too.
        let implies_topics = |only: &Kind| matches!(only, Kind::Partitions | Kind::TopicConfigs);
        self.only.is_empty()
            || self.only.contains(&kind)
            || kind == Kind::Topics && self.only.iter().any(implies_topics)
    }

    fn quorum(&self, cluster_id: Option<&str>, view: &View) -> anyhow::Result<KraftMetadata> {
        let uri: QuorumUri = self.target.parse()?;
        let config = ClientConfig::load_or_default(self.command_config.as_deref(), view)?;
        Ok(KraftMetadata::from_quorum(&uri, &config, cluster_id)?)
    }

    /// Reads the ignore file and the old broker's settings.
    ///
    /// # Errors
    ///
    /// Fails if one of the files is unreadable or invalid.
    pub(crate) fn compare_options(&self, source: &Source) -> anyhow::Result<CompareOptions> {
        let kinds = Kind::ALL.iter().copied();
        let kinds = kinds.filter(|kind| self.compares(*kind)).collect();
        let ignore = match &self.ignore {
            Some(path) => {
                let text = std::fs::read_to_string(path)
                    .with_context(|| format!("cannot read --ignore {}", path.display()))?;
                IgnoreList::decode(path, &text)?
            }
            None => IgnoreList::default(),
        };
        let broker = source.legacy_broker()?;
        let decisions = broker.as_ref().map(|broker| broker.decision_options());
        Ok(CompareOptions {
            kinds,
            ignore,
            decisions: decisions.unwrap_or_default(),
            min_insync_replicas: broker.map(|broker| broker.min_insync_replicas),
            ..default_compare_options()?
        })
    }
}
