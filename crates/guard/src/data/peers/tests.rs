use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{PartitionId, ProducerId, Timestamp};

use super::judge::{Batch, Content, View, compare};
use super::*;
use crate::data::live::{FetchError, Fetched};

const PRODUCER: ProducerId = ProducerId(7);

fn probe(key: &TopicPartition, may_compact: bool) -> Probe<'_> {
    Probe {
        key,
        broker: NodeId(1),
        offset: Offset(45),
        may_compact,
        searches_time: true,
    }
}

fn batch(first: i64, checksum: u32) -> Content {
    Content::Batch(Batch {
        first: Offset(first),
        last: Offset(first + 9),
        checksum: Some(checksum),
        timestamp: Some(Timestamp(1000)),
        transaction: None,
    })
}

/// Returns the view of a log with the offsets 10 to 99, after `change`.
fn view(change: impl FnOnce(&mut View)) -> Fetched<View> {
    let mut view = View {
        log_start: Offset(10),
        last_stable: Offset(100),
        high_watermark: Offset(100),
        content: batch(40, 1),
        aborted: Some(Vec::new()),
        found_by_time: Some(Offset(42)),
    };
    change(&mut view);
    Ok(view)
}

fn intact() -> Fetched<View> {
    view(|_| ())
}

/// Returns the rules for a follower in an ordinary topic, and in a compacted one.
fn rules(own: Fetched<View>, leader: Fetched<View>) -> [Option<Rule>; 2] {
    let key = ("a".to_owned(), PartitionId(0));
    let [own, leader] = [&own, &leader].map(|view| view.as_ref().map_err(Clone::clone));
    [false, true].map(|may_compact| {
        let found = compare(
            &probe(&key, may_compact),
            false,
            own.clone(),
            Some((NodeId(2), leader.clone())),
        );
        found.map(|observation| observation.rule)
    })
}

#[test]
fn only_compaction_explains_a_missing_or_different_batch() {
    let later = || view(|view| view.content = batch(50, 2));

    assert_eq!(rules(intact(), intact()), [None; 2]);
    assert_eq!(rules(later(), intact()), [Some(Rule::PeerHasRecords), None]);
    assert_eq!(
        rules(view(|view| view.content = Content::Empty), intact()),
        [Some(Rule::PeerHasRecords), None]
    );
    assert_eq!(
        rules(view(|view| view.content = batch(40, 2)), intact()),
        [Some(Rule::ReplicaDiffers), None]
    );
    assert_eq!(rules(intact(), later()), [None; 2], "the peer's loss");
}

#[test]
fn corrupt_batch_counts_in_every_topic() {
    let damaged = [
        view(|view| view.content = Content::Corrupt),
        Err(FetchError::Code(ErrorCode::CorruptMessage)),
    ];
    for own in damaged {
        assert_eq!(rules(own.clone(), intact()), [Some(Rule::ReplicaDiffers); 2]);
        assert_eq!(rules(own.clone(), own), [Some(Rule::NoIntactPeer); 2]);
    }
}

#[test]
fn time_index_is_invalid_only_if_the_peer_finds_the_batch() {
    for found in [50, -1] {
        let own = view(|view| view.found_by_time = Some(Offset(found)));
        assert_eq!(rules(own.clone(), intact())[0], Some(Rule::ReplicaDiffers));
        assert_eq!(rules(own.clone(), own), [None; 2]);
    }
}

#[test]
fn forgotten_transaction_differs_unless_it_began_before_the_log() {
    let open = |start| view(|view| view.last_stable = Offset(start));
    let aborted = |start| view(|view| view.aborted = Some(vec![(PRODUCER, Offset(start))]));

    assert_eq!(rules(intact(), open(60)), [Some(Rule::ReplicaDiffers); 2]);
    assert_eq!(rules(intact(), aborted(30)), [Some(Rule::ReplicaDiffers), None]);
    for (own, leader) in [
        (open(60), open(60)),
        (open(60), intact()),
        (intact(), open(5)),
        (intact(), open(10)),
    ] {
        assert_eq!(rules(own, leader), [None; 2]);
    }
    // The lists of two replicas can end at different offsets.
    for (own, leader) in [
        (aborted(30), aborted(30)),
        (intact(), aborted(5)),
        (intact(), aborted(46)),
    ] {
        assert_eq!(rules(own, leader), [None; 2]);
    }
}

#[test]
fn lagging_replica_and_retention_are_no_difference_and_a_denial_is_a_gap() {
    let lagging = view(|view| {
        (view.content, view.last_stable, view.high_watermark) = (Content::Empty, Offset(40), Offset(40));
    });
    let failed = |code| Err(FetchError::Code(code));

    assert_eq!(rules(lagging, intact()), [None; 2]);
    assert_eq!(rules(intact(), failed(ErrorCode::OffsetOutOfRange)), [None; 2]);
    assert_eq!(
        rules(failed(ErrorCode::TopicAuthorizationFailed), intact()),
        [Some(Rule::Unauthorized); 2]
    );
}

#[test]
fn round_has_one_probe_for_a_partition() {
    let keys = Vec::from_iter((0..300).map(|index| ("a".to_owned(), PartitionId(index))));
    let probes = Vec::from_iter(
        [&keys[0], &keys[0]]
            .into_iter()
            .chain(&keys)
            .map(|key| probe(key, false)),
    );

    let sizes = Vec::from_iter(in_rounds(&probes).iter().map(Vec::len));

    assert_eq!(sizes, [250, 51, 1]);
}
