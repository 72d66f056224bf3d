//! Runs a program as a direct child, so that signals reach it, with its output in a file.

use std::fs::File;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Context, bail, ensure};

use crate::clock::{now, pause};

/// Poll interval of waits.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Timeout for a server to start.
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// Marker of a Rust panic in a process's output.
const PANICKED: &str = " panicked at ";

/// Ports below the ephemeral range, so that no outgoing connection takes one before its server binds it.
const PORTS: std::ops::Range<u32> = 12_000..32_000;

/// Returns a port that is currently free and that no running test has received.
///
/// Each test process starts at a different position in the range.
///
/// # Errors
///
/// Fails if no port is free.
pub fn free_port() -> anyhow::Result<u16> {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    const STRIDE: u32 = 397;
    let count = PORTS.end - PORTS.start;
    for _ in PORTS {
        let attempt = NEXT.fetch_add(1, Ordering::Relaxed);
        let index = std::process::id().wrapping_mul(STRIDE).wrapping_add(attempt) % count;
        let port = u16::try_from(PORTS.start + index)?;
        // The socket's name reserves the port until this process exits, even while its server is stopped.
        let name = SocketAddr::from_abstract_name(format!("kraft-bridge-test-port-{port}"))?;
        if let Ok(reservation) = UnixDatagram::bind_addr(&name)
            && TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok()
        {
            std::mem::forget(reservation);
            return Ok(port);
        }
    }
    bail!("every port from {} to {} is in use", PORTS.start, PORTS.end - 1)
}

/// A child process, killed on drop. The drop fails the test if any thread of the child panicked, since its
/// other threads may have kept running.
#[derive(Debug)]
pub struct Process {
    child: Child,
    name: String,
    output: PathBuf,
}

impl Process {
    /// Starts a program and appends its stdout and stderr to the file `output`.
    ///
    /// # Errors
    ///
    /// Fails if the program is missing or the file cannot be written.
    pub fn start(name: &str, command: Command, output: &Path) -> anyhow::Result<Process> {
        Process::start_with_stdin(name, command, Stdio::null(), output)
    }

    /// Like [`Process::start`], but with this stdin. A pipe stays open, so the program waits at a prompt.
    ///
    /// # Errors
    ///
    /// See [`Process::start`].
    pub fn start_with_stdin(
        name: &str,
        mut command: Command,
        stdin: Stdio,
        output: &Path,
    ) -> anyhow::Result<Process> {
        let file = File::options()
            .create(true)
            .append(true)
            .open(output)
            .with_context(|| format!("{}", output.display()))?;
        let child = command
            .stdin(stdin)
            .stdout(file.try_clone()?)
            .stderr(file)
            .spawn()
            .with_context(|| spawn_error(&command))?;
        Ok(Process {
            child,
            name: name.to_owned(),
            output: output.to_owned(),
        })
    }

    /// Returns the process's output so far.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read.
    pub fn output(&self) -> anyhow::Result<String> {
        let bytes = std::fs::read(&self.output).with_context(|| format!("{}", self.output.display()))?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Polls the output until `ready` returns true.
    ///
    /// # Errors
    ///
    /// Fails with the tail of the output if the process exits or the timeout expires, or if `ready` fails.
    pub fn wait_until(
        &mut self,
        timeout: Duration,
        mut ready: impl FnMut(&str) -> anyhow::Result<bool>,
    ) -> anyhow::Result<()> {
        let deadline = now() + timeout;
        loop {
            // In this order, the output of an exited process is complete.
            let exited = self.child.try_wait()?;
            let output = self.output()?;
            if ready(&output)? {
                return Ok(());
            }
            if let Some(status) = exited {
                bail!("{} exited with {status}:\n{}", self.name, tail(&output));
            }
            if now() > deadline {
                bail!("{} is not ready after {timeout:?}:\n{}", self.name, tail(&output));
            }
            pause(POLL_INTERVAL);
        }
    }

    /// Waits until the process has logged `text`.
    ///
    /// # Errors
    ///
    /// Fails if the process exits first, or after two minutes.
    pub fn wait_until_logged(&mut self, text: &str) -> anyhow::Result<()> {
        self.wait_until(START_TIMEOUT, |output| Ok(output.contains(text)))
    }

    /// Waits until `port` accepts connections.
    ///
    /// # Errors
    ///
    /// Fails if the process exits first, or after two minutes.
    pub fn wait_until_listening(&mut self, port: u16) -> anyhow::Result<()> {
        let address = (Ipv4Addr::LOCALHOST, port);
        self.wait_until(START_TIMEOUT, |_| Ok(TcpStream::connect(address).is_ok()))
    }

    /// Returns the process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Returns true if the process is still running.
    ///
    /// # Errors
    ///
    /// Fails if its status cannot be queried.
    pub fn is_running(&mut self) -> anyhow::Result<bool> {
        Ok(self.child.try_wait()?.is_none())
    }

    /// Checks that the process is still running.
    ///
    /// # Errors
    ///
    /// Fails with the end of its output if it has exited.
    pub fn ensure_running(&mut self) -> anyhow::Result<()> {
        anyhow::ensure!(
            self.is_running()?,
            "{} has exited:\n{}",
            self.name,
            tail(&self.output()?)
        );
        Ok(())
    }

    /// Sends SIGTERM and waits for the process to exit.
    ///
    /// # Errors
    ///
    /// Fails if it does not exit within two minutes.
    pub fn stop(mut self) -> anyhow::Result<ExitStatus> {
        self.signal("TERM")?;
        self.wait_for_exit(Duration::from_secs(120))
    }

    /// Sends a signal without waiting: STOP, CONT, or TERM to stop several processes before
    /// [`Process::stop`].
    ///
    /// # Errors
    ///
    /// Fails if the signal cannot be sent.
    pub fn signal(&mut self, signal: &str) -> anyhow::Result<()> {
        // The shell's builtin needs no package.
        let status = Command::new("sh")
            .args(["-c", &format!("kill -{signal} {}", self.child.id())])
            .status()?;
        if !status.success() {
            bail!("cannot signal {} with {signal}", self.name);
        }
        Ok(())
    }

    /// Replaces an exited process with a new one.
    ///
    /// # Errors
    ///
    /// See [`Process::start`].
    pub(crate) fn restart(&mut self, command: Command) -> anyhow::Result<()> {
        *self = Process::start(&self.name, command, &self.output)?;
        Ok(())
    }

    /// Sends SIGKILL and waits for the process to exit.
    ///
    /// # Errors
    ///
    /// Fails if waiting for the process fails.
    pub fn kill(mut self) -> anyhow::Result<()> {
        self.kill_in_place()
    }

    /// Like [`Process::kill`], but keeps `self` for a restart.
    pub(crate) fn kill_in_place(&mut self) -> anyhow::Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }

    /// Waits for the process to exit.
    ///
    /// # Errors
    ///
    /// Fails with the tail of the output if the timeout expires.
    pub fn wait_for_exit(&mut self, timeout: Duration) -> anyhow::Result<ExitStatus> {
        let deadline = now() + timeout;
        loop {
            if let Some(status) = self.child.try_wait()? {
                return Ok(status);
            }
            if now() > deadline {
                bail!(
                    "{} has not exited after {timeout:?}:\n{}",
                    self.name,
                    tail(&self.output()?)
                );
            }
            pause(POLL_INTERVAL);
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The process may have exited already, and `drop` cannot return an error.
        drop(self.child.kill());
        drop(self.child.wait());
        let output = self.output().unwrap_or_default();
        if let Some(position) = output.find(PANICKED)
            && !std::thread::panicking()
        {
            let lines: Vec<&str> = output[position..].lines().take(5).collect();
            panic!("{}: a thread{}", self.name, lines.join("\n"));
        }
    }
}

/// Returns a `java` command with these arguments.
pub fn java(arguments: &[String]) -> Command {
    let mut command = Command::new("java");
    command.args(arguments);
    command
}

/// Returns the error message, with an installation hint, for a program that cannot be started.
pub(crate) fn spawn_error(command: &Command) -> String {
    let program = command.get_program().to_string_lossy();
    match &*program {
        "java" => "cannot start java; run `apt-get install openjdk-17-jre-headless`".to_owned(),
        "jcmd" => "cannot start jcmd; run `apt-get install openjdk-17-jdk-headless`".to_owned(),
        "kcat" => "cannot start kcat; run `apt-get install kcat`".to_owned(),
        "kdb5_util" | "kadmin.local" | "krb5kdc" | "kinit" => {
            format!("cannot start {program}; run `apt-get install krb5-kdc krb5-admin-server krb5-user`")
        }
        _ => format!("cannot start {program}"),
    }
}

/// Returns the last 30 lines of `output`.
pub fn tail(output: &str) -> String {
    let lines: Vec<&str> = output.lines().collect();
    lines[lines.len().saturating_sub(30)..].join("\n")
}

/// Polls `check` until it returns `Ok`.
///
/// # Errors
///
/// Fails with the last error message when the timeout expires.
pub fn wait_for(timeout: Duration, mut check: impl FnMut() -> Result<(), String>) -> anyhow::Result<()> {
    let deadline = now() + timeout;
    while let Err(reason) = check() {
        ensure!(now() < deadline, "timed out after {timeout:?}: {reason}");
        pause(POLL_INTERVAL);
    }
    Ok(())
}
