//! When the two sides cannot be compared, `verify` must report the reason and never report equality.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use kraft_bridge_harness::{Churn, DualWrite, Proxy, Tool, Tools, pause};
use serde_json::Value;

use super::support::{DUAL_WRITE, assert_verify_equal, ensemble, old_config, quorum, report, verify};
use super::watching::VerifyWatch;
use crate::fresh_dir;

/// ZooKeeper session timeout in these tests.
const SESSION_TIMEOUT: Duration = Duration::from_secs(2);

/// Fetches carry the expected cluster id, so the quorum of another cluster rejects them.
pub(crate) fn assert_wrong_cluster_is_rejected(cluster: &DualWrite) {
    let other = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/zookeeper/3.9.4");
    let output = verify(cluster, &other.display().to_string(), &quorum(cluster))
        .output()
        .unwrap();
    assert_not_compared(&output, "the quorum does not belong to cluster");
}

/// A log directory that was copied during dual write is reported as behind ZooKeeper. It is still equal if
/// the metadata has not changed since.
pub(crate) fn assert_stale_log_copy_is_reported(cluster: &DualWrite) {
    let (duration, seed) = (Duration::from_secs(4), 2);
    let copy = std::thread::scope(|scope| {
        let churn = scope.spawn(|| {
            Churn {
                duration,
                seed,
                ..Churn::default()
            }
            .run(&cluster.legacy.brokers)
        });
        let copy = copy_log(cluster, "while-it-writes");
        churn.join().unwrap().unwrap();
        copy
    });
    // A few seconds of random changes may have cancelled each other out.
    let topic = "--create --topic after-the-copy --partitions 1 --replication-factor 1";
    let arguments = format!("{} {topic}", cluster.legacy.brokers.connection());
    let tools = Tools::new(&cluster.legacy.brokers.version).unwrap();
    tools.call(Tool::Topics, &arguments).unwrap();
    cluster.wait_until_synced().unwrap();
    let early = verify(cluster, &ensemble(cluster), &copy.display().to_string())
        .output()
        .unwrap();
    assert_eq!(early.status.code(), Some(1));
    assert_is_behind(&report(&early));

    cluster.wait_until_synced().unwrap();
    let copy = copy_log(cluster, "at-rest");
    // The log grows by two no-op records per second, and their offset is written to ZooKeeper.
    cluster.wait_until_synced().unwrap();
    let late = verify(cluster, &ensemble(cluster), &copy.display().to_string())
        .output()
        .unwrap();
    let report = report(&late);
    assert_eq!(report["verdict"], "equal", "{report:#}");
    assert_eq!(late.status.code(), Some(0));
    assert_is_behind(&report);
}

fn assert_is_behind(report: &Value) {
    let notices = report["notices"].as_array().unwrap();
    let is_behind = notices.iter().any(|notice| notice["code"] == "log-behind");
    assert!(is_behind, "{notices:#?}");
}

fn copy_log(cluster: &DualWrite, name: &str) -> PathBuf {
    let copy = fresh_dir(name);
    let status = Command::new("cp")
        .arg("-r")
        .arg(cluster.controller_dir())
        .arg(&copy)
        .status()
        .unwrap();
    assert!(status.success());
    copy
}

/// Asserts that a watch recovers from lost connections and from session expiry.
pub(crate) fn assert_watch_survives_session_loss(cluster: &DualWrite) {
    let proxy = Proxy::start(&cluster.legacy.zookeeper.address).unwrap();
    let mut watch = VerifyWatch::start(&mut verify_through(cluster, &proxy));
    assert_eq!(watch.end_of_pass()["verdict"], "equal");
    let znodes = cluster.legacy.znodes();
    let path = "/config/topics/ledger";
    let text = znodes.get(path).unwrap();

    proxy.cut();
    znodes.set(path, r#"{"version":1,"config":{}}"#).unwrap();
    assert_eq!(watch.next_full_pass()["verdict"], "different");

    proxy.close();
    znodes.set(path, &text).unwrap();
    let failed = failed_pass(&mut watch);
    let problem = failed["problem"].as_str().unwrap();
    assert!(problem.contains("no server could be reached within"), "{problem}");
    wait_for_session_expiry();
    proxy.open();
    let pass = watch.next_full_pass();
    assert_eq!(pass["verdict"], "equal", "{pass}");
}

/// Waits for a failed pass and returns its summary.
fn failed_pass(watch: &mut VerifyWatch) -> Value {
    loop {
        let pass = watch.end_of_pass();
        if pass["kind"] == "failed" {
            return pass;
        }
    }
}

/// Asserts that `verify` fails if ZooKeeper becomes unreachable during a pass.
pub(crate) fn assert_zookeeper_loss_fails_the_pass(cluster: &DualWrite) {
    let proxy = Proxy::start(&cluster.legacy.zookeeper.address).unwrap();
    let mut slow = verify_through(cluster, &proxy);
    slow.args(["--znodes-per-second", "500"]);
    let output = std::thread::scope(|scope| {
        let thread = scope.spawn(|| slow.output().unwrap());
        pause(Duration::from_secs(1));
        proxy.close();
        thread.join().unwrap()
    });
    assert_not_compared(&output, "no server could be reached within");
}

/// Asserts that `verify` times out when the controller is paused or stopped.
pub(crate) fn assert_leaderless_quorum_times_out(cluster: &mut DualWrite) {
    let short_timeout = cluster.legacy.brokers.dir.join("impatient.properties");
    std::fs::write(
        &short_timeout,
        "request.timeout.ms=1000\ndefault.api.timeout.ms=3000\n",
    )
    .unwrap();
    let mut short_timeout = {
        let mut command = verify(cluster, &ensemble(cluster), &quorum(cluster));
        command.arg("--command-config").arg(short_timeout);
        command
    };
    cluster.kraft.pause_controllers().unwrap();
    let paused = short_timeout.output();
    cluster.kraft.resume_controllers().unwrap();
    assert_not_compared(&paused.unwrap(), "no quorum leader found");
    assert_verify_equal(cluster, DUAL_WRITE);

    cluster.kraft.stop_controllers().unwrap();
    let stopped = short_timeout.output();
    cluster.kraft.start_controllers().unwrap();
    assert_not_compared(&stopped.unwrap(), "is not accepting connections");
}

/// Builds a `verify` command that reaches ZooKeeper through a proxy, with a short session timeout.
fn verify_through(cluster: &DualWrite, proxy: &Proxy) -> Command {
    let text = std::fs::read_to_string(old_config(cluster)).unwrap();
    let short_timeout = cluster.legacy.brokers.dir.join("impatient-broker.properties");
    let milliseconds = SESSION_TIMEOUT.as_millis();
    std::fs::write(
        &short_timeout,
        format!("{text}zookeeper.session.timeout.ms={milliseconds}\n"),
    )
    .unwrap();
    let mut command = Command::new(crate::PROGRAM);
    command
        .args(["verify", "--json", "--settle", "2s", "--from"])
        .arg(format!("zk://{}/kafka", proxy.address))
        .arg("--old-config")
        .arg(short_timeout)
        .args(["--target", &quorum(cluster)]);
    command
}

fn wait_for_session_expiry() {
    pause(SESSION_TIMEOUT * 2);
}

/// Asserts that the command exited with status 2 and this text in its error.
fn assert_not_compared(output: &Output, text: &str) {
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(stderr.contains(text), "{stderr}");
    assert!(!String::from_utf8_lossy(&output.stdout).contains("equal"));
}
