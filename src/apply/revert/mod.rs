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
use std::time::Duration;

use anyhow::{Context, ensure};
use kraft_bridge_files::atomic_file::{self, sync_parent};
use kraft_bridge_guard::Store;
use kraft_bridge_guard::data::{self, check_reverted, reverted_topics};
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_node::revert::{CommittedMetadata, MetadataExport, export_file, receipt_file};
use kraft_bridge_node::task;
use kraft_bridge_node::task::revert::{DirectoryChanges, RevertInput, exports};
use kraft_bridge_observe::cluster::once::is_zookeeper_open;
use kraft_bridge_plan::sequencer::{Entry, Progress, RevertOperation, RevertTask, Task, position};
use kraft_bridge_plan::{Node, Plan, Stage};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, short_list};
use kraft_bridge_site::Outputs;
use kraft_bridge_terminal::Terminal;
use serde::Serialize;

use super::console::Console;
use super::{Driver, files, in_revert, interrupt};
use crate::workflows::revert::{MetadataOutput, MetadataRevert, Mode, TreeSummary, revert_metadata};

const ZOOKEEPER_TIMEOUT: Duration = Duration::from_mins(1);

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
                let options =
                    data::options(self.plan, Some(directory), &Store::new(self.plan).revert_data())?;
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
            view: self.plan.view.clone(),
            client: self.plan.zookeeper_client(),
            exports,
            old_configs: self.configs(self.plan),
            zookeeper_jaas: self.plan.existing_zookeeper_jaas(),
            release: self.release,
            accepted,
            backup: backup(self.plan),
            mode,
        })
    }

    /// Returns the files that a task reads besides the node's own.
    pub(super) fn files(&self, task: Task, node: &Node) -> Vec<PathBuf> {
        let Task::Revert(task @ (RevertTask::Check | RevertTask::CheckFinal | RevertTask::Apply)) = task
        else {
            return Vec::new();
        };
        let (plan, exports) = (self.plan, exports(self.plan, task != RevertTask::Check));
        let mut files = vec![plan.config(node, self.stage())];
        files.extend(plan.manifest.controllers().map(|it| export_file(&exports, it.id)));
        files.extend((task == RevertTask::Apply).then(|| receipt_file(&exports)));
        files
    }
}

impl<'a> Driver<'a> {
    /// Waits for ZooKeeper if the site has to start it.
    pub(super) fn restore_zookeeper(&mut self) -> anyhow::Result<()> {
        let Some(fix) = self.site.restore_zookeeper(self.is_dry_run)? else {
            return Ok(());
        };
        self.report(Progress::Waiting("ZooKeeper is not accepting connections".into()));
        let clock = Clock::start();
        while !is_zookeeper_open(self.plan)? {
            ensure!(
                clock.elapsed() < ZOOKEEPER_TIMEOUT && !interrupt::is_requested(),
                "a revert needs ZooKeeper, which is not accepting connections; {fix}"
            );
            pause(Duration::from_secs(1));
        }
        let warning = "ZooKeeper was down; it is defined and running again for the revert";
        self.report(Progress::Warning(warning.to_owned()));
        Ok(())
    }

    /// Runs a task of a revert, and stores its results.
    pub(super) fn run_revert_task(&mut self, task: RevertTask, nodes: &[&'a Node]) -> anyhow::Result<()> {
        let (plan, revert) = (self.plan, in_revert(&mut self.revert)?);
        let (directory, release, stages) = (&exports(plan, true), revert.release, revert.stages.clone());
        let input = |node: &Node| RevertInput {
            release,
            stage: stages.get(&node.id).copied().unwrap_or(Stage::Final),
        };
        match task {
            RevertTask::Export => store_exports(
                &exports(plan, false),
                &plan.manifest.cluster_id,
                self.send(nodes, |it| task::Export(input(it)))?,
            ),
            RevertTask::Check => {
                let changes = self.send(nodes, |it| task::CheckRevert(input(it)))?;
                in_revert(&mut self.revert)?.directories = changes.into_iter().flat_map(|it| it.1).collect();
                Ok(())
            }
            RevertTask::ExportFinal => {
                let (mut stamps, mut exports) = (Vec::new(), Vec::new());
                for (node, (own, export)) in self.send(nodes, |it| task::ExportFinal(input(it)))? {
                    stamps.push((node, own));
                    exports.push((node, export.unwrap_or_default()));
                }
                store_exports(directory, &plan.manifest.cluster_id, exports)?;
                stamps::store_exported(directory, &stamps)
            }
            RevertTask::CheckFinal => {
                let brokers = self.send(nodes, |it| task::CheckFinal(input(it)))?;
                data::store_stopped(directory, &Store::new(plan).revert_data(), brokers)
            }
            RevertTask::CheckStopped => {
                stamps::compare(directory, &self.send(nodes, |it| task::CheckStopped(input(it)))?)
            }
            RevertTask::Apply => {
                stamps::store_reverted(directory, &self.send(nodes, |it| task::ApplyRevert(input(it)))?)
            }
            RevertTask::CheckUndo => {
                stamps::compare_reverted(directory, &self.send(nodes, |it| task::CheckUndo(input(it)))?)
            }
            RevertTask::Undo => {
                stamps::remove_reverted(directory, nodes)?;
                self.send(nodes, |it| task::UndoRevert(input(it))).map(drop)
            }
            RevertTask::SetAside => self.send(nodes, |it| task::SetAside(input(it))).map(drop),
        }
    }
}

/// Replaces the content of `directory` with the controllers' exports. Ignores the output of other nodes.
///
/// # Errors
///
/// Fails unless each controller has returned its own export. None can be left out, so the voters that an export lists
/// do not decide which logs are compared.
fn store_exports(directory: &Path, cluster_id: &str, mut exports: Outputs<'_, String>) -> anyhow::Result<()> {
    exports.retain(|(node, _)| node.controller.is_some());
    for (node, text) in &exports {
        let export: MetadataExport = serde_json::from_str(text)
            .with_context(|| format!("controller {} on {} returned no valid export", node.id, node.host))?;
        export.require_origin(node.id, cluster_id)?;
    }
    files::recreate(directory)?;
    sync_parent(directory)?;
    for (node, export) in exports {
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

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::apply::tasks::tests::node;

    /// Returns an export without records that lists its controller as the only voter.
    pub(in crate::apply) fn export(controller: i32, cluster_id: &str) -> String {
        let export = serde_json::json!({
            "version": 1, "clusterId": cluster_id, "controller": controller, "voters": [controller],
            "endOffset": 0, "endEpoch": 0, "time": 0, "isLive": false, "records": "",
        });
        export.to_string()
    }

    #[test]
    fn only_a_controllers_own_export_is_stored() {
        let (root, broker, controller) = (tempfile::tempdir().unwrap(), node(1, true), node(9, false));
        let directory = root.path().join("exports");
        let store = |text| {
            store_exports(
                &directory,
                "c",
                vec![(&broker, export(1, "c")), (&controller, text)],
            )
        };

        store(export(9, "c")).unwrap();

        assert!(export_file(&directory, controller.id).exists());
        assert!(!export_file(&directory, broker.id).exists());
        for text in [export(8, "c"), export(9, "other"), String::new()] {
            assert!(store(text).is_err());
        }
    }
}
