//! The input that all rules share, and their result.

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding, Severity, accept};
use kraft_bridge_plan::Manifest;
use kraft_bridge_plan::sequencer::{Failure, Goal, Harm, Next, Position};
use kraft_bridge_protocol::NodeId;

/// The purpose of a run, and the changes that its plan has announced.
#[derive(Clone, Copy, Debug)]
pub struct Expected<'a> {
    /// The plan, with the blockers that the operator has accepted.
    pub manifest: &'a Manifest,
    /// The direction of the run.
    pub goal: Goal,
    /// The progress according to the journal.
    pub position: &'a Position,
    /// True for a dry run, which continues after blockers in order to report all of them.
    pub is_dry_run: bool,
}

/// The result of a check.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Verdict {
    /// The findings. An accepted blocker is a warning.
    pub findings: Vec<(Origin, Vec<Finding>)>,
    /// The continuation of the run.
    pub next: Next,
}

/// The source of findings, which determines the earlier findings that they replace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The current step. They replace none.
    Step,
    /// A task on this node, in the current step. They replace none.
    Node(NodeId),
    /// A check that an earlier step has also run. They replace all findings with these codes.
    Repeated(&'static [Code]),
    /// The check with this name. They replace its findings from any step.
    Check(String),
    /// Like [`Origin::Check`], for findings that quote counters. A new count is no reason to print one again.
    Counters(&'static str),
}

impl Expected<'_> {
    /// Returns the verdict that fails if `findings` include a blocker that is not accepted.
    pub(crate) fn verdict(self, origin: Origin, findings: Vec<Finding>) -> Verdict {
        let mut verdict = Verdict {
            findings: vec![(origin, self.accept(findings))],
            next: Next::Continue,
        };
        if verdict.is_blocked() && !self.is_dry_run {
            verdict.next = verdict.failure();
        }
        verdict
    }

    /// Turns the accepted blockers into warnings.
    pub(crate) fn accept(self, mut findings: Vec<Finding>) -> Vec<Finding> {
        accept(&mut findings, &self.manifest.accepted);
        findings
    }

    /// Returns true in a revert or its undo.
    pub(crate) fn is_revert(self) -> bool {
        matches!(self.goal, Goal::Revert(_) | Goal::UndoRevert)
    }
}

impl Verdict {
    /// Returns true if the findings include a blocker, even if a dry run continues.
    pub(crate) fn is_blocked(&self) -> bool {
        self.blockers().next().is_some()
    }

    /// Combines two verdicts. The more urgent continuation applies.
    pub(crate) fn and(mut self, other: Verdict) -> Verdict {
        self.add(other);
        self
    }

    /// Like [`Verdict::and`], in place.
    pub(crate) fn add(&mut self, other: Verdict) {
        self.findings.extend(other.findings);
        if urgency(&other.next) > urgency(&self.next) {
            self.next = other.next;
        }
        if matches!(self.next, Next::Fail(Failure::Blockers(_))) {
            self.next = self.failure();
        }
    }

    /// Stops the `harmful` brokers instead of only failing, if there are any.
    pub(crate) fn halting(mut self, harmful: Vec<NodeId>, harm: Harm) -> Verdict {
        if !harmful.is_empty() && matches!(self.next, Next::Fail(_)) {
            self.next = Next::Halt(harmful, harm);
        }
        self
    }

    /// Fails instead of stopping brokers.
    pub(crate) fn without_halt(mut self) -> Verdict {
        if matches!(self.next, Next::Halt(..)) {
            self.next = self.failure();
        }
        self
    }

    fn blockers(&self) -> impl Iterator<Item = &Finding> {
        let findings = self.findings.iter().flat_map(|(_, findings)| findings);
        findings.filter(|finding| finding.severity == Severity::Blocker)
    }

    fn failure(&self) -> Next {
        Next::Fail(Failure::Blockers(self.blockers().sorted().dedup().count()))
    }
}

fn urgency(next: &Next) -> u8 {
    match next {
        Next::Continue => 0,
        Next::Reorder(_) | Next::Stopped(_) | Next::Restore(_) => 1,
        Next::Retry(_) | Next::Resync(_) | Next::Fail(_) => 2,
        Next::Pause => 3,
        Next::Halt(..) => 4,
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use kraft_bridge_plan::Method;
    use kraft_bridge_plan::sequencer::position;
    use kraft_bridge_plan::sequencer::testing::manifest;

    use super::*;

    /// The owner of an [`Expected`].
    pub(crate) struct Run {
        pub(crate) manifest: Manifest,
        position: Position,
    }

    impl Run {
        pub(crate) fn new(method: Method) -> Run {
            let manifest = manifest(method, 3, &[3000]);
            let position = position(&manifest, &[]).unwrap();
            Run { manifest, position }
        }

        pub(crate) fn expected(&self, goal: Goal) -> Expected<'_> {
            Expected {
                manifest: &self.manifest,
                goal,
                position: &self.position,
                is_dry_run: false,
            }
        }
    }

    fn loss(expected: Expected<'_>, partition: &str) -> Verdict {
        expected.verdict(Origin::Step, vec![Code::RecordsLost.at(partition, "lost")])
    }

    #[test]
    fn blocker_fails_unless_it_is_accepted() {
        let mut run = Run::new(Method::Online);
        run.manifest.accepted.push("records-lost@a-0".parse().unwrap());
        let expected = run.expected(Goal::Migrate);

        assert_eq!(loss(expected, "a-0").next, Next::Continue);
        assert_eq!(loss(expected, "b-0").next, Next::Fail(Failure::Blockers(1)));
    }

    #[test]
    fn dry_run_reports_a_blocker_and_stops_no_broker() {
        let run = Run::new(Method::Online);
        let expected = Expected {
            is_dry_run: true,
            ..run.expected(Goal::Migrate)
        };

        let verdict = loss(expected, "a-0").halting(vec![NodeId(1)], Harm::LostRecords);

        assert!(verdict.is_blocked());
        assert_eq!(verdict.next, Next::Continue);
    }

    #[test]
    fn halt_outranks_a_failure_in_either_order() {
        let run = Run::new(Method::Online);
        let failed = || loss(run.expected(Goal::Migrate), "a-0");
        let halted = || loss(run.expected(Goal::Migrate), "b-0").halting(vec![NodeId(1)], Harm::LostRecords);

        assert_eq!(failed().and(halted()).next, halted().next);
        assert_eq!(halted().and(failed()).next, halted().next);
        assert_eq!(
            halted().without_halt().and(failed()).next,
            Next::Fail(Failure::Blockers(2))
        );
    }
}
