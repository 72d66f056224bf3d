//! The tasks and operations of a revert.
//!
//! ```text
//! state/revert-check/   the exports for the checks before the outage, replaced by every run
//! state/revert/         the final exports, the offsets, the stamps, and the backup of ZooKeeper
//! ```
//!
//! A stamp describes the files that a node changes when it runs. It reveals a run that no `revert` observed.

mod configs;
mod removed;
mod stamps;

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use kraft_bridge_files::atomic_file::{self, sync_parent};
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_node::revert::{CommittedMetadata, export_file, receipt_file};
use kraft_bridge_observe::data_check::{check_reverted, reverted_topics};
use kraft_bridge_plan::sequencer::{Entry, RevertOperation, RevertTask, Task, position};
use kraft_bridge_plan::{Node, Plan, Stage};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, short_list};
use kraft_bridge_terminal::Terminal;
use serde::Serialize;

use super::console::Console;
use super::executor::Executor;
use super::{data, files, tasks};
use crate::apply::task::revert::{DirectoryChanges, RevertInput, exports};
use crate::apply::task::{Request, Response};
use crate::workflows::revert::{MetadataOutput, MetadataRevert, Mode, TreeSummary, revert_metadata};

/// One run of a plan's revert or its undo.
pub(super) struct Revert<'a> {
    plan: &'a Plan,
    release: ZkRelease,
    /// The stage of the file that each node was last started with in KRaft mode, if it is not the final one.
    stages: BTreeMap<NodeId, Stage>,
    /// The tree and the changes to the directories, according to the checks before the outage.
    tree: Option<TreeSummary>,
    directories: Vec<DirectoryChanges>,
}

/// The changes that a revert would make.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RevertChanges {
    metadata: TreeSummary,
    /// The number of segments that are converted on all brokers.
    converted_segments: usize,
    /// The number of files that are set aside on all brokers.
    files_set_aside: usize,
    /// The program that the brokers start with.
    program: String,
    /// The files that they start with.
    configs: Vec<PathBuf>,
    /// False if `--apply` has yet to generate those files.
    has_configs: bool,
}

/// Returns the backup of ZooKeeper from before the revert.
pub(super) fn backup(plan: &Plan) -> PathBuf {
    exports(plan, true).join("zookeeper-backup.capture")
}

impl<'a> Revert<'a> {
    pub(super) fn new(plan: &'a Plan, journal: &[Entry], release: ZkRelease) -> anyhow::Result<Revert<'a>> {
        let position = position(&plan.manifest, journal)?;
        let launches = position.running.into_values();
        let unfinished = launches.filter(|launch| matches!(launch.stage, Stage::Migration | Stage::Kraft));
        let revert = Revert {
            plan,
            release,
            stages: unfinished.map(|launch| (launch.node, launch.stage)).collect(),
            tree: None,
            directories: Vec::new(),
        };
        if position.revert.is_none_or(|state| !state.has_written) {
            revert.write_configs()?;
        }
        Ok(revert)
    }

    /// Returns the stage of the files that the brokers start with in ZooKeeper mode.
    pub(super) fn stage(&self) -> Stage {
        self.plan.manifest.revert_stage(self.release)
    }

    /// Returns the changes that a revert of `plan` would make; `None` unless the checks have run.
    pub(super) fn changes(self, plan: &Plan) -> Option<RevertChanges> {
        let (configs, directories) = (self.configs(plan), self.directories.iter());
        let mut metadata = self.tree.filter(|_| !self.directories.is_empty())?;
        metadata.backup = backup(plan);
        Some(RevertChanges {
            metadata,
            converted_segments: directories
                .clone()
                .map(|changes| changes.converted_segments)
                .sum(),
            files_set_aside: directories.map(|changes| changes.files_set_aside).sum(),
            program: plan.manifest.revert_program(self.release).to_string(),
            has_configs: configs.iter().all(|path| path.exists()),
            configs,
        })
    }

    pub(super) fn operate(
        &mut self,
        operation: RevertOperation,
        console: &mut Console,
    ) -> anyhow::Result<()> {
        let findings = match operation {
            RevertOperation::Check => {
                let output = self.revert_metadata(Mode::DryRun, false)?;
                self.tree = Some(output.summary);
                output.findings
            }
            RevertOperation::CheckFinal => {
                CommittedMetadata::load(&exports(self.plan, true))?.require_stopped()?;
                self.revert_metadata(Mode::DryRun, true)?.findings
            }
            RevertOperation::Apply => {
                self.keep_configs()?;
                self.revert_metadata(Mode::Apply, true)?.findings
            }
            RevertOperation::Undo => self.revert_metadata(Mode::Undo, true)?.findings,
            RevertOperation::Verify => {
                let directory = exports(self.plan, true);
                let metadata = CommittedMetadata::load(&directory)?;
                let options = data::options(self.plan, Some(directory), &files::revert_data(self.plan))?;
                let mut findings = check_reverted(&metadata.cluster_id, metadata.image(), &options)?;
                if !self.plan.manifest.removed_brokers.is_empty() {
                    removed::allow_missing_offsets(&mut findings);
                }
                findings
            }
        };
        console.note(&findings);
        Ok(())
    }

    fn revert_metadata(&self, mode: Mode, is_final: bool) -> anyhow::Result<MetadataOutput> {
        let (manifest, exports) = (&self.plan.manifest, exports(self.plan, is_final));
        let mut accepted = manifest.accepted_for_revert();
        if !manifest.removed_brokers.is_empty() {
            let cluster = reverted_topics(CommittedMetadata::load(&exports)?.image());
            accepted.extend(removed::acceptances(&manifest.removed_brokers, &cluster)?);
        }
        revert_metadata(&MetadataRevert {
            exports,
            old_configs: self.configs(self.plan),
            zookeeper_jaas: self.plan.existing_zookeeper_jaas(),
            release: self.release,
            accepted,
            backup: backup(self.plan),
            mode,
        })
    }

    /// Runs a task and stores its results.
    pub(super) fn run_task(
        &mut self,
        task: RevertTask,
        nodes: &[&Node],
        executor: &Executor<'_>,
        console: &mut Console,
    ) -> anyhow::Result<()> {
        let plan = self.plan;
        let directory = exports(plan, !matches!(task, RevertTask::Export | RevertTask::Check));
        if task == RevertTask::Undo {
            stamps::remove_reverted(&directory, nodes)?;
        }
        let request = |node: &Node| self.request(task, node, &directory);
        let responses = tasks::exchange(plan, executor, nodes, request, console)?;
        match task {
            RevertTask::Export => store_exports(&directory, &responses)?,
            RevertTask::ExportFinal => {
                store_exports(&directory, &responses)?;
                stamps::store_exported(&directory, &responses)?;
            }
            RevertTask::CheckFinal => {
                tasks::store_offsets(&directory, &responses)?;
                data::store_stopped(&files::revert_data(plan), &responses)?;
            }
            RevertTask::CheckStopped => stamps::compare(&directory, &responses)?,
            RevertTask::CheckUndo => stamps::compare_reverted(&directory, &responses)?,
            RevertTask::Apply => stamps::store_reverted(&directory, &responses)?,
            RevertTask::Check => {
                let changes = responses.into_iter().map(|(_, response)| response.directories);
                self.directories = itertools::concat(changes);
            }
            RevertTask::Undo | RevertTask::SetAside => {}
        }
        Ok(())
    }

    fn request(&self, task: RevertTask, node: &Node, exports: &Path) -> anyhow::Result<Request> {
        let plan = self.plan;
        let mut request = Request::new(plan, Task::Revert(task), node, None)?;
        request.revert = Some(RevertInput {
            release: self.release,
            stage: self.stages.get(&node.id).copied().unwrap_or(Stage::Final),
        });
        if matches!(
            task,
            RevertTask::Check | RevertTask::CheckFinal | RevertTask::Apply
        ) {
            let exports = plan
                .manifest
                .controllers()
                .map(|node| export_file(exports, node.id));
            for path in exports.chain([plan.config(node, self.stage())]) {
                request.add_file(plan, &path)?;
            }
        }
        if task == RevertTask::Apply {
            request.add_file(plan, &receipt_file(exports))?;
        }
        Ok(request)
    }
}

/// Replaces the content of `directory` with the controllers' exports.
fn store_exports(directory: &Path, responses: &[(&Node, Response)]) -> anyhow::Result<()> {
    files::recreate(directory)?;
    sync_parent(directory)?;
    for (node, response) in responses.iter().filter(|(node, _)| node.controller.is_some()) {
        let export = response.export.as_ref();
        let export = export.with_context(|| format!("controller {} returned no export", node.id))?;
        atomic_file::write_new(&export_file(directory, node.id), export.as_bytes())?;
    }
    Ok(())
}

impl fmt::Display for RevertChanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut configs = short_list(self.configs.iter().map(|path| path.display()));
        if !self.has_configs {
            configs += "; `--apply` generates them from the plan's original files, so fix blockers there";
        }
        let brokers = format!(
            "set {} aside, convert {}, and write meta.properties with version 0",
            counted(self.files_set_aside, "file", "files"),
            counted(self.converted_segments, "segment", "segments")
        );
        let start = [
            ("brokers:", &brokers),
            ("program:", &self.program),
            ("files:", &configs),
        ];
        write!(f, "{}\n{}", self.metadata, Terminal::stdout().fields(start))
    }
}
