//! A command that cannot start its threads reports an error instead of panicking.

use std::process::Command;

use kraft_bridge_migration::testing::write_synthetic;

use crate::support::PROGRAM;

#[test]
fn failure_to_start_a_thread_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    write_synthetic(&dir.path().join("zookeeper"), 10).unwrap();
    let mut command = Command::new(PROGRAM);
    command.args(["migrate", "--from", "zookeeper", "--output", "out"]);
    // No address space has room for such a stack. Unlike `ulimit -u`, this also affects root.
    command.env("RUST_MIN_STACK", (1_u64 << 60).to_string());

    let output = command.current_dir(&dir).output().unwrap();

    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{error}");
    assert!(
        error.contains("cannot start a thread") && error.contains("ulimit -u"),
        "{error}"
    );
    assert!(!dir.path().join("out").exists());
}
