//! How long a cluster has no working controller while others take it over as it runs, and how long they copy: ours, and Kafka's
//! own migration beside them.
//!
//! ```text
//! cargo bench --bench migration                   1k, 10k and 100k partitions
//! cargo bench --bench migration -- 1000000 …      other sizes
//! cargo bench --bench migration -- --ours …       ours alone
//! cargo bench --bench migration -- --below DIR …  files there, and not beside the build
//! ```
//!
//! A real ZooKeeper has the cluster, three controllers migrate it; the brokers only register, and agree to what they are told.
//! The time without a controller is what the ensemble's own clock says: from the transaction that claims `/controller` to the
//! first that says that both sides hold the same. All the while another client writes a znode every few milliseconds, as
//! brokers do whose ISRs change, and is to notice little of it.
//!
//! Then both sides are written: how long after its answer a change is in ZooKeeper, too, and how fast a burst of znodes gets there.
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

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use kraft_bridge_harness::timed;

use controllers::Controllers;
use dual_write::DualWrite;
use ensemble::Ensemble;
use shared::controllers::Program;

/// Each size is measured so often, on a cluster of its own.
const RUNS: usize = 3;
/// The last release that can migrate.
const KAFKA: &str = "3.9.2";

fn main() -> anyhow::Result<()> {
    let mut programs = vec![Program::Kafka(KAFKA), Program::Ours];
    let mut sizes: Vec<u32> = Vec::new();
    // On a real disk: what is below /tmp may be memory.
    let mut below = PathBuf::from(env!("CARGO_TARGET_TMPDIR"));
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            // What `cargo bench` says to every benchmark.
            "--bench" => {}
            "--ours" => programs = vec![Program::Ours],
            "--below" => below = arguments.next().context("--below: which directory?")?.into(),
            size => sizes.push(
                size.parse()
                    .with_context(|| format!("{size}: no number of partitions"))?,
            ),
        }
    }
    if sizes.is_empty() {
        sizes = vec![1_000, 10_000, 100_000];
    }
    let mut table = "| controllers | partitions | | each run | median |\n|---|---|---|---|---|\n".to_owned();
    let alone: Vec<DualWrite> = (0..RUNS)
        .map(|_| write_alone(&below))
        .collect::<anyhow::Result<_>>()?;
    table += &dual_write_rows("none: a client that only writes | 0", alone.iter());
    for partitions in sizes {
        for program in &programs {
            let runs: Vec<Run> = (0..RUNS)
                .map(|_| migrate(*program, partitions, &below))
                .collect::<anyhow::Result<_>>()?;
            let mut add = |name: &str, value: fn(&Run) -> Duration| {
                let name = format!("{program} | {partitions} | {name}");
                table += &row(&name, runs.iter().map(value).collect());
            };
            add("claim to dual write", |run| run.without_controller);
            add("copy", |run| run.copy);
            add("99 of 100 writes of another client", |run| run.others_write);
            let written = runs.iter().map(|run| &run.dual_write);
            table += &dual_write_rows(&format!("{program} | {partitions}"), written);
        }
    }
    println!("{table}");
    Ok(())
}

/// What one migration took.
struct Run {
    without_controller: Duration,
    copy: Duration,
    /// Within which 99 of 100 writes of another client were made.
    others_write: Duration,
    dual_write: DualWrite,
}

fn migrate(program: Program, partitions: u32, below: &Path) -> anyhow::Result<Run> {
    let dir = tempfile::tempdir_in(below)?;
    let ensemble = Ensemble::start(dir.path(), partitions)?;
    let controllers = Controllers::start(program, dir.path(), ensemble.address())?;
    let brokers = brokers::start(&controllers.ports)?;
    let begin = || {
        ensemble.announce(&brokers)?;
        ensemble.wait_for_dual_write()
    };
    let ((migrated, waited), others_write) = ensemble.beside_a_client(|| Ok(timed(begin)))?;
    let without_controller = migrated?;
    let run = Run {
        without_controller,
        copy: controllers.copy_took()?,
        others_write,
        dual_write: dual_write::measure(&ensemble, &controllers.ports)?,
    };
    println!(
        "{program}, {partitions} partitions: without a controller for {:.1?}, copied in {:.1?}, in dual write after \
         {waited:.1?}; another client writes within {:.1?}; {}",
        run.without_controller, run.copy, run.others_write, run.dual_write
    );
    Ok(run)
}

/// What ZooKeeper itself takes.
fn write_alone(below: &Path) -> anyhow::Result<DualWrite> {
    let dir = tempfile::tempdir_in(below)?;
    let written = alone::measure(&Ensemble::start(dir.path(), 1)?)?;
    println!("a client that only writes: {written}");
    Ok(written)
}

fn dual_write_rows<'a>(who: &str, runs: impl Iterator<Item = &'a DualWrite> + Clone) -> String {
    let mut rows = String::new();
    let mut add = |what: &str, of: fn(&DualWrite) -> Duration| {
        rows += &row(&format!("{who} | {what}"), runs.clone().map(of).collect());
    };
    add("half of 1,000 changes a second are in ZooKeeper", |run| run.half);
    add("99 of 100 are", |run| run.most);
    add("100,000 new znodes are", |run| run.burst);
    rows
}

fn row(name: &str, mut times: Vec<Duration>) -> String {
    let each: Vec<String> = times.iter().map(|time| format!("{time:.1?}")).collect();
    times.sort_unstable();
    let median = times[times.len() / 2];
    format!("| {name} | {} | {median:.1?} |\n", each.join(", "))
}
