//! The journal as a reader of the migration report sees it: runs, steps, restarts and outages.

use std::collections::BTreeMap;

use kraft_bridge_protocol::text::short_list;
use kraft_bridge_protocol::{NodeId, Timestamp};
use serde::{Deserialize, Serialize};

use super::gates::named;
use super::history::{History, Process};
use super::journal::Event;
use super::step::{Group, Step};
use super::table::Condition;
use super::{Action, Entry, Goal, Launch, Operation, Rejection, RevertOperation};
use crate::Manifest;

/// The kind of a [`Milestone`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MilestoneKind {
    /// A run began, or reached its goal.
    Run,
    /// A step finished.
    Step,
    /// Nodes became ready.
    Start,
    /// A run paused.
    Pause,
    /// An action or a run failed.
    Failure,
    /// The cluster was found in a state that the journal did not show.
    Observation,
    /// A rollback became impossible.
    PointOfNoReturn,
}

/// An event of a timeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Milestone {
    /// The time of the event, or of its end.
    pub time: Timestamp,
    /// The kind of event.
    pub kind: MilestoneKind,
    /// The description.
    pub text: String,
    /// The duration of a step, or of a restart from its stop; otherwise `None`.
    pub duration_ms: Option<i64>,
}

/// A period for which the plan stopped all brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Outage {
    /// The time of the first stop or, if that is known, the last time at which all brokers responded.
    pub began: Timestamp,
    /// The time until the partitions accepted `acks=all` writes or, in a rollback or an undo, until the brokers were ready.
    /// `None` if no end is recorded.
    pub duration_ms: Option<i64>,
    /// True if the outage spans several runs, so that it may have ended unobserved.
    pub is_upper_bound: bool,
}

/// The history of a plan.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    /// The events, oldest first.
    pub milestones: Vec<Milestone>,
    /// The outages, oldest first.
    pub outages: Vec<Outage>,
    /// The time of the last rollback or else of the first entry. Older results belong to another attempt.
    pub attempt_began: Option<Timestamp>,
    /// The time at which this attempt was first seen in dual write.
    pub dual_write_began: Option<Timestamp>,
    /// The time at which a revert passed its data check.
    pub revert_verified: Option<Timestamp>,
    /// The last launch of each broker, and of each controller that is not stopped.
    pub launches: Vec<Launch>,
    step_began: Option<Timestamp>,
    stopped_at: BTreeMap<NodeId, Timestamp>,
}

impl Goal {
    /// Returns the goal as a noun, such as `rollback`.
    pub fn noun(self) -> String {
        match self {
            Goal::Migrate => "migration".to_owned(),
            Goal::RollBack => "rollback".to_owned(),
            Goal::Revert(release) => format!("revert to Kafka {release}"),
            Goal::UndoRevert => "undo of the revert".to_owned(),
        }
    }
}

impl Milestone {
    /// Creates an event without a duration.
    pub fn new(time: Timestamp, kind: MilestoneKind, text: impl Into<String>) -> Milestone {
        Milestone {
            time,
            kind,
            text: text.into(),
            duration_ms: None,
        }
    }

    /// Describes a failure by its first line. The others quote the output of hooks, which may contain secrets.
    pub fn failure_text(step: &str, problem: &str) -> String {
        let problem = problem.lines().next().unwrap_or_default();
        let problem = problem
            .trim_end_matches(':')
            .trim_end_matches("; see the errors above");
        match step {
            "" => problem.to_owned(),
            _ => format!("{step}: {problem}"),
        }
    }
}

impl Timeline {
    /// Replays a journal.
    ///
    /// # Errors
    ///
    /// [`Rejection::Journal`].
    pub fn new(manifest: &Manifest, journal: &[Entry]) -> Result<Timeline, Rejection> {
        let mut timeline = Timeline::default();
        let history = History::replay_with(manifest, journal, |entry, step, history| {
            timeline.add_milestone(manifest, entry, step, history);
            timeline.track_outage(entry, step, history);
            timeline.track_attempt(entry.time, history);
        })?;
        let brokers = Group::Brokers.ids(manifest);
        let is_used =
            |it: &Launch| brokers.contains(&it.node) || history.process(it.node) != Process::Stopped;
        timeline.launches = history.launches.values().copied().filter(is_used).collect();
        Ok(timeline)
    }

    fn add_milestone(&mut self, manifest: &Manifest, entry: &Entry, step: Option<Step>, history: &History) {
        let time = entry.time;
        let observed = |text: String| (MilestoneKind::Observation, text, None);
        let (kind, text, since) = match &entry.event {
            Event::Began(header) => {
                self.step_began = Some(time);
                (
                    MilestoneKind::Run,
                    format!("A run of the {} began", header.goal.noun()),
                    None,
                )
            }
            Event::Repairing { .. } => {
                self.step_began = Some(time);
                observed("The state of the nodes requires additional steps".to_owned())
            }
            Event::Finished { step } => {
                if *step == Step::Cluster(Operation::Revert(RevertOperation::Verify)) {
                    self.revert_verified = Some(time);
                }
                (
                    MilestoneKind::Step,
                    history.title(*step, manifest),
                    self.step_began.replace(time),
                )
            }
            Event::Executing {
                action: Action::Stop(nodes),
            } if step.and_then(Step::starts).is_some() => {
                for node in nodes {
                    self.stopped_at.entry(*node).or_insert(time);
                }
                return;
            }
            Event::Executing {
                action: Action::Restore(restoration),
            } if !restoration.log_starts.is_empty() => observed(format!(
                "Restoring lost log start offsets in these topics: {}",
                short_list(restoration.log_starts.keys())
            )),
            Event::Ready { nodes } => {
                let launch = nodes.iter().find_map(|node| history.launches.get(node));
                let software = launch.map(|it| format!(", with {}", it.program.software(manifest)));
                let text = format!("Ready: {}{}", named("node", nodes), software.unwrap_or_default());
                let stopped = nodes.iter().filter_map(|node| self.stopped_at.remove(node)).min();
                (MilestoneKind::Start, text, stopped)
            }
            Event::Failed { problem } => {
                // Some operations are retried every second.
                self.milestones.pop_if(|last| last.kind == MilestoneKind::Failure);
                let title = step.map(|step| history.title(step, manifest)).unwrap_or_default();
                (
                    MilestoneKind::Failure,
                    Milestone::failure_text(&title, problem),
                    None,
                )
            }
            Event::Observed { phase, .. } => observed(format!(
                "The cluster was found in the phase {phase}, with changes that the journal lacks"
            )),
            Event::Changed { running } => {
                let nodes = Vec::from_iter(running.iter().map(|launch| launch.node));
                observed(format!("Restarted without the plan: {}", named("node", &nodes)))
            }
            Event::Stuck { node } => observed(format!(
                "Controller {node} was stuck, or ZooKeeper differed from its log"
            )),
            Event::CaptureInvalidated { brokers } => observed(format!(
                "Found running during the outage: {}",
                named("broker", brokers)
            )),
            _ => return,
        };
        let duration_ms = since.map(|since| time.0.saturating_sub(since.0));
        self.milestones.push(Milestone {
            time,
            kind,
            text,
            duration_ms,
        });
    }

    fn track_outage(&mut self, entry: &Entry, step: Option<Step>, history: &History) {
        let is_needed = |step: &Step| {
            matches!(
                step,
                Step::StartBrokers(_) | Step::Resume(_) | Step::Await(Condition::Leaders)
            )
        };
        if let Some(outage) = self.outages.last_mut().filter(|it| it.duration_ms.is_none()) {
            if let Event::Served { until } = entry.event {
                (outage.began, outage.is_upper_bound) = (until, false);
            }
            outage.is_upper_bound |= matches!(entry.event, Event::Began(_) | Event::Observed { .. });
            if !history.remaining().iter().any(is_needed) {
                outage.duration_ms = Some(entry.time.0.saturating_sub(outage.began.0));
            }
        } else if step == Some(Step::StopBrokers)
            && matches!(
                entry.event,
                Event::Executing {
                    action: Action::Stop(_)
                }
            )
        {
            self.outages.push(Outage {
                began: entry.time,
                duration_ms: None,
                is_upper_bound: false,
            });
        }
    }

    fn track_attempt(&mut self, time: Timestamp, history: &History) {
        if self.attempt_began.is_none() || history.has_begun_to_roll_back() {
            self.attempt_began = Some(time);
        }
        self.dual_write_began = self
            .dual_write_began
            .or(Some(time))
            .filter(|_| history.attempt.has_reached_dual_write);
        let kind = MilestoneKind::PointOfNoReturn;
        let is_past = history.attempt.is_past_rollback && !history.attempt.is_start_in_doubt;
        if is_past && self.milestones.iter().all(|it| it.kind != kind) {
            self.milestones.push(Milestone::new(
                time,
                kind,
                "The cluster is past the point of no return",
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Returns the timeline of the first `entries` of a real journal.
    fn timeline(method: &str, entries: usize) -> Timeline {
        let directory = format!(
            "{}/../../fixtures/journals/0.3.0-{method}",
            env!("CARGO_MANIFEST_DIR")
        );
        let read = |name| fs::read_to_string(format!("{directory}/{name}")).unwrap();
        let journal = read("journal.jsonl");
        let journal = journal
            .lines()
            .take(entries)
            .map(|line| serde_json::from_str(line).unwrap());
        Timeline::new(
            &serde_json::from_str(&read("plan.json")).unwrap(),
            &Vec::from_iter(journal),
        )
        .unwrap()
    }

    #[test]
    fn outage_lasts_from_the_first_stop_until_the_leaders() {
        let durations = |entries| {
            Vec::from_iter(
                timeline("offline", entries)
                    .outages
                    .iter()
                    .map(|it| it.duration_ms),
            )
        };
        assert_eq!(durations(20), [None]);
        assert_eq!(durations(usize::MAX), [Some(42_131)]);
        assert!(timeline("offline", usize::MAX).revert_verified.is_none());
    }

    #[test]
    fn online_migration_has_restarts_and_no_outage() {
        let Timeline {
            milestones, outages, ..
        } = timeline("online", usize::MAX);
        let point = milestones
            .iter()
            .position(|it| it.kind == MilestoneKind::PointOfNoReturn)
            .unwrap();
        assert_eq!(milestones[point - 1].text, "Finalize the migration");
        assert!(
            milestones
                .iter()
                .any(|it| it.kind == MilestoneKind::Start && it.duration_ms.is_some())
        );
        assert!(outages.is_empty());
    }
}
