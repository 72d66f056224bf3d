//! Plans the writes that bring ZooKeeper in sync with KRaft.
//!
//! ```text
//! LegacyCluster (observed) ─┐        ┌─ Stale: the differences ────┐
//!                           ├─ diff ─┤                             ├─ plan ─▶ transactions ─▶ guarded multis
//! Projection    (wanted)   ─┘        └─ SeenZnodes: what exists ───┘
//! ```
//!
//! A plan is computed from ZooKeeper's observed state, never from its expected state, so it can be recomputed
//! at any time: after a crash, a write with an unknown outcome, or a write by another client. Equal entities
//! are not written. Files are named after the same entities as in [`crate::legacy`].
//!
//! Source: KIP-866 for the mapping between records and znodes.

mod acls;
mod configs;
mod notifications;
mod producer_ids;
mod seen;
mod stale;
mod tokens;
mod topics;
mod tree;
mod unmigrated;
mod users;
mod written;

mod cleanup;
mod deletion_guard;
mod direct_writes;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

pub use cleanup::ZnodeInventory;
pub use deletion_guard::{DeletionGuard, Deletions, TooManyDeletionsError};
pub(crate) use direct_writes::Overwritten;
use kraft_bridge_protocol::Timestamp;
pub use seen::SeenZnodes;
use stale::Stale;

use crate::diff::Scope;
use crate::legacy::LegacyCluster;
use crate::legacy::password_encoder::PasswordEncoder;
use crate::translate::project::Projection;
use crate::znode::{ZkTransaction, ZnodeOp};

/// Maximum number of operations per transaction, so that it fits in one request with its guards.
pub const TXN_OPERATIONS_MAX: usize = 1_000;

/// The inputs of a plan other than the ZooKeeper and KRaft metadata.
#[derive(Clone, Debug, Default)]
pub struct PlanOptions {
    /// The ZooKeeper controller epoch: the value of `/controller_epoch` since the claim.
    ///
    /// Partition states contain it. A raft epoch may be higher, and would make a ZooKeeper-mode controller
    /// fail leader elections after a rollback.
    pub controller_epoch: i32,
    /// Encrypts passwords as brokers expect. If `None`, existing passwords are kept and no new ones are
    /// written: ZooKeeper-mode brokers ignore cleartext passwords, and anyone could read them.
    pub password_encoder: Option<PasswordEncoder>,
    /// Random bytes for encrypting this plan's passwords.
    pub entropy: [u8; 32],
    /// Maximum number of times one plan writes a partition state to raise its znode version to the partition
    /// epoch.
    ///
    /// The version counts writes and the epoch counts changes, and one write may contain several changes.
    /// Brokers that know an epoch above the znode version ignore a ZooKeeper-mode controller until they
    /// restart. A few writes are enough while changes arrive one at a time; before a rollback there must be
    /// no limit.
    pub epoch_writes_max: u32,
    /// True if brokers may have received topics that are not in ZooKeeper yet. They then created the logs
    /// without the topic configs, and need a config change notification.
    pub brokers_may_be_ahead: bool,
    /// True to write tokens for brokers before Kafka 3.3.
    pub omits_token_requesters: bool,
    /// True to create topics for brokers before Kafka 2.8.
    pub omits_topic_ids: bool,
    /// The current time, used to expire notifications.
    pub now: Timestamp,
    /// The znodes read back after ZooKeeper rejected a transaction of the previous plan.
    pub seen: SeenZnodes,
}

/// Returns the writes that make ZooKeeper equal to KRaft within `scopes`.
///
/// Passwords in `observed` must be decrypted. Apply the transactions in order, each atomically. If one is
/// rejected, discard the rest and continue as described at [`SeenZnodes`].
pub fn plan(
    observed: &LegacyCluster,
    wanted: &Projection<'_>,
    scopes: &BTreeSet<Scope>,
    options: &PlanOptions,
) -> Vec<ZkTransaction> {
    let stale = Stale::find(observed, wanted, scopes, options.epoch_writes_max > 0);
    let mut planner = Planner {
        observed,
        wanted,
        options,
        seen: options.seen.clone(),
    };
    planner.assume_parents();
    let mut txns = Vec::new();
    for (name, topic) in &stale.topics {
        txns.extend(planner.topic(name, topic));
    }
    let brokers = stale.brokers.iter();
    txns.extend(brokers.map(|broker| planner.broker_configs(*broker)));
    txns.extend(planner.clients(&stale.clients));
    if stale.producer_ids {
        txns.push(planner.producer_ids());
    }
    txns.extend(stale.acls.iter().map(|pattern| planner.acls(pattern)));
    txns.extend(stale.tokens.iter().map(|id| planner.token(id)));
    if stale.reassignments {
        // Its result is in the log. After a rollback it would run again and undo later reassignments.
        txns.push(vec![ZnodeOp::delete("/admin/reassign_partitions")]);
    }
    txns.extend(planner.expired_notifications());
    txns.retain(|txn| !txn.is_empty());
    txns
}

/// Returns the scopes within `scopes` in which [`plan`] would write anything.
pub fn differing(
    observed: &LegacyCluster,
    wanted: &Projection<'_>,
    scopes: &BTreeSet<Scope>,
) -> BTreeSet<Scope> {
    Stale::find(observed, wanted, scopes, true).scopes()
}

/// The state of a plan under construction.
struct Planner<'a> {
    observed: &'a LegacyCluster,
    wanted: &'a Projection<'a>,
    options: &'a PlanOptions,
    /// The znodes that exist after the transactions planned so far, where the model does not show it.
    seen: SeenZnodes,
}
