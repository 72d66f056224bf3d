//! `kraft-bridge revert-broker`

mod text;

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use clap::Args;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::finding::Finding;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_plan::{RunningConfig, check};
use kraft_bridge_protocol::NodeId;
use serde::Serialize;

use super::Outcome;
use crate::accept::{Acceptance, count_blockers};
use crate::broker_dir::coordinator::Conversion;
use crate::broker_dir::revert::{Backups, BrokerRevert, DirectorySummary, RevertPlan, RevertUndo};
use crate::broker_dir::{self, BrokerNode, Disk, LogDir};
use crate::output::Output;
use crate::revert::CommittedMetadata;

/// Revert a broker's log directories to ZooKeeper mode.
///
/// Run it on the broker's host. Without --apply it only prints the planned changes and the findings, which is
/// safe while the cluster runs. --apply requires a stopped broker and the exports of stopped controllers. If it is
/// interrupted, no broker can start until it is repeated or undone.
///
/// Nothing is deleted: files are renamed to `.kraft-bridge-aside.…` and listed in `.kraft-bridge-revert` in each
/// log directory, so --undo can restore them until the broker starts in ZooKeeper mode.
#[derive(Debug, Args)]
pub(crate) struct RevertBroker {
    /// The server.properties that the broker has in KRaft mode.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// The server.properties that the broker will be started with in ZooKeeper mode.
    #[arg(long, value_name = "FILE", required_unless_present = "undo")]
    old_config: Option<PathBuf>,
    /// Directory with the files that `export-metadata` wrote on the controllers. For --apply, it must also have the
    /// file zookeeper.written from `revert-metadata --apply`.
    #[arg(long, value_name = "DIR", required_unless_present = "undo")]
    from: Option<PathBuf>,
    /// Kafka release that the broker will run in ZooKeeper mode, from 1.1 to 3.9.
    #[arg(long, value_name = "RELEASE", required_unless_present = "undo")]
    to: Option<ZkRelease>,
    /// Continue despite blockers with this code (shown in brackets); can be repeated.
    #[arg(long, value_name = "CODE[@PATH]")]
    accept: Vec<Acceptance>,
    /// Apply the changes. Without this flag, they are only printed.
    #[arg(long)]
    apply: bool,
    /// Undo the changes of an earlier --apply.
    #[arg(long, conflicts_with_all = ["old_config", "from", "to", "accept", "apply"])]
    undo: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct RevertOutput {
    node_id: NodeId,
    cluster_id: String,
    release: ZkRelease,
    applied: bool,
    /// True if the broker is running, or a controller was during its export.
    cluster_is_running: bool,
    directories: Vec<DirectorySummary>,
    findings: Vec<Finding>,
    /// `None` until the revert is complete.
    backups: Option<Backups>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct UndoOutput {
    node_id: NodeId,
    /// The log directories that were restored.
    directories: Vec<PathBuf>,
    findings: Vec<Finding>,
}

impl RevertBroker {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let config = KafkaConfig::load(&self.config)?;
        ensure!(
            config.roles.broker,
            "{}: process.roles does not include broker; a revert does not change a controller's directory",
            self.config.display()
        );
        config.require_log_dirs()?;
        let mut directories = broker_dir::log_dirs(&config)?;
        let _locks = if self.apply || self.undo {
            broker_dir::lock(&mut directories)?
        } else {
            broker_dir::probe_locks(&mut directories)?;
            Vec::new()
        };
        directories.iter_mut().try_for_each(LogDir::scan)?;
        match (&self.old_config, &self.from, self.to) {
            (Some(old), Some(exports), Some(release)) => {
                let output = self.revert(&config, &directories, old, exports, release)?;
                out.print(&output)?;
                Ok(Outcome::from_success(count_blockers(&output.findings) == 0))
            }
            _ => undo(config.node_id, &directories, out),
        }
    }

    fn revert(
        &self,
        config: &KafkaConfig,
        directories: &[LogDir],
        old_config: &Path,
        exports: &Path,
        release: ZkRelease,
    ) -> anyhow::Result<RevertOutput> {
        let old = ZkBrokerConfig::load(old_config)?;
        let metadata = CommittedMetadata::load(exports)?;
        let revert = BrokerRevert {
            node: BrokerNode {
                id: config.node_id,
                is_controller: config.roles.controller,
            },
            cluster_id: &metadata.cluster_id,
            image: metadata.image(),
            end: metadata.end,
            is_export_live: metadata.is_live,
            release,
            conversion: Conversion::new(release, metadata.time, &old)?,
            accepted: &self.accept,
            is_dry_run: !self.apply,
        };
        let plan = RevertPlan::new(&revert, directories, compare(config, &old, &revert))?;
        let applied = self.apply && !plan.is_blocked();
        if applied {
            metadata.require_receipt(release)?;
            plan.apply(&mut Disk).context(
                "the revert of the broker is incomplete; run the command again to finish, or use --undo",
            )?;
        }
        let backups =
            (applied || plan.is_complete() && !plan.is_blocked()).then(|| Backups::read(directories));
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

fn undo(node_id: NodeId, directories: &[LogDir], out: &mut Output) -> anyhow::Result<Outcome> {
    let undo = RevertUndo::new(directories)?;
    let is_clear = undo.blockers.is_empty();
    let restored = is_clear.then(|| undo.apply(&mut Disk)).transpose();
    let restored = restored.context("the undo is incomplete; remove the cause, then run --undo again")?;
    out.print(&UndoOutput {
        node_id,
        directories: restored.unwrap_or_default(),
        findings: undo.blockers,
    })?;
    Ok(Outcome::from_success(is_clear))
}
