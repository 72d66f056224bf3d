//! The work of a revert on a node's host.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::ensure;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_diagnostics::Code;
use kraft_bridge_files::atomic_file::{FileError, if_exists, list_names};
use kraft_bridge_log_dir::revert::RevertUndo;
use kraft_bridge_log_dir::{BrokerOffsets, log_dir_paths};
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_node::revert::MetadataExport;
use kraft_bridge_node::revert::broker::{RevertOptions, RevertOutput, revert_broker, undo_revert};
use kraft_bridge_observe::clock::report_time;
use kraft_bridge_plan::check::stores_on_host;
use kraft_bridge_plan::sequencer::RevertTask;
use kraft_bridge_plan::{Plan, Stage};
use kraft_bridge_raft::storage::file_names::METADATA_PARTITION;
use serde::{Deserialize, Serialize};

use super::runner::Runner;
use super::{directories, process};

/// The time for a node to exit after it has closed its ports, which is all that the manual executor observes.
const EXIT_TIMEOUT: Duration = Duration::from_secs(60);
/// Files in each log directory that a broker rewrites whenever it runs, in either mode.
const REWRITTEN_FILES: [&str; 2] = [".kafka_cleanshutdown", "replication-offset-checkpoint"];

/// The findings of `revert-broker` about its two files. A plan compares the running broker instead.
const FILE_DIFFERENCES: [Code; 2] = [Code::RestartChangesSetting, Code::SettingsNotChecked];

/// The parameters of a [`RevertTask`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct RevertInput {
    pub(crate) release: ZkRelease,
    /// The stage of the file that the node has in KRaft mode.
    pub(crate) stage: Stage,
}

/// The name, size and modification time of each of the files that a node changes when it runs.
pub(crate) type Stamp = BTreeSet<String>;

/// The changes that `revert-broker` would make to a log directory.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct DirectoryChanges {
    pub(crate) files_set_aside: usize,
    pub(crate) converted_segments: usize,
}

/// Returns the directory with the exports: the final ones, or those for the checks before the outage.
pub(crate) fn exports(plan: &Plan, is_final: bool) -> PathBuf {
    plan.state()
        .join(if is_final { "revert" } else { "revert-check" })
}

impl Runner<'_> {
    pub(super) fn revert(&mut self, task: RevertTask, input: RevertInput) -> anyhow::Result<()> {
        let config = self.load(input.stage)?;
        match task {
            RevertTask::Export => self.export(&config)?,
            RevertTask::Check => self.check_broker(task, input)?,
            RevertTask::ExportFinal => {
                self.stamp(&config, EXIT_TIMEOUT)?;
                if self.node.controller.is_some() {
                    self.export(&config)?;
                }
            }
            RevertTask::CheckFinal => {
                self.check_broker(task, input)?;
                // `meta.properties` does not show the mode: it keeps version 0 in an online migration.
                let offsets = BrokerOffsets::record(&self.config(input.stage), report_time()?, |_| Ok(()))?;
                self.response.offsets = Some(serde_json::to_string_pretty(&offsets)?);
            }
            RevertTask::CheckStopped => self.stamp(&config, Duration::ZERO)?,
            RevertTask::Apply => {
                let output = self.revert_broker(task, input)?;
                ensure!(output.applied, "blockers were found:\n{output}");
                self.log(&output);
                self.stamp(&config, Duration::ZERO)?;
            }
            RevertTask::CheckUndo => self.check_undo(&config)?,
            RevertTask::Undo => {
                let output = undo_revert(&self.config(input.stage))?;
                ensure!(output.findings.is_empty(), "blockers were found:\n{output}");
                self.log(&output);
            }
            RevertTask::SetAside => self.clear_controller(&config)?,
        }
        Ok(())
    }

    fn export(&mut self, config: &KafkaConfig) -> anyhow::Result<()> {
        let export = MetadataExport::read(config)?;
        let (found, expected) = (&export.cluster_id, &self.plan.manifest.cluster_id);
        ensure!(
            found == expected,
            "{} belongs to cluster {found}, but the plan is for cluster {expected}; check that the task runs on \
             this node's host",
            config.metadata_log_dir.display()
        );
        self.response.export = Some(serde_json::to_string_pretty(&export)?);
        Ok(())
    }

    fn check_broker(&mut self, task: RevertTask, input: RevertInput) -> anyhow::Result<()> {
        directories::check_access(&self.load(input.stage)?, rustix::process::geteuid())?;
        let mut output = self.revert_broker(task, input)?;
        output
            .findings
            .retain(|finding| !FILE_DIFFERENCES.contains(&finding.code));
        self.response.findings.extend(output.findings);
        let changes = output.directories.iter().map(|directory| DirectoryChanges {
            files_set_aside: directory.files_set_aside,
            converted_segments: directory.converted_segments,
        });
        self.response.directories = changes.collect();
        let stage = self.plan.manifest.revert_stage(input.release);
        self.require_no_blockers(stores_on_host(self.plan, self.node, stage))
    }

    fn check_undo(&mut self, config: &KafkaConfig) -> anyhow::Result<()> {
        self.stamp(config, Duration::ZERO)?;
        let blockers = RevertUndo::new(&directories::scan(config)?)?.blockers;
        if blockers.iter().any(|it| it.code == Code::RevertNotInKraftMode) {
            // The fix depends on the other brokers.
            self.response.has_run_in_zookeeper_mode = true;
            return Ok(());
        }
        self.require_no_blockers(blockers)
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

    /// Waits until the node has exited, and adds the stamps that show a later run to the response.
    fn stamp(&mut self, config: &KafkaConfig, timeout: Duration) -> anyhow::Result<()> {
        process::require_stopped(config, timeout)?;
        let paths = log_dir_paths(config);
        let log = config.metadata_log_dir.join(METADATA_PARTITION);
        let names = if_exists(list_names(&log)).map_err(FileError::at(&log, "list"))?;
        self.response.metadata_stamp = stamp(names.iter().flatten().map(|name| log.join(name)).collect())?;
        let rewritten = paths
            .iter()
            .flat_map(|path| REWRITTEN_FILES.map(|name| path.join(name)));
        self.response.broker_stamp = stamp(rewritten.collect())?;
        Ok(())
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
