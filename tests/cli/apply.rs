//! `apply` and the node tasks, as far as they need no cluster.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_bridge_files::DirLock;
use rustix::fs::{CWD, Mode, mkfifoat};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::plan::{CAPTURE, plan_on};
use crate::support::{PROGRAM, kraft_bridge, names, tree};

/// Writes an offline plan for a cluster that is not running, and returns its path.
pub(crate) fn offline_plan(dir: &Path) -> PathBuf {
    // A run polls its hosts, and a resolver can take seconds for each name that does not exist.
    let hosts = ["127.0.9.1", "127.0.9.2", "127.0.9.3", "127.0.9.4", "127.0.9.5"];
    plan_on(dir, "offline", &[1, 2, 3], hosts).assert().success();
    dir.join("plan")
}

/// Runs a command on a plan, and returns its exit code and all its output.
pub(crate) fn run(command: &str, plan: &Path, options: &[&str]) -> (i32, String) {
    let output = kraft_bridge()
        .arg(command)
        .arg(plan)
        .args(options)
        .output()
        .unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap(), text)
}

/// Returns a request for controller 3000 with all files of the plan.
pub(crate) fn request(plan: &Path, task: &str) -> Value {
    let mut files = tree(plan);
    files.insert("state/cluster.capture".into(), fs::read(CAPTURE).unwrap());
    files.insert(
        "encoder-secrets.properties".into(),
        files[Path::new("nodes/1/original.properties")].clone(),
    );
    let manifest: Value = serde_json::from_slice(&files[Path::new("plan.json")]).unwrap();
    let files = files
        .iter()
        .map(|(name, bytes)| (name.display().to_string(), json!(STANDARD.encode(bytes))));
    json!({
        "id": "1", "version": env!("KRAFT_BRIDGE_BUILD_ID"), "task": task, "input": null,
        "node": 3000, "plan": "/the/plan",
        "manifest": manifest, "files": files.collect::<serde_json::Map<_, _>>(),
    })
}

pub(crate) fn run_task(request: &Value) -> Value {
    let result = kraft_bridge()
        .arg("run-task")
        .write_stdin(request.to_string())
        .assert()
        .success();
    serde_json::from_slice(&result.get_output().stdout).unwrap()
}

#[test]
fn no_hook_runs_while_the_cluster_cannot_be_observed() {
    let dir = tempfile::tempdir().unwrap();
    let (plan, hook) = (offline_plan(dir.path()), dir.path().join("hook"));
    fs::write(&hook, "#!/bin/sh\ntouch \"$0.ran\"\n").unwrap();
    let options = ["--hook", hook.to_str().unwrap(), "--yes", "--timeout", "1s"];

    let (code, text) = run("apply", &plan, &options);
    assert!(code == 2 && text.contains("is not an executable file"), "{text}");

    fs::set_permissions(&hook, fs::Permissions::from_mode(0o755)).unwrap();
    let (code, text) = run("apply", &plan, &options);
    assert!(
        code == 1 && text.contains("ZooKeeper") && text.contains("kraft-bridge apply"),
        "{text}"
    );
    assert!(!dir.path().join("hook.ran").exists());
}

#[test]
fn apply_reuses_the_executor_of_the_last_run() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    run("apply", &plan, &["--hook", "/bin/true", "--timeout", "1s"]);

    let (code, text) = run("apply", &plan, &["--timeout", "1s"]);

    assert!(code == 1 && text.contains("--hook /bin/true"), "{text}");
}

/// Writes `state/executor.json` as version 0.3.0 did.
fn save_executor_of_0_3_0(plan: &Path, hook: Option<&str>, ansible: Option<&str>) {
    let options = json!({"hook": hook, "nodeHook": null, "ansible": ansible});
    fs::create_dir_all(plan.join("state")).unwrap();
    fs::write(plan.join("state/executor.json"), options.to_string()).unwrap();
}

#[test]
fn apply_reuses_the_hook_that_0_3_0_saved() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    save_executor_of_0_3_0(&plan, Some("/bin/true"), None);

    let (code, text) = run("apply", &plan, &["--timeout", "1s"]);

    assert!(code == 1 && text.contains("--hook /bin/true"), "{text}");
}

#[test]
fn inventory_that_0_3_0_saved_requires_a_new_executor() {
    const REMOVED: &str = "`apply --ansible`, which was removed";
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    save_executor_of_0_3_0(&plan, None, Some("/etc/ansible/hosts"));
    let run_unwrapped = |command: &str, options: &[&str]| {
        let (code, text) = run(command, &plan, options);
        (code, itertools::join(text.split_whitespace(), " "))
    };

    for command in ["apply", "rollback"] {
        let (code, text) = run_unwrapped(command, &["--timeout", "1s"]);
        assert!(code == 2 && text.contains(REMOVED), "{command}: {text}");
        assert!(
            text.contains("--node-hook SCRIPT") && text.contains("--manual"),
            "{text}"
        );
    }
    let (_, text) = run_unwrapped("status", &[]);
    assert!(!text.contains("--ansible"), "{text}");

    for options in [
        &["--hook", "/bin/true", "--timeout", "1s"][..],
        &["--timeout", "1s"],
    ] {
        let (code, text) = run_unwrapped("apply", options);
        assert!(code == 1 && text.contains("--hook /bin/true"), "{text}");
    }
}

#[test]
fn plan_that_was_not_applied_cannot_be_finalized_or_verified() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    for (command, options, expected_code, expected) in [
        (
            "finalize",
            &["--apply", "--yes"][..],
            1,
            "has not reached the last point of rollback",
        ),
        ("verify", &[], 2, "nothing to compare"),
        (
            "rollback",
            &["--hook", "/bin/true", "--timeout", "1s"],
            1,
            "neither ZooKeeper nor a controller responds",
        ),
    ] {
        let (code, text) = run(command, &plan, options);
        assert!(
            code == expected_code && text.contains(expected),
            "{command}: {text}"
        );
    }
}

#[test]
fn accepted_blocker_is_saved_in_the_plan() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());

    run(
        "apply",
        &plan,
        &["--accept", "setting-changed@num.partitions", "--hook", "missing"],
    );

    let manifest: Value = serde_json::from_slice(&fs::read(plan.join("plan.json")).unwrap()).unwrap();
    assert_eq!(manifest["accepted"], json!(["setting-changed@num.partitions"]));
}

#[test]
fn rollback_saves_an_accepted_blocker_only_with_apply() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    let options = ["--accept", "setting-changed", "--hook", "missing", "--apply"];
    for (options, is_saved) in [(&options[..4], false), (&options[..], true)] {
        run("rollback", &plan, options);
        let manifest = fs::read_to_string(plan.join("plan.json")).unwrap();
        assert_eq!(manifest.contains(options[1]), is_saved);
    }
}

#[test]
fn controller_tasks_can_be_repeated_and_undone() {
    let dir = tempfile::tempdir().unwrap();
    let (plan, log_dir) = (offline_plan(dir.path()), dir.path().join("controllers/3000"));

    let first = run_task(&request(&plan, "prepare"));
    assert!(
        first["result"]["Err"].is_null() && first["result"]["Ok"]["digest"].is_string(),
        "{first:#}"
    );
    assert_eq!(
        run_task(&request(&plan, "prepare"))["result"]["Ok"]["digest"],
        first["result"]["Ok"]["digest"]
    );
    assert!(log_dir.join("__cluster_metadata-0").is_dir());

    for _ in 0..2 {
        assert_eq!(run_task(&request(&plan, "undo"))["result"]["Err"], Value::Null);
    }
    let aside = [".kraft-bridge-aside.attempt-1", ".kraft-bridge-aside.attempt-2"];
    assert_eq!(names(&log_dir), aside);
}

#[test]
fn node_is_running_while_its_directory_is_locked() {
    let dir = tempfile::tempdir().unwrap();
    let request = request(&offline_plan(dir.path()), "find-process");
    assert_eq!(run_task(&request)["result"]["Ok"]["report"]["isRunning"], false);

    let log_dir = dir.path().join("controllers/3000");
    fs::create_dir_all(&log_dir).unwrap();
    let _lock = DirLock::try_acquire(&log_dir).unwrap();

    assert_eq!(run_task(&request)["result"]["Ok"]["report"]["isRunning"], true);
}

#[test]
fn failed_task_names_the_file_in_the_plan() {
    let dir = tempfile::tempdir().unwrap();
    let mut request = request(&offline_plan(dir.path()), "prepare");
    request["files"]["nodes/3000/server.properties"] = json!("");

    let problem = run_task(&request)["result"]["Err"].to_string();

    assert!(
        problem.contains("/the/plan/nodes/3000/server.properties"),
        "{problem}"
    );
}

#[test]
fn unpacked_secrets_do_not_outlast_an_interrupted_task() {
    let dir = tempfile::tempdir().unwrap();
    let (plan, temporary) = (offline_plan(dir.path()), tempfile::tempdir().unwrap());
    let start = |task: &str| {
        let file = dir.path().join(task);
        fs::write(&file, request(&plan, task).to_string()).unwrap();
        let mut command = Command::new(PROGRAM);
        command.arg("run-task").env("TMPDIR", temporary.path());
        command.stdout(tempfile::tempfile().unwrap());
        command.stdin(fs::File::open(file).unwrap()).spawn().unwrap()
    };
    let count = || names(temporary.path()).len();
    // The task blocks while it reads this file.
    let pipe = dir.path().join("controllers/3000/meta.properties");
    fs::create_dir_all(pipe.parent().unwrap()).unwrap();
    mkfifoat(CWD, &pipe, Mode::RWXU).unwrap();

    for (signal, left) in [(Signal::KILL, 1), (Signal::TERM, 0), (Signal::HUP, 0)] {
        let mut task = start("undo");
        let _writer = fs::File::create(&pipe).unwrap();
        start("find-process").wait().unwrap();
        assert_eq!(count(), 1, "only the running task has a directory");
        kill_process(Pid::from_child(&task), signal).unwrap();
        assert!(!task.wait().unwrap().success());
        assert_eq!(count(), left, "{signal:?}");
    }
}

#[test]
fn request_cannot_write_outside_its_directory() {
    let dir = tempfile::tempdir().unwrap();
    let (mut request, outside) = (
        request(&offline_plan(dir.path()), "undo"),
        dir.path().join("outside"),
    );
    request["files"][outside.to_str().unwrap()] = json!("");

    kraft_bridge()
        .arg("run-task")
        .write_stdin(request.to_string())
        .assert()
        .code(2);

    assert!(!outside.exists());
}
