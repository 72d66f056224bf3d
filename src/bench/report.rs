//! Benchmark results and their text format.

use std::fmt;
use std::time::Duration;

use kraft_bridge_protocol::text::counted;
use serde::Serialize;

use crate::output::Column::{Left, Right};
use crate::output::Terminal;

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

    /// Returns a table row in milliseconds.
    fn row(self, name: String) -> [String; 4] {
        let millis = |micros| format!("{:.2} ms", to_f64(micros) / 1000.0);
        [name, millis(self.p50), millis(self.p99), millis(self.max)]
    }
}

/// Returns events per second.
pub(super) fn rate(events: f64, time: Duration) -> f64 {
    events / time.as_secs_f64().max(f64::EPSILON)
}

impl fmt::Display for BenchReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mut latencies, mut rates) = (Vec::new(), Vec::new());
        let records = |name, rate: f64| [name, format!("{rate:.0} records/s")];
        for (quorum, stats) in [("1 node", self.one_node), ("3 nodes", self.three_nodes)] {
            let (disk, latency) = (stats.disk, stats.latency);
            let ratio = |commit, disk| format!("{:.2}x", to_f64(commit) / to_f64(disk).max(1.0));
            latencies.extend([
                latency.row(format!("commit, {quorum}")),
                disk.row("  fdatasync of 4 KiB".to_owned()),
                [
                    "  commit / fdatasync".to_owned(),
                    ratio(latency.p50, disk.p50),
                    ratio(latency.p99, disk.p99),
                    String::new(),
                ],
            ]);
            rates.push(records(
                format!("commit single records, {quorum}"),
                stats.unbatched,
            ));
            rates.push(records(format!("commit batches, {quorum}"), stats.batched));
        }
        latencies.extend(
            self.failover
                .map(|times| times.row("failover (SIGKILL to commit)".to_owned())),
        );
        let (replay, snapshots) = (self.replay, self.snapshots);
        let log = format!(
            "{} ({} MiB)",
            counted(replay.records, "record", "records"),
            replay.bytes >> 20
        );
        let observers = counted(snapshots.observers, "observer", "observers");
        rates.extend([
            records(format!("open a log of {log}"), replay.opened),
            records("read that log".to_owned(), replay.read),
            records("replay that log".to_owned(), replay.replayed),
            [
                format!("send a {} MiB snapshot to {observers}", snapshots.bytes >> 20),
                format!("{:.2} GB/s", snapshots.served / 1e9),
            ],
        ]);
        let terminal = Terminal::stdout();
        let columns = [Left("latency"), Right("p50"), Right("p99"), Right("max")];
        writeln!(f, "{}", terminal.table(columns, latencies))?;
        f.write_str(&terminal.table([Left("throughput"), Right("rate")], rates))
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
        assert_eq!(
            one.row("commit".to_owned()),
            ["commit", "3.00 ms", "3.00 ms", "3.00 ms"]
        );
    }

    #[test]
    fn text_matches_its_snapshot() {
        let times = |p50| Percentiles {
            p50,
            p99: 3 * p50,
            max: 10 * p50,
        };
        let commits = |p50| CommitStats {
            disk: times(400),
            latency: times(p50),
            unbatched: 52_000.0,
            batched: 1_800_000.0,
        };
        let report = BenchReport {
            one_node: commits(500),
            three_nodes: commits(1100),
            failover: Some(times(250_000)),
            replay: ReplayStats {
                records: 1_000_000,
                bytes: 90 << 20,
                opened: 9e6,
                read: 7e6,
                replayed: 2e6,
            },
            snapshots: SnapshotStats {
                observers: 1,
                bytes: 60 << 20,
                served: 1.5e9,
            },
        };
        kraft_bridge_harness::assert_snapshot("fixtures/output/bench.txt", &report.to_string());
    }
}
