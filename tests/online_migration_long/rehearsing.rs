//! What `kraft-bridge rehearse` foretells, held against what `rollback` does then.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use kraft_bridge_harness::DualWrite;
use serde_json::Value;

use crate::ours::{ask, rehearse};
use crate::support::{ensemble, fresh_dir};

/// What a broker writes that becomes the controller: nobody can rehearse which one does.
const OF_BROKERS: [&str; 2] = ["/controller", "/controller_epoch"];

/// Payload and version of each znode.
type Tree = BTreeMap<String, (String, i64)>;

/// Goes back after a rehearsal, which leaves everything as it is and foretells each change.
pub(crate) fn rolls_back_as_foretold(cluster: &DualWrite) -> Value {
    let before = tree(cluster);
    let (status, foretold) = rehearse(cluster);
    assert_eq!(
        (status, &foretold["verdict"]),
        (0, &"equal".into()),
        "{foretold:#}"
    );
    assert!(
        still(tree(cluster)) == still(before.clone()),
        "a rehearsal changes nothing"
    );
    let standing = rolls_back(cluster);
    let after = tree(cluster);

    let is_new = |path: &String| !before.contains_key(path);
    let is_other = |path: &String| before.get(path).is_some_and(|(data, _)| *data != after[path].0);
    let is_renewed = |path: &String| {
        let earlier = before.get(path);
        earlier.is_some_and(|(data, version)| *data == after[path].0 && *version != after[path].1)
    };
    let znodes = &foretold["znodes"];
    let deleted = before.keys().filter(|path| !after.contains_key(*path));
    assert_eq!(names(deleted), told(&znodes["deleted"]));
    assert_eq!(
        names(after.keys().filter(|path| is_new(path))),
        told(&znodes["made"])
    );
    assert_eq!(
        names(after.keys().filter(|path| is_other(path))),
        told(&znodes["changed"])
    );
    assert_eq!(
        names(after.keys().filter(|path| is_renewed(path))),
        told(&znodes["renewed"])
    );
    standing
}

/// Goes back, and returns the answer.
pub(crate) fn rolls_back(cluster: &DualWrite) -> Value {
    let (status, standing) = ask(cluster, "rollback", &["--apply"]);
    assert_eq!(
        (status, &standing["state"]),
        (0, &"GoneBack".into()),
        "{standing:#}"
    );
    standing
}

/// Without what is written as long as the log grows.
fn still(mut tree: Tree) -> Tree {
    tree.remove("/migration");
    tree
}

fn names<'a>(paths: impl Iterator<Item = &'a String>) -> BTreeSet<&'a str> {
    let names = paths.map(String::as_str);
    names.filter(|path| !OF_BROKERS.contains(path)).collect()
}

fn told(list: &Value) -> BTreeSet<&str> {
    let names = list.as_array().unwrap().iter().map(|path| path.as_str().unwrap());
    names.filter(|path| !OF_BROKERS.contains(path)).collect()
}

/// All that ZooKeeper holds.
pub(crate) fn tree(cluster: &DualWrite) -> Tree {
    let file = fresh_dir("rehearsed.capture");
    run(&["capture", "--from", &ensemble(cluster), "--output"], &file);
    let printed = run(&["dump", "--json"], &file);
    let lines = printed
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
    let mut command = Command::new(env!("CARGO_BIN_EXE_kraft-bridge"));
    let output = command.args(arguments).arg(file).output().unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap()
}
