//! Measures controller downtime and copy time of an online migration, for kraft-bridge and for Apache Kafka.
//!
//! ```text
//! cargo bench --bench migration                   1k, 10k and 100k partitions
//! cargo bench --bench migration -- 1000000 …      other sizes
//! cargo bench --bench migration -- --kraft-bridge-only …  kraft-bridge only
//! cargo bench --bench migration -- --runs N …     runs per size (default 3)
//! cargo bench --bench migration -- --dir DIR …    data directory (default: below target/)
//! cargo bench --bench migration -- --binary FILE …  another build of kraft-bridge
//! cargo bench --bench migration -- --scaling …    `plan` and one observation instead, with 100 brokers
//! ```
//!
//! Three controllers migrate a cluster from a real ZooKeeper. Simulated brokers register and acknowledge
//! every control request. Downtime is measured on ZooKeeper's clock, from the transaction that claims
//! `/controller` to the first one that marks ZooKeeper and KRaft as in sync. From the start of the controllers
//! until then, another client writes a znode every few milliseconds, like brokers with ISR changes. Its latency
//! is compared with that on the same server before the controllers start.
//!
//! Dual write is measured next: the lag between a response and the ZooKeeper write, and the time to write a
//! burst of znodes, both from the first request and as an already committed backlog. kraft-bridge is measured
//! between two parity checks, which take up to a sixth of the time and slow dual write down. The first rows
//! are the baseline of an otherwise idle ZooKeeper. Four servers share one disk here, unlike in a real
//! cluster; `--dir /dev/shm` takes the disk out of the measurement.
//!
//! The second table divides the medians by those of a bare ZooKeeper client, without a watch, in the same run.

#![expect(clippy::print_stdout, reason = "benchmarks print their results")]

mod baseline;
mod brokers;
mod clients;
mod controllers;
mod dual_write;
mod ensemble;
mod scaling;
mod warmup;

use std::fmt::Debug;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use controllers::Controllers;
use dual_write::DualWrite;
use ensemble::Ensemble;
use kraft_bridge_harness::controllers::Program;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{pause, timed};
use kraft_bridge_migration::testing::write_synthetic;

/// Last Kafka release that supports migration.
const KAFKA: &str = KAFKA_3_9;
const KRAFT_BRIDGE: &str = env!("CARGO_BIN_EXE_kraft-bridge");
/// Number of brokers in the synthetic cluster.
const BROKERS: i32 = 5;
/// Time for which the concurrent client is measured without controllers.
const IDLE: Duration = Duration::from_secs(5);

/// Command-line options.
struct Options {
    programs: Vec<Program>,
    /// The build of kraft-bridge that is measured.
    binary: &'static str,
    is_scaling: bool,
    sizes: Vec<u32>,
    /// Number of runs per size, each on a new cluster.
    runs: usize,
    data_dir: PathBuf,
}

fn main() -> anyhow::Result<()> {
    let options = parse_options(std::env::args().skip(1))?;
    if options.is_scaling {
        return scaling::run(&options);
    }
    let mut table = "| controllers | partitions | | each run | median |\n|---|---|---|---|---|\n".to_owned();
    let mut baseline = |label: &str, is_watched| {
        let runs: Vec<DualWrite> = (0..options.runs)
            .map(|_| measure_baseline(label, is_watched, &options.data_dir))
            .collect::<anyhow::Result<_>>()?;
        table += &dual_write_rows(&format!("none: {label} | 0"), runs.iter());
        anyhow::Ok(runs)
    };
    let bare = baseline("direct client writes", false)?;
    baseline("direct client writes with a watch", true)?;
    let mut ratios =
        "| controllers | partitions | median lag | 99th percentile lag | backlog of 100,000 znodes \
        | other client's 99th percentile latency |\n|---|---|---|---|---|---|\n"
            .to_owned();
    for &partitions in &options.sizes {
        for &program in &options.programs {
            let runs: Vec<Run> = (0..options.runs)
                .map(|_| migrate(program, partitions, &options.data_dir))
                .collect::<anyhow::Result<_>>()?;
            let label = format!("{program} | {partitions}");
            table += &migration_rows(&label, &runs);
            ratios += &ratio_row(&label, &runs, &bare);
        }
    }
    println!("{table}\nRatios to a bare ZooKeeper client; lower is better:\n\n{ratios}");
    Ok(())
}

fn parse_options(mut arguments: impl Iterator<Item = String>) -> anyhow::Result<Options> {
    let mut options = Options {
        programs: vec![Program::Kafka(KAFKA)],
        binary: KRAFT_BRIDGE,
        is_scaling: false,
        sizes: Vec::new(),
        runs: 3,
        // Use a real disk: /tmp may be a tmpfs.
        data_dir: PathBuf::from(env!("CARGO_TARGET_TMPDIR")),
    };
    while let Some(argument) = arguments.next() {
        let mut value = || {
            arguments
                .next()
                .with_context(|| format!("{argument} needs a value"))
        };
        match argument.as_str() {
            // `cargo bench` passes this to every benchmark.
            "--bench" => {}
            "--kraft-bridge-only" => options.programs.clear(),
            "--scaling" => options.is_scaling = true,
            "--binary" => options.binary = value()?.leak(),
            "--runs" => options.runs = value()?.parse::<NonZeroUsize>().context("--runs")?.get(),
            "--dir" => options.data_dir = value()?.into(),
            size => {
                let partitions = size
                    .parse()
                    .with_context(|| format!("invalid partition count: {size}"));
                options.sizes.push(partitions?);
            }
        }
    }
    options.programs.push(Program::KraftBridge(options.binary));
    if options.sizes.is_empty() && !options.is_scaling {
        options.sizes = vec![1_000, 10_000, 100_000];
    }
    Ok(options)
}

/// Measurements of one migration.
struct Run {
    downtime: Duration,
    copy: Duration,
    /// Peak resident memory of any controller before dual write is measured.
    megabytes: u64,
    /// p99 write latency of the concurrent client.
    client_p99: Duration,
    /// p99 write latency of that client before the controllers start.
    idle_client_p99: Duration,
    dual_write: DualWrite,
    /// See [`dual_write::backlog`].
    backlog: Duration,
}

fn start_ensemble(dir: &Path, partitions: u32) -> anyhow::Result<Ensemble> {
    write_synthetic(&dir.join("zookeeper"), partitions)?;
    Ensemble::start(dir)
}

fn migrate(program: Program, partitions: u32, data_dir: &Path) -> anyhow::Result<Run> {
    let dir = tempfile::tempdir_in(data_dir)?;
    let mut ensemble = start_ensemble(dir.path(), partitions)?;
    let ((), idle_client_p99) = ensemble.with_concurrent_writer(|| {
        pause(IDLE);
        Ok(())
    })?;
    // kraft-bridge reads ZooKeeper as soon as it starts, so the concurrent client starts first.
    let ((controllers, downtime, waited), client_p99) = ensemble.with_concurrent_writer(|| {
        let controllers = Controllers::start(program, dir.path(), &ensemble)?;
        let brokers = brokers::start(&controllers.ports, &ensemble.cluster_id, BROKERS)?;
        let (downtime, waited) = timed(|| {
            ensemble.register_brokers(&brokers)?;
            ensemble.wait_for_dual_write()
        });
        Ok((controllers, downtime?, waited))
    })?;
    if matches!(program, Program::KraftBridge(_)) {
        controllers.wait_for_parity()?;
    }
    let run = Run {
        downtime,
        copy: controllers.copy_duration()?,
        megabytes: controllers.peak_memory()? / 1_000_000,
        client_p99,
        idle_client_p99,
        dual_write: dual_write::measure(&ensemble, &controllers.ports)?,
        backlog: dual_write::backlog(&mut ensemble, &controllers.ports)?,
    };
    println!(
        "{program}, {partitions} partitions: controller downtime {:.1?}, copied in {:.1?} with {} MB, dual \
         write after {waited:.1?}; concurrent client p99 {:.1?}; {}, backlog of the same size in {:.2?}",
        run.downtime, run.copy, run.megabytes, run.client_p99, run.dual_write, run.backlog
    );
    Ok(run)
}

/// Measures the baseline: ZooKeeper without controllers.
fn measure_baseline(label: &str, is_watched: bool, data_dir: &Path) -> anyhow::Result<DualWrite> {
    let dir = tempfile::tempdir_in(data_dir)?;
    let written = baseline::measure(&start_ensemble(dir.path(), 1)?, is_watched)?;
    println!("{label}: {written}");
    Ok(written)
}

fn migration_rows(label: &str, runs: &[Run]) -> String {
    let times = |metric: &str, get: fn(&Run) -> Duration| row(label, metric, runs.iter().map(get));
    let rows = [
        times("claim to dual write", |run| run.downtime),
        times("copy", |run| run.copy),
        row(label, "peak memory, MB", runs.iter().map(|run| run.megabytes)),
        times("concurrent client write latency, p99", |run| run.client_p99),
        times("the same without controllers", |run| run.idle_client_p99),
        dual_write_rows(label, runs.iter().map(|run| &run.dual_write)),
        times("backlog of 100,000 znodes", |run| run.backlog),
    ];
    rows.concat()
}

fn dual_write_rows<'a>(label: &str, runs: impl Iterator<Item = &'a DualWrite> + Clone) -> String {
    let times = |metric: &str, get: fn(&DualWrite) -> Duration| row(label, metric, runs.clone().map(get));
    let rows = [
        times("dual-write lag at 1,000 changes/s, p50", |run| run.p50),
        times("dual-write lag, p99", |run| run.p99),
        times("first 100,000 znodes", |run| run.bursts[0]),
        times("next 100,000 znodes", |run| run.bursts[1]),
    ];
    rows.concat()
}

fn ratio_row(label: &str, runs: &[Run], bare: &[DualWrite]) -> String {
    let of_runs = |get: fn(&Run) -> Duration| median(runs.iter().map(get));
    let of_bare = |get: fn(&DualWrite) -> Duration| median(bare.iter().map(get));
    let pairs = [
        (of_runs(|run| run.dual_write.p50), of_bare(|bare| bare.p50)),
        (of_runs(|run| run.dual_write.p99), of_bare(|bare| bare.p99)),
        (of_runs(|run| run.backlog), of_bare(|bare| bare.bursts[1])),
        (of_runs(|run| run.client_p99), of_runs(|run| run.idle_client_p99)),
    ];
    let cells = pairs.map(|(measured, bare)| format!("{:.1}×", measured.div_duration_f64(bare)));
    format!("| {label} | {} |\n", cells.join(" | "))
}

fn median<T: Ord>(values: impl Iterator<Item = T>) -> T {
    let mut values: Vec<T> = values.collect();
    values.sort_unstable();
    values.swap_remove(values.len() / 2)
}

fn row(label: &str, metric: &str, values: impl Iterator<Item = impl Debug + Ord>) -> String {
    let values: Vec<_> = values.collect();
    let each: Vec<String> = values.iter().map(|value| format!("{value:.2?}")).collect();
    let median = median(values.iter());
    format!("| {label} | {metric} | {} | {median:.2?} |\n", each.join(", "))
}
