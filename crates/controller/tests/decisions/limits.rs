//! Request size limits. The long differential tests compare every API's limit with Kafka's.

use kraft_bridge_protocol::rpc::{AnyRequest, CreatableTopic, CreateTopicsRequest, ErrorCode};

use crate::fixture::{ControllerFixture, LEVEL, Permissions, configured, topic};

/// Creates topics in one request, and returns the number of records in each batch.
fn batches(fixture: &mut ControllerFixture, topics: Vec<CreatableTopic>) -> Vec<usize> {
    let request = AnyRequest::CreateTopics(CreateTopicsRequest {
        topics,
        ..Default::default()
    });
    let decision = fixture
        .controller
        .handle(fixture.time(), &Permissions::All, 7, &request)
        .unwrap();
    decision.batches.iter().map(|batch| batch.count()).collect()
}

fn with_partitions(name: &str, count: usize) -> CreatableTopic {
    topic(name, &vec![&[1][..]; count])
}

#[test]
fn create_topics_writes_up_to_10000_records_in_one_batch() {
    for (topics, partitions, expected) in [
        (900, 10, &[9_900][..]),
        (910, 10, &[]),
        (5_000, 1, &[10_000]),
        (5_001, 1, &[]),
        (1, 9_999, &[10_000]),
        (1, 10_000, &[]),
    ] {
        let requested = (0..topics).map(|number| with_partitions(&format!("t{number}"), partitions));
        let written = batches(&mut ControllerFixture::new(LEVEL, &[1]), requested.collect());
        assert_eq!(written, expected, "{topics} topics of {partitions} partitions");
    }
}

#[test]
fn clear_elr_record_counts_only_if_elr_is_enabled() {
    let largest = || configured(with_partitions("t", 9_998), "min.insync.replicas", "1");
    assert_eq!(
        ControllerFixture::new(LEVEL, &[1]).create(largest()),
        ErrorCode::None
    );
    assert_eq!(
        ControllerFixture::with_elr(&[1]).create(largest()),
        ErrorCode::PolicyViolation
    );
}
