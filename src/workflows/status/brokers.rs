//! The brokers in the output of `status`, and the one that is safe to restart next.

use std::collections::BTreeSet;

use kraft_bridge_health::{BrokerMode, ClusterHealth, PartitionHealth, Phase, ReplicaCounts};
use kraft_bridge_plan::Manifest;
use kraft_bridge_plan::sequencer::Observation;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, short_list};
use kraft_bridge_terminal::{Column, Diagnostic, Terminal, or_dash};
use serde::Serialize;

const COLUMNS: [Column; 5] = [
    Column::Right("BROKER"),
    Column::Left("HOST"),
    Column::Left("VERSION"),
    Column::Left("MODE"),
    Column::Right("IN SYNC"),
];

/// The brokers according to the source of truth.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct BrokersStatus {
    brokers: Vec<BrokerStatus>,
    under_replicated_partitions: usize,
    /// The partitions without a live leader.
    offline_partitions: usize,
    next_to_restart: Option<NodeId>,
    /// The reason why no broker is safe to restart.
    restart_blocker: Option<String>,
    /// The effect that restarting `next_to_restart` has nevertheless.
    restart_warning: Option<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct BrokerStatus {
    id: NodeId,
    host: Option<String>,
    version: Option<String>,
    /// `None` if the broker is down.
    mode: Option<BrokerMode>,
    #[serde(flatten)]
    replicas: ReplicaCounts,
}

impl BrokersStatus {
    /// Lists the brokers that are live, have replicas or are in the plan; `None` if the partitions were not read.
    pub(super) fn new(seen: &Observation, manifest: Option<&Manifest>) -> Option<BrokersStatus> {
        let health = seen.health.as_ref()?;
        let counts = health.replica_counts()?;
        let planned = manifest.into_iter().flat_map(Manifest::brokers);
        let ids: BTreeSet<NodeId> = counts
            .keys()
            .copied()
            .chain(planned.map(|node| node.id))
            .collect();
        let brokers = ids.into_iter().map(|id| {
            let live = health.brokers.get(&id);
            let planned = manifest.and_then(|manifest| Some(manifest.node(id)?.host.to_string()));
            BrokerStatus {
                id,
                host: planned.or(live.map(|broker| broker.host.clone())),
                version: live.and_then(|broker| broker.version.clone()),
                mode: live.map(|broker| broker.mode),
                replicas: counts.get(&id).copied().unwrap_or_default(),
            }
        });
        let parity_problem = seen
            .migration
            .as_ref()
            .and_then(|state| state.parity_problem.as_ref());
        let next = match (seen.phase?, parity_problem) {
            (Phase::RollingBack, _) => Err("a rollback is in progress".to_owned()),
            (Phase::DualWrite, Some(problem)) => Err(format!("parity is not confirmed: {problem}")),
            (phase, _) => health
                .next_to_restart(phase, seen.zookeeper_controller)
                .map_err(|reason| reason.to_string()),
        };
        let is_offline = |partition: &&PartitionHealth| {
            partition
                .leader
                .is_none_or(|id| !health.brokers.contains_key(&id))
        };
        Some(BrokersStatus {
            brokers: brokers.collect(),
            under_replicated_partitions: health.under_replicated()?,
            offline_partitions: health.partitions.iter().flatten().filter(is_offline).count(),
            next_to_restart: next.clone().ok(),
            restart_warning: next.as_ref().ok().and_then(|id| restart_warning(health, *id)),
            restart_blocker: next.err(),
        })
    }

    pub(super) fn render(&self, terminal: Terminal) -> String {
        let rows = self.brokers.iter().map(|broker| {
            [
                broker.id.to_string(),
                or_dash(broker.host.as_ref()),
                or_dash(broker.version.as_ref()),
                broker.mode.map_or("down".to_owned(), |mode| mode.to_string()),
                format!("{} of {}", broker.replicas.in_sync, broker.replicas.assigned),
            ]
        });
        let next = match &self.restart_blocker {
            Some(reason) => format!("none: {reason}"),
            None => format!("broker {}", or_dash(self.next_to_restart)),
        };
        let under_replicated = counted(self.under_replicated_partitions, "partition", "partitions");
        let mut fields = vec![
            ("under-replicated", under_replicated),
            ("safe to restart next", next),
        ];
        if self.offline_partitions > 0 {
            fields.insert(
                0,
                (
                    "offline",
                    counted(self.offline_partitions, "partition", "partitions"),
                ),
            );
        }
        let mut sections = vec![terminal.table(COLUMNS, rows), terminal.fields(fields)];
        let warning = self.restart_warning.iter().map(Diagnostic::warning);
        sections.extend(warning.map(|warning| warning.render(terminal)));
        sections.join("\n")
    }
}

/// Describes the partitions that a broker's restart takes below `min.insync.replicas`, if there are any.
pub(super) fn restart_warning(health: &ClusterHealth, broker: NodeId) -> Option<String> {
    let risk = health.restart_risk(&[broker].into())?;
    let partitions = [risk.lagging, risk.unavoidable].concat();
    (!partitions.is_empty()).then(|| {
        format!(
            "while broker {broker} restarts, {} will be offline or below min.insync.replicas: {}",
            counted(partitions.len(), "partition", "partitions"),
            short_list(&partitions)
        )
    })
}
