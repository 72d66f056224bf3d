//! Checks that the quorum forms, and that the brokers register and are unfenced.

use std::cell::Cell;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    DescribeQuorumPartition, DescribeQuorumRequest, DescribeQuorumTopic, ErrorCode, MetadataRequest,
    QuorumTopic,
};
use tokio::time::{Instant, sleep};

use super::{Cluster, NEEDS_OTHER_SYSTEM};
use crate::process::{POLL_INTERVAL, Process};
use crate::report::{Check, Status};
use crate::sandbox::{ADMIN_USER, CONTROLLER_ADMIN, NO_CONTROLLER, SandboxNode};

pub(super) const QUORUM: &str = "quorum";
pub(super) const BROKERS: &str = "brokers";

/// Timeout for the controllers, and again for the brokers.
const START_TIMEOUT: Duration = Duration::from_mins(3);
/// Log messages after which Kafka retries forever, and what they mean.
const PERMANENT_ERRORS: [(&str, &str); 3] = [
    (
        "failed authentication due to",
        "cannot authenticate to another node",
    ),
    (
        "CLUSTER_AUTHORIZATION_FAILED",
        "is not authorized by another node; check super.users",
    ),
    (
        NO_CONTROLLER,
        "connects to an address at which no node of the plan listens",
    ),
];
/// Number of error messages after which such an error counts as permanent.
const REPETITIONS: usize = 5;

/// A node that is not ready, and why.
type Pending<'a> = (&'a SandboxNode<'a>, String);

impl<'a> Cluster<'a> {
    /// Starts the controllers, and waits until all of them follow one leader.
    pub(super) async fn start_quorum(&mut self) -> anyhow::Result<Check> {
        self.launch(self.controllers())?;
        let elected = Cell::new(None);
        let check = self.wait(QUORUM, async |cluster| {
            let mut problems = Vec::new();
            for node in cluster.controllers() {
                match cluster.lagging_voter(node).await {
                    Ok(Some(voter)) => {
                        return Err((voter, "it has not caught up with the leader".to_owned()));
                    }
                    Ok(None) => {
                        elected.set(Some(node));
                        let (voters, leader) = (ids(cluster.controllers()), node.planned.id());
                        return Ok(format!(
                            "the voters ({voters}) elected {leader} and replicate the metadata"
                        ));
                    }
                    Err(error) => problems.push((node, error.to_string())),
                }
            }
            Err(problems.swap_remove(0))
        });
        let check = check.await;
        self.leader = elected.get();
        check
    }

    /// Starts the other nodes, and waits until each broker lists all started brokers, which excludes fenced ones.
    pub(super) async fn start_brokers(&mut self) -> anyhow::Result<Check> {
        self.launch(
            self.brokers()
                .filter(|node| !node.planned.config.roles.controller),
        )?;
        self.wait(BROKERS, async |cluster| {
            for node in cluster.brokers() {
                let live = cluster
                    .live_brokers(node)
                    .await
                    .map_err(|error| (node, error.to_string()))?;
                if let Some(fenced) = cluster
                    .brokers()
                    .find(|other| !live.contains(&other.planned.id()))
                {
                    return Err((fenced, "it is fenced".to_owned()));
                }
            }
            Ok(format!(
                "the brokers ({}) registered and are unfenced",
                ids(cluster.brokers())
            ))
        })
        .await
    }

    fn launch(&mut self, nodes: impl Iterator<Item = &'a SandboxNode<'a>>) -> anyhow::Result<()> {
        for id in nodes.map(|node| node.planned.id()) {
            let command = self.launcher.command("kafka.Kafka", &[&self.scratch.config(id)]);
            let process = Process::spawn(command, &self.scratch.log(id));
            self.processes
                .insert(id, process.with_context(|| format!("cannot start node {id}"))?);
        }
        Ok(())
    }

    /// Polls until `ready` returns a message, a node fails, or the timeout expires.
    async fn wait(
        &mut self,
        name: &'static str,
        ready: impl AsyncFn(&Cluster<'a>) -> Result<String, Pending<'a>>,
    ) -> anyhow::Result<Check> {
        let deadline = Instant::now() + START_TIMEOUT;
        loop {
            let result = ready(self).await;
            if let Some((node, problem)) = self.failed_node()? {
                return self.failure(name, node, format!("node {} {problem}", node.planned.id()));
            }
            match result {
                Ok(message) => return Ok(Check::new(name, Status::Passed, message)),
                Err((node, problem)) if Instant::now() >= deadline => {
                    let (id, seconds) = (node.planned.id(), START_TIMEOUT.as_secs());
                    return self.failure(
                        name,
                        node,
                        format!("node {id} is not ready after {seconds} s: {problem}"),
                    );
                }
                Err(_) => sleep(POLL_INTERVAL).await,
            }
        }
    }

    /// Returns a node that has exited, or that keeps logging a permanent error.
    fn failed_node(&mut self) -> anyhow::Result<Option<Pending<'a>>> {
        for node in self.nodes {
            let Some(process) = self.processes.get_mut(&node.planned.id()) else {
                continue;
            };
            if let Some(status) = process.exit_status()? {
                let mut problem = format!("stopped during startup ({status})");
                if self.needs_other_system(node)? {
                    problem += &format!(
                        "; {NEEDS_OTHER_SYSTEM}, so rehearse a copy of the plan without that plugin"
                    );
                }
                return Ok(Some((node, problem)));
            }
            let output = process.output()?;
            for (text, problem) in PERMANENT_ERRORS {
                let is_error = |line: &&str| line.contains(" ERROR ") || line.contains(" WARN ");
                if output
                    .lines()
                    .filter(is_error)
                    .filter(|line| line.contains(text))
                    .count()
                    >= REPETITIONS
                {
                    return Ok(Some((node, problem.to_owned())));
                }
            }
        }
        Ok(None)
    }

    /// Returns a controller that does not have the committed log. Fails unless `leader` is the leader.
    async fn lagging_voter(&self, leader: &SandboxNode<'_>) -> anyhow::Result<Option<&'a SandboxNode<'a>>> {
        let request = DescribeQuorumRequest {
            topics: DescribeQuorumTopic::metadata_log(DescribeQuorumPartition::default()),
            ..Default::default()
        };
        let response = self
            .connect(leader, CONTROLLER_ADMIN, ADMIN_USER)
            .await?
            .send(&request)
            .await?;
        let Some(quorum) = response.topics.iter().flat_map(|topic| &topic.partitions).next() else {
            bail!("DescribeQuorum failed with {}", response.error_code);
        };
        ensure!(
            quorum.error_code == ErrorCode::None && quorum.high_watermark.0 > 0,
            "the quorum has no leader"
        );
        let caught_up = quorum
            .current_voters
            .iter()
            .filter(|voter| voter.log_end_offset >= quorum.high_watermark);
        let caught_up = caught_up.map(|voter| voter.replica_id).collect_vec();
        Ok(self
            .controllers()
            .find(|node| !caught_up.contains(&node.planned.id())))
    }

    async fn live_brokers(&self, broker: &SandboxNode<'_>) -> anyhow::Result<Vec<NodeId>> {
        let request = MetadataRequest {
            topics: Some(Vec::new()),
            ..Default::default()
        };
        let response = self.admin(broker).await?.send(&request).await?;
        Ok(response.brokers.iter().map(|broker| broker.node_id).collect())
    }
}

fn ids<'a>(nodes: impl Iterator<Item = &'a SandboxNode<'a>>) -> String {
    nodes.map(|node| node.planned.id()).join(", ")
}
