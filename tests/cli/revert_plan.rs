//! `revert PLAN` and its node tasks, as far as they need no cluster.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::apply::{offline_plan, request, run, run_task};
use crate::support::{names, tree};

const REVERT_TO_3_9: &str = "revert --to 3.9 --hook /bin/true --node-hook /bin/false --timeout 1s";

/// The steps of a revert to Kafka 2.8. No journal of a release has a revert.
const REVERT_STEPS: &str = r#"[
    {"run": [{"revert": "export"}, "voters"]}, {"cluster": {"revert": "check"}},
    {"run": [{"revert": "check"}, "brokers"]}, {"cluster": {"check-transactions": "revert-stop"}},
    "confirm-outage", "stop-brokers", "stop-controllers",
    {"run": [{"revert": "export-final"}, "all"]}, {"cluster": {"revert": "check-final"}},
    {"run": [{"revert": "check-final"}, "brokers"]}, {"cluster": {"check-transactions": "revert-start"}},
    {"run": [{"revert": "check-stopped"}, "all"]}, {"cluster": {"revert": "apply"}},
    {"run": [{"revert": "apply"}, "brokers"]}, {"run": [{"revert": "check-stopped"}, "all"]},
    {"start-brokers": {"program": "kafka-old", "stage": "original"}}, {"await": "leaders"}, {"await": "replicas"},
    {"cluster": {"revert": "verify"}}, {"run": [{"revert": "set-aside"}, "controllers"]}
]"#;

/// Appends a run to the journal: its beginning, the steps that it finished, and one action.
fn append(plan: &Path, goal: Value, finished: &[Value], action: Value) {
    let manifest: Value = serde_json::from_slice(&fs::read(plan.join("plan.json")).unwrap()).unwrap();
    let journal = include_str!("../../fixtures/journals/0.3.0-offline/journal.jsonl");
    let mut header: Value = serde_json::from_str(journal.lines().next().unwrap()).unwrap();
    if goal != "migrate" {
        header["steps"] = serde_json::from_str(REVERT_STEPS).unwrap();
    }
    header["goal"] = goal;
    header["plan"]["clusterId"] = manifest["clusterId"].clone();
    let mut entries = vec![header];
    entries.extend(
        finished
            .iter()
            .map(|step| json!({"time": 0, "event": "finished", "step": step})),
    );
    entries.push(json!({"time": 0, "event": "executing", "action": action}));
    let path = plan.join("state/journal.jsonl");
    fs::create_dir_all(plan.join("state")).unwrap();
    let mut text = fs::read_to_string(&path).unwrap_or_default();
    text.extend(entries.iter().map(|entry| format!("{entry}\n")));
    fs::write(path, text).unwrap();
}

/// Records that a broker was started in KRaft mode.
fn pass_point_of_no_return(plan: &Path) {
    let checks = [
        json!({"cluster": "preflight"}),
        json!({"run": ["check", "all"]}),
        json!({"cluster": "record-activity"}),
        json!({"cluster": {"check-transactions": "offline-stop"}}),
    ];
    let start = json!({"start": [{"node": 1, "program": "kafka-new", "stage": "final"}]});
    append(plan, json!("migrate"), &checks, start);
}

/// Asserts the exit code and a part of the output, wherever its lines are wrapped.
fn assert_run(plan: &Path, line: &str, expected_code: i32, expected: &str) {
    let words: Vec<&str> = line.split(' ').collect();
    let (code, text) = run(words[0], plan, &words[1..]);
    let text = itertools::join(text.split_whitespace(), " ");
    assert!(
        code == expected_code && text.contains(expected),
        "{line}: {code} {text}"
    );
}

#[test]
fn journal_without_a_format_names_the_fix() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    let header = json!({"time": 0, "event": "began", "goal": "migrate", "plan": "offline migration"});
    fs::create_dir_all(plan.join("state")).unwrap();
    fs::write(plan.join("state/journal.jsonl"), format!("{header}\n")).unwrap();

    assert_run(&plan, "revert", 2, "use the kraft-bridge build that wrote it");
}

#[test]
fn revert_requires_an_attempt_to_start_the_brokers() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    assert_run(&plan, "revert", 1, "kraft-bridge rollback PLAN");
    assert_run(&plan, "revert --apply --yes", 2, "kraft-bridge rollback PLAN");

    pass_point_of_no_return(&plan);
    // Only the nodes can show that the start had no effect.
    assert_run(
        &plan,
        "rollback --hook /bin/true --node-hook /bin/false --timeout 1s",
        1,
        "run-task` failed",
    );
    assert_run(&plan, "revert --undo", 1, "no response from brokers 1, 2, 3");
    assert_run(&plan, "revert --to 2.7", 2, "older than Kafka 2.8");
}

#[test]
fn revert_in_progress_fixes_the_release_and_blocks_other_commands() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    pass_point_of_no_return(&plan);
    let checks = [
        json!({"run": [{"revert": "export"}, "voters"]}),
        json!({"cluster": {"revert": "check"}}),
        json!({"run": [{"revert": "check"}, "brokers"]}),
        json!({"cluster": {"check-transactions": "revert-stop"}}),
        json!("confirm-outage"),
    ];
    append(
        &plan,
        json!({"revert": "2.8"}),
        &checks,
        json!({"stop": [1, 2, 3]}),
    );

    assert_run(&plan, "revert --to 3.9 --apply", 2, "revert is to Kafka 2.8");
    for (command, code) in [
        ("apply", 2),
        ("finalize", 1),
        ("rollback", 1),
        ("verify", 2),
        ("preflight", 2),
    ] {
        assert_run(&plan, command, code, "a revert is in progress");
    }
}

#[test]
fn dry_run_leaves_only_logs_in_the_plan() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    pass_point_of_no_return(&plan);
    let before = tree(&plan);

    assert_run(&plan, REVERT_TO_3_9, 1, "plan/state/logs/node-");

    let mut after = tree(&plan);
    after.retain(|name, _| !name.starts_with("state/logs") && name != Path::new("state/lock"));
    assert_eq!(after, before);
}

#[test]
fn revert_writes_the_files_of_a_newer_release_and_keeps_edits() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    pass_point_of_no_return(&plan);
    let line = &format!("{REVERT_TO_3_9} --apply");
    let file = plan.join("nodes/2/revert-3.9.properties");

    assert_run(&plan, line, 1, "run-task` failed");
    let edited = fs::read_to_string(&file).unwrap() + "num.io.threads=3\n";
    fs::write(&file, &edited).unwrap();
    assert_run(&plan, line, 1, "run-task` failed");
    assert_eq!(fs::read_to_string(&file).unwrap(), edited);

    let file = fs::File::options().write(true).open(file).unwrap();
    file.set_modified(std::time::UNIX_EPOCH).unwrap();
    assert_run(&plan, line, 2, "original.properties was edited");
    assert_run(
        &plan,
        REVERT_TO_3_9,
        2,
        "plan/nodes/2/original.properties was edited",
    );
}

#[test]
fn controller_is_exported_stamped_and_set_aside() {
    let dir = tempfile::tempdir().unwrap();
    let (plan, log_dir) = (offline_plan(dir.path()), dir.path().join("controllers/3000"));
    run_task(&request(&plan, "prepare"));
    let task = |name: &str| {
        let mut request = request(&plan, "");
        request["task"] = json!({"revert": name});
        request["input"] = json!({"release": "2.8", "stage": "final"});
        let response = run_task(&request);
        assert_eq!(response["result"]["Err"], Value::Null);
        response["result"]["Ok"].clone()
    };

    let exported = task("export-final");
    assert!(exported[1].is_string() && exported[0]["metadata"][0].is_string());
    assert_eq!(task("check-stopped")["metadata"], exported[0]["metadata"]);
    fs::write(log_dir.join("__cluster_metadata-0/quorum-state"), "{}").unwrap();
    assert_ne!(task("check-stopped")["metadata"], exported[0]["metadata"]);

    task("set-aside");
    assert_eq!(names(&log_dir), [".kraft-bridge-aside.attempt-1"]);
}

#[test]
fn only_apply_saves_an_accepted_blocker() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    pass_point_of_no_return(&plan);
    let options = [
        "--accept",
        "revert-unclean-election",
        "--hook",
        "missing",
        "--apply",
    ];
    for (options, is_saved) in [(&options[..4], false), (&options[..], true)] {
        run("revert", &plan, options);
        let manifest = fs::read_to_string(plan.join("plan.json")).unwrap();
        assert_eq!(manifest.contains(options[1]), is_saved);
    }
}

#[test]
fn each_node_has_its_own_result() {
    let dir = tempfile::tempdir().unwrap();
    let (plan, hook) = (offline_plan(dir.path()), dir.path().join("hook"));
    pass_point_of_no_return(&plan);
    let script = "#!/bin/sh\n[ $1 != 2 ] || { echo no route >&2; exit 255; }\n";
    kraft_bridge_harness::hooked::write_script(&hook, script).unwrap();

    let line = format!(
        "rollback --hook /bin/true --node-hook {} --timeout 1s",
        hook.display()
    );

    assert_run(&plan, &line, 1, "node-2.log no route node 3 on");
    assert_run(&plan, &line, 1, "the output is not the response");
}
