//! Problems of a host or an archive that `plan` must report without changing the host.

use std::fs;

use kraft_bridge_harness::systemd::kafka_archive;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::assert_contains;
use super::cluster::{Cluster, archive_option};
use super::files::Files;

/// The host that gets the faults. Its broker must run on Java 8.
pub(super) const HOST: &str = "broker-1";

/// Scripts that cause and repair a problem, and a part of the expected output.
struct Fault {
    cause: &'static str,
    repair: &'static str,
    expected: &'static str,
}

const FAULTS: [Fault; 7] = [
    Fault {
        cause: "mv /opt/kafka /opt/moved && mkdir /opt/kafka && ln -s /opt/moved/config /opt/kafka",
        repair: "rm -r /opt/kafka && mv /opt/moved /opt/kafka",
        expected: "the old release was moved",
    },
    Fault {
        cause: "mkdir /var/log/kafka-controller",
        repair: "rmdir /var/log/kafka-controller",
        expected: "cannot write /var/log/kafka-controller",
    },
    Fault {
        cause: r"printf '[Service]\nExecStartPre=/bin/echo zookeeper\n' >>/etc/systemd/system/kafka.service",
        repair: "sed -i '$d' /etc/systemd/system/kafka.service && systemctl daemon-reload",
        expected: "[unit-needs-review]",
    },
    Fault {
        cause: "mv /etc/sudoers.d/admin /root",
        repair: "mv /root/admin /etc/sudoers.d",
        expected: "sudo",
    },
    // An overlay keeps the old release visible, and has the free space of its upper layer.
    Fault {
        cause: "mkdir /run/full && mount -t tmpfs -o size=1m none /run/full && cd /run/full && mkdir upper work && \
                mount -t overlay -o lowerdir=/opt,upperdir=upper,workdir=work none /opt",
        repair: "umount --lazy /opt /run/full && rmdir /run/full",
        expected: "free",
    },
    Fault {
        cause: "cd /usr/lib/jvm && mount -t tmpfs none $(ls | grep -v java-8)",
        repair: "cd /usr/lib/jvm && umount $(ls | grep -v java-8)",
        expected: "Java 17",
    },
    Fault {
        cause: r#"printf '#!/bin/sh\n/usr/bin/uname "$@" | sed s/x86_64/aarch64/g\n' | install /dev/stdin /usr/local/bin/uname"#,
        repair: "rm /usr/local/bin/uname",
        expected: "aarch64",
    },
];

/// Runs `plan`, a valid command with the archives of Kafka 3.9 and the newest release, with one problem at a time.
pub(super) fn assert_plan_fails_early(cluster: &Cluster, plan: &str) {
    let unreachable = plan.replace(HOST, &cluster.hosts.unused_address());
    assert_fails(cluster, &unreachable, "cannot connect to");
    assert_unknown_host_key_fails(cluster, plan);
    assert_wrong_checksum_fails(cluster, plan);
    assert_fails(
        cluster,
        &plan.replace(&archive_option(KAFKA_3_9), ""),
        "--kafka-archive",
    );
    // This machine's own architecture is not a fault.
    for fault in FAULTS
        .iter()
        .filter(|fault| fault.expected != std::env::consts::ARCH)
    {
        cluster.run(HOST, fault.cause);
        assert_fails(cluster, plan, fault.expected);
        cluster.run(HOST, fault.repair);
    }
}

fn assert_unknown_host_key_fails(cluster: &Cluster, plan: &str) {
    let files = Files::read(cluster);
    let path = cluster.hosts.known_hosts();
    let keys = fs::read(&path).unwrap();
    fs::write(&path, "").unwrap();
    assert_contains(&failure(cluster, plan).to_lowercase(), "host key");
    assert_eq!(fs::read_to_string(&path).unwrap(), "", "the key was accepted");
    fs::write(&path, keys).unwrap();
    files.assert_unchanged(cluster);
}

fn assert_wrong_checksum_fails(cluster: &Cluster, plan: &str) {
    let name = format!("kafka_2.13-{KAFKA_NEWEST}.tgz");
    fs::copy(kafka_archive(KAFKA_NEWEST).unwrap(), cluster.dir.join(&name)).unwrap();
    let checksum = format!("{name}:{}\n", " 0123ABCD".repeat(16));
    fs::write(cluster.dir.join(format!("{name}.sha512")), checksum).unwrap();
    let plan = plan.replace(&archive_option(KAFKA_NEWEST), &format!("--kafka-archive {name}"));
    assert_fails(cluster, &plan, ".sha512");
}

fn assert_fails(cluster: &Cluster, plan: &str, expected: &str) {
    let files = Files::read(cluster);
    assert_contains(&failure(cluster, plan), expected);
    files.assert_unchanged(cluster);
}

/// Returns the output of a `plan` command that must report a blocker or an error.
fn failure(cluster: &Cluster, plan: &str) -> String {
    let (status, output) = cluster.try_kraft_bridge(plan);
    assert!(
        matches!(status, Some(1 | 2)),
        "kraft-bridge {plan} exited with {status:?}"
    );
    // A plan with blockers may have been written.
    drop(fs::remove_dir_all(cluster.dir.join("plan")));
    output
}
