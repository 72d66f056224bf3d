//! Compares the voter records byte for byte with Apache Kafka's.

use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::control::{ControlRecord, Voters};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, OffsetAndEpoch, Timestamp, Uuid};

use crate::log::{Disk as _, Log, LogConfig, MemoryDisk};
use crate::node::Node;
use crate::quorum::testing_setup::config;
use crate::quorum::{Listener, RaftConfig, ReplicaKey, Voter, VoterSet};
use crate::storage::file_names;

/// The output of Kafka 4.4.0's `format --standalone` and the node's first records; see `fixtures/logs/make`.
const FORMATTED: &[u8] = include_bytes!(
    "../../../../../fixtures/logs/4.4.0/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"
);
const LOG: &[u8] =
    include_bytes!("../../../../../fixtures/logs/4.4.0/__cluster_metadata-0/00000000000000000000.log");

fn voters_record(batch: &Batch<'_>) -> Voters {
    let decoded = batch
        .records()
        .map(Result::unwrap)
        .map(|record| ControlRecord::decode(record.key.unwrap(), record.value).unwrap());
    let voters = decoded.filter_map(|record| match record {
        ControlRecord::Voters(voters) => Some(voters),
        _ => None,
    });
    voters.last().expect("the batch contains a Voters record")
}

#[test]
fn first_batch_of_formatted_quorum_matches_kafka() {
    let (expected, length) = Batch::decode(LOG).unwrap();
    let (id, voter) = {
        let set = VoterSet::from(&voters_record(&expected));
        let (id, voter) = set.iter().next().unwrap();
        (id, voter.clone())
    };
    let formatted = OffsetAndEpoch {
        epoch: Epoch(0),
        offset: Offset(0),
    };
    let disk = MemoryDisk::default();
    disk.create(&file_names::snapshot(formatted))
        .unwrap()
        .write_at(0, FORMATTED)
        .unwrap();
    let config = RaftConfig {
        replica: ReplicaKey {
            id,
            directory: voter.directory,
        },
        listeners: voter.listeners,
        ..config(1, &[])
    };
    let now = Now {
        elapsed: Duration::ZERO,
        wall: expected.header.timestamp,
    };

    let (node, _) = Node::start(
        config,
        Log::open(Arc::new(disk), LogConfig::default()).unwrap(),
        now,
    )
    .unwrap();

    let actual = node.log().read(Offset(0), Offset(3), usize::MAX).unwrap();
    assert_eq!(actual, LOG[..length]);
}

#[test]
fn voters_record_matches_kafka() {
    let expected = "0000020000000100000000000000050000000000000006020b434f4e54524f4c4c4552\
                  03633123850000000001000000";
    let voter = Voter {
        directory: Uuid::from_u128((5 << 64) | 6),
        listeners: vec![Listener {
            name: "CONTROLLER".to_owned(),
            endpoint: Endpoint {
                host: "c1".to_owned(),
                port: 9093,
            },
        }],
        kraft_versions: (0, 1),
    };
    let set = VoterSet::new([(NodeId(1), voter)]);
    let (key, value) = set.record().encode();
    let actual: String = value.iter().map(|byte| format!("{byte:02x}")).collect();

    assert_eq!((key, actual.as_str()), (vec![0, 0, 0, 6], expected));
    let ControlRecord::Voters(record) = ControlRecord::decode(&[0, 0, 0, 6], &value).unwrap() else {
        panic!("expected a Voters record")
    };
    assert_eq!(VoterSet::from(&record), set);
}

#[test]
fn kraft_version_without_initial_voters_is_ignored() {
    const JOINING: &[u8] = include_bytes!(
        "../../../../../fixtures/formatted/no-initial-controllers/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"
    );
    let disk = MemoryDisk::default();
    let file = disk.create(&file_names::snapshot(OffsetAndEpoch::default()));
    file.unwrap().write_at(0, JOINING).unwrap();
    let now = Now {
        elapsed: Duration::ZERO,
        wall: Timestamp(0),
    };

    let (node, _) = Node::start(
        config(4, &[1, 2, 3]),
        Log::open(Arc::new(disk), LogConfig::default()).unwrap(),
        now,
    )
    .unwrap();

    let voters = node.raft().voters();
    assert_eq!((voters.kraft_version(), voters.current().len()), (0, 3));
}
