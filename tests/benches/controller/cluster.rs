//! A quorum of controllers of one implementation, with simulated brokers.

use std::path::PathBuf;

use anyhow::Context;
use kraft_bridge_harness::controllers::{Program, format, memory};
use kraft_bridge_harness::rpc::brokers::{register, registration};
use kraft_bridge_harness::rpc::connection::Connection;
use kraft_bridge_harness::rpc::leader::send_to_leader;
use kraft_bridge_harness::versions::NEWEST_RELEASE;
use kraft_bridge_harness::{Process, Properties, free_port};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, BrokerRegistrationRequest, SupportedFeature};
use kraft_bridge_protocol::{BrokerEpoch, NodeId};
use tempfile::TempDir;

use crate::KRAFT_BRIDGE;

const CLUSTER_ID: &str = "bXktY2x1c3Rlci1pZC0xMg";
/// Number of simulated brokers.
pub(crate) const BROKERS: i32 = 6;

/// A controller's port, configuration file and process.
pub(crate) struct Controller {
    pub(crate) port: u16,
    config: PathBuf,
    pub(crate) process: Option<Process>,
}

/// A quorum of controllers.
pub(crate) struct Cluster {
    program: Program,
    pub(crate) controllers: Vec<Controller>,
    /// Deleted on drop.
    _dir: TempDir,
}

impl Cluster {
    /// Formats and starts `count` controllers.
    pub(crate) fn start(program: Program, count: usize) -> anyhow::Result<Cluster> {
        // Use the target directory, which is on a real disk: /tmp may be a tmpfs.
        let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
        let ports: Vec<u16> = (0..count).map(|_| free_port()).collect::<anyhow::Result<_>>()?;
        let settings = Properties::new().with("auto.leader.rebalance.enable", false);
        let configs = format(
            KRAFT_BRIDGE,
            dir.path(),
            &ports,
            CLUSTER_ID,
            NEWEST_RELEASE,
            &settings,
        )?;
        let controllers = configs.into_iter().zip(ports);
        let controllers = controllers.map(|(config, port)| Controller {
            port,
            config,
            process: None,
        });
        let mut cluster = Cluster {
            program,
            controllers: controllers.collect(),
            _dir: dir,
        };
        for index in 0..count {
            cluster.spawn(index)?;
        }
        for index in 0..count {
            cluster.wait_until_listening(index)?;
        }
        Ok(cluster)
    }

    /// Starts a stopped controller.
    pub(crate) fn spawn(&mut self, index: usize) -> anyhow::Result<()> {
        let controller = &mut self.controllers[index];
        let command = self.program.command(&controller.config)?;
        let output = controller.config.with_extension("out");
        controller.process = Some(Process::start("a controller", command, &output)?);
        Ok(())
    }

    pub(crate) fn wait_until_listening(&mut self, index: usize) -> anyhow::Result<()> {
        let controller = &mut self.controllers[index];
        let process = controller
            .process
            .as_mut()
            .context("the controller is not running")?;
        process.wait_until_listening(controller.port)
    }

    /// Sends `request` to the active controller. Returns the connection, response and its index.
    pub(crate) fn send_to_leader(
        &self,
        request: &AnyRequest,
    ) -> anyhow::Result<(Connection, AnyResponse, usize)> {
        send_to_leader(&self.ports(), request)
    }

    fn ports(&self) -> Vec<u16> {
        self.controllers
            .iter()
            .map(|controller| controller.port)
            .collect()
    }

    /// Registers and unfences the brokers. Returns each broker's id and epoch.
    pub(crate) fn register_brokers(&self) -> anyhow::Result<Vec<(NodeId, BrokerEpoch)>> {
        let ports = self.ports();
        let ids = (1..=BROKERS).map(NodeId);
        ids.map(|id| Ok((id, register(&ports, broker(id))?))).collect()
    }

    /// Returns a controller's resident memory in bytes.
    pub(crate) fn resident(&self, index: usize) -> anyhow::Result<u64> {
        let process = self.controllers[index]
            .process
            .as_ref()
            .context("the controller is not running")?;
        memory(process, "VmRSS")
    }
}

/// Builds the registration of a broker of the newest release.
fn broker(id: NodeId) -> BrokerRegistrationRequest {
    let feature = |name: &str, min, max| SupportedFeature::new(name, min, max);
    BrokerRegistrationRequest {
        features: vec![
            feature("metadata.version", 1, Release::NEWEST.metadata_version().0),
            feature("group.version", 0, 1),
            feature("transaction.version", 0, 2),
            feature("eligible.leader.replicas.version", 0, 1),
            feature("share.version", 0, 2),
            feature("streams.version", 0, 1),
            feature("kraft.version", 0, 1),
        ],
        ..registration(id, CLUSTER_ID)
    }
}
