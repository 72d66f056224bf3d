//! Reverts a broker's log directories to ZooKeeper mode.

mod text;

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use kraft_bridge_config::{KafkaConfig, View};
use kraft_bridge_diagnostics::{Acceptance, Finding};
use kraft_bridge_log_dir::coordinator::Conversion;
use kraft_bridge_log_dir::revert::{Backups, BrokerRevert, DirectorySummary, RevertPlan, RevertUndo};
use kraft_bridge_log_dir::{Disk, LogDir};
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_plan::{RunningConfig, check};
use kraft_bridge_protocol::NodeId;
use serde::Serialize;

use super::CommittedMetadata;
use crate::broker::{broker_node, scan};

/// The inputs of [`revert_broker`]. Each field is the command-line option of the same name.
pub struct RevertOptions {
    /// The broker's configuration file in KRaft mode.
    pub config: PathBuf,
    /// Its configuration file in ZooKeeper mode.
    pub old_config: PathBuf,
    /// The directory with the controllers' exports.
    pub from: PathBuf,
    /// The release that the broker will run.
    pub to: ZkRelease,
    /// The blockers that count as warnings.
    pub accept: Vec<Acceptance>,
    /// False for a dry run.
    pub apply: bool,
}

/// The result of [`revert_broker`].
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RevertOutput {
    node_id: NodeId,
    cluster_id: String,
    release: ZkRelease,
    /// True if the directories were converted.
    pub(crate) applied: bool,
    /// True if the broker is running, or a controller was during its export.
    cluster_is_running: bool,
    /// The changes to each log directory.
    pub(crate) directories: Vec<DirectorySummary>,
    /// The findings, including the blockers.
    pub findings: Vec<Finding>,
    /// `None` until the revert is complete.
    backups: Option<Backups>,
}

/// The result of [`undo_revert`].
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UndoOutput {
    node_id: NodeId,
    /// The log directories that were restored.
    directories: Vec<PathBuf>,
    /// The blockers. If there are any, nothing was restored.
    pub findings: Vec<Finding>,
}

/// Plans the changes that a broker needs for ZooKeeper mode, and makes them if `options.apply` is set.
///
/// # Errors
///
/// Fails if an input cannot be read, or a change cannot be made. Blockers are part of the result.
pub fn revert_broker(options: &RevertOptions) -> anyhow::Result<RevertOutput> {
    let (config, mut directories) = load(&options.config)?;
    let release = options.to;
    let old = ZkBrokerConfig::load(&options.old_config, &View::LOCAL)?;
    let metadata = CommittedMetadata::load(&options.from)?;
    let revert = BrokerRevert {
        node: broker_node(&config),
        log_dirs: &config.log_dirs,
        cluster_id: &metadata.cluster_id,
        image: metadata.image(),
        end: metadata.end,
        is_export_live: metadata.is_live,
        release,
        conversion: Conversion::new(release, metadata.time, &old)?,
        accepted: &options.accept,
        is_dry_run: !options.apply,
    };
    // The owner of the directories may be unable to read the operator's files.
    let (differences, receipt) = (compare(&config, &old, &revert), metadata.require_receipt(release));
    let _guards = scan(&mut directories, options.apply)?;
    let plan = RevertPlan::new(&revert, &directories, differences)?;
    let applied = options.apply && !plan.is_blocked();
    if applied {
        receipt?;
        plan.apply(&mut Disk).context(
            "the revert of the broker is incomplete; run the command again to finish, or use --undo",
        )?;
    }
    let backups = (applied || plan.is_complete() && !plan.is_blocked()).then(|| Backups::read(&directories));
    Ok(RevertOutput {
        node_id: config.node_id,
        cluster_id: metadata.cluster_id.clone(),
        release,
        applied,
        cluster_is_running: metadata.is_live || directories.iter().any(|directory| directory.in_use),
        directories: plan.summaries(),
        findings: plan.findings,
        backups: backups.transpose()?,
    })
}

/// Reports the settings that differ between the broker's KRaft file and its ZooKeeper-mode file.
fn compare(config: &KafkaConfig, old: &ZkBrokerConfig, revert: &BrokerRevert<'_>) -> Vec<Finding> {
    let mut settings = RunningConfig::from_file(&config.properties);
    for name in [String::new(), config.node_id.to_string()] {
        let dynamic = revert
            .image
            .configs
            .get(ConfigResource::Broker, &name)
            .into_iter()
            .flatten();
        settings
            .dynamic
            .extend(dynamic.map(|(key, value)| (key.clone(), value.clone())));
    }
    check::reverted_broker(config.node_id, &settings, &old.properties, revert.release)
}

/// Restores the directories that [`revert_broker`] has changed, unless there are blockers.
///
/// # Errors
///
/// Fails if the directories cannot be read or restored.
pub fn undo_revert(config: &Path) -> anyhow::Result<UndoOutput> {
    let (config, mut directories) = load(config)?;
    let _guards = scan(&mut directories, true)?;
    let undo = RevertUndo::new(&directories)?;
    let is_clear = undo.blockers.is_empty();
    let restored = is_clear.then(|| undo.apply(&mut Disk)).transpose();
    let restored = restored.context("the undo is incomplete; remove the cause, then run --undo again")?;
    Ok(UndoOutput {
        node_id: config.node_id,
        directories: restored.unwrap_or_default(),
        findings: undo.blockers,
    })
}

/// Returns a broker's configuration, and its directories unscanned.
fn load(file: &Path) -> anyhow::Result<(KafkaConfig, Vec<LogDir>)> {
    let config = KafkaConfig::load(file)?;
    ensure!(
        config.roles.broker,
        "{}: process.roles does not include broker; a revert does not change a controller's directory",
        file.display()
    );
    config.require_log_dirs()?;
    let directories = kraft_bridge_log_dir::log_dirs(&config)?;
    Ok((config, directories))
}
