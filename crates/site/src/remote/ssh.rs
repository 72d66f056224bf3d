//! A shared connection of the system's OpenSSH, with the user's configuration.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{env, io};

use anyhow::{Context, anyhow, ensure};
use itertools::Itertools;
use kraft_bridge_protocol::text::shell_quoted;
use kraft_bridge_terminal::error_message;
use openssh::{ControlPersist, KnownHosts, SessionBuilder};
use tempfile::TempDir;

use super::{TIMEOUT, output};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
/// Three missed keepalives end the connection to a host that has lost power.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(15);
/// The time after which an unused connection ends, if this process was killed.
const IDLE_SECONDS: NonZeroUsize = NonZeroUsize::new(60).expect("it is not zero");
/// The path of a socket has at most 107 bytes, including the names that the library and OpenSSH append.
const SOCKET_DIRECTORY_BYTES_MAX: usize = 50;

/// Opens a connection, and returns the directory of its control socket.
pub(super) fn connect(destination: &str) -> anyhow::Result<TempDir> {
    ensure!(!destination.starts_with('-'), "{destination} is not a host name");
    let mut builder = SessionBuilder::default();
    builder
        .known_hosts_check(host_key_policy(destination)?)
        .connect_timeout(CONNECT_TIMEOUT)
        .server_alive_interval(KEEPALIVE_INTERVAL)
        .control_persist(ControlPersist::IdleFor(IDLE_SECONDS))
        .control_directory(socket_directory());
    let launched = kraft_bridge_admin::runtime()?.block_on(builder.launch_master(destination));
    launched.map_err(|error| {
        let cause = match error {
            openssh::Error::Connect(cause) => cause.to_string(),
            other => error_message(&other.into()),
        };
        anyhow!(
            "cannot connect to {destination}: {}; `ssh {} true` must succeed without a prompt",
            cause.split_whitespace().join(" ").trim_end_matches('.'),
            shell_quoted(destination)
        )
    })
}

/// Returns the user's own policy, which the library would override. The policy `ask` becomes strict,
/// because the connection cannot prompt for an unknown key.
fn host_key_policy(destination: &str) -> anyhow::Result<KnownHosts> {
    let mut command = Command::new("ssh");
    command.args(["-G", destination]);
    let config =
        output(command, io::empty(), TIMEOUT).context("OpenSSH's client is missing or misconfigured")?;
    let policy = config
        .lines()
        .find_map(|line| line.strip_prefix("stricthostkeychecking "));
    Ok(match policy {
        Some("false" | "no") => KnownHosts::Accept,
        Some("accept-new") => KnownHosts::Add,
        _ => KnownHosts::Strict,
    })
}

/// Returns the temporary directory, or `/tmp` if its path is too long for a socket.
pub(super) fn socket_directory() -> PathBuf {
    let directory = env::temp_dir();
    if directory.as_os_str().len() <= SOCKET_DIRECTORY_BYTES_MAX {
        directory
    } else {
        PathBuf::from("/tmp")
    }
}

pub(super) fn socket(directory: &Path) -> PathBuf {
    directory.join("master")
}

/// Returns the command that runs its further arguments through the connection in `directory`. It never opens another.
pub(super) fn command(directory: &Path, options: &[&str]) -> Command {
    let mut command = Command::new("ssh");
    command
        .args(["-F", "/dev/null", "-o", "ProxyCommand=false", "-T", "-S"])
        .arg(socket(directory));
    command.args(options).args(["--", "host"]);
    command
}
