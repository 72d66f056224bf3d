//! Rack-aware replica placement for new partitions. Spreads leaders and followers evenly.
//!
//! ```text
//!  racks     a: 1 4     b: 2     c: 3 5         partition 0   1 2 3
//!            one broker per rack in turn; the   partition 1   2 5 4
//!            first rack rotates per partition   partition 2   3 1 2
//! ```
//!
//! A fenced broker gets a replica only if its rack has no active broker left, and is never the leader. A
//! broker that is shutting down, or whose directories are all cordoned, gets none.
//!
//! Source: the goals of Kafka's striped placement (KIP-36). The exact assignment is up to the controller.

use std::collections::BTreeMap;

use kraft_bridge_metadata::image::BrokerRegistration;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{NodeId, NodeIds};

use crate::decision::ApiError;

/// Assigns replicas round-robin, from a random starting point.
pub(crate) struct ReplicaPlacer {
    racks: Vec<Rack>,
    /// Indexes of the racks that have an active broker.
    leader_racks: Vec<usize>,
    /// Partition counter, which starts at a random value.
    turn: usize,
}

/// The brokers of a rack. Active brokers are assigned first.
#[derive(Default)]
struct Rack {
    active: Vec<NodeId>,
    fenced: Vec<NodeId>,
}

impl ReplicaPlacer {
    /// Creates a placer for these brokers.
    pub(crate) fn new<'a>(
        brokers: impl Iterator<Item = &'a BrokerRegistration>,
        random: &mut fastrand::Rng,
    ) -> ReplicaPlacer {
        let mut racks: BTreeMap<Option<&str>, Rack> = BTreeMap::new();
        for broker in brokers.filter(|broker| accepts_replicas(broker)) {
            let rack = racks.entry(broker.rack.as_deref()).or_default();
            let list = if broker.fenced {
                &mut rack.fenced
            } else {
                &mut rack.active
            };
            list.push(broker.broker_id);
        }
        let mut racks: Vec<Rack> = racks.into_values().collect();
        random.shuffle(&mut racks);
        for rack in &mut racks {
            random.shuffle(&mut rack.active);
            random.shuffle(&mut rack.fenced);
        }
        let leader_racks = (0..racks.len()).filter(|index| !racks[*index].active.is_empty());
        ReplicaPlacer {
            leader_racks: leader_racks.collect(),
            racks,
            turn: random.usize(..1 << 20),
        }
    }

    /// Checks that the replication factor can be satisfied, and returns it.
    pub(crate) fn check(&self, replication_factor: i16, version: MetadataVersion) -> Result<usize, ApiError> {
        let (or_all_cordoned, or_some_cordoned) = if version >= MetadataVersion::CORDONED_DIRECTORIES {
            (
                ", or have all their log directories cordoned",
                " or some brokers have all their log directories cordoned",
            )
        } else {
            ("", "")
        };
        let reject = |reason: String| Err(ApiError::new(ErrorCode::InvalidReplicationFactor, reason));
        let brokers: usize = self.racks.iter().map(Rack::len).sum();
        match usize::try_from(replication_factor) {
            Err(_) | Ok(0) => reject(format!(
                "Invalid replication factor {replication_factor}: the replication factor must be positive."
            )),
            Ok(_) if self.leader_racks.is_empty() => {
                reject(format!("All brokers are currently fenced{or_all_cordoned}."))
            }
            Ok(replicas) if replicas > brokers => reject(format!(
                "The target replication factor of {replicas} cannot be reached because only {brokers} \
                 broker(s) are registered{or_some_cordoned}."
            )),
            Ok(replicas) => Ok(replicas),
        }
    }

    /// Returns the next partition's replicas, preferred leader first. `replicas` must have passed
    /// [`ReplicaPlacer::check`].
    pub(crate) fn next(&mut self, replicas: usize) -> NodeIds {
        let turn = self.turn;
        self.turn += 1;
        let (leader_racks, racks) = (&self.leader_racks, self.racks.len());
        // Leaders rotate among the racks. Each round uses the next broker of each rack.
        let (round, first) = (turn / leader_racks.len(), leader_racks[turn % leader_racks.len()]);
        // Take one broker from each rack, then a second from each rack that has one, and so on.
        let picks = (0..).flat_map(|picks| (first..first + racks).map(move |index| (index % racks, picks)));
        let picks = picks.filter_map(|(index, picks)| self.racks[index].nth(round, picks));
        let mut chosen: NodeIds = picks.take(replicas).collect();
        // Rotate the followers in each round so that they are spread evenly too.
        chosen[1..].rotate_left(round % (replicas - 1).max(1));
        chosen
    }
}

impl Rack {
    fn len(&self) -> usize {
        self.active.len() + self.fenced.len()
    }

    /// Returns the rack's `n`th broker in the given round.
    fn nth(&self, round: usize, n: usize) -> Option<NodeId> {
        let rotated = |list: &[NodeId], n: usize| list[(round + n) % list.len()];
        if n < self.active.len() {
            return Some(rotated(&self.active, n));
        }
        let n = n - self.active.len();
        (n < self.fenced.len()).then(|| rotated(&self.fenced, n))
    }
}

fn accepts_replicas(broker: &BrokerRegistration) -> bool {
    // A stopped broker may return, but one that is shutting down gets no new replicas.
    let is_stopping = broker.in_controlled_shutdown && !broker.fenced;
    !is_stopping && !broker.is_cordoned()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    /// Builds brokers with ids from 0, from `(rack, is_fenced)` pairs.
    fn brokers(racks: &[(u8, bool)]) -> Vec<BrokerRegistration> {
        let brokers = racks.iter().zip(0..);
        let brokers = brokers.map(|((rack, fenced), id)| BrokerRegistration {
            broker_id: NodeId(id),
            rack: Some(format!("rack{rack}")),
            fenced: *fenced,
            ..Default::default()
        });
        brokers.collect()
    }

    fn spread(counts: impl Iterator<Item = usize> + Clone) -> usize {
        counts.clone().max().unwrap_or(0) - counts.min().unwrap_or(0)
    }

    #[test]
    fn leaders_and_followers_are_balanced_over_equal_racks() {
        for (racks, per_rack) in [(1, 6), (2, 3), (3, 2), (6, 1)] {
            let racks: Vec<(u8, bool)> = (0..racks * per_rack)
                .map(|index| (index % racks, false))
                .collect();
            let brokers = brokers(&racks);
            let mut placement = ReplicaPlacer::new(brokers.iter(), &mut fastrand::Rng::with_seed(7));
            let placed: Vec<NodeIds> = (0..600).map(|_| placement.next(3)).collect();
            let leader_count = |id: NodeId| placed.iter().filter(|list| list[0] == id).count();
            let replica_count = |id: NodeId| placed.iter().filter(|list| list.contains(&id)).count();
            let ids = brokers.iter().map(|broker| broker.broker_id);
            assert!(spread(ids.clone().map(leader_count)) <= 1, "{racks:?}");
            assert!(spread(ids.map(replica_count)) <= 60, "{racks:?}");
        }
    }

    proptest! {
        #[test]
        fn replicas_are_distinct_span_racks_and_have_an_active_leader(
            racks in prop::collection::vec((0u8..4, any::<bool>()), 1..9),
            replicas in 1i16..6,
            seed: u64,
        ) {
            let brokers = brokers(&racks);
            let mut placement = ReplicaPlacer::new(brokers.iter(), &mut fastrand::Rng::with_seed(seed));
            let rack_count = racks.iter().map(|(rack, _)| rack).collect::<BTreeSet<_>>().len();
            match placement.check(replicas, MetadataVersion::INITIAL) {
                Err(_) => prop_assert!(
                    racks.iter().all(|(_, fenced)| *fenced) || racks.len() < usize::try_from(replicas).unwrap()
                ),
                Ok(replicas) => for _ in 0..20 {
                    let chosen = placement.next(replicas);
                    let broker = |id: &NodeId| &brokers[usize::try_from(id.0).unwrap()];
                    let distinct: BTreeSet<_> = chosen.iter().collect();
                    let chosen_racks: BTreeSet<_> = chosen.iter().map(|id| &broker(id).rack).collect();
                    prop_assert_eq!(distinct.len(), replicas);
                    prop_assert_eq!(chosen_racks.len(), replicas.min(rack_count));
                    prop_assert!(!broker(&chosen[0]).fenced);
                },
            }
        }
    }
}
