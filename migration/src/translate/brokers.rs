//! Placeholder registrations for in-sync brokers, written only with eligible leader replicas.
//!
//! A broker that comes from ZooKeeper mode reports a previous epoch of −1. A 4.x controller treats its
//! shutdown as clean, and keeps it eligible, only if the log has a registration with that epoch.
//!
//! Other brokers get no placeholder. Controllers place new replicas on any registered broker, even one that
//! never returns, and prefer it if the other brokers have racks.

use std::collections::BTreeSet;

use kraft_bridge_metadata::records::{MetadataRecord, RegisterBrokerRecord};
use kraft_bridge_protocol::BrokerEpoch;

use super::{Translation, ids};
use crate::legacy::collect_brokers;

/// Epoch of a broker that has never registered.
const NO_BROKER_EPOCH: BrokerEpoch = BrokerEpoch(-1);

pub(super) fn records<'a>(translation: &'a Translation<'_>) -> impl Iterator<Item = MetadataRecord> + 'a {
    let brokers = if translation.target.eligible_leader_replicas() {
        let topics = translation.topics().map(|(_, topic)| topic);
        collect_brokers(topics, |partition| partition.in_sync().collect())
    } else {
        BTreeSet::new()
    };
    brokers.into_iter().map(|broker| {
        RegisterBrokerRecord {
            broker_id: broker,
            incarnation_id: ids::incarnation_id(translation.cluster_id, broker),
            broker_epoch: NO_BROKER_EPOCH,
            fenced: true,
            ..Default::default()
        }
        .into()
    })
}
