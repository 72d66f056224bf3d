//! A root shell on one host, and a temporary copy of this program there.

use std::env;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use itertools::Itertools;
use kraft_bridge_node::host::LEDGER;
use kraft_bridge_protocol::text::shell_quoted;
use kraft_bridge_terminal::error_message;
use tempfile::TempDir;

use super::{Remote, TIMEOUT, ansible, last_line, ssh};
use crate::process::wait;

/// The directories for the copy, in order of preference. `/tmp` and `/run` often forbid execution.
const DIRECTORIES: &str = "/opt /usr/local/lib /var/lib";
/// The program that runs if this build cannot.
const INSTALLED: &str = "/usr/local/bin/kraft-bridge";
/// The tests of `find` for a path that only root can change.
const ONLY_ROOT_WRITES: &str = "-maxdepth 0 -user root ! -perm /022";
/// Matches the main class of Kafka or ZooKeeper, but not a command that has this pattern as an argument.
const KAFKA_ARGUMENTS: &str = "[.][A-Za-z]*Kafka|org[.]apache[.]zookeeper[.]server[.]";
const CLOSE_TIMEOUT: Duration = Duration::from_secs(15);

/// The error for a host that must run Kafka or ZooKeeper, and does not.
#[derive(Debug, derive_more::Display)]
#[display("the host runs neither Kafka nor ZooKeeper")]
pub(super) struct NoKafka;

/// An open connection.
pub(super) struct Connection {
    pub(super) id: u64,
    remote: Remote,
    /// The directory of the control socket and of the playbook.
    directory: TempDir,
    /// The words that make a command root's over the control socket; `None` if every command needs a playbook.
    prefix: Option<&'static str>,
    /// The host's directory with the copy.
    copy: Option<String>,
    program: String,
    /// A shell on the host that keeps the connection in use, and removes the copy when its stdin is closed.
    guard: Option<Child>,
    is_lost: bool,
}

impl Connection {
    /// Connects, and copies this program to the host. If it `requires_kafka`, any other host gets nothing.
    pub(super) fn open(remote: &Remote, requires_kafka: bool) -> anyhow::Result<Connection> {
        let directory = match &remote.inventory {
            Some(inventory) => ansible::connect(inventory, &remote.name)?,
            None => ssh::connect(&remote.name)?,
        };
        let mut connection = Connection {
            id: getrandom::u64()?,
            remote: remote.clone(),
            directory,
            prefix: Some(""),
            copy: None,
            program: INSTALLED.to_owned(),
            guard: None,
            is_lost: false,
        };
        if let Err(error) = connection.prepare(requires_kafka) {
            connection.close();
            return Err(error);
        }
        Ok(connection)
    }

    fn prepare(&mut self, requires_kafka: bool) -> anyhow::Result<()> {
        self.become_root()?;
        if requires_kafka {
            let script = format!(
                "if [ -e {LEDGER} ] || grep -qsaE '{KAFKA_ARGUMENTS}' /proc/[0-9]*/cmdline; then echo yes; fi"
            );
            ensure!(self.script(&script, io::empty())? == "yes", NoKafka);
        }
        self.install()
    }

    pub(super) fn program(&self) -> Command {
        self.command(&self.program)
    }

    pub(super) fn is_open(&mut self) -> bool {
        !self.is_lost
            && self
                .guard
                .as_mut()
                .is_none_or(|guard| matches!(guard.try_wait(), Ok(None)))
    }

    /// Tries the connection, which is no longer open if that fails.
    pub(super) fn responds(&mut self) -> bool {
        self.is_lost = self
            .script(&format!("test -x {}", self.program), io::empty())
            .is_err();
        !self.is_lost
    }

    pub(super) fn close(mut self) {
        if let Err(error) = self.clean_up() {
            tracing::warn!(
                host = self.remote.name,
                error = error_message(&error),
                "Failed to remove the temporary copy of kraft-bridge"
            );
        }
    }

    fn clean_up(&mut self) -> anyhow::Result<()> {
        match (self.guard.take(), &self.copy) {
            (Some(guard), _) => drop(wait(guard, CLOSE_TIMEOUT)?),
            (None, Some(copy)) => drop(self.script(&format!("rm -rf {copy}"), io::empty())?),
            (None, None) => {}
        }
        if ssh::socket(self.directory.path()).exists() {
            last_line(
                ssh::command(self.directory.path(), &["-O", "exit"]),
                io::empty(),
                CLOSE_TIMEOUT,
            )?;
        }
        Ok(())
    }

    fn command(&self, words: &str) -> Command {
        let mut command = match (&self.remote.inventory, self.prefix) {
            (Some(inventory), None) => ansible::command(self.directory.path(), inventory, &self.remote.name),
            _ => ssh::command(self.directory.path(), &[]),
        };
        command.arg(format!("{}{words}", self.prefix.unwrap_or_default()));
        command
    }

    fn script(&self, script: &str, input: impl Read + Send + 'static) -> anyhow::Result<String> {
        last_line(
            self.command(&format!("sh -c {}", shell_quoted(script))),
            input,
            TIMEOUT,
        )
    }

    fn become_root(&mut self) -> anyhow::Result<()> {
        if self.script("id -u", io::empty()).is_ok_and(|id| id == "0") {
            return Ok(());
        }
        self.prefix = Some("sudo -n ");
        match self.script("true", io::empty()) {
            Err(_) if self.remote.inventory.is_some() => self.prefix = None,
            Err(error) => bail!(
                "cannot become root on {}: {}; allow the user to run sudo without a password and a terminal, connect \
                 as root, or use --ansible",
                self.remote.name,
                error_message(&error)
            ),
            Ok(_) => {}
        }
        Ok(())
    }

    /// Copies this program, or else checks that the operator has installed the same version.
    fn install(&mut self) -> anyhow::Result<()> {
        let Err(error) = self.upload() else { return Ok(()) };
        let mut own = Command::new(env::current_exe()?);
        own.arg("--version");
        let script = format!(
            "[ $(find -H /usr/local/bin {INSTALLED} {ONLY_ROOT_WRITES} | wc -l) = 2 ] && {INSTALLED} --version"
        );
        ensure!(
            self.script(&script, io::empty()).ok() == Some(last_line(own, io::empty(), TIMEOUT)?),
            "kraft-bridge cannot run on {}: {}",
            self.remote.name,
            error_message(&error)
        );
        Ok(())
    }

    fn upload(&mut self) -> anyhow::Result<()> {
        let program = File::open("/proc/self/exe").or_else(|_| File::open(env::current_exe()?))?;
        let (bytes, fix) = (
            program.metadata()?.len(),
            format!("install a build of this version for that host as {INSTALLED}"),
        );
        let script = format!(
            "echo $(uname -m) $(for d in $(find -H {DIRECTORIES} {ONLY_ROOT_WRITES} -writable 2>/dev/null); do \
             [ $(($(stat -f -c '%a * %S' $d))) -le {bytes} ] || echo $d; done)"
        );
        let facts = self.script(&script, io::empty())?;
        let (architecture, directories) = facts.split_once(' ').unwrap_or((&facts, ""));
        let directory = DIRECTORIES
            .split(' ')
            .find(|it| directories.split(' ').contains(it));
        self.copy = directory.map(|directory| format!("{directory}/.kraft-bridge-{:016x}", self.id));
        self.start_guard()?;
        ensure!(
            architecture == env::consts::ARCH,
            "the host is {architecture}, and this build is for {}; {fix}",
            env::consts::ARCH
        );
        let copy = self.copy.as_ref().with_context(|| {
            format!(
                "none of {DIRECTORIES} has {} MiB free and belongs only to root; make room",
                bytes.div_ceil(1 << 20)
            )
        })?;
        let path = format!("{copy}/kraft-bridge");
        let script =
            format!("mkdir -m 755 {copy} && umask 77 && cat >{path} && chmod 755 {path} && {path} --version");
        self.script(&script, program)
            .map_err(|error| anyhow!("{}; {fix}", explain(&error_message(&error))))?;
        self.program = path;
        Ok(())
    }

    fn start_guard(&mut self) -> io::Result<()> {
        if self.prefix.is_some() {
            let copy = self.copy.as_deref().unwrap_or_default();
            let script = format!("trap 'rm -rf {copy}' EXIT; trap exit HUP TERM; read line");
            let mut command = self.command(&format!("sh -c {}", shell_quoted(&script)));
            command
                .stdin(Stdio::piped())
                .stdout(Stdio::null())
                .stderr(Stdio::null());
            self.guard = Some(command.process_group(0).spawn()?);
        }
        Ok(())
    }
}

/// Shortens the dynamic linker's list of missing symbol versions.
fn explain(error: &str) -> String {
    match error
        .split("GLIBC_")
        .skip(1)
        .filter_map(|rest| Some(rest.split_once('\'')?.0))
        .max()
    {
        Some(version) => format!("this build needs glibc {version}, and the host's is older"),
        None => error.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_glibc_is_named_with_the_newest_missing_version() {
        let line =
            |version| format!("k: /lib64/libc.so.6: version `GLIBC_{version}' not found (required by k) ");
        assert!(
            explain(&["2.29", "2.34", "2.32"].map(line).concat()).starts_with("this build needs glibc 2.34,")
        );
        assert_eq!(explain("Permission denied"), "Permission denied");
    }
}
