//! The state space search and its result.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;

use crate::bounds::Bounds;
use crate::history::{History, Invariant};
use crate::quorum::Quorum;
use crate::steps::StepCache;
use crate::usage::VisitedStates;

/// The result of a search.
#[derive(Debug)]
pub struct Exploration {
    /// Whether every state within the bounds was visited.
    pub is_complete: bool,
    /// Number of distinct states.
    pub states: usize,
    /// Number of transitions.
    pub steps: usize,
    /// Maximum breadth-first depth reached.
    pub depth: u32,
    /// The violated invariants, each with a counterexample.
    pub violations: BTreeMap<Invariant, Vec<String>>,
    /// The coverage conditions that were never reached.
    pub missing: Vec<&'static str>,
}

/// A named condition that some state should satisfy.
type Coverage = (&'static str, fn(&History) -> bool);

/// Conditions that a meaningful search is expected to reach.
const COVERAGE: [Coverage; 3] = [
    ("a node is elected", |history| !history.leaders.is_empty()),
    ("a client's record is committed", |history| {
        !history.acknowledged.is_empty()
    }),
    (
        "another leader is elected after that",
        History::has_election_after_commit,
    ),
];

impl Exploration {
    /// Searches until the space is exhausted, an invariant is violated, or `steps_max` is reached.
    pub fn run(bounds: Bounds, steps_max: Option<usize>) -> Exploration {
        Search::new(bounds).run(steps_max, |violations| !violations.is_empty())
    }

    /// Searches until the space is exhausted, the given invariant is violated, or `steps_max` is reached.
    pub fn until_violated(invariant: Invariant, bounds: Bounds, steps_max: usize) -> Exploration {
        Search::new(bounds).run(Some(steps_max), |violations| violations.contains_key(&invariant))
    }
}

/// The transition by which a state was first reached.
struct Edge {
    /// Index of the predecessor state, in discovery order.
    from: u32,
    /// Index of the action among those enabled in the predecessor.
    action: u8,
}

/// A breadth-first search.
struct Search {
    steps: StepCache,
    seen: VisitedStates,
    edges: Vec<Edge>,
    queue: VecDeque<(Quorum, u32, u32)>,
    violations: BTreeMap<Invariant, Vec<String>>,
    missing: BTreeSet<usize>,
}

impl Search {
    fn new(bounds: Bounds) -> Search {
        Search {
            steps: StepCache::new(bounds),
            seen: VisitedStates::default(),
            edges: Vec::new(),
            queue: VecDeque::new(),
            violations: BTreeMap::new(),
            missing: (0..COVERAGE.len()).collect(),
        }
    }

    fn run(
        mut self,
        steps_max: Option<usize>,
        should_stop: impl Fn(&BTreeMap<Invariant, Vec<String>>) -> bool,
    ) -> Exploration {
        let start = Quorum::start(&mut self.steps);
        self.visit(start, Edge { from: 0, action: 0 }, 0);
        let (mut steps, mut depth) = (0, 0);
        while let Some((quorum, from, length)) = self.queue.pop_front() {
            depth = length;
            for (action, event) in (0..).zip(self.steps.bounds.actions(&quorum)) {
                steps += 1;
                let next = quorum.after(&mut self.steps, &event);
                self.visit(next, Edge { from, action }, length + 1);
            }
            if should_stop(&self.violations) || steps_max.is_some_and(|max| steps >= max) {
                break;
            }
        }
        Exploration {
            is_complete: self.violations.is_empty() && self.queue.is_empty(),
            states: self.seen.count(),
            steps,
            depth,
            violations: self.violations,
            missing: self.missing.into_iter().map(|at| COVERAGE[at].0).collect(),
        }
    }

    /// Enqueues a state unless it is out of bounds or already covered.
    fn visit(&mut self, quorum: Quorum, edge: Edge, length: u32) {
        if !self.steps.bounds.contains(&quorum) || !self.seen.add(quorum.digest(), quorum.usage) {
            return;
        }
        let index = u32::try_from(self.edges.len()).expect("fewer than 2^32 states fit in memory");
        self.edges.push(edge);
        let history = quorum.history();
        self.missing.retain(|condition| !COVERAGE[*condition].1(history));
        let violated = history
            .violations
            .iter()
            .filter(|invariant| !self.violations.contains_key(invariant));
        for invariant in violated.copied().collect::<Vec<_>>() {
            let edge = self.counterexample(index);
            self.violations.insert(invariant, edge);
        }
        self.queue.push_back((quorum, index, length));
    }

    /// Reconstructs the actions that lead to a state.
    fn counterexample(&mut self, to: u32) -> Vec<String> {
        let edge = |at: u32| &self.edges[usize::try_from(at).expect("a u32 fits in usize")];
        let path = std::iter::successors(Some(to).filter(|at| *at > 0), |at| {
            Some(edge(*at).from).filter(|from| *from > 0)
        });
        let mut actions: Vec<u8> = path.map(|at| edge(at).action).collect();
        actions.reverse();
        let mut quorum = Quorum::start(&mut self.steps);
        let mut trace = Vec::new();
        for action in actions {
            let event = self.steps.bounds.actions(&quorum).swap_remove(action.into());
            quorum = quorum.after(&mut self.steps, &event);
            trace.push(format!("{event:?}"));
        }
        trace
    }
}

impl fmt::Display for Exploration {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let extent = if self.is_complete { "all" } else { "not all" };
        let Exploration {
            states, steps, depth, ..
        } = self;
        write!(
            formatter,
            "{states} states ({extent} within the bounds), {steps} steps, depth {depth}"
        )?;
        for (invariant, actions) in &self.violations {
            write!(formatter, "\nviolated: {invariant}")?;
            for action in actions {
                write!(formatter, "\n  {action}")?;
            }
        }
        for name in &self.missing {
            write!(formatter, "\nnever reached: {name}")?;
        }
        Ok(())
    }
}
