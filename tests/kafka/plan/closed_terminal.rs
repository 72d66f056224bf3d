//! A run whose terminal is closed while a broker is stopped.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use kraft_bridge_harness::HookedOptions;
use kraft_bridge_harness::versions::KAFKA_3_9;

use super::migration::Migration;

/// Sends SIGHUP to `apply` before and after each stop, as the kernel and the shell do.
const HOOK: &str = r#"#!/bin/sh
[ $1 != stop ] || kill -HUP $PPID
./hook "$@" || exit
[ $1 != stop ] || kill -HUP $PPID
"#;

#[test]
fn closed_terminal_does_not_end_a_restart() {
    let migration = Migration::start("plan-closed-terminal", HookedOptions::new(KAFKA_3_9, 1), &[3000]);
    migration.plan("online", "");
    migration.write_script("closing-hook", HOOK);

    let output = migration.run("apply plan --hook ./closing-hook --timeout 4m --yes", 1);

    assert!(output.contains("paused at step") && !output.contains("not ready:"));
    assert_eq!(migration.starts_of(1).len(), 2);
    migration.assert_running(&[1], Some("kafka-old"));

    let errors = migration.cluster.dir.join("stderr");
    let mut command = migration
        .cluster
        .command("rollback plan --apply --hook ./hook --timeout 4m");
    command
        .stdout(Stdio::piped())
        .stderr(fs::File::create(&errors).unwrap());
    let mut rollback = command.spawn().unwrap();
    let mut lines = BufReader::new(rollback.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("restarting broker 1")));
    drop(lines);

    assert_eq!(rollback.wait().unwrap().code(), Some(1));
    assert!(
        fs::read_to_string(errors)
            .unwrap()
            .contains("the rollback is paused")
    );
    migration.assert_running(&[1], Some("kafka-old"));
    migration.run("rollback plan --apply", 0);
}
