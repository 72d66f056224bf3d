//! Blockers and next steps for a rollback to ZooKeeper.

use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};

use super::format_ids;

/// Only a controller with migration enabled can roll back, or accept ZooKeeper-mode brokers.
const MIGRATION_DISABLED: &str = "migration is not enabled on the active controller; set zookeeper.metadata.migration.enable=true on all \
     controllers and restart them";

/// Next step in the shadow phase, in which the brokers still have their own controller.
const ABANDON: &str = "abandon the migration with --apply: ZooKeeper remains the source of truth, and the copy in the \
     metadata log becomes unusable";

/// Returns the blockers for a rollback, and the next steps.
pub(super) fn evaluate(response: &OnlineMigrationResponse) -> (Vec<String>, Vec<String>) {
    let apply = "roll back with --apply; the brokers then elect a controller among themselves within seconds";
    match response.phase {
        MigrationPhase::None => {
            let not_migrating = "this cluster is not being migrated from ZooKeeper";
            (vec![not_migrating.to_owned()], Vec::new())
        }
        MigrationPhase::PostMigration => {
            let finalized = "the migration is finalized, and ZooKeeper has none of the changes made since";
            (vec![finalized.to_owned()], Vec::new())
        }
        MigrationPhase::PreMigration | MigrationPhase::Migration | MigrationPhase::RollingBack
            if !response.migration_enabled =>
        {
            (vec![MIGRATION_DISABLED.to_owned()], Vec::new())
        }
        // The preconditions of the initial copy are irrelevant for a rollback.
        MigrationPhase::PreMigration => match &response.write_blocker {
            Some(reason) => (vec![reason.clone()], Vec::new()),
            None => (Vec::new(), vec![ABANDON.to_owned()]),
        },
        MigrationPhase::Migration => {
            let mut blockers = response.blockers.clone();
            if !response.kraft_brokers.is_empty() {
                blockers.push(format!(
                    "brokers {} are running in KRaft mode; restart them in migration mode, one at a time, \
                     with their migration-mode server.properties (no process.roles, broker.id instead of \
                     node.id, zookeeper.*, zookeeper.metadata.migration.enable=true). First unregister any \
                     permanently removed broker, through a broker that is still in KRaft mode; if there is \
                     none, temporarily restart one in KRaft mode",
                    format_ids(&response.kraft_brokers)
                ));
            }
            let is_fenced = |id: &NodeId| response.fenced_brokers.contains(id);
            let pending = response.brokers_pending_ack.iter().copied();
            let pending: Vec<NodeId> = pending.filter(|id| !is_fenced(id)).collect();
            if !pending.is_empty() {
                blockers.push(format!(
                    "brokers {} have not acknowledged their control requests, and would not learn of \
                     deleted topics after a rollback; retry in a moment, and stop any broker that stays in \
                     this list",
                    format_ids(&pending)
                ));
            }
            if !blockers.is_empty() {
                return (blockers, Vec::new());
            }
            let parity_problem = response.parity_problem.iter();
            let lost = parity_problem.map(|parity_problem| {
                format!(
                    "run `kraft-bridge verify` to see what is missing from ZooKeeper and would be lost: \
                     {parity_problem}"
                )
            });
            let fenced = response.fenced_brokers.iter().copied();
            let fenced: Vec<NodeId> = fenced
                .filter(|id| response.zookeeper_brokers.contains(id))
                .collect();
            let start_fenced = (!fenced.is_empty()).then(|| {
                format!(
                    "start brokers {} in migration mode first; after a rollback they would not learn of \
                     topics deleted in the meantime, and new topics with the same names would get no \
                     replicas on them",
                    format_ids(&fenced)
                )
            });
            (
                blockers,
                lost.chain(start_fenced).chain([apply.to_owned()]).collect(),
            )
        }
        MigrationPhase::RollingBack => {
            let mut blockers = response.blockers.clone();
            blockers.push(
                "the rollback is in progress, and ZooKeeper has not caught up yet; run the command again"
                    .to_owned(),
            );
            (blockers, Vec::new())
        }
        MigrationPhase::RolledBack => (Vec::new(), steps_after_rollback(response)),
    }
}

/// Returns the operator's steps after the brokers have elected their own controller.
fn steps_after_rollback(response: &OnlineMigrationResponse) -> Vec<String> {
    let brokers = match &response.zookeeper_brokers[..] {
        [] => "each broker that runs in migration mode".to_owned(),
        known => format!("brokers {}", format_ids(known)),
    };
    vec![
        format!(
            "restart {brokers} one at a time, without zookeeper.metadata.migration.enable, \
             controller.quorum.voters, controller.quorum.bootstrap.servers and controller.listener.names"
        ),
        "stop the controllers after restarting the brokers; a broker in migration mode needs them for its \
         controlled shutdown"
            .to_owned(),
        "before another attempt, reformat the directories of all controllers, and delete \
         __cluster_metadata-0 on stopped brokers of 3.6 and 3.7.0"
            .to_owned(),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn in_phase(phase: MigrationPhase) -> OnlineMigrationResponse {
        OnlineMigrationResponse {
            phase,
            zookeeper_brokers: vec![NodeId(2), NodeId(3)],
            blockers: vec!["controller 3001 has not registered".to_owned()],
            migration_enabled: true,
            ..Default::default()
        }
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
                ..in_phase(phase)
            };
            assert_eq!(
                evaluate(&disabled),
                (vec![MIGRATION_DISABLED.to_owned()], Vec::new()),
                "{phase:?}"
            );
        }
    }

    #[test]
    fn unfenced_broker_with_pending_ack_blocks() {
        let pending = |fenced_brokers| OnlineMigrationResponse {
            brokers_pending_ack: vec![NodeId(3)],
            fenced_brokers,
            blockers: Vec::new(),
            ..in_phase(MigrationPhase::Migration)
        };
        let (blockers, _) = evaluate(&pending(Vec::new()));
        assert!(
            blockers[0].starts_with("brokers 3 have not acknowledged"),
            "{blockers:?}"
        );
        assert!(evaluate(&pending(vec![NodeId(3)])).0.is_empty());
    }

    /// A ZooKeeper-mode controller would not notify it of earlier deletions.
    #[test]
    fn fenced_broker_should_be_started_first() {
        let fenced = OnlineMigrationResponse {
            fenced_brokers: vec![NodeId(3)],
            blockers: Vec::new(),
            ..in_phase(MigrationPhase::Migration)
        };
        let (blockers, next) = evaluate(&fenced);
        assert!(blockers.is_empty(), "{blockers:?}");
        assert!(
            next[0].starts_with("start brokers 3 in migration mode first"),
            "{next:?}"
        );
        assert!(next[1].contains("--apply"), "{next:?}");
    }

    #[test]
    fn shadow_phase_has_no_blockers() {
        let (blockers, next) = evaluate(&in_phase(MigrationPhase::PreMigration));
        assert!(blockers.is_empty(), "{blockers:?}");
        assert!(
            next[0].starts_with("abandon the migration with --apply"),
            "{next:?}"
        );
    }

    #[test]
    fn cluster_claimed_by_another_quorum_blocks() {
        let claimed = OnlineMigrationResponse {
            write_blocker: Some("another quorum did".to_owned()),
            ..in_phase(MigrationPhase::PreMigration)
        };
        assert_eq!(
            evaluate(&claimed),
            (vec!["another quorum did".to_owned()], Vec::new())
        );
    }

    #[test]
    fn parity_problem_is_reported_before_rollback() {
        let parity_problem = OnlineMigrationResponse {
            parity_problem: Some("one ACL differs".to_owned()),
            blockers: Vec::new(),
            ..in_phase(MigrationPhase::Migration)
        };
        let (blockers, next) = evaluate(&parity_problem);
        assert!(blockers.is_empty(), "{blockers:?}");
        assert!(
            next[0].ends_with("one ACL differs") && next.len() == 2,
            "{next:?}"
        );
    }

    #[test]
    fn brokers_in_kraft_mode_are_restarted_in_migration_mode_first() {
        let in_kraft_mode = OnlineMigrationResponse {
            kraft_brokers: vec![NodeId(1)],
            blockers: Vec::new(),
            ..in_phase(MigrationPhase::Migration)
        };
        let (blockers, next) = evaluate(&in_kraft_mode);
        assert!(
            blockers[0].starts_with("brokers 1 are running in KRaft mode; restart them in migration mode"),
            "{blockers:?}"
        );
        assert!(next.is_empty(), "{next:?}");
    }

    #[test]
    fn rollback_is_blocked_without_an_active_migration() {
        for phase in [MigrationPhase::None, MigrationPhase::PostMigration] {
            let (blockers, next) = evaluate(&in_phase(phase));
            assert_eq!((blockers.len(), next.len()), (1, 0), "{phase:?}");
        }
    }

    #[test]
    fn after_rollback_brokers_restart_before_controllers_stop() {
        let (blockers, next) = evaluate(&in_phase(MigrationPhase::RolledBack));
        assert!(blockers.is_empty(), "{blockers:?}");
        assert!(
            next[0].starts_with("restart brokers 2, 3 one at a time"),
            "{next:?}"
        );
        assert!(next[1].starts_with("stop the controllers"), "{next:?}");
    }
}
