//! Computes the steps and findings for each log directory. Performs no I/O.

mod committed;
mod epochs;
mod identity;
mod leftovers;
mod replicas;
mod strays;

use std::path::PathBuf;

pub(super) use identity::check_owner;
use kraft_bridge_diagnostics::{Accept, Class, Code, Finding, Severity, count_blockers};
pub use leftovers::ran_in_kraft_mode;
pub(super) use leftovers::unused_metadata_log;
pub(super) use replicas::topic_id;
use serde::Serialize;
use strays::Restorations;

use super::scan::LogDir;
use super::step::{FileChange, FileStep};
use super::{BrokerNode, ExpectedState};

/// The changes that one broker's log directories need.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PreparePlan {
    /// One plan per log directory, in configuration order.
    pub directories: Vec<DirectoryPlan>,
    /// Findings, most severe first.
    pub findings: Vec<Finding>,
    /// True if the broker has run in KRaft mode since an earlier `--apply`, so `--undo` is impossible.
    pub ran_in_kraft_mode: bool,
    /// True if the broker started in KRaft mode without being prepared, and its strays are being or have been
    /// restored.
    pub restores_strays: bool,
}

/// The changes that one log directory needs.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DirectoryPlan {
    /// Path of the log directory.
    pub path: PathBuf,
    /// Number of replica directories, including deleted and stray ones.
    pub replicas: usize,
    /// Steps in execution order.
    pub steps: Vec<FileStep>,
}

impl PreparePlan {
    /// Computes the plan that brings the directories of broker `node` to the `expected` state.
    pub fn new(expected: &ExpectedState, node: BrokerNode, directories: &[LogDir]) -> PreparePlan {
        let mut findings = Vec::new();
        let restorations = Restorations::new(expected, directories, &mut findings);
        let restores_strays = !restorations.is_empty() || directories.iter().any(LogDir::is_restoring);
        let mut metadata_logs = directories
            .iter()
            .filter_map(|directory| directory.metadata_partition.as_ref());
        let has_metadata_log = metadata_logs.any(|log| log.has_records);
        if !restores_strays {
            replicas::check_source(expected, directories, &mut findings);
        }
        let mut plans = Vec::new();
        for directory in directories {
            check_not_running(directory, &mut findings);
            // While a broker runs, and after it has run in KRaft mode, topics can be newer than the source.
            if !(directory.in_use || has_metadata_log || restores_strays) {
                committed::check(expected, directory, &mut findings);
            }
            let mut steps = replicas::steps(expected, directory, &restorations, &mut findings);
            steps.extend(restorations.steps(directory));
            // Group steps by kind, so that they are executed in batches.
            steps.sort_by_key(|step| !matches!(step.change, FileChange::Write { .. }));
            steps.extend(leftovers::steps(node, directory, restores_strays, &mut findings));
            plans.push(DirectoryPlan {
                path: directory.path.clone(),
                replicas: directory.replicas.len(),
                steps,
            });
        }
        let identities = identity::steps(expected, node, directories, &mut findings);
        for (plan, step) in plans.iter_mut().zip(identities) {
            plan.steps.extend(step);
        }
        replicas::compare(expected, directories, &restorations, &mut findings);
        let ran_in_kraft_mode = restores_strays
            || directories
                .iter()
                .any(|directory| ran_in_kraft_mode(directory, node));
        PreparePlan {
            directories: plans,
            findings: Vec::new(),
            ran_in_kraft_mode,
            restores_strays,
        }
        .with_findings(findings)
    }

    /// Downgrades blockers to warnings if they can be overridden and `accepts` returns true for their code.
    pub fn with_accepted(mut self, accepts: impl Fn(Code) -> bool) -> PreparePlan {
        for finding in &mut self.findings {
            if finding.code.info().class == Class::Blocker(Accept::ByCode) && accepts(finding.code) {
                finding.severity = Severity::Warning;
            }
        }
        self
    }

    /// Adds findings, such as those about the znodes that the plan depends on.
    pub fn with_findings(mut self, more: impl IntoIterator<Item = Finding>) -> PreparePlan {
        self.findings.extend(more);
        self.findings
            .sort_by(|a, b| b.severity.cmp(&a.severity).then_with(|| a.cmp(b)));
        self
    }

    /// Returns true if any finding is a blocker.
    pub fn is_blocked(&self) -> bool {
        count_blockers(&self.findings) > 0
    }

    /// Returns true if the plan has no steps.
    pub fn is_empty(&self) -> bool {
        self.directories
            .iter()
            .all(|directory| directory.steps.is_empty())
    }
}

fn check_not_running(directory: &LogDir, findings: &mut Vec<Finding>) {
    if directory.in_use {
        findings.push(Code::BrokerRunning.at_file(
            &directory.path,
            "the directory is locked by a running Kafka process",
        ));
    }
}
