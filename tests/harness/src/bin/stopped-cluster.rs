//! Creates, populates and stops a ZooKeeper-mode cluster: `stopped-cluster VERSION DIR`.
//!
//! Prints the description by Kafka's tools from before the shutdown. Used for fixtures and manual testing.

#![expect(clippy::print_stdout, reason = "a standalone binary that prints its results")]

use std::path::Path;

use anyhow::bail;
use kraft_bridge_harness::{Shutdown, StoppedCluster};

fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, version, dir] = arguments.as_slice() else {
        bail!("usage: stopped-cluster VERSION DIR");
    };
    let stopped = StoppedCluster::create(version, Path::new(dir), Shutdown::Abrupt)?;
    print!("{}", stopped.before.description);
    Ok(())
}
