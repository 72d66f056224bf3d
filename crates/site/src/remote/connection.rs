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
    /// The prefix that runs a command as root over the control socket; `None` if every command needs a playbook.
    prefix: Option<&'static str>,
    /// The host's directory with the copy.
    copy: Option<String>,
    /// The path of kraft-bridge on the host: the copy, or else [`INSTALLED`].
    program: String,
    /// A shell on the host that keeps the connection in use, and removes the copy when its stdin is closed.
    guard: Option<Child>,
    is_lost: bool,
}

impl Connection {
    /// Connects, and copies this program to the host.
    ///
    /// # Errors
    ///
    /// With `requires_kafka`, fails with [`NoKafka`] before anything is copied, unless the host runs Kafka or
    /// ZooKeeper or a migration has changed it.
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
        // Tasks manage systemd units and read other users' processes and files, and the copy goes into a directory
        // that only root can change.
        self.become_root()?;
        if requires_kafka {
            let script = format!(
                "if [ -e {LEDGER} ] || grep -qsaE '{KAFKA_ARGUMENTS}' /proc/[0-9]*/cmdline; then echo yes; fi"
            );
            let output = self.script(&script, io::empty())?;
            ensure!(output == "yes", NoKafka);
        }
        self.install()
    }

    /// Returns the command that starts kraft-bridge as root on the host.
    pub(super) fn program(&self) -> Command {
        self.command(&self.program)
    }

    pub(super) fn is_open(&mut self) -> bool {
        if self.is_lost {
            return false;
        }
        match &mut self.guard {
            Some(guard) => matches!(guard.try_wait(), Ok(None)),
            None => true,
        }
    }

    /// Tries the connection, which is no longer open if that fails.
    pub(super) fn responds(&mut self) -> bool {
        let result = self.script(&format!("test -x {}", self.program), io::empty());
        self.is_lost = result.is_err();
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
        if let Some(guard) = self.guard.take() {
            // Waiting closes the guard's stdin, so the guard removes the copy.
            wait(guard, CLOSE_TIMEOUT)?;
        } else if let Some(copy) = &self.copy {
            self.script(&format!("rm -rf {copy}"), io::empty())?;
        }
        if ssh::socket(self.directory.path()).exists() {
            let exit = ssh::command(self.directory.path(), &["-O", "exit"]);
            last_line(exit, io::empty(), CLOSE_TIMEOUT)?;
        }
        Ok(())
    }

    /// Returns the command that runs `words` on the host, with the privileges that [`Self::become_root`] has selected.
    fn command(&self, words: &str) -> Command {
        let mut command = match (&self.remote.inventory, self.prefix) {
            (Some(inventory), None) => ansible::command(self.directory.path(), inventory, &self.remote.name),
            _ => ssh::command(self.directory.path(), &[]),
        };
        command.arg(format!("{}{words}", self.prefix.unwrap_or_default()));
        command
    }

    /// Runs a shell script on the host, and returns the last line of its stdout.
    fn script(&self, script: &str, input: impl Read + Send + 'static) -> anyhow::Result<String> {
        let command = self.command(&format!("sh -c {}", shell_quoted(script)));
        last_line(command, input, TIMEOUT)
    }

    /// Selects how all later commands run as root: directly, with sudo, or with Ansible's `become`.
    fn become_root(&mut self) -> anyhow::Result<()> {
        let user_id = self.script("id -u", io::empty());
        if user_id.is_ok_and(|id| id == "0") {
            return Ok(());
        }
        // The SSH user is not known to be root. There is no terminal and stdin carries the request, so sudo must fail
        // instead of prompting for a password.
        self.prefix = Some("sudo -n ");
        match self.script("true", io::empty()) {
            // Ansible may have a password or another method for `become`, or a transport without a control socket. It
            // is the last choice, because it runs a playbook for every command.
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
        let mut version_command = Command::new(env::current_exe()?);
        version_command.arg("--version");
        // The installed program runs as root, so no other user may be able to replace it.
        let script = format!(
            "[ $(find -H /usr/local/bin {INSTALLED} {ONLY_ROOT_WRITES} | wc -l) = 2 ] && {INSTALLED} --version"
        );
        let installed_version = self.script(&script, io::empty()).ok();
        let own_version = last_line(version_command, io::empty(), TIMEOUT)?;
        ensure!(
            installed_version == Some(own_version),
            "kraft-bridge cannot run on {}: {}",
            self.remote.name,
            error_message(&error)
        );
        Ok(())
    }

    /// Copies this program to the host, and checks that it runs there.
    fn upload(&mut self) -> anyhow::Result<()> {
        let program = File::open("/proc/self/exe").or_else(|_| File::open(env::current_exe()?))?;
        let bytes = program.metadata()?.len();
        let fix = format!("install a build of this version for that host as {INSTALLED}");
        let (architecture, directory) = self.probe(bytes)?;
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
        // Only root can access the file until it is complete.
        let script =
            format!("mkdir -m 755 {copy} && umask 77 && cat >{path} && chmod 755 {path} && {path} --version");
        self.script(&script, program)
            .map_err(|error| anyhow!("{}; {fix}", explain(&error_message(&error))))?;
        self.program = path;
        Ok(())
    }

    /// Returns the host's architecture, and the first of [`DIRECTORIES`] that has more than `bytes` free and that only
    /// root can change. Another user could otherwise replace the copy, which runs as root.
    fn probe(&self, bytes: u64) -> anyhow::Result<(String, Option<&'static str>)> {
        let script = format!(
            "echo $(uname -m) $(for d in $(find -H {DIRECTORIES} {ONLY_ROOT_WRITES} -writable 2>/dev/null); do \
             [ $(($(stat -f -c '%a * %S' $d))) -le {bytes} ] || echo $d; done)"
        );
        let facts = self.script(&script, io::empty())?;
        let (architecture, usable) = facts.split_once(' ').unwrap_or((&facts, ""));
        let directory = DIRECTORIES
            .split(' ')
            .find(|directory| usable.split(' ').contains(directory));
        Ok((architecture.to_owned(), directory))
    }

    fn start_guard(&mut self) -> io::Result<()> {
        // A playbook cannot keep a shell's stdin open. Without a guard, `clean_up` removes the copy.
        if self.prefix.is_none() {
            return Ok(());
        }
        let copy = self.copy.as_deref().unwrap_or_default();
        let script = format!("trap 'rm -rf {copy}' EXIT; trap exit HUP TERM; read line");
        let mut command = self.command(&format!("sh -c {}", shell_quoted(&script)));
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0);
        let guard = command.spawn()?;
        self.guard = Some(guard);
        Ok(())
    }
}

/// Shortens the dynamic linker's list of missing symbol versions.
fn explain(error: &str) -> String {
    let missing_versions = error
        .split("GLIBC_")
        .skip(1)
        .filter_map(|rest| Some(rest.split_once('\'')?.0));
    match missing_versions.max() {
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
