//! How the migration of a running cluster stands, and whether it can be ended, or the cluster go back: what `status`, `finalize` and
//! `rollback` answer, and a node's own page shows.

mod finalize;
mod rollback;
mod summary;

use std::collections::BTreeSet;
use std::fmt;

use kraft_bridge_protocol::rpc::{ErrorCode, MigrationPhase, OnlineMigrationResponse};
use kraft_bridge_protocol::text::span;
use kraft_bridge_protocol::{NodeId, Offset};
use serde::Serialize;
pub use summary::{Summary, WayBack};

/// How a migration stands.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Standing {
    /// As the metadata log says.
    state: MigrationPhase,
    log_end: Offset,
    /// Up to where ZooKeeper holds the log; absent if nobody writes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    zookeeper_end: Option<Offset>,
    /// Committed records that ZooKeeper lacks; absent if nobody writes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    zookeeper_lag: Option<i64>,
    brokers_in_zookeeper_mode: Vec<NodeId>,
    /// Those that have not acknowledged yet what they host and who leads it.
    brokers_not_told_yet: Vec<NodeId>,
    brokers_in_kraft_mode: Vec<NodeId>,
    /// Those that are down, or know nothing of the controllers.
    brokers_out_of_service: Vec<NodeId>,
    /// Seconds since both stores were last found equal as a whole; absent if they never were.
    #[serde(skip_serializing_if = "Option::is_none")]
    clean_seconds_ago: Option<i64>,
    /// Why they do not count as equal now, while both are written.
    #[serde(skip_serializing_if = "Option::is_none")]
    unequal: Option<String>,
    /// What has to be done first.
    pub obstacles: Vec<String>,
    /// What to do then, in this order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub next: Vec<String>,
    /// The word that ending it takes; absent if something is in the way.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub confirm: Option<String>,
}

impl Standing {
    /// With what has to be done before the migration can be ended.
    pub fn to_end(response: OnlineMigrationResponse) -> Standing {
        let word = response.confirmation.clone();
        let standing = Standing::of(response, finalize::judge);
        let can_be = standing.state == MigrationPhase::Migration && standing.obstacles.is_empty();
        Standing {
            confirm: word.filter(|_| can_be),
            ..standing
        }
    }

    /// With what has to be done before the cluster can go back to ZooKeeper, and what comes then.
    pub fn to_go_back(response: OnlineMigrationResponse) -> Standing {
        Standing::of(response, rollback::judge)
    }

    /// With what `judge` says is in the way, and is next; and with the reason of a refusal that has another one.
    fn of(
        response: OnlineMigrationResponse,
        judge: impl Fn(&OnlineMigrationResponse) -> (Vec<String>, Vec<String>),
    ) -> Standing {
        let (obstacles, next) = match (response.error_code, &response.error_message) {
            (ErrorCode::None, _) => judge(&response),
            (_, Some(refusal)) => {
                let obstacles = response.obstacles.iter().chain([refusal]);
                (obstacles.cloned().collect(), Vec::new())
            }
            (error, None) => match judge(&response).0 {
                // It went away in the same moment.
                obstacles if obstacles.is_empty() => (vec![error.to_string()], Vec::new()),
                obstacles => (obstacles, Vec::new()),
            },
        };
        let zookeeper_end = Some(response.zookeeper_end).filter(|end| *end >= Offset(0));
        // In the shadow phase ZooKeeper lists brokers that have not registered with the controllers.
        let (live, assigned) = (&response.live_zookeeper_brokers, &response.assigned_brokers);
        let offline = assigned.iter().filter(|id| !live.contains(id));
        Standing {
            state: response.phase,
            log_end: response.log_end,
            zookeeper_end,
            zookeeper_lag: zookeeper_end.map(|end| response.log_end.0.saturating_sub(end.0)),
            brokers_in_zookeeper_mode: sorted(response.zookeeper_brokers.iter().chain(live).chain(assigned)),
            brokers_not_told_yet: response.untold_brokers,
            brokers_in_kraft_mode: response.kraft_brokers,
            brokers_out_of_service: sorted(response.fenced_brokers.iter().chain(offline)),
            clean_seconds_ago: (response.parity_age_ms >= 0).then_some(response.parity_age_ms / 1000),
            unequal: response.unequal,
            obstacles,
            next,
            confirm: None,
        }
    }

    /// Returns the phase that the metadata log is in.
    pub fn phase(&self) -> MigrationPhase {
        self.state
    }

    /// The state, and whether both stores hold the same.
    fn in_one_line(&self) -> String {
        if self.state == MigrationPhase::PostMigration {
            return "PostMigration, finalized: ZooKeeper is no longer written".to_owned();
        }
        let (state, clean) = (self.state.name(), self.last_clean());
        format!("{state}, both stores last found equal: {clean}")
    }

    /// When both stores were last found equal, for people.
    fn last_clean(&self) -> String {
        let Some(seconds) = self.clean_seconds_ago else {
            return "never".to_owned();
        };
        let since = self.unequal.as_ref().map_or("", |_| ", and not since");
        format!("{} ago{since}", span(1000 * seconds))
    }
}

impl fmt::Display for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut line = |name: &str, value: &str| writeln!(f, "{name:<27}{value}");
        let zookeeper = self.zookeeper_end.map(|end| end.to_string());
        line("state", self.state.name())?;
        line("log committed up to", &self.log_end.to_string())?;
        line("ZooKeeper holds it up to", zookeeper.as_deref().unwrap_or("-"))?;
        line(
            "brokers in ZooKeeper mode",
            &list(&self.brokers_in_zookeeper_mode),
        )?;
        line("brokers in KRaft mode", &list(&self.brokers_in_kraft_mode))?;
        line("both last found equal", &self.last_clean())?;
        if !self.brokers_not_told_yet.is_empty() {
            line("not told yet", &list(&self.brokers_not_told_yet))?;
        }
        if !self.brokers_out_of_service.is_empty() {
            line("out of service", &list(&self.brokers_out_of_service))?;
        }
        write_way(f, &self.obstacles, &self.next)
    }
}

/// Writes what is in the way, and what is to be done then, a line each.
pub fn write_way(f: &mut fmt::Formatter<'_>, obstacles: &[String], next: &[String]) -> fmt::Result {
    for obstacle in obstacles {
        writeln!(f, "in the way: {obstacle}")?;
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

/// These brokers, for people.
pub fn list(ids: &[NodeId]) -> String {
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
            log_end: Offset(420),
            zookeeper_end: Offset(419),
            zookeeper_brokers: vec![NodeId(2), NodeId(3)],
            kraft_brokers: vec![NodeId(1)],
            parity_age_ms: 185_000,
            ..Default::default()
        }
    }

    #[test]
    fn whoever_reads_it_sees_how_far_it_is_and_what_to_do() {
        let judge = |_: &OnlineMigrationResponse| (vec!["a stone".to_owned()], vec!["move it".to_owned()]);
        let expected = "\
state                      Migration
log committed up to        420
ZooKeeper holds it up to   419
brokers in ZooKeeper mode  2, 3
brokers in KRaft mode      1
both last found equal      3 min ago
in the way: a stone
next: move it
";
        assert_eq!(Standing::of(response(), judge).to_string(), expected);
    }

    #[test]
    fn brokers_that_are_down_or_have_another_file_than_they_need_are_named() {
        let fenced = OnlineMigrationResponse {
            fenced_brokers: vec![NodeId(2)],
            ..response()
        };
        let standing = Standing::to_end(fenced).to_string();
        assert!(
            standing.contains("\nout of service             2\n"),
            "{standing}"
        );
    }

    #[test]
    fn shadow_phase_lists_brokers_that_only_zookeeper_knows() {
        let standing = Standing::to_end(OnlineMigrationResponse {
            phase: MigrationPhase::PreMigration,
            zookeeper_brokers: vec![NodeId(2)],
            live_zookeeper_brokers: [1, 2, 4].map(NodeId).into(),
            assigned_brokers: [1, 2, 3].map(NodeId).into(),
            ..Default::default()
        });
        assert_eq!(standing.brokers_in_zookeeper_mode, [1, 2, 3, 4].map(NodeId));
        assert_eq!(standing.brokers_out_of_service, [NodeId(3)]);
    }

    #[test]
    fn a_refusal_is_an_obstacle_and_nothing_is_next() {
        let refused = OnlineMigrationResponse {
            error_code: ErrorCode::InvalidRequest,
            error_message: Some("not yet".to_owned()),
            ..response()
        };
        let standing = Standing::of(refused, |_| (Vec::new(), vec!["go on".to_owned()]));
        assert_eq!(standing.obstacles, ["not yet"]);
        assert!(standing.next.is_empty());
    }

    #[test]
    fn a_refusal_for_what_is_in_the_way_anyway_is_not_told_twice() {
        let refused = OnlineMigrationResponse {
            error_code: ErrorCode::InvalidRequest,
            ..response()
        };
        let standing = Standing::of(refused, |_| (vec!["a stone".to_owned()], Vec::new()));
        assert_eq!(standing.obstacles, ["a stone"]);
    }

    #[test]
    fn what_was_equal_once_and_is_not_now_is_told_as_such() {
        let differs = OnlineMigrationResponse {
            unequal: Some("they differ".to_owned()),
            ..response()
        };
        let standing = Standing::to_go_back(differs);
        assert_eq!(
            standing.in_one_line(),
            "Migration, both stores last found equal: 3 min ago, and not since"
        );
    }
}
