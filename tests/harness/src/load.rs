//! Produces and consumes records during a test, and checks afterwards that none were lost.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;

use crate::brokers::Brokers;
use crate::process::{Process, tail};
use crate::tools::{Call, Tool, Tools, WITNESS};

/// Time allowed for the consumer to catch up with the last record.
const LAG_MAX: Duration = Duration::from_secs(120);

const ACKS_ALL: i8 = -1;

/// The producer's event for an acknowledged record.
const ACKNOWLEDGED: &str = "producer_send_success";

/// Kafka's `VerifiableProducer` at 100 records per second with `acks=all`, and a single-member consumer group
/// that reads them.
#[derive(Debug)]
pub struct Load {
    producer: Process,
    consumer: Process,
    /// Further clients, which must run as long as these.
    background: Option<Process>,
    tools: Tools,
    /// Broker addresses.
    bootstrap_servers: String,
    /// Client properties file.
    client: PathBuf,
    topic: String,
}

/// Outcome of a load run. Records are identified by their numeric values.
#[derive(Debug)]
pub struct LoadResult {
    /// Records that were acknowledged to the producer.
    pub acknowledged: BTreeSet<u64>,
    /// Acknowledged records that can no longer be read.
    pub lost: BTreeSet<u64>,
    /// Acknowledged records that the concurrent consumer never received.
    pub missed: BTreeSet<u64>,
    /// Longest gap between two acknowledgements.
    pub longest_pause: Duration,
}

impl LoadResult {
    /// Asserts that every acknowledged record was consumed and can still be read.
    ///
    /// # Panics
    ///
    /// If a record is missing.
    pub fn assert_no_loss(&self) {
        assert!(
            self.lost.is_empty() && self.missed.is_empty(),
            "acknowledged records were lost: {:?}; missed by the concurrent consumer: {:?}",
            self.lost,
            self.missed
        );
    }
}

impl Load {
    /// Starts the producer and the consumer, with output in `producer.out` and `consumer.out` in `dir`.
    ///
    /// # Errors
    ///
    /// Fails if either cannot be started.
    pub fn start(bootstrap_servers: &str, client: &Path, topic: &str, dir: &Path) -> anyhow::Result<Load> {
        Load::start_with(
            Tools::new(WITNESS)?,
            bootstrap_servers,
            client,
            topic,
            dir,
            ACKS_ALL,
        )
    }

    /// Like [`Load::start`], but with `acks=1`, so that a record can be acknowledged before any follower has it.
    ///
    /// # Errors
    ///
    /// See [`Load::start`].
    pub fn start_with_acks_1(
        bootstrap_servers: &str,
        client: &Path,
        topic: &str,
        dir: &Path,
    ) -> anyhow::Result<Load> {
        Load::start_with(Tools::new(WITNESS)?, bootstrap_servers, client, topic, dir, 1)
    }

    /// Like [`Load::start`], but as a user of these brokers.
    ///
    /// # Errors
    ///
    /// See [`Load::start`].
    pub fn start_as(user: &str, brokers: &Brokers, topic: &str) -> anyhow::Result<Load> {
        let (tools, client) = (brokers.tools_of(WITNESS)?, brokers.client_file(user));
        Load::start_with(
            tools,
            &brokers.bootstrap_servers(),
            &client,
            topic,
            &brokers.dir,
            ACKS_ALL,
        )
    }

    fn start_with(
        tools: Tools,
        bootstrap_servers: &str,
        client: &Path,
        topic: &str,
        dir: &Path,
        acks: i8,
    ) -> anyhow::Result<Load> {
        let connection = format!("--bootstrap-server {bootstrap_servers} --topic {topic}");
        let start = |name: &str, tool, arguments: String| {
            let command = tools.command(&Call::new(tool, &format!("{connection} {arguments}")));
            Process::start(name, command, &dir.join(name).with_extension("out"))
        };
        let client_file = client.display();
        let consume = format!("--group {topic} --from-beginning --consumer.config {client_file}");
        let produce = format!("--acks {acks} --throughput 100 --producer.config {client_file}");
        Ok(Load {
            consumer: start("consumer", Tool::ConsoleConsumer, consume)?,
            producer: start("producer", Tool::VerifiableProducer, produce)?,
            background: None,
            tools,
            bootstrap_servers: bootstrap_servers.to_owned(),
            client: client.to_owned(),
            topic: topic.to_owned(),
        })
    }

    pub(crate) fn with_background(mut self, process: Process) -> Load {
        self.background = Some(process);
        self
    }

    /// Waits until one more record is acknowledged.
    ///
    /// # Errors
    ///
    /// Fails if the producer exits, or after two minutes.
    pub fn wait_for_acknowledgement(&mut self) -> anyhow::Result<()> {
        let count = |printed: &str| printed.matches(ACKNOWLEDGED).count();
        let before = count(&self.producer.output()?);
        self.producer
            .wait_until(LAG_MAX, |printed| Ok(count(printed) > before))
    }

    /// Returns the longest gap between two acknowledgements so far.
    ///
    /// # Errors
    ///
    /// Fails if the producer's output cannot be read.
    fn longest_pause(&self) -> anyhow::Result<Duration> {
        let acknowledgements = acknowledgements(&self.producer.output()?);
        let times: Vec<u64> = acknowledgements.into_keys().collect();
        let pauses = times.windows(2).map(|pair| pair[1] - pair[0]);
        Ok(Duration::from_millis(pauses.max().unwrap_or(0)))
    }

    /// Stops the producer, lets the consumer catch up, stops it, and reads the whole topic.
    ///
    /// # Errors
    ///
    /// Fails if a Kafka tool cannot be run or has exited early, or if no record can be read.
    pub fn finish(mut self) -> anyhow::Result<LoadResult> {
        let longest_pause = self.longest_pause()?;
        let printed = self.producer.output()?;
        if let Some(mut background) = self.background.take() {
            background.ensure_running()?;
        }
        self.producer.stop()?;
        let acknowledged: BTreeSet<u64> = acknowledgements(&printed).into_values().flatten().collect();
        let mut missed = acknowledged.clone();
        // A timeout is reported through `missed`; only a consumer that exited is an error.
        let waited = self.consumer.wait_until(LAG_MAX, |printed| {
            missed = acknowledged.difference(&numbers(printed)).copied().collect();
            Ok(missed.is_empty())
        });
        if !self.consumer.is_running()? {
            waited.context("the consumer exited unexpectedly")?;
        }
        self.consumer.stop()?;
        let arguments = format!(
            "--bootstrap-server {} --topic {} --from-beginning --timeout-ms 20000 --consumer.config {}",
            self.bootstrap_servers,
            self.topic,
            self.client.display()
        );
        let consumer = Call::new(Tool::ConsoleConsumer, &arguments);
        let output = self.tools.command(&consumer).output()?;
        let readable = numbers(&String::from_utf8_lossy(&output.stdout));
        anyhow::ensure!(
            !readable.is_empty(),
            "the final read of {} returned no records: {}",
            self.topic,
            tail(&String::from_utf8_lossy(&output.stderr))
        );
        Ok(LoadResult {
            lost: acknowledged.difference(&readable).copied().collect(),
            acknowledged,
            missed,
            longest_pause,
        })
    }
}

/// Parses the record values in a consumer's output.
pub(crate) fn numbers(output: &str) -> BTreeSet<u64> {
    output
        .lines()
        .filter_map(|line| line.trim().parse().ok())
        .collect()
}

/// Parses the acknowledged values, keyed by timestamp in milliseconds.
fn acknowledgements(output: &str) -> BTreeMap<u64, Vec<u64>> {
    let mut acknowledgements = BTreeMap::<u64, Vec<u64>>::new();
    let sent = output.lines().filter(|line| line.contains(ACKNOWLEDGED));
    for line in sent {
        let parsed = serde_json::from_str(line)
            .ok()
            .and_then(|line: serde_json::Value| {
                let value = line["value"].as_str()?.parse().ok()?;
                Some((line["timestamp"].as_u64()?, value))
            });
        if let Some((time, value)) = parsed {
            acknowledgements.entry(time).or_default().push(value);
        }
    }
    acknowledgements
}
