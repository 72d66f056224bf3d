//! Runs this program as root on other hosts. SSH and Ansible only carry its stdin and stdout.
//!
//! A process has one connection to each host, which all its sites and threads share.

mod ansible;
mod connection;
mod ssh;

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use itertools::Itertools;
use kraft_bridge_node::host::{HostRequest, HostTask};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

pub(crate) use self::ansible::list_hosts;
use self::connection::{Connection, NoKafka};
use crate::Exchange;
use crate::hook::Hosts;
use crate::process::{on_threads, wait};

/// The timeout of the commands that have no `--hook-timeout`.
pub(crate) const TIMEOUT: Duration = Duration::from_mins(10);

/// The connection to one host. Each host has its own lock, so that a slow host does not delay the others.
type Slot = Arc<Mutex<Option<Connection>>>;
static CONNECTIONS: Mutex<BTreeMap<Remote, Slot>> = Mutex::new(BTreeMap::new());

/// A host, and the means to reach it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Remote {
    /// A destination of `ssh`, or a name in the inventory.
    pub name: String,
    /// The absolute path of the Ansible inventory; `None` for plain SSH.
    pub inventory: Option<PathBuf>,
}

/// Closes all connections, which removes the copies of this program. A host also removes its copy when its SSH
/// connection ends in any other way.
pub fn disconnect() {
    let connections = std::mem::take(&mut *CONNECTIONS.lock());
    let slots = Vec::from_iter(connections.into_values());
    on_threads(usize::MAX, &slots, |slot| {
        let mut slot = slot.lock();
        if let Some(connection) = slot.take() {
            connection.close();
        }
    });
}

impl Remote {
    /// Returns true if the host runs Kafka or ZooKeeper, or a migration has changed it. Otherwise, nothing was copied
    /// to it.
    pub(crate) fn runs_kafka(&self) -> anyhow::Result<bool> {
        let slot = self.slot();
        match self.program(&slot, true) {
            Ok(_) => Ok(true),
            Err(error) if error.is::<NoKafka>() => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Runs a task for systemd.
    pub(crate) fn run<T: HostTask>(&self, task: T, timeout: Duration) -> anyhow::Result<T::Output> {
        self.run_with(task, || Ok(io::empty()), timeout)
    }

    /// Runs a task whose request is followed by an `attachment`.
    pub(crate) fn run_with<T: HostTask, R: Read + Send + 'static>(
        &self,
        task: T,
        attachment: impl Fn() -> anyhow::Result<R>,
        timeout: Duration,
    ) -> anyhow::Result<T::Output> {
        let request = serde_json::to_string::<HostRequest>(&task.into())? + "\n";
        let may_repeat = true;
        let response = self.retrying(may_repeat, |mut command| {
            command.args(["run-task", "--host"]);
            let input = Cursor::new(request.clone()).chain(attachment()?);
            last_line(command, input, timeout)
        })?;
        let result: Result<_, String> =
            serde_json::from_str(&response).context("the output of the task is invalid")?;
        result.map_err(|problem| anyhow!(problem))
    }

    /// Runs a task on a node's directories.
    pub(crate) fn deliver(&self, hosts: &Hosts<'_>, exchange: &Exchange<'_>) -> anyhow::Result<()> {
        // A change may still be running on the host after its connection has ended.
        let may_repeat = exchange.task.row().is_check;
        self.retrying(may_repeat, |command| hosts.run_task("", command, exchange))
    }

    /// Calls `run` with the command that starts kraft-bridge.
    ///
    /// A reboot may be detected only when the connection is next used. If the connection was lost and `may_repeat` is
    /// true, `run` is therefore called once more, on a new connection.
    fn retrying<T>(&self, may_repeat: bool, run: impl Fn(Command) -> anyhow::Result<T>) -> anyhow::Result<T> {
        let slot = self.slot();
        let (command, id) = self.program(&slot, false)?;
        let error = match run(command) {
            Ok(output) => return Ok(output),
            Err(error) => error,
        };
        if is_intact(&slot, id) {
            return Err(error);
        }
        if !may_repeat {
            return Err(error.context(format!("the connection to {} was lost", self.name)));
        }
        let (command, _) = self.program(&slot, false)?;
        run(command)
    }

    fn slot(&self) -> Slot {
        let mut connections = CONNECTIONS.lock();
        let slot = connections.entry(self.clone()).or_default();
        Arc::clone(slot)
    }

    /// Returns the command that starts kraft-bridge as root, and the id of its connection. Connects if necessary.
    fn program(&self, slot: &Slot, requires_kafka: bool) -> anyhow::Result<(Command, u64)> {
        let mut slot = slot.lock();
        slot.take_if(|connection| !connection.is_open());
        let connection = match &mut *slot {
            Some(connection) => connection,
            empty => {
                let opened = Connection::open(self, requires_kafka)?;
                empty.insert(opened)
            }
        };
        Ok((connection.program(), connection.id))
    }
}

/// Returns true if `slot` still holds the connection with this `id`, and the host responds on that connection.
fn is_intact(slot: &Slot, id: u64) -> bool {
    let mut slot = slot.lock();
    match slot.as_mut() {
        Some(connection) if connection.id == id => connection.responds(),
        _ => false,
    }
}

/// Runs a command, and returns its stdout.
fn output(
    mut command: Command,
    mut input: impl Read + Send + 'static,
    timeout: Duration,
) -> anyhow::Result<String> {
    // Ctrl-C must not interrupt a restart.
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0);
    let mut child = command
        .spawn()
        .with_context(|| format!("cannot run {}", command.get_program().display()))?;
    let mut stdin = child.stdin.take().context("stdin is not a pipe")?;
    // A command need not read all of its input, and one that does detects a truncation.
    thread::Builder::new().spawn(move || io::copy(&mut input, &mut stdin))?;
    let output = wait(child, timeout)?
        .with_context(|| format!("there was no result within {timeout:?} (--hook-timeout)"))?;
    let problem = String::from_utf8_lossy(&output.stderr)
        .split_whitespace()
        .join(" ");
    ensure!(
        output.status.success(),
        "{}",
        format!("{problem} ({})", output.status).trim_start()
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the last line of [`output`], because a login script may print others.
fn last_line(
    command: Command,
    input: impl Read + Send + 'static,
    timeout: Duration,
) -> anyhow::Result<String> {
    let stdout = output(command, input, timeout)?;
    let line = stdout.lines().next_back().unwrap_or_default();
    Ok(line.to_owned())
}
