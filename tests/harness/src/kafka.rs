//! A broker or a controller of any release, in ZooKeeper or KRaft mode.

use std::path::Path;
use std::process::Command;

use crate::install::{Product, java_8, libs};
use crate::jvm;
use crate::process::{Process, java};
use crate::tools::source;

/// Version prefixes of the brokers that do not run on a current JVM.
const NEED_JAVA_8: [&str; 4] = ["0.8.", "0.9.", "0.10.", "2.1."];

/// Logged by a node that has started, with the class `KafkaServer` in ZooKeeper mode or `KafkaRaftServer`.
pub const STARTED: &str = "started (kafka.server.Kafka";

/// Starts a node with this configuration file, and waits until it is ready.
///
/// # Errors
///
/// Fails if the node does not start.
pub fn start(version: &str, config: &Path, jvm_arguments: &[String]) -> anyhow::Result<Process> {
    let mut node = spawn(command(version, config, jvm_arguments)?, config)?;
    node.wait_until_logged(STARTED)?;
    Ok(node)
}

/// Runs the command of a node without waiting for it.
///
/// Output goes to a `.out` file next to the configuration file, which is replaced on every start.
///
/// # Errors
///
/// Fails if the program is missing.
pub fn spawn(command: Command, config: &Path) -> anyhow::Result<Process> {
    let output = config.with_extension("out");
    if output.exists() {
        std::fs::remove_file(&output)?;
    }
    Process::start(&format!("the node with {}", config.display()), command, &output)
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
