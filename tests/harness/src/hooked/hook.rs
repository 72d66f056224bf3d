//! Installs and calls the script `hooked/hook`, which starts and stops nodes on this host.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};

use super::HookedOptions;
use crate::clock::{now, pause};
use crate::kafka;
use crate::process::tail;
use crate::versions::{KAFKA_3_9, KAFKA_NEWEST};

const SCRIPT: &str = include_str!("../../hooked/hook");

/// Timeout for a node to start.
const START_TIMEOUT: Duration = Duration::from_secs(180);

/// An installed hook. Its nodes are killed when it is dropped, or when this process dies.
#[derive(Debug)]
pub struct Hook {
    dir: PathBuf,
    /// Runs `hook kill-all` once its stdin is closed. The nodes are not children of this process.
    watchdog: Child,
}

impl Hook {
    /// Writes the hook and a launcher for each program to `dir`. `kafka-old` is the Kafka of `options`.
    pub(super) fn install(
        dir: &Path,
        options: &HookedOptions,
        kraft_bridge: &Path,
        jvm_arguments: &[String],
    ) -> anyhow::Result<Hook> {
        fs::create_dir_all(dir.join("run"))?;
        fs::create_dir_all(dir.join("programs"))?;
        write_script(&dir.join("hook"), SCRIPT)?;
        let exports = options
            .service_variables
            .iter()
            .map(|it| format!("export '{it}'\n"));
        let exports: String = exports.collect();
        let write_launcher = |name: &str, command: String| {
            let script = format!("#!/bin/sh\n{exports}exec {command}\n");
            write_script(&dir.join("programs").join(name), &script)
        };
        let old_arguments = [jvm_arguments, &options.old_jvm_arguments].concat();
        for (name, version, arguments) in [
            ("kafka-old", options.version, old_arguments.as_slice()),
            ("kafka-bridge", KAFKA_3_9, jvm_arguments),
            ("kafka-new", KAFKA_NEWEST, jvm_arguments),
        ] {
            let command = kafka::command(version, Path::new("$1"), arguments)?;
            let words = std::iter::once(command.get_program()).chain(command.get_args());
            let quoted: Vec<String> = words.map(|word| format!("\"{}\"", word.display())).collect();
            let plugins = options
                .class_path
                .as_ref()
                .map_or(String::new(), |path| format!(":{path}"));
            write_launcher(
                name,
                quoted.join(" ").replace("/libs/*", &format!("/libs/*{plugins}")),
            )?;
        }
        let jaas = r#"${KRAFT_BRIDGE_ZOOKEEPER_JAAS:+--zookeeper-jaas "$KRAFT_BRIDGE_ZOOKEEPER_JAAS"}"#;
        let program = kraft_bridge.display();
        write_launcher(
            "kraft-bridge",
            format!(r#"env RUST_LOG=info "{program}" serve --config "$1" {jaas}"#),
        )?;
        let watchdog = Command::new("sh")
            .args(["-c", r#"cat; exec "$0" kill-all"#])
            .arg(dir.join("hook"))
            .stdin(Stdio::piped())
            // Ctrl-C must not reach it.
            .process_group(0)
            .spawn()
            .context("cannot start sh")?;
        Ok(Hook {
            dir: dir.to_owned(),
            watchdog,
        })
    }

    /// Returns the path of the script, for `--hook`.
    pub fn path(&self) -> PathBuf {
        self.dir.join("hook")
    }

    /// Makes each later start copy the node's file to [`Hook::host_file`], as a hook for separate hosts does.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be created.
    pub fn use_host_files(&self) -> anyhow::Result<()> {
        Ok(fs::create_dir(self.dir.join("hosts"))?)
    }

    /// Returns the file that a node runs with after [`Hook::use_host_files`].
    pub fn host_file(&self, id: i32) -> PathBuf {
        self.dir.join(format!("hosts/{id}.properties"))
    }

    /// Makes exactly these verbs fail for a node, without any effect.
    ///
    /// # Errors
    ///
    /// Fails if the list cannot be written.
    pub fn set_failing(&self, id: i32, verbs: &[&str]) -> anyhow::Result<()> {
        Ok(fs::write(
            self.dir.join(format!("run/{id}.failing")),
            verbs.join("\n"),
        )?)
    }

    /// Starts a node without waiting for it. `program` is a value of `KRAFT_BRIDGE_PROGRAM`.
    ///
    /// # Errors
    ///
    /// Fails if the script fails.
    pub fn start(&self, id: i32, program: &str, config: &Path) -> anyhow::Result<()> {
        let mut command = self.command("start", id);
        command.env("KRAFT_BRIDGE_PROGRAM", program);
        run(command.env("KRAFT_BRIDGE_CONFIG", config)).map(drop)
    }

    /// Stops nodes concurrently and waits until they have exited.
    ///
    /// # Errors
    ///
    /// Fails if the script fails.
    pub fn stop(&self, ids: &[i32]) -> anyhow::Result<()> {
        let mut children = Vec::new();
        for &id in ids {
            if let Some(program) = self.program(id)? {
                let mut command = self.command("stop", id);
                children.push(command.env("KRAFT_BRIDGE_PROGRAM", program).spawn()?);
            }
        }
        for mut child in children {
            ensure!(child.wait()?.success(), "cannot stop the nodes {ids:?}");
        }
        Ok(())
    }

    /// Kills a node and waits until it has exited.
    ///
    /// # Errors
    ///
    /// Fails if the script fails.
    pub fn kill(&self, id: i32) -> anyhow::Result<()> {
        run(&mut self.command("kill", id)).map(drop)
    }

    /// Returns the output of a node since its last start.
    ///
    /// # Errors
    ///
    /// Fails if the node has never been started.
    pub fn output(&self, id: i32) -> anyhow::Result<String> {
        Ok(fs::read_to_string(self.dir.join(format!("run/{id}.out")))?)
    }

    /// Returns the program that a node runs, or `None` if it is stopped.
    ///
    /// # Errors
    ///
    /// Fails if the script fails.
    pub fn program(&self, id: i32) -> anyhow::Result<Option<String>> {
        let output = run(&mut self.command("status", id))?;
        Ok(output.lines().next().map(str::to_owned))
    }

    /// Returns each start and stop so far, as `start 1 kafka-new server.properties` or `stop 1 kafka-old`.
    ///
    /// # Errors
    ///
    /// Fails if no node has been started.
    pub fn history(&self) -> anyhow::Result<Vec<String>> {
        let text = fs::read_to_string(self.dir.join("run/history"))?;
        Ok(text.lines().map(str::to_owned).collect())
    }

    /// Returns the sets of these nodes that were stopped with no start in between, in order.
    ///
    /// # Errors
    ///
    /// See [`Hook::history`].
    pub fn rounds(&self, nodes: &[i32]) -> anyhow::Result<Vec<BTreeSet<i32>>> {
        let node = |line: &String| line.split(' ').nth(1)?.parse::<i32>().ok();
        let history = self.history()?;
        let rounds = history.split(|line| line.starts_with("start")).map(|stops| {
            let stopped = stops.iter().filter_map(node);
            stopped.filter(|id| nodes.contains(id)).collect::<BTreeSet<_>>()
        });
        Ok(rounds.filter(|round| !round.is_empty()).collect())
    }

    /// Waits until a Kafka node logs that it has started.
    ///
    /// # Errors
    ///
    /// Fails with the tail of its output if the node exits first, or after three minutes.
    pub fn wait_until_started(&self, id: i32) -> anyhow::Result<()> {
        let deadline = now() + START_TIMEOUT;
        loop {
            let output = self.output(id).unwrap_or_default();
            if output.contains(kafka::STARTED) {
                return Ok(());
            }
            let is_starting = self.program(id)?.is_some() && now() < deadline;
            ensure!(is_starting, "node {id} did not start:\n{}", tail(&output));
            pause(Duration::from_millis(250));
        }
    }

    fn command(&self, action: &str, id: i32) -> Command {
        let mut command = Command::new(self.path());
        command.args([action, &id.to_string()]);
        command
    }
}

impl Drop for Hook {
    fn drop(&mut self) {
        // `wait` closes stdin first. `drop` cannot return an error.
        drop(self.watchdog.wait());
    }
}

fn run(command: &mut Command) -> anyhow::Result<String> {
    let output = command
        .output()
        .with_context(|| format!("cannot run {command:?}"))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {errors}");
    Ok(String::from_utf8(output.stdout)?)
}

/// Writes an executable file.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub fn write_script(path: &Path, text: &str) -> anyhow::Result<()> {
    fs::write(path, text).with_context(|| format!("{}", path.display()))?;
    Ok(fs::set_permissions(path, fs::Permissions::from_mode(0o755))?)
}
