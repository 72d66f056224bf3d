//! Records, transactions and metadata changes from one JVM: `java/Traffic.java`.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::ensure;

use super::{Busy, Clients, HookedCluster};
use crate::process::{Process, tail};
use crate::tools::{Call, Tool, Tools, WITNESS};

/// The lines for the acknowledgements of the three clients that write.
const ACKNOWLEDGEMENTS: [&str; 3] = ["ok send", "ok transaction", "ok change"];
/// Longer than the clients' own timeouts, whose messages name the cause.
const TIMEOUT: Duration = Duration::from_mins(5);

/// An `acks=all` producer, a transactional producer and a consumer group on the topic `events`, and an admin client
/// that changes topics, configs and ACLs. Unlike [`Load`](crate::Load), it tolerates no failed send.
#[derive(Debug)]
pub struct Traffic {
    process: Process,
    /// [`Busy::LIGHT`].
    background: Process,
    stop_file: PathBuf,
}

impl Clients {
    /// Returns the command that runs the clients of [`Traffic`], and the file whose creation stops them.
    ///
    /// # Errors
    ///
    /// Fails if Kafka's clients cannot be installed.
    pub fn traffic(&self, name: &str) -> anyhow::Result<(Command, PathBuf)> {
        let (client, stop_file) = (self.file("broker"), self.dir.join(format!("{name}.stop")));
        let arguments = format!("{} events {name} {}", client.display(), stop_file.display());
        Ok((
            Tools::new(WITNESS)?.command(&Call::new(Tool::Traffic, &arguments)),
            stop_file,
        ))
    }
}

impl Traffic {
    /// Starts the clients as a super user on the TLS listener, with output in `NAME.out`, and waits for their
    /// progress. Each run on a cluster needs its own name.
    ///
    /// # Errors
    ///
    /// Fails if the JVM cannot be started, or as [`Traffic::wait_for_progress`] does.
    pub fn start(cluster: &HookedCluster, name: &str) -> anyhow::Result<Traffic> {
        let background = Busy::start_light(&cluster.clients)?;
        let (command, stop_file) = cluster.clients.traffic(name)?;
        let process = Process::start(name, command, &stop_file.with_extension("out"))?;
        let mut traffic = Traffic {
            process,
            background,
            stop_file,
        };
        traffic.wait_for_progress()?;
        Ok(traffic)
    }

    /// Waits until one more send, transaction and metadata change are acknowledged.
    ///
    /// # Errors
    ///
    /// Fails if a send or a transaction has failed, or after five minutes.
    pub fn wait_for_progress(&mut self) -> anyhow::Result<()> {
        let before = counts(&self.process.output()?);
        self.process.wait_until(TIMEOUT, |output| {
            Ok(counts(output)
                .into_iter()
                .zip(before)
                .all(|(now, before)| now > before))
        })
    }

    /// Waits for progress, stops the clients, and returns a summary of their work.
    ///
    /// # Errors
    ///
    /// Fails if a send or a transaction has failed, if anything acknowledged is lost, or if a record is duplicated
    /// or visible after an abort.
    pub fn finish(mut self) -> anyhow::Result<String> {
        self.wait_for_progress()?;
        self.background.ensure_running()?;
        fs::write(&self.stop_file, "")?;
        let status = self.process.wait_for_exit(TIMEOUT)?;
        let output = self.process.output()?;
        ensure!(
            status.success(),
            "the clients exited with {status}:\n{}",
            tail(&output)
        );
        let [sends, transactions, changes] = counts(&output);
        let failed = output.matches("uncertain ").count();
        Ok(format!(
            "sends per partition: {sends}; commits: {transactions}; metadata changes: {changes}; \
             failed admin requests: {failed}"
        ))
    }
}

fn counts(output: &str) -> [usize; 3] {
    ACKNOWLEDGEMENTS.map(|line| output.matches(line).count())
}
