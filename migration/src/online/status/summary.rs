//! The migration summary that `status` prints.

use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};
use serde::Serialize;

use super::{MigrationStatus, format_ids, rollback};

/// Migration status, and whether rollback is possible.
#[derive(Serialize)]
pub struct MigrationSummary {
    #[serde(flatten)]
    standing: MigrationStatus,
    #[serde(flatten)]
    way_back: RollbackStatus,
}

/// Whether `rollback` could roll the migration back now.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RollbackStatus {
    can_go_back: bool,
    /// The reason for that result.
    because: String,
}

impl MigrationSummary {
    /// Builds the summary from the active controller's response.
    pub fn new(response: OnlineMigrationResponse) -> MigrationSummary {
        MigrationSummary {
            way_back: RollbackStatus::new(&response),
            standing: MigrationStatus::for_finalize(response),
        }
    }

    /// Returns the labels and values for text output.
    pub fn lines(&self) -> [(&'static str, String); 4] {
        let MigrationSummary {
            standing: status,
            way_back: rollback,
        } = self;
        let brokers = format!(
            "in ZooKeeper mode: {}; in KRaft mode: {}; fenced: {}",
            format_ids(&status.brokers_in_zookeeper_mode),
            format_ids(&status.brokers_in_kraft_mode),
            format_ids(&status.brokers_out_of_service)
        );
        let lag = status
            .zookeeper_lag
            .map_or_else(|| "-".to_owned(), |lag| lag.to_string());
        let possible = if rollback.can_go_back { "yes" } else { "no" };
        [
            ("migration", status.one_line_summary()),
            ("brokers", brokers),
            ("ZooKeeper lag", lag),
            ("rollback possible", format!("{possible}: {}", rollback.because)),
        ]
    }
}

impl RollbackStatus {
    /// Evaluates the active controller's response.
    pub fn new(response: &OnlineMigrationResponse) -> RollbackStatus {
        let (blockers, next) = rollback::evaluate(response);
        let (can_roll_back, reason) = match &next[..] {
            _ if response.phase == MigrationPhase::RolledBack => (false, "already rolled back".to_owned()),
            _ if !blockers.is_empty() => (false, blockers.join("; ")),
            [] | [_] => (true, "no blockers".to_owned()),
            [advice @ .., _apply] => (true, format!("no blockers, but {}", advice.join("; "))),
        };
        RollbackStatus {
            can_go_back: can_roll_back,
            because: reason,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rollback_text(phase: MigrationPhase, parity_problem: Option<&str>) -> String {
        let response = OnlineMigrationResponse {
            phase,
            parity_problem: parity_problem.map(str::to_owned),
            migration_enabled: true,
            ..Default::default()
        };
        let [.., (_, text)] = MigrationSummary::new(response).lines();
        text
    }

    #[test]
    fn rollback_is_possible_until_finalized_or_rolled_back() {
        for (phase, expected) in [
            (MigrationPhase::PreMigration, "yes: no blockers"),
            (MigrationPhase::Migration, "yes: no blockers"),
            (MigrationPhase::RollingBack, "no: the rollback is in progress"),
            (MigrationPhase::RolledBack, "no: already rolled back"),
            (MigrationPhase::PostMigration, "no: the migration is finalized"),
        ] {
            let text = rollback_text(phase, None);
            assert!(text.starts_with(expected), "{text}");
        }
    }

    #[test]
    fn parity_problem_is_shown_although_rollback_is_possible() {
        let text = rollback_text(MigrationPhase::Migration, Some("one ACL differs"));
        assert!(
            text.starts_with("yes") && text.ends_with("one ACL differs"),
            "{text}"
        );
    }
}
