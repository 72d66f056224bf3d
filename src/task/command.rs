//! Runs one of this binary's own commands, exactly as an operator would in a manual migration.

use std::ffi::OsStr;
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};
use serde::de::DeserializeOwned;

/// An invocation of `capture`, `format`, `prepare-broker`, `record-offsets` or `revert-broker`.
#[derive(Debug)]
pub(crate) struct BuildingBlock {
    name: &'static str,
    command: Command,
}

impl BuildingBlock {
    /// Starts building an invocation of the command `name`.
    ///
    /// # Errors
    ///
    /// Fails if the path of this binary is unknown.
    pub(crate) fn new(name: &'static str) -> anyhow::Result<BuildingBlock> {
        let mut command = Command::new(std::env::current_exe().context("cannot locate kraft-bridge")?);
        command.arg(name).stdin(Stdio::null());
        Ok(BuildingBlock { name, command })
    }

    /// Adds an option without a value.
    pub(crate) fn flag(mut self, name: &str) -> BuildingBlock {
        self.command.arg(name);
        self
    }

    /// Adds an option with a value.
    pub(crate) fn option(mut self, name: &str, value: impl AsRef<OsStr>) -> BuildingBlock {
        self.command.arg(name).arg(value);
        self
    }

    /// Runs the command with `--json`, and returns its output and whether it exited with 0.
    ///
    /// # Errors
    ///
    /// Fails with its stderr unless the command exits with 0 or 1.
    pub(crate) fn report<T: DeserializeOwned>(mut self) -> anyhow::Result<(T, bool)> {
        let name = self.name;
        let output = self.command.arg("--json").output();
        let output = output.with_context(|| format!("cannot run `kraft-bridge {name}`"))?;
        ensure!(
            matches!(output.status.code(), Some(0 | 1)),
            "`kraft-bridge {name}` failed ({}):\n{}",
            output.status,
            String::from_utf8_lossy(&output.stderr)
        );
        let report = serde_json::from_slice(&output.stdout)
            .with_context(|| format!("cannot decode the output of `kraft-bridge {name}`"))?;
        Ok((report, output.status.success()))
    }

    /// Runs the command and returns what it printed.
    ///
    /// # Errors
    ///
    /// Fails with that output unless the command exits with 0.
    pub(crate) fn run(mut self) -> anyhow::Result<String> {
        let name = self.name;
        let output = self.command.output();
        let output = output.with_context(|| format!("cannot run `kraft-bridge {name}`"))?;
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        // The command's next step is for an operator who runs it by hand.
        let text: String = text
            .split_inclusive('\n')
            .filter(|line| !line.starts_with("  next:"))
            .collect();
        ensure!(
            output.status.success(),
            "`kraft-bridge {name}` failed ({}):\n{text}",
            output.status
        );
        Ok(text)
    }
}
