//! The transactions in a broker's logs, which determine whether it can restart safely.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::{Offset, ProducerId};
use serde::{Deserialize, Serialize};

/// The topic in which the transaction coordinators store their state.
pub const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// The content of one broker's log directories.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerLogs {
    /// True if the broker was running.
    pub is_running: bool,
    /// Every replica, by `topic-partition`.
    pub replicas: BTreeMap<String, ReplicaLog>,
}

/// The transactions in one replica.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaLog {
    /// The state of each transactional id; empty except in [`TRANSACTIONS_TOPIC`].
    pub transactions: BTreeMap<String, Transaction>,
    /// The first offset of each transaction without a marker; empty if the producers were not read.
    pub open: BTreeMap<ProducerId, Offset>,
}

/// The state of a transactional id according to its coordinator.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Transaction {
    /// Its current producer id.
    pub producer_id: ProducerId,
    /// The partitions of its ongoing or prepared transaction; empty if it has none.
    pub pending: BTreeSet<String>,
    /// The partitions of all of its transactions that are still in the coordinator's log.
    pub used: BTreeSet<String>,
    /// True if its producer was observed to run transactions.
    pub is_active: bool,
}
