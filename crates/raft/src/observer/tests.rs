//! Tests for the observer with responses from leaders, followers and other servers.

use kraft_bridge_protocol::Epoch;
use kraft_bridge_protocol::rpc::{
    EpochEndOffset, FetchPartitionResponse, FetchResponse, LeaderIdAndEpoch, SnapshotPartitionResponse,
};
use proptest::prelude::*;

use super::testing::*;
use super::*;

#[test]
fn leader_is_discovered_through_any_server() {
    let mut observer = observer(&["c1", "c2"]);
    assert_eq!(next_request(&mut observer), "c1 at 0: 0 after 0");

    let response = redirect(ErrorCode::FencedLeaderEpoch, Some(7), 3);
    feed(&mut observer, "c1", &response).unwrap();

    assert_eq!(next_request(&mut observer), "c7 at 3: 0 after 0");
}

#[test]
fn fetch_has_no_replica_id_and_no_wait() {
    let ObserverStep::Send(_, ObserverRequest::Fetch(request)) = following().next(NOW).unwrap() else {
        panic!("expected a Fetch request");
    };
    assert_eq!((request.replica_id, request.replica_state), Default::default());
    assert_eq!(request.max_wait_ms, 0);
    assert_eq!(request.cluster_id.as_deref(), Some("c"));
}

#[test]
fn leader_without_endpoint_is_sought_in_bootstrap_servers() {
    let mut observer = observer(&["c1", "c2"]);
    let mut response = redirect(ErrorCode::NotLeaderOrFollower, Some(2), 3);
    response.node_endpoints.clear();
    feed(&mut observer, "c1", &response).unwrap();
    assert_eq!(next_request(&mut observer), "c1 at 3: 0 after 0");
    feed(&mut observer, "c1", &response).unwrap();
    assert_eq!(next_request(&mut observer), "c2 at 3: 0 after 0");
}

#[test]
fn only_records_below_the_high_watermark_are_delivered() {
    let mut observer = following();
    let response = records(5, &[batch(2, 0..3), batch(3, 3..5), batch(3, 5..8)]);

    let delivered = feed(&mut observer, "c1", &response).unwrap();

    assert_eq!(delivered, ["0", "1", "2", "3", "4"]);
    let ObserverStep::Done(progress) = observer.next(NOW).unwrap() else {
        panic!("expected the read to be complete");
    };
    assert_eq!(
        progress,
        ReadProgress {
            end: at(3, 5),
            high_watermark: Offset(5),
            from_snapshot: None
        }
    );
}

#[test]
fn incomplete_batch_is_fetched_again() {
    let mut observer = following();
    let second = batch(3, 2..4);
    let response = records(4, &[batch(3, 0..2), second[..second.len() - 1].to_vec()]);
    assert_eq!(feed(&mut observer, "c1", &response).unwrap(), ["0", "1"]);
    assert_eq!(next_request(&mut observer), "c1 at 3: 2 after 3");
    assert_eq!(
        feed(&mut observer, "c1", &records(4, &[second])).unwrap(),
        ["2", "3"]
    );
}

#[test]
fn read_ends_at_the_initial_high_watermark() {
    let mut observer = following();
    feed(&mut observer, "c1", &records(4, &[batch(3, 0..2)])).unwrap();
    feed(&mut observer, "c1", &records(9, &[batch(3, 2..6)])).unwrap();
    assert!(matches!(observer.next(NOW).unwrap(), ObserverStep::Done(progress) if progress.end == at(3, 6)));

    observer.begin(NOW);

    assert_eq!(next_request(&mut observer), "c1 at 3: 6 after 3");
    feed(&mut observer, "c1", &records(9, &[batch(3, 6..9)])).unwrap();
    assert!(matches!(observer.next(NOW).unwrap(), ObserverStep::Done(progress) if progress.end == at(3, 9)));
}

#[test]
fn snapshot_is_read_in_chunks_before_the_log() {
    let mut observer = following();
    let id = at(2, 40);
    let bytes = snapshot_bytes(&["a", "b"]);
    feed(&mut observer, "c1", &snapshot_offer(id)).unwrap();
    assert_eq!(next_request(&mut observer), "c1 at 3: snapshot 40 from 0");

    let delivered = feed_chunk(&mut observer, "c1", &chunk(id, &bytes, 0..100)).unwrap();
    assert_eq!(delivered, ["-"]);
    assert_eq!(next_request(&mut observer), "c1 at 3: snapshot 40 from 100");
    let delivered = feed_chunk(&mut observer, "c1", &chunk(id, &bytes, 100..bytes.len())).unwrap();
    assert_eq!(delivered, ["a", "b", "-"]);

    assert_eq!(next_request(&mut observer), "c1 at 3: 40 after 2");
    let delivered = feed(&mut observer, "c1", &records(42, &[batch(3, 38..42)])).unwrap();
    assert_eq!(delivered, ["40", "41"], "the snapshot ended inside a batch");
    assert!(
        matches!(observer.next(NOW).unwrap(), ObserverStep::Done(progress) if progress.from_snapshot == Some(id))
    );
}

#[test]
fn snapshot_fetch_resumes_after_connection_loss() {
    let mut observer = following();
    let id = at(2, 40);
    let bytes = snapshot_bytes(&["a"]);
    feed(&mut observer, "c1", &snapshot_offer(id)).unwrap();
    feed_chunk(&mut observer, "c1", &chunk(id, &bytes, 0..90)).unwrap();

    observer.handle_failure(NOW, &server("c1"), connection_reset());

    assert_eq!(next_request(&mut observer), "c1 at 3: snapshot 40 from 90");
}

#[test]
fn read_restarts_if_partial_snapshot_is_gone() {
    let id = at(2, 40);
    let bytes = snapshot_bytes(&["a"]);
    let gone = |error_code, epoch| {
        snapshot_response(SnapshotPartitionResponse {
            error_code,
            current_leader: LeaderIdAndEpoch {
                leader_epoch: Epoch(epoch),
                ..Default::default()
            },
            ..Default::default()
        })
    };
    for response in [
        gone(ErrorCode::SnapshotNotFound, 3),
        gone(ErrorCode::NotLeaderOrFollower, 4),
    ] {
        let mut observer = following();
        feed(&mut observer, "c1", &snapshot_offer(id)).unwrap();
        feed_chunk(&mut observer, "c1", &chunk(id, &bytes, 0..90)).unwrap();

        feed_chunk(&mut observer, "c1", &response).unwrap();

        let step = observer.next(NOW).unwrap();
        assert!(
            matches!(step, ObserverStep::Restart(RestartReason::SnapshotGone)),
            "{step:?}"
        );
        assert!(next_request(&mut observer).ends_with(": 0 after 0"));
    }
}

#[test]
fn read_restarts_if_log_start_advanced() {
    let mut observer = following();
    feed(&mut observer, "c1", &records(3, &[batch(3, 0..3)])).unwrap();
    observer.begin(NOW);
    feed(&mut observer, "c1", &snapshot_offer(at(3, 50))).unwrap();
    let step = observer.next(NOW).unwrap();
    assert!(
        matches!(step, ObserverStep::Restart(RestartReason::LogStartAdvanced)),
        "{step:?}"
    );
    assert_eq!(next_request(&mut observer), "c1 at 3: 0 after 0");
}

#[test]
fn read_restarts_on_diverging_epoch() {
    let mut observer = following();
    feed(&mut observer, "c1", &records(3, &[batch(3, 0..3)])).unwrap();
    observer.begin(NOW);
    let response = fetch_response(FetchPartitionResponse {
        high_watermark: Offset(2),
        diverging_epoch: EpochEndOffset {
            epoch: Epoch(2),
            end_offset: Offset(1),
            ..Default::default()
        },
        ..Default::default()
    });
    feed(&mut observer, "c1", &response).unwrap();
    let step = observer.next(NOW).unwrap();
    assert!(
        matches!(step, ObserverStep::Restart(RestartReason::Diverged)),
        "{step:?}"
    );
}

#[test]
fn read_continues_from_new_leader() {
    let mut observer = following();
    feed(&mut observer, "c1", &records(9, &[batch(3, 0..3)])).unwrap();
    observer.handle_failure(NOW, &server("c1"), connection_reset());
    observer.handle_failure(NOW, &server("c1"), connection_reset());
    assert_eq!(next_request(&mut observer), "c2 at 3: 3 after 3");
    let response = redirect(ErrorCode::FencedLeaderEpoch, Some(2), 4);
    feed(&mut observer, "c2", &response).unwrap();
    assert_eq!(next_request(&mut observer), "c2 at 4: 3 after 3");
}

#[test]
fn leader_hint_of_older_epoch_is_ignored() {
    let mut observer = following();
    observer.handle_failure(NOW, &server("c1"), connection_reset());
    observer.handle_failure(NOW, &server("c1"), connection_reset());
    let response = redirect(ErrorCode::UnknownLeaderEpoch, Some(9), 2);
    feed(&mut observer, "c2", &response).unwrap();
    assert_eq!(next_request(&mut observer), "c1 at 3: 0 after 0");
}

#[test]
fn discovery_pauses_between_rounds_and_times_out() {
    let mut observer = observer(&["c1", "c2"]);
    for host in ["c1", "c2"] {
        let response = redirect(ErrorCode::NotLeaderOrFollower, None, 0);
        feed(&mut observer, host, &response).unwrap();
    }
    assert!(
        matches!(observer.next(NOW).unwrap(), ObserverStep::Pause(pause) if pause == Duration::from_millis(200))
    );
    assert_eq!(next_request(&mut observer), "c1 at 0: 0 after 0");

    let error = observer.next(NOW + TIMEOUT).unwrap_err().to_string();

    assert_eq!(
        error,
        "no quorum leader found at c1:9093,c2:9093 after 5000 ms: c1:9093 knows no leader in epoch 0; \
         c2:9093 knows no leader in epoch 0"
    );
}

#[test]
fn leader_without_majority_times_out() {
    let mut observer = following();
    feed(&mut observer, "c1", &records(-1, &[batch(3, 0..3)])).unwrap();
    let error = observer.next(NOW + TIMEOUT).unwrap_err().to_string();
    assert!(
        error.contains("check that a majority of the voters is running"),
        "{error}"
    );
}

#[test]
fn discovery_fails_when_all_servers_fail_permanently() {
    let mut observer = observer(&["c1", "c2"]);
    let failure = FetchFailure {
        reason: "authentication failed".to_owned(),
        is_permanent: true,
    };
    observer.handle_failure(NOW, &server("c1"), failure.clone());
    assert_eq!(next_request(&mut observer), "c2 at 0: 0 after 0");
    observer.handle_failure(NOW, &server("c2"), failure);
    assert!(matches!(observer.next(NOW), Err(ObserverError::NoLeader { .. })));
}

#[test]
fn permanent_error_codes_fail_the_read() {
    for (code, expected) in [
        (ErrorCode::ClusterAuthorizationFailed, "needs ClusterAction"),
        (ErrorCode::InconsistentClusterId, "does not belong to cluster c"),
        (ErrorCode::UnsupportedVersion, "UNSUPPORTED_VERSION"),
    ] {
        let top_level = FetchResponse {
            error_code: code,
            ..Default::default()
        };
        for response in [top_level, redirect(code, None, -1)] {
            let error = feed(&mut following(), "c1", &response).unwrap_err().to_string();
            assert!(
                error.starts_with("c1:9093: ") && error.contains(expected),
                "{error}"
            );
        }
    }
}

#[test]
fn unavailable_server_is_skipped() {
    let mut observer = observer(&["c1", "c2"]);
    let response = redirect(ErrorCode::BrokerNotAvailable, None, 0);
    feed(&mut observer, "c1", &response).unwrap();
    assert_eq!(next_request(&mut observer), "c2 at 0: 0 after 0");
}

#[test]
fn gaps_and_corrupt_records_are_rejected() {
    let gap = records(9, &[batch(3, 0..2), batch(3, 4..6)]);
    let error = feed(&mut following(), "c1", &gap).unwrap_err().to_string();
    assert_eq!(error, "c1:9093: received offset 4, expected 2");
    let mut corrupt = batch(3, 0..2);
    corrupt[70] ^= 1;
    let error = feed(&mut following(), "c1", &records(9, &[corrupt]))
        .unwrap_err()
        .to_string();
    assert!(
        error.starts_with("c1:9093, __cluster_metadata-0, byte 0: checksum"),
        "{error}"
    );
}

#[test]
fn mismatched_snapshot_chunk_is_rejected() {
    let id = at(2, 40);
    let bytes = snapshot_bytes(&["a"]);
    for response in [
        chunk(at(2, 41), &bytes, 0..90),
        chunk(id, &bytes, 1..90),
        chunk(id, &bytes, 0..0),
        chunk(id, &bytes[..10], 0..10),
    ] {
        let mut observer = following();
        feed(&mut observer, "c1", &snapshot_offer(id)).unwrap();
        feed_chunk(&mut observer, "c1", &response).unwrap_err();
    }
}

proptest! {
    #[test]
    fn snapshot_may_be_split_at_any_byte(splits in proptest::collection::btree_set(1usize..300, 0..6)) {
        let id = at(2, 40);
        let bytes = snapshot_bytes(&["a", "b", "c"]);
        let mut observer = following();
        feed(&mut observer, "c1", &snapshot_offer(id)).unwrap();
        let mut delivered = Vec::new();
        let mut from = 0;
        for to in splits.into_iter().filter(|cut| *cut < bytes.len()).chain([bytes.len()]) {
            delivered.extend(feed_chunk(&mut observer, "c1", &chunk(id, &bytes, from..to)).unwrap());
            from = to;
        }
        prop_assert_eq!(delivered, ["-", "a", "b", "c", "-"]);
        prop_assert_eq!(next_request(&mut observer), "c1 at 3: 40 after 2");
    }
}
