//! The checks of the settings: before a stop, after a start, and at the end of a run.

use std::time::Duration;

use kraft_bridge_config::keys::PROCESS_ROLES;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_files::atomic_file;
use kraft_bridge_files::private::FILE_MODE;
use kraft_bridge_network::clock::pause;
use kraft_bridge_observe::cluster::describe_nodes;
use kraft_bridge_plan::sequencer::{Goal, Launch, Restart, Scope};
use kraft_bridge_plan::{ConfirmedResources, Plan, RunningConfig};
use kraft_bridge_protocol::NodeId;

use super::inputs::alternatives;
use super::started::{self, Changes, Start};
use super::{Reading, judge, read};
use crate::{Context, Origin, Verdict};

/// The time in which a broker applies a dynamic config that was changed during the check.
const PROPAGATION_DELAY: Duration = Duration::from_secs(1);

/// Reports each setting that the restarts would change, and each that is unknown. Records the settings with which the
/// nodes' next starts are compared.
///
/// # Errors
///
/// Fails if a file of the plan is invalid or cannot be written.
pub fn check_restarts(context: &mut Context<'_>, restarts: &[Restart]) -> anyhow::Result<Verdict> {
    let readings = read::read_restarts(context, restarts)?;
    context.complete(Verdict::default(), |context, verdict| {
        for (restart, reading) in restarts.iter().zip(readings) {
            verdict.add(check_restart(context, restart, reading)?);
        }
        Ok(())
    })
}

fn check_restart(
    context: &mut Context<'_>,
    restart: &Restart,
    mut reading: Reading,
) -> anyhow::Result<Verdict> {
    let (plan, expected, launch) = (context.plan, context.expected, reading.launch);
    let record = context.store().settings(launch.node);
    // A start that has not passed its comparison must not become the reference.
    if !judge::is_unchecked(expected, restart) || !record.exists() {
        record.write(&reading)?;
    }
    context.memory.read_nodes.insert(launch.node);

    let launches = [alternatives(expected.manifest, launch), restart.next.clone()].concat();
    let inputs = read::inputs(context, launch.node, &launches)?;
    let started_with = reading.is_assumed.then(|| read::started_with(plan, launch.node));
    let started_with = started_with.transpose()?.flatten();
    inputs.align(expected.manifest, &mut reading);
    let verdict = judge::restart(expected, restart, &reading, &inputs, started_with.as_ref());
    if !matches!(expected.goal, Goal::Revert(_)) || restart.is_interrupted || expected.is_dry_run {
        return Ok(verdict);
    }
    context.complete(verdict, |_, verdict| {
        verdict.add(expected.verdict(Origin::Step, keep_for_undo(plan, launch, &reading.config)?));
        Ok(())
    })
}

/// Reports the brokers that retain less than before. It needs no node task, which can take many seconds.
///
/// # Errors
///
/// Fails if a file of the plan is invalid.
pub fn check_retention(context: &mut Context<'_>, launches: &[Launch]) -> anyhow::Result<Verdict> {
    judge_changes(context, |context| {
        let nodes = context.nodes(launches.iter().map(|launch| launch.node))?;
        let described = describe_nodes(context.plan, &nodes);
        let mut changes = Changes::new();
        for &launch in launches {
            // `check_started` repeats the request, and reports its failure.
            if let Ok(config) = &described[&launch.node] {
                changes.extend(read_start(context, launch)?.shortened_retention(config));
            }
        }
        Ok(changes)
    })
}

/// Reports each difference in the nodes' settings, log directories and processes that the plan has not announced.
///
/// # Errors
///
/// Fails if a file of the plan is invalid.
pub fn check_started(context: &mut Context<'_>, launches: &[Launch]) -> anyhow::Result<Verdict> {
    let keeps_files = context.site.capabilities().keeps_files;
    judge_changes(context, |context| {
        let mut changes = Changes::new();
        for now in read::read_running(context, launches)? {
            changes.extend(read_start(context, now.launch)?.changes(now, keeps_files));
        }
        Ok(changes)
    })
}

/// Returns the nodes whose files in the plan are not known to equal what they run with `launches`, or what their hosts
/// have, and the verdict with the reasons.
///
/// # Errors
///
/// Fails if a file of the plan is invalid.
pub fn check_final_files(
    context: &mut Context<'_>,
    launches: &[Launch],
) -> anyhow::Result<(Vec<NodeId>, Verdict)> {
    let expected = context.expected;
    let (mut nodes, mut all) = (Vec::new(), Vec::new());
    for reading in read::read_running(context, launches)? {
        let launch = reading.launch;
        let findings = judge::final_file(
            expected.manifest,
            reading,
            &read::plan_file(context.plan, launch)?,
        );
        nodes.extend((!findings.is_empty()).then_some(launch.node));
        all.extend(findings);
    }
    Ok((
        nodes,
        expected.verdict(Origin::Check("final files".to_owned()), all),
    ))
}

/// Judges the changes that `find` returns. A blocker must persist.
fn judge_changes(
    context: &mut Context<'_>,
    find: impl Fn(&Context<'_>) -> anyhow::Result<Changes>,
) -> anyhow::Result<Verdict> {
    let verdict = started::verdict(context.expected, find(context)?);
    if !verdict.is_blocked() {
        return Ok(verdict);
    }
    pause(PROPAGATION_DELAY);
    context.observer.observe(Scope::Nodes);
    Ok(match find(context) {
        Ok(repeated) if started::is_conclusive(&repeated) => started::verdict(context.expected, repeated),
        // An error refutes nothing, and must not keep a harmful broker running.
        _ => verdict,
    })
}

fn read_start<'a>(context: &Context<'a>, launch: Launch) -> anyhow::Result<Start<'a>> {
    let (plan, expected) = (context.plan, context.expected);
    let mut before = read::saved(plan, launch)?;
    if let Some(jvm) = before.process.as_mut().and_then(|process| process.jvm.as_mut()) {
        jvm.forget(&context.site.expected_changes(launch.node));
    }
    let file = read::plan_file(plan, launch)?;
    let is_edited =
        read::modified(file.path()) >= read::modified(context.store().settings(launch.node).path());
    let mut launches = vec![launch];
    if is_edited {
        launches.extend(alternatives(expected.manifest, before.launch));
    }
    Ok(Start {
        expected,
        launch,
        before,
        inputs: read::inputs(context, launch.node, &launches)?,
        is_edited,
    })
}

/// Writes the running values into the plan's KRaft-mode file for a node, which `revert --undo` starts it with.
fn keep_for_undo(plan: &Plan, launch: Launch, config: &RunningConfig) -> anyhow::Result<Vec<Finding>> {
    let mut document = read::document(plan, launch)?;
    let path = document.values().path().to_owned();
    let own = ConfirmedResources::new(&plan.view, [document.values()]);
    let mut findings = own.findings(launch.node, config, document.values());
    let changes = own.filter(config).update(&mut document, launch.node);
    if !changes.is_empty() && config.properties().non_empty(PROCESS_ROLES).is_some() {
        atomic_file::replace_with_mode(&path, &document.to_bytes(), FILE_MODE)?;
        let impact = "this file now has the running value, for `revert --undo`";
        findings.extend(changes.into_iter().map(|change| change.with_advice(impact, "")));
    }
    Ok(findings)
}
