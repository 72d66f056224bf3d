//! Measures the downtime of an offline migration with `apply`, relative to a plain restart.
//!
//! Downtime is the longest gap between two acknowledgements for a producer that writes 100 records per second
//! with `acks=all` to three secured brokers, and retries within 200 ms. The baseline is the least that any offline
//! migration takes: it stops the same brokers together, and then starts all controllers and brokers at once on an
//! already migrated copy of their directories.

#![expect(clippy::print_stdout, reason = "benchmarks print their results")]

use std::fs;
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::ensure;
use clap::Parser;
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedCluster, HookedOptions, Tool, Tools};

const KRAFT_BRIDGE: &str = env!("CARGO_BIN_EXE_kraft-bridge");
const BROKERS: usize = 3;
const APPLY: &str = "apply plan --hook ./hook";

/// Measure the downtime of an offline migration
#[derive(Parser)]
struct Options {
    /// Runs, each on a new cluster
    #[arg(long, default_value = "3")]
    runs: NonZeroUsize,
    /// Controllers per cluster
    #[arg(long, default_value = "3")]
    controllers: NonZeroUsize,
    /// Passed by `cargo bench`
    #[arg(long = "bench", hide = true)]
    _bench: bool,
}

fn main() -> anyhow::Result<()> {
    let options = Options::parse();
    let controllers: Vec<i32> = (3000..).take(options.controllers.get()).collect();

    println!("| run | baseline | `apply` | ratio |\n|---|---|---|---|");
    let mut ratios = Vec::new();
    for run in 1..=options.runs.get() {
        // Use a real disk: /tmp may be a tmpfs.
        let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
        let options = HookedOptions::new(KAFKA_3_9, BROKERS);
        let cluster = HookedCluster::start(dir.path(), Path::new(KRAFT_BRIDGE), options)?;
        kraft_bridge(&cluster, &cluster.plan_arguments("offline", &controllers)?, 0)?;
        create_migrated_copy(&cluster, &controllers)?;
        let baseline = measure_baseline(&cluster, &controllers)?;
        let apply = measure(&cluster, || kraft_bridge(&cluster, &format!("{APPLY} --yes"), 0))?;
        let ratio = apply.div_duration_f64(baseline);
        println!("| {run} | {baseline:.1?} | {apply:.1?} | {ratio:.2} |");
        ratios.push(ratio);
    }
    ratios.sort_by(f64::total_cmp);
    println!("\nmedian ratio: {:.2}", ratios[ratios.len() / 2]);
    Ok(())
}

/// Migrates up to the confirmation, copies all nodes' directories to `migrated`, and rolls back.
fn create_migrated_copy(cluster: &HookedCluster, controllers: &[i32]) -> anyhow::Result<()> {
    kraft_bridge(cluster, APPLY, 1)?;
    cluster.hook.stop(controllers)?;
    let mut copy = Command::new("cp");
    copy.args(["-a", "data", "migrated"]).current_dir(&cluster.dir);
    ensure!(copy.status()?.success(), "cannot copy the directories");
    kraft_bridge(cluster, "rollback plan --apply", 0)?;

    // The rollback raised the leader epochs above the copy's. A producer ignores the metadata of an older epoch,
    // unless the topic id differs.
    let clients = &cluster.clients;
    let tools = Tools::new(WITNESS)?;
    tools.run(&[clients.admin(Tool::Topics, "--delete --topic events")])?;
    let create = [clients.witness("admin", &format!("create events 3 {BROKERS}"))];
    // The deletion completes in the background.
    let is_created = || tools.run(&create).map(drop).map_err(|error| format!("{error:#}"));
    kraft_bridge_harness::wait_for(Duration::from_secs(60), is_created)
}

/// Measures a restart on the migrated copy, and then restores the old cluster.
fn measure_baseline(cluster: &HookedCluster, controllers: &[i32]) -> anyhow::Result<Duration> {
    let (hook, brokers) = (&cluster.hook, cluster.broker_ids());
    let nodes = [controllers, &brokers].concat();
    let rename = |from: &str, to: &str| fs::rename(cluster.dir.join(from), cluster.dir.join(to));
    let downtime = measure(cluster, || {
        hook.stop(&brokers)?;
        rename("data", "old")?;
        rename("migrated", "data")?;
        for &id in &nodes {
            let config = cluster.dir.join(format!("plan/nodes/{id}/server.properties"));
            hook.start(id, "kafka-new", &config)?;
        }
        Ok(())
    })?;
    hook.stop(&brokers)?;
    hook.stop(controllers)?;
    rename("data", "migrated")?;
    rename("old", "data")?;
    cluster.start_brokers()?;
    Ok(downtime)
}

/// Returns the longest gap in acknowledgements, from before `outage` until all replicas are in sync again.
fn measure(cluster: &HookedCluster, outage: impl FnOnce() -> anyhow::Result<()>) -> anyhow::Result<Duration> {
    cluster.clients.wait_until_in_sync()?;
    let mut load = cluster.clients.start_plain_load()?;
    outage()?;
    load.wait_for_acknowledgement()?;
    cluster.clients.wait_until_in_sync()?;
    load.wait_for_acknowledgement()?;
    load.longest_pause()
}

/// Runs kraft-bridge, which must exit with `status`.
fn kraft_bridge(cluster: &HookedCluster, arguments: &str, status: i32) -> anyhow::Result<()> {
    let output = cluster.command(arguments).stdin(Stdio::null()).output()?;
    ensure!(
        output.status.code() == Some(status),
        "kraft-bridge {arguments} exited with {}:\n{}",
        output.status,
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
    );
    Ok(())
}
