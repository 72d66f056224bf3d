//! Command-line parsing and parallel execution of seeds.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc;
use std::{fmt, thread};

use crate::run::{Outcome, run};
use crate::scenario::SimulationKind;

/// The help text.
pub const HELP: &str = "Simulate quorums on virtual clocks, networks and disks, and check their invariants.

  --brokers                         add brokers and clients (combines with the options below)
  --migration                       simulate an online migration (combines with the options below)
  --seeds N [--from N] [--jobs N]   run N seeds, starting at --from (default 0), on --jobs threads
  --seed N                          run one seed and print the result
  --seed N --trace                  run one seed and print its full history

  mutants [--seeds N] [--jobs N]    inject each mutant and run up to N seeds until it is detected
                                    (requires the mutants feature)

Exits with 1 if an invariant was violated, or a mutant was not detected.
";

/// Default number of seeds after which a mutant counts as undetected.
const MUTANT_SEEDS_MAX: u64 = 20_000;

/// A parsed command line.
#[derive(Debug)]
pub enum Command {
    /// Print the help text.
    Help,
    /// Run one seed and print its history.
    Trace(SimulationKind, u64),
    /// Run a range of seeds.
    Seeds(Seeds),
    /// Test each mutant, with the given maximum number of seeds and number of threads.
    Mutants(SimulationKind, u64, usize),
}

/// A range of seeds to run.
#[derive(Clone, Debug)]
pub struct Seeds {
    /// The kind of simulation.
    pub kind: SimulationKind,
    /// The seeds.
    pub seeds: Range<u64>,
    /// Number of threads.
    pub jobs: usize,
}

/// Totals over many seeds.
#[derive(Clone, Copy, Debug, Default)]
pub struct Summary {
    /// Seeds run.
    pub seeds: u64,
    /// Events recorded.
    pub events: u64,
    /// Leaders elected.
    pub elections: u64,
    /// Processes terminated.
    pub crashes: u64,
    /// Log truncations.
    pub truncations: u64,
    /// Logs replaced by a snapshot.
    pub resets: u64,
    /// Appends that were acknowledged.
    pub acknowledged: u64,
    /// Voter sets that were committed.
    pub voter_changes: u64,
    /// Metadata records that were committed.
    pub metadata_records: u64,
    /// Records acknowledged to producers.
    pub produced: u64,
    /// ZooKeeper write requests that migrating controllers applied.
    pub zk_writes: u64,
    /// Seeds that violated an invariant.
    pub violations: u64,
}

/// Parses the command line.
///
/// # Errors
///
/// Returns a message if the arguments are invalid.
pub fn parse(arguments: impl Iterator<Item = String>) -> Result<Command, String> {
    let mut arguments = arguments.peekable();
    let is_mutants = arguments.next_if(|argument| argument == "mutants").is_some();
    let mut kind = SimulationKind::Quorum;
    let (mut count, mut from, mut jobs, mut seed, mut trace) = (None, 0, 1, None, false);
    if arguments.peek().is_none() && !is_mutants {
        return Ok(Command::Help);
    }
    while let Some(argument) = arguments.next() {
        let mut number = || {
            let value = arguments.next().ok_or(format!("{argument} requires a number"))?;
            value
                .parse::<u64>()
                .map_err(|error| format!("{argument} {value}: {error}"))
        };
        match argument.as_str() {
            "--seeds" => count = Some(number()?),
            "--from" => from = number()?,
            "--jobs" => jobs = number()?,
            "--seed" => seed = Some(number()?),
            "--trace" => trace = true,
            "--brokers" => kind = SimulationKind::Cluster,
            "--migration" => kind = SimulationKind::Migration,
            "--help" => return Ok(Command::Help),
            other => return Err(format!("unknown argument {other}")),
        }
    }
    let jobs = usize::try_from(jobs.max(1)).unwrap_or(1);
    if is_mutants {
        return Ok(Command::Mutants(kind, count.unwrap_or(MUTANT_SEEDS_MAX), jobs));
    }
    match (seed, count) {
        (Some(seed), None) if trace => Ok(Command::Trace(kind, seed)),
        (Some(seed), None) => Ok(Command::Seeds(Seeds {
            kind,
            seeds: seed..seed + 1,
            jobs,
        })),
        (None, Some(count)) => Ok(Command::Seeds(Seeds {
            kind,
            seeds: from..from + count,
            jobs,
        })),
        _ => Err("specify exactly one of --seeds and --seed".to_owned()),
    }
}

impl Seeds {
    /// Runs all seeds, and calls `each` for every outcome with a violation.
    pub fn run(&self, mut each: impl FnMut(&Outcome)) -> Summary {
        let next = AtomicU64::new(self.seeds.start);
        let mut summary = Summary::default();
        thread::scope(|scope| {
            let (sender, outcomes) = mpsc::channel();
            for _ in 0..self.jobs {
                let (next, sender) = (&next, sender.clone());
                scope.spawn(move || {
                    loop {
                        let seed = next.fetch_add(1, Ordering::Relaxed);
                        let in_range = seed < self.seeds.end;
                        if !in_range || sender.send(run(self.kind, seed, false)).is_err() {
                            return;
                        }
                    }
                });
            }
            drop(sender);
            for outcome in outcomes {
                summary.add(&outcome);
                if outcome.violation.is_some() {
                    each(&outcome);
                }
            }
        });
        summary
    }
}

impl Summary {
    fn add(&mut self, outcome: &Outcome) {
        let statistics = outcome.statistics;
        self.seeds += 1;
        self.events += outcome.events;
        self.elections += statistics.elections;
        self.crashes += statistics.crashes;
        self.truncations += statistics.truncations;
        self.metadata_records += statistics.metadata_records;
        self.produced += statistics.produced;
        self.zk_writes += statistics.zk_writes;
        self.resets += statistics.resets;
        self.acknowledged += statistics.acknowledged;
        self.voter_changes += statistics.voter_changes;
        self.violations += u64::from(outcome.violation.is_some());
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Summary {
            seeds,
            events,
            elections,
            crashes,
            truncations,
            resets,
            acknowledged,
            voter_changes,
            metadata_records,
            produced,
            zk_writes,
            violations,
        } = self;
        if *zk_writes > 0 {
            return write!(
                out,
                "{seeds} seeds, {events} events, {elections} elections, {crashes} crashes, \
                 {metadata_records} metadata records committed, {zk_writes} ZooKeeper writes, {violations} \
                 violations"
            );
        }
        write!(
            out,
            "{seeds} seeds, {events} events, {elections} elections, {crashes} crashes, {truncations} \
             truncations, {resets} logs replaced by a snapshot, {acknowledged} appends acknowledged, \
             {voter_changes} voter sets committed"
        )?;
        if *metadata_records > 0 {
            write!(
                out,
                ", {metadata_records} metadata records committed, {produced} records acknowledged to \
                 producers"
            )?;
        }
        write!(out, ", {violations} violations")
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Outcome {
            seed, digest, events, ..
        } = self;
        write!(out, "seed {seed}: {events} events, digest {digest:016x}")?;
        match &self.violation {
            None => write!(out, ", no violation"),
            Some(violation) => write!(
                out,
                "\n  violated: {}\n  {}",
                violation.invariant, violation.problem
            ),
        }
    }
}
