//! The JVM of a node, as `/proc` shows it.

use std::collections::BTreeSet;

use kraft_bridge_harness::systemd::Layout;

use super::cluster::Cluster;

/// Prefixes of the JVM arguments that a migration must keep.
const KEPT_ARGUMENTS: [&str; 5] = [
    "-Xms",
    "-Xmx",
    "-XX:TieredStopAtLevel",
    "-javaagent:",
    "-Dcom.sun.management.jmxremote.port",
];

/// A running `kafka.Kafka` process.
#[derive(Debug)]
pub(super) struct Jvm {
    pub(super) pid: u32,
    /// The Kafka version on the class path.
    pub(super) version: String,
    pub(super) settings: Settings,
}

/// The settings of a broker's process that a migration must keep.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Settings {
    /// `USER:GROUP`.
    owner: String,
    file_limit: String,
    arguments: BTreeSet<String>,
    /// The content of the JAAS file, which another release reads from a copy.
    jaas: String,
    /// The path of the open `server.log`.
    pub(super) log: String,
}

impl Jvm {
    /// Inspects the only Kafka process of a unit, which need not be the unit's main process.
    pub(super) fn of_unit(cluster: &Cluster, host: &str, unit: &str) -> Jvm {
        let find = format!(
            "for pid in $(cat /sys/fs/cgroup/system.slice/{unit}.service/cgroup.procs); do \
             ! grep -qzx kafka.Kafka /proc/$pid/cmdline || echo $pid; done"
        );
        let pids = cluster.run(host, &find);
        let pid = pids
            .parse()
            .unwrap_or_else(|_| panic!("{unit} on {host} has the Kafka processes {pids:?}"));
        let read = |script: &str| cluster.run(host, &format!("cd /proc/{pid} && {script}"));
        let is_kept = |argument: &&str| KEPT_ARGUMENTS.iter().any(|prefix| argument.starts_with(prefix));
        Jvm {
            pid,
            version: read(r"readlink fd/* | sed -n 's|.*/kafka_2.13-\([0-9.]*\)\.jar$|\1|p' | sort -u"),
            settings: Settings {
                owner: read("stat -c %U:%G ."),
                file_limit: read("grep 'open files' limits"),
                arguments: read("cat cmdline")
                    .split('\0')
                    .filter(is_kept)
                    .map(str::to_owned)
                    .collect(),
                jaas: read(
                    r"sed -zn 's/^-Djava.security.auth.login.config=//p' cmdline | xargs -0r grep -hv SUPERSEDED | cksum",
                ),
                log: read("readlink fd/* | sort -u | grep '/server.log$'"),
            },
        }
    }

    /// Inspects every broker.
    pub(super) fn of_brokers(cluster: &Cluster) -> Vec<Jvm> {
        let brokers = cluster.options.brokers();
        brokers
            .map(|host| Jvm::of_unit(cluster, host.name, host.layout.broker_unit()))
            .collect()
    }
}

/// Asserts that the brokers run a Kafka version with the settings of the `old` processes, and write to the same logs,
/// unless those were in the old release.
pub(super) fn assert_settings_kept(cluster: &Cluster, old: &[Jvm], version: &str) {
    for (host, old) in cluster.options.brokers().zip(old) {
        let new = Jvm::of_unit(cluster, host.name, host.layout.broker_unit());
        assert_eq!(new.version, version, "on {}", host.name);
        let mut expected = old.settings.clone();
        if host.layout == Layout::Tutorial && version != old.version {
            expected.log = "/var/log/kafka/server.log".to_owned();
        }
        assert_eq!(new.settings, expected, "on {}", host.name);
        let script = format!("grep -q 'Kafka version: {version}' {}*", new.settings.log);
        cluster.hosts.wait_until(host.name, &script).unwrap();
    }
}
