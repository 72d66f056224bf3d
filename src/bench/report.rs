//! Benchmark results and their text format.

use std::fmt;
use std::time::Duration;

use serde::Serialize;

/// Results of all benchmarks.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct BenchReport {
    /// Commits on one node.
    pub(super) one_node: CommitStats,
    /// Commits on three nodes on loopback.
    pub(super) three_nodes: CommitStats,
    /// From SIGKILL of the leader to the next commit; `None` if none was killed.
    pub(super) failover: Option<Percentiles>,
    /// Replay of a large log.
    pub(super) replay: ReplayStats,
    /// Snapshot transfer to concurrent observers.
    pub(super) snapshots: SnapshotStats,
}

/// Latency percentiles, in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Percentiles {
    /// Median.
    pub(super) p50: u64,
    /// 99th percentile.
    pub(super) p99: u64,
    /// Maximum.
    pub(super) max: u64,
}

/// Commit latency and throughput of a quorum.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct CommitStats {
    /// Latency of a 4 KiB fdatasync, interleaved with the commits.
    pub(super) disk: Percentiles,
    /// Latency of sequential single-record commits.
    pub(super) latency: Percentiles,
    /// Records per second with many concurrent single-record writers.
    pub(super) unbatched: f64,
    /// Records per second with a few writers of 1,000-record batches.
    pub(super) batched: f64,
}

/// Log read throughput at a cold start.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ReplayStats {
    /// Records in the log.
    pub(super) records: u32,
    /// Size of the log in bytes.
    pub(super) bytes: u64,
    /// Records validated per second when the log is opened.
    pub(super) opened: f64,
    /// Raw records read per second, including batch validation.
    pub(super) read: f64,
    /// Records replayed into an image per second.
    pub(super) replayed: f64,
}

/// Snapshot transfer throughput.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SnapshotStats {
    /// Number of concurrent observers.
    pub(super) observers: u32,
    /// Size of the snapshot in bytes.
    pub(super) bytes: u64,
    /// Total bytes served per second.
    pub(super) served: f64,
}

impl Percentiles {
    /// Computes the percentiles of a non-empty sample.
    pub(super) fn from_samples(mut times: Vec<Duration>) -> Percentiles {
        times.sort();
        let at = |percent: usize| {
            let index = (times.len() * percent / 100).min(times.len() - 1);
            u64::try_from(times[index].as_micros()).unwrap_or(u64::MAX)
        };
        Percentiles {
            p50: at(50),
            p99: at(99),
            max: at(100),
        }
    }
}

/// Returns events per second.
pub(super) fn rate(events: f64, time: Duration) -> f64 {
    events / time.as_secs_f64().max(f64::EPSILON)
}

impl fmt::Display for Percentiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = |micros: u64| f64::from(u32::try_from(micros).unwrap_or(u32::MAX)) / 1000.0;
        let (p50, p99, max) = (millis(self.p50), millis(self.p99), millis(self.max));
        write!(f, "p50 {p50:.2} ms, p99 {p99:.2} ms, max {max:.2} ms")
    }
}

impl fmt::Display for BenchReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, commits) in [("one node", &self.one_node), ("three nodes", &self.three_nodes)] {
            let times = |times: u64, disk: u64| to_f64(times) / to_f64(disk).max(1.0);
            let p50 = times(commits.latency.p50, commits.disk.p50);
            let p99 = times(commits.latency.p99, commits.disk.p99);
            writeln!(f, "{name:11}: commit latency    {}", commits.latency)?;
            writeln!(f, "             fdatasync, 4 KiB  {}", commits.disk)?;
            writeln!(f, "             commit/fdatasync  p50 {p50:.2}x, p99 {p99:.2}x")?;
            let (unbatched, batched) = (commits.unbatched, commits.batched);
            writeln!(
                f,
                "             records/s         {unbatched:.0} single, {batched:.0} batched"
            )?;
        }
        if let Some(failover) = &self.failover {
            writeln!(f, "failover: SIGKILL to commit  {failover}")?;
        }
        let ReplayStats {
            records,
            bytes,
            opened,
            read,
            replayed,
        } = self.replay;
        writeln!(f, "replay: {records} records, {} MiB", bytes >> 20)?;
        writeln!(
            f,
            "             records/s         {opened:.0} opened, {read:.0} read, {replayed:.0} replayed"
        )?;
        let SnapshotStats {
            observers,
            bytes,
            served,
        } = self.snapshots;
        let gigabytes = served / 1e9;
        writeln!(
            f,
            "snapshots: {observers} observers, {} MiB each  {gigabytes:.2} GB/s",
            bytes >> 20
        )
    }
}

fn to_f64(micros: u64) -> f64 {
    f64::from(u32::try_from(micros).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_use_sorted_samples() {
        let times = (1..=200).rev().map(Duration::from_micros).collect();
        assert_eq!(
            Percentiles::from_samples(times),
            Percentiles {
                p50: 101,
                p99: 199,
                max: 200
            }
        );
        let one = Percentiles::from_samples(vec![Duration::from_millis(3)]);
        assert_eq!(one.to_string(), "p50 3.00 ms, p99 3.00 ms, max 3.00 ms");
    }
}
