//! What an image is good for, by how much of the log is in it.

use std::collections::BTreeSet;

use kraft_bridge_metadata::authorizer::Request;
use kraft_bridge_metadata::records::{
    AccessControlEntryRecord, AclOperation, AclPermission, PatternType, ResourceType, TopicRecord,
};
use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::{NodeId, Uuid};
use kraft_bridge_raft::log::{Disk as _, MemoryDisk};
use kraft_bridge_raft::quorum::LeaderAndEpoch;

use super::*;
use crate::raft::driver::{Event, queue};

/// A record that changes nothing, version 0.
const NO_OP: [u8; 4] = [1, 20, 0, 0];

const STATUS: Status = Status {
    leader: LeaderAndEpoch {
        epoch: Epoch(3),
        leader: None,
        epoch_start: None,
    },
    high_watermark: Offset(0),
    is_high_watermark_told: false,
    kraft_version: 1,
    is_checkpoint_doubted: false,
};

fn replayer(authorizer: Option<AuthorizerConfig>) -> Replayer {
    replayer_told(authorizer, STATUS)
}

fn replayer_told(authorizer: Option<AuthorizerConfig>, status: Status) -> Replayer {
    replayer_on(queue().0, authorizer, status)
}

fn replayer_on(events: Events, authorizer: Option<AuthorizerConfig>, status: Status) -> Replayer {
    let told = Told {
        status: watch::channel(status).1,
        leads: watch::channel(None).1,
    };
    let checkpoints = CheckpointSettings {
        bytes: u64::MAX,
        interval: None,
    };
    Replayer::new(events, told, authorizer, checkpoints)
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

/// Replays one record; two are committed.
fn replay(replayer: &mut Replayer, offset: i64, record: &[u8]) {
    replayer.replay(&batch(offset, record), Offset(2), true).unwrap();
}

#[test]
fn an_image_has_caught_up_once_it_holds_more_than_a_checkpoint_and_all_that_is_committed() {
    let mut replayer = replayer(None);
    let caught_up = [0, 1].map(|offset| {
        replay(&mut replayer, offset, &NO_OP);
        replayer.image.read().unwrap().has_caught_up
    });
    assert_eq!(caught_up, [false, true]);
}

/// The others may have taken away rights since.
#[test]
fn what_a_nodes_own_log_has_committed_is_not_all_before_the_quorum_says_so() {
    let mut replayer = replayer(None);
    replayer.replay(&batch(0, &NO_OP), Offset(1), false).unwrap();
    assert!(!replayer.image.read().unwrap().has_caught_up);
}

#[tokio::test]
async fn an_image_of_a_checkpoint_has_caught_up_once_the_quorum_says_that_nothing_else_is_committed() {
    for is_high_watermark_told in [false, true] {
        let replayer = replayer_told(
            None,
            Status {
                high_watermark: Offset(7),
                is_high_watermark_told,
                ..STATUS
            },
        );
        let image = replayer.image();
        image.write().unwrap().end = Some(OffsetAndEpoch {
            epoch: Epoch(3),
            offset: Offset(7),
        });

        replayer.run().await.unwrap();

        assert_eq!(image.read().unwrap().has_caught_up, is_high_watermark_told);
    }
}

#[tokio::test]
async fn a_checkpoint_that_is_damaged_is_done_without_if_the_log_can() {
    for can in [true, false] {
        let (events, mut asked) = queue();
        let status = Status {
            high_watermark: Offset(1),
            ..STATUS
        };
        let replayer = replayer_on(events, None, status);
        let image = replayer.image();
        let node = async move {
            let mut is_given_up = false;
            while let Some(event) = asked.recv().await {
                match event {
                    Event::CheckpointDamaged(error, reply) => {
                        is_given_up = can;
                        reply.send(if can { Ok(()) } else { Err(error) }).unwrap();
                    }
                    Event::Read(None, reply) if is_given_up => {
                        let batch = Committed::Batches(batch(0, &NO_OP), Offset(1));
                        drop(reply.send(Ok(batch)));
                        return;
                    }
                    Event::Read(None, reply) => {
                        let file = MemoryDisk::default().create("damaged").unwrap();
                        file.write_at(0, &[7; 100]).unwrap();
                        let id = OffsetAndEpoch {
                            epoch: Epoch(1),
                            offset: Offset(1),
                        };
                        drop(reply.send(Ok(Committed::Checkpoint(id, file))));
                    }
                    _ => panic!("another event"),
                }
            }
        };

        let (replayed, ()) = tokio::join!(replayer.run(), node);

        assert_eq!(replayed.is_ok(), can, "{replayed:?}");
        assert_eq!(image.read().unwrap().end.is_some(), can);
    }
}

#[test]
fn no_acl_counts_before_all_are_known() {
    let everything = |permission_type, id| {
        let acl = MetadataRecord::from(AccessControlEntryRecord {
            id: Uuid::from_u128(id),
            resource_type: ResourceType::Topic,
            resource_name: "*".to_owned(),
            pattern_type: PatternType::Literal,
            principal: "User:alice".to_owned(),
            host: "*".to_owned(),
            operation: AclOperation::All,
            permission_type,
            ..Default::default()
        });
        let mut bytes = Vec::new();
        acl.encode(0, &mut bytes).unwrap();
        bytes
    };
    let request = Request {
        principal: "User:alice".into(),
        host: "10.0.0.1".into(),
        operation: AclOperation::Delete,
        resource_type: ResourceType::Topic,
        resource_name: "orders".into(),
    };
    for (last, expected) in [
        (everything(AclPermission::Deny, 2), [false, false]),
        (NO_OP.to_vec(), [false, true]),
    ] {
        let mut replayer = replayer(Some(AuthorizerConfig {
            super_users: BTreeSet::new(),
            allow_everyone_if_no_acl_found: false,
        }));
        let allowed = [(0, everything(AclPermission::Allow, 1)), (1, last)].map(|(offset, record)| {
            replay(&mut replayer, offset, &record);
            let published = replayer.image.read().unwrap();
            published.authorizer.as_ref().unwrap().decide(&request).allowed
        });
        assert_eq!(allowed, expected);
    }
}

#[test]
fn an_image_is_current_once_everything_that_is_committed_is_in_it() {
    let epoch = Epoch(3);
    let status = Status {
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
        let published = Published {
            end,
            ..Published::default()
        };
        published.is_current(&status)
    };
    assert_eq!(
        [None, Some(10), Some(11), Some(12), Some(13)].map(is_current),
        [false, false, false, true, true]
    );
}

#[test]
fn what_is_touched_while_nobody_writes_it_is_not_remembered_without_end() {
    let topics = (0..Scope::REMEMBERED_MAX).map(|at| Scope::Topic(at.to_string()));
    let mut touched: BTreeSet<Scope> = topics.collect();
    let record = MetadataRecord::from(TopicRecord {
        name: "one-more".to_owned(),
        topic_id: Uuid::from_u128(7),
        ..Default::default()
    });
    let mut bytes = Vec::new();
    record.encode(0, &mut bytes).unwrap();
    push(&mut Replay::default(), Offset(0), &bytes, Some(&mut touched)).unwrap();
    assert!(
        touched == BTreeSet::from([Scope::All]),
        "{} scopes",
        touched.len()
    );
}
