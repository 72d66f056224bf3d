//! Starts after which Kafka's retention would delete fresh records.

use std::fs;

use super::{ROLLBACK, assert_finding, contents, damage, restart, start, witness};
use crate::PROGRAM;
use crate::plan::migration::APPLY;

/// Kafka loads the logs in the order of the directory, and continues with the others after it has rejected one.
const STRAY_FILE: &str = "touch $(ls -U | grep -m 1 '^healthy-')/dump.log";
/// The prefix of a command whose clock is nine hours ahead. Unlike `faketime` itself, it adds no parent process.
const AHEAD: &str =
    "env LD_PRELOAD=$(faketime -m -f +0 printenv LD_PRELOAD) FAKETIME=+9h FAKETIME_DONT_FAKE_MONOTONIC=1";

#[test]
#[ignore = "soak test"]
fn start_after_a_failed_load_recovers_the_logs() {
    let migration = start("plan-replicas-failed-load", 2, "1,2", &[]);
    let assignment = ["1,2"; 200].join(";");
    witness(
        &migration,
        &[&format!("assign healthy {assignment}"), "produce healthy 5 100 5"],
    );
    // Broker 2 becomes the controller, which restarts last.
    restart(&migration, 1, "kafka-old", "broker-1.properties");
    let before = contents(&migration);
    migration.plan("online", "");
    let remove_cause = || {
        let replicas = fs::read_dir(migration.cluster.dir.join("data/broker-1")).unwrap();
        let mut files = replicas.map(|replica| replica.unwrap().path().join("dump.log"));
        fs::remove_file(files.find(|file| file.exists()).unwrap()).unwrap();
    };

    for (command, status) in [(&*format!("{APPLY} --limit 1"), 1), (ROLLBACK, 0)] {
        damage(&migration, 1, STRAY_FILE);
        let output = migration.run(command, 1);
        assert!(output.contains("node 1 exited"));
        assert_finding(&output, "warning[recovery-forced]", "broker 1");

        remove_cause();
        assert!(!migration.run(command, status).contains("error["));
        assert_eq!(contents(&migration), before);
    }
}

#[test]
#[ignore = "soak test"]
fn broker_does_not_start_with_a_wrong_clock() {
    let migration = start("plan-replicas-clock", 2, "1,2", &[]);
    witness(
        &migration,
        &[
            "assign recent 1,2;2,1 retention.ms=21600000",
            "produce recent 100 100 5",
        ],
    );
    let (dir, before) = (&migration.cluster.dir, contents(&migration));
    // While the file `ahead` exists, the clock of broker 1 and of its tasks is nine hours ahead.
    let clock = format!(
        "[ $id != 1 ] || [ ! -e {}/ahead ] || clock=\"{AHEAD}\"",
        dir.display()
    );
    let launcher = fs::read_to_string(dir.join("programs/kafka-old")).unwrap();
    let launcher = launcher.replacen("\nexec", &format!("\n{clock}\nexec $clock"), 1);
    migration.write_script("programs/kafka-old", &launcher);
    let node_hook = format!("#!/bin/sh\nid=$1\n{clock}\nexec $clock '{PROGRAM}' run-task\n");
    migration.write_script("node-hook", &node_hook);
    let reboot = r#"[ "$1 $2" != "stop 1" ] || [ ! -e reboot ] || mv reboot ahead"#;
    migration.write_script(
        "rebooting-hook",
        &format!("#!/bin/sh\n{reboot}\nexec ./hook \"$@\"\n"),
    );
    migration.plan("online", "");
    let apply = "apply plan --hook ./rebooting-hook --node-hook ./node-hook --timeout 4m --limit 2";

    fs::write(dir.join("ahead"), "").unwrap();
    let history = migration.history();
    assert_finding(&migration.run(apply, 1), "error[clock-differs]", "9 h");
    assert_eq!(migration.history(), history);

    fs::rename(dir.join("ahead"), dir.join("reboot")).unwrap();
    for command in [apply, "rollback plan --apply --timeout 4m"] {
        assert_finding(&migration.run(command, 1), "error[clock-differs]", "9 h");
        migration.assert_running(&[1], None);
    }

    fs::remove_file(dir.join("ahead")).unwrap();
    migration.run("rollback plan --apply --timeout 4m", 0);
    assert_eq!(contents(&migration), before);
}
