//! Compares the prediction of `rollback --from` with what `rollback --apply` then does.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use kraft_bridge_harness::DualWrite;
use serde_json::Value;

use crate::fresh_dir;
use crate::online::bridge::{rehearse, run_json};
use crate::verify::support::ensemble;

/// Znodes written by the broker that wins the controller election, which cannot be predicted.
const ELECTION_ZNODES: [&str; 2] = ["/controller", "/controller_epoch"];

/// Data and version of each znode, by path.
type Tree = BTreeMap<String, (String, i64)>;

/// Rehearses and rolls back. The rehearsal must change nothing and predict every change.
pub(crate) fn roll_back_as_predicted(cluster: &DualWrite) -> Value {
    let before = tree(cluster);
    let (status, predicted) = rehearse(cluster);
    assert_eq!(
        (status, &predicted["verdict"]),
        (0, &"equal".into()),
        "{predicted:#}"
    );
    assert!(
        without_migration_znode(tree(cluster)) == without_migration_znode(before.clone()),
        "a rehearsal must not change ZooKeeper"
    );
    let output = roll_back(cluster);
    let after = tree(cluster);

    let is_new = |path: &String| !before.contains_key(path);
    let is_changed = |path: &String| before.get(path).is_some_and(|(data, _)| *data != after[path].0);
    let is_rewritten = |path: &String| {
        let earlier = before.get(path);
        earlier.is_some_and(|(data, version)| *data == after[path].0 && *version != after[path].1)
    };
    let znodes = &predicted["znodes"];
    let deleted = before.keys().filter(|path| !after.contains_key(*path));
    assert_eq!(names(deleted), predicted_paths(&znodes["deleted"]));
    assert_eq!(
        names(after.keys().filter(|path| is_new(path))),
        predicted_paths(&znodes["created"])
    );
    assert_eq!(
        names(after.keys().filter(|path| is_changed(path))),
        predicted_paths(&znodes["changed"])
    );
    assert_eq!(
        names(after.keys().filter(|path| is_rewritten(path))),
        predicted_paths(&znodes["rewritten"])
    );
    output
}

/// Rolls back and returns the command's JSON output.
pub(crate) fn roll_back(cluster: &DualWrite) -> Value {
    let (status, output) = run_json(cluster, "rollback", &["--apply"]);
    assert_eq!(
        (status, &output["state"]),
        (0, &"RolledBack".into()),
        "{output:#}"
    );
    output
}

/// Removes `/migration`, which changes as long as the log grows.
fn without_migration_znode(mut tree: Tree) -> Tree {
    tree.remove("/migration");
    tree
}

fn names<'a>(paths: impl Iterator<Item = &'a String>) -> BTreeSet<&'a str> {
    let names = paths.map(String::as_str);
    names.filter(|path| !ELECTION_ZNODES.contains(path)).collect()
}

fn predicted_paths(list: &Value) -> BTreeSet<&str> {
    let names = list.as_array().unwrap().iter().map(|path| path.as_str().unwrap());
    names.filter(|path| !ELECTION_ZNODES.contains(path)).collect()
}

/// Reads every znode from ZooKeeper.
pub(crate) fn tree(cluster: &DualWrite) -> Tree {
    let file = fresh_dir("rehearsed.capture");
    run(&["capture", "--from", &ensemble(cluster), "--output"], &file);
    let dump = run(&["dump", "--json"], &file);
    let lines = dump
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let znodes = lines.filter(|line| line["kind"] == "znode");
    let znode = |line: Value| {
        let path = line["path"].as_str().unwrap().to_owned();
        (
            path,
            (
                line["data"].to_string(),
                line["stat"]["version"].as_i64().unwrap(),
            ),
        )
    };
    let tree = znodes.map(znode).collect();
    std::fs::remove_file(file).unwrap();
    tree
}

fn run(arguments: &[&str], file: &Path) -> String {
    let mut command = Command::new(crate::PROGRAM);
    let output = command.args(arguments).arg(file).output().unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap()
}
