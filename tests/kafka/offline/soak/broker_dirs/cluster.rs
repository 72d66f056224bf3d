//! Two plaintext brokers, first in ZooKeeper mode and then in KRaft mode on the same directories.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{
    Call, Nodes, Process, Product, Properties, QuorumConfig, Tool, Tools, Znodes, Zookeeper,
    ZookeeperOptions, free_port, kafka, wait_for,
};

use crate::fresh_dir;

/// Timeout of every wait.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(180);
/// The release that the cluster is migrated to.
const TARGET: &str = KAFKA_NEWEST;

/// Brokers 1 and 2, their ZooKeeper, and their KRaft controller.
pub(crate) struct Cluster {
    dir: PathBuf,
    version: &'static str,
    /// Ports of the controller and of brokers 1 and 2.
    ports: [u16; 3],
    pub(crate) zookeeper: Zookeeper,
    /// The source arguments of kraft-bridge; initially the live ensemble.
    pub(crate) source: Vec<String>,
    controller: Option<Process>,
    pub(crate) brokers: Nodes,
}

impl Cluster {
    /// Starts ZooKeeper, and writes the brokers' configuration files with these extra settings for each mode.
    pub(crate) fn new(name: &str, version: &'static str, old: &Properties, new: &Properties) -> Cluster {
        let dir = fresh_dir(&format!("broker-dirs-{name}"));
        let options = ZookeeperOptions {
            config: vec!["maxSessionTimeout=30000".to_owned()],
            ..ZookeeperOptions::default()
        };
        let bundled_with = if version.starts_with("0.") {
            version
        } else {
            "2.8.2"
        };
        let zookeeper = Zookeeper::start(Product::Kafka, bundled_with, &dir, &options).unwrap();
        let cluster = Cluster {
            source: vec![format!("--from=zk://{}", zookeeper.address)],
            zookeeper,
            dir,
            version,
            ports: [(); 3].map(|()| free_port().unwrap()),
            controller: None,
            brokers: Nodes::default(),
        };
        cluster.configure(old, new);
        cluster
    }

    /// Writes all configuration files.
    pub(crate) fn configure(&self, old: &Properties, new: &Properties) {
        let write = |file: &str, settings: Properties| settings.write(&self.path(file)).unwrap();
        let quorum = QuorumConfig::single(3000, self.ports[0]);
        let kraft = Properties::new()
            .with("authorizer.class.name", "")
            .with("broker.session.timeout.ms", 30_000)
            .with("auto.leader.rebalance.enable", false);
        for id in [1, 2] {
            let data = self.path(&format!("data/{id}"));
            fs::create_dir_all(&data).unwrap();
            let common = Properties::new()
                .with("log.dirs", data.display())
                .with("log.cleaner.dedupe.buffer.size", 4 << 20)
                .with("log.cleaner.backoff.ms", 500)
                .with("group.initial.rebalance.delay.ms", 0)
                .with("offsets.topic.num.partitions", 1)
                .with("offsets.topic.replication.factor", 1);
            let zookeeper_mode = Properties::new()
                .with("broker.id", id)
                .and(self.old_listener(id))
                .with("zookeeper.connect", &self.zookeeper.address)
                .with("zookeeper.session.timeout.ms", 30_000)
                .with("auto.leader.rebalance.enable", false);
            write(
                &format!("old-{id}.properties"),
                zookeeper_mode.and(common.clone()).and(old.clone()),
            );
            let kraft_mode = quorum
                .node("broker", i32::try_from(id).unwrap())
                .and(kraft.clone())
                .and(self.listener(id));
            write(
                &format!("new-{id}.properties"),
                kraft_mode.and(common).and(new.clone()),
            );
        }
        let controller = quorum.controller(3000, &self.path("data/controller"));
        write("controller.properties", controller.and(kraft));
        let client = Properties::new()
            .with(
                "bootstrap.servers",
                format!("{},{}", self.address(1), self.address(2)),
            )
            .with("enable.idempotence", false);
        write("client.properties", client);
    }

    fn listener(&self, id: usize) -> Properties {
        Properties::new().with("listeners", format!("PLAINTEXT://{}", self.address(id)))
    }

    /// Returns the broker's address as it is set in ZooKeeper mode. Kafka 0.8.2 has no `listeners`.
    fn old_listener(&self, id: usize) -> Properties {
        if self.version.starts_with("0.8.") {
            Properties::new()
                .with("host.name", "127.0.0.1")
                .with("port", self.ports[id])
        } else {
            self.listener(id)
        }
    }

    pub(crate) fn path(&self, file: &str) -> PathBuf {
        self.dir.join(file)
    }

    pub(crate) fn address(&self, id: usize) -> String {
        format!("127.0.0.1:{}", self.ports[id])
    }

    /// Starts brokers, in KRaft mode if the controller is running.
    pub(crate) fn start(&mut self, ids: &[i32]) {
        let (mode, version) = match self.controller {
            Some(_) => ("new", TARGET),
            None => ("old", self.version),
        };
        let config = |id: &i32| (*id, self.dir.join(format!("{mode}-{id}.properties")));
        self.brokers.start(version, ids.iter().map(config), &[]).unwrap();
    }

    /// Sends SIGTERM to these brokers at the same time, and waits until they have stopped.
    pub(crate) fn stop(&mut self, ids: &[i32]) {
        self.brokers.stop(ids).unwrap();
    }

    /// Stops both brokers while ZooKeeper is paused, so that the ISRs stay complete. Needs controlled
    /// shutdown disabled.
    pub(crate) fn stop_in_sync(&mut self) {
        self.zookeeper.pause().unwrap();
        self.stop(&[1, 2]);
        self.zookeeper.resume().unwrap();
    }

    /// Runs `migrate` once the brokers' sessions have ended, and starts the controller.
    pub(crate) fn migrate(&mut self) {
        let znodes = Znodes::new(&self.zookeeper.address);
        wait_for(TIMEOUT, || {
            let ids = znodes.children("/brokers/ids").unwrap();
            let ids = ids.concat();
            if ids.is_empty() {
                Ok(())
            } else {
                Err(format!("brokers {ids} are registered"))
            }
        })
        .unwrap();
        self.kraft_bridge(&["migrate"], "controller.properties");
        let controller = kafka::start(TARGET, &self.path("controller.properties"), &[]).unwrap();
        self.controller = Some(controller);
    }

    /// Kills the brokers and the controller.
    pub(crate) fn kill(&mut self) {
        self.brokers = Nodes::default();
        self.controller = None;
    }

    /// Runs `prepare-broker`, which must succeed, and returns its output.
    pub(crate) fn prepare(&self, id: usize, arguments: &[&str]) -> String {
        self.kraft_bridge(
            &[&["prepare-broker"], arguments].concat(),
            &format!("new-{id}.properties"),
        )
    }

    /// Runs `record-offsets` for both stopped brokers.
    pub(crate) fn record_offsets(&self) {
        for config in ["--config=old-1.properties", "--config=old-2.properties"] {
            let mut command = assert_cmd::Command::new(crate::PROGRAM);
            command
                .current_dir(&self.dir)
                .args(["record-offsets", config, "--output=offsets"]);
            command.assert().success();
        }
    }

    /// Runs `prepare-broker --check-offsets`, asserts its exit status, and returns its output.
    pub(crate) fn check_offsets(&self, id: usize, status: i32) -> String {
        let config = format!("--config=new-{id}.properties");
        self.run(&["prepare-broker", &config, "--check-offsets=offsets"], status)
    }

    /// Runs `verify` with the data check, asserts its exit status, and returns its output.
    pub(crate) fn verify(&self, status: i32) -> String {
        let (quorum, broker) = (format!("--target=kafka://{}", self.address(0)), self.address(1));
        self.run(
            &[
                "verify",
                &quorum,
                "--offsets=offsets",
                "--bootstrap-server",
                &broker,
            ],
            status,
        )
    }

    fn kraft_bridge(&self, arguments: &[&str], config: &str) -> String {
        self.run(&[arguments, &["--config", config]].concat(), 0)
    }

    /// Runs a command with the source arguments, asserts its exit status, and returns its output.
    pub(crate) fn run(&self, arguments: &[&str], status: i32) -> String {
        let mut command = assert_cmd::Command::new(crate::PROGRAM);
        command.current_dir(&self.dir).args(arguments);
        command.args(&self.source);
        String::from_utf8(command.assert().code(status).get_output().stdout.clone()).unwrap()
    }

    /// Runs commands of `Witness.java` in one JVM, and returns the output of the last one.
    pub(crate) fn witness(&self, commands: &[&str]) -> String {
        let client = self.path("client.properties").display().to_string();
        let call = |command: &&str| {
            let call = Call::new(Tool::Witness, "").and(&client);
            command.split(' ').fold(call, Call::and)
        };
        let calls: Vec<Call> = commands.iter().map(call).collect();
        Tools::new(WITNESS).unwrap().run(&calls).unwrap().pop().unwrap()
    }

    /// Runs one of Kafka's tools against broker 1, and returns its output.
    pub(crate) fn tool(&self, tool: Tool, arguments: &str) -> String {
        let arguments = format!("--bootstrap-server {} {arguments}", self.address(1));
        Tools::new(WITNESS).unwrap().call(tool, &arguments).unwrap()
    }
}

/// Returns the number of records in the witness's lines, such as `orders-0: 100 records, …`, that start with
/// `prefix`.
pub(crate) fn records(output: &str, prefix: &str) -> usize {
    let lines = output.lines().filter(|line| line.starts_with(prefix));
    lines
        .map(|line| line.split(' ').nth(1).unwrap().parse::<usize>().unwrap())
        .sum()
}

/// Replaces a directory with a copy of another.
pub(crate) fn replace_with_copy(path: &Path, original: &Path) {
    if path.exists() {
        fs::remove_dir_all(path).unwrap();
    }
    let status = Command::new("cp").arg("-a").args([original, path]).status();
    assert!(status.unwrap().success());
}

/// Waits until the condition holds.
pub(crate) fn wait_until(description: &str, mut condition: impl FnMut() -> bool) {
    wait_for(TIMEOUT, || {
        condition()
            .then_some(())
            .ok_or_else(|| format!("waiting until {description}"))
    })
    .unwrap();
}
