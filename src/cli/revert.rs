//! `kraft-bridge revert`

use clap::Args;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_plan::sequencer::Rejection;
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::apply::ExecutorArgs;
use super::plan_args::{PlanArgs, open_plan};
use crate::apply::Preview;
use crate::apply::readiness::{revert_goal, unrecorded_revert};

/// Return to ZooKeeper after the point of no return.
///
/// Stops all nodes, writes the controllers' metadata to ZooKeeper, prepares the brokers' directories, and starts
/// the brokers in ZooKeeper mode. The cluster need not be healthy or running, but every node's host must be
/// reachable. Before the point of no return, use `rollback`.
///
/// Without --apply, the cluster is not changed and can keep running: the command reports what ZooKeeper mode or
/// the release cannot represent, what would be written, and the steps. To fix a blocker in a broker's
/// configuration, edit the file in the plan that it names.
///
/// The executor defaults to that of the last run. After a failure or a crash, run the command again to resume.
///
/// Exit status: 0 if the revert is possible, complete or undone; 1 if there are blockers, or if it is paused or a
/// step failed; 2 if it could not start.
#[derive(Debug, Args)]
#[command(mut_arg("parallel", |parallel| parallel.hide(true)))]
pub(crate) struct Revert {
    #[command(flatten)]
    plan: PlanArgs,
    /// The Kafka release to start, from 1.1 to 3.9 and not older than the source [default: the source release, or
    /// 1.1 for an older one].
    #[arg(long, value_name = "RELEASE", conflicts_with = "undo")]
    to: Option<ZkRelease>,
    /// Run the steps. The command asks for confirmation before the outage.
    #[arg(long)]
    apply: bool,
    /// Return to KRaft mode from a revert that has not started a broker yet.
    #[arg(long, conflicts_with = "apply")]
    undo: bool,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    executor: ExecutorArgs,
}

impl Revert {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let PlanArgs { plan, accept } = &self.plan;
        let plan = accept.add_to(open_plan(plan)?, self.apply)?;
        match revert_goal(&plan, self.to, self.undo)? {
            Ok(goal) if self.apply || self.undo => self.executor.resume(&plan, goal, self.yes, out),
            Ok(goal) => self.executor.preview(&plan, goal, accept, out),
            Err(Rejection::NothingToUndo) => unrecorded_revert(&plan)
                .map_or_else(Preview::default, Preview::blocked)
                .print(out),
            Err(rejection) if self.apply => Err(rejection.into()),
            Err(rejection) => Preview::blocked(rejection.to_string()).print(out),
        }
    }
}
