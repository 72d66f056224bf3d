//! An online migration under load that the operator limits and interrupts.

use std::fs;
use std::process::Stdio;
use std::time::Duration;

use kraft_bridge_harness::tools::{Call, Tool, Tools, WITNESS};
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Process};

use crate::plan::migration::{APPLY, Migration, assert_no_loss};

/// A condition on the output of `apply` so far.
type Condition<'a> = &'a dyn Fn(&str) -> bool;

fn prints(text: &str) -> impl Fn(&str) -> bool {
    move |output| output.contains(text)
}

/// Starts `apply`, and presses Ctrl-C after each of `conditions`. Returns its output once it has exited.
fn interrupt_after(migration: &Migration, name: &str, conditions: &[Condition<'_>]) -> String {
    let arguments = format!("{APPLY} --interval 3s");
    let (command, file) = (
        migration.cluster.command(&arguments),
        migration.cluster.dir.join(name),
    );
    let mut apply = Process::start_with_stdin("apply", command, Stdio::piped(), &file).unwrap();
    let timeout = Duration::from_mins(5);
    let interrupted = conditions.iter().try_for_each(|condition| {
        apply.wait_until(timeout, |output| Ok(condition(output)))?;
        apply.signal("INT")
    });
    let status = interrupted.and_then(|()| apply.wait_for_exit(timeout));
    let output = apply.output().unwrap();
    println!("$ kraft-bridge {arguments}\n{output}");
    assert_eq!(status.unwrap().code(), Some(1));
    output
}

/// Returns the call that adds a replica of `moving-0` on broker 2, or changes the throttle of that reassignment.
fn reassign(migration: &Migration, throttle: u32) -> Call {
    let file = migration.cluster.dir.join("reassignment.json");
    let assignment = r#"{"version":1,"partitions":[{"topic":"moving","partition":0,"replicas":[1,2]}]}"#;
    fs::write(&file, assignment).unwrap();
    let arguments = format!(
        "--execute --additional --throttle {throttle} --reassignment-json-file {}",
        file.display()
    );
    migration.cluster.clients.admin(Tool::Reassign, &arguments)
}

#[test]
#[ignore = "soak test"]
fn migration_follows_the_pace_of_the_operator() {
    let options = HookedOptions {
        min_isr: 1,
        ..HookedOptions::new(KAFKA_3_9, 2)
    };
    let migration = Migration::start("plan-pace", options, &[3000]);
    let (clients, tools) = (&migration.cluster.clients, Tools::new(WITNESS).unwrap());
    let restarts = || migration.starts_of(1).len() + migration.starts_of(2).len() - 2;
    migration.plan("online", "");
    let load = clients.start_load().unwrap();

    let canary = migration.run(&format!("{APPLY} --limit 1"), 1);
    assert!(canary.contains("3 restarts remain") && restarts() == 1);

    let paused = interrupt_after(&migration, "once.out", &[&prints("restarting broker")]);
    assert!(paused.contains("paused at step") && !paused.contains("not ready:") && restarts() == 2);
    migration.assert_running(&[1, 2], Some("kafka-old"));
    migration.run(&format!("{APPLY} --until 15"), 1);
    assert_eq!(restarts(), 2);

    let calls = [
        clients.admin(Tool::Topics, "--create --topic moving --replica-assignment 1"),
        clients.witness("admin", "produce moving 4000 10000 4000"),
        reassign(&migration, 900),
    ];
    tools.run(&calls).unwrap();
    let exited = interrupt_after(&migration, "throttled.out", &[&prints("bytes/s")]);
    let exited = itertools::join(exited.split_whitespace(), " ");
    for expected in ["reassignment of 1 partition (moving-0)", "throttled to 900"] {
        assert!(exited.contains(expected), "expected {expected:?}");
    }
    let calls = [
        reassign(&migration, 1_000_000_000),
        clients.await_isr(),
        clients.admin(Tool::Topics, "--delete --topic moving"),
    ];
    tools.run(&calls).unwrap();

    let exited = interrupt_after(
        &migration,
        "twice.out",
        &[&|_| restarts() == 3, &prints("Ctrl-C again")],
    );
    assert!(exited.contains("not ready: node"));

    let at_question = interrupt_after(&migration, "question.out", &[&prints("Finalize the migration?")]);
    assert!(at_question.contains("paused at the last point of rollback"));
    migration.run(&format!("{APPLY} --yes --until levels"), 1);
    assert!(migration.run(APPLY, 1).contains("Enable the features"));
    assert!(clients.check_upgraded().is_err());

    migration.apply();
    assert_no_loss(load);
    migration.assert_complete();
}
