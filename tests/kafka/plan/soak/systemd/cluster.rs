//! Runs kraft-bridge for a [`SystemdCluster`], and checks its units.

use std::io::{BufRead, BufReader};
use std::ops::Deref;
use std::path::Path;
use std::process::Command;

use kraft_bridge_harness::hooked::config::{KEY_PASSWORD, STORE_PASSWORD};
use kraft_bridge_harness::systemd::{SystemdCluster, SystemdOptions, kafka_archive};
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{now, timed};

use super::{APPLY, CONTROLLER_UNIT, assert_contains};
use crate::{PROGRAM, fresh_dir};

/// A running, populated cluster.
pub(super) struct Cluster(SystemdCluster);

impl Cluster {
    /// Starts the old cluster in the directory `name`.
    pub(super) fn start(name: &str, options: SystemdOptions) -> Cluster {
        let dir = fresh_dir(name);
        let (cluster, elapsed) = timed(|| SystemdCluster::start(&dir, Path::new(PROGRAM), options).unwrap());
        println!("Started the cluster in {} ({elapsed:.1?})", dir.display());
        Cluster(cluster)
    }

    /// Runs kraft-bridge, which must succeed, and returns its stdout and stderr.
    #[track_caller]
    pub(super) fn kraft_bridge(&self, arguments: &str) -> String {
        let (status, output) = self.try_kraft_bridge(arguments);
        assert_eq!(status, Some(0), "kraft-bridge {arguments}");
        output
    }

    /// Runs kraft-bridge and prints each line as it arrives. Returns the exit status and the output, which must
    /// contain no secret.
    pub(super) fn try_kraft_bridge(&self, arguments: &str) -> (Option<i32>, String) {
        println!("$ kraft-bridge {arguments}");
        let start = now();
        let (reader, writer) = std::io::pipe().unwrap();
        let mut child = self
            .command(arguments)
            .stdout(writer.try_clone().unwrap())
            .stderr(writer)
            .spawn()
            .unwrap();
        let mut output = String::new();
        for line in BufReader::new(reader).lines().map(Result::unwrap) {
            println!("{:6.1} {line}", start.elapsed().as_secs_f64());
            output += &(line + "\n");
        }
        let status = child.wait().unwrap();
        println!("({status}, {:.1?})\n", start.elapsed());
        for secret in [STORE_PASSWORD, KEY_PASSWORD, "broker-password", "made-up-secret"] {
            assert!(!output.contains(secret), "the output contains {secret}");
        }
        (status.code(), output)
    }

    /// Runs `apply` up to the last point of rollback.
    pub(super) fn reach_confirmation(&self) {
        let (status, output) = self.try_kraft_bridge(APPLY);
        assert_eq!(status, Some(1));
        assert_contains(&output, "paused at the last point of rollback");
    }

    /// Runs a shell script on a host as root, and returns its trimmed stdout. The script must succeed.
    #[track_caller]
    pub(super) fn run(&self, host: &str, script: &str) -> String {
        self.hosts.run(host, script).unwrap().trim().to_owned()
    }

    /// Compiles a class of the package `example`, and adds its jar to the directory `libs` of a host.
    pub(super) fn add_jar(&self, host: &str, libs: &str, class: &str, source: &str) {
        std::fs::write(self.dir.join(format!("{class}.java")), source).unwrap();
        let script = r#"javac --release 8 -cp "$0/*" -d . "$1.java" && jar cf "$0/example.jar" example"#;
        let status = Command::new("sh")
            .args(["-c", script])
            .arg(self.hosts.file(host, libs))
            .arg(class)
            .current_dir(&self.dir)
            .status();
        assert!(status.unwrap().success());
    }

    /// Reboots a host, without waiting for its nodes.
    pub(super) fn reboot(&self, host: &str) {
        let ((), elapsed) = timed(|| self.hosts.reboot(host).unwrap());
        println!("Rebooted {host} ({elapsed:.1?})");
    }

    /// Waits until every broker listens and all replicas are in sync.
    pub(super) fn wait_for_brokers(&self) {
        // The metadata may still list a broker that has just stopped.
        for host in self.options.brokers() {
            self.wait_for_listener(host.name, 9092);
        }
        self.clients.wait_until_in_sync().unwrap();
    }

    /// Waits until a host listens on a TCP port.
    pub(super) fn wait_for_listener(&self, host: &str, port: u16) {
        let script = format!("ss -Hltn sport = {port} | grep -q .");
        self.hosts.wait_until(host, &script).unwrap();
    }

    /// Returns a property of a unit, such as `ActiveState`.
    pub(super) fn property(&self, host: &str, unit: &str, property: &str) -> String {
        self.run(host, &format!("systemctl show --value -p {property} {unit}"))
    }

    /// Asserts that a unit runs with its current files, and that a reboot would start it.
    pub(super) fn assert_runs(&self, host: &str, unit: &str) {
        let state =
            ["ActiveState", "UnitFileState", "NeedDaemonReload"].map(|name| self.property(host, unit, name));
        assert_eq!(state, ["active", "enabled", "no"], "{unit} on {host}");
    }

    /// Asserts that every broker runs in its own unit, and every host has a controller.
    pub(super) fn assert_all_nodes_run(&self) {
        for host in self.options.brokers() {
            self.assert_runs(host.name, host.layout.broker_unit());
        }
        for host in self.hosts.names() {
            self.assert_runs(host, CONTROLLER_UNIT);
        }
    }

    /// Asserts that every broker runs in its own unit, and no host has a controller's unit.
    pub(super) fn assert_only_brokers_run(&self) {
        for host in self.options.brokers() {
            self.assert_runs(host.name, host.layout.broker_unit());
        }
        for host in self.hosts.names() {
            let state = ["LoadState", "MainPID"].map(|name| self.property(host, CONTROLLER_UNIT, name));
            assert_eq!(state, ["not-found", "0"], "{CONTROLLER_UNIT} on {host}");
        }
    }

    /// Asserts that `output` names a `file` of the plan, which lists the files that a migration writes.
    pub(super) fn assert_lists_files(&self, output: &str, file: &str) {
        assert_contains(output, file);
        let output = &std::fs::read_to_string(self.dir.join("plan").join(file)).unwrap();
        assert_contains(output, &format!("/opt/kafka_2.13-{KAFKA_NEWEST}"));
        assert_contains(output, &format!("/etc/systemd/system/{CONTROLLER_UNIT}.service"));
        assert_contains(output, "/etc/kafka/node-3000.properties");
        for (id, host) in (1..).zip(self.options.brokers()) {
            assert_contains(output, &format!("/etc/kafka/node-{id}.properties"));
            assert_contains(output, &format!("/etc/default/kafka-node-{id}"));
            assert_contains(output, &drop_in(host.layout.broker_unit()));
        }
    }

    /// Asserts that every node runs the newest Apache Kafka without kraft-bridge or the plan, and that the cluster is
    /// unchanged for its clients.
    pub(super) fn assert_migrated(&self) {
        self.assert_all_nodes_run();
        let search = format!("grep -rIF -e kraft-bridge -e {} /etc || true", self.dir.display());
        for host in self.hosts.names() {
            assert_eq!(self.run(host, &search), "", "references on {host}");
            self.run(host, "test ! -e /opt/kraft-bridge");
        }
        self.clients.check_unchanged().unwrap();
        self.clients.check_upgraded().unwrap();
    }
}

impl Deref for Cluster {
    type Target = SystemdCluster;

    fn deref(&self) -> &SystemdCluster {
        &self.0
    }
}

/// Returns the `--kafka-archive` option for a Kafka version.
pub(super) fn archive_option(version: &str) -> String {
    format!("--kafka-archive {}", kafka_archive(version).unwrap().display())
}

/// Returns the path of the drop-in that `apply` adds to a broker's unit.
pub(super) fn drop_in(unit: &str) -> String {
    format!("/etc/systemd/system/{unit}.service.d/zz-kraft.conf")
}
