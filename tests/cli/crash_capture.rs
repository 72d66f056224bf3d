//! `capture` is atomic: after SIGKILL or a full disk, the file is either absent or complete.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use kraft_bridge_harness::pause;
use kraft_bridge_migration::capture::{Capture, CaptureFile};
use kraft_bridge_migration::legacy::Decoder;
use kraft_bridge_migration::testing::write_synthetic;

use crate::support::{PROGRAM, names};

const PARTITIONS: u32 = 20_000;

/// Returns the znode count, or `None` if the capture is absent. Panics if it is incomplete.
fn complete_or_absent(file: &Path) -> Option<u64> {
    if !file.exists() {
        return None;
    }
    let mut capture = CaptureFile::open(file, None).unwrap();
    Some(capture.read(&mut Decoder::new()).unwrap().znodes)
}

#[test]
fn killed_capture_is_atomic_and_can_be_retried() {
    let dir = tempfile::tempdir().unwrap();
    let (source, file) = (dir.path().join("zookeeper"), dir.path().join("cluster.capture"));
    write_synthetic(&source, PARTITIONS).unwrap();
    let capture = || {
        let mut command = Command::new(PROGRAM);
        command
            .args(["capture", "--from"])
            .arg(&source)
            .arg("--output")
            .arg(&file);
        command.stdout(Stdio::null()).stderr(Stdio::null());
        command
    };
    assert!(capture().status().unwrap().success());
    let expected = complete_or_absent(&file).expect("capture succeeded");
    fs::remove_file(&file).unwrap();

    let (mut absent, mut complete) = (0, 0);
    let mut delay = Duration::from_millis(1);
    // Increase the delay until an attempt finishes before it is killed.
    while complete < 2 {
        let mut child = capture().spawn().unwrap();
        pause(delay);
        child.kill().unwrap();
        child.wait().unwrap();
        match complete_or_absent(&file) {
            None => absent += 1,
            Some(znodes) => {
                assert_eq!(znodes, expected);
                complete += 1;
                fs::remove_file(&file).unwrap();
            }
        }
        delay = delay.mul_f64(1.3);
    }
    assert!(
        absent > 5,
        "only {absent} attempts were killed before they finished"
    );
    assert!(capture().status().unwrap().success());
    assert_eq!(complete_or_absent(&file), Some(expected));
    assert_eq!(names(dir.path()), ["cluster.capture", "zookeeper"]);
}

#[test]
fn write_failure_leaves_no_capture() {
    let dir = tempfile::tempdir().unwrap();
    let (source, file) = (dir.path().join("zookeeper"), dir.path().join("cluster.capture"));
    write_synthetic(&source, PARTITIONS).unwrap();
    // A file size limit simulates a full disk: the write fails in the middle of the capture.
    for kibibytes in [0, 1, 16, 64] {
        let script = format!("trap '' XFSZ; ulimit -f {kibibytes}; exec \"$@\"");
        let output = Command::new("bash")
            .args(["-c", &script, "bash", PROGRAM, "capture", "--from"])
            .arg(&source)
            .arg("--output")
            .arg(&file)
            .output()
            .unwrap();
        let error = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{error}");
        assert!(error.contains("cluster.capture.partial"), "{error}");
        assert_eq!(names(dir.path()), ["zookeeper"], "partial output must be removed");
    }
}
