//! Measures how `plan` and one observation grow with the cluster.
//!
//! `status PLAN` has the observer and the restart rule of `apply`. Each run is a new process, so it opens its
//! connections and fetches the whole metadata log, like the first observation of `apply`.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use kraft_bridge_harness::controllers::{FIRST_ID, Program};
use kraft_bridge_harness::{Properties, timed};
use kraft_bridge_migration::testing::write_synthetic_with_brokers;
use serde_json::{Value, json};
use zookeeper_client::{Acls, CreateMode};

use crate::controllers::Controllers;
use crate::ensemble::Ensemble;
use crate::{KAFKA, KRAFT_BRIDGE, Options, brokers, median};

const BROKERS: u32 = 100;
const PARTITIONS: u32 = 200_000;
const ROWS: [&str; 3] = [
    "`plan`",
    "observation from ZooKeeper",
    "observation from the metadata log",
];

/// Measures the cluster and a quarter of it, and prints the table.
pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let partitions = options.sizes.first().copied().unwrap_or(PARTITIONS);
    let quarter = measure(BROKERS / 4, partitions / 4, options)?;
    let whole = measure(BROKERS, partitions, options)?;
    println!("\n| | a quarter | {BROKERS} brokers, {partitions} partitions | ratio |\n|---|---|---|---|");
    for (row, quarter, whole) in itertools::izip!(ROWS, quarter, whole) {
        println!(
            "| {row} | {quarter:.2?} | {whole:.2?} | {:.1} |",
            whole.div_duration_f64(quarter)
        );
    }
    Ok(())
}

/// Returns the median time for each of [`ROWS`].
fn measure(broker_count: u32, partitions: u32, options: &Options) -> anyhow::Result<[Duration; 3]> {
    let temporary = tempfile::tempdir_in(&options.data_dir)?;
    let dir = temporary.path();
    write_synthetic_with_brokers(&dir.join("zookeeper"), partitions, broker_count)?;
    let ensemble = Ensemble::start(dir)?;
    let ports = (0..broker_count).map(|id| add_broker(id, dir, &ensemble));
    let (ports, voters) = (
        ports.collect::<anyhow::Result<Vec<_>>>()?,
        Controllers::free_ports()?,
    );
    let repeat = |row: &str, once: &dyn Fn(usize) -> anyhow::Result<Duration>| {
        let times = (0..options.runs).map(once).collect::<anyhow::Result<Vec<_>>>()?;
        println!("{broker_count} brokers, {partitions} partitions, {row}: {times:.2?}");
        anyhow::Ok(median(times.into_iter()))
    };
    let planned = repeat(ROWS[0], &|run| plan(dir, run, broker_count, &voters, options))?;
    let in_zookeeper = repeat(ROWS[1], &|_| observe(dir, "zookeeper", partitions, options))?;

    let controllers = Controllers::start_at(Program::KraftBridge(KRAFT_BRIDGE), voters, dir, &ensemble)?;
    brokers::register_all(&controllers.ports, &ensemble.cluster_id, &ports, |id| {
        Some(rack(id.0.unsigned_abs()))
    })?;
    ensemble.wait_for_dual_write()?;
    controllers.wait_for_parity()?;
    let in_log = repeat(ROWS[2], &|_| observe(dir, "dual-write", partitions, options))?;
    Ok([planned, in_zookeeper, in_log])
}

fn rack(broker: u32) -> String {
    format!("rack-{}", broker % 3)
}

/// Starts a simulated broker with a file and a znode. Returns its port.
fn add_broker(id: u32, dir: &Path, ensemble: &Ensemble) -> anyhow::Result<u16> {
    let port = brokers::listen()?;
    let (listener, rack) = (format!("PLAINTEXT://127.0.0.1:{port}"), rack(id));
    Properties::new()
        .with("broker.id", id)
        .with("broker.rack", &rack)
        .with("listeners", &listener)
        .with("log.dirs", dir.join(format!("broker-{id}")).display())
        .with("zookeeper.connect", ensemble.address())
        .write(&dir.join(format!("broker-{id}.properties")))?;
    let registration = json!({
        "version": 5, "host": "127.0.0.1", "port": port, "jmx_port": -1, "timestamp": "1", "rack": rack,
        "endpoints": [listener], "listener_security_protocol_map": {"PLAINTEXT": "PLAINTEXT"}, "features": {},
    });
    let (path, data) = (format!("/brokers/ids/{id}"), registration.to_string());
    let mode = CreateMode::Ephemeral.with_acls(Acls::anyone_all());
    ensemble.with_client(async |client| client.create(&path, data.as_bytes(), &mode).await)?;
    Ok(port)
}

fn plan(
    dir: &Path,
    run: usize,
    broker_count: u32,
    voters: &[u16],
    options: &Options,
) -> anyhow::Result<Duration> {
    let mut command = Command::new(options.binary);
    command
        .args([
            "plan",
            "--method",
            "online",
            "--source-release",
            KAFKA,
            "--broker-config",
        ])
        .args((0..broker_count).map(|id| dir.join(format!("broker-{id}.properties"))))
        .arg("--controller")
        .args(
            (FIRST_ID..)
                .zip(voters)
                .map(|(id, port)| format!("{id}@127.0.0.1:{port}")),
        )
        .arg("--controller-log-dir")
        .arg(dir.join("node-{id}"))
        .arg("--output")
        .arg(dir.join(format!("plan-{run}")));
    // The simulated brokers do not describe their settings, so the plan may have blockers.
    let (summary, took) = run_timed(&mut command)?;
    ensure!(summary["cost"].is_object(), "no plan was written: {summary}");
    Ok(took)
}

fn observe(dir: &Path, phase: &str, partitions: u32, options: &Options) -> anyhow::Result<Duration> {
    let (status, took) = run_timed(Command::new(options.binary).arg("status").arg(dir.join("plan-0")))?;
    let brokers = status["brokers"].as_array().into_iter().flatten();
    let replicas: u64 = brokers.filter_map(|broker| broker["assigned"].as_u64()).sum();
    ensure!(
        status["phase"] == phase && replicas == 3 * u64::from(partitions),
        "the observation is incomplete: {status}"
    );
    Ok(took)
}

fn run_timed(command: &mut Command) -> anyhow::Result<(Value, Duration)> {
    let (output, took) = timed(|| command.arg("--json").output());
    let output = output?;
    let stderr = || String::from_utf8_lossy(&output.stderr).into_owned();
    Ok((serde_json::from_slice(&output.stdout).with_context(stderr)?, took))
}
