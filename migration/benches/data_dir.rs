//! Measures the time and peak memory to read a data directory of 10k, 100k and 1M partitions.
//!
//! `cargo bench -p kraft-bridge-migration --bench data_dir [-- PARTITIONS …]`.

#![expect(clippy::disallowed_methods, reason = "a benchmark measures time")]
#![expect(clippy::print_stdout, reason = "a benchmark prints")]

pub mod common;

use std::error::Error;
use std::path::Path;
use std::time::Instant;

use common::{peak, sinks};
use kraft_bridge_migration::capture::data_dir::write_synthetic;
use kraft_bridge_migration::capture::{Capture, DataDir};
use kraft_bridge_migration::znode::ZnodeSink;

fn main() -> Result<(), Box<dyn Error>> {
    common::main(prepare, |mode, source| {
        sinks::with_sink(mode, |name, sink| measure(name, source, sink))
    })
}

fn prepare(partitions: &str) -> Result<(), Box<dyn Error>> {
    let dir = tempfile::tempdir()?;
    write_synthetic(dir.path(), partitions.parse()?)?;
    println!("{partitions} partitions");
    let source = dir
        .path()
        .to_str()
        .ok_or("the temporary directory path is not valid UTF-8")?;
    ["read", "decode"]
        .into_iter()
        .try_for_each(|mode| common::run_in_child(mode, source))
}

fn measure(mode: &str, dir: &str, sink: &mut dyn ZnodeSink) -> Result<(), Box<dyn Error>> {
    let start = Instant::now();
    let summary = DataDir::open(Path::new(dir), None, None)?.read(sink)?;
    println!(
        "  {mode:<16} {:>9} znodes  {:>7.3} s  peak {:>4} MiB",
        summary.znodes,
        start.elapsed().as_secs_f64(),
        peak::peak_mib().unwrap_or(0)
    );
    Ok(())
}
