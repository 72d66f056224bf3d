//! Mutation testing of the simulation: injects one bug at a time and runs seeds until an invariant is
//! violated.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::{fmt, thread};

use kraft_bridge_controller::mutants as controller;
use kraft_bridge_migration::mutants as migration;
use kraft_bridge_raft::mutants as raft;

use crate::run::run;
use crate::scenario::SimulationKind;

/// A bug injected into one of the state machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A bug in Raft.
    Raft(raft::Mutant),
    /// A bug in the controller.
    Controller(controller::Mutant),
    /// A bug in the online migration.
    Migration(migration::Mutant),
}

/// Returns the mutants that this kind of simulation detects.
pub fn for_kind(kind: SimulationKind) -> Vec<Mutant> {
    let raft = raft::Mutant::ALL.iter().copied().map(Mutant::Raft);
    let controller = controller::Mutant::ALL.iter().copied().map(Mutant::Controller);
    let migration = migration::Mutant::ALL.iter().copied().map(Mutant::Migration);
    let all = raft.chain(controller).chain(migration);
    all.filter(|mutant| mutant.kind() == kind).collect()
}

impl Mutant {
    /// Activates or deactivates the mutant on the current thread.
    fn activate(self, is_active: bool) {
        match self {
            Mutant::Raft(mutant) => raft::activate(is_active.then_some(mutant)),
            Mutant::Controller(mutant) => controller::activate(is_active.then_some(mutant)),
            Mutant::Migration(mutant) => migration::activate(is_active.then_some(mutant)),
        }
    }

    /// Returns the kind of simulation that detects the mutant.
    fn kind(self) -> SimulationKind {
        match self {
            Mutant::Raft(_) => SimulationKind::Quorum,
            Mutant::Controller(controller::Mutant::ElectsBeforeCopy) => SimulationKind::Migration,
            Mutant::Controller(_) => SimulationKind::Cluster,
            Mutant::Migration(_) => SimulationKind::Migration,
        }
    }
}

impl fmt::Display for Mutant {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Mutant::Raft(mutant) => mutant.fmt(out),
            Mutant::Controller(mutant) => mutant.fmt(out),
            Mutant::Migration(mutant) => mutant.fmt(out),
        }
    }
}

/// The result of testing one mutant.
#[derive(Clone, Debug)]
pub struct MutantResult {
    /// The mutant.
    pub mutant: Mutant,
    /// The number of seeds run and the violated invariant, or `None` if the mutant was not detected.
    pub found: Option<(u64, &'static str)>,
}

/// Runs up to `seeds` seeds per mutant on `jobs` threads. Results are in the order of `mutants`.
pub fn test_mutants(mutants: &[Mutant], seeds: u64, jobs: usize) -> Vec<MutantResult> {
    let next = AtomicUsize::new(0);
    let table: Mutex<Vec<(usize, MutantResult)>> = Mutex::default();
    thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                while let Some((index, mutant)) = next_mutant(&next, mutants) {
                    let found = test_mutant(mutant, seeds);
                    let mut table = table.lock().unwrap_or_else(PoisonError::into_inner);
                    table.push((index, MutantResult { mutant, found }));
                }
            });
        }
    });
    let mut table = table.into_inner().unwrap_or_else(PoisonError::into_inner);
    table.sort_by_key(|(index, _)| *index);
    table.into_iter().map(|(_, result)| result).collect()
}

fn next_mutant(next: &AtomicUsize, mutants: &[Mutant]) -> Option<(usize, Mutant)> {
    let index = next.fetch_add(1, Ordering::Relaxed);
    Some((index, *mutants.get(index)?))
}

fn test_mutant(mutant: Mutant, seeds: u64) -> Option<(u64, &'static str)> {
    mutant.activate(true);
    let run_seed = |seed| Some((seed + 1, run(mutant.kind(), seed, false).violation?.invariant));
    let found = (0..seeds).find_map(run_seed);
    mutant.activate(false);
    found
}

impl fmt::Display for MutantResult {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mutant = self.mutant;
        match self.found {
            Some((seeds, invariant)) => write!(out, "| `{mutant}` | {seeds} | {invariant} |"),
            None => write!(out, "| `{mutant}` | not found | |"),
        }
    }
}
