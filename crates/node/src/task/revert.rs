//! The work of a revert on a node's host.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{bail, ensure};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_files::atomic_file::{FileError, if_exists, list_names};
use kraft_bridge_log_dir::revert::{RevertUndo, marker};
use kraft_bridge_log_dir::{BrokerOffsets, Disk, log_dir_paths};
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_observe::report_time;
use kraft_bridge_plan::check::stores_on_host;
use kraft_bridge_plan::sequencer::RevertTask;
use kraft_bridge_plan::{Plan, Stage};
use kraft_bridge_raft::storage::file_names::METADATA_PARTITION;
use serde::{Deserialize, Serialize};

use super::runner::Runner;
use super::{BLOCKED, Recorded, directories, process};
use crate::revert::MetadataExport;
use crate::revert::broker::{RevertOptions, RevertOutput, revert_broker, undo_revert};

/// Files in each log directory that a broker rewrites whenever it runs, in either mode.
const REWRITTEN_FILES: [&str; 2] = [".kafka_cleanshutdown", "replication-offset-checkpoint"];

/// The findings of `revert-broker` about its two files. A plan compares the running broker instead.
const FILE_DIFFERENCES: [Code; 2] = [Code::RestartChangesSetting, Code::SettingsNotChecked];

/// The parameters of a [`RevertTask`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct RevertInput {
    /// The release that the brokers will run.
    pub release: ZkRelease,
    /// The stage of the file that the node has in KRaft mode.
    pub stage: Stage,
}

/// The name, size and modification time of each of the files that a node changes when it runs.
pub type Stamp = BTreeSet<String>;

/// The stamps of a stopped node.
#[derive(Serialize, Deserialize)]
pub struct Stamps {
    /// The files of the metadata log, which change when the node runs in KRaft mode.
    pub metadata: Stamp,
    /// The files that change when a broker runs in either mode; `None` if it has used its reverted directories.
    pub broker: Option<Stamp>,
}

/// The changes that `revert-broker` would make to a log directory.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DirectoryChanges {
    /// The number of files that the old release cannot read.
    pub files_set_aside: usize,
    /// The number of segments with converted coordinator records.
    pub converted_segments: usize,
}

/// Returns the directory with the exports: the final ones, or those for the checks before the outage.
pub fn exports(plan: &Plan, is_final: bool) -> PathBuf {
    plan.state()
        .join(if is_final { "revert" } else { "revert-check" })
}

impl Runner<'_> {
    pub(super) fn check_revert(&mut self, input: RevertInput) -> anyhow::Result<Vec<DirectoryChanges>> {
        self.check_broker(RevertTask::Check, input)
    }

    pub(super) fn export_final(&self, input: RevertInput) -> anyhow::Result<(Stamps, Option<String>)> {
        process::require_stopped(&self.load(input.stage)?, process::EXIT_TIMEOUT)?;
        let stamps = self.stamps(input)?;
        let export = self.node.controller.is_some().then(|| self.export(input));
        Ok((stamps, export.transpose()?))
    }

    pub(super) fn check_final(&mut self, input: RevertInput) -> anyhow::Result<Recorded> {
        self.check_broker(RevertTask::CheckFinal, input)?;
        // `meta.properties` does not show the mode: it keeps version 0 in an online migration.
        let offsets = BrokerOffsets::record(&self.config(input.stage), report_time()?, |_| Ok(()))?;
        let (offsets, segments) = (serde_json::to_string_pretty(&offsets)?, self.list_segments()?);
        Ok(Recorded { offsets, segments })
    }

    pub(super) fn apply_revert(&mut self, input: RevertInput) -> anyhow::Result<Stamps> {
        let output = self.revert_broker(RevertTask::Apply, input)?;
        self.log(&output);
        if !output.applied {
            self.notes.findings.extend(output.findings);
            bail!(BLOCKED);
        }
        self.stamps(input)
    }

    pub(super) fn undo_revert(&mut self, input: RevertInput) -> anyhow::Result<()> {
        let output = undo_revert(&self.config(input.stage))?;
        self.log(&output);
        self.notes.findings = output.findings;
        ensure!(self.notes.findings.is_empty(), BLOCKED);
        Ok(())
    }

    pub(super) fn set_marker(&self, is_present: bool) -> anyhow::Result<()> {
        let config = self.load(self.first_kraft_stage())?;
        if is_present {
            return Ok(marker::write(&config.metadata_log_dir, &mut Disk)?);
        }
        Ok(log_dir_paths(&config)
            .iter()
            .try_for_each(|it| marker::remove(it, &mut Disk))?)
    }

    pub(super) fn set_aside(&mut self, input: RevertInput) -> anyhow::Result<()> {
        self.clear_controller(&self.load(input.stage)?)
    }

    pub(super) fn export(&self, input: RevertInput) -> anyhow::Result<String> {
        let config = &self.load(input.stage)?;
        let export = MetadataExport::read(config)?;
        let (found, expected) = (&export.cluster_id, &self.plan.manifest.cluster_id);
        ensure!(
            found == expected,
            "{} belongs to cluster {found}, but the plan is for cluster {expected}; check that the task runs on \
             this node's host",
            config.metadata_log_dir.display()
        );
        Ok(serde_json::to_string_pretty(&export)?)
    }

    /// Exports the log of a controller in migration mode; `None` if its host or disk is new.
    pub(super) fn export_log(&self, is_final: bool) -> anyhow::Result<Option<MetadataExport>> {
        let config = &self.load(Stage::Migration)?;
        if is_final {
            process::require_stopped(config, process::EXIT_TIMEOUT)?;
        }
        directories::is_formatted(config, &self.plan.manifest.cluster_id)?
            .then(|| MetadataExport::read(config))
            .transpose()
    }

    fn check_broker(
        &mut self,
        task: RevertTask,
        input: RevertInput,
    ) -> anyhow::Result<Vec<DirectoryChanges>> {
        directories::check_access(&self.load(input.stage)?, rustix::process::geteuid())?;
        let mut output = self.revert_broker(task, input)?;
        output
            .findings
            .retain(|finding| !FILE_DIFFERENCES.contains(&finding.code));
        self.notes.findings.extend(output.findings);
        let changes = output.directories.iter().map(|directory| DirectoryChanges {
            files_set_aside: directory.files_set_aside,
            converted_segments: directory.converted_segments,
        });
        let stage = self.plan.manifest.revert_stage(input.release);
        self.require_no_blockers(stores_on_host(self.plan, self.node, stage))?;
        Ok(changes.collect())
    }

    pub(super) fn check_undo(&mut self, input: RevertInput) -> anyhow::Result<Stamps> {
        let mut stamps = self.stamps(input)?;
        let blockers = RevertUndo::new(&directories::scan(&self.load(input.stage)?)?)?.blockers;
        if blockers.iter().any(|it| it.code == Code::RevertNotInKraftMode) {
            // The fix depends on the other brokers.
            stamps.broker = None;
            return Ok(stamps);
        }
        self.require_no_blockers(blockers).map(|()| stamps)
    }

    fn revert_broker(&self, task: RevertTask, input: RevertInput) -> anyhow::Result<RevertOutput> {
        let manifest = &self.plan.manifest;
        let mut accept = manifest.accepted_for_revert();
        for code in FILE_DIFFERENCES {
            accept.push(code.name().parse()?);
        }
        revert_broker(&RevertOptions {
            config: self.config(input.stage),
            old_config: self.config(manifest.revert_stage(input.release)),
            from: exports(self.plan, task != RevertTask::Check),
            to: input.release,
            accept,
            apply: task == RevertTask::Apply,
        })
    }

    /// Returns the stamps that show a later run. Fails if the node is running.
    pub(super) fn stamps(&self, input: RevertInput) -> anyhow::Result<Stamps> {
        let config = &self.load(input.stage)?;
        process::require_stopped(config, Duration::ZERO)?;
        let paths = log_dir_paths(config);
        let log = config.metadata_log_dir.join(METADATA_PARTITION);
        let names = match marker::find(&config.metadata_log_dir) {
            Some(_) => None,
            None => if_exists(list_names(&log)).map_err(FileError::at(&log, "list"))?,
        };
        let metadata = stamp(names.iter().flatten().map(|name| log.join(name)).collect())?;
        let rewritten = paths
            .iter()
            .flat_map(|path| REWRITTEN_FILES.map(|name| path.join(name)));
        let broker = Some(stamp(rewritten.collect())?);
        Ok(Stamps { metadata, broker })
    }
}

/// Returns the stamp of those `files` that exist.
fn stamp(files: Vec<PathBuf>) -> Result<Stamp, FileError> {
    let mut stamp = Stamp::new();
    for path in files {
        if let Some(file) = if_exists(fs::metadata(&path)).map_err(FileError::at(&path, "stat"))? {
            let (size, seconds, nanos) = (file.size(), file.mtime(), file.mtime_nsec());
            stamp.insert(format!("{} {size} {seconds}.{nanos:09}", path.display()));
        }
    }
    Ok(stamp)
}
