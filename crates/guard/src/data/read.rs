//! Reads the segments and the replicas of a plan's brokers. `fetch` has the requests.

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use anyhow::ensure;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_log_dir::listing::BrokerListing;
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_node::task::ListSegments;
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::{LeaderEpoch, NodeId};

use super::baseline::TopicPartition;
use super::compare::Rule;
use super::fetch::{Fetcher, locate};
use super::judge::gap;
use super::live::{LiveCluster, get};
use super::peers::{CLUSTER_BUDGET, Differences, RESTART_BUDGET, Subjects, Suspects};
use super::restart::Outcome;
use super::{BrokerRecord, DataCheckOptions, DataChecker, Listing, RETRY_INTERVAL, ReplicaChanges, Restart};
use crate::{Context, Store};

/// The time for which failed requests are repeated, because leaders change and brokers load their replicas.
pub(crate) const SETTLE_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) const NOT_COMPARED: &str = "the replicas were not compared with each other";

/// Returns a checker for the plan's brokers that has read no recording.
///
/// # Errors
///
/// Fails if the plan's client properties or its list of purged topics are invalid.
pub fn checker(plan: &Plan) -> anyhow::Result<DataChecker> {
    common_options(plan)?.prepare()
}

pub(super) fn common_options(plan: &Plan) -> anyhow::Result<DataCheckOptions> {
    let mut options = DataCheckOptions::for_plan(plan);
    options.plan.purged = Store::new(plan).purged_topics().read()?.unwrap_or_default();
    Ok(options)
}

/// Lists the segments of `brokers`, or reports why they will not be checked.
pub(super) fn read_segments(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Listing> {
    let brokers = context.nodes(brokers.iter().copied())?;
    let segments = context.send(&brokers, |_| ListSegments).unwrap_or_else(|error| {
        context.note_gap(gap("the segments could not be listed", &error));
        Vec::new()
    });
    Ok(listing(segments))
}

/// Combines the segments that the nodes have just listed. A node without a broker has `None`.
pub fn listing<'a>(segments: impl IntoIterator<Item = (&'a Node, Option<BrokerListing>)>) -> Listing {
    let brokers = segments
        .into_iter()
        .filter_map(|(node, listing)| Some((node.id, listing?)));
    Listing {
        time: rfc3339(wall()),
        brokers: brokers.collect(),
    }
}

fn current_epoch(live: &LiveCluster, key: &TopicPartition) -> LeaderEpoch {
    get(&live.partitions, key).map_or(LeaderEpoch(-1), |partition| partition.leader_epoch)
}

impl DataChecker {
    /// Returns the records of brokers that are about to stop. The findings include the followers whose loss would spread
    /// if they became leaders.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds.
    pub fn record_replicas(
        mut self,
        restart: &Restart<'_>,
    ) -> anyhow::Result<(BTreeMap<NodeId, BrokerRecord>, Vec<Finding>)> {
        let purged = mem::take(&mut self.plan.purged);
        let (outcome, _) = self.settle(restart, |fetcher, live| {
            fetcher.add_offsets(live, current_epoch);
            fetcher.add_retained(live, true);
            restart.record(live, &purged, wall())
        })?;
        Ok(outcome.into_recording())
    }

    /// Compares brokers that have started with their records.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds.
    pub fn compare_replicas(mut self, restart: &Restart<'_>) -> anyhow::Result<ReplicaChanges> {
        Ok(self.compare_records(restart)?.0.into_changes())
    }

    /// Like [`DataChecker::compare_replicas`], and compares the replicas without a loss with their peers.
    pub(super) fn examine_replicas(
        mut self,
        restart: &Restart<'_>,
        suspects: &Suspects,
    ) -> anyhow::Result<ReplicaChanges> {
        let (outcome, mut live) = self.compare_records(restart)?;
        for key in outcome.damaged() {
            live.partitions.remove(key);
        }
        let mut changes = outcome.into_changes();
        if changes.spreading.is_empty() {
            let subjects = Subjects {
                brokers: restart.brokers,
                listing: restart.listing,
                end_before: &|broker, key| restart.recorded_end(broker, key),
                suspects,
                budget: RESTART_BUDGET,
            };
            match self.compare_peers(&live, &subjects) {
                Ok(differences) => changes.add(differences),
                Err(error) => changes.findings.push(gap(NOT_COMPARED, &error)),
            }
        }
        Ok(changes)
    }

    /// Compares all replicas of a running cluster with their peers. `listing` has the segments of the `brokers`.
    pub(super) fn examine_cluster(
        mut self,
        brokers: &[NodeId],
        listing: &Listing,
        suspects: &Suspects,
    ) -> anyhow::Result<Differences> {
        let restart = Restart {
            brokers,
            listing,
            records: &BTreeMap::new(),
        };
        let (outcome, live) = self.settle(&restart, |fetcher, live| {
            fetcher.add_offsets(live, current_epoch);
            fetcher.add_retained(live, false);
            restart.compare_starts(live, wall())
        })?;
        let subjects = Subjects {
            brokers,
            listing,
            end_before: &|_, _| None,
            suspects,
            budget: CLUSTER_BUDGET,
        };
        let mut differences = self.compare_peers(&live, &subjects)?;
        differences.findings.extend(outcome.into_changes().findings);
        Ok(differences)
    }

    fn compare_records(&mut self, restart: &Restart<'_>) -> anyhow::Result<(Outcome, LiveCluster)> {
        self.settle(restart, |fetcher, live| {
            fetcher.add_offsets(live, |_, key| restart.recorded_epoch(key));
            fetcher.add_retained(live, false);
            restart.compare(live, wall())
        })
    }

    /// Runs `attempt` on the partitions of the brokers until its requests succeed. A difference must appear twice,
    /// because a client can change a topic between two requests.
    fn settle(
        &mut self,
        restart: &Restart<'_>,
        mut attempt: impl FnMut(&mut Fetcher<'_>, &mut LiveCluster) -> Outcome,
    ) -> anyhow::Result<(Outcome, LiveCluster)> {
        let (clock, mut is_first) = (Clock::start(), true);
        let had_replicas = restart.records.values().any(|record| !record.is_empty());
        loop {
            let result = locate(&mut self.client, &self.bootstrap).and_then(|(mut fetcher, mut live)| {
                // A new controller in ZooKeeper mode sends the brokers before the partitions.
                ensure!(
                    !had_replicas || !live.partitions.is_empty(),
                    "the brokers report no partitions"
                );
                live.partitions.retain(|_, partition| {
                    partition
                        .iter()
                        .flat_map(|partition| &partition.replicas)
                        .any(|id| restart.brokers.contains(id))
                });
                Ok((attempt(&mut fetcher, &mut live), live))
            });
            let is_clean = result.as_ref().is_ok_and(|(outcome, _)| outcome.is_clean());
            let is_loading = result.as_ref().map_or(had_replicas, |(outcome, _)| {
                outcome
                    .found
                    .iter()
                    .any(|(_, found)| found.rule == Rule::Unreadable)
            });
            let is_unconfirmed = mem::take(&mut is_first) && !is_clean;
            if !is_unconfirmed && (!is_loading || clock.elapsed() >= SETTLE_TIMEOUT) {
                return result;
            }
            pause(RETRY_INTERVAL);
        }
    }
}
