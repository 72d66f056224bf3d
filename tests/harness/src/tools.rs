//! Runs Kafka's tools and the Java helpers, with many calls per JVM.
//!
//! [`Tool`] maps each tool to its main class, which differs between releases. The test client
//! `java/Witness.java` uses the 3.9.2 client library, which works with every release from 0.11 to 4.4.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use anyhow::{Context, bail, ensure};

use crate::install::{Product, libs};
use crate::jvm;
use crate::versions::KAFKA_3_9;

/// Release of the client library that the Java helpers use.
pub const WITNESS: &str = KAFKA_3_9;

const NO_JAVA: &str = "cannot start java; run `apt-get install openjdk-17-jdk-headless`";

/// Timeout for a tool that runs in its own JVM.
const ISOLATED_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum attempts for a command that times out.
const ATTEMPTS: u32 = 5;
/// Exit code of `timeout` when the command timed out.
const TIMED_OUT: i32 = 124;
/// Exit code of `timeout` when the command does not exist.
const NOT_FOUND: i32 = 127;

/// A Kafka tool, or a Java helper that uses Kafka's classes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tool {
    /// `kafka-topics`
    Topics,
    /// `kafka-configs`: configs, SCRAM users, quotas
    Configs,
    /// `kafka-acls`
    Acls,
    /// `kafka-consumer-groups`
    Groups,
    /// `kafka-delegation-tokens`
    Tokens,
    /// `kafka-reassign-partitions`
    Reassign,
    /// `kafka-leader-election`
    LeaderElection,
    /// `kafka-verifiable-producer`
    VerifiableProducer,
    /// `kafka-console-consumer`
    ConsoleConsumer,
    /// `kafka-delete-records`, since 3.6
    DeleteRecords,
    /// `kafka-dump-log`
    DumpLog,
    /// `kafka-metadata-shell`
    MetadataShell,
    /// `kafka-metadata-quorum`
    MetadataQuorum,
    /// `kafka-transactions`
    Transactions,
    /// `kafka-cluster`
    Cluster,
    /// `kafka-features`
    Features,
    /// `kafka-storage`
    Storage,
    /// A test client built on Kafka's clients; see `java/Witness.java` for its commands.
    Witness,
    /// Changes and descriptions for which Kafka's tools are too slow or too strict: `java/Workload.java`.
    Workload,
    /// Continuous records, transactions and metadata changes: `java/Traffic.java`.
    Traffic,
    /// Many topics and groups with irregular traffic: `java/Busy.java`.
    Busy,
    /// A ZooKeeper client: `java/Znodes.java`.
    Znodes,
    /// Kafka's authorizers: `java/Decisions.java`.
    Decisions,
    /// The metadata cache of a broker in ZooKeeper mode: `java/CachedMetadata.java`.
    CachedMetadata,
    /// Random changes with Kafka's admin client: `java/Churn.java`.
    Churn,
    /// The exception of each admin client call that a controller handles: `java/AdminCalls.java`.
    AdminCalls,
    /// Kafka's mapping of Kerberos principals to users: `java/ShortNames.java`.
    ShortNames,
}

impl Tool {
    /// Returns the main class in a release. Most moved to another package in 3.x, some in 4.x.
    fn main_class(self, version: &str) -> &'static str {
        let mut numbers = version.split('.').map_while(|number| number.parse::<u32>().ok());
        let [major, minor] = [numbers.next(), numbers.next()].map(Option::unwrap_or_default);
        let moved = |in_major: u32, old, new| if major < in_major { old } else { new };
        match self {
            Tool::Topics => moved(
                3,
                "kafka.admin.TopicCommand",
                "org.apache.kafka.tools.TopicCommand",
            ),
            Tool::Configs if (major, minor) < (4, 4) => "kafka.admin.ConfigCommand",
            Tool::Configs => "org.apache.kafka.tools.ConfigCommand",
            Tool::Acls => moved(4, "kafka.admin.AclCommand", "org.apache.kafka.tools.AclCommand"),
            Tool::Groups => moved(
                3,
                "kafka.admin.ConsumerGroupCommand",
                "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
            ),
            Tool::Tokens => moved(
                3,
                "kafka.admin.DelegationTokenCommand",
                "org.apache.kafka.tools.DelegationTokenCommand",
            ),
            Tool::Reassign => moved(
                3,
                "kafka.admin.ReassignPartitionsCommand",
                "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
            ),
            Tool::VerifiableProducer => "org.apache.kafka.tools.VerifiableProducer",
            Tool::ConsoleConsumer => "org.apache.kafka.tools.consumer.ConsoleConsumer",
            Tool::LeaderElection => "org.apache.kafka.tools.LeaderElectionCommand",
            Tool::DeleteRecords => "org.apache.kafka.tools.DeleteRecordsCommand",
            Tool::DumpLog => moved(
                4,
                "kafka.tools.DumpLogSegments",
                "org.apache.kafka.tools.DumpLogSegments",
            ),
            Tool::MetadataShell => "org.apache.kafka.shell.MetadataShell",
            Tool::MetadataQuorum => "org.apache.kafka.tools.MetadataQuorumCommand",
            Tool::Transactions => "org.apache.kafka.tools.TransactionsCommand",
            Tool::Cluster => moved(3, "kafka.tools.ClusterTool", "org.apache.kafka.tools.ClusterTool"),
            Tool::Features => moved(
                3,
                "kafka.admin.FeatureCommand",
                "org.apache.kafka.tools.FeatureCommand",
            ),
            Tool::Storage => "kafka.tools.StorageTool",
            Tool::Witness => "Witness",
            Tool::Workload => "Workload",
            Tool::Traffic => "Traffic",
            Tool::Busy => "Busy",
            Tool::Znodes => "Znodes",
            Tool::Decisions => "Decisions",
            Tool::CachedMetadata => "CachedMetadata",
            Tool::Churn => "Churn",
            Tool::AdminCalls => "AdminCalls",
            Tool::ShortNames => "ShortNames",
        }
    }
}

/// A tool and its arguments.
#[derive(Clone, Debug)]
pub struct Call {
    tool: Tool,
    arguments: Vec<String>,
}

impl Call {
    /// Creates a call with whitespace-separated arguments.
    pub fn new(tool: Tool, arguments: &str) -> Call {
        let arguments = arguments.split_whitespace().map(str::to_owned).collect();
        Call { tool, arguments }
    }

    /// Appends one argument, which may contain whitespace.
    #[must_use]
    pub fn and(mut self, argument: impl Into<String>) -> Call {
        self.arguments.push(argument.into());
        self
    }
}

/// The tools of one release.
#[derive(Clone, Debug)]
pub struct Tools {
    version: String,
    class_path: String,
    jvm_arguments: Vec<String>,
}

impl Tools {
    /// Returns the tools of a release, compiling the Java helpers if they are not cached.
    ///
    /// # Errors
    ///
    /// Fails if the jars or a JDK are missing.
    pub fn new(version: &str) -> anyhow::Result<Tools> {
        let class_path = format!(
            "{}/*:{}",
            libs(Product::Kafka, version)?.display(),
            witness_classes()?.display()
        );
        Ok(Tools {
            version: version.to_owned(),
            jvm_arguments: jvm::arguments(version)?,
            class_path,
        })
    }

    /// Adds an option for the tools' JVM.
    #[must_use]
    pub fn with_jvm_argument(mut self, argument: String) -> Tools {
        self.jvm_arguments.push(argument);
        self
    }

    /// Runs the calls in order in one JVM and returns the stdout of each.
    ///
    /// # Errors
    ///
    /// Fails if a call fails. The message includes its output.
    pub fn run(&self, calls: &[Call]) -> anyhow::Result<Vec<String>> {
        let mut child = self
            .java("Batch")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .context(NO_JAVA)?;
        let lines: String = calls.iter().map(|call| self.line(call)).collect();
        child
            .stdin
            .take()
            .context("the JVM has no stdin")?
            .write_all(lines.as_bytes())?;
        let output = child.wait_with_output()?;
        let stdout = String::from_utf8_lossy(&output.stdout);
        split(calls, &stdout)
            .with_context(|| format!("standard error:\n{}", String::from_utf8_lossy(&output.stderr)))
    }

    /// Runs one call.
    ///
    /// # Errors
    ///
    /// See [`Tools::run`].
    pub fn call(&self, tool: Tool, arguments: &str) -> anyhow::Result<String> {
        Ok(self.run(&[Call::new(tool, arguments)])?.concat())
    }

    /// Runs one call in its own JVM, for tools whose threads exit the process. See [`output_with_timeout`].
    ///
    /// # Errors
    ///
    /// See [`Tools::run`].
    pub fn run_isolated(&self, call: &Call) -> anyhow::Result<String> {
        let output = output_with_timeout(&self.command(call), ISOLATED_TIMEOUT)?;
        let stdout = String::from_utf8_lossy(&output.stdout);
        ensure!(
            output.status.success(),
            "{call:?} exited with {}:\n{stdout}{}",
            output.status,
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(stdout.into_owned())
    }

    /// Returns the command that runs one call in its own JVM.
    pub fn command(&self, call: &Call) -> Command {
        let mut command = self.java(call.tool.main_class(&self.version));
        command.args(&call.arguments);
        command
    }

    fn java(&self, main_class: &str) -> Command {
        let logging = source("tools-log4j.properties");
        let mut command = Command::new("java");
        command
            .arg("-Dzookeeper.sasl.client=false")
            .args(&self.jvm_arguments)
            .arg(format!("-Dlog4j.configuration=file:{}", logging.display()))
            .args(["-cp", &self.class_path, main_class]);
        command
    }

    fn line(&self, call: &Call) -> String {
        let main_class = call.tool.main_class(&self.version);
        format!("{main_class}\t{}\n", call.arguments.join("\t"))
    }
}

/// Runs a Java command and returns its output. A command that times out is killed and retried a few times.
///
/// Kafka's metadata shell needs this: up to 4.0 it occasionally hangs (KAFKA-15371).
///
/// # Errors
///
/// Fails if the command cannot be run or every attempt times out.
pub fn output_with_timeout(command: &Command, limit: Duration) -> anyhow::Result<Output> {
    for _ in 0..ATTEMPTS {
        let output = Command::new("timeout")
            .arg(limit.as_secs().to_string())
            .arg(command.get_program())
            .args(command.get_args())
            .output()
            .context("cannot start timeout; run `apt-get install coreutils`")?;
        match output.status.code() {
            Some(TIMED_OUT) => {}
            Some(NOT_FOUND) => bail!(NO_JAVA),
            _ => return Ok(output),
        }
    }
    bail!("{command:?} timed out after {limit:?} in each of {ATTEMPTS} attempts")
}

/// Splits the output by call. Each call's output ends with a line of U+0001 and its exit status.
fn split(calls: &[Call], stdout: &str) -> anyhow::Result<Vec<String>> {
    let mut outputs = Vec::new();
    let mut output = String::new();
    for line in stdout.lines() {
        match line.strip_prefix('\u{1}') {
            // The marker starts on a new line, whether or not the tool's output ended with one.
            Some("0") => outputs.push(std::mem::take(&mut output).trim_end_matches('\n').to_owned() + "\n"),
            Some(status) => bail!("{:?} exited with {status}:\n{output}", calls.get(outputs.len())),
            None => output += &format!("{line}\n"),
        }
    }
    ensure!(
        outputs.len() == calls.len(),
        "{:?} did not return:\n{output}",
        calls.get(outputs.len())
    );
    Ok(outputs)
}

/// Returns the path of a file in `java/`.
pub(crate) fn source(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("java").join(name)
}

/// Returns the directory of the compiled Java helpers, cached next to the jars.
fn witness_classes() -> anyhow::Result<PathBuf> {
    let libs = libs(Product::Kafka, WITNESS)?;
    let cache = libs.ancestors().nth(2).context("the cache has no directory")?;
    let sources = [
        "Acknowledged.java",
        "AdminCalls.java",
        "Batch.java",
        "Busy.java",
        "CachedMetadata.java",
        "Churn.java",
        "Decisions.java",
        "ShortNames.java",
        "Traffic.java",
        "Witness.java",
        "Workload.java",
        "Znodes.java",
    ]
    .map(source);
    let mut hasher = DefaultHasher::new();
    for source in &sources {
        std::fs::read(source)?.hash(&mut hasher);
    }
    let classes = cache.join(format!("witness-{:016x}", hasher.finish()));
    if !classes.exists() {
        let staging = tempfile::tempdir_in(cache)?;
        let status = Command::new("javac")
            .args([
                "-encoding",
                "UTF-8",
                "-cp",
                &format!("{}/*", libs.display()),
                "-d",
            ])
            .arg(staging.path())
            .args(&sources)
            .status()
            .context("cannot start javac; run `apt-get install openjdk-17-jdk-headless`")?;
        ensure!(status.success(), "the Java helpers do not compile");
        // A concurrent test may have won the race with identical classes.
        if let Err(error) = std::fs::rename(staging.keep(), &classes) {
            ensure!(classes.exists(), "{}: {error}", classes.display());
        }
    }
    Ok(classes)
}

#[cfg(test)]
mod tests {
    use std::process::Command;
    use std::time::Duration;

    use super::output_with_timeout;

    #[test]
    fn timed_out_command_is_retried() {
        let dir = tempfile::tempdir().unwrap();
        let marker = dir.path().join("once");
        let script = format!(
            "[ -e {0} ] || {{ touch {0}; exec sleep 1000; }}; echo done",
            marker.display()
        );
        let mut command = Command::new("sh");
        command.args(["-c", &script]);
        let output = output_with_timeout(&command, Duration::from_secs(1)).unwrap();
        assert_eq!(output.stdout, b"done\n");
    }
}
