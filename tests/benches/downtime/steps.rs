//! Compares the steps of two builds between the stop and the start of a broker with 2,000 partitions.
//!
//! The hook rejects the broker's start in KRaft mode, so all runs use the same directories.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};
use kraft_bridge_files::atomic_file::list_names;
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedCluster, HookedOptions, Tool, Tools};

use crate::timings::{Timings, print_table};

const PARTITIONS: usize = 2000;
const SEGMENTS: usize = 8;
const TOPIC: &str = "events";
const CONTROLLER: i32 = 3000;

/// Runs the binaries alternately, first with [`SEGMENTS`] per partition and then with one, and prints the medians.
pub(crate) fn compare(binaries: [&Path; 2], runs: usize) -> anyhow::Result<()> {
    // Use a real disk: /tmp may be a tmpfs.
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
    let options = HookedOptions {
        is_populated: false,
        ..HookedOptions::new(KAFKA_3_9, 1)
    };
    let cluster = HookedCluster::start(dir.path(), binaries[1], options)?;
    write_hook(&cluster)?;
    populate(&cluster)?;
    let mut results: [[Vec<Timings>; 2]; 2] = Default::default();
    for (segments, results) in [SEGMENTS, 1].into_iter().zip(&mut results) {
        keep_segments(&cluster.brokers[0].log_dir, segments)?;
        for _ in 0..runs {
            for (binary, results) in binaries.iter().zip(&mut *results) {
                let timings = measure(&cluster, binary)?;
                println!("{segments} per partition, {}: {timings:?}", binary.display());
                results.push(timings);
            }
        }
    }
    print_table(SEGMENTS, &results);
    Ok(())
}

/// Removes the segments and their indexes from the page cache. The hook calls this once the broker has stopped.
pub(crate) fn evict(log_dir: &Path) -> anyhow::Result<()> {
    ensure!(cfg!(target_os = "linux"), "this benchmark requires Linux");
    // Dirty pages would stay.
    rustix::fs::sync();
    for replica in replicas(log_dir) {
        for name in list_names(&replica)? {
            if name.ends_with(".log") || name.ends_with("index") {
                let file = File::open(replica.join(name))?;
                #[cfg(target_os = "linux")]
                rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed)?;
            }
        }
    }
    Ok(())
}

fn replicas(log_dir: &Path) -> impl Iterator<Item = PathBuf> {
    (0..PARTITIONS).map(move |partition| log_dir.join(format!("{TOPIC}-{partition}")))
}

fn write_hook(cluster: &HookedCluster) -> anyhow::Result<()> {
    let script = format!(
        r#"#!/bin/sh -e
# kraft-bridge-verbs: check
[ "$*" != "start 1" ]
"{}" "$@"
[ "$*" != "stop 1" ] || "{}" --evict "{}"
"#,
        cluster.hook.path().display(),
        std::env::current_exe()?.display(),
        cluster.brokers[0].log_dir.display()
    );
    let path = cluster.dir.join("cold-hook");
    fs::write(&path, script)?;
    Ok(fs::set_permissions(path, Permissions::from_mode(0o755))?)
}

/// Writes segments of two batches. Each record fills more than half of a producer's batch.
fn populate(cluster: &HookedCluster) -> anyhow::Result<()> {
    let clients = &cluster.clients;
    let create = format!("create {TOPIC} {PARTITIONS} 1 segment.bytes=20000 segment.index.bytes=4096");
    // Kafka 4 requires larger segments.
    let reset = format!("--alter --topic {TOPIC} --delete-config segment.bytes");
    let calls = [
        clients.await_isr(),
        clients.witness("admin", &create),
        clients.await_isr(),
        clients.witness("admin", &format!("produce {TOPIC} {} 9000 1", 2 * SEGMENTS)),
        clients.admin(Tool::Configs, &reset),
    ];
    Tools::new(WITNESS)?.run(&calls).map(drop)
}

/// Deletes all but the last `count` segments of each replica, as retention would.
fn keep_segments(log_dir: &Path, count: usize) -> anyhow::Result<()> {
    for replica in replicas(log_dir) {
        let names = list_names(&replica)?;
        let first = names
            .iter()
            .filter_map(|name| name.strip_suffix(".log"))
            .nth_back(count - 1);
        let first = first.with_context(|| format!("{} has too few segments", replica.display()))?;
        for name in names.iter().filter(|name| name.as_str() < first) {
            fs::remove_file(replica.join(name))?;
        }
    }
    Ok(())
}

/// Applies a new plan up to the broker's start. Afterwards the broker is stopped, with its original directory.
fn measure(cluster: &HookedCluster, binary: &Path) -> anyhow::Result<Timings> {
    if cluster.hook.program(1)?.is_none() {
        cluster.start_brokers()?;
        cluster.clients.wait_until_in_sync()?;
    }
    let run = |arguments: &str, status| {
        let mut command = Command::new(binary);
        command
            .args(arguments.split_whitespace())
            .current_dir(&cluster.dir);
        let output = command.stdin(Stdio::null()).output()?;
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        ensure!(
            output.status.code() == Some(status),
            "{command:?} exited with {}:\n{text}",
            output.status
        );
        Ok(text)
    };
    let log_dir = &cluster.brokers[0].log_dir;
    let identity = fs::read(log_dir.join("meta.properties"))?;
    run(&cluster.plan_arguments("offline", &[CONTROLLER])?, 0)?;
    let output = run("apply plan --hook ./cold-hook --yes", 1)?;
    let timings = Timings::read(&cluster.dir.join("plan/state/journal.jsonl")).context(output)?;

    // The baseline cannot roll back after an attempt to start a broker.
    cluster.hook.kill(CONTROLLER)?;
    fs::write(log_dir.join("meta.properties"), identity)?;
    fs::remove_file(log_dir.join(kraft_bridge_log_dir::JOURNAL))?;
    fs::remove_dir_all(cluster.dir.join("data/controller"))?;
    fs::remove_dir_all(cluster.dir.join("plan"))?;
    Ok(timings)
}
