//! Three controllers that migrate a cluster.

use std::path::Path;
use std::time::Duration;

use kraft_bridge_harness::{Process, Properties, free_port, wait_for};
use kraft_bridge_migration::online::driver::event;

use crate::shared::controllers::{Program, format, memory, wait_until_listening};

/// Of the made-up cluster.
pub(crate) const CLUSTER_ID: &str = "bWFkZS11cC1jbHVzdGVyLQ";
const COUNT: usize = 3;
/// Longest time that a comparison takes.
const COMPARED: Duration = Duration::from_mins(10);
/// What the one that leads logs once the copy is made: ours and Kafka's, each with what stands before the milliseconds.
const COPIED: [(&str, &str); 2] = [
    ("the log holds what ZooKeeper does", "took_ms="),
    ("Completed migration of metadata from ZooKeeper", "generated in "),
];

/// Those, with what they log.
pub(crate) struct Controllers {
    pub(crate) ports: Vec<u16>,
    processes: Vec<Process>,
}

impl Controllers {
    pub(crate) fn start(program: Program, dir: &Path, zookeeper: &str) -> anyhow::Result<Controllers> {
        let ports: Vec<u16> = (0..COUNT).map(|_| free_port()).collect::<anyhow::Result<_>>()?;
        let settings = Properties::new()
            .with(
                "listener.security.protocol.map",
                "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            )
            .with("zookeeper.metadata.migration.enable", true)
            .with("zookeeper.connect", zookeeper);
        let configs = format(dir, &ports, CLUSTER_ID, "3.9", &settings)?;
        let processes = configs.iter().map(|config| {
            let mut command = program.command(config)?;
            command.env("RUST_LOG", "info");
            Process::start("a controller", command, &config.with_extension("out"))
        });
        let mut processes: Vec<Process> = processes.collect::<anyhow::Result<_>>()?;
        for (process, port) in processes.iter_mut().zip(&ports) {
            wait_until_listening(process, *port)?;
        }
        Ok(Controllers { ports, processes })
    }

    /// Waits until ours have found both stores equal as a whole.
    pub(crate) fn wait_for_parity(&self) -> anyhow::Result<()> {
        wait_for(COMPARED, || {
            for process in &self.processes {
                let output = process.output().map_err(|error| error.to_string())?;
                if output.contains(event::PARITY_EQUAL) {
                    return Ok(());
                }
            }
            Err("no controller has found both stores equal".to_owned())
        })
    }

    /// The most bytes that any of them has had resident until now.
    pub(crate) fn peak_memory(&self) -> anyhow::Result<u64> {
        let mut processes = self.processes.iter();
        processes.try_fold(0, |most, process| Ok(memory(process, "VmHWM")?.max(most)))
    }

    /// How long the copy took.
    pub(crate) fn copy_took(&self) -> anyhow::Result<Duration> {
        for process in &self.processes {
            let output = process.output()?;
            let mut copied = output.lines().filter_map(|line| {
                let (_, before) = COPIED.iter().find(|(copied, _)| line.contains(copied))?;
                Some(line.split_once(before)?.1)
            });
            if let Some(took) = copied.next() {
                let digits: String = took.chars().take_while(char::is_ascii_digit).collect();
                return Ok(Duration::from_millis(digits.parse()?));
            }
        }
        anyhow::bail!("no controller says how long a copy took")
    }
}
