//! Apply is idempotent, undo restores every byte, and both survive a crash at any step.

mod epochs;
mod strays;

use std::fs;
use std::path::Path;

use kraft_bridge_diagnostics::Severity;
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::PartitionId;
use proptest::prelude::*;
use tempfile::TempDir;

use super::apply::FileOps;
use super::expected::ReplicaSync;
use super::test_disk::{CrashingDisk, Tree, tree};
use super::testing::{AUDIT_ID, BROKER, batch, codes, expected, replica};
use super::undo::UndoError;
use super::{BrokerNode, Disk, ExpectedState, LogDir, PreparePlan, UndoPlan, apply};

const SEGMENT: &str = "a/__cluster_metadata-0/00000000000000000000.log";

/// A broker with two log directories. The first is the metadata log directory.
struct Broker {
    root: TempDir,
    expected: ExpectedState,
}

impl Broker {
    /// Returns a broker that needs every kind of step: `meta.properties`, topic ids, an epoch reset and a
    /// metadata log to move aside.
    fn unprepared() -> Broker {
        let broker = Broker::empty();
        for directory in [
            "a/audit-0",
            "a/audit-2.0123-future",
            "b/audit-1",
            "b/audit-2",
            "a/doomed-0",
        ] {
            broker.write(&format!("{directory}/00000000000000000000.log"), "messages");
        }
        for (directory, id) in [("a", "AAECAwQFBgcICQoLDA0ODw"), ("b", "EREREREREREREREREREREQ")] {
            broker.write(
                &format!("{directory}/meta.properties"),
                format!("#\nversion=0\nbroker.id=1\ncluster.id=cluster\ndirectory.id={id}\n"),
            );
            broker.write(
                &format!("{directory}/.kafka_cleanshutdown"),
                r#"{"version":0,"brokerEpoch":9}"#,
            );
            broker.write(
                &format!("{directory}/__cluster_metadata-0/00000000000000000000.log"),
                "records",
            );
            broker.write(&format!("{directory}/__cluster_metadata-0/quorum-state"), "{}");
        }
        for directory in ["a/audit-2.0123-future", "b/audit-2"] {
            broker.write_log(directory, 1, 4);
        }
        broker.write("a/bootstrap.checkpoint", "levels");
        broker.write(
            "b/audit-1/partition.metadata",
            format!("version: 0\ntopic_id: {AUDIT_ID}"),
        );
        broker
    }

    fn empty() -> Broker {
        let root = tempfile::tempdir().unwrap();
        let mut expected = expected();
        let replicas = &mut expected.topics.get_mut("audit").unwrap().replicas;
        replicas.extend((0..4).map(|partition| (PartitionId(partition), replica(ReplicaSync::OutOfSync))));
        for directory in ["a", "b"] {
            fs::create_dir(root.path().join(directory)).unwrap();
        }
        Broker { root, expected }
    }

    fn write(&self, file: &str, content: impl AsRef<[u8]>) {
        let path = self.root.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    /// Writes a replica with two batches in message format `magic` and last leader epoch `epoch`.
    fn write_log(&self, directory: &str, magic: u8, epoch: i32) {
        let log = [batch(magic, 0), batch(magic, 1)].concat();
        self.write(&format!("{directory}/00000000000000000000.log"), log);
        self.write(
            &format!("{directory}/leader-epoch-checkpoint"),
            format!("0\n1\n{epoch} 0\n"),
        );
    }

    fn has(&self, file: &str) -> bool {
        self.root.path().join(file).exists()
    }

    fn scan(&self) -> Vec<LogDir> {
        let scan = |name: &str| {
            let mut directory = LogDir {
                path: self.root.path().join(name),
                is_metadata: name == "a",
                ..LogDir::default()
            };
            directory.scan().unwrap();
            directory
        };
        ["a", "b"].map(scan).into()
    }

    fn plan(&self) -> PreparePlan {
        PreparePlan::new(&self.expected, BROKER, &self.scan())
    }

    fn apply(&self, files: &mut dyn FileOps) -> Result<(), FileError> {
        apply(&self.plan(), &self.scan(), files)
    }

    fn undo(&self, files: &mut dyn FileOps) -> Result<(), FileError> {
        UndoPlan::new(BROKER, &self.scan()).unwrap().apply(files)
    }

    fn tree(&self) -> Tree {
        tree(self.root.path())
    }
}

fn prepared() -> Broker {
    let broker = Broker::unprepared();
    broker.apply(&mut Disk).unwrap();
    broker
}

#[test]
fn apply_executes_the_plan() {
    let broker = prepared();
    let tree = broker.tree();

    let text = |file: &str| String::from_utf8(tree[Path::new(file)].clone().unwrap()).unwrap();
    let id = format!("version: 0\ntopic_id: {AUDIT_ID}");
    assert!(text("a/meta.properties").starts_with("version=1\ncluster.id=cluster\nnode.id=1\ndirectory.id="));
    assert_eq!(text("a/audit-0/partition.metadata"), id);
    assert_eq!(text("a/audit-2.0123-future/partition.metadata"), id);
    assert_eq!(text("b/audit-2/partition.metadata"), id);
    assert_eq!(
        text("b/.kafka_cleanshutdown"),
        r#"{"version":0,"brokerEpoch":-1}"#
    );
    assert_eq!(
        text("b/.kraft-bridge-aside.__cluster_metadata-0.quorum-state"),
        "{}"
    );
    for removed in [
        "a/doomed-0/partition.metadata",
        "a/__cluster_metadata-0",
        "a/bootstrap.checkpoint",
        "a/audit-2.0123-future/leader-epoch-checkpoint",
        "b/audit-2/leader-epoch-checkpoint",
    ] {
        assert!(!tree.contains_key(Path::new(removed)), "{removed}");
    }
}

#[test]
fn apply_is_idempotent() {
    let broker = prepared();
    let tree = broker.tree();

    assert!(broker.plan().is_empty());
    broker.apply(&mut Disk).unwrap();

    assert_eq!(broker.tree(), tree);
}

#[test]
fn interrupted_apply_is_completed_by_another() {
    let complete = prepared().tree();
    for operations in 0.. {
        let broker = Broker::unprepared();
        let killed = broker.apply(&mut CrashingDisk(operations)).is_err();

        broker.apply(&mut Disk).unwrap();

        assert_eq!(broker.tree(), complete, "after {operations} operations");
        assert!(!broker.plan().ran_in_kraft_mode, "after {operations} operations");
        broker.undo(&mut Disk).unwrap();
        assert_eq!(
            broker.tree(),
            Broker::unprepared().tree(),
            "after {operations} operations"
        );
        if !killed {
            return;
        }
    }
}

#[test]
fn interrupted_apply_can_be_undone() {
    let original = Broker::unprepared().tree();
    for operations in 0.. {
        let broker = Broker::unprepared();
        let killed = broker.apply(&mut CrashingDisk(operations)).is_err();

        broker.undo(&mut Disk).unwrap();

        assert_eq!(broker.tree(), original, "after {operations} operations");
        if !killed {
            return;
        }
    }
}

#[test]
fn interrupted_undo_is_completed_by_another() {
    let original = Broker::unprepared().tree();
    for operations in 0.. {
        let broker = prepared();
        let killed = broker.undo(&mut CrashingDisk(operations)).is_err();
        if !killed {
            assert_eq!(broker.tree(), original);
            return;
        }
        broker.undo(&mut Disk).unwrap();
        assert_eq!(broker.tree(), original, "after {operations} operations");
    }
}

#[test]
fn undo_fails_without_a_journal() {
    let broker = Broker::unprepared();

    assert!(matches!(
        UndoPlan::new(BROKER, &broker.scan()),
        Err(UndoError::NoJournal)
    ));
}

#[test]
fn plan_warns_after_a_kraft_start() {
    let broker = prepared();
    let has_warning = || codes(&broker.plan(), Severity::Warning).contains(&"ran-in-kraft-mode");
    assert!(!has_warning());

    broker.write(SEGMENT, "records");
    assert!(has_warning());
}

#[test]
fn undo_fails_after_a_kraft_start() {
    let broker = prepared();
    broker.write(SEGMENT, "records");

    assert!(matches!(
        UndoPlan::new(BROKER, &broker.scan()),
        Err(UndoError::RanInKraftMode { .. })
    ));
}

#[test]
fn fetched_snapshot_counts_as_a_kraft_start() {
    let broker = prepared();
    broker.write(
        "a/__cluster_metadata-0/00000000000000000042-0000000007.checkpoint",
        "records",
    );

    assert!(broker.plan().ran_in_kraft_mode);
}

#[test]
fn start_that_reached_no_controller_can_be_repeated_or_undone() {
    for has_earlier_log in [true, false] {
        for operations in 0.. {
            let broker = Broker::unprepared();
            if !has_earlier_log {
                fs::remove_dir_all(broker.root.path().join("a/__cluster_metadata-0")).unwrap();
            }
            let original = broker.tree();
            broker.apply(&mut Disk).unwrap();
            broker.write(SEGMENT, "");
            broker.write("a/__cluster_metadata-0/partition.metadata", "id");
            assert!(broker.plan().is_empty() && !broker.plan().ran_in_kraft_mode);

            let killed = broker.undo(&mut CrashingDisk(operations)).is_err();
            if killed {
                broker.undo(&mut Disk).unwrap();
            }

            assert_eq!(broker.tree(), original, "after {operations} operations");
            if !killed {
                break;
            }
        }
    }
}

#[test]
fn undo_still_fails_after_a_kraft_start_and_second_apply() {
    let broker = prepared();
    broker.write(SEGMENT, "records");
    broker.apply(&mut Disk).unwrap();

    let tree = broker.tree();
    assert!(tree.contains_key(Path::new(
        "a/.kraft-bridge-aside.__cluster_metadata-0.00000000000000000000.log.2"
    )));
    assert!(matches!(
        UndoPlan::new(BROKER, &broker.scan()),
        Err(UndoError::RanInKraftMode { .. })
    ));
}

#[test]
fn undo_fails_once_the_controller_log_has_records() {
    let node = BrokerNode {
        is_controller: true,
        ..BROKER
    };
    let broker = prepared();
    broker.write("a/__cluster_metadata-0/00000000000000000042.log", "");
    let left = UndoPlan::new(node, &broker.scan()).unwrap().kept;
    assert_eq!(left, [broker.root.path().join("a/__cluster_metadata-0")]);

    broker.write("a/__cluster_metadata-0/00000000000000000042.log", "records");
    assert!(matches!(
        UndoPlan::new(node, &broker.scan()),
        Err(UndoError::RanInKraftMode { .. })
    ));
}

#[test]
fn undo_does_not_overwrite_a_modified_file() {
    let broker = prepared();
    broker.write("b/meta.properties", "version=1\nnode.id=1\n");

    let error = UndoPlan::new(BROKER, &broker.scan()).unwrap_err().to_string();

    assert!(error.contains("b/meta.properties: was modified"), "{error}");
}

/// Generates a file in a log directory: its path and content.
fn any_file() -> impl Strategy<Value = (String, Vec<u8>)> {
    let directory = "(audit|doomed|nobody)-[0-5](\\.0a-(future|delete|stray))?";
    let id = format!("version: 0\ntopic_id: {AUDIT_ID}");
    prop_oneof![
        (directory, Just(b"messages".to_vec()))
            .prop_map(|(name, content)| (format!("{name}/0.log"), content)),
        (directory, Just(id.into_bytes())).prop_map(|(name, id)| (format!("{name}/partition.metadata"), id)),
        ("[a-z+ é日-]{1,9}/x", any::<Vec<u8>>()),
        Just(("meta.properties".to_owned(), b"broker.id=1\n".to_vec())),
        Just((
            "meta.properties".to_owned(),
            b"version=1\nnode.id=1\ncluster.id=cluster\n".to_vec()
        )),
        any::<Vec<u8>>().prop_map(|bytes| ("meta.properties".to_owned(), bytes)),
        any::<Vec<u8>>().prop_map(|bytes| (".kafka_cleanshutdown".to_owned(), bytes)),
        any::<i64>().prop_map(|epoch| {
            let marker = format!("{{\"version\":0,\"brokerEpoch\":{epoch}}}");
            (".kafka_cleanshutdown".to_owned(), marker.into_bytes())
        }),
        ("__cluster_metadata-0/[a-c]", any::<Vec<u8>>()),
        Just(("bootstrap.checkpoint".to_owned(), Vec::new())),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn undo_restores_every_byte(
        a in proptest::collection::vec(any_file(), 0..12),
        b in proptest::collection::vec(any_file(), 0..12),
        operations in 0..40usize,
    ) {
        let broker = Broker::empty();
        for (directory, files) in [("a", a), ("b", b)] {
            for (file, content) in files {
                broker.write(&format!("{directory}/{file}"), content);
            }
        }
        let original = broker.tree();
        // Undo must work even if the plan has blockers.
        drop(broker.apply(&mut CrashingDisk(operations)));
        broker.apply(&mut Disk).unwrap();
        prop_assert!(broker.plan().is_empty());

        if broker.tree() != original {
            broker.undo(&mut Disk).unwrap();
        }
        prop_assert_eq!(broker.tree(), original);
    }
}
