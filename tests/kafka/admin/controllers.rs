//! A quorum of three Apache Kafka controllers that tests can kill one by one.

use std::path::{Path, PathBuf};

use kraft_bridge_harness::{Nodes, Process, Properties, QuorumConfig, Voters, free_port, kafka};

use crate::format_storage;

/// Nodes 1, 2 and 3.
pub(crate) struct Controllers {
    pub(crate) dir: tempfile::TempDir,
    quorum: QuorumConfig,
    running: Nodes,
}

impl Controllers {
    /// Formats and starts the controllers.
    pub(crate) fn start(version: &str, release: &str, voters: Voters) -> Controllers {
        let dir = tempfile::tempdir().unwrap();
        let ports = [1, 2, 3].map(|id| (id, free_port().unwrap()));
        let quorum = QuorumConfig::new(voters, "127.0.0.1", ports);
        let initial = quorum.initial_controllers();
        let arguments = match voters {
            Voters::Static => Vec::new(),
            Voters::Dynamic => vec!["--initial-controllers", initial.as_str()],
        };
        let configs = (1..=3).map(|id| {
            let settings = quorum.controller(id, &dir.path().join(format!("node-{id}")));
            (id, configure(dir.path(), id, &settings, release, &arguments))
        });
        let mut running = Nodes::default();
        running.start(version, configs, &[]).unwrap();
        Controllers { dir, quorum, running }
    }

    /// Returns the `kafka://…` URI of all three controllers, including killed ones.
    pub(crate) fn uri(&self) -> String {
        format!("kafka://{}", self.addresses().join(","))
    }

    /// Returns the address of each controller, including killed ones.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.quorum.addresses()
    }

    pub(crate) fn kill(&mut self, id: i64) {
        let id = i32::try_from(id).unwrap();
        self.running.remove(id).unwrap().kill().unwrap();
    }

    /// Starts a broker, which joins the quorum as an observer.
    pub(crate) fn start_broker(&self, id: i32, version: &str, release: &str) -> Process {
        let listener = format!("CLIENTS://127.0.0.1:{}", free_port().unwrap());
        let settings = self
            .quorum
            .node("broker", id)
            .with("log.dirs", self.dir.path().join(format!("node-{id}")).display())
            .with("listeners", listener)
            .with("inter.broker.listener.name", "CLIENTS")
            .with(
                "listener.security.protocol.map",
                "CONTROLLER:PLAINTEXT,CLIENTS:PLAINTEXT",
            );
        let config = configure(self.dir.path(), id, &settings, release, &[]);
        kafka::start(version, &config, &[]).unwrap()
    }
}

/// Writes a node's configuration file, formats its directory, and returns the file.
fn configure(dir: &Path, id: i32, settings: &Properties, release: &str, arguments: &[&str]) -> PathBuf {
    let config = dir.join(format!("{id}.properties"));
    settings.write(&config).unwrap();
    format_storage(&config, release, arguments);
    config
}
