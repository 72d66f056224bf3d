//! The settings that every node of a KRaft cluster needs.

use std::collections::BTreeMap;
use std::path::Path;

use crate::properties::Properties;

/// Directory ids of the initial controllers.
const DIRECTORIES: [&str; 3] = [
    "3Db5QLSqSZieL3rJBUUegA",
    "Yk3vWq1xTLa0hM6tPz8sCg",
    "ISIjJCUmJygpKissLS4vMA",
];

/// The kind of voter configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Voters {
    /// `controller.quorum.voters`
    Static,
    /// KIP-853: `controller.quorum.bootstrap.servers`, with the voter set in the log.
    Dynamic,
}

/// The voters of a quorum, with the addresses of their listener `CONTROLLER`.
#[derive(Clone, Debug)]
pub struct QuorumConfig {
    voters: Voters,
    addresses: BTreeMap<i32, String>,
}

impl QuorumConfig {
    /// Creates a quorum on `host` from the id and port of each voter.
    pub fn new(voters: Voters, host: &str, ports: impl IntoIterator<Item = (i32, u16)>) -> QuorumConfig {
        let address = |(id, port): (i32, u16)| (id, format!("{host}:{port}"));
        let addresses = ports.into_iter().map(address).collect();
        QuorumConfig { voters, addresses }
    }

    /// Creates a quorum of one static voter on 127.0.0.1.
    pub fn single(id: i32, port: u16) -> QuorumConfig {
        QuorumConfig::new(Voters::Static, "127.0.0.1", [(id, port)])
    }

    /// Returns the `host:port` of each voter.
    pub fn addresses(&self) -> Vec<String> {
        self.addresses.values().cloned().collect()
    }

    /// Returns the value of `--initial-controllers`, for at most three voters.
    pub fn initial_controllers(&self) -> String {
        let voters = self.endpoints().into_iter().zip(DIRECTORIES);
        let voters: Vec<String> = voters.map(|(voter, id)| format!("{voter}:{id}")).collect();
        voters.join(",")
    }

    /// Returns the settings with which a node finds the quorum.
    pub fn settings(&self) -> Properties {
        let (key, list) = match self.voters {
            Voters::Static => ("controller.quorum.voters", self.endpoints()),
            Voters::Dynamic => ("controller.quorum.bootstrap.servers", self.addresses()),
        };
        Properties::new()
            .with(key, list.join(","))
            .with("controller.listener.names", "CONTROLLER")
    }

    /// Returns the settings of a node with these `process.roles`, without listeners and directories.
    pub fn node(&self, roles: &str, id: i32) -> Properties {
        self.settings().with("process.roles", roles).with("node.id", id)
    }

    /// Returns the settings of a controller, which must be one of the voters.
    pub fn controller(&self, id: i32, log_dir: &Path) -> Properties {
        self.node("controller", id)
            .with("listeners", format!("CONTROLLER://{}", self.addresses[&id]))
            .with("log.dirs", log_dir.display())
    }

    /// Returns the `id@host:port` of each voter.
    fn endpoints(&self) -> Vec<String> {
        let voters = self.addresses.iter();
        voters.map(|(id, address)| format!("{id}@{address}")).collect()
    }
}
