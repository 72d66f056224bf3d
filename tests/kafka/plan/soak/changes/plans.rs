//! The loss of a plan, or of its state.

use std::fs;

use itertools::Itertools;

use super::operator::EXECUTOR;
use crate::plan::migration::Migration;

/// Deletes the plan's state. The dry run of `command` must still find steps, and pass.
pub(super) fn lose_state(migration: &Migration, command: &str) {
    println!("# The plan's state is lost\n");
    fs::remove_dir_all(migration.cluster.dir.join("plan/state")).unwrap();
    let history = migration.history();

    let output = migration.run(&format!("{command} plan {EXECUTOR}"), 0);

    assert!(output.contains("--apply") && !output.contains("nothing to do"));
    assert_eq!(migration.history(), history);
}

/// Deletes the plan, and creates another from the files on the hosts.
pub(super) fn lose_and_adopt(migration: &Migration, options: &str) {
    println!("# The plan is lost\n");
    let cluster = &migration.cluster;
    fs::remove_dir_all(cluster.dir.join("plan")).unwrap();
    let nodes = cluster
        .broker_ids()
        .into_iter()
        .chain(migration.controllers.clone());
    let files = nodes
        .map(|id| cluster.hook.host_file(id).display().to_string())
        .join(" ");
    migration.run(
        &format!("plan --method online --broker-config {files} --output plan {options}"),
        0,
    );
}
