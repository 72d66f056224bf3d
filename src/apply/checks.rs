//! Runs the checks of the sequencer's schedule, and reports their findings.

use itertools::Itertools;
use kraft_bridge_guard::{
    Context, Expected, Verdict, activity, clients, clocks, data, listeners, settings, transactions,
};
use kraft_bridge_plan::restart::RestartPoint;
use kraft_bridge_plan::sequencer::{Check, Goal, Next, Position, Progress, Restart, RevertTask, Task};
use kraft_bridge_protocol::NodeId;

use super::clients::check_monitoring;
use super::verification::Diverged;
use super::{BUILD, Driver, failure, in_revert, interrupt, operations};

impl Driver<'_> {
    /// Runs a check of the schedule.
    ///
    /// # Errors
    ///
    /// Fails if the plan's files were edited and are invalid, or if the findings cannot be saved.
    pub(super) fn check(&mut self, check: Check) -> anyhow::Result<Next> {
        let watch = self.options.watch;
        let passed = |result: anyhow::Result<()>| result.map(|()| Next::Continue);
        let result = match check {
            Check::Settings(restarts) => self.check_settings(&restarts),
            Check::Retention(launches) => self.guard(|context| settings::check_retention(context, &launches)),
            Check::Started(launches) => self.guard(|context| {
                let verdict = settings::check_started(context, &launches)?;
                let nodes = launches.iter().map(|launch| launch.node).collect_vec();
                data::with_damage(context, verdict, &nodes)
            }),
            Check::Files(_) if !self.site.capabilities().keeps_files => Ok(Next::Continue),
            Check::Files(launches) => {
                self.guard(|context| Ok(settings::check_final_files(context, &launches)?.1))
            }
            Check::Transactions(point) => self.guard(|context| Ok(transactions::check(context, point))),
            Check::Clocks(brokers) => self.guard(|context| clocks::check(context, &brokers)),
            Check::RecordListeners(brokers) => self.guard(|context| listeners::record(context, &brokers)),
            Check::Listeners(brokers) => self.guard(|context| {
                let verdict = listeners::check(context, &brokers)?;
                data::with_damage(context, verdict, &brokers)
            }),
            Check::Activity(extent) => self.guard(|context| activity::check(context, extent)),
            Check::RecordActivity => passed(self.with_context(|context| activity::record(context, watch))),
            Check::RecordReplicas(brokers) => self.guard(|context| data::record_replicas(context, &brokers)),
            Check::LogStarts(brokers) => self.guard(|context| data::check_log_starts(context, &brokers)),
            Check::Crash(brokers) => self.guard(|context| Ok(data::check_crash(context, &brokers))),
            Check::Damage(brokers) => self.guard(|context| data::check_damage(context, &brokers)),
            Check::Replicas(brokers) => self.guard(|context| data::check_replicas(context, &brokers)),

            // The other checks repeat a part of a step.
            Check::Programs(programs) => passed(self.check_programs(&programs)),
            Check::TopicConfigs { with_batches } => passed(self.check_topic_configs(with_batches)),
            Check::Parity => passed(self.check_topics().and_then(|()| self.verify(false))),
            Check::DirectWrites => passed(self.check_direct_writes()),
            Check::Takeover if self.plan.manifest.controller_behavior().has_shadow_copy => {
                check_monitoring(self.plan, &mut self.console.findings);
                Ok(Next::Continue)
            }
            Check::Takeover => passed(self.check_takeover()),
            Check::Capture => passed(operations::check_capture(self.plan)),
            Check::Prepared(brokers) => passed(self.run_task(Task::CheckRestart, brokers)),
            Check::RevertConfigs => passed(in_revert(&mut self.revert)?.check_configs()),
            Check::Unstarted => {
                let task = match self.goal {
                    Goal::UndoRevert => Task::Revert(RevertTask::CheckUndo),
                    _ => Task::CheckUnstarted,
                };
                passed(self.run_task(task, self.broker_ids()))
            }
            Check::Edits => {
                // An invalid plan is an error of the command, not of a step.
                self.check_edits()?;
                Ok(Next::Continue)
            }
        };
        self.conclude(result)
    }

    /// Runs the step that checks the transactions at `point`, and that can order the starts.
    ///
    /// # Errors
    ///
    /// Fails if the findings cannot be saved.
    pub(super) fn order_starts(&mut self, point: RestartPoint) -> anyhow::Result<Next> {
        let mut export = Ok(());
        if point == RestartPoint::UndoStart {
            // The revert may have ended before its final export.
            let controllers = self.plan.manifest.controllers().map(|node| node.id);
            export = self.run_task(Task::Revert(RevertTask::Export), controllers.collect());
        }
        let result = self.guard(|context| match export {
            Ok(()) => Ok(transactions::check(context, point)),
            Err(error) => Ok(transactions::unknown(context.expected, point, &error)),
        });
        let next = self.conclude(result)?;
        if let Next::Reorder(batches) = &next
            && batches.len() > 1
        {
            let order = batches
                .iter()
                .map(|batch| batch.iter().join(", "))
                .join(", then ");
            self.report(Progress::Warning(format!(
                "the brokers must start in this order: {order}"
            )));
        }
        Ok(next)
    }

    /// Returns the nodes whose files in the plan are not known to equal what they run, and reports the reasons.
    pub(super) fn nodes_with_other_files(&mut self) -> anyhow::Result<Vec<NodeId>> {
        let Position { running, down, .. } = self.position()?;
        let launches = running
            .into_values()
            .filter(|launch| !down.contains(&launch.node))
            .collect_vec();
        let (nodes, verdict) =
            self.with_context(|context| settings::check_final_files(context, &launches))?;
        self.console.findings.record(verdict.findings);
        self.console.findings.save().map(|()| nodes)
    }

    fn check_settings(&mut self, restarts: &[Restart]) -> anyhow::Result<Next> {
        let next = self.guard(|context| settings::check_restarts(context, restarts))?;
        if self.goal == Goal::Migrate {
            // A restart resets the counters that show the clients. `conclude` sees the blockers of both guards.
            let is_restarting = |id| restarts.iter().any(|restart| restart.running.node == id);
            self.guard(|context| clients::check(context, is_restarting))?;
        }
        Ok(next)
    }

    /// Runs a guard, and reports its findings. A blocker fails the current check or action.
    pub(super) fn guard(
        &mut self,
        check: impl FnOnce(&mut Context<'_>) -> anyhow::Result<Verdict>,
    ) -> anyhow::Result<Next> {
        let verdict = self.with_context(check)?;
        self.console.findings.record(verdict.findings);
        Ok(verdict.next)
    }

    /// Calls a function of a guard, and reports the findings of its tasks.
    pub(super) fn with_context<T>(
        &mut self,
        call: impl FnOnce(&mut Context<'_>) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let (position, mut notes) = (self.position()?, Vec::new());
        let result = call(&mut Context {
            plan: self.plan,
            expected: Expected {
                manifest: &self.plan.manifest,
                goal: self.goal,
                position: &position,
                is_dry_run: self.is_dry_run,
            },
            site: &*self.site,
            build: BUILD,
            observer: &mut self.observer,
            memory: &mut self.guards,
            is_interrupted: interrupt::is_requested,
            report_wait: &mut |reason| {
                if !self.is_dry_run {
                    self.console.printer.report(Progress::Waiting(reason));
                }
            },
            notes: &mut notes,
        });
        self.console.findings.record(notes);
        result
    }

    /// Saves the findings of a check or an action. It fails if any of them is a blocker, such as one from a node.
    pub(super) fn conclude(&mut self, result: anyhow::Result<Next>) -> anyhow::Result<Next> {
        let saved = self.console.findings.save();
        // A dry run continues after blockers, to report all of them.
        let blockers = if self.is_dry_run {
            None
        } else {
            self.console.findings.take_failure()
        };
        // The stop of a harmful broker does not need the findings.
        if !matches!(result, Ok(Next::Halt(..))) {
            saved?;
        }
        Ok(match (result, blockers) {
            (Err(error), None) if error.is::<Diverged>() => Next::Resync(failure(&error)),
            (Err(error), _) => Next::Retry(failure(&error)),
            (Ok(next @ (Next::Halt(..) | Next::Pause)), _) | (Ok(next), None) => next,
            (Ok(_), Some(blockers)) => Next::Retry(blockers),
        })
    }
}
