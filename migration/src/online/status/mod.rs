//! Status of an online migration, with the blockers for finalizing or rolling back. Used by `status`,
//! `finalize`, `rollback` and the status page.

mod finalize;
mod rollback;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Blocker, BlockerCode, Finding, count_blockers, downgrade_blockers};
use kraft_bridge_protocol::rpc::{ErrorCode, MigrationPhase, OnlineMigrationResponse};
use kraft_bridge_protocol::{NodeId, Offset};
pub use rollback::RollbackStatus;
use serde::Serialize;

use kraft_bridge_health::Phase;

use crate::legacy::DirectWrites;

/// Status of an online migration.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MigrationStatus {
    /// The phase; `None` if the log records no migration.
    pub phase: Option<Phase>,
    /// The phase under the name of Kafka's `ZkMigrationState`.
    pub state: MigrationPhase,
    /// End offset of the committed log, exclusive.
    pub committed_offset: Offset,
    /// Log offset up to which ZooKeeper has been written; `None` if it is not being written.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zookeeper_offset: Option<Offset>,
    /// Number of committed records not yet in ZooKeeper; `None` if it is not being written.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zookeeper_lag: Option<i64>,
    /// Brokers that run in ZooKeeper mode, with or without migration enabled.
    pub brokers_in_zookeeper_mode: Vec<NodeId>,
    /// Brokers that have not acknowledged their control requests yet.
    pub brokers_pending_ack: Vec<NodeId>,
    /// Brokers that run in KRaft mode.
    pub brokers_in_kraft_mode: Vec<NodeId>,
    /// Brokers that are down, or are not configured for the controllers.
    pub fenced_brokers: Vec<NodeId>,
    /// Seconds since the last successful full parity check; `None` if there was none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parity_age_seconds: Option<i64>,
    /// The reason why parity is not currently established during dual write.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parity_problem: Option<String>,
    /// The changes of other ZooKeeper clients that were reverted and are not in KRaft, as warnings. `finalize` has them as
    /// blockers in [`Assessment::findings`].
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub direct_writes: Vec<Finding>,
    /// Whether the operation is possible.
    #[serde(flatten)]
    pub assessment: Assessment,
    /// Confirmation token for `finalize`; `None` if there are blockers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub confirmation_token: Option<String>,
}

/// Whether an operation is possible, and what the operator should do.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Assessment {
    /// Problems that must be fixed first.
    pub blockers: Vec<Blocker>,
    /// Consequences that the operator should review, but that do not block the operation.
    pub warnings: Vec<String>,
    /// Next steps, in order.
    pub next_steps: Vec<String>,
    /// The results of the checks of applications.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Finding>,
}

impl Assessment {
    /// Creates an assessment that has only blockers.
    pub fn blocked(blockers: impl IntoIterator<Item = Blocker>) -> Assessment {
        Assessment {
            blockers: blockers.into_iter().collect(),
            ..Assessment::default()
        }
    }

    /// Creates an assessment that has only next steps.
    pub fn steps(steps: impl IntoIterator<Item = impl Into<String>>) -> Assessment {
        Assessment {
            next_steps: steps.into_iter().map(Into::into).collect(),
            ..Assessment::default()
        }
    }

    /// Sets the findings about applications. If one is a blocker, it blocks the operation.
    pub fn set_findings(&mut self, findings: Vec<Finding>) {
        if count_blockers(&findings) > 0 {
            if self.blockers.is_empty() {
                *self = Assessment::default();
            }
            let message =
                "the findings name applications that may stop working, or their changes that are lost";
            self.blockers
                .push(Blocker::new(BlockerCode::ApplicationsAffected, message));
        }
        self.findings = findings;
    }

    /// Returns this assessment if there are no `blockers`, and otherwise only the blockers.
    fn unless(self, blockers: impl Iterator<Item = Blocker>) -> Assessment {
        let blocked = Assessment::blocked(blockers);
        if blocked.blockers.is_empty() {
            self
        } else {
            blocked
        }
    }
}

impl MigrationStatus {
    /// Returns the status with the blockers and next steps for finalizing.
    pub fn for_finalize(response: OnlineMigrationResponse) -> MigrationStatus {
        let token = response.confirmation_token.clone();
        let status = MigrationStatus::new(response, finalize::assess);
        let can_finalize = status.state == MigrationPhase::Migration && status.assessment.blockers.is_empty();
        MigrationStatus {
            confirmation_token: token.filter(|_| can_finalize),
            ..status
        }
    }

    /// Returns the status with the blockers and next steps for a rollback.
    pub fn for_rollback(response: OnlineMigrationResponse) -> MigrationStatus {
        MigrationStatus::new(response, rollback::assess)
    }

    /// Builds the status from `assess`, or from the response's error if it has one.
    fn new(
        response: OnlineMigrationResponse,
        assess: fn(&OnlineMigrationResponse) -> Assessment,
    ) -> MigrationStatus {
        let mut assessment = match (response.error_code, &response.error_message) {
            (ErrorCode::None, _) => assess(&response),
            (_, Some(_)) => Assessment::blocked(reported_blockers(&response)),
            (_, None) => Assessment::blocked(assess(&response).blockers),
        };
        // A failed request is never shown as a success, even if its blocker has just been resolved.
        if response.error_code != ErrorCode::None && assessment.blockers.is_empty() {
            let message = response
                .error_message
                .clone()
                .unwrap_or(response.error_code.to_string());
            assessment.blockers = vec![Blocker::new(BlockerCode::RequestRejected, message)];
        }
        let zookeeper_offset = Some(response.zookeeper_offset).filter(|end| *end >= Offset(0));
        // In the shadow phase ZooKeeper lists brokers that have not registered with the controllers.
        let (live, assigned) = (&response.live_zookeeper_brokers, &response.assigned_brokers);
        let offline = assigned.iter().filter(|id| !live.contains(id));
        let mut direct_writes = direct_writes(&response).findings();
        downgrade_blockers(&mut direct_writes);
        MigrationStatus {
            direct_writes,
            phase: Phase::from_migration(response.phase),
            state: response.phase,
            committed_offset: response.committed_offset,
            zookeeper_offset,
            zookeeper_lag: zookeeper_offset.map(|end| response.committed_offset.0.saturating_sub(end.0)),
            brokers_in_zookeeper_mode: sorted(response.zookeeper_brokers.iter().chain(live).chain(assigned)),
            brokers_pending_ack: response.brokers_pending_ack,
            brokers_in_kraft_mode: response.kraft_brokers,
            fenced_brokers: sorted(response.fenced_brokers.iter().chain(offline)),
            parity_age_seconds: (response.parity_age_ms >= 0).then_some(response.parity_age_ms / 1000),
            parity_problem: response.parity_problem,
            assessment,
            confirmation_token: None,
        }
    }
}

/// Returns the changes of other ZooKeeper clients that the controllers have reverted.
pub fn direct_writes(response: &OnlineMigrationResponse) -> DirectWrites {
    match &*response.direct_writes.0 {
        [] => DirectWrites::default(),
        record => DirectWrites::decode(record),
    }
}

/// Returns the blockers that the active controller reported.
fn reported_blockers(response: &OnlineMigrationResponse) -> impl Iterator<Item = Blocker> {
    response.blockers.iter().map(Blocker::from)
}

fn not_migrating() -> Blocker {
    let message = "this cluster is not being migrated from ZooKeeper";
    Blocker::new(BlockerCode::NotMigrating, message)
}

/// Returns those of `brokers` that are fenced.
fn fenced(response: &OnlineMigrationResponse, brokers: &[NodeId]) -> Vec<NodeId> {
    sorted(brokers.iter().filter(|id| response.fenced_brokers.contains(id)))
}

/// Returns the ids in ascending order, without duplicates.
fn sorted<'a>(ids: impl Iterator<Item = &'a NodeId>) -> Vec<NodeId> {
    ids.copied().sorted().dedup().collect()
}

/// Formats ids as a comma-separated list, or `none`.
pub fn format_ids(ids: &[NodeId]) -> String {
    match ids {
        [] => "none".to_owned(),
        ids => ids.iter().join(", "),
    }
}

#[cfg(test)]
mod tests;
