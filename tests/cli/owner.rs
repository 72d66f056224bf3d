//! Work on directories that belong to Kafka's user.
//!
//! Without root, the test's own user stands in for Kafka's. More tests with two users are in
//! `tests/kafka/privileges.rs`.

use std::fs::{self, Permissions};
use std::io::Read;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rustix::process::geteuid;
use serde_json::Value;

use crate::apply::{offline_plan, request, run_task};
use crate::prepare_broker::{BrokerHost, printed};

fn kafka_user() -> u32 {
    if geteuid().is_root() {
        4711
    } else {
        geteuid().as_raw()
    }
}

/// Returns `path` and everything below it, without following links.
fn entries(path: &Path) -> Vec<PathBuf> {
    let children = fs::read_dir(path)
        .into_iter()
        .flatten()
        .filter(|_| !path.is_symlink());
    children
        .flat_map(|entry| entries(&entry.unwrap().path()))
        .chain([path.to_owned()])
        .collect()
}

pub(crate) fn give_to_kafka(path: &Path) {
    for entry in entries(path) {
        lchown(entry, Some(kafka_user()), geteuid().is_root().then(kafka_user)).unwrap();
    }
}

pub(crate) fn assert_owned_by_kafka(path: &Path) {
    for entry in entries(path) {
        assert_eq!(entry.symlink_metadata().unwrap().uid(), kafka_user(), "{entry:?}");
    }
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
}

/// Runs a task on controller 3000, and returns the JSON of its output, or its problem.
fn task(plan: &Path, name: &str) -> Result<String, String> {
    let result: Result<Value, String> =
        serde_json::from_value(run_task(&request(plan, name))["result"].take()).unwrap();
    result.map(|output| output.to_string())
}

#[test]
fn prepare_broker_rejects_a_link_in_place_of_a_file() {
    for name in ["a/.lock", "a/orders-0/partition.metadata"] {
        let host = BrokerHost::new();
        host.write("outside", "");
        symlink(host.path("outside"), host.path(name)).unwrap();
        give_to_kafka(&host.path("a"));
        for command in [
            host.prepare(&[]),
            host.prepare(&["--apply"]),
            host.command(&["--undo"]),
        ] {
            let error = printed(command, 2).1;
            assert!(error.contains(name) && error.contains("symbolic"), "{error}");
        }
        assert_eq!(host.path("outside").metadata().unwrap().uid(), geteuid().as_raw());
    }
}

#[test]
fn task_rejects_a_lock_file_that_is_a_link() {
    let dir = tempfile::tempdir().unwrap();
    let (plan, data) = (offline_plan(dir.path()), dir.path().join("controllers/3000"));
    task(&plan, "prepare").unwrap();
    let outside = tempfile::NamedTempFile::new().unwrap();
    symlink(&outside, data.join(".lock")).unwrap();
    give_to_kafka(&data);

    assert!(task(&plan, "undo").unwrap_err().contains("symbolic link"));
    assert_eq!(outside.path().metadata().unwrap().uid(), geteuid().as_raw());
}

#[test]
fn task_has_only_the_permissions_of_kafkas_user() {
    let dir = tempfile::tempdir().unwrap();
    let (plan, data) = (offline_plan(dir.path()), dir.path().join("controllers/3000"));
    task(&plan, "prepare").unwrap();
    give_to_kafka(&data);
    set_mode(&data.join("meta.properties"), 0);

    assert!(task(&plan, "undo").unwrap_err().contains("Permission denied"));
}

#[test]
fn reader_threads_have_only_the_permissions_of_kafkas_user() {
    let host = BrokerHost::new();
    for name in ["a", "b"] {
        give_to_kafka(&host.path(name));
    }
    printed(host.prepare(&["--apply"]), 0);
    set_mode(&host.path("a/orders-0/partition.metadata"), 0);

    for command in [host.prepare(&[]), host.command(&["--undo"])] {
        assert!(printed(command, 2).1.contains("denied"));
    }
}

#[test]
fn tasks_accept_a_link_or_a_directory_in_a_read_only_parent() {
    for (name, parent_mode) in [("3000", 0o555), ("disk", 0o777)] {
        let dir = tempfile::tempdir().unwrap();
        let (plan, parent) = (offline_plan(dir.path()), dir.path().join("controllers"));
        let data = parent.join(name);
        fs::create_dir_all(&data).unwrap();
        give_to_kafka(&data);
        if name != "3000" {
            symlink(name, parent.join("3000")).unwrap();
        }
        set_mode(&parent, parent_mode);

        for step in ["prepare", "undo", "prepare"] {
            task(&plan, step).unwrap();
            assert_owned_by_kafka(&data);
        }

        assert!(data.join("meta.properties").is_file());
        set_mode(&parent, 0o755);
    }
}

#[test]
fn process_is_a_node_only_with_access_to_its_files() {
    let dir = tempfile::tempdir().unwrap();
    let (plan, data) = (offline_plan(dir.path()), dir.path().join("controllers/3000"));
    fs::create_dir_all(&data).unwrap();
    give_to_kafka(&data);
    let file = dir.path().join("named.properties");
    fs::write(&file, "log.dirs=controllers/3000\nnum.partitions=987654").unwrap();
    let other = geteuid().is_root().then_some((4712, 0o644, false));
    for (user, mode, is_node) in [(kafka_user(), 0o644, true), (kafka_user(), 0, false)]
        .into_iter()
        .chain(other)
    {
        set_mode(&file, mode);
        let mut process = Command::new("sh")
            .args(["-c", "echo; read line", "kafka.Kafka"])
            .arg(&file)
            .current_dir(&dir)
            .uid(user)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        process.stdout.take().unwrap().read_exact(&mut [0]).unwrap();

        let settings = task(&plan, "read-settings");

        process.wait().unwrap();
        assert_eq!(
            settings.is_ok_and(|it| it.contains("987654")),
            is_node,
            "{user} {mode:o}"
        );
    }
}

#[test]
fn left_over_metadata_log_that_is_a_link_blocks_before_any_change() {
    let host = BrokerHost::new();
    host.write("elsewhere/quorum-state", "");
    symlink(host.path("elsewhere"), host.path("a/__cluster_metadata-0")).unwrap();
    for arguments in [&[][..], &["--apply"]] {
        assert!(printed(host.prepare(arguments), 1).0.contains("remove the link"));
    }
    assert!(host.path("elsewhere/quorum-state").exists());
}
