//! The role and the documented hooks, with stand-ins for Kafka and kraft-bridge.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;

use kraft_bridge_harness::hooked::write_script;
use serde_json::{Value, json};

use super::hosts::Hosts;
use super::repository;
use crate::fresh_dir;

/// Ansible must neither print this text nor interpret it as Python or as a template.
const SECRET: &str = r#"{"password": "made-up-secret {{ é }}", "enabled": true, "path": null}"#;

/// The hosts `a` and `b`, and the files of a plan.
struct Fixture {
    dir: PathBuf,
    hosts: Hosts,
}

impl Fixture {
    fn new(name: &str) -> Fixture {
        let dir = fresh_dir(name);
        let hosts = Hosts::boot(&dir.join("hosts"), &["a", "b"], &[]);
        fs::write(dir.join("secret"), SECRET).unwrap();
        write_script(&dir.join("binary"), "#!/bin/sh\n[ $1 = run-task ] && exec cat\n").unwrap();
        hosts.install_unit("a", "kafka", "tail -f /etc/kafka/server.properties");
        let files = "/etc/kafka/controller.properties /etc/kafka/zookeeper-jaas.conf";
        hosts.install_unit("a", "kraft-bridge", &format!("tail -f {files}"));
        Fixture { dir, hosts }
    }

    /// Returns a node with the variables of every action.
    fn node(&self, id: u32, host: &str, program: &str) -> Value {
        let (secret, response) = (self.dir.join("secret"), self.dir.join(format!("response-{id}")));
        json!({"id": id, "host": host, "program": program,
            "config": secret, "request": secret, "response": response})
    }

    /// Runs the playbook with `inventory` appended to the hosts. The error is its output.
    fn play(&self, action: &str, nodes: &[Value], inventory: &str) -> Result<(), String> {
        let variables = json!({
            "kraft_bridge_action": action,
            "kraft_bridge_local_binary": self.dir.join("binary"),
            "kraft_bridge_zookeeper_jaas": self.dir.join("secret"),
            "kraft_bridge_nodes": nodes,
        });
        let output = Command::new("ansible-playbook")
            .args(["--diff", "-v", "-e", &variables.to_string(), "-i"])
            .args([
                self.hosts.inventory(inventory),
                repository("packaging/ansible/apply.yml"),
            ])
            .output()
            .expect("cannot start ansible-playbook; run `apt-get install ansible-core`");
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert!(!text.contains("made-up-secret"), "{text}");
        if output.status.success() {
            Ok(())
        } else {
            Err(text)
        }
    }

    fn assert_copied(&self, host: &str, file: &str) {
        let script = format!("stat -c '%U %a' /etc/kafka/{file} && cat /etc/kafka/{file}");
        assert_eq!(self.hosts.run(host, &script), format!("kafka 600\n{SECRET}"));
    }

    /// Replaces Kafka by kraft-bridge on host `a`, through `control(action, program)`.
    fn assert_switches_units(&self, control: impl Fn(&str, &str)) {
        self.hosts.run(
            "a",
            "echo original | install -o kafka -m 600 /dev/stdin /etc/kafka/server.properties",
        );
        control("check", "kafka-old");
        control("stop", "kafka-old");
        control("start", "kafka-old");
        self.hosts.assert_runs("a", Some("kafka"));
        self.assert_copied("a", "server.properties");
        assert_eq!(
            self.hosts.run("a", "cat /etc/kafka/server.properties.*~"),
            "original\n"
        );

        control("stop", "kafka-old");
        self.hosts.assert_runs("a", None);
        control("start", "kraft-bridge");
        self.hosts.assert_runs("a", Some("kraft-bridge"));
        self.assert_copied("a", "controller.properties");
        self.assert_copied("a", "zookeeper-jaas.conf");
    }
}

#[test]
#[ignore = "soak test"]
fn role_passes_ansible_lint() {
    let output = Command::new("ansible-lint")
        .args(["--offline", "--strict", "--profile", "production", "--nocolor"])
        .current_dir(repository("packaging/ansible"))
        .output()
        .expect("cannot start ansible-lint; run `apt-get install ansible-lint`");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{text}");
}

#[test]
#[ignore = "soak test"]
fn start_disables_the_replaced_units_that_exist() {
    let fixture = Fixture::new("ansible-replaced-units");
    fixture
        .hosts
        .install_unit("a", "kafka-new", "tail -f /etc/kafka/kafka-new.properties");
    let old = ("kafka-old", "kafka", "kafka-new");
    for (program, unit, replaced) in [old, ("kafka-new", "kafka-new", "kafka-old"), old] {
        let mut broker = fixture.node(1, "a", program);
        broker["replaced"] = json!([replaced, "kafka-revert"]);
        fixture.play("start", &[broker], "").unwrap();
        fixture.hosts.assert_runs("a", Some(unit));
    }
}

#[test]
#[ignore = "soak test"]
fn start_keeps_the_owner_and_mode_behind_a_trusted_link() {
    let fixture = Fixture::new("ansible-trusted-links");
    fs::write(fixture.dir.join("secret"), b"latin=\xe9\n\n").unwrap();
    for (setup, expected) in [
        ("chgrp kafka real && chmod 440 real", "root kafka 440\n"),
        ("chgrp root real && chmod 644 real", "root kafka 640\n"),
        ("chown -R kafka:root . && chmod 660 real", "kafka root 660\n"),
    ] {
        let run = |script| fixture.hosts.run("a", &format!("cd /etc/kafka && {script}"));
        run("echo old >real && ln -sf ../kafka/real server.properties");
        run(setup);
        fixture
            .play("start", &[fixture.node(1, "a", "kafka-old")], "")
            .unwrap();
        assert_eq!(run("stat -c '%U %G %a' real"), expected);
        assert_eq!(
            fs::read(fixture.hosts.file("a", "etc/kafka/real")).unwrap(),
            b"latin=\xe9\n\n"
        );
    }
}

#[test]
#[ignore = "soak test"]
fn role_rejects_paths_that_kafkas_user_can_redirect() {
    let fixture = Fixture::new("ansible-untrusted-links");
    let assert_fails = |action, inventory, expected| {
        let output = fixture
            .play(action, &[fixture.node(1, "a", "kraft-bridge")], inventory)
            .unwrap_err();
        assert!(output.contains(expected), "{output}");
    };
    let run = |script: &str| fixture.hosts.run("a", script);
    run("echo other >/etc/other && chown kafka /etc/kafka");
    for file in ["zookeeper-jaas.conf", "controller.properties"] {
        run(&format!("ln -sf /etc/other /etc/kafka/{file}"));
        assert_fails("check", "", "Root does not control the symbolic link");
        assert_fails("start", "", "Root does not control the symbolic link");
    }
    assert_eq!(run("stat -c %U /etc/other && cat /etc/other"), "root\nother\n");
    assert_fails(
        "run",
        "a kraft_bridge_binary=/etc/kafka/kraft-bridge",
        "another user can write /etc/kafka.",
    );
}

#[test]
#[ignore = "soak test"]
fn role_switches_systemd_units() {
    let fixture = Fixture::new("ansible-units");
    fixture.assert_switches_units(|action, program| {
        let node = fixture.node(1, &fixture.hosts.address("a"), program);
        fixture.play(action, &[node], "unused ansible_port=1").unwrap();
    });

    let command = "tail /etc/kafka/kafka-new.properties --override ssl.key.password=made-up-secret --override log.retention.ms=1";
    fixture.hosts.install_unit("a", "kafka-new", command);
    fixture
        .play("check", &[fixture.node(1, "a", "kafka-new")], "")
        .unwrap();
    let response = fs::read_to_string(fixture.dir.join("response-1")).unwrap();
    assert_eq!(response, "checked --override log.retention.ms=1");
}

#[test]
#[ignore = "soak test"]
fn role_runs_tasks_and_commands_for_nodes_that_share_a_host() {
    let fixture = Fixture::new("ansible-commands");
    let inventory = r#"b kraft_bridge_node_ids=[1,2] kraft_bridge_start_command='env >/tmp/start-{{ kraft_bridge_node.id }}'
b kraft_bridge_stop_command='env >/tmp/stop-{{ kraft_bridge_node.id }}'"#;
    // The ids take precedence over the host name.
    let nodes = [
        fixture.node(1, "a", "kafka-old"),
        fixture.node(2, "a", "kraft-bridge"),
    ];

    fixture.play("run", &nodes, inventory).unwrap();
    for id in [1, 2] {
        let response = fixture.dir.join(format!("response-{id}"));
        assert_eq!(fs::read_to_string(&response).unwrap(), SECRET);
        assert_eq!(
            fs::metadata(&response).unwrap().permissions().mode() & 0o777,
            0o600
        );
    }
    let copies = fixture
        .hosts
        .run("b", "grep -rl made-up-secret /etc /root /tmp /var || true");
    assert_eq!(copies, "");

    for action in ["start", "stop"] {
        fixture.play(action, &nodes, inventory).unwrap();
        let environment = |id| {
            fixture
                .hosts
                .run("b", &format!("grep ^KRAFT_BRIDGE /tmp/{action}-{id} | sort"))
        };
        assert_eq!(
            environment(1),
            "KRAFT_BRIDGE_CONFIG=/etc/kafka/server.properties\nKRAFT_BRIDGE_HOST=a\n\
             KRAFT_BRIDGE_PROGRAM=kafka-old\nKRAFT_BRIDGE_RELEASE=\n"
        );
        assert!(environment(2).contains("KRAFT_BRIDGE_ZOOKEEPER_JAAS=/etc/kafka/zookeeper-jaas.conf\n"));
    }
    fixture.assert_copied("b", "server.properties");
    fixture.assert_copied("b", "controller.properties");
}

#[test]
#[ignore = "soak test"]
fn check_reports_mistakes_in_the_inventory() {
    let fixture = Fixture::new("ansible-mistakes");
    let node = fixture.node(1, "a", "kafka-old");
    let assert_fails = |nodes: &[Value], inventory: &str, expected: &str| {
        let action = if expected.starts_with("run-task") {
            "run"
        } else {
            "check"
        };
        let output = fixture.play(action, nodes, inventory).expect_err(expected);
        assert!(output.contains(expected), "{expected:?} is not in:\n{output}");
        assert!(!fixture.dir.join("response-1").exists());
    };
    let config_path = |path| format!(r#"a kraft_bridge_config_paths='{{"kafka-old": "{path}"}}'"#);
    for (inventory, expected) in [
        (
            "a kraft_bridge_node_ids=1\nb kraft_bridge_node_ids=1",
            "matches a and b",
        ),
        ("a ansible_port=1", "UNREACHABLE"),
        ("b kraft_bridge_node_ids=1", "The unit kafka is missing"),
        ("a kraft_bridge_units={}", "Node 1 cannot run kafka-old"),
        ("a kraft_bridge_start_command=true", "set both"),
        ("a kraft_bridge_check_command=/bin/false", "failed for kafka-old"),
        ("a kraft_bridge_user=alice", "The user alice does not exist"),
        (
            &config_path("/opt/kafka.properties"),
            "The directory of /opt/kafka.properties",
        ),
        (
            &config_path("/etc/kafka.properties"),
            "The unit kafka does not read /etc/kafka.properties",
        ),
        (
            "a kraft_bridge_install_binary=false",
            "run-task failed for node 1",
        ),
    ] {
        assert_fails(std::slice::from_ref(&node), inventory, expected);
    }
    assert_fails(
        &[node.clone(), fixture.node(2, "c", "kafka-old")],
        "",
        "Node 2 (c) matches no host",
    );
    assert_fails(
        &[node, fixture.node(2, "a", "kafka-old")],
        "",
        "needs its own unit",
    );
}

#[test]
#[ignore = "soak test"]
fn documented_hooks_work_over_ssh() {
    let fixture = Fixture::new("ansible-hooks");
    let page = fs::read_to_string(repository("docs/executors.md")).unwrap();
    let mut scripts = page
        .split("```bash\n")
        .skip(1)
        .map(|rest| rest.split_once("```").unwrap().0);
    let (hook, node_hook) = (scripts.next().unwrap(), scripts.next().unwrap());
    let ssh = format!(
        "#!/bin/sh\nexec /usr/bin/ssh -F {} \"$@\"\n",
        fixture.hosts.ssh_config().display()
    );
    write_script(&fixture.dir.join("ssh"), &ssh).unwrap();
    write_script(
        &fixture.hosts.file("a", "local/bin/sudo"),
        "#!/bin/sh\nexec \"$@\"\n",
    )
    .unwrap();
    let run = |script: &str, arguments: [&str; 2], program: &str| {
        let output = Command::new("bash")
            .args(["-c", script, "hook"])
            .args(arguments)
            .env("PATH", format!("{}:/usr/bin", fixture.dir.display()))
            .env("KRAFT_BRIDGE_HOST", fixture.hosts.address("a"))
            .env("KRAFT_BRIDGE_PROGRAM", program)
            .env("KRAFT_BRIDGE_CONFIG", fixture.dir.join("secret"))
            .env("KRAFT_BRIDGE_ZOOKEEPER_JAAS", fixture.dir.join("secret"))
            .output()
            .unwrap();
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        output.stdout
    };
    fixture.assert_switches_units(|action, program| drop(run(hook, [action, "1"], program)));
    assert_eq!(run(node_hook, ["1", "hostname"], ""), b"a\n");
}
