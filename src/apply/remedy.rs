//! The `next:` lines of a run or a dry run that has failed.

use kraft_bridge_health::Parallel;
use kraft_bridge_plan::sequencer::{Goal, Pace, Remedy};
use kraft_bridge_plan::{Plan, quoted};

use super::ApplyOptions;

/// Returns `--parallel` and `--interval` unless they have their defaults, each with a leading space.
pub(crate) fn pace_arguments(pace: &Pace) -> String {
    let parallel = (pace.parallel != Parallel::default()).then(|| format!(" --parallel {}", pace.parallel));
    let interval = (!pace.awaits_metadata).then(|| format!(" --interval {}s", pace.interval.as_secs()));
    parallel.into_iter().chain(interval).collect()
}

/// Returns the command of a remedy in backticks, after its condition if it has one.
pub(super) fn describe(remedy: Remedy, plan: &Plan, goal: Goal, options: &ApplyOptions) -> String {
    let path = quoted(&plan.path);
    let arguments = options.executor.arguments() + &pace_arguments(&options.pace);
    let refresh = format!("kraft-bridge plan --refresh {path}");
    match remedy {
        Remedy::Refresh => format!("`{refresh}`"),
        Remedy::RemoveBroker(id) => {
            format!("if broker {id} is permanently gone, `{refresh} --remove-broker {id}`")
        }
        Remedy::MoveController(id) => format!(
            "if the host of controller {id} is lost, make sure that its service cannot start again, and name another \
             host: `{refresh} --controller {id}@HOST:PORT`. A rollback needs one too, and can use a broker's host"
        ),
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
