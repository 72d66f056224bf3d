//! Measures a whole `apply` with each method, relative to the order of Apache Kafka's procedure: three restarts of
//! each broker, one broker at a time.
//!
//! Each run migrates a new cluster of six secured brokers in three racks from Kafka 3.9 to the newest release. The
//! binary under test writes the plan, and is also the controller. A round is a set of brokers that stop together.

#![expect(clippy::print_stdout, reason = "benchmarks print their results")]

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::num::NonZeroUsize;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Parser;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedCluster, HookedOptions, timed};

const BROKERS: usize = 6;
const RACKS: usize = 3;

/// A name, a method, and the options of `plan` and of `apply`.
type Order = [&'static str; 4];
/// The first is the baseline.
const ORDERS: [Order; 4] = [
    ["baseline", "online", "--upgrade-after-finalize", ""],
    ["online", "online", "", ""],
    ["parallel", "online", "", "--parallel rack"],
    ["offline", "offline", "", ""],
];

/// Measure the migration of six brokers in each order, alternately
#[derive(Parser)]
struct Options {
    /// Binary to measure
    #[arg(long, value_parser = existing_file, default_value = env!("CARGO_BIN_EXE_kraft-bridge"))]
    binary: PathBuf,
    /// Runs of each order
    #[arg(long, default_value = "1")]
    runs: NonZeroUsize,
    /// Seconds by which the hook delays each broker's start, to model log loading
    #[arg(long, default_value = "30")]
    delay: u32,
    /// Controllers per cluster
    #[arg(long, default_value = "3")]
    controllers: NonZeroUsize,
    /// Passed by `cargo bench`
    #[arg(long = "bench", hide = true)]
    _bench: bool,
}

fn existing_file(path: &str) -> std::io::Result<PathBuf> {
    fs::canonicalize(path)
}

fn main() -> anyhow::Result<()> {
    let options = Options::parse();
    println!("| order | broker restarts | rounds | `apply` | speedup |\n|---|---|---|---|---|");
    for _ in 0..options.runs.get() {
        let mut baseline = None;
        for order @ [name, ..] in ORDERS {
            let (rounds, elapsed) = measure(&options, order)?;
            let (restarts, rounds) = (rounds.iter().flatten().count(), rounds.len());
            let speedup = baseline.get_or_insert(elapsed).div_duration_f64(elapsed);
            println!("| {name} | {restarts} | {rounds} | {elapsed:.0?} | {speedup:.1} |");
        }
    }
    Ok(())
}

/// Migrates a new cluster, checks the result, and returns the rounds and the duration of `apply`.
fn measure(options: &Options, order: Order) -> anyhow::Result<(Vec<BTreeSet<i32>>, Duration)> {
    let [name, method, plan_options, apply_options] = order;
    // The directory is kept, because the output of `apply` has the duration of each step.
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("restarts").join(name);
    if dir.exists() {
        fs::remove_dir_all(&dir)?;
    }
    let shape = HookedOptions {
        racks: RACKS,
        ..HookedOptions::new(KAFKA_3_9, BROKERS)
    };
    let cluster = HookedCluster::start(&dir, &options.binary, shape)?;
    write_slow_hook(&dir.join("slow-hook"), options.delay)?;
    let controllers: Vec<i32> = (3000..).take(options.controllers.get()).collect();
    let plan = cluster.plan_arguments(method, &controllers)?;
    kraft_bridge(&cluster, &format!("{plan} {plan_options}"))?;

    let apply = format!("apply plan --hook ./slow-hook --timeout 5m --yes {apply_options}");
    let (result, elapsed) = timed(|| kraft_bridge(&cluster, &apply));
    result?;

    cluster.clients.check_upgraded()?;
    cluster.clients.check_unchanged()?;
    Ok((cluster.hook.rounds(&cluster.broker_ids())?, elapsed))
}

fn write_slow_hook(path: &Path, delay: u32) -> anyhow::Result<()> {
    let script = format!(
        r#"#!/bin/sh
# kraft-bridge-verbs: check
if [ "$1" = start ] && [ "$2" -le {BROKERS} ]; then sleep {delay}; fi
exec "$(dirname "$0")/hook" "$@"
"#
    );
    fs::write(path, script)?;
    Ok(fs::set_permissions(path, fs::Permissions::from_mode(0o755))?)
}

/// Runs kraft-bridge, which must succeed, and appends its output to `commands.out`.
fn kraft_bridge(cluster: &HookedCluster, arguments: &str) -> anyhow::Result<()> {
    let path = cluster.dir.join("commands.out");
    let output = File::options().create(true).append(true).open(&path)?;
    let mut command = cluster.command(arguments);
    command
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output);
    let status = command
        .status()
        .with_context(|| format!("cannot run {command:?}"))?;
    ensure!(
        status.success(),
        "kraft-bridge {arguments} exited with {status}; see {}",
        path.display()
    );
    Ok(())
}
