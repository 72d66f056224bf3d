//! A broker or a controller of any release, in ZooKeeper or KRaft mode.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::install::{Product, java_8, libs};
use crate::jvm;
use crate::process::{Process, java};
use crate::tools::source;

/// Version prefixes of the brokers that do not run on a current JVM.
const NEED_JAVA_8: [&str; 4] = ["0.8.", "0.9.", "0.10.", "2.1."];

/// Logged by a node that has started, with the class `KafkaServer` in ZooKeeper mode or `KafkaRaftServer`.
pub(crate) const STARTED: &str = "started (kafka.server.Kafka";

/// A running `kafka.Kafka`; killed when dropped.
#[derive(Debug)]
pub struct Kafka {
    process: Process,
}

impl Kafka {
    /// Starts a node with this configuration file, without waiting for it.
    ///
    /// Output goes to a `.out` file next to the configuration file, which is replaced on every start.
    ///
    /// # Errors
    ///
    /// Fails if the jars or Java are missing.
    pub fn spawn(version: &str, config: &Path, jvm_arguments: &[String]) -> anyhow::Result<Kafka> {
        let name = format!("Kafka {version} with {}", config.display());
        Kafka::spawn_command(&name, command(version, config, jvm_arguments)?, config)
    }

    /// Like [`Kafka::spawn`], but runs an arbitrary command in place of Kafka.
    ///
    /// # Errors
    ///
    /// Fails if the program is missing.
    pub fn spawn_command(name: &str, command: Command, config: &Path) -> anyhow::Result<Kafka> {
        let output = config.with_extension("out");
        if output.exists() {
            std::fs::remove_file(&output)?;
        }
        Ok(Kafka {
            process: Process::start(name, command, &output)?,
        })
    }

    /// Waits until the node has logged `text`.
    ///
    /// # Errors
    ///
    /// Fails if the node exits first, or after two minutes.
    pub fn wait_until_logged(&mut self, text: &str) -> anyhow::Result<()> {
        let timeout = Duration::from_secs(120);
        self.process
            .wait_until(timeout, |output| Ok(output.contains(text)))
    }

    /// Waits until the node logs that it has started.
    ///
    /// # Errors
    ///
    /// Fails if the node exits first, or after two minutes.
    pub fn wait_until_ready(&mut self) -> anyhow::Result<()> {
        self.wait_until_logged(STARTED)
    }

    /// Returns the node's log output so far.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read.
    pub fn output(&self) -> anyhow::Result<String> {
        self.process.output()
    }

    /// Suspends the node with SIGSTOP until [`Kafka::resume`].
    ///
    /// # Errors
    ///
    /// Fails if the signal cannot be sent.
    pub fn pause(&mut self) -> anyhow::Result<()> {
        self.process.signal("STOP")
    }

    /// Resumes the node with SIGCONT.
    ///
    /// # Errors
    ///
    /// Fails if the signal cannot be sent.
    pub fn resume(&mut self) -> anyhow::Result<()> {
        self.process.signal("CONT")
    }

    /// Shuts the node down gracefully.
    ///
    /// # Errors
    ///
    /// Fails if the node does not exit.
    pub fn stop(self) -> anyhow::Result<()> {
        self.process.stop().map(|_| ())
    }

    /// Kills the node.
    ///
    /// # Errors
    ///
    /// Fails if waiting for the process fails.
    pub fn kill(self) -> anyhow::Result<()> {
        self.process.kill()
    }
}

/// Returns the command that runs a node with this configuration file.
///
/// # Errors
///
/// Fails if the jars are missing.
pub fn command(version: &str, config: &Path, jvm_arguments: &[String]) -> anyhow::Result<Command> {
    let arguments = jvm::arguments(version)?.into_iter();
    command_with(
        version,
        config,
        arguments.chain(jvm_arguments.iter().cloned()).collect(),
    )
}

/// Like [`command`], but with only the given JVM arguments.
pub(crate) fn command_with(
    version: &str,
    config: &Path,
    mut arguments: Vec<String>,
) -> anyhow::Result<Command> {
    let libs = libs(Product::Kafka, version)?;
    arguments.push(format!(
        "-Dlog4j.configuration=file:{}",
        source("server-log4j.properties").display()
    ));
    arguments.extend([
        "-cp".to_owned(),
        format!("{}/*", libs.display()),
        "kafka.Kafka".to_owned(),
        config.display().to_string(),
    ]);
    if !NEED_JAVA_8.iter().any(|release| version.starts_with(release)) {
        return Ok(java(&arguments));
    }
    let mut command = Command::new(java_8()?);
    command.args(arguments);
    Ok(command)
}

/// Starts nodes in parallel and waits until all are ready.
///
/// # Errors
///
/// Fails if a node does not start.
pub fn start_all<'a>(
    version: &str,
    configs: impl IntoIterator<Item = &'a Path>,
    jvm_arguments: &[String],
) -> anyhow::Result<Vec<Kafka>> {
    let mut nodes = configs
        .into_iter()
        .map(|config| Kafka::spawn(version, config, jvm_arguments))
        .collect::<anyhow::Result<Vec<_>>>()?;
    nodes.iter_mut().try_for_each(Kafka::wait_until_ready)?;
    Ok(nodes)
}

/// Sends SIGTERM to all nodes at once and waits for them to exit.
///
/// # Errors
///
/// Fails if a node does not exit.
pub fn stop_all(mut nodes: Vec<Kafka>) -> anyhow::Result<()> {
    for node in &mut nodes {
        node.process.signal("TERM")?;
    }
    nodes.into_iter().try_for_each(Kafka::stop)
}
