//! Benchmarks of a quorum on the local disk, run by `kraft-bridge bench`.

mod commits;
mod failover;
mod nodes;
mod replay;
mod report;
mod snapshots;

use std::path::Path;

use report::BenchReport;

/// Runs all benchmarks below `dir`.
pub(crate) fn measure(
    dir: &Path,
    commits: u32,
    kills: u32,
    records: u32,
    observers: u32,
) -> anyhow::Result<BenchReport> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    let one_node = runtime.block_on(commits::measure(&dir.join("one"), 1, commits))?;
    let three_nodes = runtime.block_on(commits::measure(&dir.join("three"), 3, commits))?;
    let failover = failover::measure(&dir.join("failover"), kills)?;
    let formatted = nodes::format(&dir.join("replay"), 1)?;
    let (replay, snapshot) = replay::measure(&formatted.log_dirs[0], records)?;
    let snapshots = runtime.block_on(snapshots::measure(&formatted, snapshot, observers))?;
    Ok(BenchReport {
        one_node,
        three_nodes,
        failover,
        replay,
        snapshots,
    })
}
