//! `migrate` is atomic: after SIGKILL or a full disk, the target directory is either absent or complete.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use kraft_bridge_harness::pause;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::testing::write_synthetic;
use kraft_bridge_raft::storage::batch_reader::{BatchFile, Entry, ReadError};

use crate::support::{PROGRAM, controller, names};

const PARTITIONS: u32 = 20_000;

/// Returns the record count, or `None` if the directory is absent. Panics if it is incomplete.
fn complete_or_absent(directory: &Path) -> Option<u64> {
    if !directory.exists() {
        return None;
    }
    let assert_exists = |name: &str| assert!(directory.join(name).exists(), "{name} is missing");
    assert_exists("meta.properties");
    assert_exists("bootstrap.checkpoint");
    let partition = directory.join("__cluster_metadata-0");
    let mut snapshots = fs::read_dir(&partition)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| {
            path.extension()
                .is_some_and(|extension| extension == "checkpoint")
        });
    let snapshot = snapshots.next().expect("a complete directory has a snapshot");
    let mut records = 0;
    BatchFile::open(&snapshot)
        .unwrap()
        .for_each_in_snapshot(|_, entry| {
            if let Entry::Data(bytes) = entry {
                MetadataRecord::decode(bytes).unwrap();
                records += 1;
            }
            Ok::<(), ReadError>(())
        })
        .unwrap();
    Some(records)
}

#[test]
fn killed_migrate_is_atomic_and_can_be_retried() {
    let dir = tempfile::tempdir().unwrap();
    let source = dir.path().join("zookeeper");
    write_synthetic(&source, PARTITIONS).unwrap();
    let config = controller(dir.path(), 3000, &[3000]);
    let target = dir.path().join("3000");
    let migrate = || {
        let mut command = Command::new(PROGRAM);
        command
            .args(["migrate", "--from"])
            .arg(&source)
            .arg("--config")
            .arg(&config);
        command.args(["--accept", "brokers-running"]);
        command.stdout(Stdio::null()).stderr(Stdio::null());
        command
    };
    assert!(migrate().status().unwrap().success());
    let expected = complete_or_absent(&target).expect("migrate succeeded");
    fs::remove_dir_all(&target).unwrap();

    let (mut absent, mut complete) = (0, 0);
    let mut delay = Duration::from_millis(1);
    // Increase the delay until an attempt finishes before it is killed.
    while complete < 2 {
        let mut child = migrate().spawn().unwrap();
        pause(delay);
        child.kill().unwrap();
        child.wait().unwrap();
        match complete_or_absent(&target) {
            None => absent += 1,
            Some(records) => {
                assert_eq!(records, expected);
                complete += 1;
                fs::remove_dir_all(&target).unwrap();
            }
        }
        delay = delay.mul_f64(1.3);
    }
    assert!(
        absent > 5,
        "only {absent} attempts were killed before they finished"
    );
    assert!(migrate().status().unwrap().success());
    assert_eq!(complete_or_absent(&target), Some(expected));
    assert_eq!(names(dir.path()), ["3000", "3000.properties", "zookeeper"]);
}

#[test]
fn write_failure_leaves_no_directory() {
    let dir = tempfile::tempdir().unwrap();
    let source = dir.path().join("zookeeper");
    write_synthetic(&source, PARTITIONS).unwrap();
    let config = controller(dir.path(), 3000, &[3000]);
    // A file size limit simulates a full disk: the write fails in the middle of the snapshot.
    for kibibytes in [0, 1, 64, 1024] {
        let script = format!("trap '' XFSZ; ulimit -f {kibibytes}; exec \"$@\"",);
        let output = Command::new("bash")
            .args([
                "-c",
                &script,
                "bash",
                PROGRAM,
                "migrate",
                "--accept",
                "brokers-running",
                "--from",
            ])
            .arg(&source)
            .arg("--config")
            .arg(&config)
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(2));
        let error = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(
            error.contains("kraft-bridge-partial") && error.contains("cannot"),
            "{error}"
        );
        assert!(!dir.path().join("3000").exists());
        assert!(
            !dir.path().join("3000.kraft-bridge-partial").exists(),
            "partial output must be removed"
        );
    }
}
