//! Measures whole commands as separate processes, next to Kafka's own migration.
//!
//! ```text
//! cargo bench --bench commands                                        everything
//! cargo bench --bench commands -- --sizes 100000 --rows migrate-live  one result
//! cargo bench --bench commands -- --help                              all options
//! ```
//!
//! Each result replaces the earlier one of its row and size in `docs/reference/benchmarks.json`, from which the table and the
//! plot in `docs/reference/benchmarks.md` are generated. That page describes the method.

#![expect(clippy::print_stdout, reason = "benchmarks print their results")]

mod inputs;
mod kafka;
mod measure;
mod plot;
mod process;
mod results;
mod row;

// Kafka's migration runs on the cluster of the `migration` benchmark.
#[path = "../migration/brokers.rs"]
mod brokers;
#[expect(dead_code, reason = "dual write is not measured here")]
#[path = "../migration/controllers.rs"]
mod controllers;
#[expect(dead_code, reason = "dual write is not measured here")]
#[path = "../migration/ensemble.rs"]
mod ensemble;
#[path = "../migration/warmup.rs"]
mod warmup;

use std::num::NonZeroUsize;
use std::path::{PathBuf, absolute};

use anyhow::Context;
use clap::{Parser, ValueEnum};
use inputs::Inputs;
use measure::Benchmark;
use results::Results;
use row::Row;

const KRAFT_BRIDGE: &str = env!("CARGO_BIN_EXE_kraft-bridge");

/// Measure whole commands, and update docs/reference/benchmarks.md. Run it in the root of the repository.
#[derive(Parser)]
struct Options {
    /// Partition counts, as multiples of 1000
    #[arg(long, value_delimiter = ',', default_value = "10000,100000,1000000,4000000")]
    sizes: Vec<u32>,
    /// Rows to measure [default: all]
    #[arg(long, value_delimiter = ',')]
    rows: Vec<Row>,
    /// Runs of each command [default: 5 below a million partitions, 3 at a million, 1 above]
    #[arg(long)]
    runs: Option<NonZeroUsize>,
    /// Binary to measure
    #[arg(long, default_value = KRAFT_BRIDGE)]
    binary: PathBuf,
    /// Directory for the cached inputs and for the outputs
    #[arg(long, default_value = concat!(env!("CARGO_TARGET_TMPDIR"), "/commands"))]
    dir: PathBuf,
    /// Passed by `cargo bench` to every benchmark
    #[arg(long = "bench", hide = true)]
    _bench: bool,
}

fn main() -> anyhow::Result<()> {
    let options = Options::parse();
    let mut results = Results::load()?;
    let inputs = Inputs::new(&absolute(&options.dir)?)?;
    let is_selected = |row: &&Row| options.rows.is_empty() || options.rows.contains(row);
    for &partitions in &options.sizes {
        let benchmark = Benchmark {
            inputs: &inputs,
            binary: &options.binary,
            partitions,
            runs: options.runs.map_or(default_runs(partitions), NonZeroUsize::get),
        };
        let rows = Row::value_variants().iter().filter(is_selected);
        for &row in rows.filter(|row| partitions <= row.max_partitions()) {
            let context = || format!("{}, {partitions} partitions", row.label());
            let measurement = benchmark.measure(row).with_context(context)?;
            println!("{measurement}");
            results.insert(measurement);
            results.save()?;
        }
    }
    Ok(())
}

/// Returns fewer runs for large clusters, whose runs are long and vary little.
fn default_runs(partitions: u32) -> usize {
    match partitions {
        ..1_000_000 => 5,
        1_000_000 => 3,
        _ => 1,
    }
}
