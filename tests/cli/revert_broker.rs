//! Tests `revert-broker` on a combined node that `migrate` and `prepare-broker` have migrated.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use kraft_bridge_harness::pause;
use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::{Epoch, Offset, Timestamp};
use rustix::fs::{FlockOperation, fcntl_lock};
use serde_json::Value;
use tempfile::TempDir;

use crate::full_disk::{NAMESPACES, can_mount};
use crate::owner::{assert_owned_by_kafka, give_to_kafka};
use crate::support::{PROGRAM, capture, tree};

const REVERT: &str =
    "revert-broker --config kraft.properties --old-config zk.properties --from exports --to 2.7";
const UNDO: &str = "revert-broker --config kraft.properties --undo";
const SEGMENTS: i64 = 8;
const BATCHES_PER_SEGMENT: i64 = 400;
/// A commit time in the year 2096, so that no offset expires.
const COMMIT_TIME: i64 = 4_000_000_000_000;

/// The host of node 1, with the log directory `data`. Commands run in its root.
struct Host(TempDir);

/// Returns a batch with an offset commit of version 4, as Kafka 4.1 writes it.
fn commit(offset: i64) -> Vec<u8> {
    let key = [0, 1, 0, 1, b'g', 0, 1, b't', 0, 0, 0, 0];
    let value = [
        &[0, 4],
        &offset.to_be_bytes()[..],
        &[0, 0, 0, 0, 1],
        &COMMIT_TIME.to_be_bytes(),
        &[0],
    ];
    let mut builder = BatchBuilder::default();
    builder.push(Some(&key), &value.concat());
    builder.finish(BatchHeader {
        base_offset: Offset(offset),
        epoch: Epoch(0),
        timestamp: Timestamp(COMMIT_TIME),
        control: false,
    })
}

impl Host {
    fn new() -> Host {
        let host = Host(tempfile::tempdir().unwrap());
        let state = r#"{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":3,"isr":[1]}"#;
        let znodes = [
            (
                "/brokers/topics/__consumer_offsets",
                r#"{"version":1,"partitions":{"0":[1]}}"#,
            ),
            ("/brokers/topics/__consumer_offsets/partitions/0/state", state),
        ];
        capture(host.0.path(), &znodes);
        host.write(
            "zk.properties",
            "broker.id=1\nlisteners=PLAINTEXT://h1:9092\nlog.dirs=data\nzookeeper.connect=zk:2181\n",
        );
        host.write(
            "kraft.properties",
            "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\nlog.dirs=data\n\
             listeners=PLAINTEXT://h1:9092,CONTROLLER://h1:9093\ncontroller.quorum.voters=1@h1:9093\n",
        );
        host.write(
            "data/meta.properties",
            "version=0\nbroker.id=1\ncluster.id=my-cluster\n",
        );
        host.write("data/.kafka_cleanshutdown", "");
        host.write("data/__consumer_offsets-0/00000000000000000000.log", "");
        host.migrate();
        for base in (0..SEGMENTS).map(|index| index * BATCHES_PER_SEGMENT) {
            let batches: Vec<u8> = (base..base + BATCHES_PER_SEGMENT).flat_map(commit).collect();
            host.write(&format!("data/__consumer_offsets-0/{base:020}.log"), batches);
            host.write(&format!("data/__consumer_offsets-0/{base:020}.index"), "");
        }
        host.write("data/deleted-0/00000000000000000000.log", commit(0));
        host
    }

    fn migrate(&self) {
        self.run("record-offsets --config zk.properties --output offsets", 0);
        self.run("migrate --from cluster.capture --config kraft.properties", 0);
        self.run(
            "prepare-broker --from cluster.capture --config kraft.properties --apply",
            0,
        );
        self.run("export-metadata --config kraft.properties --output exports", 0);
        self.write_receipt("2.7");
    }

    /// Writes the file that `revert-metadata --apply` would.
    fn write_receipt(&self, release: &str) {
        let export = fs::read(self.0.path().join("exports/controller-1.metadata.json")).unwrap();
        let export: Value = serde_json::from_slice(&export).unwrap();
        let (offset, epoch) = (&export["endOffset"], &export["endEpoch"]);
        let text = format!("cluster my-cluster at offset {offset} in epoch {epoch} for Kafka {release}");
        self.write("exports/zookeeper.written", text);
    }

    fn write(&self, file: &str, content: impl AsRef<[u8]>) {
        let path = self.0.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(PROGRAM);
        command.current_dir(self.0.path()).args(arguments.split(' '));
        command
    }

    /// Asserts the exit status of a command, and returns what it printed.
    fn run(&self, arguments: &str, code: i32) -> String {
        let output = self.command(arguments).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{arguments}\n{text}");
        text
    }

    fn apply(&self, code: i32) -> String {
        self.run(&format!("{REVERT} --apply"), code)
    }

    /// Returns the files of the log directory, without the lock file that a killed process leaves.
    fn data(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let mut files = tree(&self.0.path().join("data"));
        files.retain(|path, _| !path.ends_with(".lock"));
        files
    }

    /// Starts a command, and kills it `delay` after it has made `meta.properties` invalid. Returns true if that
    /// left the directory in progress.
    fn kill_in_progress(&self, arguments: &str, delay: Duration) -> bool {
        let identity = self.0.path().join("data/meta.properties");
        let is_in_progress = || fs::read_to_string(&identity).unwrap().contains("incomplete");
        let mut child = self.command(arguments).stdout(Stdio::null()).spawn().unwrap();
        while !is_in_progress() && child.try_wait().unwrap().is_none() {
            std::thread::yield_now();
        }
        pause(delay);
        child.kill().unwrap();
        child.wait().unwrap();
        is_in_progress()
    }
}

#[test]
fn dry_run_apply_and_undo_are_repeatable() {
    let host = Host::new();
    let original = host.data();
    let preview = host.run(REVERT, 0);
    assert!(
        preview.contains("convert 8 segments") && preview.contains("[revert-replica-set-aside]"),
        "{preview}"
    );
    assert!(host.run(UNDO, 0).contains("nothing to undo"));
    assert!(host.data() == original);

    let applied = host.apply(0);
    assert!(
        applied.contains("-name '.kraft-bridge-aside.*' -delete"),
        "{applied}"
    );
    let reverted = host.data();
    let output: Value = serde_json::from_str(&host.run(&format!("{REVERT} --apply --json"), 0)).unwrap();
    assert_eq!(output["directories"][0]["stage"], "reverted");
    assert!(output["backups"]["files"].as_u64().unwrap() > 16);
    assert!(host.data() == reverted);

    assert!(host.run(UNDO, 0).contains("restored 1 log directory"));
    assert!(host.run(UNDO, 0).contains("nothing to undo"));
    assert!(host.data() == original);
}

#[test]
fn blocker_changes_nothing() {
    let host = Host::new();
    let original = host.data();
    let lock = File::create(host.0.path().join("data/.lock")).unwrap();
    fcntl_lock(&lock, FlockOperation::NonBlockingLockExclusive).unwrap();
    assert!(host.run(REVERT, 0).contains("preview of a live cluster"));
    assert!(host.apply(1).contains("[broker-running]"));
    assert!(host.run(UNDO, 1).contains("[broker-running]"));
    drop(lock);

    for lines in ["broker.id=2\nlog.dirs=data", "broker.id=1\nlog.dirs=data,more"] {
        host.write("zk.properties", format!("{lines}\nzookeeper.connect=zk:2181\n"));
        assert!(host.apply(1).contains("[revert-config-differs]"));
    }
    host.write(
        "zk.properties",
        "log.dirs=data\nzookeeper.connect=zk:2181\nlog.retention.hours=1",
    );
    assert!(host.apply(1).contains("would become log.retention.hours=1"));
    assert!(host.data() == original);
}

#[test]
fn apply_requires_the_export_and_release_that_zookeeper_was_written_with() {
    let host = Host::new();
    let original = host.data();
    host.write_receipt("3.9");
    assert!(host.apply(2).contains("for Kafka 3.9"));
    host.write(
        "exports/zookeeper.written",
        "cluster my-cluster at offset 1 in epoch 0 for Kafka 2.7",
    );
    assert!(host.apply(2).contains("at offset 1 in"));
    fs::remove_file(host.0.path().join("exports/zookeeper.written")).unwrap();
    assert!(host.apply(2).contains("is missing"));
    assert!(host.data() == original);
}

#[test]
fn reverted_broker_is_migrated_and_reverted_again() {
    let host = Host::new();
    host.apply(0);
    host.write(
        "data/meta.properties",
        "#date\nversion=0\nbroker.id=1\ncluster.id=my-cluster\n",
    );
    let in_zookeeper_mode = host.data();
    assert!(host.apply(1).contains("[revert-not-in-kraft-mode]"));
    assert!(host.run(UNDO, 1).contains("[revert-not-in-kraft-mode]"));
    assert!(host.data() == in_zookeeper_mode);

    host.migrate();
    host.run("prepare-broker --config kraft.properties --undo", 0);
    host.run(
        "prepare-broker --from cluster.capture --config kraft.properties --apply",
        0,
    );
    host.apply(0);

    let reverted = host.data();
    let is_backup = |path: &PathBuf| path.to_str().unwrap().starts_with(".kraft-bridge-aside.");
    let mut backups = in_zookeeper_mode.iter().filter(|(path, _)| is_backup(path));
    assert!(backups.all(|(path, content)| reverted.get(path) == Some(content)));
    assert!(host.run(UNDO, 0).contains("restored 1 log directory"));
}

#[test]
fn killed_apply_and_undo_are_finished_or_reversed() {
    let host = Host::new();
    let original = host.data();
    host.apply(0);
    let reverted = host.data();
    host.run(UNDO, 0);

    let (apply, mut interrupted) = (format!("{REVERT} --apply"), 0);
    for micros in [0, 300, 1_000, 3_000, 10_000, 30_000] {
        let delay = Duration::from_micros(micros);
        interrupted += u32::from(host.kill_in_progress(&apply, delay));
        host.run(UNDO, 0);
        assert!(host.data() == original, "{delay:?}");

        interrupted += u32::from(host.kill_in_progress(&apply, delay));
        host.apply(0);
        assert!(host.data() == reverted, "{delay:?}");

        interrupted += u32::from(host.kill_in_progress(UNDO, delay));
        host.run(UNDO, 0);
        assert!(host.data() == original, "{delay:?}");
    }
    assert!(interrupted > 0, "every run finished before it was killed");
}

/// `limit` leaves room for some of the converted segments, and `lift` for all.
const FULL_DISK: &str = r#"
    set -e
    apply="$1 $2 --apply"
    $apply --accept revert-disk-space >/dev/null; cp -a data reverted; $1 $3 >/dev/null; cp -a data original
    fails() { status=0; (limit; $apply --accept revert-disk-space) || status=$?; [ $status = 2 ]; }
    if [ "$4" = tmpfs ]; then
        mount -t tmpfs -o size=1m tmpfs data; cp -a original/. data
        limit() { head -c 100k /dev/zero >data/room; cat /dev/zero >data/filler 2>&- || rm data/room; }
        lift() { rm -f data/filler; }
        limit; $apply | grep -F '[revert-disk-space]'; lift; diff -r data original
    else
        limit() { trap '' XFSZ; ulimit -f 16; }
        lift() { :; }
    fi
    fails; $1 $3; lift; diff -r data original
    fails; lift; $apply; diff -r data reverted
"#;

#[test]
fn full_disk_is_predicted_and_can_be_undone_or_resumed() {
    let host = Host::new();
    let mut command = Command::new(if can_mount() { "unshare" } else { "env" });
    if can_mount() {
        command.args(NAMESPACES);
    }
    let method = if can_mount() { "tmpfs" } else { "ulimit" };
    command.args(["bash", "-c", FULL_DISK, "bash", PROGRAM, REVERT, UNDO, method]);

    let output = command.current_dir(host.0.path()).output().unwrap();

    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.success(),
        "{}{errors}",
        String::from_utf8_lossy(&output.stdout)
    );
    assert!(
        errors.contains("__consumer_offsets-0") && errors.contains("--undo"),
        "{errors}"
    );
}

#[test]
fn revert_and_undo_leave_every_file_to_kafka() {
    let host = Host::new();
    let data = host.0.path().join("data");
    give_to_kafka(&data);
    host.run("export-metadata --config kraft.properties --output exports", 0);
    for command in [&format!("{REVERT} --apply"), UNDO] {
        host.run(command, 0);
        assert_owned_by_kafka(&data);
    }
}
