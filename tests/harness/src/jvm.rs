//! JVM options for fast startup. A test run starts many JVMs, which share two cores.

use std::fs::File;
use std::path::Path;

use anyhow::Context;

use crate::install::{Product, libs};
use crate::kafka::{STARTED, command_with, spawn};
use crate::process::free_port;
use crate::{Properties, QuorumConfig};

/// Options for fast startup and low memory use.
pub(crate) const FAST_STARTUP: [&str; 3] = ["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];

/// Returns the arguments for a JVM whose class path starts with this Kafka version's jars.
///
/// Kafka 3 and 4 use a class data sharing archive (JEP 350), which halves the startup work. The archive is
/// created on first use, next to the cached jars.
///
/// # Errors
///
/// Fails if the jars are missing or the archive cannot be created.
pub(crate) fn arguments(version: &str) -> anyhow::Result<Vec<String>> {
    let mut arguments = FAST_STARTUP.map(str::to_owned).to_vec();
    if matches!(version.split('.').next(), Some("3" | "4")) {
        let libs = libs(Product::Kafka, version)?;
        let archive = libs.with_file_name("classes.jsa");
        if !archive.exists() {
            create_archive(version, &archive)?;
        }
        arguments.push(format!("-XX:SharedArchiveFile={}", archive.display()));
        // JVM warnings would pollute the output of tools.
        arguments.push("-Xlog:disable".to_owned());
    }
    Ok(arguments)
}

/// Creates the archive by running a combined node that dumps its loaded classes on exit.
fn create_archive(version: &str, archive: &Path) -> anyhow::Result<()> {
    let cache_dir = archive.parent().context("the archive has no directory")?;
    let lock = File::create(cache_dir.join("classes.lock"))?;
    lock.lock()?;
    if archive.exists() {
        return Ok(());
    }
    let dir = tempfile::tempdir_in(cache_dir)?;
    let (broker, controller) = (free_port()?, free_port()?);
    let logs = dir.path().join("logs");
    std::fs::create_dir(&logs)?;
    Properties::new()
        .with("version", 1)
        .with("cluster.id", "AAAAAAAAAAAAAAAAAAAAAQ")
        .with("node.id", 1)
        .write(&logs.join("meta.properties"))?;
    let config = dir.path().join("node.properties");
    let listeners = format!("PLAINTEXT://127.0.0.1:{broker},CONTROLLER://127.0.0.1:{controller}");
    QuorumConfig::single(1, controller)
        .node("broker,controller", 1)
        .with("listeners", listeners)
        .with("log.dirs", logs.display())
        .write(&config)?;
    let new_archive = dir.path().join("classes.jsa");
    let mut arguments = FAST_STARTUP.map(str::to_owned).to_vec();
    arguments.push(format!("-XX:ArchiveClassesAtExit={}", new_archive.display()));
    let mut node = spawn(command_with(version, &config, arguments)?, &config)?;
    node.wait_until_logged(STARTED)?;
    node.stop()?;
    std::fs::rename(&new_archive, archive)
        .with_context(|| format!("Kafka {version} did not write a class archive"))
}
