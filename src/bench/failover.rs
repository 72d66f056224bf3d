//! Failover time of a quorum of three processes when its leader is killed.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_protocol::{Epoch, NodeId};

use super::nodes::{FormattedQuorum, format};
use super::report::Percentiles;
use crate::admin::{QuorumUri, describe_quorum};

/// Interval between polls for a new leader.
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// Maximum time to wait for a leader, or for the followers to catch up.
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn measure(dir: &Path, kills: u32) -> anyhow::Result<Option<Percentiles>> {
    if kills == 0 {
        return Ok(None);
    }
    let formatted = format(dir, 3)?;
    let mut processes = Processes::start(&formatted)?;
    let mut latencies = Vec::new();
    let (mut leader, mut epoch) = processes.leader_after(Epoch(0))?;
    for _ in 0..kills {
        processes.wait_until_all_follow(leader)?;
        let clock = Clock::start();
        processes.kill(leader)?;
        let next = processes.leader_after(epoch)?;
        latencies.push(clock.elapsed());
        processes.restart(leader)?;
        (leader, epoch) = next;
    }
    Ok(Some(Percentiles::from_samples(latencies)))
}

/// Nodes 1, 2 and 3, each a `kraft-bridge serve` process.
struct Processes<'a> {
    formatted: &'a FormattedQuorum,
    running: Vec<Option<Child>>,
}

impl Processes<'_> {
    fn start(formatted: &FormattedQuorum) -> anyhow::Result<Processes<'_>> {
        let running = formatted.configs.iter().map(|config| serve(config).map(Some));
        Ok(Processes {
            formatted,
            running: running.collect::<anyhow::Result<_>>()?,
        })
    }

    fn index(leader: NodeId) -> usize {
        usize::try_from(leader.0 - 1).expect("node ids start at 1")
    }

    fn kill(&mut self, node: NodeId) -> anyhow::Result<()> {
        let mut child = self.running[Self::index(node)]
            .take()
            .context("the node is not running")?;
        child.kill()?;
        child.wait()?;
        Ok(())
    }

    fn restart(&mut self, node: NodeId) -> anyhow::Result<()> {
        let index = Self::index(node);
        self.running[index] = Some(serve(&self.formatted.configs[index])?);
        Ok(())
    }

    /// Returns the URI of the running nodes.
    fn uri(&self) -> anyhow::Result<QuorumUri> {
        let running = self
            .running
            .iter()
            .zip(&self.formatted.ports)
            .filter(|(child, _)| child.is_some());
        let addresses: Vec<String> = running.map(|(_, port)| format!("127.0.0.1:{port}")).collect();
        Ok(format!("kafka://{}", addresses.join(",")).parse()?)
    }

    /// Waits until a leader in a later epoch has committed its first record.
    fn leader_after(&self, epoch: Epoch) -> anyhow::Result<(NodeId, Epoch)> {
        let uri = self.uri()?;
        let clock = Clock::start();
        loop {
            let config = ClientConfig {
                api_timeout: POLL_INTERVAL,
                ..ClientConfig::default()
            };
            if let Ok(status) = describe_quorum(&uri, &config)
                && status.leader_epoch > epoch
                && status.high_watermark.is_some()
            {
                return Ok((status.leader_id, status.leader_epoch));
            }
            ensure!(
                clock.elapsed() < WAIT_TIMEOUT,
                "no leader was elected in {uri} within {WAIT_TIMEOUT:?}"
            );
            pause(POLL_INTERVAL);
        }
    }

    /// Waits until all followers have caught up, so that a restart does not distort the next failover.
    fn wait_until_all_follow(&self, leader: NodeId) -> anyhow::Result<()> {
        let uri = self.uri()?;
        let clock = Clock::start();
        loop {
            let status = describe_quorum(&uri, &ClientConfig::default())?;
            if status.leader_id == leader && status.max_follower_lag == Some(0) {
                return Ok(());
            }
            ensure!(
                clock.elapsed() < WAIT_TIMEOUT,
                "a follower in {uri} did not catch up"
            );
            pause(POLL_INTERVAL);
        }
    }
}

impl Drop for Processes<'_> {
    fn drop(&mut self) {
        for mut child in self.running.drain(..).flatten() {
            // The process may have exited already.
            drop(child.kill());
            drop(child.wait());
        }
    }
}

fn serve(config: &Path) -> anyhow::Result<Child> {
    let program = std::env::current_exe()?;
    let mut command = Command::new(&program);
    command
        .args(["serve", "--config"])
        .arg(config)
        .stdin(Stdio::null());
    command
        .spawn()
        .with_context(|| format!("cannot start {}", program.display()))
}
