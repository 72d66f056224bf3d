//! Our controllers, as those that migrate a cluster.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{DualWrite, Migrator, wait_for};
use serde_json::Value;

use crate::support::{ensemble, old_config, quorum, report, verify_after};

/// Three controllers of ours.
pub(crate) const OURS: Migrator = Migrator {
    count: 3,
    program: Some((serve, "serving")),
    in_dual_write: "ZooKeeper and the log hold the same",
};

/// Our program as a controller with this configuration file.
pub(crate) fn serve(config: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kraft-bridge"));
    command.args(["serve", "--config"]).arg(config);
    command.env("RUST_LOG", "info");
    command
}

/// Longest time until controllers that have started hold a copy.
const COPIED: Duration = Duration::from_mins(1);

/// Before any broker knows of the controllers: the log holds the cluster, and ZooKeeper has no word of it.
pub(crate) fn the_shadow_is_equal(cluster: &mut DualWrite) {
    let copied = "the log holds what ZooKeeper does";
    cluster
        .kraft
        .wait_until_a_controller_logs(copied, COPIED)
        .unwrap();
    let output = verify_after("10s", cluster, &ensemble(cluster), &quorum(cluster)).output();
    let report = report(&output.unwrap());
    assert_eq!(report["verdict"], "equal", "{report:#}");
    assert_eq!(report["relation"], "shadow");
    assert!(report["zookeeper"]["migration"].is_null(), "{report:#}");
}

/// Longest time until the controllers have compared both stores after a change.
const COMPARED: Duration = Duration::from_mins(3);

/// Waits until nothing is in the way of ending the migration, and returns the word that it takes.
pub(crate) fn word_to_finalize(cluster: &DualWrite) -> String {
    let mut word = String::new();
    let is_ready = wait_for(COMPARED, || {
        let (status, standing) = ask(cluster, "finalize", &[]);
        word = standing["confirm"].as_str().unwrap_or_default().to_owned();
        (status == 0).then_some(()).ok_or_else(|| format!("{standing:#}"))
    });
    is_ready.unwrap();
    word
}

/// Ends the migration as a person does, who looks first.
pub(crate) fn finalize(cluster: &DualWrite) {
    let word = word_to_finalize(cluster);
    let (status, standing) = ask(cluster, "finalize", &["--apply", "--confirm", &word]);
    assert_eq!(
        (status, &standing["state"], &standing["obstacles"]),
        (0, &"PostMigration".into(), &Value::Array(Vec::new())),
        "{standing:#}"
    );
}

/// Exit status and answer of `rehearse`.
pub(crate) fn rehearse(cluster: &DualWrite) -> (i32, Value) {
    ask_of_both(cluster, "rehearse", &[])
}

/// Exit status and answer of a command that looks at ZooKeeper as well.
pub(crate) fn ask_of_both(cluster: &DualWrite, command: &str, options: &[&str]) -> (i32, Value) {
    let (ensemble, old_config) = (ensemble(cluster), old_config(cluster));
    let from = ["--from", &ensemble, "--old-config", old_config.to_str().unwrap()];
    ask(cluster, command, &[&from, options].concat())
}

/// Exit status and answer of a command that asks the controllers, who are named behind the options.
pub(crate) fn ask(cluster: &DualWrite, command: &str, options: &[&str]) -> (i32, Value) {
    let mut asking = Command::new(env!("CARGO_BIN_EXE_kraft-bridge"));
    let output = asking
        .args([command, "--json"])
        .args(options)
        .arg(quorum(cluster))
        .output()
        .unwrap();
    (output.status.code().unwrap(), report(&output))
}
