//! The rules before a stop: a restart may change only the settings that the plan has announced.

use kraft_bridge_config::Properties;
use kraft_bridge_diagnostics::{Code, Finding, Severity, downgrade_blockers};
use kraft_bridge_plan::check::{RunningNode, is_retention};
use kraft_bridge_plan::sequencer::{Goal, Launch, Restart};
use kraft_bridge_plan::{Manifest, RunningConfig};

use super::Reading;
use super::inputs::Inputs;
use crate::{Expected, Origin, Verdict};

/// Reports each setting that a restart would change, and each that is unknown.
///
/// `reading` is [aligned](Inputs::align), and `inputs` has the files of its launch and of those that follow.
/// `started_with` is the file of the node's last start, if the reading is only assumed.
pub(crate) fn restart(
    expected: Expected<'_>,
    restart: &Restart,
    reading: &Reading,
    inputs: &Inputs,
    started_with: Option<&RunningConfig>,
) -> Verdict {
    let id = restart.running.node;
    let mut findings = differences(expected, &restart.next, reading, inputs);
    findings.extend(reading.doubt.clone());
    findings.extend(start_blockers(expected.manifest, restart, reading, inputs));
    if expected.goal == Goal::RollBack && is_unchecked(expected, restart) {
        // What this start has changed can be the reason for the rollback.
        for finding in findings.iter_mut().filter(|finding| keeps_data(finding)) {
            finding.severity = Severity::Warning;
        }
    }
    if reading.is_assumed {
        let on_host = reading.process.as_ref().map(|process| &process.settings);
        for config in started_with.into_iter().chain(on_host) {
            findings.extend(reduced_since_stop(expected.manifest, restart, config, inputs));
        }
    }
    let mut findings = expected.accept(findings);
    // `preflight` has reported the changes that the plan itself makes.
    findings.retain(|finding| {
        finding.severity == Severity::Blocker
            || ![Code::SettingChanged, Code::RetentionReduced].contains(&finding.code)
    });
    let origin = if restart.is_interrupted {
        Origin::Step
    } else {
        Origin::Check(format!("settings of node {id}"))
    };
    expected.verdict(origin, findings)
}

/// Returns true if a node runs, but its start has not passed its comparison.
pub(super) fn is_unchecked(expected: Expected<'_>, restart: &Restart) -> bool {
    !restart.is_interrupted && expected.position.down.contains(&restart.running.node)
}

/// Reports the reasons why a node's `file` in the plan is not known to equal what it runs, or what its next start
/// would read. No step restarts the node.
pub(super) fn final_file(manifest: &Manifest, reading: Reading, file: &Properties) -> Vec<Finding> {
    let changes = RunningNode::new(manifest, reading.launch, &reading.config).overrides(file);
    let changes = changes
        .into_iter()
        .map(|change| Code::FileNotInEffect.at(change.path, change.problem));
    let edits = edits_on_host(&reading, file).into_iter().map(|edit| {
        edit.with_advice(
            "the edit has no effect until the node restarts, and the plan's files lack it",
            "to keep a broker's edit, restart that broker, and run `kraft-bridge plan --refresh PLAN`. Otherwise undo it",
        )
    });
    let doubt = reading.doubt.filter(|doubt| doubt.severity == Severity::Blocker);
    let mut findings = Vec::from_iter(changes.chain(edits).chain(doubt));
    downgrade_blockers(&mut findings);
    findings
}

/// Reports what would keep a node from starting, or from applying its dynamic configs.
fn start_blockers(
    manifest: &Manifest,
    restart: &Restart,
    reading: &Reading,
    inputs: &Inputs,
) -> Vec<Finding> {
    let node = RunningNode::new(manifest, reading.launch, &reading.config);
    let dynamic = inputs.dynamic.as_ref().unwrap_or(&reading.config.dynamic);
    let mut findings = reading.config.unusable_log_dirs(node.id);
    for &launch in restart.next.iter().filter(|launch| launch.node == node.id) {
        findings.extend(node.rejected_dynamic_configs(dynamic, inputs.file(launch), manifest.release));
    }
    findings
}

/// Reports a longer retention in a `config` that a stopped broker may have run with. Accepting that its settings are
/// unknown must not cover that.
fn reduced_since_stop(
    manifest: &Manifest,
    restart: &Restart,
    config: &RunningConfig,
    inputs: &Inputs,
) -> Vec<Finding> {
    let fix = "to keep the longer retention, run `kraft-bridge plan --refresh PLAN --broker-config FILE` with a copy of \
               the broker's file";
    let node = RunningNode::new(manifest, restart.running, config);
    let own = restart.next.iter().filter(|launch| launch.node == node.id);
    let findings = own.flat_map(|&launch| node.reduced_retention(inputs.file(launch)));
    findings.map(|finding| finding.with_fix(fix)).collect()
}

pub(super) fn differences(
    expected: Expected<'_>,
    next: &[Launch],
    reading: &Reading,
    inputs: &Inputs,
) -> Vec<Finding> {
    let manifest = expected.manifest;
    let node = RunningNode::new(manifest, reading.launch, &reading.config);
    let planned = (expected.goal == Goal::Migrate).then(|| inputs.file(reading.launch));
    let mut findings = Vec::new();
    for &launch in next {
        let release = launch.program.newest_release(manifest);
        findings.extend(node.compare(inputs.file(launch), release, planned));
    }
    if let Some(&first) = next.first().filter(|launch| launch.node == node.id) {
        let mut edits = lost_edits(expected, reading, inputs, first);
        edits.retain(|edit| findings.iter().all(|other| other.key() != edit.key()));
        findings.extend(edits);
    }
    findings
}

/// Reports the edits that `next` would undo although they have no effect now, or in the next mode.
fn lost_edits(expected: Expected<'_>, reading: &Reading, inputs: &Inputs, next: Launch) -> Vec<Finding> {
    let node = RunningNode::new(expected.manifest, reading.launch, &reading.config);
    let mut edits = Vec::new();
    // A revert keeps the running values for its undo.
    if !matches!(expected.goal, Goal::Revert(_)) {
        edits = node.ineffective_edits(inputs.file(reading.launch));
    }
    edits.extend(edits_on_host(reading, inputs.file(next)));
    edits
}

/// Reports the values that the file on a running node's host has, but neither the node nor the `planned` file.
fn edits_on_host(reading: &Reading, planned: &Properties) -> Vec<Finding> {
    match &reading.process {
        Some(process) if process.is_modified && !reading.is_assumed => {
            let (path, file) = (&process.command_line.path, process.settings.properties());
            reading
                .config
                .edits_on_host(reading.launch.node, path, &file, Some(planned))
        }
        _ => Vec::new(),
    }
}

/// Returns true for a changed or unknown setting with which no broker deletes data.
fn keeps_data(finding: &Finding) -> bool {
    match finding.code {
        Code::RestartChangesSetting => finding.impact != Code::RetentionReduced.info().impact,
        Code::SettingsNotChecked => !finding.key().is_some_and(is_retention),
        _ => false,
    }
}
