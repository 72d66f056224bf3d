//! `kraft-bridge apply`, and the options that `finalize PLAN`, `rollback PLAN` and `revert` share with it.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use kraft_bridge_health::Parallel;
use kraft_bridge_plan::sequencer::{Goal, Pace};
use kraft_bridge_site::ExecutorOptions;
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::plan_args::{AcceptArgs, OpenPlan, PlanArgs};
use super::verify::duration;
use crate::apply;
use crate::apply::{ApplyOptions, Preview, pace_arguments};

const TIMEOUT: &str = "30m";
const WATCH: &str = "30s";
const HOOK_TIMEOUT: &str = "10m";

/// Migrate the cluster as a plan describes.
///
/// Stops, prepares, starts and verifies the nodes in a safe order, and asks for confirmation at the last point of
/// rollback. Any other answer than `yes` pauses the migration there. After a pause, a failure or a crash, run the
/// command again to resume, or run `rollback PLAN`.
///
/// Ctrl-C completes the current restart and pauses. A second Ctrl-C exits at once, and names the nodes that are down.
///
/// The executor defaults to that of the last run. Without one, the command prints each node to stop or start, and
/// waits until you have done so. A plan from --ssh, --ansible, --compose or --statefulset has its own executor.
///
/// Exit status: 0 if the migration is complete, 1 if it is paused or a step failed, 2 if it could not start.
#[derive(Debug, Args)]
pub(crate) struct Apply {
    #[command(flatten)]
    plan: PlanArgs,
    /// Pass the last point of rollback, and raise the feature levels, without asking.
    #[arg(long)]
    yes: bool,
    /// Online: pause after this number of broker restarts.
    #[arg(long, value_name = "N")]
    limit: Option<NonZeroUsize>,
    /// Pause before this step of the runbook: its number, or a part of its title.
    #[arg(long, value_name = "STEP")]
    until: Option<String>,
    /// Record the activity of the clients for at least this long before the first restart. Topics
    /// and groups that move four times in it are checked afterwards. Online, this includes the
    /// duration of the last `plan` or `rehearse`, if that has ended less than ten minutes ago
    /// and has seen the same clients.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = WATCH, env = "KRAFT_BRIDGE_WATCH")]
    watch: Duration,
    #[command(flatten)]
    executor: ExecutorArgs,
}

/// Arguments that specify who performs the node actions of a plan.
#[derive(Debug, Args)]
#[command(next_help_heading = "Node actions of a plan")]
pub(super) struct ExecutorArgs {
    /// Run `SCRIPT stop|start NODE_ID` to control the nodes, with KRAFT_BRIDGE_HOST, KRAFT_BRIDGE_CONFIG and
    /// KRAFT_BRIDGE_PROGRAM (kafka-old, kafka-bridge, kafka-new, kraft-bridge, or kafka-revert with
    /// KRAFT_BRIDGE_RELEASE) in the environment. A script that contains `kraft-bridge-verbs: check` is also run
    /// with `check`, and must fail if the program cannot start.
    #[arg(long, value_name = "SCRIPT")]
    hook: Option<PathBuf>,
    /// Run `SCRIPT NODE_ID COMMAND...` for steps on data directories; it must run the command on the node's host,
    /// with the same stdin and stdout. Default: run them on this host.
    #[arg(long, value_name = "SCRIPT")]
    node_hook: Option<PathBuf>,
    /// Stop and start the nodes by hand, although the last run had --hook.
    #[arg(long, conflicts_with = "hook")]
    manual: bool,
    /// Online: restart the brokers of one rack, or up to N brokers, together. Brokers that share a partition never
    /// restart together.
    #[arg(long, value_name = "rack|N", default_value_t)]
    parallel: Parallel,
    /// Online: wait this long between the restarts of two brokers or batches. Default: 305s if two batches cover all
    /// brokers, so that clients can refresh their metadata, and otherwise 0s.
    #[arg(long, value_name = "DURATION", value_parser = duration, env = "KRAFT_BRIDGE_INTERVAL")]
    interval: Option<Duration>,
    /// Maximum wait for a node or its replicas at each step. There is no limit if you stop and start the nodes.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = TIMEOUT)]
    timeout: Duration,
    /// Maximum run time of a script, an installation, the stop or start of a node, or a step on data directories.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = HOOK_TIMEOUT)]
    hook_timeout: Duration,
}

impl Apply {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let plan = self.plan.load()?;
        let mut options = self.executor.or_last_used(&plan, self.yes)?;
        options.watch = self.watch;
        options.pace = Pace {
            limit: self.limit,
            until: self.until,
            ..options.pace
        };
        apply::run(&plan, Goal::Migrate, &options, out).map(Outcome::from_success)
    }
}

impl Preview {
    /// Prints the preview and returns the command's outcome.
    pub(super) fn print(&self, out: &mut Output) -> anyhow::Result<Outcome> {
        out.print(self)?;
        Ok(Outcome::from_success(self.is_clear()))
    }
}

impl ExecutorArgs {
    /// Fails if an executor was specified, because only a plan has node actions.
    pub(super) fn reject_for_quorum(&self) -> anyhow::Result<()> {
        anyhow::ensure!(
            !self.is_given(),
            "--hook, --node-hook and --manual require a plan, not a quorum"
        );
        anyhow::ensure!(
            self.parallel == Parallel::default(),
            "--parallel requires a plan, not a quorum"
        );
        Ok(())
    }

    fn is_given(&self) -> bool {
        self.manual || self.given() != ExecutorOptions::default()
    }

    /// Continues a plan with the given executor, or else with that of its last run.
    ///
    /// # Errors
    ///
    /// Fails like `apply`.
    pub(super) fn resume(
        &self,
        plan: &OpenPlan,
        goal: Goal,
        is_confirmed: bool,
        out: &mut Output,
    ) -> anyhow::Result<Outcome> {
        apply::run(plan, goal, &self.or_last_used(plan, is_confirmed)?, out).map(Outcome::from_success)
    }

    /// Performs and prints the dry run of [`ExecutorArgs::resume`].
    ///
    /// # Errors
    ///
    /// Fails if the run could not start.
    pub(super) fn preview(
        &self,
        plan: &OpenPlan,
        goal: Goal,
        accept: &AcceptArgs,
        out: &mut Output,
    ) -> anyhow::Result<Outcome> {
        let arguments = accept.arguments() + &self.arguments();
        let options = || self.or_last_used(plan, false);
        Preview::new(plan, goal, options, &arguments, out)?.print(out)
    }

    /// Returns the options of a run with the given executor, or else with that of the plan's last run.
    fn or_last_used(&self, plan: &OpenPlan, is_confirmed: bool) -> anyhow::Result<ApplyOptions> {
        Ok(ApplyOptions {
            executor: ExecutorOptions::choose(plan, self.is_given().then(|| self.given()))?,
            is_confirmed,
            timeout: self.timeout,
            hook_timeout: self.hook_timeout,
            watch: duration(WATCH).map_err(anyhow::Error::msg)?,
            pace: self.pace(),
            newly_accepted: plan.newly_accepted.clone(),
        })
    }

    fn pace(&self) -> Pace {
        Pace {
            interval: self.interval.unwrap_or_default(),
            awaits_metadata: self.interval.is_none(),
            parallel: self.parallel,
            ..Pace::default()
        }
    }

    /// Returns the given options as they are written on a command line, each with a leading space.
    fn arguments(&self) -> String {
        let mut arguments = self.given().arguments() + if self.manual { " --manual" } else { "" };
        for (name, value, default) in [
            ("timeout", self.timeout, TIMEOUT),
            ("hook-timeout", self.hook_timeout, HOOK_TIMEOUT),
        ] {
            if duration(default) != Ok(value) {
                arguments += &format!(" --{name} {}s", value.as_secs().max(1));
            }
        }
        arguments + &pace_arguments(&self.pace())
    }

    fn given(&self) -> ExecutorOptions {
        ExecutorOptions {
            hook: self.hook.clone(),
            node_hook: self.node_hook.clone(),
            removed_ansible: None,
        }
    }
}
