//! Measures `apply` on three secured brokers with 600 partitions and 120,000 committed offsets, and its requests on
//! 100 simulated brokers.

#![expect(clippy::print_stdout, reason = "benchmarks print their results")]

mod large;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::ensure;
use clap::{Parser, ValueEnum};
use kraft_bridge_harness::hooked::{Busy, write_script};
use kraft_bridge_harness::simulated::SimulatedCluster;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{HookedCluster, HookedOptions, Process, Properties, Tool, Tools, timed};

const APPLY: &str = "apply plan --hook ./timing-hook --yes --watch 30s";
const TIMEOUT: Duration = Duration::from_mins(30);
/// The commits of all offsets that put 1.2 GB into the replicas of `__consumer_offsets`.
const MANY_ROUNDS: usize = 56;
/// Marks the end of the last stop and the first start of a broker.
const TIMING_HOOK: &str = r#"#!/bin/sh
# kraft-bridge-verbs: check
cd "$(dirname "$0")"
case "$1 $2" in "start "?) [ -e started ] || touch started ;; esac
./hook "$@" || exit
case "$1 $2" in "stop "?) touch stopped ;; esac
"#;

/// Measure the migration of a busy cluster
#[derive(Parser)]
struct Options {
    /// Measurements, in order; repeat one for several runs
    #[arg(default_values = ["online", "stopped", "offline", "large"])]
    cases: Vec<Case>,
    /// Binary to measure
    #[arg(long, default_value = env!("CARGO_BIN_EXE_kraft-bridge"))]
    binary: PathBuf,
    /// Passed by `cargo bench`
    #[arg(long = "bench", hide = true)]
    _bench: bool,
}

#[derive(Clone, Copy, ValueEnum)]
enum Case {
    /// An online migration, relative to two plain rolling restarts
    Online,
    /// The time until the stop of all producers is reported
    Stopped,
    /// The time without a broker, with and without 1.2 GB of committed offsets
    Offline,
    /// The checks of 200,000 partitions and two million committed offsets
    Large,
}

fn main() -> anyhow::Result<()> {
    let options = Options::parse();
    let binary = &fs::canonicalize(options.binary)?;
    for case in options.cases {
        match case {
            Case::Online => online(&start(binary, Busy::FULL)?)?,
            Case::Stopped => stopped(&start(binary, Busy::FULL)?)?,
            Case::Offline => {
                let (without, with) = (outage(binary, 0)?, outage(binary, MANY_ROUNDS)?);
                println!(
                    "no broker: {with:.1?} with the offsets, {without:.1?} without; ratio {:.2}",
                    with.div_duration_f64(without)
                );
            }
            Case::Large => {
                for (name, duration) in large::check(&*SimulatedCluster::start(100, 2_000, 20_000)?)?.1 {
                    println!("{name}: {duration:.1?}");
                }
            }
        }
    }
    Ok(())
}

/// Starts a cluster with the topics and groups of `load`. The directory is kept, because `apply.out` has the duration of each step.
fn start(binary: &Path, load: Busy) -> anyhow::Result<HookedCluster> {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("busy");
    if dir.exists() {
        fs::remove_dir_all(&dir)?;
    }
    let options = HookedOptions {
        is_populated: false,
        additional: Properties::new().with("log.retention.check.interval.ms", 10_000),
        ..HookedOptions::new(KAFKA_3_9, 3)
    };
    let cluster = HookedCluster::start(&dir, binary, options)?;
    write_script(&dir.join("timing-hook"), TIMING_HOOK)?;
    load.create(&cluster.clients)?;
    Ok(cluster)
}

fn plan(cluster: &HookedCluster, method: &str) -> anyhow::Result<()> {
    run(cluster, &cluster.plan_arguments(method, &[3000])?)
}

fn online(cluster: &HookedCluster) -> anyhow::Result<()> {
    let mut load = Busy::FULL.start(&cluster.clients)?;
    let (result, plain) = timed(|| rolling_restart(cluster).and_then(|()| rolling_restart(cluster)));
    result?;
    let balance = cluster.clients.admin(
        Tool::LeaderElection,
        "--election-type preferred --all-topic-partitions",
    );
    Tools::new(KAFKA_NEWEST)?.run(&[balance])?;
    let (result, planning) = timed(|| plan(cluster, "online"));
    result?;
    run(cluster, &cluster.rehearse_arguments()?)?;
    let (result, apply) = timed(|| run(cluster, APPLY));
    result?;
    load.ensure_running()?;
    let (ratio, share) = (apply.div_duration_f64(plain), cluster.largest_leader_share()?);
    println!("plan: {planning:.0?}; apply: {apply:.0?}; plain restarts: {plain:.0?}; ratio {ratio:.2}");
    println!("the broker with the most leaders has {share}% of an equal share");
    Ok(())
}

fn rolling_restart(cluster: &HookedCluster) -> anyhow::Result<()> {
    for broker in &cluster.brokers {
        cluster.hook.stop(&[broker.id])?;
        cluster.hook.start(
            broker.id,
            "kafka-old",
            &cluster.dir.join(cluster.file_name(broker)),
        )?;
        cluster.hook.wait_until_started(broker.id)?;
        cluster.clients.wait_until_in_sync()?;
    }
    Ok(())
}

fn stopped(cluster: &HookedCluster) -> anyhow::Result<()> {
    let load = Busy::FULL.start(&cluster.clients)?;
    plan(cluster, "online")?;
    let mut apply = spawn(cluster, APPLY)?;
    apply.wait_until(TIMEOUT, |output| {
        Ok(output.matches("restarting broker").count() == 6)
    })?;
    load.kill()?;
    let (status, elapsed) = timed(|| apply.wait_for_exit(TIMEOUT));
    ensure!(
        !status?.success() && apply.output()?.contains("clients have stopped"),
        "the stop was not reported"
    );
    println!("the stop of all producers was reported after {elapsed:.0?}");
    Ok(())
}

fn outage(binary: &Path, rounds: usize) -> anyhow::Result<Duration> {
    let cluster = start(binary, Busy { rounds, ..Busy::FULL })?;
    plan(&cluster, "offline")?;
    run(&cluster, APPLY)?;
    let time = |name| cluster.dir.join(name).metadata()?.modified();
    Ok(time("started")?.duration_since(time("stopped")?)?)
}

fn spawn(cluster: &HookedCluster, arguments: &str) -> anyhow::Result<Process> {
    let name = arguments.split(' ').next().unwrap_or_default();
    Process::start(
        name,
        cluster.command(arguments),
        &cluster.dir.join(name).with_extension("out"),
    )
}

fn run(cluster: &HookedCluster, arguments: &str) -> anyhow::Result<()> {
    let mut process = spawn(cluster, arguments)?;
    ensure!(process.wait_for_exit(TIMEOUT)?.success(), "{}", process.output()?);
    Ok(())
}
