//! Clusters on separate hosts with real systemd, sshd and sudo. Creating the hosts requires root.
//!
//! [`Hosts`] are namespaces on this machine. [`SystemdCluster`] installs the old Kafka on them, each in a
//! [`Layout`]. The scripts and units are in `tests/harness/systemd`.

mod cluster;
mod hosts;
mod layout;
mod setup;

use std::path::{Path, PathBuf};

pub use cluster::{SystemdCluster, SystemdOptions};
pub use hosts::Hosts;
pub use layout::{HostSpec, Layout};

use crate::install::install;

/// Returns the cached archive of a Kafka version, for `--kafka-archive`. Its `.sha512` file is next to it.
///
/// # Errors
///
/// Fails if the jars cannot be installed.
pub fn kafka_archive(version: &str) -> anyhow::Result<PathBuf> {
    Ok(install("archive", version)?.join(format!("kafka_2.13-{version}.tgz")))
}

/// Returns the path of a file in the harness's directory.
fn source(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}
