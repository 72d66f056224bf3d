//! The differences between a broker's replicas before its stop and after its start.

pub(super) mod record;

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_log_dir::coordinator::GROUP_TOPICS;
use kraft_bridge_log_dir::listing::ReplicaListing;
use kraft_bridge_plan::sequencer::Restoration;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, Offset, Timestamp};

use self::record::{BrokerRecord, Replica, ReplicaRecord};
use super::Listing;
use super::baseline::TopicPartition;
use super::compare::{Observation, Rule, restart_findings};
use super::live::{FetchError, Fetched, LiveCluster, get};
use super::peers::Differences;
use super::purged::is_purged;
use super::replicas::{is_repartition_topic, name};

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
#[derive(Default)]
pub struct ReplicaChanges {
    /// The losses that the other replicas would adopt while these brokers run.
    pub spreading: BTreeMap<NodeId, Vec<Finding>>,
    /// All other differences.
    pub findings: Vec<Finding>,
    /// The log start offsets and the leaderships that these brokers had before their stops, in the partitions of which
    /// they have lost nothing.
    pub restoration: Restoration,
    /// The differences between the other replicas and their peers.
    pub differences: Differences,
}

/// The result of one attempt.
#[derive(Default)]
pub(crate) struct Outcome {
    pub(super) found: Vec<(TopicPartition, Observation)>,
    pub(super) records: BTreeMap<NodeId, BrokerRecord>,
    pub(super) spreading: BTreeMap<NodeId, Vec<Finding>>,
    /// The lost files of replicas that Kafka elects although a peer is intact.
    exposed: Vec<(TopicPartition, NodeId, Observation)>,
    restoration: Restoration,
}

impl Restart<'_> {
    pub(crate) fn record(&self, live: &LiveCluster, purged: &BTreeSet<String>, now: Timestamp) -> Outcome {
        let mut outcome = Outcome::default();
        outcome
            .records
            .extend(self.brokers.iter().map(|&id| (id, BrokerRecord::new())));
        for replica in self.replicas(live, now) {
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
            self.check_successors(&replica, purged, &mut outcome);
        }
        outcome
    }

    /// Adds the losses of the followers that can take over from `replica`, if it is a leader.
    fn check_successors(&self, replica: &Replica<'_>, purged: &BTreeSet<String>, outcome: &mut Outcome) {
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
            let Replica { key, live, now, .. } = follower;
            let loss = match self.recorded(&follower) {
                Some(before) => follower.lost_start(before),
                None => live.unexplained_start(broker, key, |_| is_purged(&key.0, purged), now),
            };
            match loss {
                Ok(loss) => outcome.found.extend(loss.map(|loss| (key.clone(), loss))),
                Err(error) => outcome.add_gap(&follower, "checked", &error),
            }
        }
    }

    /// Finds the in-sync followers that have lost their oldest segments. No record is needed.
    pub(super) fn compare_starts(&self, live: &LiveCluster, now: Timestamp) -> Outcome {
        let mut outcome = Outcome::default();
        for Replica { broker, key, .. } in self.replicas(live, now) {
            let first = self
                .listing
                .get(broker, &name(key))
                .and_then(ReplicaListing::first_offset);
            // Unlike DeleteRecords, a loss ends where a segment does.
            let is_purged_to =
                |start| is_repartition_topic(&key.0) || first.is_some_and(|first| first < start);
            // The recording of the offsets reports the replicas that cannot be read.
            if get(&live.partitions, key).is_ok_and(|partition| partition.isr.contains(&broker))
                && let Ok(Some(loss)) = live.unexplained_start(broker, key, is_purged_to, now)
            {
                outcome.found.push((key.clone(), loss));
            }
        }
        outcome
    }

    pub(crate) fn compare(&self, live: &LiveCluster, now: Timestamp) -> Outcome {
        let mut outcome = Outcome::default();
        outcome.restoration.brokers = self.brokers.to_vec();
        for replica in self.replicas(live, now) {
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
            let awaits_election =
                get(&live.partitions, key).is_ok_and(|partition| partition.awaits_election(broker));
            if before.was_leader && awaits_election && loss == Ok(None) {
                let leaders = outcome.restoration.leaders.entry(key.0.clone()).or_default();
                leaders.push((key.1, broker));
            }
            match loss {
                Ok(Some(loss)) if spreading.is_some() && loss.rule != Rule::RecordsLost => {}
                Err(error) => outcome.add_gap(&replica, "checked", &error),
                Ok(Some(loss)) if loss.rule == Rule::SegmentLost && self.can_be_copied(&replica) => {
                    let loss = loss.with_rule(Rule::PeerHasRecords);
                    if get(&live.partitions, key).is_ok_and(|partition| partition.may_lead(broker)) {
                        outcome.exposed.push((key.clone(), broker, loss));
                    } else {
                        outcome.found.push((key.clone(), loss));
                    }
                }
                Ok(Some(loss)) => outcome.found.push((key.clone(), loss)),
                // The removal of an earlier revert's leftovers replaces the segments of the groups.
                Ok(None) if replica.is_copied(before) && !GROUP_TOPICS.contains(&key.0.as_str()) => {
                    let problem =
                        format!("broker {broker} has new files for records that it had before its stop");
                    outcome.found.push((key.clone(), Rule::Copied.with(problem)));
                }
                Ok(None) => {
                    if let Some(start) = replica.forgotten_start(before) {
                        let starts = outcome.restoration.log_starts.entry(key.0.clone()).or_default();
                        starts.push((key.1, (broker, start)));
                    }
                }
            }
        }
        outcome
    }

    /// Returns true if a replica is online, and another one is in sync and has not restarted with it.
    fn can_be_copied(&self, replica: &Replica<'_>) -> bool {
        let Replica {
            broker, key, live, ..
        } = *replica;
        let is_intact = |id: &NodeId| !self.brokers.contains(id) && live.brokers.contains(id);
        live.replica(broker, key).is_ok()
            && get(&live.partitions, key).is_ok_and(|partition| partition.isr.iter().any(is_intact))
    }

    fn replicas<'a>(&'a self, live: &'a LiveCluster, now: Timestamp) -> impl Iterator<Item = Replica<'a>> {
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

    /// Returns the end of a replica's committed records before its stop; `None` if it was not recorded.
    pub(super) fn recorded_end(&self, broker: NodeId, key: &TopicPartition) -> Option<Offset> {
        Some(self.records.get(&broker)?.get(&name(key))?.end)
    }

    pub(super) fn recorded_epoch(&self, key: &TopicPartition) -> LeaderEpoch {
        let name = name(key);
        let records = self
            .brokers
            .iter()
            .filter_map(|id| self.records.get(id)?.get(&name));
        records.map(|it| it.leader_epoch).max().unwrap_or(LeaderEpoch(-1))
    }
}

impl ReplicaChanges {
    /// Adds the result of the comparison with the peers. A replica that differs gets no leadership back.
    pub(super) fn add(&mut self, mut differences: Differences) {
        self.restoration.leaders.retain(|topic, leaders| {
            leaders.retain(|&(index, broker)| !differences.includes(broker, &(topic.clone(), index)));
            !leaders.is_empty()
        });
        for (broker, mut losses) in mem::take(&mut self.differences.exposed) {
            differences.exposed.entry(broker).or_default().append(&mut losses);
        }
        self.differences = differences;
    }
}

impl Outcome {
    pub(crate) fn into_recording(self) -> (BTreeMap<NodeId, BrokerRecord>, Vec<Finding>) {
        (self.records, restart_findings(self.found))
    }

    /// Returns true if nothing has to be reported.
    pub(super) fn is_clean(&self) -> bool {
        self.found.is_empty() && self.spreading.is_empty() && self.exposed.is_empty()
    }

    /// Returns the partitions with a loss.
    pub(super) fn damaged(&self) -> impl Iterator<Item = &TopicPartition> {
        let problems = self.found.iter().filter(|(_, found)| found.is_problem());
        problems
            .map(|(key, _)| key)
            .chain(self.exposed.iter().map(|(key, ..)| key))
    }

    pub(crate) fn into_changes(self) -> ReplicaChanges {
        let mut differences = Differences::default();
        for (key, broker, loss) in self.exposed {
            differences.expose(broker, &key, &loss);
        }
        ReplicaChanges {
            spreading: self.spreading,
            findings: restart_findings(self.found),
            restoration: self.restoration,
            differences,
        }
    }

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

/// Reports the `results` of the requests that were to restore the log start offsets which these brokers had lost.
pub(crate) fn restoration_findings(
    starts: &BTreeMap<TopicPartition, (NodeId, Offset)>,
    results: &BTreeMap<TopicPartition, Fetched<()>>,
) -> Vec<Finding> {
    restart_findings(starts.iter().map(|(key, (broker, start))| {
        let problem = format!("broker {broker} has lost the log start offset");
        let observation = match get(results, key) {
            Ok(()) => Rule::LogStartRestored.with(problem),
            Err(error) => {
                Rule::LogStartLower.with(format!("{problem} {start}, and DeleteRecords failed: {error}"))
            }
        };
        (key.clone(), observation)
    }))
}
