//! One ZooKeeper server, one broker and one kraft-bridge controller.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{
    Process, Product, Properties, QuorumConfig, Tool, Tools, Znodes, Zookeeper, ZookeeperOptions, free_port,
    kafka, wait_for,
};
use serde_json::Value;

use crate::{PROGRAM, fresh_dir};

/// Release of the broker during the migration, and of all tools.
pub(crate) const BRIDGE_RELEASE: &str = KAFKA_3_9;
const TIMEOUT: Duration = Duration::from_mins(2);

/// Mode that the broker is configured for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mode {
    Zookeeper,
    Migration,
    Kraft,
}

/// The servers of the cluster, killed on drop.
pub(crate) struct Cluster {
    pub(crate) dir: PathBuf,
    pub(crate) zookeeper: Zookeeper,
    /// Port of the listener that requires SCRAM.
    pub(crate) sasl_port: u16,
    /// Additional settings for the next start of the controller.
    pub(crate) controller_settings: Properties,
    plain_port: u16,
    controller_port: u16,
    broker: Option<Process>,
    controller: Option<Process>,
}

impl Cluster {
    /// Starts ZooKeeper, and the broker in ZooKeeper mode with one topic.
    pub(crate) fn start(name: &str) -> Cluster {
        let dir = fresh_dir(&format!("single-broker-{name}"));
        std::fs::create_dir_all(&dir).unwrap();
        let zookeeper = Zookeeper::start(Product::Kafka, BRIDGE_RELEASE, &dir, &ZookeeperOptions::default());
        let mut cluster = Cluster {
            dir,
            zookeeper: zookeeper.unwrap(),
            sasl_port: free_port().unwrap(),
            controller_settings: Properties::new(),
            plain_port: free_port().unwrap(),
            controller_port: free_port().unwrap(),
            broker: None,
            controller: None,
        };
        cluster.restart_broker(BRIDGE_RELEASE, Mode::Zookeeper);
        let create = format!("{} --create --topic orders", cluster.bootstrap_server());
        tools().call(Tool::Topics, &create).unwrap();
        cluster
    }

    /// Returns the option that connects Kafka's tools to the broker without authentication.
    pub(crate) fn bootstrap_server(&self) -> String {
        format!("--bootstrap-server 127.0.0.1:{}", self.plain_port)
    }

    /// Returns the `zookeeper.connect` of a chroot.
    pub(crate) fn connect(&self, chroot: &str) -> String {
        format!("{}{chroot}", self.zookeeper.address)
    }

    pub(crate) fn cluster_id(&self) -> String {
        Znodes::new(self.connect("/kafka")).cluster_id().unwrap()
    }

    pub(crate) fn quorum(&self) -> String {
        format!("kafka://127.0.0.1:{}", self.controller_port)
    }

    /// Stops the broker if it is running, and starts it with this release and mode.
    pub(crate) fn restart_broker(&mut self, release: &str, mode: Mode) {
        if let Some(broker) = self.broker.take() {
            broker.stop().unwrap();
        }
        let broker = kafka::start(release, &self.broker_config(mode), &[]).unwrap();
        self.broker = Some(broker);
    }

    /// Writes the broker's configuration file for this mode, and returns its path.
    pub(crate) fn broker_config(&self, mode: Mode) -> PathBuf {
        let (plain, sasl) = (self.plain_port, self.sasl_port);
        let mut settings = Properties::new()
            .with("log.dirs", self.dir.join("broker").display())
            .with(
                "listeners",
                format!("PLAINTEXT://127.0.0.1:{plain},SASL_PLAINTEXT://127.0.0.1:{sasl}"),
            )
            .with("sasl.enabled.mechanisms", "SCRAM-SHA-256,SCRAM-SHA-512");
        for mechanism in ["scram-sha-256", "scram-sha-512"] {
            settings = settings.with(
                format!("listener.name.sasl_plaintext.{mechanism}.sasl.jaas.config"),
                "org.apache.kafka.common.security.scram.ScramLoginModule required;",
            );
        }
        let mode_settings = match mode {
            Mode::Zookeeper => Properties::new()
                .with("zookeeper.connect", self.connect("/kafka"))
                .with("broker.id", 1),
            Mode::Migration => self.migration_settings("/kafka").with("broker.id", 1),
            Mode::Kraft => self.quorum_settings().and(self.voters().node("broker", 1)),
        };
        let path = self.dir.join(format!("broker-{mode:?}.properties"));
        settings.and(mode_settings).write(&path).unwrap();
        path
    }

    /// Writes the controller's configuration file with this chroot, and returns its path.
    pub(crate) fn controller_config(&self, chroot: &str) -> PathBuf {
        let path = self.dir.join("controller.properties");
        self.migration_settings(chroot)
            .and(self.voters().controller(3000, &self.dir.join("controller")))
            .and(self.controller_settings.clone())
            .write(&path)
            .unwrap();
        path
    }

    /// Stops the controller if it is running, and starts it with this chroot.
    pub(crate) fn restart_controller(&mut self, chroot: &str) {
        self.stop_controller();
        let mut serve = Command::new(PROGRAM);
        serve
            .args(["serve", "--config"])
            .arg(self.controller_config(chroot));
        let output = self.dir.join("controller.out");
        self.controller = Some(Process::start("the controller", serve, &output).unwrap());
    }

    /// Sends SIGTERM to the controller if it is running, and asserts that it exits cleanly.
    pub(crate) fn stop_controller(&mut self) {
        let Some(controller) = self.controller.take() else {
            return;
        };
        let status = controller.stop().unwrap();
        let output = std::fs::read_to_string(self.dir.join("controller.out")).unwrap();
        assert!(
            status.success() && !output.contains("panicked"),
            "{status}: {output}"
        );
    }

    /// Waits until `verify` finds ZooKeeper and the log equal.
    pub(crate) fn wait_until_equal(&self) {
        let verify = format!(
            "verify --settle 1s --from zk://{} --target {}",
            self.connect("/kafka"),
            self.quorum()
        );
        run_until(&verify, |code, _| code == 0);
    }

    /// Waits until dual write has started and the first parity check has passed.
    pub(crate) fn wait_for_dual_write(&self) {
        run_until(&format!("status {}", self.quorum()), |_, status| {
            status["migration"]["parityAgeSeconds"].is_number()
        });
    }

    /// Finalizes the migration, and returns the output of `finalize --apply`.
    pub(crate) fn finalize(&self) -> Value {
        let finalize = format!("finalize {}", self.quorum());
        let preview = run_until(&finalize, |code, _| code == 0);
        let token = preview["confirmationToken"].as_str().unwrap();
        let (code, output) = run(&format!("{finalize} --apply --confirm {token}"));
        assert_eq!(code, 0, "{output:#}");
        output
    }

    fn voters(&self) -> QuorumConfig {
        QuorumConfig::single(3000, self.controller_port)
    }

    fn quorum_settings(&self) -> Properties {
        self.voters().settings().with(
            "listener.security.protocol.map",
            "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        )
    }

    fn migration_settings(&self, chroot: &str) -> Properties {
        self.quorum_settings()
            .with("zookeeper.metadata.migration.enable", true)
            .with("zookeeper.connect", self.connect(chroot))
    }
}

pub(crate) fn tools() -> Tools {
    Tools::new(BRIDGE_RELEASE).unwrap()
}

/// Runs kraft-bridge with `--json`. Returns its exit code and its output, or its stderr as a string if there
/// is no output.
pub(crate) fn run(arguments: &str) -> (i32, Value) {
    let mut command = Command::new(PROGRAM);
    let output = command.args(arguments.split(' ')).arg("--json").output().unwrap();
    let json = serde_json::from_slice(&output.stdout);
    let json = json.unwrap_or_else(|_| String::from_utf8_lossy(&output.stderr).into());
    (output.status.code().unwrap(), json)
}

/// Repeats [`run`] until its result is the expected one, and returns that output.
pub(crate) fn run_until(arguments: &str, is_expected: impl Fn(i32, &Value) -> bool) -> Value {
    let mut last = Value::Null;
    let waited = wait_for(TIMEOUT, || {
        let code;
        (code, last) = run(arguments);
        is_expected(code, &last)
            .then_some(())
            .ok_or_else(|| format!("{arguments}: exit code {code}: {last:#}"))
    });
    waited.unwrap();
    last
}
