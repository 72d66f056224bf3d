//! Runs `docker` and `kubectl`, and through them commands in containers.

use std::ffi::{OsStr, OsString};
use std::io::{ErrorKind, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;
use std::{iter, thread};

use anyhow::{Context, bail};
use itertools::Itertools;

use super::{TaskContainer, bundle};
use crate::process::{quote_end, wait};

/// The time for a short script, a transfer of files, or the removal of a container.
pub(super) const TIMEOUT: Duration = Duration::from_mins(5);
/// The time for a command that neither pulls an image nor waits for a node.
pub(super) const COMMAND_TIMEOUT: Duration = Duration::from_mins(2);
const PROBE_TIMEOUT: Duration = Duration::from_secs(30);

/// The arguments that run a command in one container and pass stdin to it, such as `docker exec -i ID`.
#[derive(Clone, Debug)]
pub(crate) struct Exec(Vec<OsString>);

impl Exec {
    pub(crate) fn new(prefix: impl IntoIterator<Item = impl Into<OsString>>) -> Exec {
        Exec(prefix.into_iter().map(Into::into).collect())
    }

    /// Returns the command that runs `arguments` in the container.
    pub(crate) fn command(&self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Command {
        let mut prefix = self.0.iter();
        let mut command = Command::new(prefix.next().cloned().unwrap_or_default());
        command.args(prefix).args(arguments);
        command
    }

    /// Runs `arguments` in the container, and returns their trimmed output.
    pub(super) fn run(&self, arguments: &[&str]) -> anyhow::Result<String> {
        output(self.command(arguments), COMMAND_TIMEOUT)
    }

    /// Returns the command that runs a script without secrets, with `directory` as `$1`.
    pub(super) fn shell(&self, script: &str, directory: &Path) -> Command {
        let mut command = self.command(["sh", "-c", script, "sh"]);
        command.arg(directory);
        command
    }

    /// Runs a script that may contain secrets, and returns its stdout.
    pub(crate) fn script(&self, script: &str) -> anyhow::Result<Vec<u8>> {
        // The braces keep the shell from running a part of the script, and its commands from reading the rest.
        let script = format!("{{ :\n{script}\n}} </dev/null\n");
        run(self.command(["sh"]), script.as_bytes(), TIMEOUT)
    }
}

impl TaskContainer {
    /// Installs the bundle, unless the container has it.
    pub(super) fn with_bundle(self) -> anyhow::Result<TaskContainer> {
        bundle::install(&self.exec, &self.bundle)?;
        Ok(self)
    }

    /// Returns true if the container still runs commands.
    pub(crate) fn is_running(&self) -> bool {
        run(self.kraft_bridge(["--version"]), &[], PROBE_TIMEOUT).is_ok()
    }

    /// Returns the command that runs kraft-bridge in the container.
    pub(crate) fn kraft_bridge(&self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Command {
        let mut command = self.exec.command(bundle::command(&self.bundle));
        command.args(arguments);
        command
    }
}

impl Drop for TaskContainer {
    fn drop(&mut self) {
        if let Some(Err(error)) = self.removal.take().map(|removal| run(removal, &[], TIMEOUT)) {
            tracing::warn!(%error, "Failed to remove a temporary container");
        }
    }
}

/// Runs a command, and returns its stdout.
///
/// # Errors
///
/// Fails with the end of its stderr unless it exits with 0 within `timeout`.
pub(super) fn run(mut command: Command, stdin: &[u8], timeout: Duration) -> anyhow::Result<Vec<u8>> {
    let mut child = spawn(command.stderr(Stdio::piped()))?;
    let title = title(&command);
    let (mut pipe, input) = (child.stdin.take().context("stdin is not a pipe")?, stdin.to_vec());
    // A write fails only if the command has stopped reading, and its exit status then has the reason.
    thread::Builder::new().spawn(move || pipe.write_all(&input))?;
    let output = wait(child, timeout).with_context(|| format!("cannot wait for `{title}`"))?;
    let output =
        output.with_context(|| format!("`{title}` did not exit within {timeout:?}, and was terminated"))?;
    if !output.status.success() {
        bail!("`{title}` failed ({}){}", output.status, last_lines(&output));
    }
    Ok(output.stdout)
}

/// Runs a command without input, and returns its trimmed output.
pub(super) fn output(command: Command, timeout: Duration) -> anyhow::Result<String> {
    let stdout = run(command, &[], timeout)?;
    Ok(String::from_utf8_lossy(&stdout).trim().to_owned())
}

/// Starts a command with pipes for stdin and stdout. It has its own process group, so Ctrl-C does not reach it.
pub(super) fn spawn(command: &mut Command) -> anyhow::Result<Child> {
    let child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .process_group(0)
        .spawn();
    let program = command.get_program().display();
    match child {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            bail!("{program} was not found; install it, or add its directory to PATH")
        }
        child => child.with_context(|| format!("cannot run {program}")),
    }
}

/// Returns the command line up to its first script.
fn title(command: &Command) -> String {
    let words = iter::once(command.get_program()).chain(command.get_args());
    words
        .map(OsStr::to_string_lossy)
        .take_while(|word| !word.contains(char::is_whitespace))
        .join(" ")
}

fn last_lines(output: &Output) -> String {
    // Docker reports on stdout that it cannot start a command. Anything else there may be a secret.
    let is_dockers = output.stdout.starts_with(b"OCI runtime");
    quote_end(if is_dockers {
        &output.stdout
    } else {
        &output.stderr
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn input_larger_than_a_pipe_is_passed_through() {
        let input = vec![7; 1 << 20];
        assert!(run(Command::new("cat"), &input, TIMEOUT).unwrap() == input);
    }

    #[test]
    fn error_quotes_only_stderr() {
        let error = Exec::new(["env"])
            .script("echo secret; echo cause >&2; exit 3")
            .unwrap_err();
        assert_eq!(error.to_string(), "`env sh` failed (exit status: 3)\n  cause");
    }

    #[test]
    fn command_that_hangs_is_terminated() {
        let command = Exec::new(["env"]).command(["sleep", "600"]);
        let error = run(command, &[], Duration::from_millis(50)).unwrap_err();
        assert!(
            error.to_string().ends_with("within 50ms, and was terminated"),
            "{error}"
        );
    }
}
