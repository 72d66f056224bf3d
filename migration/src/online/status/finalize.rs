//! Blockers and next steps for finalizing a migration.

use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};

use super::format_ids;

/// The operator's steps after finalizing.
const STEPS_AFTER_FINALIZE: [&str; 2] = [
    "at the controllers' next restart, remove zookeeper.*, password.encoder.* and all keys for the brokers' \
     listener from their configuration; Apache Kafka controllers would not start with them",
    "if the ZooKeeper ensemble is shared, delete the cluster's znodes with `kraft-bridge cleanup`",
];

/// Next step if ZooKeeper is unavailable and no broker needs it any more.
const WITHOUT_ZOOKEEPER: &str = "if ZooKeeper is permanently lost, remove zookeeper.metadata.migration.enable from the controllers' \
     configuration, restart them, and run this command again";

/// Returns the blockers for finalizing, and the next steps.
pub(super) fn evaluate(response: &OnlineMigrationResponse) -> (Vec<String>, Vec<String>) {
    let mut blockers = response.blockers.clone();
    match response.phase {
        MigrationPhase::None => blockers.push("this cluster is not being migrated from ZooKeeper".to_owned()),
        MigrationPhase::PreMigration => {
            blockers.push("the metadata has not been copied from ZooKeeper yet".to_owned())
        }
        MigrationPhase::Migration => blockers.extend(dual_write_blockers(response)),
        MigrationPhase::PostMigration => {}
        MigrationPhase::RollingBack | MigrationPhase::RolledBack => {
            blockers.push(
                "a rollback to ZooKeeper has been started or completed; see `kraft-bridge rollback`"
                    .to_owned(),
            );
        }
    }
    let next = match (response.phase, &response.confirmation_token) {
        (MigrationPhase::Migration, Some(token)) if blockers.is_empty() => vec![
            format!(
                "finalizing cannot be undone: the metadata log, now at offset {}, becomes the only source \
                 of truth, ZooKeeper is no longer written, and brokers {} stay in KRaft mode",
                response.committed_offset,
                format_ids(&response.kraft_brokers)
            ),
            format!("finalize with --apply --confirm {token}"),
        ],
        (MigrationPhase::Migration, _)
            if !response.blockers.is_empty() && only_controllers_use_zk(response) =>
        {
            vec![WITHOUT_ZOOKEEPER.to_owned()]
        }
        (MigrationPhase::PostMigration, _) => STEPS_AFTER_FINALIZE.map(str::to_owned).into(),
        _ => Vec::new(),
    };
    (blockers, next)
}

/// Returns true if the controllers are the only remaining users of ZooKeeper.
fn only_controllers_use_zk(response: &OnlineMigrationResponse) -> bool {
    response.migration_enabled && response.zookeeper_brokers.is_empty()
}

/// Returns the blockers that apply during dual write.
fn dual_write_blockers(response: &OnlineMigrationResponse) -> impl Iterator<Item = String> {
    let zk_brokers = &response.zookeeper_brokers;
    let zk_brokers = (!zk_brokers.is_empty()).then(|| {
        format!(
            "brokers {} must be restarted in KRaft mode, or unregistered if they are permanently removed",
            format_ids(zk_brokers)
        )
    });
    // A fenced broker may be unable to run in KRaft mode, and finalizing removes the fallback.
    let mut fenced = response.kraft_brokers.clone();
    fenced.retain(|id| response.fenced_brokers.contains(id));
    let fenced = (!fenced.is_empty()).then(|| {
        format!(
            "brokers {} are fenced; start them in KRaft mode, or unregister them if they are permanently \
             removed",
            format_ids(&fenced)
        )
    });
    let is_behind = response.migration_enabled && response.zookeeper_offset < Offset(0);
    let behind = is_behind
        .then(|| "ZooKeeper has not caught up with the metadata log; run the command again".to_owned());
    [zk_brokers, fenced, behind, response.parity_problem.clone()]
        .into_iter()
        .flatten()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;

    use super::*;

    /// Returns a response without blockers.
    fn ready() -> OnlineMigrationResponse {
        OnlineMigrationResponse {
            phase: MigrationPhase::Migration,
            committed_offset: Offset(420),
            zookeeper_offset: Offset(420),
            kraft_brokers: vec![NodeId(1), NodeId(2), NodeId(3)],
            parity_age_ms: 40_000,
            confirmation_token: Some("lusabi".to_owned()),
            migration_enabled: true,
            ..Default::default()
        }
    }

    #[test]
    fn ready_migration_shows_consequences_and_token() {
        let (blockers, next) = evaluate(&ready());
        assert!(blockers.is_empty(), "{blockers:?}");
        assert!(next[0].contains("brokers 1, 2, 3 stay in KRaft mode"), "{next:?}");
        assert!(next[1].ends_with("--apply --confirm lusabi"), "{next:?}");
    }

    #[test]
    fn zookeeper_mode_brokers_block() {
        let response = OnlineMigrationResponse {
            zookeeper_brokers: vec![NodeId(2), NodeId(3)],
            kraft_brokers: vec![NodeId(1)],
            ..ready()
        };
        assert_eq!(
            evaluate(&response),
            (
                vec![
                    "brokers 2, 3 must be restarted in KRaft mode, or unregistered if they are permanently \
                     removed"
                        .to_owned()
                ],
                Vec::new()
            )
        );
    }

    #[test]
    fn fenced_kraft_broker_blocks() {
        let response = OnlineMigrationResponse {
            fenced_brokers: vec![NodeId(2)],
            ..ready()
        };
        let expected = "brokers 2 are fenced; start them in KRaft mode, or unregister them if they are permanently \
             removed";
        assert_eq!(evaluate(&response), (vec![expected.to_owned()], Vec::new()));
    }

    #[test]
    fn parity_problem_or_unwritten_zookeeper_blocks() {
        let mismatched = OnlineMigrationResponse {
            parity_problem: Some("they differ".to_owned()),
            ..ready()
        };
        assert_eq!(
            evaluate(&mismatched),
            (vec!["they differ".to_owned()], Vec::new())
        );
        let unwritten = OnlineMigrationResponse {
            zookeeper_offset: Offset(-1),
            ..ready()
        };
        assert_eq!(evaluate(&unwritten).0.len(), 1);
    }

    #[test]
    fn migration_disabled_finalizes_without_zookeeper() {
        let disabled = OnlineMigrationResponse {
            zookeeper_offset: Offset(-1),
            parity_age_ms: -1,
            migration_enabled: false,
            ..ready()
        };
        let (blockers, next) = evaluate(&disabled);
        assert!(blockers.is_empty(), "{blockers:?}");
        assert!(next[1].ends_with("--apply --confirm lusabi"), "{next:?}");
    }

    #[test]
    fn lost_zookeeper_advice_requires_no_zk_brokers() {
        let lost = OnlineMigrationResponse {
            blockers: vec!["zk1:2181: connection refused".to_owned()],
            ..ready()
        };
        assert_eq!(evaluate(&lost).1, [WITHOUT_ZOOKEEPER]);
        let needed = OnlineMigrationResponse {
            zookeeper_brokers: vec![NodeId(3)],
            ..lost
        };
        assert!(evaluate(&needed).1.is_empty());
    }

    #[test]
    fn only_dual_write_can_be_finalized() {
        let at = |phase| evaluate(&OnlineMigrationResponse { phase, ..ready() });
        for phase in [
            MigrationPhase::None,
            MigrationPhase::PreMigration,
            MigrationPhase::RollingBack,
            MigrationPhase::RolledBack,
        ] {
            assert_eq!((at(phase).0.len(), at(phase).1.len()), (1, 0), "{phase:?}");
        }
        let (blockers, next) = at(MigrationPhase::PostMigration);
        assert!(blockers.is_empty(), "{blockers:?}");
        assert!(next[1].contains("`kraft-bridge cleanup`"), "{next:?}");
    }
}
