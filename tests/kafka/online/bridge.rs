//! Runs an online migration with kraft-bridge controllers.

use std::time::Duration;

use kraft_bridge_harness::{DualWrite, Migrator, wait_for};
use serde_json::Value;

use crate::serve;
use crate::verify::support::{
    admin_command, ensemble, old_config, quorum, report, verify_with_settle, zookeeper_jaas,
};

/// Three kraft-bridge controllers.
pub(crate) const BRIDGE: Migrator = Migrator {
    count: 3,
    program: Some(serve),
    dual_write_message: "ZooKeeper is in sync with the metadata log",
    settings: &[],
};

/// Timeout for the initial copy.
const COPY_TIMEOUT: Duration = Duration::from_mins(1);

/// Asserts that, before any broker is in migration mode, the log has the cluster and ZooKeeper has no
/// `/migration`.
pub(crate) fn assert_shadow_is_equal(cluster: &mut DualWrite) {
    let copied = "Copied ZooKeeper metadata into the log";
    cluster
        .kraft
        .wait_for_controller_log(copied, COPY_TIMEOUT)
        .unwrap();
    let output = verify_with_settle("10s", cluster, &ensemble(cluster), &quorum(cluster)).output();
    let report = report(&output.unwrap());
    assert_eq!(report["verdict"], "equal", "{report:#}");
    assert_eq!(report["relation"], "shadow");
    assert!(report["zookeeper"]["migration"].is_null(), "{report:#}");
}

/// Timeout for a parity check after a change.
const PARITY_TIMEOUT: Duration = Duration::from_mins(3);

/// Waits until `finalize` has no blockers, and returns its confirmation token.
pub(crate) fn confirmation_token(cluster: &DualWrite) -> String {
    let mut token = String::new();
    let is_ready = wait_for(PARITY_TIMEOUT, || {
        let (status, output) = run_json(cluster, "finalize", &[]);
        token = output["confirmationToken"]
            .as_str()
            .unwrap_or_default()
            .to_owned();
        (status == 0).then_some(()).ok_or_else(|| format!("{output:#}"))
    });
    is_ready.unwrap();
    token
}

/// Finalizes the migration like an operator: preview first, then confirm.
pub(crate) fn finalize(cluster: &DualWrite) {
    let token = confirmation_token(cluster);
    let (status, output) = run_json(cluster, "finalize", &["--apply", "--confirm", &token]);
    assert_eq!(
        (status, &output["state"], &output["blockers"]),
        (0, &"PostMigration".into(), &Value::Array(Vec::new())),
        "{output:#}"
    );
}

/// Returns the exit code and JSON output of the dry run of `rollback`, with its rehearsal.
pub(crate) fn rehearse(cluster: &DualWrite) -> (i32, Value) {
    run_with_zk(cluster, "rollback", &[])
}

/// Runs a command that reads both ZooKeeper and KRaft. Returns its exit code and JSON output.
pub(crate) fn run_with_zk(cluster: &DualWrite, command: &str, options: &[&str]) -> (i32, Value) {
    let (ensemble, old_config) = (ensemble(cluster), old_config(cluster));
    let jaas = zookeeper_jaas(cluster);
    let mut arguments = vec!["--from", &ensemble, "--old-config", old_config.to_str().unwrap()];
    arguments.extend(jaas.as_deref());
    arguments.extend(options);
    run_json(cluster, command, &arguments)
}

/// Runs a command against the quorum, whose URI follows the options. Returns its exit code and JSON output.
pub(crate) fn run_json(cluster: &DualWrite, command: &str, options: &[&str]) -> (i32, Value) {
    let output = admin_command(cluster, command)
        .args(options)
        .arg(quorum(cluster))
        .output()
        .unwrap();
    (output.status.code().unwrap(), report(&output))
}
