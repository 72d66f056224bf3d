//! Tests the controller's migration status page.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use kraft_bridge_harness::free_port;
use serde_json::{Value, json};

use super::browser::{Browser, check_layout};

const PROGRAM: &str = env!("CARGO_BIN_EXE_kraft-bridge");

/// A single-voter controller, killed on drop.
struct Node {
    process: Child,
    page: String,
}

impl Node {
    fn start(dir: &Path) -> Node {
        let [controller_port, http_port] = [free_port().unwrap(), free_port().unwrap()];
        let config = dir.join("controller.properties");
        let text = format!(
            "process.roles=controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
             listeners=CONTROLLER://localhost:{controller_port}\ncontroller.quorum.voters=1@localhost:{controller_port}\nlog.dirs={}\n",
            dir.join("log").display()
        );
        std::fs::write(&config, text).unwrap();
        let command = |name: &str| {
            let mut command = Command::new(PROGRAM);
            command.args([name, "--config"]).arg(&config);
            command
        };
        let mut format = command("format");
        let formatted = format
            .args(["--cluster-id", "-Yk3vWq1xTLa0hM6tPz8sg"])
            .stdout(Stdio::null());
        assert!(formatted.status().unwrap().success());
        let address = format!("127.0.0.1:{http_port}");
        let mut serve = command("serve");
        Node {
            process: serve.args(["--metrics", &address]).spawn().unwrap(),
            page: format!("http://{address}/"),
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// Returns the active controller's `/status` during dual write, with these brokers still in ZooKeeper mode.
fn in_dual_write(zookeeper_mode: &[i32]) -> Value {
    let kraft_mode: Vec<i32> = (1..=3).filter(|id| !zookeeper_mode.contains(id)).collect();
    let status = json!({
        "state": "Migration", "committedOffset": 4200, "zookeeperOffset": 4198, "brokersInZookeeperMode": zookeeper_mode,
        "brokersPendingAck": [], "brokersInKraftMode": kraft_mode, "parityAgeSeconds": 185, "blockers": [],
        "zookeeperLag": 2, "warnings": [], "nextSteps": [],
    });
    let mut finalize = status.clone();
    if !zookeeper_mode.is_empty() {
        finalize["blockers"] =
            json!([{"message": "brokers <i>2</i>, 3 run in ZooKeeper mode", "fix": "restart each `broker`"}]);
    }
    json!({
        "node": 3000, "leader": 3000, "epoch": 7, "highWatermark": 4200, "finalize": finalize, "rollback": status,
    })
}

/// Makes the page's `fetch` return this status from now on.
fn mock_status(browser: &mut Browser, status: &Value) {
    browser.evaluate(&format!(
        "window.fetch = async () => new Response(JSON.stringify({status}))"
    ));
}

/// Waits until an element has this text.
fn wait_for(browser: &mut Browser, selector: &str, text: &str) {
    let (selector, text) = (json!(selector), json!(text));
    browser.evaluate(&format!(
        "new Promise((done) => {{
           const poll = () => document.querySelector({selector})?.textContent === {text} ? done() : setTimeout(poll, 20);
           poll();
         }})"
    ));
}

#[test]
fn status_page_follows_the_migration() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(dir.path());
    let mut browser = Browser::start();
    while !browser.try_load(&node.page) {}
    wait_for(&mut browser, "#headline", "This cluster is not being migrated");

    mock_status(&mut browser, &in_dual_write(&[2, 3]));
    wait_for(&mut browser, "#headline", "Dual write is active");
    wait_for(&mut browser, "#zookeeper", "4,198 (lag: 2)");
    wait_for(&mut browser, "#parity", "3 min ago");
    wait_for(&mut browser, "#rollback .result", "Yes");
    let blocker = "brokers <i>2</i>, 3 run in ZooKeeper mode; restart each broker";
    wait_for(&mut browser, "#finalize li", blocker);

    mock_status(&mut browser, &in_dual_write(&[3]));
    wait_for(&mut browser, "#events li span", "Broker 2: KRaft mode");
    for (width, scheme) in [(1280, "light"), (1280, "dark"), (360, "light")] {
        browser.resize(width, 1400);
        browser.set_color_scheme(scheme);
        check_layout(&mut browser, width, &format!("migration-{width}-{scheme}.png"));
        let low_contrast = browser.evaluate(include_str!("contrast.js"));
        assert_eq!(low_contrast, json!([]), "{width} {scheme}");
    }

    mock_status(&mut browser, &in_dual_write(&[]));
    wait_for(&mut browser, "#headline", "All brokers run in KRaft mode");
    wait_for(&mut browser, "#finalize .result", "Yes");

    let mut differs = in_dual_write(&[]);
    differs["finalize"]["parityProblem"] = json!("they differ");
    mock_status(&mut browser, &differs);
    wait_for(&mut browser, "#parity", "3 min ago, no longer valid");

    let mut finalized = in_dual_write(&[]);
    for section in ["finalize", "rollback"] {
        finalized[section]["state"] = json!("PostMigration");
    }
    finalized["rollback"]["blockers"] = json!([{"message": "the migration is finalized"}]);
    mock_status(&mut browser, &finalized);
    wait_for(
        &mut browser,
        "#finalize .result",
        "Done: the migration is finalized",
    );
    wait_for(&mut browser, "#rollback .result", "No:");
    assert!(browser.problems().is_empty(), "{:?}", browser.problems());
}
