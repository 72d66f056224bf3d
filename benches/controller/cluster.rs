//! Controllers of one program, and brokers that they know.

use std::path::PathBuf;

use anyhow::Context;
use kraft_bridge_harness::{Process, Properties, free_port};
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, BrokerRegistrationRequest, SupportedFeature};
use kraft_bridge_protocol::{BrokerEpoch, NodeId};
use tempfile::TempDir;

use crate::shared::brokers::{register, registration};
use crate::shared::connection::Connection;
use crate::shared::controllers::{Program, format, memory, wait_until_listening};
use crate::shared::leader::ask_leader;

const CLUSTER_ID: &str = "bXktY2x1c3Rlci1pZC0xMg";
/// Brokers that are spoken for.
pub(crate) const BROKERS: i32 = 6;

/// A controller.
pub(crate) struct Controller {
    pub(crate) port: u16,
    config: PathBuf,
    pub(crate) process: Option<Process>,
}

/// Controllers that find each other.
pub(crate) struct Cluster {
    program: Program,
    pub(crate) controllers: Vec<Controller>,
    /// Goes with it.
    _dir: TempDir,
}

impl Cluster {
    /// Formats and starts so many.
    pub(crate) fn start(program: Program, count: usize) -> anyhow::Result<Cluster> {
        // Beside the build, on a real disk: what is below /tmp may be memory.
        let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
        let ports: Vec<u16> = (0..count).map(|_| free_port()).collect::<anyhow::Result<_>>()?;
        let settings = Properties::new().with("auto.leader.rebalance.enable", false);
        let configs = format(dir.path(), &ports, CLUSTER_ID, "4.3", &settings)?;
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
        for at in 0..count {
            cluster.spawn(at)?;
        }
        for at in 0..count {
            cluster.wait_until_listening(at)?;
        }
        Ok(cluster)
    }

    /// Starts a controller that does not run.
    pub(crate) fn spawn(&mut self, at: usize) -> anyhow::Result<()> {
        let controller = &mut self.controllers[at];
        let command = self.program.command(&controller.config)?;
        let output = controller.config.with_extension("out");
        controller.process = Some(Process::start("a controller", command, &output)?);
        Ok(())
    }

    pub(crate) fn wait_until_listening(&mut self, at: usize) -> anyhow::Result<()> {
        let controller = &mut self.controllers[at];
        let process = controller.process.as_mut().context("it does not run")?;
        wait_until_listening(process, controller.port)
    }

    /// A connection to the active controller, on which it has answered this.
    pub(crate) fn ask_leader(
        &self,
        request: &AnyRequest,
    ) -> anyhow::Result<(Connection, AnyResponse, usize)> {
        ask_leader(&self.ports(), request)
    }

    fn ports(&self) -> Vec<u16> {
        self.controllers
            .iter()
            .map(|controller| controller.port)
            .collect()
    }

    /// Brokers that are registered and in service, each with its epoch.
    pub(crate) fn register_brokers(&self) -> anyhow::Result<Vec<(NodeId, BrokerEpoch)>> {
        let ports = self.ports();
        let ids = (1..=BROKERS).map(NodeId);
        ids.map(|id| Ok((id, register(&ports, broker(id))?))).collect()
    }

    /// Resident memory of a controller, in bytes.
    pub(crate) fn resident(&self, at: usize) -> anyhow::Result<u64> {
        let process = self.controllers[at].process.as_ref().context("it does not run")?;
        memory(process, "VmRSS")
    }
}

/// One of Kafka 4.3.
fn broker(id: NodeId) -> BrokerRegistrationRequest {
    let feature = |name: &str, min, max| SupportedFeature::new(name, min, max);
    BrokerRegistrationRequest {
        features: vec![
            feature("metadata.version", 1, 30),
            feature("group.version", 0, 1),
            feature("transaction.version", 0, 2),
            feature("eligible.leader.replicas.version", 0, 1),
            feature("share.version", 0, 1),
            feature("streams.version", 0, 1),
            feature("kraft.version", 0, 1),
        ],
        ..registration(id, CLUSTER_ID)
    }
}
