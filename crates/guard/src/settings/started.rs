//! The rules after a start: a node has the settings and the process that it had before its stop.

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_plan::check::RunningNode;
use kraft_bridge_plan::sequencer::{Goal, Harm, Launch};
use kraft_bridge_plan::{Program, RunningConfig};
use kraft_bridge_protocol::NodeId;

use super::inputs::Inputs;
use super::judge::differences;
use super::reading::{Reading, not_checked};
use crate::{Expected, Origin, Verdict};

/// Findings with their nodes.
pub(crate) type Changes = Vec<(NodeId, Finding)>;

/// A node that has started, and its record.
pub(crate) struct Start<'a> {
    pub(crate) expected: Expected<'a>,
    pub(crate) launch: Launch,
    /// The reading before the stop.
    pub(crate) before: Reading,
    /// It has the file of `launch`, and if that `is_edited`, also the alternatives of the launch `before`.
    pub(crate) inputs: Inputs,
    /// True if the file of `launch` was edited since that reading.
    pub(crate) is_edited: bool,
}

impl Start<'_> {
    /// Reports the settings with which the node retains less than before.
    pub(crate) fn shortened_retention(self, config: &RunningConfig) -> Changes {
        let id = self.launch.node;
        let findings = self.changed_settings(config).into_iter();
        let shortened = findings.filter(|finding| finding.code == Code::RetentionShortened);
        shortened.map(|finding| (id, finding)).collect()
    }

    /// Reports each difference in the node's settings, log directories and process that the plan has not announced.
    /// `keeps_files` is that capability of the site.
    pub(crate) fn changes(self, now: Reading, keeps_files: bool) -> Changes {
        let id = self.launch.node;
        let process = self.changed_process(&now, keeps_files);
        let mut findings = self.changed_settings(&now.config);
        findings.extend(now.config.unusable_log_dirs(id));
        findings.extend(process);
        let impact = "the node may have started with other settings than its file has";
        findings.extend(
            now.doubt
                .map(|doubt| not_checked(doubt.path, doubt.problem, impact)),
        );
        findings.into_iter().map(|finding| (id, finding)).collect()
    }

    /// Compares the node's record with its file, and that file and the dynamic configs with the settings in effect.
    fn changed_settings(mut self, config: &RunningConfig) -> Vec<Finding> {
        let (manifest, file) = (self.expected.manifest, self.inputs.file(self.launch));
        let config = self.inputs.replaced.applied_to(config, file);
        let node = RunningNode::new(manifest, self.launch, &config);
        let mut findings = node.overrides(file);
        if !self.is_broker() {
            return findings;
        }
        let before = &mut self.before;
        findings.extend(node.changed_references(&before.config, file));
        let dynamic = self.inputs.dynamic.as_ref().unwrap_or(&config.dynamic);
        findings.extend(node.dropped_dynamic_configs(dynamic, &before.config, file));

        // The next comparison has passed with the record, or was accepted, unless the file was edited since.
        if !self.is_edited {
            return findings;
        }
        self.inputs.align(manifest, before);
        before.config.dynamic.extend(config.dynamic.clone());
        let edits = differences(self.expected, &[self.launch], before, &self.inputs);
        let mut edits = self.expected.accept(edits);
        edits.retain(|edit| edit.severity == Severity::Blocker && edit.code != Code::SettingsNotChecked);
        let recorded = RunningNode::new(manifest, before.launch, &before.config);
        findings.extend(edits.iter().map(|edit| recorded.as_changed(edit, file)));
        findings
    }

    fn changed_process(&self, now: &Reading, keeps_files: bool) -> Vec<Finding> {
        let id = self.launch.node;
        let problem = match [&self.before, now].map(|reading| reading.process.as_ref()?.jvm.as_ref()) {
            [Some(old), Some(new)] => return old.compare(new, id, keeps_files),
            _ if self.launch.program == Program::KraftBridge => return Vec::new(),
            // It is the controller's first start with Apache Kafka.
            [None, _] if !self.is_broker() => return Vec::new(),
            [None, _] => "its process was not read before the stop",
            [_, None] => "its process could not be read",
        };
        vec![Code::ProcessNotChecked.at(format!("node {id}"), problem)]
    }

    fn is_broker(&self) -> bool {
        self.expected
            .manifest
            .brokers()
            .any(|node| node.id == self.launch.node)
    }
}

/// Stops the brokers that retain less than before, in every direction. A rollback accepts all other changes.
pub(crate) fn verdict(expected: Expected<'_>, changes: Changes) -> Verdict {
    let (nodes, mut findings): (Vec<_>, Vec<_>) = changes.into_iter().unzip();
    for finding in &mut findings {
        if expected.goal == Goal::RollBack && finding.code != Code::RetentionShortened {
            finding.severity = finding.severity.min(Severity::Warning);
        }
    }
    let findings = expected.accept(findings);
    let is_harmful =
        |finding: &Finding| finding.code == Code::RetentionShortened && finding.severity == Severity::Blocker;
    let harmful = nodes
        .into_iter()
        .zip(&findings)
        .filter(|(_, finding)| is_harmful(finding));
    let harmful = harmful.map(|(id, _)| id).dedup().collect();
    expected
        .verdict(Origin::Step, findings)
        .halting(harmful, Harm::ShorterRetention)
}

/// Returns true if a second reading can replace the first. A node that has stopped responding refutes nothing.
pub(super) fn is_conclusive(changes: &Changes) -> bool {
    !changes
        .iter()
        .any(|(_, finding)| finding.code.info().is_inconclusive)
}
