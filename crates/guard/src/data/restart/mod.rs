//! The data check of a restart: records a broker's replicas before its stop, and compares them after its start.

mod elect;
pub(super) mod record;
mod repair;

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::Duration;

use anyhow::ensure;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, Offset};

use self::elect::Leaderships;
use self::record::{BrokerRecord, Replica, ReplicaRecord};
use super::baseline::TopicPartition;
use super::compare::{Observation, Rule, restart_findings};
use super::fetch::{Fetcher, locate};
use super::live::{FetchError, LiveCluster, get};
use super::replicas::name;
use super::{DataChecker, Listing, RETRY_INTERVAL};

/// The time for which failed requests are repeated, because leaders change and brokers load their replicas.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(20);

/// The brokers that stop or have started.
pub struct Restart<'a> {
    /// Their ids.
    pub brokers: &'a [NodeId],
    /// Their current segments.
    pub listing: &'a Listing,
    /// The last record of each broker of the cluster that has one.
    pub records: &'a BTreeMap<NodeId, BrokerRecord>,
}

/// The differences between brokers that have started and their records.
pub struct ReplicaChanges {
    /// The losses that the other replicas would adopt while these brokers run.
    pub spreading: BTreeMap<NodeId, Vec<Finding>>,
    /// All other differences.
    pub findings: Vec<Finding>,
    /// The partitions that these brokers led before their stops, and of which they have lost nothing.
    pub leaderships: Leaderships,
}

/// The result of one attempt.
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) found: Vec<(TopicPartition, Observation)>,
    pub(super) records: BTreeMap<NodeId, BrokerRecord>,
    spreading: BTreeMap<NodeId, Vec<Finding>>,
    pub(super) leaderships: Leaderships,
    /// The leaders and the log start offsets to restore.
    forgotten: BTreeMap<TopicPartition, (NodeId, Offset)>,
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
        let outcome = self.settle(restart, |fetcher, live| {
            fetcher.add_offsets(live, |live, key| {
                get(&live.partitions, key).map_or(LeaderEpoch(-1), |it| it.leader_epoch)
            });
            fetcher.add_retained(live, true);
            restart.record(live, &purged)
        })?;
        Ok((outcome.records, restart_findings(outcome.found)))
    }

    /// Compares brokers that have started with their records. If it `may_repair`, restores lost log start offsets.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds.
    pub fn compare_replicas(
        mut self,
        restart: &Restart<'_>,
        may_repair: bool,
    ) -> anyhow::Result<ReplicaChanges> {
        let mut restored = Vec::new();
        let outcome = self.settle(restart, |fetcher, live| {
            fetcher.add_offsets(live, |_, key| restart.recorded_epoch(key));
            fetcher.add_retained(live, false);
            let mut outcome = restart.compare(live);
            if may_repair {
                restored.extend(fetcher.restore_starts(&mut outcome));
            }
            outcome
        })?;
        Ok(ReplicaChanges {
            spreading: outcome.spreading,
            leaderships: outcome.leaderships,
            findings: restart_findings(outcome.found.into_iter().chain(restored)),
        })
    }

    /// Runs `attempt` on the partitions of the brokers until its requests succeed. A difference must appear twice,
    /// because a client can change a topic between two requests.
    fn settle(
        &mut self,
        restart: &Restart<'_>,
        mut attempt: impl FnMut(&mut Fetcher<'_>, &mut LiveCluster) -> Outcome,
    ) -> anyhow::Result<Outcome> {
        let (clock, mut is_first) = (Clock::start(), true);
        let had_replicas = restart.records.values().any(|it| !it.is_empty());
        loop {
            let result = locate(&mut self.client, &self.bootstrap).and_then(|(mut fetcher, mut live)| {
                // A new controller in ZooKeeper mode sends the brokers before the partitions.
                ensure!(
                    !had_replicas || !live.partitions.is_empty(),
                    "the brokers report no partitions"
                );
                live.partitions.retain(|_, it| {
                    it.iter()
                        .flat_map(|it| &it.replicas)
                        .any(|id| restart.brokers.contains(id))
                });
                Ok(attempt(&mut fetcher, &mut live))
            });
            let is_clean = result
                .as_ref()
                .is_ok_and(|it| it.found.is_empty() && it.spreading.is_empty());
            let is_loading = result.as_ref().map_or(had_replicas, |outcome| {
                outcome.found.iter().any(|(_, it)| it.rule == Rule::Unreadable)
            });
            let is_unconfirmed = mem::take(&mut is_first) && !is_clean;
            if !is_unconfirmed && (!is_loading || clock.elapsed() >= SETTLE_TIMEOUT) {
                return result;
            }
            pause(RETRY_INTERVAL);
        }
    }
}

impl Restart<'_> {
    pub(super) fn record(&self, live: &LiveCluster, purged: &BTreeSet<String>) -> Outcome {
        let mut outcome = Outcome::default();
        outcome
            .records
            .extend(self.brokers.iter().map(|&id| (id, BrokerRecord::new())));
        for replica in self.replicas(live) {
            let (key, earlier) = (replica.key, self.recorded(&replica));
            let record = replica
                .record(earlier, purged)
                .inspect_err(|error| outcome.add_gap(&replica, "recorded", error));
            if let Some(record) = record.ok().or_else(|| earlier.cloned()) {
                outcome
                    .records
                    .entry(replica.broker)
                    .or_default()
                    .insert(name(key), record);
            }
            self.check_successors(&replica, &mut outcome);
        }
        outcome
    }

    /// Adds the losses of the followers that can take over from `replica`, if it is a leader.
    fn check_successors(&self, replica: &Replica<'_>, outcome: &mut Outcome) {
        let partition = get(&replica.live.partitions, replica.key).ok();
        let Some(led) = partition.filter(|it| it.leader == Some(replica.broker)) else {
            return;
        };
        for &broker in led.isr.iter().filter(|id| !self.brokers.contains(id)) {
            let follower = Replica {
                broker,
                listing: None,
                ..*replica
            };
            match self.recorded(&follower).map(|before| follower.lost_start(before)) {
                Some(Ok(Some(loss))) => outcome.found.push((replica.key.clone(), loss)),
                Some(Err(error)) => outcome.add_gap(&follower, "checked", &error),
                _ => {}
            }
        }
    }

    pub(super) fn compare(&self, live: &LiveCluster) -> Outcome {
        let mut outcome = Outcome::default();
        for replica in self.replicas(live) {
            let Some(before) = self.recorded(&replica) else {
                continue;
            };
            let Replica { broker, key, .. } = replica;
            let spreading = replica.spreading_loss(before);
            if let Some(loss) = &spreading {
                let losses = outcome.spreading.entry(broker).or_default();
                losses.push(loss.finding(name(key), false));
            }
            let loss = replica.loss(before);
            if before.was_leader && loss == Ok(None) {
                outcome.leaderships.insert(key.clone(), broker);
            }
            match loss {
                Ok(Some(loss)) if spreading.is_some() && loss.rule != Rule::RecordsLost => {}
                Err(error) => outcome.add_gap(&replica, "checked", &error),
                Ok(Some(loss)) => outcome.found.push((key.clone(), loss)),
                Ok(None) if replica.is_copied(before) => {
                    let problem =
                        format!("broker {broker} has new files for records that it had before its stop");
                    outcome.found.push((key.clone(), Rule::Copied.with(problem)));
                }
                Ok(None) => {
                    let start = replica.forgotten_start(before);
                    outcome
                        .forgotten
                        .extend(start.map(|start| (key.clone(), (broker, start))));
                }
            }
        }
        outcome
    }

    fn replicas<'a>(&'a self, live: &'a LiveCluster) -> impl Iterator<Item = Replica<'a>> {
        let now = wall();
        self.brokers.iter().flat_map(move |&broker| {
            let listing = self.listing.brokers.get(&broker);
            live.hosted_by(broker).map(move |key| Replica {
                broker,
                key,
                live,
                listing,
                now,
            })
        })
    }

    /// Returns the record of a replica; `None` if it was created or assigned to its broker since.
    fn recorded(&self, replica: &Replica<'_>) -> Option<&ReplicaRecord> {
        let before = self.records.get(&replica.broker)?.get(&name(replica.key));
        before.filter(|before| !replica.is_recreated(before))
    }

    fn recorded_epoch(&self, key: &TopicPartition) -> LeaderEpoch {
        let name = name(key);
        let records = self
            .brokers
            .iter()
            .filter_map(|id| self.records.get(id)?.get(&name));
        records.map(|it| it.leader_epoch).max().unwrap_or(LeaderEpoch(-1))
    }
}

impl Outcome {
    fn add_gap(&mut self, replica: &Replica<'_>, verb: &str, error: &FetchError) {
        let Replica {
            broker, key, live, ..
        } = *replica;
        let consequence = format!("the replicas of broker {broker} were not {verb}");
        // Waiting would delay the start of the broker that can lead the partition.
        let is_offline = get(&live.partitions, key)
            .is_ok_and(|it| it.leader.is_none() && !it.isr.iter().any(|id| live.brokers.contains(id)))
            && live.brokers.contains(&broker);
        let gap = if is_offline {
            Rule::NotChecked.with(format!("{consequence}: there is no leader"))
        } else {
            Observation::unreadable(&consequence, error)
        };
        self.found.push((key.clone(), gap));
    }
}
