//! The variables that kraft-bridge passes to the playbook.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use super::repository;
use crate::fresh_dir;

/// Makes every node task fail with a message that contains the path of kraft-bridge.
const INVENTORY: &str = "a ansible_connection=local ansible_become=false kraft_bridge_node_ids=[1,3000] \
    ansible_python_interpreter='{{ ansible_playbook_python }}' kraft_bridge_install_binary=false \
    kraft_bridge_user=nobody kraft_bridge_group=nogroup kraft_bridge_binary='{{ kraft_bridge_local_binary }}.missing'";
const JAAS: &str = r#"KafkaServer { org.apache.kafka.common.security.scram.ScramLoginModule required
    username="broker" password="made-up"; };"#;

#[test]
#[ignore = "soak test"]
fn ansible_does_not_evaluate_variables() {
    let dir = fresh_dir("ansible-variables");
    fs::create_dir_all(&dir).unwrap();
    let program = dir.join("{{ 1 + 1 }}");
    fs::copy(env!("CARGO_BIN_EXE_kraft-bridge"), &program).unwrap();
    for extension in ["capture", "properties"] {
        let source = repository(&format!("fixtures/captures/kafka-2.8.2.{extension}"));
        fs::copy(source, dir.join(format!("old.{extension}"))).unwrap();
    }
    fs::write(dir.join("jaas.conf"), JAAS).unwrap();
    let run = |line: &str| {
        Command::new(&program)
            .current_dir(&dir)
            .args(line.split(' '))
            .output()
            .unwrap()
    };
    run(
        "plan --from old.capture --broker-config old.properties --source-release 2.8 --method offline \
         --controller 3000@c1.invalid:9093 --zookeeper-jaas jaas.conf --output plan",
    );
    let manifest: Value = serde_json::from_slice(&fs::read(dir.join("plan/plan.json")).unwrap()).unwrap();
    fs::create_dir(dir.join("plan/state")).unwrap();
    fs::write(
        dir.join("plan/state/journal.jsonl"),
        journal(manifest["clusterId"].as_str().unwrap()),
    )
    .unwrap();
    fs::write(dir.join("inventory"), INVENTORY).unwrap();

    let output = run("rollback plan --ansible inventory --timeout 1s");

    let log = fs::read_to_string(dir.join("plan/state/logs/ansible.log")).unwrap_or_default();
    assert!(log.contains("{{ 1 + 1 }}.missing"), "{output:?}\n{log}");
}

/// Returns a journal that ends with a start, so that `rollback` runs a task to find out whether it had an effect.
fn journal(cluster: &str) -> String {
    let real = fs::read_to_string(repository("fixtures/journals/0.2.0-offline/journal.jsonl")).unwrap();
    let mut header: Value = serde_json::from_str(real.lines().next().unwrap()).unwrap();
    header["plan"]["clusterId"] = json!(cluster);
    let start = json!({"start": [{"node": 1, "program": "kafka-new", "stage": "final"}]});
    let finished = |step| json!({"time": 0, "event": "finished", "step": step});
    let entries = [
        header,
        finished(json!({"cluster": "preflight"})),
        finished(json!({"run": ["check", "all"]})),
        finished(json!({"cluster": "record-activity"})),
        finished(json!({"cluster": {"check-transactions": "offline-stop"}})),
        json!({"time": 0, "event": "executing", "action": start}),
    ];
    entries.map(|entry| format!("{entry}\n")).concat()
}
