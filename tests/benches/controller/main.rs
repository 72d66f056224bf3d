//! Compares a kraft-bridge controller with Apache Kafka's, in one run and with the same client.
//!
//! ```text
//! cargo bench --bench controller                          all rows, against the newest Kafka
//! cargo bench --bench controller -- --partitions 100000   maximum cluster size (default 1000000)
//! cargo bench --bench controller -- --rows create,failover
//! cargo bench --bench controller -- --kraft-bridge-only   kraft-bridge only: quick, no ratios
//! cargo bench --bench controller -- --binary FILE         another build of kraft-bridge
//! ```
//!
//! The two run one after the other in separate directories. Brokers are simulated by a client that registers
//! and sends heartbeats. Absolute times depend on the host and its load, so compare only the ratios within
//! one run.

#![expect(clippy::print_stdout, reason = "benchmarks print their results")]

mod cluster;
mod failover;
mod large;
mod results;
mod single;

use anyhow::{Context, bail};
use kraft_bridge_harness::controllers::Program;
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use results::{Results, table};

/// Kafka release to compare against.
const KAFKA: &str = KAFKA_NEWEST;
const KRAFT_BRIDGE: &str = env!("CARGO_BIN_EXE_kraft-bridge");

/// Command-line options.
struct Options {
    rows: Vec<String>,
    partitions: u32,
    programs: Vec<Program>,
}

fn main() -> anyhow::Result<()> {
    let options = parse_options(std::env::args().skip(1))?;
    let mut columns: Vec<Results> = Vec::new();
    for program in options.programs {
        println!("{program}:");
        let mut results = Results::default();
        let wants = |row: &str| options.rows.is_empty() || options.rows.iter().any(|name| name == row);
        if wants("create") {
            single::measure(program, 1, &mut results).context("create, one controller")?;
            single::measure(program, 3, &mut results).context("create, three controllers")?;
        }
        if wants("failover") {
            failover::measure(program, &mut results).context("failover")?;
        }
        for partitions in [100_000, 1_000_000] {
            if wants("large") && partitions <= options.partitions {
                large::measure(program, partitions, &mut results).context("large")?;
            }
        }
        columns.push(results);
    }
    if let [kafka, bridge] = columns.as_slice() {
        println!("{}", table(kafka, bridge));
    }
    Ok(())
}

fn parse_options(mut arguments: impl Iterator<Item = String>) -> anyhow::Result<Options> {
    let mut options = Options {
        rows: Vec::new(),
        partitions: 1_000_000,
        programs: vec![Program::Kafka(KAFKA)],
    };
    let mut binary = KRAFT_BRIDGE;
    while let Some(argument) = arguments.next() {
        let mut value = || {
            arguments
                .next()
                .with_context(|| format!("{argument} needs a value"))
        };
        match argument.as_str() {
            "--rows" => options.rows = value()?.split(',').map(str::to_owned).collect(),
            "--partitions" => options.partitions = value()?.parse()?,
            "--kraft-bridge-only" => options.programs.clear(),
            "--binary" => binary = value()?.leak(),
            // `cargo bench` passes this to every benchmark.
            "--bench" => {}
            other => {
                bail!(
                    "unknown argument {other}; expected --rows create,failover,large, --partitions N, \
                     --binary FILE or --kraft-bridge-only"
                )
            }
        }
    }
    options.programs.push(Program::KraftBridge(binary));
    Ok(options)
}
