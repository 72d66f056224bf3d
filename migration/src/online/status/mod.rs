//! Status of an online migration, with the blockers for finalizing or rolling back. Used by `status`,
//! `finalize`, `rollback` and the status page.

mod finalize;
mod rollback;
mod summary;

use std::collections::BTreeSet;
use std::fmt;

use kraft_bridge_protocol::rpc::{ErrorCode, MigrationPhase, OnlineMigrationResponse};
use kraft_bridge_protocol::text::span;
use kraft_bridge_protocol::{NodeId, Offset};
use serde::Serialize;
pub use summary::{MigrationSummary, RollbackStatus};

/// Status of an online migration.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MigrationStatus {
    /// Migration phase in the metadata log.
    state: MigrationPhase,
    log_end: Offset,
    /// Log offset up to which ZooKeeper has been written; `None` if it is not being written.
    #[serde(skip_serializing_if = "Option::is_none")]
    zookeeper_end: Option<Offset>,
    /// Number of committed records not yet in ZooKeeper; `None` if it is not being written.
    #[serde(skip_serializing_if = "Option::is_none")]
    zookeeper_lag: Option<i64>,
    brokers_in_zookeeper_mode: Vec<NodeId>,
    /// Brokers that have not acknowledged their control requests yet.
    brokers_not_told_yet: Vec<NodeId>,
    brokers_in_kraft_mode: Vec<NodeId>,
    /// Brokers that are down, or are not configured for the controllers.
    brokers_out_of_service: Vec<NodeId>,
    /// Seconds since the last successful full parity check; `None` if there was none.
    #[serde(skip_serializing_if = "Option::is_none")]
    parity_age_seconds: Option<i64>,
    /// Why parity is not currently established during dual write.
    #[serde(skip_serializing_if = "Option::is_none")]
    unequal: Option<String>,
    /// Problems that must be fixed first.
    pub obstacles: Vec<String>,
    /// Next steps, in order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub next: Vec<String>,
    /// Confirmation token for `finalize`; `None` if there are blockers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub confirm: Option<String>,
}

impl MigrationStatus {
    /// Returns the status with the blockers and next steps for finalizing.
    pub fn for_finalize(response: OnlineMigrationResponse) -> MigrationStatus {
        let token = response.confirmation_token.clone();
        let status = MigrationStatus::new(response, finalize::evaluate);
        let can_finalize = status.state == MigrationPhase::Migration && status.obstacles.is_empty();
        MigrationStatus {
            confirm: token.filter(|_| can_finalize),
            ..status
        }
    }

    /// Returns the status with the blockers and next steps for a rollback.
    pub fn for_rollback(response: OnlineMigrationResponse) -> MigrationStatus {
        MigrationStatus::new(response, rollback::evaluate)
    }

    /// Builds the status from the blockers and next steps of `evaluate`, or from the response's error if it
    /// has one.
    fn new(
        response: OnlineMigrationResponse,
        evaluate: impl Fn(&OnlineMigrationResponse) -> (Vec<String>, Vec<String>),
    ) -> MigrationStatus {
        let (blockers, next) = match (response.error_code, &response.error_message) {
            (ErrorCode::None, _) => evaluate(&response),
            (_, Some(message)) => {
                let blockers = response.blockers.iter().chain([message]);
                (blockers.cloned().collect(), Vec::new())
            }
            (error, None) => match evaluate(&response).0 {
                // The blocker has just been resolved, so report the error code.
                blockers if blockers.is_empty() => (vec![error.to_string()], Vec::new()),
                blockers => (blockers, Vec::new()),
            },
        };
        let zookeeper_end = Some(response.zookeeper_offset).filter(|end| *end >= Offset(0));
        // In the shadow phase ZooKeeper lists brokers that have not registered with the controllers.
        let (live, assigned) = (&response.live_zookeeper_brokers, &response.assigned_brokers);
        let offline = assigned.iter().filter(|id| !live.contains(id));
        MigrationStatus {
            state: response.phase,
            log_end: response.committed_offset,
            zookeeper_end,
            zookeeper_lag: zookeeper_end.map(|end| response.committed_offset.0.saturating_sub(end.0)),
            brokers_in_zookeeper_mode: sorted(response.zookeeper_brokers.iter().chain(live).chain(assigned)),
            brokers_not_told_yet: response.brokers_pending_ack,
            brokers_in_kraft_mode: response.kraft_brokers,
            brokers_out_of_service: sorted(response.fenced_brokers.iter().chain(offline)),
            parity_age_seconds: (response.parity_age_ms >= 0).then_some(response.parity_age_ms / 1000),
            unequal: response.parity_problem,
            obstacles: blockers,
            next,
            confirm: None,
        }
    }

    /// Returns the phase that the metadata log is in.
    pub fn phase(&self) -> MigrationPhase {
        self.state
    }

    /// Returns the phase and the parity status on one line.
    fn one_line_summary(&self) -> String {
        if self.state == MigrationPhase::PostMigration {
            return "PostMigration, finalized: ZooKeeper is no longer written".to_owned();
        }
        let (state, parity_age) = (self.state.name(), self.parity_age_text());
        format!("{state}, last parity check: {parity_age}")
    }

    /// Formats the age of the last successful parity check.
    fn parity_age_text(&self) -> String {
        let Some(seconds) = self.parity_age_seconds else {
            return "never".to_owned();
        };
        let since = self.unequal.as_ref().map_or("", |_| ", no longer valid");
        format!("{} ago{since}", span(1000 * seconds))
    }
}

impl fmt::Display for MigrationStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut line = |name: &str, value: &str| writeln!(f, "{name:<27}{value}");
        let zookeeper = self.zookeeper_end.map(|end| end.to_string());
        line("state", self.state.name())?;
        line("committed offset", &self.log_end.to_string())?;
        line("ZooKeeper offset", zookeeper.as_deref().unwrap_or("-"))?;
        line(
            "brokers in ZooKeeper mode",
            &format_ids(&self.brokers_in_zookeeper_mode),
        )?;
        line("brokers in KRaft mode", &format_ids(&self.brokers_in_kraft_mode))?;
        line("last parity check", &self.parity_age_text())?;
        if !self.brokers_not_told_yet.is_empty() {
            line("pending ack", &format_ids(&self.brokers_not_told_yet))?;
        }
        if !self.brokers_out_of_service.is_empty() {
            line("fenced", &format_ids(&self.brokers_out_of_service))?;
        }
        write_blockers_and_steps(f, &self.obstacles, &self.next)
    }
}

/// Writes the blockers and the next steps, one per line.
pub fn write_blockers_and_steps(
    f: &mut fmt::Formatter<'_>,
    blockers: &[String],
    next: &[String],
) -> fmt::Result {
    for blocker in blockers {
        writeln!(f, "blocker: {blocker}")?;
    }
    for step in next {
        writeln!(f, "next: {step}")?;
    }
    Ok(())
}

/// Returns the ids in ascending order, without duplicates.
fn sorted<'a>(ids: impl Iterator<Item = &'a NodeId>) -> Vec<NodeId> {
    ids.copied().collect::<BTreeSet<_>>().into_iter().collect()
}

/// Formats ids as a comma-separated list, or `none`.
pub fn format_ids(ids: &[NodeId]) -> String {
    match ids {
        [] => "none".to_owned(),
        ids => ids.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn response() -> OnlineMigrationResponse {
        OnlineMigrationResponse {
            phase: MigrationPhase::Migration,
            committed_offset: Offset(420),
            zookeeper_offset: Offset(419),
            zookeeper_brokers: vec![NodeId(2), NodeId(3)],
            kraft_brokers: vec![NodeId(1)],
            parity_age_ms: 185_000,
            ..Default::default()
        }
    }

    #[test]
    fn text_shows_progress_blockers_and_next_steps() {
        let evaluate =
            |_: &OnlineMigrationResponse| (vec!["test blocker".to_owned()], vec!["test step".to_owned()]);
        let expected = "state                      Migration
committed offset           420
ZooKeeper offset           419
brokers in ZooKeeper mode  2, 3
brokers in KRaft mode      1
last parity check          3 min ago
blocker: test blocker
next: test step
";
        assert_eq!(MigrationStatus::new(response(), evaluate).to_string(), expected);
    }

    #[test]
    fn fenced_brokers_are_listed() {
        let fenced = OnlineMigrationResponse {
            fenced_brokers: vec![NodeId(2)],
            ..response()
        };
        let status = MigrationStatus::for_finalize(fenced).to_string();
        assert!(status.contains("\nfenced                     2\n"), "{status}");
    }

    #[test]
    fn shadow_phase_lists_brokers_that_only_zookeeper_knows() {
        let status = MigrationStatus::for_finalize(OnlineMigrationResponse {
            phase: MigrationPhase::PreMigration,
            zookeeper_brokers: vec![NodeId(2)],
            live_zookeeper_brokers: [1, 2, 4].map(NodeId).into(),
            assigned_brokers: [1, 2, 3].map(NodeId).into(),
            ..Default::default()
        });
        assert_eq!(status.brokers_in_zookeeper_mode, [1, 2, 3, 4].map(NodeId));
        assert_eq!(status.brokers_out_of_service, [NodeId(3)]);
    }

    #[test]
    fn error_message_is_a_blocker_without_next_steps() {
        let rejected = OnlineMigrationResponse {
            error_code: ErrorCode::InvalidRequest,
            error_message: Some("not yet".to_owned()),
            ..response()
        };
        let status = MigrationStatus::new(rejected, |_| (Vec::new(), vec!["test step".to_owned()]));
        assert_eq!(status.obstacles, ["not yet"]);
        assert!(status.next.is_empty());
    }

    #[test]
    fn error_code_is_not_added_to_existing_blockers() {
        let rejected = OnlineMigrationResponse {
            error_code: ErrorCode::InvalidRequest,
            ..response()
        };
        let status = MigrationStatus::new(rejected, |_| (vec!["test blocker".to_owned()], Vec::new()));
        assert_eq!(status.obstacles, ["test blocker"]);
    }

    #[test]
    fn parity_problem_marks_the_last_check_invalid() {
        let differs = OnlineMigrationResponse {
            parity_problem: Some("they differ".to_owned()),
            ..response()
        };
        let status = MigrationStatus::for_rollback(differs);
        assert_eq!(
            status.one_line_summary(),
            "Migration, last parity check: 3 min ago, no longer valid"
        );
    }
}
