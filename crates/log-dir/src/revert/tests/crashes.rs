//! A revert and its undo survive a crash at every file operation.

use std::path::Path;

use super::*;
use crate::revert::state::IN_PROGRESS;
use crate::test_disk::CrashingDisk;

/// Returns the tree without the temporary directory's name, which the journals contain.
fn portable_tree(broker: &Broker) -> Tree {
    let mut tree = broker.tree();
    let journals = tree
        .iter_mut()
        .filter(|(path, _)| path.ends_with(".kraft-bridge-revert"));
    for content in journals.filter_map(|(_, content)| content.as_mut()) {
        let text = String::from_utf8_lossy(content);
        *content = text.replace(broker.root.path().to_str().unwrap(), "").into();
    }
    tree
}

/// Asserts that a broker could start only on directories that are all complete for its mode.
fn assert_cannot_start_on_partial_changes(broker: &Broker, original: &Tree, complete: &Tree) {
    let visible = |tree: &Tree| {
        let is_hidden = |path: &Path| {
            let name = path.file_name().unwrap().to_str().unwrap();
            path.components().count() == 2
                && (name.starts_with(".kraft-bridge") || name.starts_with("meta.prop"))
        };
        let mut tree = tree.clone();
        tree.retain(|path, _| !is_hidden(path));
        tree
    };
    let identities = ["meta", "a", "b"].map(|name| broker.read(&format!("{name}/meta.properties")));
    let current = visible(&broker.tree());
    let has_version = |identity: &[u8], line| String::from_utf8_lossy(identity).contains(line);
    if identities
        .iter()
        .any(|identity| has_version(identity, "version=1"))
    {
        assert_eq!(current, visible(original));
    }
    if identities
        .iter()
        .any(|identity| has_version(identity, "version=0"))
    {
        assert_eq!(current, visible(complete));
    }
    if has_version(&identities[0], "version=1") {
        assert!(
            !identities
                .iter()
                .any(|identity| identity == IN_PROGRESS.as_bytes())
        );
    }
}

#[test]
fn apply_and_undo_are_repeatable() {
    let broker = Broker::new();
    let original = broker.tree();
    assert!(broker.undo(&mut CrashingDisk(0)).unwrap().is_empty());

    broker.apply(&mut Disk).unwrap();
    broker.apply(&mut CrashingDisk(0)).unwrap();

    assert_eq!(broker.undo(&mut Disk).unwrap().len(), 3);
    assert!(broker.undo(&mut CrashingDisk(0)).unwrap().is_empty());
    assert_eq!(broker.tree(), original);
}

#[test]
fn interrupted_apply_is_finished_or_undone() {
    let (original, complete) = (Broker::new().tree(), portable_tree(&reverted("2.7")));
    for operations in 0.. {
        let [resumed, undone] = [Broker::new(), Broker::new()];
        if resumed.apply(&mut CrashingDisk(operations)).is_ok() {
            assert!(operations > 40, "{operations}");
            return;
        }
        assert_cannot_start_on_partial_changes(&resumed, &original, &complete);
        resumed.apply(&mut Disk).unwrap();
        assert_eq!(portable_tree(&resumed), complete, "after {operations} operations");

        undone.apply(&mut CrashingDisk(operations)).unwrap_err();
        undone.undo(&mut Disk).unwrap();
        assert_eq!(undone.tree(), original, "after {operations} operations");
    }
}

#[test]
fn interrupted_undo_is_finished_or_applied_again() {
    let (original, complete) = (Broker::new().tree(), portable_tree(&reverted("2.7")));
    for operations in 0.. {
        let [resumed, applied] = [reverted("2.7"), reverted("2.7")];
        if resumed.undo(&mut CrashingDisk(operations)).is_ok() {
            assert!(operations > 40, "{operations}");
            return;
        }
        assert_cannot_start_on_partial_changes(&resumed, &original, &complete);
        resumed.undo(&mut Disk).unwrap();
        assert_eq!(resumed.tree(), original, "after {operations} operations");

        applied.undo(&mut CrashingDisk(operations)).unwrap_err();
        applied.apply(&mut Disk).unwrap();
        let mut tree = portable_tree(&applied);
        // The undo may have begun to write this file in a directory that needs no change.
        tree.retain(|path, _| !path.ends_with("meta.properties.kraft-bridge-tmp"));
        assert_eq!(tree, complete, "after {operations} operations");
    }
}

#[test]
fn undo_changes_nothing_if_one_original_is_missing_or_replaced() {
    let removed = reverted("2.7");
    let original = "a/.kraft-bridge-aside.revert.__consumer_offsets-0.00000000000000000001.log";
    fs::remove_file(removed.path(original)).unwrap();
    let replaced = reverted("2.7");
    marker::remove(&replaced.path("meta"), &mut Disk).unwrap();
    replaced.write(METADATA_SEGMENT, "");

    for (broker, cause) in [(removed, "was removed"), (replaced, "move it elsewhere")] {
        let error = broker.undo(&mut CrashingDisk(0)).unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn missing_or_corrupt_journal_is_an_error() {
    let broker = reverted("2.7");
    let error = || RevertUndo::new(&broker.scan()).err().unwrap().to_string();
    let journal = String::from_utf8(broker.read("b/.kraft-bridge-revert")).unwrap();
    broker.write(
        "b/.kraft-bridge-revert",
        journal.replace("\"orders-2\"", "\"../orders-2\""),
    );
    assert!(error().contains("is corrupt"), "{}", error());

    fs::remove_file(broker.path("b/.kraft-bridge-revert")).unwrap();
    broker.write("b/meta.properties", IN_PROGRESS);
    assert!(
        error().contains("b/.kraft-bridge-revert is missing"),
        "{}",
        error()
    );
}
