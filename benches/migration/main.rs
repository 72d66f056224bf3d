//! How long a cluster has no working controller while others take it over as it runs, and how long they copy: ours, and Kafka's
//! own migration beside them.
//!
//! ```text
//! cargo bench --bench migration                   1k, 10k and 100k partitions
//! cargo bench --bench migration -- 1000000 …      other sizes
//! cargo bench --bench migration -- --ours …       ours alone
//! cargo bench --bench migration -- --runs N …     each so often, and not three times
//! cargo bench --bench migration -- --below DIR …  files there, and not beside the build
//! ```
//!
//! A real ZooKeeper has the cluster, three controllers migrate it; the brokers only register, and agree to what they are told.
//! The time without a controller is what the ensemble's own clock says: from the transaction that claims `/controller` to the
//! first that says that both sides hold the same. All the while another client writes a znode every few milliseconds, as
//! brokers do whose ISRs change, and is to notice little of it.
//!
//! Then both sides are written: how long after its answer a change is in ZooKeeper, too, and how fast a burst of znodes gets there:
//! from the first request on, and as a backlog that is committed already.
//! Of ours that is measured between two of their comparisons of both stores, which take up to a sixth of the time and slow it down.
//! What ZooKeeper takes for such writes when it does nothing else stands above. Four servers flush to one disk here, which each
//! has to itself in a real cluster: `--below /dev/shm` leaves the disk out.

#![expect(clippy::print_stdout, reason = "a benchmark says what it measured")]

mod alone;
mod brokers;
mod clients;
mod controllers;
mod dual_write;
mod ensemble;
#[path = "../shared/mod.rs"]
mod shared;
mod warming;

use std::fmt::Debug;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use controllers::Controllers;
use dual_write::DualWrite;
use ensemble::Ensemble;
use kraft_bridge_harness::timed;
use shared::controllers::Program;

/// The last release that can migrate.
const KAFKA: &str = "3.9.2";

/// What is asked for.
struct Options {
    programs: Vec<Program>,
    sizes: Vec<u32>,
    /// Each size is measured so often, on a cluster of its own.
    runs: usize,
    below: PathBuf,
}

fn main() -> anyhow::Result<()> {
    let options = options(std::env::args().skip(1))?;
    let mut table = "| controllers | partitions | | each run | median |\n|---|---|---|---|---|\n".to_owned();
    for (who, is_watched) in [("a client that only writes", false), ("the same, watched", true)] {
        let runs: Vec<DualWrite> = (0..options.runs)
            .map(|_| write_alone(who, is_watched, &options.below))
            .collect::<anyhow::Result<_>>()?;
        table += &dual_write_rows(&format!("none: {who} | 0"), runs.iter());
    }
    for &partitions in &options.sizes {
        for &program in &options.programs {
            let runs: Vec<Run> = (0..options.runs)
                .map(|_| migrate(program, partitions, &options.below))
                .collect::<anyhow::Result<_>>()?;
            table += &migration_rows(&format!("{program} | {partitions}"), &runs);
        }
    }
    println!("{table}");
    Ok(())
}

fn options(mut arguments: impl Iterator<Item = String>) -> anyhow::Result<Options> {
    let mut options = Options {
        programs: vec![Program::Kafka(KAFKA), Program::Ours],
        sizes: Vec::new(),
        runs: 3,
        // On a real disk: what is below /tmp may be memory.
        below: PathBuf::from(env!("CARGO_TARGET_TMPDIR")),
    };
    while let Some(argument) = arguments.next() {
        let mut value = || {
            arguments
                .next()
                .with_context(|| format!("{argument} needs a value"))
        };
        match argument.as_str() {
            // What `cargo bench` says to every benchmark.
            "--bench" => {}
            "--ours" => options.programs = vec![Program::Ours],
            "--runs" => options.runs = value()?.parse::<NonZeroUsize>().context("--runs")?.get(),
            "--below" => options.below = value()?.into(),
            size => {
                let partitions = size
                    .parse()
                    .with_context(|| format!("{size}: no number of partitions"));
                options.sizes.push(partitions?);
            }
        }
    }
    if options.sizes.is_empty() {
        options.sizes = vec![1_000, 10_000, 100_000];
    }
    Ok(options)
}

/// What one migration took.
struct Run {
    without_controller: Duration,
    copy: Duration,
    /// The most that a controller has had resident before changes are measured.
    megabytes: u64,
    /// Within which 99 of 100 writes of another client were made.
    others_write: Duration,
    dual_write: DualWrite,
    /// See [`dual_write::backlog`].
    backlog: Duration,
}

fn migrate(program: Program, partitions: u32, below: &Path) -> anyhow::Result<Run> {
    let dir = tempfile::tempdir_in(below)?;
    let mut ensemble = Ensemble::start(dir.path(), partitions)?;
    let controllers = Controllers::start(program, dir.path(), ensemble.address())?;
    let brokers = brokers::start(&controllers.ports)?;
    let begin = || {
        ensemble.announce(&brokers)?;
        ensemble.wait_for_dual_write()
    };
    let ((migrated, waited), others_write) = ensemble.beside_a_client(|| Ok(timed(begin)))?;
    let without_controller = migrated?;
    if program == Program::Ours {
        controllers.wait_for_parity()?;
    }
    let run = Run {
        without_controller,
        copy: controllers.copy_took()?,
        megabytes: controllers.peak_memory()? / 1_000_000,
        others_write,
        dual_write: dual_write::measure(&ensemble, &controllers.ports)?,
        backlog: dual_write::backlog(&mut ensemble, &controllers.ports)?,
    };
    println!(
        "{program}, {partitions} partitions: without a controller for {:.1?}, copied in {:.1?} with {} MB, in dual write after \
         {waited:.1?}; another client writes within {:.1?}; {}, a backlog of as many after {:.2?}",
        run.without_controller, run.copy, run.megabytes, run.others_write, run.dual_write, run.backlog
    );
    Ok(run)
}

/// What ZooKeeper itself takes.
fn write_alone(who: &str, is_watched: bool, below: &Path) -> anyhow::Result<DualWrite> {
    let dir = tempfile::tempdir_in(below)?;
    let written = alone::measure(&Ensemble::start(dir.path(), 1)?, is_watched)?;
    println!("{who}: {written}");
    Ok(written)
}

fn migration_rows(who: &str, runs: &[Run]) -> String {
    let times = |what: &str, of: fn(&Run) -> Duration| row(who, what, runs.iter().map(of));
    let rows = [
        times("claim to dual write", |run| run.without_controller),
        times("copy", |run| run.copy),
        row(
            who,
            "peak memory until then, MB",
            runs.iter().map(|run| run.megabytes),
        ),
        times("99 of 100 writes of another client", |run| run.others_write),
        dual_write_rows(who, runs.iter().map(|run| &run.dual_write)),
        times("a backlog of 100,000 is", |run| run.backlog),
    ];
    rows.concat()
}

fn dual_write_rows<'a>(who: &str, runs: impl Iterator<Item = &'a DualWrite> + Clone) -> String {
    let times = |what: &str, of: fn(&DualWrite) -> Duration| row(who, what, runs.clone().map(of));
    let rows = [
        times("half of 1,000 changes a second are in ZooKeeper", |run| run.half),
        times("99 of 100 are", |run| run.most),
        times("100,000 new znodes are", |run| run.bursts[0]),
        times("the next 100,000 are", |run| run.bursts[1]),
    ];
    rows.concat()
}

fn row(who: &str, what: &str, figures: impl Iterator<Item = impl Debug + Ord>) -> String {
    let mut figures: Vec<_> = figures.collect();
    let each: Vec<String> = figures.iter().map(|figure| format!("{figure:.2?}")).collect();
    figures.sort_unstable();
    let median = &figures[figures.len() / 2];
    format!("| {who} | {what} | {} | {median:.2?} |\n", each.join(", "))
}
