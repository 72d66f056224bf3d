//! A child process that does not outlive this one, and excerpts of its log.

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_config::keys::SASL_JAAS_CONFIG;
use kraft_bridge_migration::secrets::{is_secret_config, is_shown};

/// Runs its arguments, and kills their process group when stdin is closed. The kernel closes it however
/// kraft-bridge exits, also after SIGKILL.
const WATCHDOG: &str = r#"exec 3<&0; (read -r _ <&3; kill -s KILL 0) & exec "$@" </dev/null 3<&-"#;
/// Interval at which a program is polled.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Number of lines in an excerpt.
const EXCERPT_LINES: usize = 6;
/// Length of a line in an excerpt, in characters.
const LINE_LENGTH_MAX: usize = 400;
/// The JAAS options that errors need to name.
const PUBLIC_JAAS_OPTIONS: [&str; 4] = [" keyTab=", " principal=", " serviceName=", " username="];

/// A running program. Dropping it kills the program and waits for its exit.
pub(super) struct Process {
    child: Child,
    log: PathBuf,
}

impl Process {
    /// Returns a command for [`Process::spawn`].
    pub(super) fn command(program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new("/bin/sh");
        command.args(["-c", WATCHDOG, "sh"]).arg(program);
        command.stdin(Stdio::piped()).process_group(0);
        command
    }

    /// Starts a command whose output goes to the file `log`.
    pub(super) fn spawn(mut command: Command, log: &Path) -> io::Result<Process> {
        let file = File::create(log)?;
        Ok(Process {
            child: command.stdout(file.try_clone()?).stderr(file).spawn()?,
            log: log.to_owned(),
        })
    }

    /// Returns the exit status; `None` while the program runs.
    pub(super) fn exit_status(&mut self) -> io::Result<Option<ExitStatus>> {
        self.child.try_wait()
    }

    /// Returns the output so far.
    pub(super) fn output(&self) -> io::Result<String> {
        Ok(String::from_utf8_lossy(&std::fs::read(&self.log)?).into_owned())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if let Err(error) = self.child.kill().and_then(|()| self.child.wait()) {
            tracing::warn!(pid = self.child.id(), %error, "Failed to stop a rehearsal's node");
        }
    }
}

/// Returns the first distinct errors and causes in a log, else its last warnings, without the secrets in `settings`.
pub(super) fn excerpt<'a>(
    output: &str,
    settings: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> Vec<String> {
    // Timestamps would make repeated messages distinct.
    let lines = output.lines().map(|line| match line.split_once("] ") {
        Some((_, message)) if line.starts_with('[') => message,
        _ => line,
    });
    let lines = lines.filter(|line| !line.starts_with(char::is_whitespace) && !line.starts_with("INFO"));
    let (warnings, errors): (Vec<_>, Vec<_>) = lines
        .filter(|line| !line.is_empty())
        .unique()
        .partition(|line| line.starts_with("WARN"));
    let shown = if errors.is_empty() {
        &warnings[warnings.len().saturating_sub(EXCERPT_LINES)..]
    } else {
        &errors[..errors.len().min(EXCERPT_LINES)]
    };
    let secrets = secrets(settings);
    let redact = |line: &&str| {
        let replace = |line: String, secret: &&str| line.replace(secret, "[redacted]");
        let line = secrets.iter().fold((*line).to_owned(), replace);
        line.chars().take(LINE_LENGTH_MAX).collect()
    };
    shown.iter().map(redact).collect()
}

/// Returns the values that must not be shown, longest first. Kafka's JAAS parser quotes them in some errors.
fn secrets<'a>(settings: impl IntoIterator<Item = (&'a String, &'a String)>) -> Vec<&'a str> {
    let mut secrets = Vec::new();
    for (key, value) in settings.into_iter().filter(|(key, value)| !is_shown(key, value)) {
        if key.ends_with(SASL_JAAS_CONFIG) {
            let is_public = |name: &str| PUBLIC_JAAS_OPTIONS.iter().any(|it| name.ends_with(it));
            let options = value.split('"').tuples().filter(|(name, _)| !is_public(name));
            secrets.extend(options.map(|(_, value)| value));
        } else if is_secret_config(key, value) || value.len() > "false".len() && !key.ends_with(".class") {
            // Replacing a plugin's flags, small numbers and classes would make the errors unreadable.
            secrets.push(value.as_str());
        }
    }
    secrets.retain(|secret| !secret.is_empty());
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    secrets
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;
    use crate::nodes::Settings;

    #[test]
    fn program_is_killed_when_its_parent_closes_the_pipe() {
        let dir = tempfile::tempdir().unwrap();
        let mut command = Process::command("sleep");
        command.arg("600");
        let mut process = Process::spawn(command, &dir.path().join("log")).unwrap();
        drop(process.child.stdin.take());
        assert_eq!(process.child.wait().unwrap().signal(), Some(9));
    }

    #[test]
    fn excerpt_has_distinct_errors_and_causes_without_secrets() {
        let output = "[1] INFO Starting\n\tnode.id = 1\n[2] WARN Slow\n[3] ERROR Exiting\n[4] ERROR Exiting\n\
            java.lang.IllegalArgumentException: bad value hunter2 for admin\n\tat kafka.Kafka\nCaused by: Bearer x\n";
        let jaas = r#"Module required username="admin" password="hunter2";"#;
        let settings = Settings::from([
            ("sasl.jaas.config".to_owned(), jaas.to_owned()),
            ("plugin.header".to_owned(), "Bearer x".to_owned()),
        ]);
        let expected = [
            "ERROR Exiting",
            "java.lang.IllegalArgumentException: bad value [redacted] for admin",
            "Caused by: [redacted]",
        ];
        assert_eq!(excerpt(output, &settings), expected);
        assert_eq!(
            excerpt("[1] INFO Starting\n[2] WARN Slow\n", &settings),
            ["WARN Slow"]
        );
    }
}
