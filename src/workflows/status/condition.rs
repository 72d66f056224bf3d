//! The conditions of `status --wait`.

use std::fmt;
use std::str::FromStr;

use itertools::Itertools;
use kraft_bridge_health::{ClusterHealth, Phase, Unhealthy};
use kraft_bridge_plan::Manifest;
use kraft_bridge_plan::sequencer::{Observation, Scope};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::Diagnostic;
use serde::Serialize;

use super::brokers::restart_warning;

/// A state of the cluster to wait for. The help of `--wait` defines each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
#[display(rename_all = "kebab-case")]
pub(crate) enum Condition {
    Phase(Phase),
    Quorum,
    InSync,
    #[display("broker={_0}")]
    Broker(NodeId),
    #[display("fenced={_0}")]
    Fenced(NodeId),
    #[display("safe-to-restart={_0}")]
    SafeToRestart(NodeId),
    Parity,
}

impl Condition {
    /// Returns the part of the cluster that the condition depends on.
    pub(super) fn scope(self) -> Scope {
        match self {
            Condition::Phase(_) | Condition::Quorum | Condition::Parity => Scope::Nodes,
            Condition::InSync | Condition::Broker(_) | Condition::Fenced(_) | Condition::SafeToRestart(_) => {
                Scope::Partitions
            }
        }
    }

    /// Returns the reason if the condition is not known to hold.
    fn check(self, seen: &Observation, manifest: Option<&Manifest>) -> Result<(), String> {
        let health = || seen.health.as_ref().ok_or("the state of the brokers is unknown");
        let planned = manifest
            .into_iter()
            .flat_map(Manifest::brokers)
            .map(|node| node.id);
        match self {
            Condition::Phase(phase) => check_phase(seen, phase),
            Condition::Quorum => {
                let voters = seen.controllers.as_ref().ok_or("no quorum leader is known")?;
                let caught_up = voters.values().filter(|voter| voter.is_caught_up).count();
                let reason = format!("only {caught_up} of {} voters are caught up", voters.len());
                (2 * caught_up > voters.len()).then_some(()).ok_or(reason)
            }
            Condition::InSync => check_brokers(health()?, planned, |_| true),
            Condition::Broker(id) => check_brokers(health()?, [id], |other| other == id),
            Condition::Fenced(id) if health()?.brokers.contains_key(&id) => {
                Err(format!("broker {id} is still live"))
            }
            Condition::Fenced(_) => Ok(()),
            Condition::SafeToRestart(id) => {
                let has_replicas = health()?
                    .replica_counts()
                    .is_some_and(|counts| counts.contains_key(&id));
                let planned: Vec<NodeId> = planned.collect();
                if !has_replicas && !planned.contains(&id) {
                    return Err(format!("the cluster has no broker {id}"));
                }
                check_brokers(health()?, planned, |other| other != id)
            }
            Condition::Parity => {
                check_phase(seen, Phase::DualWrite)?;
                let migration = seen.migration.as_ref().ok_or("the migration status is unknown")?;
                migration.parity_problem.clone().map_or(Ok(()), Err)?;
                let lag = migration.zookeeper_lag.ok_or("ZooKeeper is not being written");
                Ok(lag.map(drop)?)
            }
        }
    }
}

fn check_phase(seen: &Observation, expected: Phase) -> Result<(), String> {
    match seen.phase {
        Some(phase) if phase == expected => Ok(()),
        Some(phase) => Err(format!("the phase is {phase}")),
        None => Err("the phase is unknown".to_owned()),
    }
}

/// Checks the selected brokers. Those in `expected` must be live even if they have no replicas.
fn check_brokers(
    health: &ClusterHealth,
    expected: impl IntoIterator<Item = NodeId>,
    is_selected: impl Fn(NodeId) -> bool,
) -> Result<(), String> {
    let mut expected = expected.into_iter();
    let result = match expected.find(|id| is_selected(*id) && !health.brokers.contains_key(id)) {
        Some(id) => Err(Unhealthy::Down(id)),
        None => health.check_in_sync(is_selected),
    };
    result.map_err(|reason| reason.to_string())
}

impl FromStr for Condition {
    type Err = String;

    fn from_str(text: &str) -> Result<Condition, String> {
        let id = text.split_once('=').and_then(|(_, id)| id.parse().ok());
        let with_id = id.into_iter().flat_map(|id| {
            [
                Condition::Broker(id),
                Condition::Fenced(id),
                Condition::SafeToRestart(id),
            ]
        });
        let phases = Phase::ALL.into_iter().map(Condition::Phase);
        let plain = phases.chain([Condition::Quorum, Condition::InSync, Condition::Parity]);
        let found = plain
            .clone()
            .chain(with_id)
            .find(|condition| condition.to_string() == text);
        found.ok_or_else(|| {
            format!(
                "expected {}, broker=ID, fenced=ID or safe-to-restart=ID",
                plain.format(", ")
            )
        })
    }
}

/// The output of `--wait`.
#[derive(Serialize)]
pub(crate) struct WaitResult {
    condition: String,
    pub(crate) holds: bool,
    /// The reason why the condition does not hold.
    pub(super) reason: Option<String>,
    /// The effects of a safe restart, or the parts of the cluster that could not be read.
    warnings: Vec<String>,
}

impl WaitResult {
    pub(super) fn new(condition: Condition, seen: &Observation, manifest: Option<&Manifest>) -> WaitResult {
        let reason = condition.check(seen, manifest).err();
        let warnings = match (condition, &seen.health) {
            _ if reason.is_some() => seen.problems.clone(),
            (Condition::SafeToRestart(id), Some(health)) => Vec::from_iter(restart_warning(health, id)),
            _ => Vec::new(),
        };
        WaitResult {
            condition: condition.to_string(),
            holds: reason.is_none(),
            reason,
            warnings,
        }
    }
}

impl fmt::Display for WaitResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let condition = &self.condition;
        let result = match &self.reason {
            None => Diagnostic::ok(format!("the condition {condition} holds")),
            Some(reason) => Diagnostic::error(format!("timed out waiting for {condition}: {reason}")),
        };
        let mut all = self.warnings.iter().map(Diagnostic::warning).chain([result]);
        all.try_for_each(|diagnostic| diagnostic.fmt(f))
    }
}

#[cfg(test)]
mod tests {
    use super::super::cluster::tests::{dual_write, manifest};
    use super::*;

    fn check(condition: &str, seen: &Observation) -> Result<(), String> {
        condition.parse::<Condition>()?.check(seen, Some(&manifest()))
    }

    #[test]
    fn conditions_hold_only_for_a_cluster_that_was_read() {
        let healthy = dual_write(&[1, 2, 3], &[1, 2, 3]);
        for condition in [
            "dual-write",
            "quorum",
            "in-sync",
            "broker=1",
            "fenced=4",
            "safe-to-restart=1",
            "parity",
        ] {
            assert_eq!(check(condition, &healthy), Ok(()), "{condition}");
            assert!(check(condition, &Observation::default()).is_err(), "{condition}");
        }
        assert_eq!(check("fenced=1", &healthy).unwrap_err(), "broker 1 is still live");
        assert_eq!(check("shadow", &healthy).unwrap_err(), "the phase is dual-write");
        assert_eq!(check("broker=9", &healthy).unwrap_err(), "broker 9 is down");
        assert_eq!(
            check("safe-to-restart=9", &healthy).unwrap_err(),
            "the cluster has no broker 9"
        );
        assert!(
            check("broker=x", &healthy)
                .unwrap_err()
                .starts_with("expected zookeeper, shadow")
        );
    }

    #[test]
    fn unhealthy_broker_blocks_the_restart_of_the_others() {
        for seen in [dual_write(&[1, 2], &[1, 2, 3]), dual_write(&[1, 2, 3], &[1, 2])] {
            for condition in ["in-sync", "broker=3", "safe-to-restart=1"] {
                assert!(
                    check(condition, &seen).unwrap_err().starts_with("broker 3 "),
                    "{condition}"
                );
            }
            assert_eq!(check("broker=1", &seen), Ok(()));
            assert_eq!(check("safe-to-restart=3", &seen), Ok(()));
        }
    }

    #[test]
    fn parity_and_quorum_report_their_problem() {
        let mut seen = dual_write(&[1, 2, 3], &[1, 2, 3]);
        seen.migration.as_mut().unwrap().parity_problem = Some("2 differences".to_owned());
        assert_eq!(check("parity", &seen).unwrap_err(), "2 differences");
        let voters = seen.controllers.as_mut().unwrap();
        let mut follower = voters[&NodeId(3000)];
        follower.is_caught_up = false;
        voters.insert(NodeId(3001), follower);
        assert_eq!(
            check("quorum", &seen).unwrap_err(),
            "only 1 of 2 voters are caught up"
        );
    }

    #[test]
    fn safe_restart_warns_about_partitions_with_one_replica() {
        let seen = dual_write(&[1, 2, 3], &[1, 2, 3]);
        let text = WaitResult::new(Condition::SafeToRestart(NodeId(2)), &seen, None).to_string();
        assert!(text.contains("audit-0") && text.ends_with("holds\n"), "{text}");
    }
}
