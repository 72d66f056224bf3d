//! The offline migration, from the checks to the verified log directories.

mod text;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_diagnostics::{Acceptance, Code, Finding, accept, count_blockers};
use kraft_bridge_files::atomic_file::parent;
use kraft_bridge_files::user::act_as_owner;
use kraft_bridge_log_dir::log_dir_paths;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::capture::CaptureSummary;
use kraft_bridge_migration::config::{OnlineMigrationConfig, ZkBrokerConfig};
use kraft_bridge_migration::parity::{CompareOptions, IgnoreList, KraftInput, ZookeeperInput};
use kraft_bridge_migration::translate::target::Target;
use kraft_bridge_migration::translate::{Translation, ids};
use kraft_bridge_observe::source::Source;
use kraft_bridge_observe::{default_compare_options, drop_in_background};
use kraft_bridge_plan::check;
use kraft_bridge_protocol::{NodeId, OffsetAndEpoch};
use kraft_bridge_raft::format::{self, NodeFormat, format_with_snapshot};
use kraft_bridge_raft::storage::file_names;
use kraft_bridge_raft::storage::log_dir::LogDir;
use kraft_bridge_terminal::progress;
use serde::Serialize;

use crate::offline::{OutputDir, RecordTally, add_voters, controllers, pipeline, read_back, verify_written};

/// The destination of the metadata that [`migrate`] writes.
#[derive(Clone, Debug)]
pub enum Destination {
    /// The log directories that these controller configuration files name; one file per controller.
    Controllers(Vec<PathBuf>),
    /// A new directory, which receives a single controller's data and its `controller.properties`.
    Directory(PathBuf),
}

/// Options of [`migrate`]. The default targets the newest release and accepts no blockers.
#[derive(Clone, Debug)]
pub struct MigrateOptions {
    /// The oldest Kafka release that will run in the new cluster.
    pub release: Release,
    /// Blockers to treat as warnings.
    pub accepted: Vec<Acceptance>,
    /// True to run all checks but write nothing.
    pub dry_run: bool,
    /// Configuration files of the dynamic voters (KIP-853) whose directories are written on other hosts.
    pub other_voters: Vec<PathBuf>,
}

impl Default for MigrateOptions {
    fn default() -> MigrateOptions {
        MigrateOptions {
            release: Release::NEWEST,
            accepted: Vec::new(),
            dry_run: false,
            other_voters: Vec::new(),
        }
    }
}

/// Result of [`migrate`]. Serializes as `kraft-bridge migrate --json`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MigrateOutput {
    /// Summary of the read.
    pub source: CaptureSummary,
    /// Findings about the cluster and the configuration files.
    pub findings: Vec<Finding>,
    /// Number of blockers that were not accepted.
    pub blockers: usize,
    /// The oldest Kafka release of the new cluster, such as `3.9`.
    pub release: &'static str,
    /// The `metadata.version` of that release.
    pub metadata_version: &'static str,
    /// `None` if there are blockers.
    #[serde(flatten)]
    pub records: Option<RecordSummary>,
    /// True if writing was skipped on request.
    pub dry_run: bool,
    /// The controllers that were written; empty after a dry run or if there are blockers.
    pub controllers: Vec<WrittenController>,
}

/// The metadata records that a cluster translates to.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RecordSummary {
    /// The cluster id.
    pub cluster_id: String,
    /// Number of records per record type.
    pub records: BTreeMap<&'static str, u64>,
    /// Digest of the encoded records.
    pub digest: String,
    /// Ids of the voters.
    pub voters: Vec<NodeId>,
}

/// A controller whose log directory was written and verified.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct WrittenController {
    /// Its `node.id`.
    pub node_id: NodeId,
    /// The configuration file to start it with.
    pub config: PathBuf,
    /// The snapshot file that was written.
    pub checkpoint: PathBuf,
    /// Number of entities that matched the source when the snapshot was read back.
    pub verified: u64,
}

/// Migrates a stopped cluster: writes its metadata to the log directories of new KRaft controllers, reads
/// each back and compares it with the source. Writes nothing if there are blockers. Never modifies the
/// source.
///
/// # Errors
///
/// Fails if the source or a configuration file cannot be read, if a log directory is already formatted or
/// cannot be written, or if the written metadata differs from the source. Blockers are part of the result.
pub fn migrate(
    source: &Source,
    destination: &Destination,
    options: &MigrateOptions,
) -> anyhow::Result<MigrateOutput> {
    run(source, destination, options, true)
}

/// Like [`migrate`] for one controller of a plan. The other voters' files lack their secrets, so only the plan's
/// `preflight` checks them.
pub(crate) fn migrate_in_plan(
    source: &Source,
    config: PathBuf,
    options: &MigrateOptions,
) -> anyhow::Result<MigrateOutput> {
    run(source, &Destination::Controllers(vec![config]), options, false)
}

fn run(
    source: &Source,
    destination: &Destination,
    options: &MigrateOptions,
    checks_voters: bool,
) -> anyhow::Result<MigrateOutput> {
    let files = match destination {
        Destination::Controllers(files) => {
            ensure!(!files.is_empty(), "no controller configuration file was given");
            files.as_slice()
        }
        Destination::Directory(_) => &[],
    };
    let configs = files.iter().map(|path| KafkaConfig::load(path));
    let configs: Vec<KafkaConfig> = configs.collect::<Result<_, _>>()?;
    let others = options.other_voters.iter().map(|path| KafkaConfig::load(path));
    let others: Vec<KafkaConfig> = others.collect::<Result<_, _>>()?;
    let all_configs = [&configs[..], &others].concat();
    all_configs
        .iter()
        .try_for_each(OnlineMigrationConfig::require_disabled)?;
    let captured = source.read()?;
    let broker = captured.legacy_broker.as_ref();
    let target = Target {
        release: options.release,
        min_insync_replicas: min_insync_replicas(&all_configs, broker)?,
    };
    let mut findings = captured.preflight(&target).findings;
    findings.extend(check::controllers(
        &configs,
        if checks_voters { &others } else { &[] },
        broker,
        &captured.cluster,
        target.release,
    ));
    findings.retain(|finding| checks_voters || finding.code != Code::VotersMissing);
    accept(&mut findings, &options.accepted);
    let blockers = count_blockers(&findings);
    let mut output = MigrateOutput {
        source: captured.summary.clone(),
        findings,
        blockers,
        release: target.release.name(),
        metadata_version: target.metadata_version().name(),
        records: None,
        dry_run: options.dry_run,
        controllers: Vec::new(),
    };
    if blockers == 0 {
        let observed = ZookeeperInput {
            findings: &output.findings,
            ..captured.observed()
        };
        let (records, controllers) = write_controllers(
            destination,
            options.dry_run,
            observed,
            broker,
            &target,
            configs,
            &others,
        )?;
        output.records = Some(records);
        output.controllers = controllers;
    }
    drop_in_background(captured);
    Ok(output)
}

/// Translates the cluster and, unless this is a dry run, writes each controller.
fn write_controllers(
    destination: &Destination,
    dry_run: bool,
    observed: ZookeeperInput<'_>,
    broker: Option<&ZkBrokerConfig>,
    target: &Target,
    mut configs: Vec<KafkaConfig>,
    other_voters: &[KafkaConfig],
) -> anyhow::Result<(RecordSummary, Vec<WrittenController>)> {
    let cluster = observed.cluster;
    let cluster_id = ids::cluster_id(cluster).context("/cluster/id is missing")?;
    let translation = Translation::new(cluster, &cluster_id, target).without_expired(observed.last_modified);
    let _owner = act_as_owner(&match destination {
        Destination::Controllers(_) => configs.iter().flat_map(log_dir_paths).collect(),
        Destination::Directory(directory) => vec![parent(directory).to_owned(), directory.clone()],
    })?;
    let generated = match destination {
        Destination::Directory(directory) if !dry_run => Some(OutputDir::create(directory, cluster, broker)?),
        _ => None,
    };
    if let Some(generated) = &generated {
        configs.push(generated.config()?);
    }
    let mut nodes = controllers(&configs, &cluster_id, observed.last_modified, target)?;
    add_voters(&mut nodes, other_voters)?;
    if let Some(generated) = &generated {
        nodes.iter_mut().for_each(|node| generated.stage(node));
    }
    nodes.iter().try_for_each(format::check)?;
    let (mut written, mut tally) = (Vec::new(), RecordTally::default());
    if dry_run {
        (_, tally) = encode(&translation, |records| records.count())?;
    } else {
        let options = CompareOptions {
            // Any CIDR range was a blocker, which the operator has accepted.
            ignore: IgnoreList::cidr_decisions(),
            ..default_compare_options()?
        };
        for (node, config) in nodes.iter().zip(&configs) {
            let snapshot;
            (snapshot, tally) = encode(&translation, |records| format_with_snapshot(node, records))?;
            written.push(verify(node, config, snapshot?.id, &tally, observed, &options)?);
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

/// Returns the static `min.insync.replicas`: the highest in the controllers' configurations, else the old
/// broker's.
pub fn min_insync_replicas(
    configs: &[KafkaConfig],
    broker: Option<&ZkBrokerConfig>,
) -> anyhow::Result<Option<u32>> {
    let given = configs.iter().map(KafkaConfig::min_insync_replicas);
    let given: Vec<Option<u32>> = given.collect::<Result<_, _>>()?;
    let from_broker = broker.map(|broker| broker.min_insync_replicas);
    Ok(given.into_iter().flatten().max().or(from_broker))
}

/// Passes the encoded records to `write`, and returns its result and their tally.
fn encode<T>(
    translation: &Translation<'_>,
    write: impl FnOnce(&mut dyn Iterator<Item = Vec<u8>>) -> T,
) -> anyhow::Result<(T, RecordTally)> {
    let (bar, mut tally) = (progress::write_bar(), RecordTally::default());
    let count = |((kind, bytes), index): ((&'static str, Vec<u8>), u64)| {
        if index.is_multiple_of(progress::STEP) {
            bar.set_position(index);
        }
        tally.count(kind, &bytes);
        bytes
    };
    let ((), written) = pipeline(
        |emit| translation.encoded_records().for_each(emit),
        |records| write(&mut records.zip(0..).map(count)),
    )?;
    bar.finish_and_clear();
    Ok((written, tally))
}

/// Reads a node's snapshot back and compares it with the source.
fn verify(
    node: &NodeFormat,
    config: &KafkaConfig,
    snapshot: OffsetAndEpoch,
    expected: &RecordTally,
    observed: ZookeeperInput<'_>,
    options: &CompareOptions,
) -> anyhow::Result<WrittenController> {
    let checkpoint = Path::new(file_names::METADATA_PARTITION).join(file_names::snapshot(snapshot));
    let path = node.metadata_log_dir.join(&checkpoint);
    let replay = read_back(&path, expected)?;
    let identity = LogDir::open(&node.metadata_log_dir)?.identity;
    let cluster_id = identity.and_then(|identity| identity.cluster_id);
    let written = KraftInput {
        replay: &replay,
        target: &path.to_string_lossy(),
        cluster_id: cluster_id.as_deref(),
        end: snapshot,
        is_live: false,
    };
    let verified = verify_written(observed, written, options)?;
    drop_in_background(replay);
    Ok(WrittenController {
        node_id: node.node_id,
        config: config.properties.path().to_owned(),
        checkpoint: config.metadata_log_dir.join(checkpoint),
        verified,
    })
}
