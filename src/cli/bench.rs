//! `kraft-bridge bench`
//!
//! ```text
//!  commits    one node, three nodes on loopback       time from append to commit, interleaved with a
//!                                                     4 KiB fdatasync as the baseline
//!  failover   three processes, the leader is killed   time from SIGKILL to the next commit
//!  replay     a log of a million records              time to open it and replay it into an image
//!  snapshots  one snapshot, concurrent observers      FetchSnapshot over loopback
//! ```
//!
//! Absolute times depend on the host and its load, so compare the ratios within one run.

use std::fs;
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;

use super::Outcome;
use crate::bench;
use crate::output::Output;

/// Benchmark the controller on this host.
///
/// Measures commit latency, failover, log replay and snapshot transfer.
///
/// All files are written to one temporary directory, which is removed afterwards.
#[derive(Debug, Args)]
pub(crate) struct Bench {
    /// Directory to create, on the disk that will hold the metadata log; must not exist.
    #[arg(long, value_name = "DIR", default_value = "kraft-bridge-bench")]
    dir: PathBuf,
    /// Number of sequential commits to time.
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u32).range(10..))]
    commits: u32,
    /// Number of times to kill the leader.
    #[arg(long, value_name = "N", default_value_t = 5)]
    kills: u32,
    /// Number of records in the replayed log.
    #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(1000..))]
    records: u32,
    /// Number of observers that fetch the snapshot concurrently.
    #[arg(long, value_name = "N", default_value_t = 30)]
    observers: u32,
}

impl Bench {
    pub(super) fn run(&self, out: &mut Output) -> anyhow::Result<Outcome> {
        fs::create_dir(&self.dir).with_context(|| format!("cannot create {}", self.dir.display()))?;
        let measured = bench::measure(&self.dir, self.commits, self.kills, self.records, self.observers);
        let removed = fs::remove_dir_all(&self.dir);
        out.print(&measured?)?;
        removed.with_context(|| format!("cannot remove {}", self.dir.display()))?;
        Ok(Outcome::Done)
    }
}
