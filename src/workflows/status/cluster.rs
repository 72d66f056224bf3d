//! The output of `status PLAN` and `status --watch`.

use std::collections::BTreeSet;

use kraft_bridge_health::Phase;
use kraft_bridge_observe::cluster::NO_LEADER;
use kraft_bridge_plan::Manifest;
use kraft_bridge_plan::sequencer::{ControllerState, MigrationState, Observation};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, short_list};
use kraft_bridge_terminal::{Column, Diagnostic, FindingsText, Terminal, or_dash, or_none};
use serde::Serialize;

use super::brokers::BrokersStatus;
use super::progress::Progress;

const CONTROLLERS: [Column; 4] = [
    Column::Right("CONTROLLER"),
    Column::Left("HOST"),
    Column::Left("PROGRAM"),
    Column::Left("STATE"),
];

/// The status of a whole cluster.
#[derive(Serialize, derive_more::Display)]
#[serde(rename_all = "camelCase")]
#[display("{}", self.render(Terminal::stdout()))]
pub(crate) struct ClusterStatus {
    cluster_id: Option<String>,
    pub(crate) phase: Option<Phase>,
    #[serde(flatten)]
    brokers: Option<BrokersStatus>,
    controllers: Vec<ControllerStatus>,
    migration: Option<MigrationState>,
    /// The reasons why parts are missing.
    problems: Vec<String>,
    /// `None` without a plan.
    progress: Option<Progress>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ControllerStatus {
    id: NodeId,
    host: Option<String>,
    /// Whether its port accepts connections; `None` if it is unreachable or not in a plan.
    is_listening: Option<bool>,
    /// `None` if no leader lists it as a voter.
    #[serde(flatten)]
    voter: Option<ControllerState>,
}

impl ClusterStatus {
    pub(super) fn new(
        mut seen: Observation,
        manifest: Option<&Manifest>,
        progress: Option<Progress>,
    ) -> ClusterStatus {
        seen.problems.extend(rejected_brokers(&seen));
        let voters = seen.controllers.take().unwrap_or_default();
        let planned = manifest.into_iter().flat_map(Manifest::controllers);
        let ids: BTreeSet<NodeId> = voters
            .keys()
            .copied()
            .chain(planned.map(|node| node.id))
            .collect();
        let controllers = ids.into_iter().map(|id| {
            let node = manifest.and_then(|manifest| manifest.node(id));
            ControllerStatus {
                id,
                host: node.map(|node| node.host.to_string()),
                is_listening: node
                    .filter(|_| !seen.unreachable.contains(&id))
                    .map(|_| seen.is_running(id)),
                voter: voters.get(&id).copied(),
            }
        });
        ClusterStatus {
            brokers: BrokersStatus::new(&seen, manifest),
            controllers: controllers.collect(),
            cluster_id: seen.cluster_id,
            phase: seen.phase,
            migration: seen.migration,
            problems: seen.problems,
            progress,
        }
    }

    fn render(&self, terminal: Terminal) -> String {
        let phase = self.phase.map_or("unknown".to_owned(), |phase| phase.to_string());
        let head = [("cluster", or_dash(self.cluster_id.as_ref())), ("phase", phase)];
        let mut sections = vec![terminal.fields(head)];
        sections.extend(self.brokers.iter().map(|brokers| brokers.render(terminal)));
        if !self.controllers.is_empty() {
            sections.push(terminal.table(CONTROLLERS, self.controllers.iter().map(ControllerStatus::row)));
        }
        sections.extend(self.migration_fields().map(|fields| terminal.fields(fields)));
        let lost = self.migration.iter().map(|migration| &migration.direct_writes);
        sections.extend(
            lost.filter(|lost| !lost.is_empty())
                .map(|lost| FindingsText::for_run(lost).to_string()),
        );
        // Until the controllers are started, a complete status lacks only the quorum.
        let is_stopped = |controller: &ControllerStatus| controller.is_listening == Some(false);
        let needs_no_quorum = self.phase == Some(Phase::Zookeeper) && self.controllers.iter().all(is_stopped);
        let problems = self.problems.iter();
        let problems = problems.filter(|problem| !(needs_no_quorum && problem.starts_with(NO_LEADER)));
        sections.extend(problems.map(|problem| Diagnostic::warning(problem).render(terminal)));
        sections.extend(self.progress.iter().map(|progress| progress.render(terminal)));
        sections.join("\n")
    }

    /// Returns the fields of an online migration that is in progress.
    fn migration_fields(&self) -> Option<Vec<(&'static str, String)>> {
        let migration = self.migration.as_ref()?;
        let list = |blockers: &[String]| or_none((!blockers.is_empty()).then(|| blockers.join(". ")));
        let lag = migration
            .zookeeper_lag
            .map(|lag| counted(lag, "record", "records"));
        let lag = ("ZooKeeper lag", lag.unwrap_or("not being written".to_owned()));
        let rollback = ("rollback blockers", list(&migration.rollback_blockers));
        let lost =
            (!migration.direct_writes.is_empty()).then(|| "KRaft lacks the direct writes below".to_owned());
        match self.phase? {
            Phase::Shadow => Some(vec![("takeover blockers", list(&migration.blockers)), rollback]),
            Phase::DualWrite => Some(vec![
                lag,
                (
                    "parity",
                    migration.parity_problem.clone().unwrap_or("confirmed".to_owned()),
                ),
                (
                    "finalize blockers",
                    list(&migration.blockers.iter().cloned().chain(lost).collect::<Vec<_>>()),
                ),
                rollback,
            ]),
            Phase::RollingBack => Some(vec![lag, rollback]),
            Phase::Zookeeper | Phase::RolledBack | Phase::Finalized => None,
        }
    }
}

/// Describes the brokers that count as down although they run.
fn rejected_brokers(seen: &Observation) -> Option<String> {
    let ids = Vec::from_iter(
        seen.zookeeper_processes
            .keys()
            .filter(|id| seen.is_rejected(**id)),
    );
    (!ids.is_empty()).then(|| {
        format!(
            "these brokers were restarted with an earlier configuration, and serve no clients: {}. Pause the tool \
             that deploys it; the next `apply` or `rollback` restarts them",
            short_list(ids)
        )
    })
}

impl ControllerStatus {
    fn row(&self) -> [String; 4] {
        let program = self.voter.and_then(|voter| voter.is_kraft_bridge);
        let state = match self.voter {
            _ if self.is_listening == Some(false) => "down",
            Some(voter) if voter.is_leader => "leader",
            Some(voter) if voter.is_caught_up => "follower",
            Some(_) => "not caught up",
            None => "not in a quorum",
        };
        [
            self.id.to_string(),
            or_dash(self.host.as_ref()),
            or_dash(program.map(|is_bridge| if is_bridge { "kraft-bridge" } else { "Apache Kafka" })),
            state.to_owned(),
        ]
    }
}

#[cfg(test)]
pub(super) mod tests {
    use kraft_bridge_health::{BrokerMode, ClusterHealth, LiveBroker, PartitionHealth};
    use kraft_bridge_metadata::release::Release;
    use kraft_bridge_plan::{Form, Method, Node};

    use super::*;
    use crate::workflows::assessment;

    /// Returns a plan with brokers 1 to 3 and controller 3000.
    pub(in crate::workflows::status) fn manifest() -> Manifest {
        let node = |id: i32| {
            let endpoint = format!("host-{id}:9092").parse().ok();
            Node {
                id: NodeId(id),
                host: format!("host-{id}").parse().unwrap(),
                form: Form::Properties,
                broker: endpoint.clone().filter(|_| id < 3000),
                controller: endpoint.filter(|_| id >= 3000),
                original: None,
            }
        };
        Manifest {
            format: Manifest::FORMAT,
            cluster_id: "bXktY2x1c3Rlci1pZC0xMg".to_owned(),
            method: Method::Online,
            release: Release::V3_9,
            source_release: "3.9".to_owned(),
            is_source_release_exact: true,
            upgrade: kraft_bridge_plan::Upgrade::None,
            raises_protocol: false,
            upgrades_in_dual_write: false,
            controller_kind: Default::default(),
            keeps_controllers: false,
            can_hand_over: false,
            has_dynamic_quorum: false,
            node_principals: Vec::new(),
            removed_brokers: Vec::new(),
            zookeeper: None,
            accepted: Vec::new(),
            nodes: [1, 2, 3, 3000].map(node).into(),
        }
    }

    /// Returns dual write with broker 1 in KRaft mode, one partition on all brokers, and one on broker 2 only.
    pub(in crate::workflows::status) fn dual_write(live: &[i32], isr: &[i32]) -> Observation {
        let ids = |ids: &[i32]| ids.iter().copied().map(NodeId).collect::<Vec<_>>();
        let broker = |id: NodeId| LiveBroker {
            host: format!("host-{id}"),
            rack: None,
            mode: if id.0 == 1 {
                BrokerMode::Kraft
            } else {
                BrokerMode::Migration
            },
            version: Some("3.9".to_owned()),
        };
        let partition = |name: &str, replicas: &[i32], isr: &[i32]| PartitionHealth {
            name: name.to_owned(),
            replicas: ids(replicas),
            isr: ids(isr),
            leader: Some(NodeId(2)),
            min_isr: 1,
            allows_unclean_election: false,
            ..PartitionHealth::default()
        };
        let leader = ControllerState {
            is_leader: true,
            is_caught_up: true,
            is_kraft_bridge: Some(true),
            apache: None,
        };
        Observation {
            cluster_id: Some(manifest().cluster_id),
            phase: Some(Phase::DualWrite),
            listening: ids(live).into_iter().chain([NodeId(3000)]).collect(),
            health: Some(ClusterHealth {
                brokers: ids(live).into_iter().map(|id| (id, broker(id))).collect(),
                partitions: Some(vec![
                    partition("orders-0", &[1, 2, 3], isr),
                    partition("audit-0", &[2], &[2]),
                ]),
            }),
            controllers: Some([(NodeId(3000), leader)].into()),
            migration: Some(MigrationState {
                zookeeper_lag: Some(3),
                blockers: vec!["brokers 2, 3 do not run in KRaft mode".to_owned()],
                ..Default::default()
            }),
            ..Default::default()
        }
    }

    fn status(seen: Observation) -> ClusterStatus {
        let position = kraft_bridge_plan::sequencer::position(&manifest(), &[]).unwrap();
        ClusterStatus::new(seen, Some(&manifest()), Some(Progress::new(position, "plan", "")))
    }

    #[test]
    fn text_matches_snapshot() {
        let unknown = Observation {
            problems: vec![format!("{NO_LEADER}: host-3000:9092 refused")],
            ..Default::default()
        };
        let cases = [
            ("dual write", status(dual_write(&[1, 2, 3], &[1, 2, 3]))),
            ("a broker is down", status(dual_write(&[1, 2], &[1, 2]))),
            ("nothing responds", status(unknown)),
        ];
        assessment::assert_output("status-plan", &cases, ClusterStatus::render);
    }

    #[test]
    fn broker_in_zookeeper_mode_is_a_problem_during_dual_write() {
        let mut seen = dual_write(&[1, 2, 3], &[1, 2, 3]);
        seen.zookeeper_processes = seen.health.clone().unwrap().brokers;
        assert_eq!(rejected_brokers(&seen), None);
        seen.zookeeper_processes.get_mut(&NodeId(3)).unwrap().mode = BrokerMode::Zookeeper;
        assert!(status(seen).problems[0].contains("serve no clients: 3."));
    }

    #[test]
    fn json_names_no_broker_to_restart_while_one_lags() {
        let json = serde_json::to_value(status(dual_write(&[1, 2, 3], &[1, 2]))).unwrap();
        assert_eq!(json["phase"], "dual-write");
        assert_eq!(json["brokers"][2]["inSync"], 0);
        assert!(json["nextToRestart"].is_null());
        assert_eq!(json["restartBlocker"], "broker 3 has 0 of 1 replicas in sync");
    }
}
