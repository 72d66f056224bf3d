//! Reads the same batches from a replica and from one of its peers, as a consumer would.
//!
//! ```text
//! offsets, segments ─probes─▶ Probe ─read─▶ a View from the replica, and one from its peer ─judge─▶ Observation
//! ```
//!
//! Kafka validates no file after a clean shutdown, and never compares replicas. The same few reads reveal a missing
//! segment, a torn batch, an invalid time index, and a lost producer snapshot or transaction index.

mod judge;
mod probes;
mod read;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_protocol::text::{grouped, short_list};
use kraft_bridge_protocol::{NodeId, Offset};

use self::probes::{Probe, in_rounds, probes};
use super::baseline::TopicPartition;
use super::compare::{Observation, Rule, restart_findings};
use super::fetch::locate;
use super::live::{LiveCluster, get};
use super::replicas::name;
use super::{DataChecker, Listing, RETRY_INTERVAL};

/// The time for the probes before the first stop.
pub(super) const CLUSTER_BUDGET: Duration = Duration::from_secs(10);
/// The time by which the probes delay a restart, after which the last round is completed.
pub(super) const RESTART_BUDGET: Duration = Duration::from_secs(1);
/// The number of probes that are read however long they take.
const PROBES_MIN: usize = 250;

/// The offset at which each replica has last differed, by broker and partition name. A later check could not find it
/// again once the log has grown.
pub(crate) type Suspects = BTreeMap<NodeId, BTreeMap<String, Offset>>;

/// The replicas to compare.
pub(super) struct Subjects<'a> {
    pub(super) brokers: &'a [NodeId],
    /// Their current segments.
    pub(super) listing: &'a Listing,
    /// Returns the end of a replica's committed records before its stop; `None` if it has not stopped.
    pub(super) end_before: &'a dyn Fn(NodeId, &TopicPartition) -> Option<Offset>,
    pub(super) suspects: &'a Suspects,
    pub(super) budget: Duration,
}

/// The differences between replicas and their peers.
#[derive(Default)]
pub struct Differences {
    /// The damage that consumers would see, because Kafka elects these brokers although a peer is intact.
    pub(super) exposed: BTreeMap<NodeId, Vec<Finding>>,
    /// All other differences, and the gaps.
    pub(super) findings: Vec<Finding>,
    pub(super) suspects: Suspects,
}

impl DataChecker {
    /// Compares the replicas in `live` that are among the `subjects` with their peers. A difference must appear twice,
    /// because retention, compaction and elections continue between two requests.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds.
    pub(super) fn compare_peers(
        &mut self,
        live: &LiveCluster,
        subjects: &Subjects<'_>,
    ) -> anyhow::Result<Differences> {
        let all = probes(live, subjects);
        let (mut found, read) = self.probe(&all, subjects.budget)?;
        if found
            .iter()
            .any(|(_, observation)| observation.rule != Rule::Unauthorized)
        {
            pause(RETRY_INTERVAL);
            // One probe suffices for a replica, and a broker that fails would otherwise take all of them again.
            found.sort_by_key(|(probe, observation)| (probe.key, probe.broker, observation.rule));
            found.dedup_by_key(|(probe, _)| (probe.key, probe.broker));
            let doubtful = Vec::from_iter(found.iter().map(|(probe, _)| *probe));
            (found, _) = self.probe(&doubtful, Duration::MAX)?;
        }
        let mut differences = Differences::new(live, found);
        if read < all.len() {
            let (read, total) = (grouped(read as u64), grouped(all.len() as u64));
            let problem =
                format!("{read} of {total} batches were read, beginning with those that are most at risk");
            let path = format!("replicas on {}", short_list(subjects.brokers));
            differences.findings.push(Code::ReplicasSampled.at(path, problem));
        }
        Ok(differences)
    }

    /// Runs `probes` in their order until the `budget` is spent. Returns the observations, and the number of probes.
    fn probe<'a>(
        &mut self,
        probes: &[Probe<'a>],
        budget: Duration,
    ) -> anyhow::Result<(Vec<(Probe<'a>, Observation)>, usize)> {
        let (clock, mut found, mut read) = (Clock::start(), Vec::new(), 0);
        let (mut fetcher, current) = locate(&mut self.client, &self.bootstrap)?;
        for round in in_rounds(probes) {
            if read >= PROBES_MIN && clock.elapsed() >= budget {
                break;
            }
            read += round.len();
            found.extend(fetcher.read_round(&current, &round));
        }
        Ok((found, read))
    }
}

impl Differences {
    fn new(live: &LiveCluster, found: Vec<(Probe<'_>, Observation)>) -> Differences {
        let damaged = found.iter().filter(|(_, observation)| observation.is_problem());
        let damaged = BTreeSet::from_iter(damaged.map(|(probe, _)| (probe.key, probe.broker)));
        let (mut differences, mut others) = (Differences::default(), BTreeSet::new());
        for (
            Probe {
                key, broker, offset, ..
            },
            mut observation,
        ) in found
        {
            if let Some(partition) = get(&live.partitions, key)
                .ok()
                .filter(|_| observation.is_problem())
            {
                differences
                    .suspects
                    .entry(broker)
                    .or_default()
                    .insert(name(key), offset);
                if partition.isr.iter().all(|&id| damaged.contains(&(key, id))) {
                    observation.rule = Rule::NoIntactPeer;
                }
                if observation.rule != Rule::NoIntactPeer && partition.may_lead(broker) {
                    differences.expose(broker, key, &observation);
                    continue;
                }
            }
            others.insert((key.clone(), observation));
        }
        differences.findings = restart_findings(others);
        differences
    }

    /// Adds damage to [`Differences::exposed`].
    pub(super) fn expose(&mut self, broker: NodeId, key: &TopicPartition, damage: &Observation) {
        self.exposed
            .entry(broker)
            .or_default()
            .push(damage.finding(name(key), false));
    }

    /// Returns true if the replica of `key` on `broker` differs.
    pub(super) fn includes(&self, broker: NodeId, key: &TopicPartition) -> bool {
        self.suspects
            .get(&broker)
            .is_some_and(|replicas| replicas.contains_key(&name(key)))
    }
}
