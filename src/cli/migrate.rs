//! `kraft-bridge migrate`

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use clap::Args;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::capture::CaptureSummary;
use kraft_bridge_migration::config::{OnlineMigrationConfig, ZkBrokerConfig};
use kraft_bridge_migration::finding::Finding;
use kraft_bridge_migration::parity::{CompareOptions, KraftInput, ZookeeperInput};
use kraft_bridge_migration::translate::Translation;
use kraft_bridge_migration::translate::target::Target;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_raft::format::{self, NodeFormat, format_with_snapshot};
use kraft_bridge_raft::storage::file_names;
use kraft_bridge_raft::storage::log_dir::LogDir;
use serde::Serialize;

use super::Outcome;
use super::accept::{Acceptance, accept};
use super::capture::SummaryText;
use super::findings::{FindingsText, count_blockers};
use super::preflight::report;
use super::source::SourceArgs;
use super::verify::default_compare_options;
use crate::offline::{OutputDir, RecordTally, check_configs, controllers, read_back, verify_written};
use crate::output::{Output, progress};

/// Migrate a stopped cluster: write its metadata to the log directories of new KRaft controllers.
///
/// Apache Kafka starts in KRaft mode from these directories.
#[derive(Debug, Args)]
pub(crate) struct Migrate {
    #[command(flatten)]
    source: SourceArgs,
    /// Configuration file that a controller will be started with; repeat for each controller.
    #[arg(
        long,
        value_name = "FILE",
        required_unless_present = "output",
        conflicts_with = "output"
    )]
    config: Vec<PathBuf>,
    /// Instead of using --config, create this directory with a single controller's data and
    /// controller.properties.
    #[arg(long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Oldest Kafka release that will run in the new cluster; cannot be lowered later.
    #[arg(long, value_name = "RELEASE", default_value_t = Release::NEWEST)]
    release_version: Release,
    /// Treat blockers with this code (shown in brackets) as warnings, everywhere or at one znode; can be
    /// repeated.
    #[arg(long, value_name = "CODE[@ZNODE]")]
    accept: Vec<Acceptance>,
    /// Run all checks but write nothing.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct MigrateOutput {
    source: CaptureSummary,
    findings: Vec<Finding>,
    blockers: usize,
    release: &'static str,
    metadata_version: &'static str,
    /// `None` if there are blockers.
    #[serde(flatten)]
    records: Option<RecordSummary>,
    dry_run: bool,
    controllers: Vec<WrittenController>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct RecordSummary {
    cluster_id: String,
    records: BTreeMap<&'static str, u64>,
    digest: String,
    /// Ids of the voters.
    voters: Vec<NodeId>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct WrittenController {
    node_id: NodeId,
    config: PathBuf,
    checkpoint: PathBuf,
    /// Number of entities that matched the source when the snapshot was read back.
    verified: u64,
}

impl Migrate {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let configs = self.config.iter().map(|path| KafkaConfig::load(path));
        let configs: Vec<KafkaConfig> = configs.collect::<Result<_, _>>()?;
        configs
            .iter()
            .try_for_each(OnlineMigrationConfig::require_disabled)?;
        let captured = self.source.read()?;
        let broker = captured.legacy_broker.as_ref();
        let target = Target {
            release: self.release_version,
            min_insync_replicas: min_insync_replicas(&configs, broker)?,
        };
        let mut findings = report(&captured, &target).findings;
        findings.extend(check_configs(&configs, &captured.cluster, broker));
        accept(&mut findings, &self.accept);
        let blockers = count_blockers(&findings);
        let mut output = MigrateOutput {
            source: captured.summary.clone(),
            findings,
            blockers,
            release: target.release.name(),
            metadata_version: target.metadata_version().name(),
            records: None,
            dry_run: self.dry_run,
            controllers: Vec::new(),
        };
        if blockers == 0 {
            let observed = ZookeeperInput {
                findings: &output.findings,
                ..captured.observed()
            };
            let (records, controllers) = self.migrate(observed, broker, &target, configs)?;
            output.records = Some(records);
            output.controllers = controllers;
        }
        out.print(&output)?;
        Ok(if blockers == 0 {
            Outcome::Done
        } else {
            Outcome::ProblemsFound
        })
    }

    fn migrate(
        &self,
        observed: ZookeeperInput<'_>,
        broker: Option<&ZkBrokerConfig>,
        target: &Target,
        mut configs: Vec<KafkaConfig>,
    ) -> anyhow::Result<(RecordSummary, Vec<WrittenController>)> {
        let cluster = observed.cluster;
        let cluster_id = cluster.cluster_id.clone().context("/cluster/id is missing")?;
        let translation =
            Translation::new(cluster, &cluster_id, target).without_expired(observed.last_modified);
        let tally = RecordTally::from_records(translation.records(), target.metadata_version());
        let generated = match &self.output {
            Some(directory) if !self.dry_run => Some(OutputDir::create(directory, cluster, broker)?),
            _ => None,
        };
        if let Some(generated) = &generated {
            configs.push(generated.config()?);
        }
        let mut nodes = controllers(&configs, &cluster_id, observed.last_modified, target)?;
        if let Some(generated) = &generated {
            nodes.iter_mut().for_each(|node| generated.stage(node));
        }
        nodes.iter().try_for_each(format::check)?;
        let mut written = Vec::new();
        if !self.dry_run {
            let options = default_compare_options()?;
            for (node, config) in nodes.iter().zip(&configs) {
                written.push(write(node, config, &translation, &tally, observed, &options)?);
            }
        }
        if let Some(generated) = generated {
            generated.finish()?;
        }
        let records = RecordSummary {
            cluster_id,
            digest: tally.digest(),
            records: tally.kinds,
            voters: nodes.first().map_or_else(Vec::new, |node| node.voters.ids()),
        };
        Ok((records, written))
    }
}

/// Returns the static `min.insync.replicas`: the highest in the controllers' configurations, else the old
/// broker's.
fn min_insync_replicas(
    configs: &[KafkaConfig],
    broker: Option<&ZkBrokerConfig>,
) -> anyhow::Result<Option<u32>> {
    let given = configs.iter().map(KafkaConfig::min_insync_replicas);
    let given: Vec<Option<u32>> = given.collect::<Result<_, _>>()?;
    let from_broker = broker.map(|broker| broker.min_insync_replicas);
    Ok(given.into_iter().flatten().max().or(from_broker))
}

/// Formats a node, reads its snapshot back and compares it with the source.
fn write(
    node: &NodeFormat,
    config: &KafkaConfig,
    translation: &Translation<'_>,
    expected: &RecordTally,
    observed: ZookeeperInput<'_>,
    options: &CompareOptions,
) -> anyhow::Result<WrittenController> {
    let bar = progress::write_bar(expected.records());
    let mut records = bar.wrap_iter(translation.encoded_records());
    let snapshot = format_with_snapshot(node, &mut records)?;
    bar.finish_and_clear();
    let checkpoint = Path::new(file_names::METADATA_PARTITION).join(file_names::snapshot(snapshot.id));
    let path = node.metadata_log_dir.join(&checkpoint);
    let replay = read_back(&path, expected)?;
    let identity = LogDir::open(&node.metadata_log_dir)?.identity;
    let written = KraftInput {
        replay: &replay,
        target: &path.to_string_lossy(),
        cluster_id: identity
            .as_ref()
            .and_then(|identity| identity.cluster_id.as_deref()),
        end: snapshot.id,
        is_live: false,
    };
    Ok(WrittenController {
        node_id: node.node_id,
        config: config.properties.path().to_owned(),
        checkpoint: config.metadata_log_dir.join(checkpoint),
        verified: verify_written(observed, written, options)?,
    })
}

impl fmt::Display for MigrateOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", SummaryText(&self.source))?;
        write!(f, "{}", FindingsText(&self.findings))?;
        let Some(RecordSummary {
            cluster_id,
            records,
            digest,
            voters,
        }) = &self.records
        else {
            return writeln!(
                f,
                "{} blockers; nothing was written. Fix them, or override them with --accept CODE",
                self.blockers
            );
        };
        let total: u64 = records.values().sum();
        writeln!(
            f,
            "cluster {cluster_id} for Kafka {} (metadata.version {}): {total} records, digest {digest}",
            self.release, self.metadata_version
        )?;
        for (kind, count) in records {
            writeln!(f, "{count:>10}  {kind}")?;
        }
        let voters: Vec<String> = voters.iter().map(NodeId::to_string).collect();
        writeln!(f, "voters: {}", voters.join(", "))?;
        if self.dry_run {
            return writeln!(f, "dry run: nothing was written");
        }
        for WrittenController {
            node_id,
            config,
            checkpoint,
            verified,
        } in &self.controllers
        {
            writeln!(
                f,
                "controller {node_id}: wrote {}, read it back and verified it ({verified} entities \
                 compared); start it with {}",
                checkpoint.display(),
                config.display()
            )?;
        }
        writeln!(
            f,
            "next: run record-offsets and prepare-broker on each broker; then start all controllers, and \
             only then the brokers"
        )
    }
}
