//! Tests for appending fetched batches, truncation and divergence, on both disks.

use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch, Timestamp};

use super::support::{LogFixture, append, at, both_disks, bytes, fill, take_snapshot, try_append, voted};
use crate::log::{EpochHistory, FetchPosition, Log, LogConfig, LogError, LogOutline};

#[test]
fn follower_log_equals_leader_log() {
    for (leader, follower) in both_disks().into_iter().zip(both_disks()) {
        let mut leader = leader.log();
        append(&mut leader, 1, &["a", "b"]);
        fill(&mut leader, 3, 10);
        let sent = bytes(&leader);

        let mut log = follower.log();
        log.append_fetched(&sent).unwrap();

        assert_eq!(log.end().offset, Offset(12));
        assert_eq!(bytes(&log), sent);
        assert_eq!(log.end(), leader.end());
        log.flush().unwrap();
        assert_eq!(bytes(&follower.log()), sent);
        assert!(follower.files_ending_with(".log").len() > 3);
    }
}

#[test]
fn incomplete_last_batch_is_ignored() {
    for (leader, follower) in both_disks().into_iter().zip(both_disks()) {
        let mut leader = leader.log();
        append(&mut leader, 1, &["a"]);
        append(&mut leader, 1, &["b"]);
        let sent = bytes(&leader);

        let mut log = follower.log();
        log.append_fetched(&sent[..sent.len() - 1]).unwrap();

        assert_eq!(log.end().offset, Offset(1));
        let rest = &sent[bytes(&log).len()..];
        log.append_fetched(rest).unwrap();
        assert_eq!(log.end().offset, Offset(2));
    }
}

#[test]
fn invalid_fetched_batches_are_rejected_without_writing() {
    for (leader, follower) in both_disks().into_iter().zip(both_disks()) {
        let mut leader = leader.log();
        fill(&mut leader, 2, 2);
        let sent = bytes(&leader);
        let second = sent.len() / 2;
        let mut log = follower.log();
        log.write_quorum_state(voted(2, 1)).unwrap();

        let mut corrupt = sent.clone();
        *corrupt.last_mut().unwrap() ^= 1;
        let mut later_epoch = sent.clone();
        later_epoch[second + 15] = 3;
        let mut older_epoch = sent.clone();
        older_epoch[second + 15] = 1;
        for (case, bytes, problem) in [
            ("damaged", &corrupt[..], "rejected batch at offset 1: checksum"),
            ("gap", &sent[second..], "the batch starts at offset 1, expected 0"),
            ("later epoch", &later_epoch, "has epoch 3, expected 2 to 2"),
            ("older epoch", &older_epoch, "has epoch 1, expected 2 to 2"),
            ("cut off", &sent[..40], "batch is truncated"),
        ] {
            let error = log.append_fetched(bytes).unwrap_err().to_string();
            assert!(error.contains(problem), "{case}: {error}");
            assert_eq!(log.end().offset, Offset(0), "{case}");
        }
        log.append_fetched(&sent).unwrap();
    }
}

#[test]
fn append_rejects_oversized_batch_and_unpersisted_epoch() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        log.write_quorum_state(voted(2, 1)).unwrap();
        let mut long = BatchBuilder::default();
        long.push(None, &vec![0; 8 * 1024 * 1024]);
        let too_long = log.append(&mut long, Epoch(2), Timestamp(0), false);
        assert!(too_long.unwrap_err().to_string().contains("the limit is 8 MiB"));
        assert!(matches!(
            try_append(&mut log, 3, &["a"]),
            Err(LogError::InvalidBatch { .. })
        ));
    }
}

#[test]
fn truncation_durably_removes_batches_and_later_segments() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        append(&mut log, 1, &["a", "b", "c"]);
        fill(&mut log, 2, 8);
        let before = bytes(&log);

        assert_eq!(log.truncate(Offset(99)).unwrap(), Offset(11));
        assert_eq!(log.truncate(Offset(4)).unwrap(), Offset(4));
        assert_eq!((log.end(), log.durable_end()), (at(4, 2), Offset(4)));
        assert_eq!(log.truncate(Offset(2)).unwrap(), Offset(0));
        assert_eq!((log.end(), bytes(&log)), (at(0, 0), Vec::new()));

        assert_eq!(fixture.files_ending_with("index"), [""; 0]);
        assert_eq!(fixture.file("leader-epoch-checkpoint"), b"0\n0\n");
        append(&mut log, 1, &["a", "b", "c"]);
        fill(&mut log, 2, 8);
        assert_eq!(bytes(&log), before);
        assert_eq!(bytes(&fixture.log()), before);
    }
}

#[test]
fn truncated_segment_equals_one_that_was_never_longer() {
    for (fixture, other) in both_disks().into_iter().zip(both_disks()) {
        let open = |fixture: &LogFixture| Log::open(fixture.disk.clone(), LogConfig::default()).unwrap();
        let (mut log, mut reference) = (open(&fixture), open(&other));
        fill(&mut log, 1, 500);
        fill(&mut reference, 1, 321);
        assert_eq!(log.truncate(Offset(321)).unwrap(), Offset(321));
        for log in [&mut log, &mut reference] {
            fill(log, 2, 200);
        }
        assert_eq!((log.end(), bytes(&log)), (reference.end(), bytes(&reference)));
        for log in [log, reference] {
            log.close().unwrap();
        }
        for name in ["00000000000000000000.index", "00000000000000000000.timeindex"] {
            assert_eq!(fixture.file(name), other.file(name), "{name}");
        }
        assert!(!fixture.file("00000000000000000000.index").is_empty());
    }
}

#[test]
fn truncation_below_high_watermark_is_rejected() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        append(&mut log, 1, &["a", "b"]);
        append(&mut log, 1, &["c", "d"]);
        log.advance_high_watermark(Offset(3));
        log.advance_high_watermark(Offset(1));
        for end in [2, 3] {
            assert!(matches!(
                log.truncate(Offset(end)),
                Err(LogError::BelowHighWatermark { .. })
            ));
        }
        assert_eq!(log.end().offset, Offset(4));
    }
}

#[test]
fn flush_begun_before_truncation_is_ignored() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        append(&mut log, 1, &["a"]);
        append(&mut log, 1, &["b"]);
        let flush = log.begin_flush();
        log.truncate(Offset(0)).unwrap();
        append(&mut log, 2, &["c"]);
        assert_eq!(log.finish_flush(flush.perform()).unwrap(), Offset(0));
    }
}

#[test]
fn diverging_logs_find_their_common_prefix() {
    for (leader, follower) in both_disks().into_iter().zip(both_disks()) {
        let (mut leader, mut log) = (leader.log(), follower.log());
        for epochs in [&mut leader, &mut log] {
            append(epochs, 1, &["a", "b"]);
        }
        append(&mut log, 2, &["lost"]);
        append(&mut log, 2, &["lost too"]);
        append(&mut leader, 3, &["c"]);

        let position = leader.outline().fetch_position(log.end().offset, log.end().epoch);
        assert_eq!(position, FetchPosition::Diverging(at(2, 1)));
        let end = log.outline().truncation_offset(at(2, 1));
        log.truncate(end).unwrap();
        assert_eq!(log.end(), at(2, 1));
        assert_eq!(
            leader.outline().fetch_position(log.end().offset, log.end().epoch),
            FetchPosition::Valid
        );
        // A fetch past the leader's log end, in an epoch that the leader has.
        assert_eq!(
            leader.outline().fetch_position(Offset(9), Epoch(3)),
            FetchPosition::Diverging(at(3, 3))
        );
        assert_eq!(log.outline().truncation_offset(at(1, 1)), Offset(1));
        assert_eq!(leader.outline().truncation_offset(at(7, 2)), Offset(2));
    }
}

#[test]
fn replica_truncates_later_epoch_before_fetching_snapshot() {
    // The leader of epoch 2 wrote a record that was never replicated. The leader of epoch 3 continued from
    // epoch 1.
    let leader = outline(&[(3, 4)], 4, 5, Some(at(4, 1)));
    let replica = outline(&[(1, 0), (2, 2)], 0, 3, None);

    let position = leader.fetch_position(replica.end, Epoch(2));

    assert_eq!(position, FetchPosition::Diverging(at(4, 1)));
    assert_eq!(replica.truncation_offset(at(4, 1)), Offset(2));
    assert_eq!(
        leader.fetch_position(Offset(2), Epoch(1)),
        FetchPosition::Snapshot(at(4, 1))
    );
}

/// Builds the outline of a log from `start` to `end`, given pairs of epoch and start offset.
fn outline(epochs: &[(i32, i64)], start: i64, end: i64, snapshot: Option<OffsetAndEpoch>) -> LogOutline {
    let mut outline = LogOutline {
        start: Offset(start),
        end: Offset(end),
        epochs: EpochHistory::default(),
        oldest_snapshot: snapshot,
        latest_snapshot: snapshot,
    };
    for (epoch, begin) in epochs {
        outline.epochs.add(Epoch(*epoch), Offset(*begin));
    }
    outline
}

#[test]
fn empty_replica_is_sent_the_latest_snapshot() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        fill(&mut log, 1, 4);
        assert_eq!(
            log.outline().fetch_position(Offset(0), Epoch(0)),
            FetchPosition::Valid
        );
        log.advance_high_watermark(Offset(4));
        take_snapshot(&mut log, at(2, 1), 0);
        take_snapshot(&mut log, at(4, 1), 0);
        assert_eq!(
            log.outline().fetch_position(Offset(0), Epoch(0)),
            FetchPosition::Snapshot(at(4, 1))
        );
        assert_eq!(
            log.outline().fetch_position(Offset(3), Epoch(1)),
            FetchPosition::Valid
        );
        assert_eq!(
            log.outline().fetch_position(Offset(3), Epoch(0)),
            FetchPosition::Snapshot(at(4, 1))
        );
    }
}
