//! Tests the controller's migration status page.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use kraft_bridge_harness::free_port;
use serde_json::{Value, json};

use super::browser::{Browser, check_layout};

const PROGRAM: &str = env!("CARGO_BIN_EXE_kraft-bridge");
const CLUSTER_ID: &str = "-Yk3vWq1xTLa0hM6tPz8sg";

/// A single-voter controller, killed on drop.
struct Node {
    process: Child,
    page: String,
}

impl Node {
    fn start(dir: &Path) -> Node {
        let [controller_port, http_port] = [free_port().unwrap(), free_port().unwrap()];
        let address = format!("127.0.0.1:{http_port}");
        let config = dir.join("controller.properties");
        let text = format!(
            "process.roles=controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
             listeners=CONTROLLER://localhost:{controller_port}\ncontroller.quorum.voters=1@localhost:{controller_port}\nlog.dirs={}\n\
             kraft.bridge.metrics.address={address}\n",
            dir.join("log").display()
        );
        std::fs::write(&config, text).unwrap();
        let command = |name: &str| {
            let mut command = Command::new(PROGRAM);
            command.args([name, "--config"]).arg(&config);
            command
        };
        let mut format = command("format");
        let formatted = format.args(["--cluster-id", CLUSTER_ID]).stdout(Stdio::null());
        assert!(formatted.status().unwrap().success());
        Node {
            process: command("serve").spawn().unwrap(),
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
    let broker = |id| {
        let mode = if zookeeper_mode.contains(&id) {
            "migration"
        } else {
            "kraft"
        };
        json!({
            "id": id, "replicas": {"inSync": 1200, "assigned": 1200},
            "location": {"host": format!("kafka-{id}.kafka-brokers.production.example.com"), "rack": "east"},
            "live": {"mode": mode, "version": "3.9"},
        })
    };
    let restart = zookeeper_mode.first().map_or(
        json!({"advice": "complete"}),
        |id| json!({"advice": "safe", "broker": id}),
    );
    let brokers = [1, 2, 3].map(broker);
    json!({
        "clusterId": CLUSTER_ID, "phase": "dual-write", "node": 3000, "leader": 3000, "epoch": 7, "highWatermark": 4200,
        "finalize": finalize, "rollback": status,
        "health": {
            "brokers": brokers, "underReplicated": 0, "underMinIsr": 0, "restart": restart, "ageSeconds": 1,
            "defaultMinIsr": 2, "offline": 0,
        },
    })
}

/// Returns ten minutes of `/history` with two restarts, and a gap in the lag.
fn history() -> Value {
    let point = |index: i64| {
        let lag = (!(50..60).contains(&index)).then_some(if index == 60 { 1450 } else { index * 37 % 90 });
        let under_replicated = if (20..32).contains(&(index % 60)) { 1200 } else { 0 };
        json!({"timeMs": 1_772_366_400_000 + index * 5000, "lag": lag, "underReplicated": under_replicated})
    };
    json!({"intervalMs": 5000, "points": (0..120).map(point).collect::<Vec<_>>()})
}

/// Makes the page's `fetch` return this status from now on.
fn mock_status(browser: &mut Browser, status: &Value) {
    let history = history();
    browser.evaluate(&format!(
        "window.fetch = async (path) => new Response(JSON.stringify(path === 'history' ? {history} : {status}))"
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

/// Starts a controller and opens its page.
fn open_page(dir: &Path) -> (Node, Browser) {
    let node = Node::start(dir);
    let mut browser = Browser::start();
    while !browser.try_load(&node.page) {}
    wait_for(&mut browser, "#headline", "This cluster is not being migrated");
    (node, browser)
}

#[test]
fn restart_advice_is_withdrawn_without_current_data() {
    let dir = tempfile::tempdir().unwrap();
    let (node, mut browser) = open_page(dir.path());
    wait_for(&mut browser, "#next", "Restart no broker now: no broker is live.");
    wait_for(&mut browser, "#underReplicated span", "Latest: 0; peak: 0");
    wait_for(&mut browser, "#lag span", "Not measured yet");
    assert!(
        browser
            .evaluate("document.body.innerText")
            .as_str()
            .unwrap()
            .contains(CLUSTER_ID)
    );
    assert!(browser.requested().iter().all(|url| url.starts_with(&node.page)));

    let mut down = in_dual_write(&[2, 3]);
    down["health"]["brokers"][0] = json!({"id": 1, "live": null, "location": {"host": "b1"}, "replicas": {"inSync": 0, "assigned": 1200}});
    down["health"]["offline"] = json!(2);
    down["health"]["restart"] = json!({"advice": "wait", "reason": "broker 1 is down"});
    mock_status(&mut browser, &down);
    wait_for(&mut browser, "#next", "Restart no broker now: broker 1 is down.");
    wait_for(&mut browser, "#brokers tbody tr", "1b1––down0 of 1,200");
    wait_for(&mut browser, "body.danger #hint", "2 partitions are offline.");
    browser.resize(1280, 1400);
    browser.set_color_scheme("dark");
    check_layout(&mut browser, 1280, "migration-broker-down.png");

    down["health"] = Value::Null;
    mock_status(&mut browser, &down);
    let unknown = "Restart no broker now: this controller has no current data about the replicas.";
    wait_for(&mut browser, "#next", unknown);

    mock_status(&mut browser, &in_dual_write(&[2, 3]));
    wait_for(&mut browser, "#next", "Broker 2 is safe to restart next.");
    browser.evaluate("window.fetch = async () => { throw new Error() }");
    wait_for(
        &mut browser,
        "#next",
        "Restart no broker now: this page is out of date.",
    );
    assert_eq!(browser.evaluate("document.querySelectorAll('tr.next').length"), 0);
}

#[test]
fn status_page_follows_the_migration() {
    let dir = tempfile::tempdir().unwrap();
    let (_node, mut browser) = open_page(dir.path());

    mock_status(&mut browser, &in_dual_write(&[2, 3]));
    wait_for(&mut browser, "#headline", "Phase: dual-write");
    wait_for(&mut browser, "#steps .current", "dual-write");
    let row = "2kafka-2.kafka-brokers.production.example.comeast3.9migration1,200 of 1,200";
    wait_for(&mut browser, "#brokers .next", row);
    wait_for(&mut browser, "#lag span", "Latest: 83; peak: 1,450");
    let lines = browser.evaluate("document.querySelector('#lag path').getAttribute('d').match(/M/g).length");
    assert_eq!(lines, 2, "the gap must not be bridged");
    wait_for(&mut browser, "#zookeeper", "4,198 (lag: 2)");
    wait_for(&mut browser, "#parity", "3 min ago");
    wait_for(&mut browser, "#rollback .result", "Yes");
    let blocker = "brokers <i>2</i>, 3 run in ZooKeeper mode; restart each broker";
    wait_for(&mut browser, "#finalize li", blocker);

    mock_status(&mut browser, &in_dual_write(&[3]));
    wait_for(&mut browser, "#events li span", "Broker 2: kraft mode");
    for (width, scheme) in [(1280, "light"), (1280, "dark"), (360, "light")] {
        browser.resize(width, if width < 400 { 2400 } else { 1500 });
        browser.set_color_scheme(scheme);
        browser.evaluate("new Promise(requestAnimationFrame)");
        check_layout(&mut browser, width, &format!("migration-{width}-{scheme}.png"));
        let low_contrast = browser.evaluate(include_str!("contrast.js"));
        assert_eq!(low_contrast, json!([]), "{width} {scheme}");
    }

    mock_status(&mut browser, &in_dual_write(&[]));
    wait_for(
        &mut browser,
        "#next",
        "All brokers are in sync, and none has to change its mode in this phase.",
    );
    wait_for(&mut browser, "#finalize .result", "Yes");

    let mut differs = in_dual_write(&[]);
    differs["finalize"]["parityProblem"] = json!("they differ");
    mock_status(&mut browser, &differs);
    wait_for(&mut browser, "#parity", "3 min ago, no longer valid");

    let mut finalized = in_dual_write(&[]);
    finalized["phase"] = json!("finalized");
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
