//! The ordinary actions of a host's owner during and after a migration.

use std::fs;

use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdOptions};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::cluster::{Cluster, archive_option, drop_in};
use super::process::Jvm;
use super::{APPLY, CONTROLLER_UNIT, ROLLBACK, assert_contains};
use crate::plan::migration::assert_no_loss;

const TUTORIAL: &str = "broker-1";
const INIT_SCRIPT: &str = "broker-2";
const ROLE: &str = "broker-3";

const OPTIONS: SystemdOptions = SystemdOptions {
    version: KAFKA_3_9,
    hosts: &[
        HostSpec::new(TUTORIAL, Layout::Tutorial),
        HostSpec::new(INIT_SCRIPT, Layout::Puppet),
        HostSpec::new(ROLE, Layout::Role),
    ],
    has_inter_broker_tls: false,
};

/// Replaces the unit with one like those that systemd generates for an init script.
const USE_INIT_SCRIPT: &str = r#"
    systemctl stop kafka
    mkdir -p /etc/init.d /etc/default
    cat >/etc/default/kafka <<'END'
export KAFKA_HEAP_OPTS=-Xmx320m KAFKA_JVM_PERFORMANCE_OPTS=-XX:TieredStopAtLevel=1
export KAFKA_OPTS=-Djava.security.auth.login.config=/opt/kafka/config/jaas.conf
END
    cat >/etc/init.d/kafka <<'END'
#!/bin/sh
. /etc/default/kafka
cd /opt/kafka
case $1 in
start) setpriv --reuid kafka --regid kafka --init-groups /opt/kafka/bin/kafka-server-start.sh -daemon /opt/kafka/config/server.properties ;;
stop) /opt/kafka/bin/kafka-server-stop.sh ;;
restart) $0 stop; sleep 5; $0 start ;;
esac
END
    chmod +x /etc/init.d/kafka
    printf '%s\n' '[Service]' Type=forking GuessMainPID=no RemainAfterExit=yes 'ExecStart=/etc/init.d/kafka start' \
        'ExecStop=/etc/init.d/kafka stop' '[Install]' WantedBy=multi-user.target >/etc/systemd/system/kafka.service
    systemctl daemon-reload && systemctl start kafka"#;

const CUSTOMIZE_ROLE: &str = r"
    sed -i 's/^\(log4j.appender.server.layout\)=.*/\1=example.Layout/' /opt/kafka/config/log4j.properties
    sed -i '1i # This file is managed by Puppet.' /etc/systemd/system/kafka.service
    sed -i '/^ExecStart=/i ProtectSystem=strict\nReadWritePaths=/var/lib/kafka /var/log/kafka\nPrivateTmp=yes' \
        /etc/systemd/system/kafka.service
    sed -i '/^ExecStart=/i UMask=0027\nMemoryMax=2G\nExecStartPre=/bin/true made-up-secret' /etc/systemd/system/kafka.service
    cp /opt/kafka/config/server.properties /root/server.properties
    systemctl daemon-reload && systemctl restart kafka";

const ADD_SCRIPTS: &str = r"
    printf '#!/bin/sh\nuntil nc -z broker-1 2181; do sleep 1; done\n' | install /dev/stdin /usr/local/bin/await
    printf '#!/bin/sh\nsed -i s/@HOST@/$(hostname)/ /etc/kafka/server.properties\n' | install /dev/stdin /usr/local/bin/render
    sed -i '/^ExecStart=/i ExecStartPre=/usr/local/bin/await\nExecStartPre=/usr/local/bin/render' /etc/systemd/system/kafka.service
    sed -i '/^ExecStart=/i ReadOnlyPaths=/opt/kafka/config' /etc/systemd/system/kafka.service
    systemctl daemon-reload";

const LAYOUT: &str = r#"package example; public class Layout extends org.apache.log4j.PatternLayout {
    public String format(org.apache.log4j.spi.LoggingEvent event) { return "custom " + super.format(event); } }"#;

#[test]
#[ignore = "soak test"]
fn hosts_survive_the_ordinary_actions_of_their_owner() {
    let cluster = Cluster::start("systemd-day-after", OPTIONS);
    cluster.run(INIT_SCRIPT, USE_INIT_SCRIPT);
    cluster.wait_for_brokers();
    cluster.add_jar(
        ROLE,
        &format!("opt/kafka_2.13-{KAFKA_3_9}/libs"),
        "Layout",
        LAYOUT,
    );
    cluster.run(ROLE, CUSTOMIZE_ROLE);
    cluster.wait_for_brokers();

    let archive = archive_option(KAFKA_NEWEST);
    assert_login_session_is_named(
        &cluster,
        &format!("plan --ssh {INIT_SCRIPT} {archive} --method online --output plan"),
    );
    let load = cluster.clients.start_plain_load().unwrap();
    plan_with_scripts(
        &cluster,
        &format!("plan --ssh {TUTORIAL} {archive} --method online --output plan"),
    );

    cluster.reach_confirmation();
    assert_rollback_keeps_edited_copy(&cluster);
    cluster.reach_confirmation();
    assert_marks_name_successors(&cluster);
    let output = apply_after_puppet(&cluster);
    assert_contains(&output, "/etc/kafka/node-ID.properties for a node's settings");
    assert_contains(&output, &format!("/opt/kafka_2.13-{KAFKA_NEWEST}/bin"));
    assert!(!output.contains("old-release-needed"));
    assert_last_check_asks_systemd(&cluster);

    assert_marks_name_successors(&cluster);
    cluster.run(ROLE, "grep edited /etc/kafka/node-3002.d/config/jaas.conf");
    assert_controller_is_restricted_and_scraped(&cluster);
    assert_init_script_restarts_only_the_broker(&cluster);
    assert_old_release_is_not_needed(&cluster);
    assert_next_upgrade_follows_the_guide(&cluster);
    cluster.assert_migrated();
    assert_no_loss(load);
}

/// The hosts have no logind, so the test moves the process as `pam_systemd` does after `su`.
fn assert_login_session_is_named(cluster: &Cluster, plan: &str) {
    let pid = Jvm::of_unit(cluster, INIT_SCRIPT, "kafka").pid;
    let group = "/sys/fs/cgroup/user.slice/session-c1.scope";
    cluster.run(
        INIT_SCRIPT,
        &format!("mkdir -p {group} && echo {pid} >{group}/cgroup.procs"),
    );
    assert_contains(&cluster.try_kraft_bridge(plan).1, "pam_systemd");

    let restart = format!("systemctl stop kafka && tail --pid {pid} -f /dev/null && systemctl start kafka");
    cluster.run(INIT_SCRIPT, &restart);
    cluster.wait_for_brokers();
}

fn plan_with_scripts(cluster: &Cluster, plan: &str) {
    cluster.run(ROLE, ADD_SCRIPTS);
    cluster.run(TUTORIAL, "ln -sT /home/kafka/kafka/config /etc/kafka");
    cluster.run(
        INIT_SCRIPT,
        "mv /etc/init.d/kafka /opt/kafka/init && ln -s /opt/kafka/init /etc/init.d/kafka",
    );
    let (status, output) = cluster.try_kraft_bridge(plan);
    assert_eq!(status, Some(1));
    for expected in [
        "/etc/init.d/kafka will no longer run",
        "ExecStartPre=/usr/local/bin/await will still run, and names ZooKeeper",
        "ExecStartPre=/usr/local/bin/render will still run, and names server.properties",
        "Puppet seems to manage the host",
        "will move from the old release to /var/log/kafka",
        "Kafka needs /opt/kafka/config, which depends on the old release",
        "pause any configuration management",
    ] {
        assert_contains(&output, expected);
    }

    for (host, fix) in [
        (TUTORIAL, "replace that link with a copy: `"),
        (INIT_SCRIPT, "replace it with a copy: `"),
    ] {
        let (_, advice) = output.split_once(fix).unwrap();
        cluster.run(host, advice.split('`').next().unwrap());
    }
    cluster.run(
        ROLE,
        "sed -i '/local.bin/d; /^ReadOnlyPaths/d' /etc/systemd/system/kafka.service && systemctl daemon-reload",
    );
    let output = cluster.kraft_bridge("plan --refresh plan --accept unit-needs-review");
    assert_contains(&output, "kafka.service will still run ExecStartPre=/bin/true");
    for resolved in ["/usr/local/bin/await", "old-release-needed", "is a link"] {
        assert!(!output.contains(resolved), "{output}");
    }
}

fn assert_rollback_keeps_edited_copy(cluster: &Cluster) {
    let copy = "/etc/kafka/node-3.d/config/jaas.conf";
    cluster.run(ROLE, &format!("echo // edited >>{copy}"));
    cluster.kraft_bridge(ROLLBACK);

    let broker = Jvm::of_unit(cluster, ROLE, "kafka");
    assert_eq!(broker.version, KAFKA_3_9);
    cluster.run(
        ROLE,
        &format!(
            "grep -qF {copy} /proc/{}/cmdline && grep edited {copy}",
            broker.pid
        ),
    );
    cluster.run(
        INIT_SCRIPT,
        "! grep SUPERSEDED /etc/init.d/kafka /etc/default/kafka /opt/kafka/config/*",
    );
}

fn assert_marks_name_successors(cluster: &Cluster) {
    for (host, file, successor) in [
        (
            ROLE,
            "/etc/kafka/server.properties",
            "/etc/kafka/node-3.properties",
        ),
        (
            ROLE,
            "/etc/kafka/jaas.conf",
            "/etc/kafka/node-3.d/config/jaas.conf",
        ),
        (INIT_SCRIPT, "/etc/default/kafka", "/etc/default/kafka-node-2"),
    ] {
        assert_contains(
            &cluster.run(host, &format!("head -1 {file}")),
            &format!("Edit {successor} instead"),
        );
        cluster.run(host, &format!("test -f {successor}"));
    }
}

/// Puppet's systemd module removes the drop-ins that it does not know. Returns the output of the run that finalizes.
fn apply_after_puppet(cluster: &Cluster) -> String {
    let puppet = "rm -r /etc/systemd/system/kafka.service.d && cat /root/server.properties >/etc/kafka/server.properties";
    cluster.run(ROLE, puppet);
    cluster.run(INIT_SCRIPT, "sed -i /SUPERSEDED/d /etc/init.d/kafka");
    let (status, output) = cluster.try_kraft_bridge(&format!("{APPLY} --yes"));
    assert_eq!(status, Some(1));
    assert_contains(&output, "error[next-start-differs]");
    assert_contains(
        &output,
        &format!("{}; this run has restored that", drop_in("kafka")),
    );
    assert_contains(&output, "kraft-bridge rollback");
    assert_contains(&cluster.property(ROLE, "kafka", "ExecStart"), KAFKA_NEWEST);

    cluster.kraft_bridge(&format!("{APPLY} --yes"))
}

fn assert_last_check_asks_systemd(cluster: &Cluster) {
    let later = "/etc/systemd/system/kafka.service.d/zzz.conf";
    cluster.run(
        ROLE,
        &format!("printf '[Service]\\nExecStart=\\nExecStart=/bin/true\\n' >{later}"),
    );
    let (status, output) = cluster.try_kraft_bridge(APPLY);
    assert_eq!(status, Some(1));
    assert_contains(&output, "kafka.service would not run");

    cluster.run(ROLE, &format!("rm {later}"));
    cluster.kraft_bridge(APPLY);
}

fn assert_controller_is_restricted_and_scraped(cluster: &Cluster) {
    for name in ["ProtectSystem", "UMask", "MemoryMax"] {
        let [broker, controller] = ["kafka", CONTROLLER_UNIT].map(|unit| cluster.property(ROLE, unit, name));
        assert_eq!(broker, controller, "{name}");
    }
    let alerts = fs::read_to_string(cluster.dir.join("plan/alerts.yml")).unwrap();
    for (port, metric) in [(7071, "kafka_server_replicamanager"), (7081, "kafka_controller_")] {
        assert_contains(&alerts, &format!(":{port}\""));
        assert_contains(
            &cluster.run(ROLE, &format!("curl -fsS localhost:{port}/metrics")),
            metric,
        );
    }
}

fn assert_init_script_restarts_only_the_broker(cluster: &Cluster) {
    let nodes = || ["kafka", CONTROLLER_UNIT].map(|unit| Jvm::of_unit(cluster, INIT_SCRIPT, unit));
    let [broker, controller] = nodes();
    cluster.run(
        INIT_SCRIPT,
        // A service runs the script, as it does for a timer.
        "sed -i s/-Xmx320m/-Xmx336m/ /etc/default/kafka-node-2
        printf '%s\\n' '[Service]' Type=oneshot 'ExecStart=/etc/init.d/kafka restart' >/run/systemd/system/nightly.service
        systemctl daemon-reload && systemctl start nightly",
    );
    cluster.wait_for_brokers();

    let after = nodes();
    assert!(after[0].pid != broker.pid && after[1].pid == controller.pid);
    assert_eq!(after[0].version, KAFKA_NEWEST);
    cluster.run(
        INIT_SCRIPT,
        &format!("grep -qzx -e -Xmx336m /proc/{}/cmdline", after[0].pid),
    );
}

fn assert_old_release_is_not_needed(cluster: &Cluster) {
    for (host, removal) in [
        (
            ROLE,
            format!("rm -r $(realpath /opt/kafka) && ln -sfn /opt/kafka_2.13-{KAFKA_NEWEST} /opt/kafka"),
        ),
        (INIT_SCRIPT, "rm -r $(realpath /opt/kafka) /opt/kafka".to_owned()),
        (
            TUTORIAL,
            "systemctl disable --now zookeeper && rm -r /home/kafka/kafka".to_owned(),
        ),
    ] {
        cluster.run(host, &format!("{removal} && rm /var/log/kafka/server.log"));
        cluster.reboot(host);
        cluster.wait_for_listener(host, 9093);
        cluster.wait_for_brokers();
        let line = if host == ROLE { "^custom .20" } else { "^.20" };
        let script = format!("grep -q '{line}.*Kafka version: {KAFKA_NEWEST}' /var/log/kafka/server.log");
        cluster.hosts.wait_until(host, &script).unwrap();
    }
}

/// The next release is the same one in another directory.
fn assert_next_upgrade_follows_the_guide(cluster: &Cluster) {
    let guide = include_str!("../../../../../docs/guides/after-migration.md");
    let replacement = guide.lines().find(|line| line.contains("xargs sed")).unwrap();
    let replacement = replacement.replace("sudo ", "").replace("VERSION", "next");
    cluster.run(
        ROLE,
        &format!("cp -a /opt/kafka_2.13-{KAFKA_NEWEST} /opt/kafka_2.13-next && {replacement} && systemctl daemon-reload"),
    );
    for (unit, port) in [(CONTROLLER_UNIT, 9093), ("kafka", 9092)] {
        cluster.run(ROLE, &format!("systemctl restart {unit}"));
        cluster.wait_for_listener(ROLE, port);
        let pid = cluster.property(ROLE, unit, "MainPID");
        cluster.run(
            ROLE,
            &format!("grep -qF /opt/kafka_2.13-next/ /proc/{pid}/cmdline"),
        );
    }
    cluster.wait_for_brokers();
}
