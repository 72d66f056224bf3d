//! Nodes that exit or loop during their start.
//!
//! A container platform reports that as a state. For other nodes, the state follows from the reports of their hosts.

use std::ops::ControlFlow;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;

use super::{Pending, Sequencer};
use crate::sequencer::gates::{named, select};
use crate::sequencer::history::Process;
use crate::sequencer::journal::Event;
use crate::sequencer::situation::elapsed;
use crate::sequencer::{Action, Failure, Next, NodeState, Observation, StartReport, Task};

/// The time that a service manager has to create any process, after the executor has returned.
const LAUNCH_TIMEOUT: Duration = Duration::from_secs(25);
/// That time if something has already written to the node's log.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest time that a failure waits for the other started brokers, whose retention no run would check in time.
const OTHER_BROKERS_TIMEOUT: Duration = Duration::from_secs(15);

/// A start according to the node's host.
#[derive(Debug, Default)]
pub(super) struct Start {
    /// The first process that was seen.
    pid: Option<u32>,
    /// True if the node has had no process for a while.
    is_absent: bool,
    failure: Option<String>,
}

impl Start {
    /// Returns how the start has failed, if it has. An operator may take any time to start a node.
    fn update(&mut self, is_running: bool, report: &StartReport, is_manual: bool) -> Option<&'static str> {
        self.pid = self.pid.or(report.pid);
        self.is_absent = !is_running && report.age >= OUTPUT_TIMEOUT;
        let timeout = if report.has_logged {
            OUTPUT_TIMEOUT
        } else {
            LAUNCH_TIMEOUT
        };
        if is_running {
            (report.pid.is_some() && report.pid != self.pid)
                .then_some("exited during its start, and is being restarted")
        } else if self.pid.is_some() || report.has_fatal_error {
            Some("exited during its start")
        } else {
            (!is_manual && !report.has_launcher && report.age >= timeout)
                .then_some("has no process after its start")
        }
    }
}

impl Sequencer {
    /// Returns the nodes that this run has started, and that are not up. Observations should report their processes.
    pub fn watched(&self) -> Vec<NodeId> {
        let started = self.done.started.difference(&self.watch.up).copied();
        started.filter(|&id| self.is_starting(id)).collect()
    }

    /// Returns true if this run has started a node, which has not been ready since.
    pub(super) fn is_starting(&self, id: NodeId) -> bool {
        self.done.started.contains(&id) && matches!(self.history.process(id), Process::Starting { .. })
    }

    /// Adds the states of the watched nodes that have exited.
    pub(super) fn find_exits(&mut self, seen: &Observation) {
        for id in select(&self.watched(), |id| !seen.listening.contains(&id)) {
            let start = self.watch.starts.entry(id).or_default();
            if let Some(process) = seen.processes.get(&id)
                && let Some(report) = &process.start
                && let Some(failure) =
                    start.update(process.is_running, report, self.options.timeout.is_none())
            {
                let unknown = "No log of this start was found; see the output of its service";
                let cause = report.excerpt.as_deref().unwrap_or(unknown);
                start
                    .failure
                    .get_or_insert(format!("node {id} {failure}. {cause}"));
            }
            self.watch
                .states
                .extend(start.failure.clone().map(|it| (id, NodeState::Exited(it))));
        }
    }

    /// Names the watched nodes without a process, as the end of a reason to wait.
    pub(super) fn absent_processes(&self) -> String {
        match &select(&self.watched(), |id| {
            self.watch.starts.get(&id).is_some_and(|it| it.is_absent)
        })[..]
        {
            [] => String::new(),
            absent => format!("; no process was found for {}", named("node", absent)),
        }
    }

    /// Breaks if the run ends, because a node has exited.
    pub(super) fn fail_after_exits(&mut self) -> ControlFlow<()> {
        let (exits, since) = (self.exits(), self.watch.exited_at.take().unwrap_or(self.now));
        if exits.is_empty() {
            return ControlFlow::Continue(());
        }
        let is_unchecked = |id| !exits.contains_key(&id) && !self.has_checked_retention(id);
        let starting = self.history.starting_brokers(&self.manifest);
        if starting.iter().any(|launch| is_unchecked(launch.node))
            && elapsed(since, self.now) < OTHER_BROKERS_TIMEOUT
            && !self.has_timed_out()
        {
            self.watch.exited_at = Some(since);
            return ControlFlow::Continue(());
        }
        let nodes = exits
            .keys()
            .copied()
            .filter(|&id| self.is_starting(id))
            .collect_vec();
        let unready = select(&nodes, |id| self.history.unready.contains(&id));
        if !nodes.is_empty() {
            self.record(Event::Exited { nodes });
        }
        let exits = exits.values().join("\n");
        if unready.is_empty() {
            self.fail(Failure::Other(exits));
        } else {
            // The next start can be that of a service manager or of the operator, as soon as the cause is removed.
            self.execute_after_exit(Action::Stop(unready), exits);
        }
        ControlFlow::Break(())
    }

    fn execute_after_exit(&mut self, action: Action, exits: String) {
        self.execute(action.clone());
        self.pending = Pending::AfterExit(action, exits);
    }

    /// Continues after the stop of the brokers that have exited, and after the task that follows it.
    pub(super) fn handle_after_exit(&mut self, action: Action, exits: String, result: &Next) {
        self.record_result(result);
        match (result.failure(), action) {
            (None, Action::Stop(brokers)) => {
                self.execute_after_exit(Action::Run(Task::ForceRecovery, brokers), exits);
            }
            (None, _) => self.fail(Failure::Other(exits)),
            (Some(failure), _) => self.fail(Failure::Other(format!(
                "{exits}\nIts logs may be damaged, and could not be marked for recovery: {failure}\nStart it only \
                 with the command below. Any other start can DELETE RECENT MESSAGES"
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn start_fails_only_with_evidence() {
        let report = |pid, has_launcher| StartReport {
            age: LAUNCH_TIMEOUT,
            pid,
            has_launcher,
            ..StartReport::default()
        };
        let mut start = Start::default();
        assert_eq!(
            start.update(false, &report(None, true), false),
            None,
            "a slow script"
        );
        assert_eq!(
            start.update(false, &report(None, false), true),
            None,
            "a slow operator"
        );
        assert!(start.update(false, &report(None, false), false).is_some());
        assert_eq!(start.update(true, &report(Some(7), false), false), None);
        assert!(start.update(true, &report(Some(8), false), false).is_some());
        assert!(start.update(false, &report(None, true), true).is_some());
    }
}
