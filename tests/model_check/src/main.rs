//! Command line for the model checker; see `--help`.

#![expect(clippy::print_stdout, reason = "a command-line tool prints its output")]
#![expect(clippy::disallowed_methods, reason = "the elapsed time is only printed")]

use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use kraft_bridge_model_check::bounds::Bounds;
use kraft_bridge_model_check::exploration::Exploration;

/// Explore every behavior of a small quorum within bounds. Exits with 1 if an invariant is violated.
#[derive(Debug, Parser)]
struct Options {
    #[command(flatten)]
    bounds: Bounds,
    /// Stop after this many state transitions, even if the search is incomplete.
    #[arg(long)]
    steps_max: Option<usize>,
}

fn main() -> ExitCode {
    let Options { bounds, steps_max } = Options::parse();
    println!("{bounds:?}");
    let started = Instant::now();
    let exploration = Exploration::run(bounds, steps_max);
    println!("{exploration}\n{:.1} s", started.elapsed().as_secs_f64());
    ExitCode::from(u8::from(!exploration.violations.is_empty()))
}
