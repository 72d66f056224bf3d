//! Tests of when the loaded image counts as caught up or current.

use std::collections::BTreeSet;

use kraft_bridge_metadata::authorizer::AccessRequest;
use kraft_bridge_metadata::image::METADATA_VERSION;
use kraft_bridge_metadata::records::{
    AccessControlEntryRecord, AclOperation, AclPermission, FeatureRangeRecord, PatternType,
    RegisterBrokerRecord, ResourceType, TopicRecord, UnregisterBrokerRecord,
};
use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::{NodeId, Uuid};
use kraft_bridge_raft::log::{Disk as _, MemoryDisk};
use kraft_bridge_raft::quorum::LeaderAndEpoch;

use super::*;
use crate::raft::driver::{RaftEvent, queue};

/// An encoded `NoOpRecord`, version 0.
const NO_OP: [u8; 4] = [1, 20, 0, 0];

const STATUS: RaftStatus = RaftStatus {
    leader: LeaderAndEpoch {
        epoch: Epoch(3),
        leader: None,
        epoch_start: None,
    },
    high_watermark: Offset(0),
    is_high_watermark_confirmed: false,
    kraft_version: 1,
    is_snapshot_suspect: false,
};

fn loader(authorizer: Option<AuthorizerConfig>) -> MetadataLoader {
    loader_with_status(authorizer, STATUS)
}

fn loader_with_status(authorizer: Option<AuthorizerConfig>, status: RaftStatus) -> MetadataLoader {
    loader_with_raft(queue().0, authorizer, status)
}

fn loader_with_raft(
    raft: RaftHandle,
    authorizer: Option<AuthorizerConfig>,
    status: RaftStatus,
) -> MetadataLoader {
    let watchers = RaftWatch {
        status: watch::channel(status).1,
        leader_epoch: watch::channel(None).1,
    };
    let snapshots = SnapshotSettings {
        bytes: u64::MAX,
        interval: None,
    };
    MetadataLoader::new(raft, watchers, authorizer, snapshots)
}

fn batch(offset: i64, record: &[u8]) -> Vec<u8> {
    let mut batch: BatchBuilder = [record].into_iter().collect();
    batch.finish(BatchHeader {
        base_offset: Offset(offset),
        epoch: Epoch(3),
        timestamp: Timestamp(0),
        control: false,
    })
}

/// Replays one record with a high watermark of 2.
fn replay(loader: &mut MetadataLoader, offset: i64, record: &[u8]) {
    loader.replay(&batch(offset, record), Offset(2), true).unwrap();
}

#[test]
fn image_catches_up_at_the_high_watermark() {
    let mut loader = loader(None);
    let caught_up = [0, 1].map(|offset| {
        replay(&mut loader, offset, &NO_OP);
        loader.image.read().has_caught_up
    });
    assert_eq!(caught_up, [false, true]);
}

/// The quorum may have revoked permissions since.
#[test]
fn unconfirmed_high_watermark_does_not_count_as_caught_up() {
    let mut loader = loader(None);
    loader.replay(&batch(0, &NO_OP), Offset(1), false).unwrap();
    assert!(!loader.image.read().has_caught_up);
}

#[tokio::test]
async fn snapshot_alone_catches_up_once_watermark_is_confirmed() {
    for is_confirmed in [false, true] {
        let loader = loader_with_status(
            None,
            RaftStatus {
                high_watermark: Offset(7),
                is_high_watermark_confirmed: is_confirmed,
                ..STATUS
            },
        );
        let image = Arc::clone(&loader.image);
        image.write().end = Some(OffsetAndEpoch {
            epoch: Epoch(3),
            offset: Offset(7),
        });

        loader.run().await.unwrap();

        assert_eq!(image.read().has_caught_up, is_confirmed);
    }
}

#[tokio::test]
async fn corrupt_snapshot_is_discarded_if_log_covers_it() {
    for can_discard in [true, false] {
        let (raft, mut raft_events) = queue();
        let status = RaftStatus {
            high_watermark: Offset(1),
            ..STATUS
        };
        let loader = loader_with_raft(raft, None, status);
        let image = Arc::clone(&loader.image);
        let node = async move {
            let mut is_discarded = false;
            while let Some(event) = raft_events.recv().await {
                match event {
                    RaftEvent::SnapshotCorrupt(error, reply) => {
                        is_discarded = can_discard;
                        reply.send(if can_discard { Ok(()) } else { Err(error) }).unwrap();
                    }
                    RaftEvent::Read(None, reply) if is_discarded => {
                        let batch = CommittedChunk::Batches(batch(0, &NO_OP), Offset(1));
                        drop(reply.send(Ok(batch)));
                        return;
                    }
                    RaftEvent::Read(None, reply) => {
                        let file = MemoryDisk::default().create("damaged").unwrap();
                        file.write_at(0, &[7; 100]).unwrap();
                        let id = OffsetAndEpoch {
                            epoch: Epoch(1),
                            offset: Offset(1),
                        };
                        drop(reply.send(Ok(CommittedChunk::Snapshot(id, file))));
                    }
                    _ => panic!("unexpected event"),
                }
            }
        };

        let (replayed, ()) = tokio::join!(loader.run(), node);

        assert_eq!(replayed.is_ok(), can_discard, "{replayed:?}");
        assert_eq!(image.read().end.is_some(), can_discard);
    }
}

fn encoded(record: impl Into<MetadataRecord>) -> Vec<u8> {
    let mut bytes = Vec::new();
    record.into().encode(0, &mut bytes).unwrap();
    bytes
}

/// Returns an ACL for all operations of Alice on a topic.
fn acl(id: u128, permission_type: AclPermission, topic: &str, host: &str) -> Vec<u8> {
    encoded(AccessControlEntryRecord {
        id: Uuid::from_u128(id),
        resource_type: ResourceType::Topic,
        resource_name: topic.to_owned(),
        pattern_type: PatternType::Literal,
        principal: "User:alice".to_owned(),
        host: host.to_owned(),
        operation: AclOperation::All,
        permission_type,
        ..Default::default()
    })
}

fn loader_with_authorizer() -> MetadataLoader {
    loader(Some(AuthorizerConfig {
        super_users: BTreeSet::new(),
        allow_everyone_if_no_acl_found: false,
    }))
}

/// Returns true if Alice may delete the topic from 10.0.0.1.
fn may_delete(loader: &MetadataLoader, topic: &str) -> bool {
    let request = AccessRequest {
        principal: "User:alice".into(),
        host: "10.0.0.1".into(),
        operation: AclOperation::Delete,
        resource_type: ResourceType::Topic,
        resource_name: topic.into(),
    };
    let loaded = loader.image.read();
    loaded.authorizer.as_ref().unwrap().authorize(&request).allowed
}

#[test]
fn acls_apply_only_after_catching_up() {
    for (last, expected) in [
        (acl(2, AclPermission::Deny, "*", "*"), [false, false]),
        (NO_OP.to_vec(), [false, true]),
    ] {
        let mut loader = loader_with_authorizer();
        let allowed = [(0, acl(1, AclPermission::Allow, "*", "*")), (1, last)].map(|(offset, record)| {
            replay(&mut loader, offset, &record);
            may_delete(&loader, "orders")
        });
        assert_eq!(allowed, expected);
    }
}

#[test]
fn cidr_acls_follow_a_rolling_upgrade_of_the_brokers() {
    let register = |id, max_supported_version| {
        encoded(RegisterBrokerRecord {
            broker_id: NodeId(id),
            features: vec![FeatureRangeRecord {
                name: METADATA_VERSION.to_owned(),
                max_supported_version,
                ..Default::default()
            }],
            ..Default::default()
        })
    };
    let unregister = encoded(UnregisterBrokerRecord {
        broker_id: NodeId(1),
        ..Default::default()
    });
    // Each record, and whether the topics `allowed` and `denied` may be deleted after it.
    let steps = [
        (
            acl(1, AclPermission::Allow, "allowed", "10.0.0.0/8"),
            [false, false],
        ),
        (
            acl(2, AclPermission::Deny, "denied", "10.0.0.0/8"),
            [false, false],
        ),
        (acl(3, AclPermission::Allow, "denied", "*"), [false, false]),
        (register(1, 30), [false, true]),
        (register(2, 33), [false, false]),
        (unregister, [true, false]),
    ];
    let mut loader = loader_with_authorizer();
    for (offset, (record, expected)) in (0..).zip(steps) {
        loader
            .replay(&batch(offset, &record), Offset(offset + 1), true)
            .unwrap();
        let allowed = ["allowed", "denied"].map(|topic| may_delete(&loader, topic));
        assert_eq!(allowed, expected, "offset {offset}");
    }
}

#[test]
fn image_is_current_at_the_high_watermark() {
    let epoch = Epoch(3);
    let status = RaftStatus {
        leader: LeaderAndEpoch {
            epoch,
            leader: Some(NodeId(1)),
            epoch_start: Some(Offset(10)),
        },
        high_watermark: Offset(12),
        ..STATUS
    };
    let is_current = |end: Option<i64>| {
        let end = end.map(Offset).map(|offset| OffsetAndEpoch { epoch, offset });
        let loaded = LoadedImage {
            end,
            ..LoadedImage::default()
        };
        loaded.is_current(&status)
    };
    assert_eq!(
        [None, Some(10), Some(11), Some(12), Some(13)].map(is_current),
        [false, false, false, true, true]
    );
}

#[test]
fn touched_scopes_collapse_to_all_at_the_limit() {
    let topics = (0..Scope::TRACKED_MAX).map(|index| Scope::Topic(index.to_string()));
    let mut touched: BTreeSet<Scope> = topics.collect();
    let record = MetadataRecord::from(TopicRecord {
        name: "one-more".to_owned(),
        topic_id: Uuid::from_u128(7),
        ..Default::default()
    });
    replay_record(&mut Replay::default(), Offset(0), record, Some(&mut touched)).unwrap();
    assert!(
        touched == BTreeSet::from([Scope::All]),
        "{} scopes",
        touched.len()
    );
}
