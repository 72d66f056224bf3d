//! A cluster in KRaft mode: the former ZooKeeper-mode brokers and their controllers.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};

use crate::brokers::{Broker, Brokers, TOKEN_KEY};
use crate::clock::{now, pause};
use crate::nodes::Nodes;
use crate::process::{free_port, tail};
use crate::properties::Properties;
use crate::quorum::{QuorumConfig, Voters};

/// Logged by a kraft-bridge controller that has started.
const BRIDGE_STARTED: &str = "Controller started";

/// A controller's id, port and files.
#[derive(Clone, Debug)]
pub struct Controller {
    /// `node.id`
    pub id: i32,
    /// Port of the controller listener.
    pub port: u16,
    /// `log.dirs`
    pub log_dir: PathBuf,
    /// Configuration file, used both to migrate and to start the controller.
    pub config_file: PathBuf,
}

/// Controllers of a release and the brokers of the former ZooKeeper-mode cluster.
#[derive(Debug)]
pub struct KraftCluster {
    /// Kafka version.
    pub version: String,
    /// The brokers, unchanged from ZooKeeper mode.
    pub brokers: Brokers,
    /// The controllers: 3000, 3001, …
    pub controllers: Vec<Controller>,
    voters: Voters,
    running_controllers: Nodes,
    running_brokers: Nodes,
}

impl KraftCluster {
    /// Writes the configuration files of the controllers and brokers, without starting anything.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn configure(
        version: &str,
        brokers: &Brokers,
        controllers: i32,
        voters: Voters,
    ) -> anyhow::Result<KraftCluster> {
        let controllers = (3000..3000 + controllers)
            .map(|id| {
                Ok(Controller {
                    id,
                    port: free_port()?,
                    log_dir: brokers.dir.join(format!("controller-{id}")),
                    config_file: brokers.dir.join(format!("controller-{id}.properties")),
                })
            })
            .collect::<anyhow::Result<_>>()?;
        let cluster = KraftCluster {
            version: version.to_owned(),
            brokers: brokers.clone(),
            controllers,
            voters,
            running_controllers: Nodes::default(),
            running_brokers: Nodes::default(),
        };
        for controller in &cluster.controllers {
            cluster
                .controller_settings(controller)
                .write(&controller.config_file)?;
        }
        for broker in &cluster.brokers.members {
            cluster
                .broker_settings(broker)
                .write(&cluster.config_file(broker))?;
        }
        Ok(cluster)
    }

    /// Returns a broker's `server.properties` for KRaft mode.
    pub fn config_file(&self, broker: &Broker) -> PathBuf {
        self.brokers
            .dir
            .join(format!("kraft-mode-{}.properties", broker.id))
    }

    /// Returns the `host:port` list of the controller listeners.
    pub fn controller_addresses(&self) -> String {
        self.quorum().addresses().join(",")
    }

    fn quorum(&self) -> QuorumConfig {
        let ports = self.controllers.iter().map(|c| (c.id, c.port));
        QuorumConfig::new(self.voters, self.brokers.security.host, ports)
    }

    /// Starts all controllers.
    ///
    /// # Errors
    ///
    /// Fails if a controller does not start.
    pub fn start_controllers(&mut self) -> anyhow::Result<()> {
        let configs = self.controllers.iter().map(|c| (c.id, c.config_file.clone()));
        self.running_controllers
            .start(&self.version, configs, &self.brokers.jvm_arguments())
    }

    /// Starts all controllers with `program`, which returns a `kraft-bridge serve` command.
    ///
    /// # Errors
    ///
    /// Fails if a controller does not start.
    pub fn start_controllers_with(&mut self, program: impl Fn(&Path) -> Command) -> anyhow::Result<()> {
        let configs = self.controllers.iter().map(|c| (c.id, c.config_file.clone()));
        self.running_controllers
            .start_with(|config| Ok(program(config)), configs, BRIDGE_STARTED)
    }

    /// Kills a controller, waits for `downtime`, and restarts it with `program`.
    ///
    /// # Errors
    ///
    /// Fails if the controller is not running or does not start.
    pub fn kill_and_restart_controller(
        &mut self,
        index: usize,
        downtime: Duration,
        program: impl Fn(&Path) -> Command,
    ) -> anyhow::Result<()> {
        let controller = &self.controllers[index];
        self.running_controllers.remove(controller.id)?.kill()?;
        pause(downtime);
        let configs = [(controller.id, controller.config_file.clone())];
        self.running_controllers
            .start_with(|config| Ok(program(config)), configs, BRIDGE_STARTED)
    }

    /// Shuts a broker down gracefully and restarts it.
    ///
    /// # Errors
    ///
    /// Fails if the broker is not running, or does not stop or start.
    pub fn restart_broker(&mut self, index: usize) -> anyhow::Result<()> {
        let id = self.broker_id(index)?;
        self.stop_broker(id)?;
        self.start_brokers(&[id])
    }

    /// Kills a broker.
    ///
    /// # Errors
    ///
    /// Fails if the broker is not running.
    pub fn kill_broker(&mut self, index: usize) -> anyhow::Result<()> {
        let id = self.broker_id(index)?;
        self.running_brokers.remove(id)?.kill()
    }

    /// Shuts a broker down gracefully.
    ///
    /// # Errors
    ///
    /// Fails if the broker is not running or does not stop.
    pub(crate) fn stop_broker(&mut self, id: i32) -> anyhow::Result<()> {
        self.running_brokers.remove(id)?.stop().map(drop)
    }

    fn broker_id(&self, index: usize) -> anyhow::Result<i32> {
        let member = self.brokers.members.get(index);
        Ok(member.context("broker index out of range")?.id)
    }

    /// Starts brokers in parallel.
    ///
    /// # Errors
    ///
    /// Fails if a broker does not start.
    pub fn start_brokers(&mut self, ids: &[i32]) -> anyhow::Result<()> {
        let members = self.brokers.members.iter();
        let started = members.filter(|broker| ids.contains(&broker.id));
        let configs: Vec<_> = started.map(|b| (b.id, self.config_file(b))).collect();
        self.running_brokers
            .start(&self.version, configs, &self.brokers.jvm_arguments())
    }

    /// Waits until a controller has logged `text`.
    ///
    /// # Errors
    ///
    /// Fails if no running controller logs it before the timeout.
    pub fn wait_for_controller_log(&mut self, text: &str, timeout: Duration) -> anyhow::Result<()> {
        let deadline = now() + timeout;
        while !self.running_controllers.output()?.contains(text) {
            ensure!(
                now() < deadline,
                "no controller has logged {text:?} after {timeout:?}:\n{}",
                tail(&self.running_controllers.output()?)
            );
            pause(Duration::from_millis(100));
        }
        Ok(())
    }

    /// Suspends the controllers until [`KraftCluster::resume_controllers`].
    ///
    /// # Errors
    ///
    /// Fails if the signal cannot be sent.
    pub fn pause_controllers(&mut self) -> anyhow::Result<()> {
        self.running_controllers.signal_all("STOP")
    }

    /// Resumes the controllers.
    ///
    /// # Errors
    ///
    /// Fails if the signal cannot be sent.
    pub fn resume_controllers(&mut self) -> anyhow::Result<()> {
        self.running_controllers.signal_all("CONT")
    }

    /// Stops the controllers and leaves the brokers running.
    ///
    /// # Errors
    ///
    /// Fails if a controller does not stop.
    pub fn stop_controllers(&mut self) -> anyhow::Result<()> {
        self.running_controllers.stop_all()
    }

    /// Stops the brokers, then the controllers.
    ///
    /// # Errors
    ///
    /// Fails if a node does not stop.
    pub fn stop(mut self) -> anyhow::Result<()> {
        self.running_brokers.stop_all()?;
        self.stop_controllers()
    }

    /// Returns the log output of all running nodes.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read.
    pub fn logs(&self) -> anyhow::Result<String> {
        Ok(self.running_controllers.output()? + &self.running_brokers.output()?)
    }

    /// Returns the settings that controllers and brokers share.
    pub(crate) fn quorum_settings(&self) -> Properties {
        self.quorum()
            .settings()
            .with(
                "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            )
            .with("delegation.token.secret.key", TOKEN_KEY)
    }

    /// Returns a controller's settings, without any for ZooKeeper.
    pub(crate) fn controller_settings(&self, controller: &Controller) -> Properties {
        let security = &self.brokers.security;
        self.quorum_settings()
            .and(self.quorum().controller(controller.id, &controller.log_dir))
            .with(
                "listener.security.protocol.map",
                format!("CONTROLLER:{}", security.controller_protocol),
            )
            .and(security.controller.clone())
    }

    fn broker_settings(&self, broker: &Broker) -> Properties {
        self.brokers
            .settings(broker)
            .and(self.quorum_settings())
            .and(self.quorum().node("broker", broker.id))
            .with(
                "listener.security.protocol.map",
                self.brokers.security.protocol_map(),
            )
    }
}
