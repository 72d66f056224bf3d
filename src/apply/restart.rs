//! Reads the partitions and the brokers' directories for a [`RestartCheck`], and reports its result.

use std::collections::BTreeMap;

use anyhow::bail;
use itertools::Itertools;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_guard::data::reverted_topics;
use kraft_bridge_guard::transactions::{RestartAssessment, RestartCheck, find_hanging};
use kraft_bridge_health::{BrokerLogs, ClusterHealth, PartitionHealth, TRANSACTIONS_TOPIC, version};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_node::revert::CommittedMetadata;
use kraft_bridge_node::task::revert::exports;
use kraft_bridge_node::task::{ReadCoordinators, ReadProducers};
use kraft_bridge_plan::Program;
use kraft_bridge_plan::restart::RestartPoint;
use kraft_bridge_plan::sequencer::{Next, Position, Progress, RevertTask, Scope, Task};
use kraft_bridge_protocol::NodeId;

use super::{Driver, operations, plain_text};

/// Observations until the partitions count as unknown. One can fall into an election.
const OBSERVATIONS_MAX: usize = 5;

/// The metadata that the check needs.
struct Topology {
    release: Release,
    partitions: BTreeMap<String, PartitionHealth>,
}

impl Topology {
    fn new(release: Release, health: ClusterHealth) -> Topology {
        let partitions = health.partitions.into_iter().flatten();
        Topology {
            release,
            partitions: partitions.map(|it| (it.name.clone(), it)).collect(),
        }
    }

    fn has_transactions(&self) -> bool {
        self.partitions.contains_key(&format!("{TRANSACTIONS_TOPIC}-0"))
    }
}

impl Driver<'_> {
    /// Runs the check at `point`, notes its findings, and returns its result with the order of the starts.
    pub(super) fn check_transactions(&mut self, point: RestartPoint) -> anyhow::Result<Next> {
        let order = self.note_transactions(point)?;
        let batches = match (self.conclude(Ok(()))?, order) {
            (Next::Continue, Some(batches)) => batches,
            (result, _) => return Ok(result),
        };
        if batches.len() > 1 {
            let order = batches
                .iter()
                .map(|batch| batch.iter().join(", "))
                .join(", then ");
            self.report(Progress::Warning(format!(
                "the brokers must start in this order: {order}"
            )));
        }
        Ok(Next::Reorder(batches))
    }

    /// Notes the findings at `point`, and returns the batches in which the brokers must start.
    pub(super) fn note_transactions(
        &mut self,
        point: RestartPoint,
    ) -> anyhow::Result<Option<Vec<Vec<NodeId>>>> {
        let RestartAssessment { findings, order } = match self.topology(point) {
            Ok(topology) => self.assess_restart(point, &topology),
            Err(error) => RestartAssessment {
                findings: vec![not_checked(&error)],
                order: None,
            },
        };
        if point == RestartPoint::Rolling {
            // An earlier step has run the same check.
            self.console.findings.forget(&[
                Code::TransactionInProgress,
                Code::TransactionalProducerIdle,
                Code::HangingTransaction,
                Code::TransactionsNotChecked,
            ]);
        }
        self.note(findings);
        Ok(order)
    }

    fn assess_restart(&mut self, point: RestartPoint, topology: &Topology) -> RestartAssessment {
        let mut findings = Vec::new();
        let logs = self.read_logs(point, topology).unwrap_or_else(|error| {
            findings.push(not_checked(&error));
            BTreeMap::new()
        });
        let is_live = match point {
            RestartPoint::OfflineStop | RestartPoint::Rolling => self.can_describe_transactions(),
            RestartPoint::Rolled => true,
            RestartPoint::RevertStop => logs.values().any(|logs| logs.is_running),
            _ => false,
        };
        if is_live && topology.has_transactions() {
            let hanging = self.hanging(point, topology);
            findings.extend(
                hanging.unwrap_or_else(|error| vec![not_checked(&error).with_severity(Severity::Warning)]),
            );
        }
        let check = RestartCheck {
            manifest: &self.plan.manifest,
            release: topology.release,
            partitions: &topology.partitions,
            logs: &logs,
        };
        let mut assessment = check.assess(point);
        assessment.findings.extend(findings);
        assessment
    }

    /// Returns false while a broker runs an old release that lacks the requests of KIP-664.
    fn can_describe_transactions(&self) -> bool {
        let source = self.plan.manifest.source_release.parse::<KafkaVersion>();
        let runs_source = |it: Position| {
            it.running
                .values()
                .any(|launch| launch.program == Program::KafkaOld)
        };
        !(source.is_ok_and(|release| release.line() < (3, 0)) && self.position().is_ok_and(runs_source))
    }

    fn topology(&mut self, point: RestartPoint) -> anyhow::Result<Topology> {
        let health = match point {
            _ if point.is_revert() => return self.exported_topology(point),
            RestartPoint::OfflineStart => {
                let cluster = operations::captured(self.plan).read()?.cluster;
                cluster.health(self.observer.static_config())
            }
            _ => self.observe_partitions()?,
        };
        Ok(Topology::new(self.plan.manifest.release, health))
    }

    pub(super) fn observe_partitions(&mut self) -> anyhow::Result<ClusterHealth> {
        let mut problems = Vec::new();
        for _ in 0..OBSERVATIONS_MAX {
            let observation = self.observer.observe(Scope::Partitions);
            match observation.health {
                Some(health) if health.partitions.is_some() => return Ok(health),
                _ => problems = observation.problems,
            }
        }
        bail!("cannot read the partitions: {}", problems.join("; "))
    }

    fn exported_topology(&mut self, point: RestartPoint) -> anyhow::Result<Topology> {
        let manifest = &self.plan.manifest;
        if point == RestartPoint::UndoStart {
            // The revert may have ended before its final export.
            self.run_task(
                Task::Revert(RevertTask::Export),
                manifest.controllers().map(|node| node.id).collect(),
            )?;
        }
        let metadata = CommittedMetadata::load(&exports(self.plan, point == RestartPoint::RevertStart))?;
        let (image, config) = (metadata.image(), self.observer.static_config());
        // The brokers may have been upgraded since the migration.
        let lines = image.brokers.values().map(version::from_registration);
        let releases = lines.map(|line| line.and_then(|line| line.parse().ok()).unwrap_or(Release::NEWEST));
        let mut topology = Topology::new(
            releases.max().unwrap_or(manifest.release),
            ClusterHealth::from_image(image, config),
        );
        let reverted = reverted_topics(image);
        for (topic, index, partition) in image.topics.partitions() {
            let written = reverted
                .topics
                .get(&topic.name)
                .and_then(|topic| topic.partitions.get(&index));
            let is_eligible = |id: &NodeId| match point {
                RestartPoint::UndoStart => partition.is_leader_candidate(*id),
                _ => written.is_some_and(|written| written.in_sync().contains(id)),
            };
            if let Some(health) = topology.partitions.get_mut(&format!("{}-{index}", topic.name)) {
                health.isr = health.replicas.iter().copied().filter(is_eligible).collect();
            }
        }
        Ok(topology)
    }

    /// Reads the brokers' directories, unless the cluster has no transactions and no replica can be missing.
    fn read_logs(
        &mut self,
        point: RestartPoint,
        topology: &Topology,
    ) -> anyhow::Result<BTreeMap<NodeId, BrokerLogs>> {
        let (plan, has_transactions) = (self.plan, topology.has_transactions());
        let accepts_missing = point.is_revert() && plan.manifest.needs_start_order(true);
        let brokers = plan.manifest.brokers().collect_vec();
        let logs = match point {
            RestartPoint::OfflineStart | RestartPoint::RevertStart if has_transactions => {
                self.send(&brokers, |_| ReadProducers)?
            }
            RestartPoint::Rolled => return Ok(BTreeMap::new()),
            // No partition loses its leader, and the read waits ten seconds for each running producer to continue.
            RestartPoint::Rolling if topology.partitions.values().all(|it| it.replicas.len() > 1) => {
                return Ok(BTreeMap::new());
            }
            _ if has_transactions || accepts_missing || point == RestartPoint::UndoStart => {
                self.send(&brokers, |_| ReadCoordinators)?
            }
            _ => return Ok(BTreeMap::new()),
        };
        Ok(logs.into_iter().map(|(node, logs)| (node.id, logs)).collect())
    }

    /// Returns the hanging transactions according to the running brokers.
    fn hanging(&self, point: RestartPoint, topology: &Topology) -> anyhow::Result<Vec<Finding>> {
        let config = ClientConfig::load(&self.plan.broker_client(), &self.plan.view)?;
        let servers = self.plan.manifest.bootstrap_servers();
        find_hanging(&config, &servers, topology.partitions.values(), point)
    }
}

fn not_checked(error: &anyhow::Error) -> Finding {
    Code::TransactionsNotChecked.at(TRANSACTIONS_TOPIC, plain_text(error))
}

#[cfg(test)]
mod tests {
    use kraft_bridge_diagnostics::accept;

    use super::*;

    #[test]
    fn unreadable_transactions_block_until_accepted() {
        let error = anyhow::anyhow!("connection refused").context("cannot read the partitions");
        let mut findings = vec![not_checked(&error)];
        assert_eq!(findings[0].severity, Severity::Blocker);
        assert!(findings[0].problem.contains("connection refused"));

        accept(&mut findings, &["transactions-not-checked".parse().unwrap()]);

        assert_eq!(findings[0].severity, Severity::Warning);
    }
}
