//! The node tasks that follow a lost host, a failed start, or the loss of `PLAN/state`.

use std::fs;
use std::path::PathBuf;

use kraft_bridge_files::DirLock;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::apply::{offline_plan, request, run_task};
use crate::support::tree;

const SEGMENT: &str = "__cluster_metadata-0/00000000000000000000.log";

/// A node of an offline plan, with one log directory.
struct Host {
    _dir: TempDir,
    plan: PathBuf,
    node: i32,
    log_dir: PathBuf,
}

impl Host {
    fn new(node: i32) -> Host {
        let dir = tempfile::tempdir().unwrap();
        let (plan, log_dir) = (offline_plan(dir.path()), dir.path().join("data"));
        let file = plan.join(format!("nodes/{node}/server.properties"));
        let text = fs::read_to_string(&file).unwrap();
        let mut lines: Vec<&str> = text.lines().filter(|line| !line.contains("log.dir")).collect();
        let own = format!("log.dirs={}\n", log_dir.display());
        lines.push(&own);
        fs::write(file, lines.join("\n")).unwrap();
        Host {
            _dir: dir,
            plan,
            node,
            log_dir,
        }
    }

    fn request(&self, task: &str) -> Value {
        let mut request = request(&self.plan, task);
        request["node"] = json!(self.node);
        request
    }

    fn join(&self, may_format: bool) -> Value {
        let mut request = self.request("join");
        request["input"] = json!(may_format);
        request
    }

    fn write_identity(&self, version: u8) {
        let cluster = self.request("")["manifest"]["clusterId"].take();
        let (cluster, key) = (
            cluster.as_str().unwrap(),
            if version == 0 { "broker" } else { "node" },
        );
        self.write(
            "meta.properties",
            &format!(
                "version={version}\n{key}.id={}\ncluster.id={cluster}\n",
                self.node
            ),
        );
    }

    fn write(&self, name: &str, content: &str) {
        let path = self.log_dir.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
}

fn assert_passes(request: &Value) -> Value {
    let response = run_task(request);
    assert_eq!(response["result"]["Err"], Value::Null);
    response
}

fn assert_fails(request: &Value, expected: &str) {
    let problem = run_task(request)["result"]["Err"].to_string();
    assert!(problem.contains(expected), "{problem}");
}

#[test]
fn join_formats_once_and_only_if_the_quorum_has_a_leader() {
    let host = Host::new(3000);
    assert_eq!(assert_passes(&host.join(false))["result"]["Ok"], "Empty");
    assert!(!host.log_dir.exists());

    assert_passes(&host.join(true));
    let formatted = tree(&host.log_dir);

    for request in [host.join(false), host.join(true)] {
        assert_eq!(assert_passes(&request)["result"]["Ok"], "Formatted");
        assert_eq!(tree(&host.log_dir), formatted);
    }
}

#[test]
fn join_rejects_a_directory_with_other_content() {
    let host = Host::new(3000);
    host.write("precious", "");
    assert_fails(&host.join(true), "is not empty");

    host.write("meta.properties", "version=1\nnode.id=3000\ncluster.id=other\n");
    assert_fails(&host.join(true), "does not belong to node 3000");
}

#[test]
fn check_accepts_the_log_of_a_stopped_controller() {
    let host = Host::new(3000);
    assert_passes(&host.request("prepare"));
    assert_eq!(
        assert_passes(&host.request("check"))["result"]["Ok"]["is_formatted"],
        true
    );

    let _lock = DirLock::try_acquire(&host.log_dir).unwrap();
    assert_fails(&host.request("check"), "stop it");
}

#[test]
fn broker_is_unstarted_until_it_has_fetched_metadata() {
    for is_prepared in [true, false] {
        let host = Host::new(1);
        host.write_identity(1);
        if is_prepared {
            host.write(
                ".kraft-bridge-undo",
                r#"{"version":1,"ranInKraftMode":false,"changes":{}}"#,
            );
        }
        let request = host.request("check-unstarted");
        host.write(SEGMENT, "");
        assert_passes(&request);

        let _lock = DirLock::try_acquire(&host.log_dir).unwrap();
        assert_fails(&request, "stop it");

        host.write(SEGMENT, "records");
        assert_fails(&request, "has run in KRaft mode");
        assert_passes(&host.request("check-restart"));
    }
}

#[test]
fn log_of_a_rolled_back_online_migration_is_no_kraft_start() {
    let host = Host::new(1);
    host.write_identity(0);
    host.write(SEGMENT, "records");
    host.write(".kafka_cleanshutdown", r#"{"version":0,"brokerEpoch":-1}"#);

    assert_passes(&host.request("check-unstarted"));
}

#[test]
fn replicas_are_reported_as_not_checked_without_a_capture() {
    let host = Host::new(1);
    let mut request = host.request("check-restart");
    request["files"]
        .as_object_mut()
        .unwrap()
        .remove("state/cluster.capture");
    host.write_identity(0);
    assert_fails(&request, "is not prepared");

    host.write_identity(1);
    assert_eq!(
        assert_passes(&request)["notes"]["findings"][0]["code"],
        "state-missing"
    );
}

#[test]
fn segments_are_listed_or_reported_as_not_checked() {
    let host = Host::new(1);
    let request = host.request("list-segments");
    assert_eq!(
        assert_passes(&request)["notes"]["findings"][0]["code"],
        "data-not-checked"
    );

    host.write("orders-0/00000000000000000000.log", "records");
    assert_eq!(
        assert_passes(&request)["result"]["Ok"]["orders-0"]["segments"][0]["bytes"],
        json!([7, 0])
    );
}

#[test]
fn blockers_of_a_task_are_returned_as_findings() {
    let host = Host::new(1);
    host.write("meta.properties", "version=0\nbroker.id=1\ncluster.id=other\n");

    let response = run_task(&host.request("prepare"));

    assert_eq!(response["result"]["Err"], kraft_bridge_node::task::BLOCKED);
    let mut findings = response["notes"]["findings"].as_array().unwrap().iter();
    assert!(findings.any(|it| it["severity"] == "blocker"), "{response:#}");
}
