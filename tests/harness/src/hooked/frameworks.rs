//! Kafka Connect and Kafka Streams with exactly-once semantics: `java/Frameworks.java`.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::ensure;

use super::HookedCluster;
use crate::install::install;
use crate::jvm::FAST_STARTUP;
use crate::process::{Process, free_port, tail};
use crate::tools::{WITNESS, source};

const TIMEOUT: Duration = Duration::from_mins(4);

/// A Connect worker that reads a growing file, and an application that joins and counts its lines.
#[derive(Debug)]
pub struct Frameworks {
    process: Process,
    stop_file: PathBuf,
}

impl Frameworks {
    /// Starts both, and waits for their first result.
    ///
    /// # Errors
    ///
    /// Fails if they cannot be installed, or do not produce a result.
    pub fn start(cluster: &HookedCluster) -> anyhow::Result<Frameworks> {
        let (mut java, stop_file) = (Command::new("java"), cluster.dir.join("frameworks.stop"));
        java.args(FAST_STARTUP).current_dir(&cluster.dir);
        java.arg(format!(
            "-Dlog4j.configuration=file:{}",
            source("tools-log4j.properties").display()
        ));
        java.arg("-cp").arg(install("frameworks", WITNESS)?.join("*"));
        java.args([
            source("Frameworks.java"),
            cluster.clients.file("admin"),
            stop_file.clone(),
        ])
        .arg(free_port()?.to_string());
        let mut process = Process::start("frameworks", java, &stop_file.with_extension("out"))?;
        process.wait_until(TIMEOUT, |output| Ok(output.contains("counted 1\n")))?;
        Ok(Frameworks { process, stop_file })
    }

    /// Ends the file, and returns the number of its lines.
    ///
    /// # Errors
    ///
    /// Fails unless each line was counted exactly once, and joined.
    pub fn finish(mut self) -> anyhow::Result<usize> {
        fs::write(&self.stop_file, "")?;
        let (status, output) = (self.process.wait_for_exit(TIMEOUT)?, self.process.output()?);
        ensure!(
            status.success(),
            "the frameworks exited with {status}:\n{}",
            tail(&output)
        );
        Ok(output.matches("counted ").count())
    }
}
