//! The facts about each run that the journal lacks: its ending, and the blockers that it accepted.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use kraft_bridge_diagnostics::{Acceptance, Finding, Notice};
use kraft_bridge_plan::sequencer::{Ending, Goal, Milestone, MilestoneKind, Timeline};
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::text::short_list;
use serde::{Deserialize, Serialize};

/// The result of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Outcome {
    Migrated,
    RolledBack,
    Reverted,
    RevertUndone,
    Paused,
    Failed,
    /// The run is in progress, or was killed.
    Unfinished,
}

/// One run of `apply`, `finalize`, `rollback` or `revert`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Run {
    pub(crate) goal: Goal,
    pub(crate) began: Timestamp,
    /// `None` if the run is in progress, or was killed.
    pub(super) end: Option<RunEnd>,
    accepted: Vec<Accepted>,
}

/// The end of a run.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RunEnd {
    time: Timestamp,
    pub(super) outcome: Outcome,
    pub(super) problem: Option<String>,
    /// The blockers that stopped the run.
    blockers: Vec<Notice>,
}

/// An argument of `--accept`, with the findings that it has covered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Accepted {
    pub(crate) argument: String,
    pub(crate) summary: String,
    /// False if the acceptance applied to one run only.
    pub(crate) is_lasting: bool,
    /// The beginning of that run, or of the first one.
    pub(crate) time: Timestamp,
    pub(crate) findings: BTreeSet<Notice>,
}

impl Outcome {
    pub(super) fn headline(self, goal: Goal) -> String {
        let goal = goal.noun();
        match self {
            Outcome::Migrated | Outcome::Reverted | Outcome::RevertUndone => {
                format!("The {goal} is complete")
            }
            Outcome::RolledBack => "The migration was rolled back".to_owned(),
            Outcome::Paused => format!("The {goal} is paused"),
            Outcome::Failed => format!("The {goal} stopped with an error"),
            Outcome::Unfinished => format!("The {goal} is running, or its run was killed"),
        }
    }
}

impl Run {
    /// Describes the ending if the run failed or was blocked.
    pub(crate) fn problem(&self) -> Option<String> {
        let end = self
            .end
            .as_ref()
            .filter(|end| end.problem.is_some() || !end.blockers.is_empty())?;
        Some(end.milestone(self.goal).text)
    }

    /// Creates the record of a run that has seen `findings`.
    pub(crate) fn new(
        goal: Goal,
        began: Timestamp,
        end: Option<RunEnd>,
        accepted: &[Acceptance],
        findings: &[Finding],
    ) -> Run {
        let accepted = accepted.iter().map(|acceptance| {
            let covered = findings.iter().filter(|finding| acceptance.covers(finding));
            Accepted {
                argument: acceptance.to_string(),
                summary: acceptance.code().info().summary.to_owned(),
                is_lasting: acceptance.is_lasting(),
                time: began,
                findings: covered.cloned().map(Notice::from).collect(),
            }
        });
        Run {
            goal,
            began,
            end,
            accepted: accepted.collect(),
        }
    }
}

impl RunEnd {
    /// Creates the end of a run whose last step found `blockers`.
    pub(crate) fn new(time: Timestamp, ending: &Ending, mut blockers: Vec<Notice>) -> RunEnd {
        let (outcome, problem) = match ending {
            Ending::Migrated { .. } => (Outcome::Migrated, None),
            Ending::RolledBack => (Outcome::RolledBack, None),
            Ending::Reverted { .. } => (Outcome::Reverted, None),
            Ending::RevertUndone => (Outcome::RevertUndone, None),
            Ending::Checked | Ending::Paused => (Outcome::Paused, None),
            Ending::Failed { step, problem, .. } => (
                Outcome::Failed,
                Some(Milestone::failure_text(step, &problem.to_string())),
            ),
        };
        if !matches!(outcome, Outcome::Paused | Outcome::Failed) {
            blockers.clear();
        }
        RunEnd {
            time,
            outcome,
            problem,
            blockers,
        }
    }

    fn milestone(&self, goal: Goal) -> Milestone {
        let kind = match self.outcome {
            Outcome::Paused => MilestoneKind::Pause,
            Outcome::Failed => MilestoneKind::Failure,
            _ => MilestoneKind::Run,
        };
        let mut sentences = vec![self.outcome.headline(goal)];
        sentences.extend(self.problem.clone());
        if !self.blockers.is_empty() {
            let blockers = self
                .blockers
                .iter()
                .map(|it| format!("{} at {}", it.code, it.path));
            sentences.push(format!("Blocked by {}", short_list(blockers)));
        }
        Milestone::new(self.time, kind, sentences.join(". "))
    }
}

/// Returns the last blockers that stopped a run, unless a later run has made progress.
pub(super) fn open_blockers<'a>(runs: &'a [Run], timeline: &Timeline) -> &'a [Notice] {
    let mut milestones = timeline.milestones.iter();
    let progress = milestones.rfind(|it| matches!(it.kind, MilestoneKind::Step | MilestoneKind::Start));
    let ends = runs.iter().rev().filter_map(|run| run.end.as_ref());
    ends.take_while(|end| matches!(end.outcome, Outcome::Paused | Outcome::Failed))
        .find(|end| !end.blockers.is_empty() && progress.is_none_or(|it| it.time <= end.time))
        .map_or(&[], |end| &end.blockers)
}

/// Adds the endings of the runs to the events of the journal.
pub(super) fn with_endings(journal: Vec<Milestone>, runs: &[Run]) -> Vec<Milestone> {
    let killed = runs
        .iter()
        .tuple_windows()
        .filter(|(run, _)| run.end.is_none())
        .map(|(_, next)| {
            Milestone::new(
                next.began,
                MilestoneKind::Failure,
                "The previous run has ended without a result",
            )
        });
    let ends = runs
        .iter()
        .filter_map(|run| Some(run.end.as_ref()?.milestone(run.goal)));
    let mut all = Vec::<Milestone>::new();
    for next in killed.chain(journal).chain(ends).sorted_by_key(|it| it.time) {
        // The ending of a run repeats the failure of its last action.
        all.pop_if(|last| {
            last.kind == MilestoneKind::Failure && next.text != last.text && next.text.contains(&last.text)
        });
        all.push(next);
    }
    all
}

/// Returns each lasting acceptance once, and the others once for each run.
pub(super) fn accepted(runs: &[Run]) -> Vec<Accepted> {
    let mut all = BTreeMap::new();
    for accepted in runs.iter().flat_map(|run| &run.accepted) {
        let key = (
            (!accepted.is_lasting).then_some(accepted.time),
            &accepted.argument,
        );
        let first = all.entry(key).or_insert_with(|| accepted.clone());
        // Counts differ between runs, so only the latest finding at each location is kept.
        let paths = BTreeSet::from_iter(accepted.findings.iter().map(|it| &it.path));
        first.findings.retain(|it| !paths.contains(&it.path));
        first.findings.extend(accepted.findings.iter().cloned());
    }
    all.into_values().collect()
}
