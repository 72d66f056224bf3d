//! Decides from a plan's journal whether `finalize`, `revert` and `verify` can run.

use anyhow::ensure;
use kraft_bridge_diagnostics::name_brokers;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_observe::cluster::current_journal;
use kraft_bridge_observe::cluster::once::broker_responds;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::{Goal, Options, Rejection, Sequencer, position, require_no_revert};
use kraft_bridge_plan::{Method, Plan, Stage, quoted};

use super::operations::{check_capture, verify_inputs};
use crate::VerifyOptions;

/// Returns a problem unless `apply` has reached the confirmation.
///
/// # Errors
///
/// Fails if the journal is unreadable or does not match the plan.
pub(crate) fn unfinished_steps(plan: &Plan) -> anyhow::Result<Option<String>> {
    let entries = current_journal(plan)?;
    let position = position(&plan.manifest, &entries)?;
    if let Err(rejection) = require_no_revert(&plan.manifest, &entries) {
        return Ok(Some(rejection.to_string()));
    }
    let is_ready =
        position.goal == Goal::Migrate && (position.is_at_confirmation || position.is_past_rollback);
    Ok((!is_ready).then(|| {
        let plan = quoted(&plan.path);
        format!("the migration has not reached the last point of rollback; `kraft-bridge status {plan}` shows the next command")
    }))
}

/// Returns the inputs of a plan, with the data check unless the brokers of an offline migration are stopped.
///
/// # Errors
///
/// Fails if the controllers are not running, a revert has begun, or the capture is out of date.
pub(crate) fn inputs_of_verify(plan: &Plan, watch: bool) -> anyhow::Result<(Source, VerifyOptions)> {
    let entries = current_journal(plan)?;
    require_no_revert(&plan.manifest, &entries)?;
    let position = position(&plan.manifest, &entries)?;
    let has_controllers = plan.manifest.controllers().any(|node| {
        position
            .running
            .get(&node.id)
            .is_some_and(|launch| launch.stage != Stage::Original)
    });
    ensure!(
        has_controllers && (position.goal == Goal::Migrate || position.next.is_some()),
        "the plan's controllers are not running, so there is nothing to compare; run `kraft-bridge apply` first"
    );
    if plan.manifest.method == Method::Offline && !position.is_past_rollback {
        check_capture(plan)?;
    }
    let with_data = plan.manifest.method == Method::Online || position.is_past_rollback;
    verify_inputs(plan, with_data && !watch)
}

/// Returns the goal of `revert`, or the reason why it has none. `to` defaults to the release of a revert in progress.
///
/// # Errors
///
/// Fails if the journal is invalid, or if the plan cannot be reverted to the release.
pub(crate) fn revert_goal(
    plan: &Plan,
    to: Option<ZkRelease>,
    is_undo: bool,
) -> anyhow::Result<Result<Goal, Rejection>> {
    let entries = current_journal(plan)?;
    match Sequencer::new(&plan.manifest, &entries, Goal::UndoRevert, Options::default()) {
        Err(Rejection::NothingToUndo) if is_undo => return Ok(Err(Rejection::NothingToUndo)),
        _ if is_undo => return Ok(Ok(Goal::UndoRevert)),
        // This precedes the choice of the release, whose errors would mislead.
        Err(Rejection::BeforeRevert) => return Ok(Err(Rejection::BeforeRevert)),
        _ => {}
    }
    let recorded = match position(&plan.manifest, &entries)?.goal {
        Goal::Revert(release) => Some(release),
        _ => None,
    };
    Ok(Ok(Goal::Revert(plan.manifest.revert_release(to.or(recorded))?)))
}

/// Returns a problem if brokers are down although the journal has no revert to undo, because it may have been lost.
pub(crate) fn unrecorded_revert(plan: &Plan) -> Option<String> {
    let down = plan
        .manifest
        .brokers()
        .filter(|node| !node.broker.as_ref().is_some_and(|it| broker_responds(plan, it)));
    let down = Vec::from_iter(down.map(|node| node.id));
    (!down.is_empty()).then(|| {
        format!(
            "the journal records no revert, but there is no response from {}\nif PLAN/state was lost during a revert, \
             run `kraft-bridge step revert-broker --undo --config FILE` on each broker, with its KRaft-mode file\n\
             `{}` then starts the brokers in KRaft mode",
            name_brokers(&down),
            plan.command(Goal::Migrate)
        )
    })
}
