//! Runs the checks of a revert, and computes or reads the journal of each directory. Writes nothing.

use std::cmp::Reverse;
use std::path::PathBuf;

use kraft_bridge_diagnostics::{Code, Finding, accept, count_blockers};
use serde::Serialize;

use super::changes::Changes;
use super::journal::{RevertJournal, RevertRun};
use super::replicas::{self, SortedReplicas};
use super::state::{self, DirectoryState, Stage};
use super::{BrokerRevert, identity, metadata_log, space};
use crate::coordinator::{
    CoordinatorTopic, Inspection, STOPPED_GROUPS, inspect_replica, unsupported_compression,
};
use crate::{BrokerDirError, LogDir, ReplicaName};

/// The revert of one broker's log directories.
pub struct RevertPlan<'a> {
    pub(super) revert: &'a BrokerRevert<'a>,
    /// The directories with the journals to execute, the metadata log directory first.
    pub(super) states: Vec<DirectoryState<'a>>,
    /// Findings, most severe first.
    pub findings: Vec<Finding>,
}

/// The changes to one log directory.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DirectorySummary {
    /// Path of the log directory.
    pub path: PathBuf,
    /// The stage before this command.
    pub stage: Stage,
    /// The subdirectories that are removed.
    pub removed_directories: Vec<String>,
    /// The number of files that are set aside, including the originals of converted segments.
    pub files_set_aside: usize,
    /// The number of segments that are converted.
    pub converted_segments: usize,
    /// The size of the converted segments.
    pub converted_bytes: u64,
}

impl<'a> RevertPlan<'a> {
    /// Plans the revert of scanned directories, or the rest of an interrupted one. `findings` are the caller's.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read, or if a segment cannot be converted.
    pub fn new(
        revert: &'a BrokerRevert<'a>,
        directories: &'a [LogDir],
        findings: Vec<Finding>,
    ) -> Result<RevertPlan<'a>, BrokerDirError> {
        let states = DirectoryState::read_all(directories)?;
        let mut plan = RevertPlan {
            revert,
            states,
            findings,
        };
        plan.check_stopped(directories);
        let identities = identity::check_owners(revert, &plan.states, &mut plan.findings);
        if plan.states.iter().any(|state| state.stage != Stage::Untouched) {
            plan.check_resumable();
        } else {
            identity::check_directories(revert, &plan.states, &identities, &mut plan.findings);
            for directory in directories.iter().filter(|directory| directory.is_metadata) {
                plan.findings
                    .extend(metadata_log::check(revert, directory, &identities)?);
            }
            plan.compute_journals()?;
        }
        // A directory without `meta.properties` is left to the broker, which formats it.
        plan.states.retain(|state| state.journal.is_some());
        plan.findings.extend(space::check(&plan.states)?);
        accept(&mut plan.findings, revert.accepted);
        plan.findings.sort_by_key(|finding| Reverse(finding.severity));
        Ok(plan)
    }

    /// Returns true if any finding is a blocker.
    pub fn is_blocked(&self) -> bool {
        count_blockers(&self.findings) > 0
    }

    /// Returns true if an earlier `--apply` has completed.
    pub fn is_complete(&self) -> bool {
        !self.states.is_empty() && self.states.iter().all(|state| state.stage == Stage::Reverted)
    }

    /// Summarizes the changes to each directory.
    pub fn summaries(&self) -> Vec<DirectorySummary> {
        let summary = |state: &DirectoryState<'_>| {
            state.journal.as_ref().map(|journal| DirectorySummary {
                path: state.scan.path.clone(),
                stage: state.stage,
                removed_directories: journal.removed.keys().cloned().collect(),
                files_set_aside: journal.set_aside.len(),
                converted_segments: journal.converted.len(),
                converted_bytes: journal.converted.values().sum(),
            })
        };
        self.states.iter().filter_map(summary).collect()
    }

    fn run(&self, directories: Vec<PathBuf>) -> RevertRun {
        RevertRun {
            release: self.revert.release,
            end_offset: self.revert.end.offset.0,
            end_epoch: self.revert.end.epoch.0,
            directories,
        }
    }

    fn check_stopped(&mut self, directories: &[LogDir]) {
        if !self.revert.is_dry_run {
            self.findings.extend(state::check_stopped(directories));
            let live = Code::RevertExportLive.summary_at("--from");
            self.findings.extend(self.revert.is_export_live.then_some(live));
        }
    }

    /// Checks a revert that has started. The other checks passed before it did, and no broker has run since.
    fn check_resumable(&mut self) {
        self.findings.extend(state::check_complete(&self.states));
        let mut started = self
            .states
            .iter()
            .filter_map(|state| Some((state.scan, state.started()?)));
        if let Some((directory, RevertJournal { run, .. })) = started.next() {
            let requested = self.run(run.directories.clone());
            if requested != *run {
                let problem = format!("the earlier --apply had {run}, but this one has {requested}");
                self.findings
                    .push(Code::RevertOtherRun.at_file(&directory.path, problem));
            }
        }
        // A broker that started between the last two steps has not used the directories that are in progress.
        if self.states.iter().all(|state| state.stage != Stage::InProgress) {
            self.findings
                .extend(self.states.iter().filter_map(DirectoryState::check_not_used));
        }
    }

    fn compute_journals(&mut self) -> Result<(), BrokerDirError> {
        let revert = self.revert;
        self.states.retain(|state| state.scan.meta_properties.is_some());
        let sorted: Vec<(&LogDir, SortedReplicas<'_>)> = (self.states.iter())
            .map(|state| (state.scan, replicas::sort(revert, state.scan, &mut self.findings)))
            .collect();
        replicas::compare(revert, &sorted, &mut self.findings);
        let is_running = sorted.iter().any(|(directory, _)| directory.in_use);
        let mut inspection = inspect(revert, &sorted, is_running)?;
        self.findings.append(&mut inspection.findings);
        let run = self.run(
            sorted
                .iter()
                .map(|(directory, _)| directory.path.clone())
                .collect(),
        );
        for (state, replicas) in self.states.iter_mut().zip(&sorted) {
            state.journal = Some(Changes::journal(
                revert,
                &run,
                replicas,
                &inspection,
                &mut self.findings,
            )?);
        }
        Ok(())
    }
}

/// Reads the records of the replicas that are kept.
fn inspect(
    revert: &BrokerRevert<'_>,
    directories: &[(&LogDir, SortedReplicas<'_>)],
    is_running: bool,
) -> Result<Inspection, BrokerDirError> {
    let mut all = Inspection::default();
    for (directory, replicas) in directories {
        for replica in &replicas.kept {
            let path = directory.path.join(&replica.directory);
            all.findings
                .extend(unsupported_compression(&path, revert.release)?);
            let Some(topic) = CoordinatorTopic::from_name(&replica.name.topic) else {
                continue;
            };
            let mut found = inspect_replica(topic, &path, &revert.conversion, is_running)?;
            if !is_in_sync(revert, &replica.name) {
                // The members may have left since, and no change to the clients would resolve the blocker.
                found
                    .findings
                    .retain(|finding| !STOPPED_GROUPS.contains(&finding.code));
            }
            all.findings.extend(found.findings);
            all.converted.extend(found.converted);
            all.upgraded_groups.extend(found.upgraded_groups);
        }
    }
    Ok(all)
}

/// Returns true if the broker's replica has all committed records.
fn is_in_sync(revert: &BrokerRevert<'_>, replica: &ReplicaName) -> bool {
    let topic = revert.image.topics.get(&replica.topic);
    let partition = topic.and_then(|topic| topic.partitions.get(&replica.partition));
    partition.is_some_and(|partition| partition.is_leader_candidate(revert.node.id))
}
