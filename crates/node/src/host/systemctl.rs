//! Runs `systemctl` and the host's other tools.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

use super::model::VARIABLES_PREFIX;
use crate::kafka::variables::Variables;

/// The properties of a unit, as `systemctl show` prints them.
#[derive(Default)]
pub(super) struct Properties(String);

/// Runs a program, and returns its stdout.
pub(super) fn output(program: &str, arguments: &[&str]) -> anyhow::Result<String> {
    let mut command = Command::new(program);
    // Without `secure_path`, sudo keeps a PATH that lacks the administrator's tools.
    command
        .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
        .stdin(Stdio::null());
    let output = command
        .args(arguments)
        .output()
        .with_context(|| format!("cannot run {program}"))?;
    ensure!(
        output.status.success(),
        "`{program} {}` failed: {}",
        arguments.join(" "),
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

pub(super) fn systemctl(arguments: &[&str]) -> anyhow::Result<()> {
    output("systemctl", arguments)?;
    Ok(())
}

impl Properties {
    pub(super) fn of(unit: &str) -> anyhow::Result<Properties> {
        output("systemctl", &["show", "--", unit]).map(Properties)
    }

    /// Returns a value, which is empty if it is not set.
    pub(super) fn get(&self, name: &'static str) -> &str {
        self.all(name).next().unwrap_or_default()
    }

    pub(super) fn all(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.0
            .lines()
            .filter_map(move |line| line.strip_prefix(name)?.strip_prefix('='))
    }

    /// Returns the unit's file and its drop-ins.
    pub(super) fn files(&self) -> impl Iterator<Item = PathBuf> {
        let lists = [self.get("FragmentPath"), self.get("DropInPaths")];
        lists
            .into_iter()
            .flat_map(str::split_whitespace)
            .map(PathBuf::from)
    }

    /// Returns the variables that the operator has set. A value that is parsed incorrectly differs from that of the
    /// process, which the node's own file then repeats.
    pub(super) fn variables(&self) -> Variables {
        // Old releases of systemd quote no value, and have the name in the singular.
        let words = shlex::split(self.get("Environment")).unwrap_or_default();
        let groups = words.chunk_by(|_, next| next.starts_with('-') || !next.contains('='));
        let mut variables = assignments(groups.map(|group| group.join(" ")));

        for text in self.environment_files().flat_map(fs::read_to_string) {
            variables.extend(parse_environment_file(&text));
        }
        variables
    }

    /// Returns the operator's files with variables.
    pub(super) fn environment_files(&self) -> impl Iterator<Item = PathBuf> {
        let entries = self.all("EnvironmentFiles").chain(self.all("EnvironmentFile"));
        // An entry has the form `PATH (ignore_errors=no)`.
        let files = entries.filter_map(|entry| Some(entry.rsplit_once(" (")?.0));
        files
            .filter(|path| !path.starts_with(VARIABLES_PREFIX))
            .map(PathBuf::from)
    }
}

pub(super) fn parse_environment_file(text: &str) -> Variables {
    let joined = text.replace("\\\n", "");
    let unquoted = joined
        .lines()
        .filter_map(|line| Some(shlex::split(line)?.join(" ")));
    assignments(unquoted)
}

/// Parses texts of the form `NAME=VALUE`, and skips any others.
fn assignments(texts: impl IntoIterator<Item = String>) -> Variables {
    let pair = |text: String| {
        text.split_once('=')
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
    };
    texts.into_iter().filter_map(pair).collect()
}
