//! Tests that need external programs: Apache Kafka and ZooKeeper, MIT Kerberos, Chromium, or OpenSSL.
//!
//! Plain `cargo test` skips this binary. Tests in a `soak` module take many minutes each and are ignored by
//! default.
//!
//! ```text
//! ./test kafka [FILTER]    all tests but the soak tests
//! ./test soak [FILTER]     the soak tests
//! ```

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(
    clippy::print_stdout,
    reason = "progress and measurements are shown with --nocapture"
)]

mod admin;
mod alerts;
mod authorizer;
mod cases;
mod clients;
mod differential;
mod fencing;
mod formats;
#[cfg(feature = "kerberos")]
mod kerberos;
mod mixed_quorum;
mod network;
mod offline;
mod online;
mod pages;
mod plan;
mod privileges;
mod rehearse;
mod revert;
mod setup;
mod tables;
mod verify;
mod zookeeper;

use std::path::{Path, PathBuf};
use std::process::Command;

/// Path of the binary.
const PROGRAM: &str = env!("CARGO_BIN_EXE_kraft-bridge");

/// Id of the clusters that start in KRaft mode.
const CLUSTER_ID: &str = "bXktY2x1c3Rlci1pZC0xMg";

/// Runs `kraft-bridge format` for [`CLUSTER_ID`] with this configuration file, which must succeed.
fn format_storage(config: &Path, release: &str, arguments: &[&str]) {
    let mut command = assert_cmd::Command::new(PROGRAM);
    command.args(["format", "--cluster-id", CLUSTER_ID, "--release-version", release]);
    command.arg("--config").arg(config).args(arguments);
    command.assert().success();
}

/// Returns the command that runs a kraft-bridge controller with this configuration file.
fn serve(config: &Path) -> Command {
    let mut command = Command::new(PROGRAM);
    command.args(["serve", "--config"]).arg(config);
    command.env("RUST_LOG", "info");
    command
}

/// Lists the files below `dir` recursively, or none if it is not a directory.
fn files_below(dir: &Path) -> Vec<PathBuf> {
    if !dir.is_dir() {
        return Vec::new();
    }
    let paths = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    paths
        .flat_map(|path| {
            if path.is_dir() {
                files_below(&path)
            } else {
                vec![path]
            }
        })
        .collect()
}

/// Returns a path in the target directory, after removing anything that exists there.
///
/// Tests that can run at the same time must use different names.
fn fresh_dir(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("kafka");
    std::fs::create_dir_all(&dir).unwrap();
    let dir = dir.join(name);
    if dir.exists() {
        std::fs::remove_dir_all(&dir).unwrap();
    }
    dir
}

/// Like [`fresh_dir`], with the name of the calling test. For code that several tests share, so that the logs of a
/// failed test remain.
fn test_dir() -> PathBuf {
    fresh_dir(&std::thread::current().name().unwrap().replace("::", "-"))
}
