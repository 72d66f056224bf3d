//! `status PLAN` in each phase of an online migration.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{DualWrite, wait_for};
use serde_json::json;

use crate::verify::support::report;

/// Writes a plan directory with the files that `status` reads. The harness has configured the nodes itself.
pub(super) fn write_plan(cluster: &DualWrite) -> PathBuf {
    let brokers = &cluster.legacy.brokers;
    let plan = brokers.dir.join("plan");
    let node = |id: i32, role: &str, port: u16| json!({ "id": id, "host": "localhost", "form": "properties", role: format!("127.0.0.1:{port}") });
    let mut nodes = Vec::new();
    for broker in &brokers.members {
        let directory = plan.join(format!("nodes/{}", broker.id));
        fs::create_dir_all(&directory).unwrap();
        fs::copy(cluster.old_config(broker), directory.join("original.properties")).unwrap();
        nodes.push(node(broker.id, "broker", broker.port));
    }
    let controllers = cluster.kraft.controllers.iter();
    nodes.extend(controllers.map(|controller| node(controller.id, "controller", controller.port)));
    let id = cluster.legacy.znodes().cluster_id().unwrap();
    let manifest = json!({
        "format": 1, "clusterId": id, "method": "online", "release": "3.9", "sourceRelease": "3.9",
        "upgrade": "none", "keepsControllers": true, "hasDynamicQuorum": false, "accepted": [],
        "nodes": nodes,
    });
    fs::write(plan.join("plan.json"), manifest.to_string()).unwrap();
    fs::copy(
        brokers.client_file("admin"),
        plan.join("broker-client.properties"),
    )
    .unwrap();
    fs::write(plan.join("controller-client.properties"), "").unwrap();
    plan
}

/// Waits until `status` shows the phase and the brokers' modes. A throttled reassignment keeps some replicas
/// out of sync, so there may be no broker to restart.
pub(super) fn assert_plan_status(plan: &Path, phase: &str, modes: [&str; 3]) {
    let run = |options: &[&str]| {
        let mut command = Command::new(crate::PROGRAM);
        command
            .args(["status", "--json"])
            .arg(plan)
            .args(options)
            .output()
            .unwrap()
    };
    let waited = run(&["--wait", phase, "--timeout", "2m"]);
    assert!(waited.status.success(), "{waited:?}");
    let shown = wait_for(Duration::from_mins(1), || {
        let status = report(&run(&[]));
        let has_mode = |index: usize| {
            let broker = &status["brokers"][index];
            broker["mode"] == modes[index]
                && broker["version"] == "3.9"
                && broker["inSync"].as_u64() > Some(50)
        };
        let is_shown = status["phase"] == phase
            && (0..3).all(has_mode)
            && status["nextToRestart"].is_number() == (status["underReplicatedPartitions"] == 0)
            && status["controllers"][0]["isKraftBridge"] == true
            && status["problems"] == json!([]);
        is_shown.then_some(()).ok_or_else(|| format!("{status:#}"))
    });
    shown.unwrap();
    let timed_out = run(&["--wait", "rolled-back", "--timeout", "0s"]);
    assert_eq!(timed_out.status.code(), Some(1), "{timed_out:?}");
    assert_eq!(report(&timed_out)["reason"], format!("the phase is {phase}"));
}
