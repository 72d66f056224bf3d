//! The listings of the brokers' segments that `apply` has stored, and their comparison.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_log_dir::listing::{BrokerListing, Changes, ReplicaListing};
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::compare::{Observation, Rule};

/// The segments of all brokers at one point of a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Listing {
    /// The time, RFC 3339.
    pub time: String,
    /// The segments of each broker that was listed.
    pub brokers: BTreeMap<NodeId, BrokerListing>,
}

/// The listings of a migration or a revert. One that was not taken, or was lost, has no brokers.
#[derive(Clone, Debug, Default)]
pub struct Listings {
    /// The listing from before the first broker stopped.
    pub running: Listing,
    /// The listing from the outage, if there was one.
    pub stopped: Listing,
    /// The listing that is compared with the others.
    pub latest: Listing,
}

impl Listing {
    pub(super) fn get(&self, broker: NodeId, partition: &str) -> Option<&ReplicaListing> {
        self.brokers.get(&broker)?.get(partition)
    }
}

impl Listings {
    /// Returns the last recording of a replica.
    pub(super) fn recorded(&self, broker: NodeId, name: &str) -> Option<&ReplicaListing> {
        self.stopped.get(broker, name).or(self.running.get(broker, name))
    }

    /// Returns the damage of brokers that have not run since [`Listings::stopped`].
    pub fn check_stopped(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (&broker, replicas) in &self.latest.brokers {
            for name in replicas.keys() {
                let damage = self.damage(broker, name, [Changes::Nothing, Changes::ANY]);
                findings.extend(damage.map(|damage| {
                    damage.finding(name.clone(), false).with_fix(
                        "restore the file, or replace the replica's directory with a copy from another broker \
                         that was in sync, then run the command again. If the copy has other segments, or none \
                         is intact, accept this finding",
                    )
                }));
            }
        }
        findings
    }

    /// Adds the damage of a running broker's replica to `found`, and returns whether it was compared.
    pub(super) fn check(
        &self,
        broker: NodeId,
        name: &str,
        changes: Changes,
        found: &mut Vec<Observation>,
    ) -> bool {
        let is_recorded = self.recorded(broker, name).is_some();
        let is_listed = self.latest.get(broker, name).is_some();
        if is_recorded && !is_listed && !self.latest.brokers.is_empty() {
            found.push(Rule::NotChecked.with(format!("the segments on broker {broker} could not be listed")));
        }
        found.extend(self.damage(broker, name, [changes; 2]));
        is_recorded && is_listed
    }

    /// Describes a replica's damage, given the changes since the stopped and since the running listing.
    fn damage(&self, broker: NodeId, name: &str, changes: [Changes; 2]) -> Option<Observation> {
        let latest = self.latest.get(broker, name)?;
        let mut recorded = [&self.stopped, &self.running].into_iter().zip(changes);
        let damage =
            recorded.find_map(|(listing, changes)| listing.get(broker, name)?.damage(latest, changes))?;
        Some(Rule::SegmentLost.on_replica(broker, name, &damage))
    }
}
