//! The conditions under which a revert or its undo must not start.

use kraft_bridge_metadata::records::RegisterBrokerRecord;

use super::*;
use crate::test_disk::CrashingDisk;

const NONE: [&str; 0] = [];

fn blockers_with(file: &str, content: impl AsRef<[u8]>) -> Vec<&'static str> {
    let broker = Broker::new();
    broker.write(file, content);
    broker.blockers()
}

#[test]
fn live_cluster_permits_only_a_dry_run() {
    let mut broker = Broker {
        is_running: true,
        is_export_live: true,
        ..Broker::new()
    };
    broker.end.offset = Offset(1);
    broker.write("a/orders-0/leader-epoch-checkpoint", "0\n1\n5 0\n");
    broker.add_topic("new", Uuid::from_u128(1_004), &[&[1]]);

    assert_eq!(broker.blockers(), ["broker-running", "revert-export-live"]);
    assert_eq!(broker.undo_blockers(), ["broker-running"]);
    broker.is_dry_run = true;
    assert_eq!(broker.blockers(), NONE);
}

#[test]
fn member_blocks_unless_the_replica_is_out_of_sync() {
    let mut broker = Broker::new();
    let (key, value) = (b"\0\x05\0\x01g\0\x01m", b"\0\0\0\0\x04app\x06/host");
    broker.write(SEGMENT, batch_with(2, 1, key, value));
    assert_eq!(broker.blockers(), ["revert-group-running"]);

    let partition = PartitionRecord {
        topic_id: OFFSETS,
        partition_id: PartitionId(0),
        replicas: [1, 2].map(NodeId).into_iter().collect(),
        isr: [NodeId(2)].into_iter().collect(),
        leader_epoch: LeaderEpoch(5),
        ..PartitionRecord::default()
    };
    broker.image.replay(partition.into()).unwrap();
    assert_eq!(broker.blockers(), NONE);
}

#[test]
fn unusable_directory_blocks() {
    for (file, content, code) in [
        (
            "b/meta.properties",
            "version=1\nnode.id=2\ncluster.id=cluster",
            "node-id-mismatch",
        ),
        (
            "b/meta.properties",
            "version=1\nnode.id=1\ncluster.id=other",
            "cluster-id-mismatch",
        ),
        ("b/meta.properties", "version=x", "malformed-meta-properties"),
        ("b/lost+found/x", "", "foreign-directory"),
        ("b/orders-2/nested/x", "", "revert-directory-not-movable"),
        (
            "b/orders-2/partition.metadata",
            "",
            "malformed-partition-metadata",
        ),
        (
            "b/orders-0/leader-epoch-checkpoint",
            "",
            "duplicate-replica-directory",
        ),
        (
            "a/orders-0/leader-epoch-checkpoint",
            "0\n1\n5 0\n",
            "revert-epoch-ahead",
        ),
        (
            "a/replication-offset-checkpoint",
            "0\n1\norders 0 2\n",
            "replica-truncated",
        ),
    ] {
        assert_eq!(blockers_with(file, content), [code], "{file}");
    }
    assert_eq!(blockers_with("meta/lost+found/x", ""), NONE);
}

#[test]
fn symbolic_link_is_not_set_aside() {
    let broker = Broker::new();
    std::os::unix::fs::symlink(broker.path("a/deleted-0"), broker.path("b/deleted-1")).unwrap();

    assert_eq!(broker.blockers(), ["revert-directory-not-movable"]);
}

#[test]
fn unmounted_disk_blocks_and_is_left_alone_if_accepted() {
    let mut broker = Broker::new();
    fs::remove_dir_all(broker.path("b")).unwrap();
    fs::create_dir(broker.path("b")).unwrap();
    let codes = ["revert-directory-missing", "revert-replica-missing"];
    assert_eq!(broker.blockers(), codes);

    broker.accepted = codes.map(|code| code.parse().unwrap()).into();
    broker.apply(&mut Disk).unwrap();
    assert_eq!(fs::read_dir(broker.path("b")).unwrap().count(), 0);
    assert_eq!(broker.undo(&mut Disk).unwrap().len(), 2);
}

#[test]
fn registered_directory_must_be_configured() {
    let mut broker = Broker::new();
    let mut blockers = |log_dirs: &[Uuid]| {
        let registration = RegisterBrokerRecord {
            broker_id: BROKER.id,
            log_dirs: log_dirs.to_vec(),
            ..RegisterBrokerRecord::default()
        };
        broker.image.replay(registration.into()).unwrap();
        broker.blockers()
    };

    assert_eq!(blockers(&DIRECTORY_IDS), NONE);
    assert_eq!(blockers(&[Uuid::from_u128(2_003)]), ["revert-directory-missing"]);
}

#[test]
fn missing_replica_blocks_only_if_it_can_be_elected() {
    let mut broker = Broker::new();
    let us = || Some([BROKER.id].into_iter().collect());
    for (eligible, last_known, expected) in [(None, None, 0), (us(), None, 1), (None, us(), 1)] {
        let partition = PartitionRecord {
            topic_id: ORDERS,
            partition_id: PartitionId(3),
            replicas: [NodeId(1), NodeId(2)].into_iter().collect(),
            eligible_leader_replicas: eligible,
            last_known_elr: last_known,
            ..PartitionRecord::default()
        };
        broker.image.replay(partition.into()).unwrap();

        assert_eq!(broker.blockers(), ["revert-replica-missing"][..expected]);
    }
}

#[test]
fn records_without_a_topic_id_are_not_served() {
    let broker = Broker::new();
    fs::remove_file(broker.path("a/orders-0/partition.metadata")).unwrap();
    assert_eq!(broker.blockers(), ["revert-replica-missing"]);

    broker.write(&format!("a/orders-0/{FIRST}.log"), "");
    assert_eq!(broker.blockers(), NONE);
}

#[test]
fn metadata_log_ahead_of_the_export_blocks() {
    let torn = [
        metadata_batch(0),
        metadata_batch(1),
        metadata_batch(2)[..30].to_vec(),
    ]
    .concat();
    assert_eq!(blockers_with(METADATA_SEGMENT, torn), NONE);

    let broker = Broker::new();
    broker.write(METADATA_SEGMENT, metadata_batch(2));
    broker.write("meta/__cluster_metadata-0/00000000000000000003.log", "");
    assert_eq!(broker.blockers(), ["revert-export-behind"]);
    let later_epoch = "meta/__cluster_metadata-0/00000000000000000001-0000000001.checkpoint";
    assert_eq!(blockers_with(later_epoch, ""), ["revert-export-behind"]);
    assert!("revert-export-behind".parse::<Acceptance>().is_err());
}

#[test]
fn broker_without_a_metadata_log_is_unchecked_or_in_zookeeper_mode() {
    let broker = Broker::new();
    fs::remove_dir_all(broker.path("meta/__cluster_metadata-0")).unwrap();
    assert!(
        broker
            .codes(Severity::Warning)
            .contains(&"revert-export-not-checked")
    );

    broker.write("a/meta.properties", "version=0\nbroker.id=1\n");
    assert_eq!(broker.blockers(), ["revert-not-in-kraft-mode"]);
}

#[test]
fn resumed_apply_needs_the_same_release_and_export() {
    let mut broker = Broker::new();
    broker.apply(&mut CrashingDisk(20)).unwrap_err();
    assert_eq!(broker.blockers(), NONE);

    broker.release = "3.9";
    assert_eq!(broker.blockers(), ["revert-other-run"]);
    (broker.release, broker.end.offset) = ("2.7", Offset(3));
    assert_eq!(broker.blockers(), ["revert-other-run"]);
}

#[test]
fn started_revert_needs_every_directory() {
    let broker = reverted("2.7");
    fs::rename(broker.path("b"), broker.path("unmounted")).unwrap();
    fs::create_dir(broker.path("b")).unwrap();

    assert_eq!(broker.blockers(), ["revert-other-run"]);
    assert_eq!(broker.undo_blockers(), ["revert-other-run"]);
}

#[test]
fn any_trace_of_a_start_in_zookeeper_mode_blocks_apply_and_undo() {
    let appended = [batch(2, 0), batch(2, 1)].concat();
    for (file, content) in [
        ("a/.kafka_cleanshutdown", &b""[..]),
        (
            "a/meta.properties",
            b"#date\nversion=0\nbroker.id=1\ncluster.id=cluster\n",
        ),
        ("a/replication-offset-checkpoint", b"0\n0\n"),
        ("a/__consumer_offsets-0/leader-epoch-checkpoint", b"0\n1\n5 0\n"),
        ("b/orders-1/00000000000000000000.log", &appended),
        ("b/new-0/00000000000000000000.log", b""),
    ] {
        let broker = reverted("2.7");
        broker.write(file, content);

        assert_eq!(broker.blockers(), ["revert-not-in-kraft-mode"], "{file}");
        assert_eq!(broker.undo_blockers(), ["revert-not-in-kraft-mode"], "{file}");
    }
}

#[test]
fn segments_must_fit_on_the_disk() {
    let broker = Broker {
        is_running: true,
        is_dry_run: true,
        ..Broker::new()
    };
    broker.with_plan(|mut plan| {
        assert_eq!(space::check(&plan.states).unwrap(), []);
        let journals = plan.states.iter_mut().filter_map(|state| state.journal.as_mut());
        for size in journals.flat_map(|journal| journal.converted.values_mut()) {
            *size = 1 << 60;
        }
        let findings = space::check(&plan.states).unwrap();
        assert_eq!(codes(&findings, Severity::Blocker), ["revert-disk-space"]);
    });
}
