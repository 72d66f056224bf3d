//! Measures the time and peak memory to capture a live server with 10k, 100k and 1M partitions.
//!
//! `cargo bench -p kraft-bridge-migration --features live --bench live [-- PARTITIONS …]`. Starts a real
//! server on a synthetic data directory. A capture reads every znode twice, to verify that nothing changed;
//! both reads are counted.

#![expect(clippy::disallowed_methods, reason = "a benchmark measures time")]
#![expect(clippy::print_stdout, reason = "a benchmark prints")]

pub mod common;

use std::error::Error;
use std::time::Instant;

use common::{peak, server, sinks};
use kraft_bridge_migration::capture::Capture;
use kraft_bridge_migration::zk::{ConnectOptions, LiveEnsemble};
use kraft_bridge_migration::znode::ZnodeSink;

fn main() -> Result<(), Box<dyn Error>> {
    common::main(prepare, |mode, source| {
        sinks::with_sink(mode, |name, sink| measure(name, source, sink))
    })
}

fn prepare(partitions: &str) -> Result<(), Box<dyn Error>> {
    let dir = tempfile::tempdir()?;
    let server = server::start(dir.path(), partitions)?;
    // The first run warms up the server's JIT compiler.
    ["read", "read", "decode"]
        .into_iter()
        .try_for_each(|mode| common::run_in_child(mode, &server.address))
}

fn measure(mode: &str, servers: &str, sink: &mut dyn ZnodeSink) -> Result<(), Box<dyn Error>> {
    let start = Instant::now();
    let summary = LiveEnsemble::new(ConnectOptions::plain(servers.parse()?)).read(sink)?;
    let seconds = start.elapsed().as_secs_f64();
    let reads = u32::try_from(summary.znodes * 2)?;
    println!(
        "  {mode:<16} 2 × {:>9} znodes  {seconds:>7.3} s  {:>7.0} znodes/s  peak {:>4} MiB",
        summary.znodes,
        f64::from(reads) / seconds,
        peak::peak_mib().unwrap_or(0)
    );
    Ok(())
}
