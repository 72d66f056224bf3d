//! Schedule of periodic tasks.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::settings::ControllerSettings;

/// Delay before a task runs again when it reached its limit for one run.
const RERUN_DELAY: Duration = Duration::from_millis(10);

/// A periodic task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Task {
    /// Writes a `NoOpRecord` so that the log advances while the cluster is idle.
    NoOp,
    /// Elects preferred leaders.
    Balance,
    /// Runs unclean elections for leaderless partitions.
    ElectUnclean,
    /// Removes expired delegation tokens.
    SweepTokens,
}

/// The next deadline and the interval of each enabled task.
#[derive(Debug)]
pub(crate) struct Schedule(BTreeMap<Task, (Duration, Duration)>);

impl Schedule {
    /// Schedules each task one interval from `now`.
    pub(crate) fn new(settings: &ControllerSettings, now: Duration) -> Schedule {
        let intervals = [
            (Task::NoOp, settings.idle_interval),
            (Task::Balance, settings.balance_interval),
            (Task::ElectUnclean, Some(settings.unclean_interval)),
            (Task::SweepTokens, Some(settings.token_sweep_interval)),
        ];
        let enabled = intervals
            .into_iter()
            .filter_map(|(task, interval)| Some((task, (now + interval?, interval?))));
        Schedule(enabled.collect())
    }

    /// Returns a task that is due, and reschedules it one interval from `now`.
    pub(crate) fn next_due(&mut self, now: Duration) -> Option<Task> {
        let (task, (due, interval)) = self.0.iter_mut().find(|(_, (due, _))| *due <= now)?;
        *due = now + *interval;
        Some(*task)
    }

    /// Reschedules a task that has work left to run again shortly.
    pub(crate) fn reschedule_soon(&mut self, task: Task, now: Duration) {
        self.0.entry(task).and_modify(|(due, _)| *due = now + RERUN_DELAY);
    }

    /// Returns the earliest deadline.
    pub(crate) fn deadline(&self) -> Option<Duration> {
        self.0.values().map(|(due, _)| *due).min()
    }
}
