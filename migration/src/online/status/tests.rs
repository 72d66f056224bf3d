//! Tests of the blockers, warnings and next steps for finalizing and rolling back.

use kraft_bridge_protocol::rpc::MigrationBlocker;
use serde_json::json;

use super::*;

/// Returns a response with all brokers in KRaft mode, which can be finalized.
fn in_kraft_mode() -> OnlineMigrationResponse {
    OnlineMigrationResponse {
        phase: MigrationPhase::Migration,
        committed_offset: Offset(420),
        zookeeper_offset: Offset(419),
        kraft_brokers: ids(&[1, 2, 3]),
        parity_age_ms: 40_000,
        confirmation_token: Some("lusabi".to_owned()),
        migration_enabled: true,
        ..Default::default()
    }
}

/// Returns a response with all brokers in ZooKeeper mode, which can be rolled back.
fn in_zookeeper_mode() -> OnlineMigrationResponse {
    OnlineMigrationResponse {
        zookeeper_brokers: ids(&[2, 3]),
        kraft_brokers: Vec::new(),
        ..in_kraft_mode()
    }
}

/// Returns a response in `phase` for which the controller reports a blocker.
fn reporting(phase: MigrationPhase, code: BlockerCode) -> OnlineMigrationResponse {
    OnlineMigrationResponse {
        phase,
        blockers: vec![MigrationBlocker::from(Blocker::new(code, "reported"))],
        ..in_zookeeper_mode()
    }
}

fn ids(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// Asserts that there is exactly this blocker, and no advice.
#[track_caller]
fn assert_blocked(assessment: &Assessment, code: BlockerCode, brokers: &[i32]) {
    let found: Vec<_> = assessment
        .blockers
        .iter()
        .map(|it| (it.code, it.brokers.clone()))
        .collect();
    assert_eq!(found, [(code, ids(brokers))]);
    assert!(
        assessment.warnings.is_empty() && assessment.next_steps.is_empty(),
        "{assessment:?}"
    );
}

#[test]
fn json_has_blockers_as_objects() {
    let status = MigrationStatus::for_finalize(OnlineMigrationResponse {
        fenced_brokers: ids(&[2]),
        ..in_kraft_mode()
    });
    let expected = json!({
        "phase": "dual-write",
        "state": "Migration", "committedOffset": 420, "zookeeperOffset": 419, "zookeeperLag": 1,
        "brokersInZookeeperMode": [], "brokersPendingAck": [], "brokersInKraftMode": [1, 2, 3],
        "fencedBrokers": [2], "parityAgeSeconds": 40, "warnings": [], "nextSteps": [],
        "blockers": [{
            "code": "fenced-brokers", "message": "broker 2 is fenced", "brokers": [2],
            "fix": "start each broker in KRaft mode, or unregister it if it is permanently removed",
        }],
    });
    assert_eq!(serde_json::to_value(status).unwrap(), expected);
}

#[test]
fn shadow_phase_lists_brokers_that_only_zookeeper_knows() {
    let status = MigrationStatus::for_finalize(OnlineMigrationResponse {
        phase: MigrationPhase::PreMigration,
        zookeeper_brokers: ids(&[2]),
        live_zookeeper_brokers: ids(&[1, 2, 4]),
        assigned_brokers: ids(&[1, 2, 3]),
        ..Default::default()
    });
    assert_eq!(status.brokers_in_zookeeper_mode, ids(&[1, 2, 3, 4]));
    assert_eq!(status.fenced_brokers, ids(&[3]));
}

#[test]
fn failed_request_has_one_blocker_and_no_token() {
    let wrong_token = reporting(MigrationPhase::Migration, BlockerCode::InvalidConfirmation);
    for (response, message, code, brokers) in [
        (
            wrong_token,
            Some("reported"),
            BlockerCode::InvalidConfirmation,
            &[][..],
        ),
        (
            in_kraft_mode(),
            Some("not yet"),
            BlockerCode::RequestRejected,
            &[],
        ),
        (in_kraft_mode(), None, BlockerCode::RequestRejected, &[]),
        (
            in_zookeeper_mode(),
            None,
            BlockerCode::ZookeeperModeBrokers,
            &[2, 3],
        ),
    ] {
        let status = MigrationStatus::for_finalize(OnlineMigrationResponse {
            error_code: ErrorCode::InvalidRequest,
            error_message: message.map(str::to_owned),
            ..response
        });
        assert_blocked(&status.assessment, code, brokers);
        assert!(message.is_none_or(|message| status.assessment.blockers[0].message == message));
        assert_eq!(status.confirmation_token, None);
    }
}

#[test]
fn finalize_shows_consequences_and_token_with_or_without_zookeeper() {
    let disabled = OnlineMigrationResponse {
        zookeeper_offset: Offset(-1),
        parity_age_ms: -1,
        migration_enabled: false,
        ..in_kraft_mode()
    };
    for response in [in_kraft_mode(), disabled] {
        let status = MigrationStatus::for_finalize(response);
        assert_eq!(status.assessment.blockers, []);
        assert!(status.assessment.warnings[0].contains("brokers 1, 2, 3 must stay in KRaft mode"));
        assert_eq!(
            status.assessment.next_steps,
            ["finalize with `--apply --confirm lusabi`"]
        );
        assert_eq!(status.confirmation_token.as_deref(), Some("lusabi"));
    }
}

#[test]
fn finalize_is_blocked_by_parity_or_unwritten_zookeeper() {
    let mismatched = OnlineMigrationResponse {
        parity_problem: Some("they differ".to_owned()),
        ..in_kraft_mode()
    };
    assert_blocked(
        &finalize::assess(&mismatched),
        BlockerCode::ParityUnconfirmed,
        &[],
    );
    let unwritten = OnlineMigrationResponse {
        zookeeper_offset: Offset(-1),
        ..in_kraft_mode()
    };
    assert_blocked(&finalize::assess(&unwritten), BlockerCode::ZookeeperLagging, &[]);
}

#[test]
fn lost_zookeeper_advice_requires_no_zk_brokers() {
    let needed = reporting(MigrationPhase::Migration, BlockerCode::ZookeeperUnreachable);
    assert_eq!(finalize::assess(&needed).next_steps, [""; 0]);
    let lost = OnlineMigrationResponse {
        zookeeper_brokers: Vec::new(),
        ..needed
    };
    assert!(finalize::assess(&lost).next_steps[0].starts_with("if ZooKeeper is permanently lost"));
}

#[test]
fn only_dual_write_can_be_finalized() {
    let at = |phase| {
        finalize::assess(&OnlineMigrationResponse {
            phase,
            ..in_kraft_mode()
        })
    };
    assert_blocked(&at(MigrationPhase::None), BlockerCode::NotMigrating, &[]);
    assert_blocked(&at(MigrationPhase::PreMigration), BlockerCode::CopyPending, &[]);
    assert_blocked(
        &at(MigrationPhase::RollingBack),
        BlockerCode::RollbackStarted,
        &[],
    );
    assert_blocked(&at(MigrationPhase::RolledBack), BlockerCode::RollbackStarted, &[]);
    let finalized = at(MigrationPhase::PostMigration);
    assert_eq!(finalized.blockers, []);
    assert!(finalized.next_steps[1].contains("`kraft-bridge step cleanup`"));
}

#[test]
fn rollback_requires_migration_to_be_enabled() {
    for phase in [
        MigrationPhase::PreMigration,
        MigrationPhase::Migration,
        MigrationPhase::RollingBack,
    ] {
        let disabled = OnlineMigrationResponse {
            migration_enabled: false,
            ..reporting(phase, BlockerCode::ControllerMissing)
        };
        assert_blocked(&rollback::assess(&disabled), BlockerCode::MigrationDisabled, &[]);
    }
}

#[test]
fn rollback_is_blocked_by_brokers_in_kraft_mode() {
    assert_blocked(
        &rollback::assess(&in_kraft_mode()),
        BlockerCode::KraftModeBrokers,
        &[1, 2, 3],
    );
}

/// A ZooKeeper-mode controller would not notify the broker of earlier deletions.
#[test]
fn pending_ack_blocks_rollback_unless_the_broker_is_fenced() {
    let pending = OnlineMigrationResponse {
        brokers_pending_ack: ids(&[3]),
        ..in_zookeeper_mode()
    };
    assert_blocked(&rollback::assess(&pending), BlockerCode::BrokersPendingAck, &[3]);
    let fenced = rollback::assess(&OnlineMigrationResponse {
        fenced_brokers: ids(&[3]),
        ..pending
    });
    assert_eq!(fenced.blockers, []);
    assert!(fenced.warnings[0].starts_with("start broker 3 in migration mode first"));
    assert!(fenced.next_steps[0].contains("--apply"));
}

#[test]
fn shadow_phase_can_be_abandoned_unless_writes_are_blocked() {
    let waiting = rollback::assess(&reporting(
        MigrationPhase::PreMigration,
        BlockerCode::ControllerMissing,
    ));
    assert_eq!(waiting.blockers, []);
    assert!(waiting.next_steps[0].starts_with("abandon the migration with --apply"));
    let claimed = rollback::assess(&reporting(MigrationPhase::PreMigration, BlockerCode::OtherQuorum));
    assert_blocked(&claimed, BlockerCode::OtherQuorum, &[]);
}

#[test]
fn rollback_is_blocked_without_an_active_migration() {
    let at = |phase| rollback::assess(&reporting(phase, BlockerCode::ControllerMissing));
    assert_blocked(&at(MigrationPhase::None), BlockerCode::NotMigrating, &[]);
    assert_blocked(
        &at(MigrationPhase::PostMigration),
        BlockerCode::AlreadyFinalized,
        &[],
    );
}

#[test]
fn after_rollback_brokers_restart_before_controllers_stop() {
    let done = rollback::assess(&reporting(
        MigrationPhase::RolledBack,
        BlockerCode::ControllerMissing,
    ));
    assert_eq!(done.blockers, []);
    assert!(done.next_steps[0].starts_with("restart brokers 2, 3, one at a time"));
    assert!(done.next_steps[1].starts_with("stop the controllers"));
}

#[test]
fn rollback_is_possible_until_finalized_or_rolled_back() {
    for (phase, expected, reason) in [
        (MigrationPhase::PreMigration, true, "no blockers"),
        (MigrationPhase::Migration, true, "no blockers"),
        (MigrationPhase::RollingBack, false, "the rollback is in progress"),
        (MigrationPhase::RolledBack, false, "already rolled back"),
        (MigrationPhase::PostMigration, false, "the migration is finalized"),
    ] {
        let status = RollbackStatus::new(&OnlineMigrationResponse {
            phase,
            ..in_zookeeper_mode()
        });
        assert!(
            status.can_roll_back == expected && status.reason.starts_with(reason),
            "{status:?}"
        );
    }
}

#[test]
fn parity_problem_is_shown_although_rollback_is_possible() {
    let status = RollbackStatus::new(&OnlineMigrationResponse {
        parity_problem: Some("one ACL differs".to_owned()),
        ..in_zookeeper_mode()
    });
    assert!(
        status.can_roll_back && status.reason.ends_with("one ACL differs"),
        "{status:?}"
    );
}
