//! The `next:` lines of a run or a dry run that has failed.

use std::fmt::Display;

use kraft_bridge_health::Parallel;
use kraft_bridge_plan::sequencer::{Goal, Pace, Remedy};
use kraft_bridge_plan::{Plan, quoted};
use kraft_bridge_protocol::text::short_list;

use super::ApplyOptions;

/// Returns `--parallel` and `--interval` unless they have their defaults, each with a leading space.
pub(crate) fn pace_arguments(pace: &Pace) -> String {
    let parallel = (pace.parallel != Parallel::default()).then(|| format!(" --parallel {}", pace.parallel));
    let interval = (!pace.awaits_metadata).then(|| format!(" --interval {}s", pace.interval.as_secs()));
    parallel.into_iter().chain(interval).collect()
}

/// Returns a line for each remedy. If several controllers do not respond, a firewall is more likely than lost hosts.
pub(super) fn describe_all(
    remedies: &[Remedy],
    plan: &Plan,
    goal: Goal,
    options: &ApplyOptions,
) -> Vec<String> {
    let controller = |remedy: &Remedy| match remedy {
        Remedy::MoveController(id) => Some(*id),
        _ => None,
    };
    let silent = Vec::from_iter(remedies.iter().filter_map(controller));
    let are_several = silent.len() > 1;
    let others = remedies
        .iter()
        .filter(|remedy| !are_several || controller(remedy).is_none());
    let mut lines = Vec::from_iter(others.map(|remedy| describe(*remedy, plan, goal, options)));
    if are_several {
        let voters = plan.manifest.voters();
        let addresses = short_list(silent.iter().filter_map(|id| voters.get(id)));
        lines.push(format!(
            "check that controllers {} run, and that this host can connect to {addresses}; {}",
            short_list(&silent),
            move_controller("ID", plan)
        ));
    }
    lines
}

fn move_controller(id: impl Display, plan: &Plan) -> String {
    format!(
        "if the host of controller {id} is lost, make sure that its service cannot start again, and name another \
         host: `kraft-bridge plan --refresh {} --controller {id}@HOST:PORT`. A rollback needs one too, and can use a \
         broker's host",
        quoted(&plan.path)
    )
}

/// Returns the command of a remedy in backticks, after its condition if it has one.
fn describe(remedy: Remedy, plan: &Plan, goal: Goal, options: &ApplyOptions) -> String {
    let path = quoted(&plan.path);
    let arguments = options.executor.arguments() + &pace_arguments(&options.pace);
    let refresh = format!("kraft-bridge plan --refresh {path}");
    match remedy {
        Remedy::Refresh => format!("`{refresh}`"),
        Remedy::RemoveBroker(id) => {
            format!("if broker {id} is permanently gone, `{refresh} --remove-broker {id}`")
        }
        Remedy::MoveController(id) => move_controller(id, plan),
        Remedy::StartContainers => "start the containers of the controllers".to_owned(),
        Remedy::StartControllers => format!(
            "start each controller as it last ran: in dual write with `{} {path}/nodes/ID/migration.properties`, and \
             after the migration with its server file",
            plan.manifest.controller_behavior().start_command
        ),
        Remedy::Reassign => format!(
            "move the replicas of the removed brokers with `{}`",
            plan.reassignment_command()
        ),
        Remedy::AcceptUnknownSettings => format!(
            "if the plan's files have the settings that the nodes last ran with, `{}{arguments} --accept settings-not-checked`",
            plan.command(goal)
        ),
        Remedy::AcceptZeroTimeouts => format!(
            "once those clients set a timeout, `{}{arguments} --accept zero-timeout-request`",
            plan.command(goal)
        ),
        Remedy::AcceptDirectWrites => format!(
            "repeat the intended changes through the Admin API. To discard the others, `{}{arguments} --accept direct-write`",
            plan.command(goal)
        ),
        Remedy::Rescue => crate::workflows::apache::rescue(plan),
        Remedy::Apply => format!("`{}{arguments}`", plan.command(Goal::Migrate)),
        Remedy::RollBack => format!("`{}{arguments}`", plan.command(Goal::RollBack)),
    }
}
