//! Blockers and next steps for a rollback to ZooKeeper.

use kraft_bridge_diagnostics::{Blocker, BlockerCode, join_messages, name_brokers};
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};
use serde::Serialize;

use super::{Assessment, fenced, not_migrating, reported_blockers};

/// Next step in the shadow phase, in which the brokers still have their own controller.
const ABANDON: &str = "abandon the migration with --apply: ZooKeeper remains the source of truth, and the copy in the \
     metadata log becomes unusable";
/// Next step during dual write.
const APPLY: &str =
    "roll back with --apply; the brokers then elect a controller among themselves within seconds";

/// Whether `rollback` could roll the migration back now.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RollbackStatus {
    /// True if there are no blockers and the migration is not rolled back already.
    pub can_roll_back: bool,
    /// The reason for that result.
    pub reason: String,
}

impl RollbackStatus {
    /// Evaluates the active controller's response.
    pub fn new(response: &OnlineMigrationResponse) -> RollbackStatus {
        let Assessment {
            blockers, warnings, ..
        } = assess(response);
        let (can_roll_back, reason) = match response.phase {
            MigrationPhase::RolledBack => (false, "already rolled back".to_owned()),
            _ if !blockers.is_empty() => (false, join_messages(&blockers)),
            _ if warnings.is_empty() => (true, "no blockers".to_owned()),
            _ => (true, format!("no blockers, but {}", warnings.join("; "))),
        };
        RollbackStatus {
            can_roll_back,
            reason,
        }
    }
}

/// Determines whether the migration can be rolled back.
pub(super) fn assess(response: &OnlineMigrationResponse) -> Assessment {
    let blocked = |code, message: &str| Assessment::blocked([Blocker::new(code, message)]);
    match response.phase {
        MigrationPhase::None => Assessment::blocked([not_migrating()]),
        MigrationPhase::PostMigration => blocked(
            BlockerCode::AlreadyFinalized,
            "the migration is finalized, and ZooKeeper has none of the changes made since",
        ),
        MigrationPhase::RolledBack => Assessment::steps(steps_after_rollback(response)),
        // Only a controller with migration enabled can roll back, or accept ZooKeeper-mode brokers.
        _ if !response.migration_enabled => blocked(
            BlockerCode::MigrationDisabled,
            "migration is not enabled on the active controller",
        ),
        // The preconditions of the initial copy are irrelevant for a rollback.
        MigrationPhase::PreMigration => {
            let blockers = reported_blockers(response).filter(|blocker| blocker.code.info().blocks_writes);
            Assessment::steps([ABANDON]).unless(blockers)
        }
        MigrationPhase::Migration => {
            let mut possible = Assessment::steps([APPLY]);
            possible.warnings = warnings(response);
            possible.unless(reported_blockers(response).chain(broker_blockers(response)))
        }
        MigrationPhase::RollingBack => {
            let message = "the rollback is in progress, and ZooKeeper has not caught up yet";
            let in_progress = Blocker::new(BlockerCode::RollbackInProgress, message);
            Assessment::blocked(reported_blockers(response).chain([in_progress]))
        }
    }
}

/// Returns the blockers that brokers cause during dual write.
fn broker_blockers(response: &OnlineMigrationResponse) -> impl Iterator<Item = Blocker> {
    let kraft_mode = Blocker::for_brokers(
        BlockerCode::KraftModeBrokers,
        &response.kraft_brokers,
        "runs in KRaft mode",
        "run in KRaft mode",
    );
    let mut pending = response.brokers_pending_ack.clone();
    pending.retain(|id| !response.fenced_brokers.contains(id));
    let pending = Blocker::for_brokers(
        BlockerCode::BrokersPendingAck,
        &pending,
        "has not acknowledged its control requests, and would not learn of deleted topics",
        "have not acknowledged their control requests, and would not learn of deleted topics",
    );
    kraft_mode.into_iter().chain(pending)
}

/// Returns the risks of a rollback during dual write.
fn warnings(response: &OnlineMigrationResponse) -> Vec<String> {
    let lost = response.parity_problem.iter().map(|problem| {
        format!(
            "run `kraft-bridge verify` to see what is missing from ZooKeeper and would be lost: {problem}"
        )
    });
    let fenced = fenced(response, &response.zookeeper_brokers);
    let start_fenced = (!fenced.is_empty()).then(|| {
        format!(
            "start {} in migration mode first; after a rollback, a broker that is down does not learn of \
             topics deleted in the meantime, and gets no replicas of new topics with the same names",
            name_brokers(&fenced)
        )
    });
    lost.chain(start_fenced).collect()
}

/// Returns the operator's steps after the brokers have elected their own controller.
fn steps_after_rollback(response: &OnlineMigrationResponse) -> Vec<String> {
    let brokers = match &response.zookeeper_brokers[..] {
        [] => "each broker that runs in migration mode".to_owned(),
        known => name_brokers(known),
    };
    vec![
        format!(
            "restart {brokers}, one at a time, without zookeeper.metadata.migration.enable, \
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
