//! Three controllers that migrate a cluster.

use std::path::Path;
use std::time::Duration;

use kraft_bridge_harness::controllers::{Program, format, memory};
use kraft_bridge_harness::{Process, Properties, free_port, wait_for};
use kraft_bridge_migration::online::driver::event;

use crate::KRAFT_BRIDGE;
use crate::ensemble::Ensemble;

const COUNT: usize = 3;
/// Timeout for a parity check.
const PARITY_TIMEOUT: Duration = Duration::from_mins(10);
/// Log message that ends the initial copy, and the prefix of its duration in ms: kraft-bridge, then Kafka.
const COPY_LOG_PATTERNS: [(&str, &str); 2] = [
    ("Copied ZooKeeper metadata into the log", "took_ms="),
    ("Completed migration of metadata from ZooKeeper", "generated in "),
];

/// The controller processes and their ports.
pub(crate) struct Controllers {
    pub(crate) ports: Vec<u16>,
    processes: Vec<Process>,
}

impl Controllers {
    /// Returns a port for each controller.
    pub(crate) fn free_ports() -> anyhow::Result<Vec<u16>> {
        (0..COUNT).map(|_| free_port()).collect()
    }

    pub(crate) fn start(program: Program, dir: &Path, ensemble: &Ensemble) -> anyhow::Result<Controllers> {
        Controllers::start_at(program, Controllers::free_ports()?, dir, ensemble)
    }

    pub(crate) fn start_at(
        program: Program,
        ports: Vec<u16>,
        dir: &Path,
        ensemble: &Ensemble,
    ) -> anyhow::Result<Controllers> {
        let settings = Properties::new()
            .with(
                "listener.security.protocol.map",
                "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            )
            .with("zookeeper.metadata.migration.enable", true)
            .with("zookeeper.connect", ensemble.address());
        let configs = format(KRAFT_BRIDGE, dir, &ports, &ensemble.cluster_id, "3.9", &settings)?;
        let processes = configs.iter().map(|config| {
            let mut command = program.command(config)?;
            command.env("RUST_LOG", "info");
            Process::start("a controller", command, &config.with_extension("out"))
        });
        let mut processes: Vec<Process> = processes.collect::<anyhow::Result<_>>()?;
        for (process, port) in processes.iter_mut().zip(&ports) {
            process.wait_until_listening(*port)?;
        }
        Ok(Controllers { ports, processes })
    }

    /// Waits until a kraft-bridge controller logs a successful full parity check.
    pub(crate) fn wait_for_parity(&self) -> anyhow::Result<()> {
        wait_for(PARITY_TIMEOUT, || {
            for process in &self.processes {
                let output = process.output().map_err(|error| error.to_string())?;
                if output.contains(event::PARITY_EQUAL) {
                    return Ok(());
                }
            }
            Err("no controller has passed a parity check".to_owned())
        })
    }

    /// Returns the peak resident memory of any controller, in bytes.
    pub(crate) fn peak_memory(&self) -> anyhow::Result<u64> {
        let mut processes = self.processes.iter();
        processes.try_fold(0, |peak, process| Ok(memory(process, "VmHWM")?.max(peak)))
    }

    /// Returns the duration of the initial copy, from the logs.
    pub(crate) fn copy_duration(&self) -> anyhow::Result<Duration> {
        for process in &self.processes {
            let output = process.output()?;
            let mut copied = output.lines().filter_map(|line| {
                let (_, prefix) = COPY_LOG_PATTERNS
                    .iter()
                    .find(|(copied, _)| line.contains(copied))?;
                Some(line.split_once(prefix)?.1)
            });
            if let Some(rest) = copied.next() {
                let digits: String = rest.chars().take_while(char::is_ascii_digit).collect();
                return Ok(Duration::from_millis(digits.parse()?));
            }
        }
        anyhow::bail!("no controller logged the duration of the initial copy")
    }
}
