//! Runs an offline migration like an operator: stop, `migrate`, `prepare-broker`, start.

use std::path::Path;

use kraft_bridge_harness::{KraftCluster, Shutdown, StoppedCluster, Voters, release};

use crate::{serve, test_dir};

/// Source release, target release and controller setup of a migration.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Case {
    pub(crate) from: &'static str,
    pub(crate) shutdown: Shutdown,
    pub(crate) to: &'static str,
    pub(crate) controllers: i32,
    pub(crate) voters: Voters,
    /// Whether the controllers run kraft-bridge instead of Apache Kafka.
    pub(crate) use_bridge: bool,
}

impl Case {
    /// Creates a case with one static voter and brokers that stopped simultaneously.
    pub(crate) fn new(from: &'static str, to: &'static str) -> Case {
        Case {
            from,
            shutdown: Shutdown::Abrupt,
            to,
            controllers: 1,
            voters: Voters::Static,
            use_bridge: false,
        }
    }

    /// Returns true if the target is Kafka 4.
    pub(crate) fn is_to_kafka_4(&self) -> bool {
        self.to.starts_with("4.")
    }

    /// Starts the controllers.
    pub(crate) fn start_controllers(&self, cluster: &mut KraftCluster) {
        if self.use_bridge {
            cluster.start_controllers_with(serve).unwrap();
        } else {
            cluster.start_controllers().unwrap();
        }
    }
}

/// Creates a stopped cluster of a release, in a directory with the name of the calling test.
pub(crate) fn stopped_cluster(from: &str, shutdown: Shutdown) -> StoppedCluster {
    StoppedCluster::create(from, &test_dir(), shutdown).unwrap()
}

/// Runs kraft-bridge, which must succeed, and returns its stdout.
pub(crate) fn kraft_bridge<S: AsRef<std::ffi::OsStr>>(arguments: impl IntoIterator<Item = S>) -> String {
    let assert = assert_cmd::Command::new(crate::PROGRAM)
        .args(arguments)
        .assert()
        .success();
    String::from_utf8(assert.get_output().stdout.clone()).unwrap()
}

/// Returns the source arguments: ZooKeeper's data directory and a broker's old configuration file.
pub(crate) fn source(stopped: &StoppedCluster) -> [String; 4] {
    [
        "--from".to_owned(),
        stopped.zookeeper_data_dir().display().to_string(),
        "--old-config".to_owned(),
        stopped
            .old_config(&stopped.brokers.members[0])
            .display()
            .to_string(),
    ]
}

/// Runs `migrate` and `prepare-broker` from ZooKeeper's data directory, without starting any node.
pub(crate) fn migrate(case: &Case, stopped: &StoppedCluster) -> KraftCluster {
    let cluster = KraftCluster::configure(case.to, &stopped.brokers, case.controllers, case.voters).unwrap();
    let path = |path: &Path| path.display().to_string();
    let source = source(stopped);
    let mut arguments = vec![
        "migrate".to_owned(),
        "--release-version".to_owned(),
        release(case.to),
    ];
    arguments.extend(source.iter().cloned());
    for controller in &cluster.controllers {
        arguments.extend(["--config".to_owned(), path(&controller.config_file)]);
    }
    kraft_bridge(&arguments);
    for broker in &stopped.brokers.members {
        let mut arguments = vec!["prepare-broker".to_owned(), "--apply".to_owned()];
        arguments.extend(source.iter().cloned());
        arguments.extend(["--config".to_owned(), path(&cluster.config_file(broker))]);
        kraft_bridge(&arguments);
    }
    cluster
}
