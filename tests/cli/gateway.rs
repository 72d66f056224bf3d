//! The route of a plan for containers, and the lifetime of its gateway, with a script in place of `docker`.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use kraft_bridge_plan::Plan;
use serde_json::json;

use crate::apply::offline_plan;
use crate::support::kraft_bridge;

/// Logs the life of each container. Every relay fails.
const DOCKER: &str = r#"#!/bin/sh
case "$3 $*" in
  image*) echo '{}' ;;
  run*) echo run >>"$0.log"; echo ready ;;
  kill*) echo kill >>"$0.log" ;;
  exec*relay) echo relay >>"$0.log"; echo no_relay >&2; exit 1 ;;
  exec*) cat >/dev/null ;;
esac
"#;

fn container_plan(dir: &Path) -> PathBuf {
    let plan = offline_plan(dir);
    let project = json!({
        "engine": {"host": "none"}, "name": "test", "directory": dir, "files": [], "envFiles": [], "originals": dir,
        "network": {"networks": {}, "options": []}, "zookeepers": {}, "alreadyManaged": [],
    });
    let deployment = json!({"location": {"compose": project}, "images": {"releases": {}}, "brokers": {}});
    fs::create_dir(plan.join("containers")).unwrap();
    fs::write(plan.join("containers/deployment.json"), deployment.to_string()).unwrap();
    plan
}

#[test]
fn plan_that_is_not_attached_cannot_connect() {
    let dir = tempfile::tempdir().unwrap();
    let plan = Plan::load(&container_plan(dir.path())).unwrap();

    assert!(plan.view.route.resolve_blocking("localhost", 1).is_err());
}

#[test]
fn commands_use_the_gateway_and_remove_it_after_a_failure() {
    let dir = tempfile::tempdir().unwrap();
    let (docker, log) = (dir.path().join("docker"), dir.path().join("docker.log"));
    container_plan(dir.path());
    fs::write(&docker, DOCKER).unwrap();
    fs::set_permissions(&docker, fs::Permissions::from_mode(0o755)).unwrap();
    fs::write(
        dir.path().join("plan/controller-client.properties"),
        "default.api.timeout.ms=1000",
    )
    .unwrap();
    let path = format!("{}:{}", dir.path().display(), std::env::var("PATH").unwrap());
    for line in [
        "status plan",
        "preflight plan --from zk://localhost:1",
        "step cleanup plan",
    ] {
        let mut command = kraft_bridge();
        command.current_dir(dir.path()).env("PATH", &path);

        let output = command.args(line.split(' ')).output().unwrap();

        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        let events = fs::read_to_string(&log).unwrap();
        assert!(text.contains("no_relay"), "{line}: {text}");
        assert_eq!(
            events.matches("run").count(),
            events.matches("kill").count(),
            "{line}"
        );
    }
}
