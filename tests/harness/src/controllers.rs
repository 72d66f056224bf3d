//! Local controllers: configuration files, formatting and processes.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};

use crate::{Process, Properties, QuorumConfig, Voters, kafka};

/// Node id of the first controller. Ids are consecutive and do not overlap with broker ids.
pub const FIRST_ID: i32 = 3000;

/// Writes a configuration file with the extra `settings` for each port and formats each log directory.
pub fn format(
    kraft_bridge: &str,
    dir: &Path,
    ports: &[u16],
    cluster_id: &str,
    release: &str,
    settings: &Properties,
) -> anyhow::Result<Vec<PathBuf>> {
    let voters = (FIRST_ID..).zip(ports.iter().copied());
    let quorum = QuorumConfig::new(Voters::Static, "127.0.0.1", voters.clone());
    let configs = voters.map(|(id, _)| {
        let config = dir.join(format!("{id}.properties"));
        quorum
            .controller(id, &dir.join(format!("node-{id}")))
            .with("broker.session.timeout.ms", 600_000)
            .and(settings.clone())
            .write(&config)?;
        let mut format = Command::new(kraft_bridge);
        format.args(["format", "--cluster-id", cluster_id, "--release-version", release]);
        let formatted = format.arg("--config").arg(&config).output()?;
        let stderr = String::from_utf8_lossy(&formatted.stderr);
        ensure!(formatted.status.success(), "{stderr}");
        Ok(config)
    });
    configs.collect()
}

/// A controller implementation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    /// The kraft-bridge binary at this path.
    KraftBridge(&'static str),
    /// Apache Kafka of this version.
    Kafka(&'static str),
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Program::KraftBridge(_) => f.write_str("kraft-bridge"),
            Program::Kafka(version) => write!(f, "Kafka {version}"),
        }
    }
}

impl Program {
    /// Returns the command that runs a controller with this configuration file.
    pub fn command(self, config: &Path) -> anyhow::Result<Command> {
        match self {
            Program::KraftBridge(kraft_bridge) => {
                let mut command = Command::new(kraft_bridge);
                command.arg("serve").arg("--config").arg(config);
                Ok(command)
            }
            Program::Kafka(version) => kafka::command(version, config, &production_jvm_options()),
        }
    }
}

/// Returns Kafka's default JVM options with a heap for 1M partitions. The tests' options favor startup time.
fn production_jvm_options() -> Vec<String> {
    let arguments = [
        "-Xmx6g",
        "-XX:-UseSerialGC",
        "-XX:+UseG1GC",
        "-XX:MaxGCPauseMillis=20",
        "-XX:InitiatingHeapOccupancyPercent=35",
        "-XX:TieredStopAtLevel=4",
    ];
    arguments.map(str::to_owned).to_vec()
}

/// Returns a field of `/proc/PID/status` in bytes: `VmRSS` is resident memory, `VmHWM` its peak.
pub fn memory(process: &Process, name: &str) -> anyhow::Result<u64> {
    let status = std::fs::read_to_string(format!("/proc/{}/status", process.id()))?;
    let line = status.lines().find(|line| line.starts_with(name));
    let kibibytes = line.and_then(|line| line.split_whitespace().nth(1));
    Ok(kibibytes
        .with_context(|| format!("no {name} in the process status"))?
        .parse::<u64>()?
        * 1024)
}
