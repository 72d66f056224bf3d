//! Runs kcat, a librdkafka client that shares no code with Kafka's Java client.

use std::collections::BTreeSet;
use std::io::Write;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};

use crate::brokers::Brokers;
use crate::clock::{now, pause};
use crate::load::numbers;
use crate::process::spawn_error;
use crate::properties::Properties;

/// Interval between records.
const RECORD_INTERVAL: Duration = Duration::from_millis(10);

/// Produces the numbers 0, 1, … with `acks=all` for `duration`. Returns the number of records.
///
/// # Errors
///
/// Fails if kcat is missing or a record is not acknowledged.
pub fn produce(brokers: &Brokers, topic: &str, duration: Duration) -> anyhow::Result<u64> {
    let arguments = ["-P", "-X", "acks=all", "-X", "enable.idempotence=true"];
    let mut command = command(brokers, topic, &arguments)?;
    command.stdin(Stdio::piped()).stderr(Stdio::piped());
    let mut client = command.spawn().with_context(|| spawn_error(&command))?;
    let mut records = client.stdin.take().context("kcat has no stdin")?;
    let (start, mut count) = (now(), 0);
    while start.elapsed() < duration {
        writeln!(records, "{count}")?;
        count += 1;
        pause(RECORD_INTERVAL);
    }
    // kcat exits after the last acknowledgement.
    drop(records);
    let output = client.wait_with_output()?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "kcat: {}: {stderr}", output.status);
    Ok(count)
}

/// Consumes a topic and returns its numeric record values.
///
/// # Errors
///
/// Fails if kcat is missing or cannot read the topic.
pub fn consume(brokers: &Brokers, topic: &str) -> anyhow::Result<BTreeSet<u64>> {
    let mut command = command(brokers, topic, &["-C", "-o", "beginning", "-e"])?;
    let output = command.output().with_context(|| spawn_error(&command))?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "kcat: {}: {stderr}", output.status);
    Ok(numbers(&String::from_utf8_lossy(&output.stdout)))
}

/// Builds a kcat command that survives broker failures. Uses TLS, because librdkafka before 2.6.1 cannot
/// authenticate to Kafka 4 with SCRAM. Certificates are not verified, since they differ between brokers.
fn command(brokers: &Brokers, topic: &str, arguments: &[&str]) -> anyhow::Result<Command> {
    let addresses = brokers.members.iter();
    let addresses: Vec<_> = addresses
        .map(|broker| format!("127.0.0.1:{}", broker.secure_port))
        .collect();
    let config = brokers.dir.join("kcat.properties");
    Properties::new()
        .with("bootstrap.servers", addresses.join(","))
        .with("security.protocol", "SSL")
        .with("enable.ssl.certificate.verification", false)
        .write(&config)?;
    let mut command = Command::new("kcat");
    command
        .arg("-F")
        .arg(config)
        .args(["-E", "-t", topic])
        .args(arguments);
    Ok(command)
}
