//! The changes of a revert, on a broker that needs every kind.

mod blockers;
mod crashes;

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::PathBuf;
use std::time::{Duration, UNIX_EPOCH};

use kraft_bridge_diagnostics::{Finding, Severity};
use kraft_bridge_metadata::records::{PartitionRecord, TopicRecord};
use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader, HEADER_LENGTH};
use kraft_bridge_protocol::{Epoch, LeaderEpoch, NodeId, Offset, PartitionId, Timestamp, Uuid};
use kraft_bridge_raft::storage::log_dir::partition_metadata;
use tempfile::TempDir;

use super::*;
use crate::apply::FileOps;
use crate::test_disk::{Tree, tree};
use crate::testing::{BROKER, batch, batch_with};
use crate::{BrokerDirError, Disk, LogDir};

const ORDERS: Uuid = Uuid::from_u128(1_001);
const OFFSETS: Uuid = Uuid::from_u128(1_002);
const DELETED: Uuid = Uuid::from_u128(1_003);
const DIRECTORY_IDS: [Uuid; 2] = [Uuid::from_u128(2_001), Uuid::from_u128(2_002)];
const FIRST: &str = "00000000000000000000";
/// A segment of `__consumer_offsets` that old releases cannot read.
const SEGMENT: &str = "a/__consumer_offsets-0/00000000000000000001.log";
const METADATA_SEGMENT: &str = "meta/__cluster_metadata-0/00000000000000000000.log";

/// Broker 1, with the log directories `a` and `b` and the metadata log directory `meta`.
struct Broker {
    root: TempDir,
    image: MetadataImage,
    end: OffsetAndEpoch,
    release: &'static str,
    is_running: bool,
    is_export_live: bool,
    is_dry_run: bool,
    accepted: Vec<Acceptance>,
}

/// Returns a batch with an offset commit of version 3 or 4.
fn commit(version: u8, offset: i64) -> Vec<u8> {
    let key = [0, 1, 0, 1, b'g', 0, 1, b't', 0, 0, 0, 0];
    let (metadata, tags): (&[u8], &[u8]) = if version == 4 {
        (&[1], &[0])
    } else {
        (&[0, 0], &[])
    };
    let value = [&[0, version], &[0; 12][..], metadata, &1_i64.to_be_bytes(), tags].concat();
    batch_with(2, offset, &key, &value)
}

/// Returns a batch of the metadata log in epoch 0.
fn metadata_batch(offset: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::default();
    builder.push(None, b"record");
    builder.finish(BatchHeader {
        base_offset: Offset(offset),
        epoch: Epoch(0),
        timestamp: Timestamp(1),
        control: false,
    })
}

impl Broker {
    fn new() -> Broker {
        let mut broker = Broker {
            root: tempfile::tempdir().unwrap(),
            image: MetadataImage::default(),
            end: OffsetAndEpoch {
                epoch: Epoch(0),
                offset: Offset(2),
            },
            release: "2.7",
            is_running: false,
            is_export_live: false,
            is_dry_run: false,
            accepted: Vec::new(),
        };
        broker.add_topic("orders", ORDERS, &[&[1, 2], &[1], &[2]]);
        broker.add_topic("__consumer_offsets", OFFSETS, &[&[1]]);
        for (name, id) in [
            ("a", DIRECTORY_IDS[0]),
            ("b", DIRECTORY_IDS[1]),
            ("meta", DELETED),
        ] {
            let identity = format!("#date\nversion=1\nnode.id=1\ncluster.id=cluster\ndirectory.id={id}\n");
            broker.write(&format!("{name}/meta.properties"), identity);
        }
        for name in ["a", "b"] {
            broker.write(
                &format!("{name}/.kafka_cleanshutdown"),
                r#"{"version":0,"brokerEpoch":9}"#,
            );
        }
        broker.write(METADATA_SEGMENT, [metadata_batch(0), metadata_batch(1)].concat());
        broker.write("meta/bootstrap.checkpoint", "levels");
        broker.write(
            "a/.kraft-bridge-undo",
            r#"{"version":1,"ranInKraftMode":false,"changes":{}}"#,
        );
        for replica in [
            "a/orders-0",
            "b/orders-1",
            "b/orders-2",
            "b/orders-0.0a-future",
            "b/orders-1.0a-delete",
        ] {
            broker.write_replica(replica, ORDERS);
        }
        broker.write_replica("a/deleted-0", DELETED);
        broker.write_replica("a/orders-1.0a-stray", DELETED);
        broker.write_replica("a/__consumer_offsets-0", OFFSETS);
        broker.write(&format!("a/__consumer_offsets-0/{FIRST}.log"), commit(3, 0));
        broker.write(SEGMENT, commit(4, 1));
        for extension in ["index", "timeindex", "txnindex"] {
            broker.write(&SEGMENT.replace("log", extension), "");
        }
        broker
    }

    /// Adds a topic with leader epoch 4 whose replicas are all in sync.
    fn add_topic(&mut self, name: &str, id: Uuid, assignment: &[&[i32]]) {
        self.image.replay(TopicRecord::new(name, id).into()).unwrap();
        for (index, replicas) in (0..).zip(assignment) {
            let partition = PartitionRecord {
                topic_id: id,
                partition_id: PartitionId(index),
                replicas: replicas.iter().copied().map(NodeId).collect(),
                isr: replicas.iter().copied().map(NodeId).collect(),
                leader_epoch: LeaderEpoch(4),
                ..PartitionRecord::default()
            };
            self.image.replay(partition.into()).unwrap();
        }
    }

    fn path(&self, file: &str) -> PathBuf {
        self.root.path().join(file)
    }

    fn write(&self, file: &str, content: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(file).parent().unwrap()).unwrap();
        fs::write(self.path(file), content).unwrap();
    }

    fn read(&self, file: &str) -> Vec<u8> {
        fs::read(self.path(file)).unwrap()
    }

    fn has(&self, file: &str) -> bool {
        self.path(file).exists()
    }

    fn write_replica(&self, directory: &str, id: Uuid) {
        self.write(&format!("{directory}/{FIRST}.log"), batch(2, 0));
        self.write(&format!("{directory}/{FIRST}.index"), "");
        self.write(&format!("{directory}/leader-epoch-checkpoint"), "0\n1\n4 0\n");
        self.write(&format!("{directory}/partition.metadata"), partition_metadata(id));
    }

    fn scan(&self) -> Vec<LogDir> {
        let scan = |name: &str| {
            let mut directory = LogDir {
                path: self.path(name),
                is_metadata: name == "meta",
                in_use: self.is_running,
                ..LogDir::default()
            };
            directory.scan().unwrap();
            directory
        };
        ["a", "b", "meta"].map(scan).into()
    }

    fn with_plan<T>(&self, action: impl FnOnce(RevertPlan<'_>) -> T) -> T {
        let release = self.release.parse().unwrap();
        let revert = BrokerRevert {
            node: BROKER,
            log_dirs: &[self.path("a"), self.path("b")],
            cluster_id: "cluster",
            image: &self.image,
            end: self.end,
            is_export_live: self.is_export_live,
            release,
            conversion: Conversion {
                upgraded_groups: Default::default(),
                release,
                now: Timestamp(1),
                offsets_retention: Duration::from_hours(168),
            },
            accepted: &self.accepted,
            is_dry_run: self.is_dry_run,
        };
        action(RevertPlan::new(&revert, &self.scan(), Vec::new()).unwrap())
    }

    /// Returns the distinct codes of the findings with this severity.
    fn codes(&self, severity: Severity) -> Vec<&'static str> {
        self.with_plan(|plan| codes(&plan.findings, severity))
    }

    fn blockers(&self) -> Vec<&'static str> {
        self.codes(Severity::Blocker)
    }

    fn undo_blockers(&self) -> Vec<&'static str> {
        codes(
            &RevertUndo::new(&self.scan()).unwrap().blockers,
            Severity::Blocker,
        )
    }

    fn apply(&self, files: &mut dyn FileOps) -> Result<(), BrokerDirError> {
        self.with_plan(|plan| {
            assert!(!plan.is_blocked(), "{:#?}", plan.findings);
            plan.apply(files)
        })
    }

    fn undo(&self, files: &mut dyn FileOps) -> Result<Vec<PathBuf>, BrokerDirError> {
        let directories = self.scan();
        let undo = RevertUndo::new(&directories).unwrap();
        assert_eq!(undo.blockers, []);
        undo.apply(files)
    }

    fn tree(&self) -> Tree {
        tree(self.root.path())
    }
}

fn codes(findings: &[Finding], severity: Severity) -> Vec<&'static str> {
    let matching = findings.iter().filter(|finding| finding.severity == severity);
    let codes: std::collections::BTreeSet<&str> = matching.map(|finding| finding.code.name()).collect();
    codes.into_iter().collect()
}

fn reverted(release: &'static str) -> Broker {
    let broker = Broker {
        release,
        ..Broker::new()
    };
    broker.apply(&mut Disk).unwrap();
    broker
}

#[test]
fn only_assigned_and_deleted_replicas_remain() {
    assert_eq!(
        Broker::new().codes(Severity::Warning),
        ["revert-replica-set-aside"]
    );
    let broker = reverted("3.9");

    let tree = broker.tree();
    let directories = tree.iter().filter(|(_, content)| content.is_none());
    let directories: Vec<&str> = directories.map(|(path, _)| path.to_str().unwrap()).collect();
    assert_eq!(
        directories,
        [
            "a",
            "a/__consumer_offsets-0",
            "a/orders-0",
            "b",
            "b/orders-1",
            "b/orders-1.0a-delete",
            "meta"
        ]
    );
    assert!(!broker.has("meta/bootstrap.checkpoint") && !broker.has("a/.kraft-bridge-undo"));
    assert_eq!(
        broker.read(&format!("a/.kraft-bridge-aside.revert.deleted-0.{FIRST}.log")),
        batch(2, 0)
    );
    for (name, cluster_id) in [("a", ""), ("b", ""), ("meta", "cluster.id=cluster\n")] {
        let identity = broker.read(&format!("{name}/meta.properties"));
        assert!(identity.ends_with(format!("\nversion=0\n{cluster_id}broker.id=1\n").as_bytes()));
    }
}

#[test]
fn marker_is_only_in_a_reverted_metadata_log_directory() {
    let broker = reverted("3.9");
    let marked = || ["a", "meta"].map(|name| marker::find(&broker.path(name)).is_some());
    assert_eq!(marked(), [false, true]);

    broker.undo(&mut Disk).unwrap();
    fs::remove_dir_all(broker.path("meta/__cluster_metadata-0")).unwrap();
    marker::write(&broker.path("meta"), &mut Disk).unwrap();
    assert_eq!(marked(), [false, false]);
}

#[test]
fn replica_of_an_earlier_topic_with_the_same_name_is_set_aside() {
    let mut broker = Broker::new();
    broker.add_topic("deleted", Uuid::from_u128(1_004), &[&[1]]);
    broker.write_replica("b/deleted-0", Uuid::from_u128(1_004));

    broker.apply(&mut Disk).unwrap();

    assert!(!broker.has("a/deleted-0") && broker.has("b/deleted-0"));
}

#[test]
fn release_decides_which_files_change() {
    for (release, keeps_ids, keeps_records, keeps_cache) in [
        ("1.1", false, false, false),
        ("2.7.2", false, false, false),
        ("2.8", true, false, false),
        ("3.4.1", true, true, false),
        ("3.6", true, true, true),
    ] {
        let broker = Broker {
            release,
            ..Broker::new()
        };
        broker.write("a/remote-log-index-cache/0_x.index", "");

        broker.apply(&mut Disk).unwrap();

        assert_eq!(
            broker.has("a/orders-0/partition.metadata"),
            keeps_ids,
            "{release}"
        );
        assert_eq!(broker.read(SEGMENT) == commit(4, 1), keeps_records, "{release}");
        assert_eq!(broker.has("a/remote-log-index-cache"), keeps_cache, "{release}");
    }
}

#[test]
fn records_of_kafka_4_groups_are_set_aside_for_the_newest_release() {
    let mut broker = Broker {
        release: "3.9",
        ..Broker::new()
    };
    broker.add_topic("__share_group_state", Uuid::from_u128(1_004), &[&[1]]);
    broker.write_replica("a/__share_group_state-0", Uuid::from_u128(1_004));
    let state = format!("a/__share_group_state-0/{FIRST}.log");
    broker.write(&state, batch_with(2, 0, b"\0\0\0\x01g", b"\0\0"));
    broker.write(SEGMENT, batch_with(2, 1, b"\0\x03\0\x01g", b"\0\0"));

    broker.apply(&mut Disk).unwrap();

    for segment in [SEGMENT, &state] {
        assert_eq!(broker.read(segment).len(), HEADER_LENGTH, "{segment}");
        let aside = format!("a/.kraft-bridge-aside.revert.{}", segment[2..].replace('/', "."));
        assert!(broker.read(&aside).len() > HEADER_LENGTH);
    }
}

#[test]
fn only_changed_segments_lose_their_indexes() {
    let broker = reverted("2.8");

    assert_eq!(broker.read(SEGMENT), commit(3, 1));
    let original = "a/.kraft-bridge-aside.revert.__consumer_offsets-0.00000000000000000001.log";
    assert_eq!(broker.read(original), commit(4, 1));
    let has = |extension| broker.has(&SEGMENT.replace("log", extension));
    assert_eq!(["index", "timeindex", "txnindex"].map(has), [false, false, true]);
    assert!(broker.has(&format!("a/__consumer_offsets-0/{FIRST}.index")));
}

#[test]
fn swap_file_of_the_log_cleaner_is_converted() {
    let broker = Broker::new();
    let file = |suffix: &str| format!("a/__consumer_offsets-0/{FIRST}.{suffix}");
    for suffix in ["log.swap", "log.cleaned", "log.deleted"] {
        broker.write(&file(suffix), commit(4, 0));
    }
    broker.write(&file("index.swap"), "");

    broker.apply(&mut Disk).unwrap();

    assert_eq!(broker.read(&file("log.swap")), commit(3, 0));
    assert!(!broker.has(&file("index.swap")) && !broker.has(&file("index")));
    assert_eq!(broker.read(&file("log.cleaned")), commit(4, 0));
}

#[test]
fn owner_mode_and_time_are_preserved() {
    let broker = Broker::new();
    let time = UNIX_EPOCH + Duration::from_secs(1_000);
    fs::File::open(broker.path(SEGMENT))
        .unwrap()
        .set_modified(time)
        .unwrap();
    let files = [SEGMENT, "a/deleted-0", "a/meta.properties"];
    for file in files {
        fs::set_permissions(broker.path(file), fs::Permissions::from_mode(0o750)).unwrap();
        if rustix::process::geteuid().is_root() {
            chown(broker.path(file), Some(1234), Some(5678)).unwrap();
        }
    }
    let access = |file| {
        fs::metadata(broker.path(file))
            .map(|it| (it.uid(), it.gid(), it.mode()))
            .unwrap()
    };
    let before = files.map(access);

    broker.apply(&mut Disk).unwrap();
    assert_eq!(access(SEGMENT), before[0]);
    assert_eq!(access("a/meta.properties").0, before[2].0);
    assert_eq!(
        fs::metadata(broker.path(SEGMENT)).unwrap().modified().unwrap(),
        time
    );

    broker.undo(&mut Disk).unwrap();
    assert_eq!(files.map(access), before);
}

#[test]
fn printed_command_removes_exactly_the_counted_backups() {
    let broker = reverted("2.7");
    let (backups, before) = (Backups::read(&broker.scan()).unwrap(), broker.tree());

    let mut shell = std::process::Command::new("sh");
    assert!(
        shell
            .args(["-c", &backups.remove_command])
            .status()
            .unwrap()
            .success()
    );

    let after = broker.tree();
    let removed = before.iter().filter(|(path, _)| !after.contains_key(*path));
    let sizes: Vec<u64> = removed
        .map(|(_, content)| content.as_ref().unwrap().len() as u64)
        .collect();
    assert_eq!(
        (sizes.len() as u64, sizes.iter().sum()),
        (backups.files, backups.bytes)
    );
    broker.apply(&mut Disk).unwrap();
    let error = broker.undo(&mut Disk).unwrap_err().to_string();
    assert!(error.contains("were removed"), "{error}");
    assert_eq!(broker.tree(), after);
}

#[test]
fn second_revert_keeps_the_backups_of_the_first() {
    // An online migration leaves `meta.properties` at version 0.
    let broker = reverted("3.9");
    marker::remove(&broker.path("meta"), &mut Disk).unwrap();
    broker.write(METADATA_SEGMENT, metadata_batch(1));

    broker.apply(&mut Disk).unwrap();

    let aside = format!("meta/.kraft-bridge-aside.revert.__cluster_metadata-0.{FIRST}.log");
    assert_eq!(
        broker.read(&aside),
        [metadata_batch(0), metadata_batch(1)].concat()
    );
    assert_eq!(broker.read(&format!("{aside}.2")), metadata_batch(1));
    assert_eq!(broker.undo(&mut Disk).unwrap().len(), 3);
    assert_eq!(broker.read(METADATA_SEGMENT), metadata_batch(1));
}

#[test]
fn revert_is_unfinished_until_the_broker_has_run() {
    let is_unfinished = |broker: &Broker| super::is_unfinished(&broker.scan()).unwrap();
    assert!(!is_unfinished(&Broker::new()));
    let broker = reverted("3.9");
    assert!(is_unfinished(&broker));

    broker.write("a/replication-offset-checkpoint", "rewritten");
    assert!(!is_unfinished(&broker));
    let is_reverted = |broker: &Broker| super::is_reverted(&broker.scan()).unwrap();
    assert!(is_reverted(&broker) && !is_reverted(&Broker::new()));
}
