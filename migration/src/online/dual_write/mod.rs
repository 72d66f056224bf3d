//! What must be written for ZooKeeper to hold what KRaft says.
//!
//! ```text
//! LegacyCluster (observed) ─┐        ┌─ Stale: what differs ─┐
//!                           ├─ diff ─┤                       ├─ plan ─▶ Units, in order ─▶ guarded multis
//! Projection    (wanted)   ─┘        └─ Seen: what is there ─┘
//! ```
//!
//! A plan comes from what is there, never from what should be there, so that it can be made anew at any time: after a
//! crash, after a write whose outcome is unknown, after somebody else has written. What is the same on both sides is
//! not written.
//! Same noun, same file as in [`crate::legacy`].
//!
//! Source: KIP-866 for what corresponds to what.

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
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

pub use cleanup::Inventory;
pub use deletion_guard::{Brake, Deletions, Excess, TooManyDeletions};
use kraft_bridge_protocol::Timestamp;
pub use seen::Seen;
use stale::Stale;

use crate::diff::Scope;
use crate::legacy::LegacyCluster;
use crate::legacy::password_encoder::PasswordEncoder;
use crate::translate::project::Projection;
use crate::znode::{Operation, Unit};

/// A unit has no more operations than these, so that one request holds it, guards included.
pub const UNIT_OPERATIONS_MAX: usize = 1_000;

/// What a plan needs to know besides the two sides.
#[derive(Clone, Debug, Default)]
pub struct PlanOptions {
    /// The controller epoch of ZooKeeper's own count, as `/controller_epoch` has it since our claim.
    ///
    /// Partition states name it. With a raft epoch there, which may be higher, a ZooKeeper-mode controller would refuse
    /// to elect leaders after going back.
    pub controller_epoch: i32,
    /// Encodes passwords as brokers expect them. Without it ZooKeeper keeps those that it has and gets no others:
    /// brokers in ZooKeeper mode ignore a password in clear, and everybody could read it.
    pub password_encoder: Option<PasswordEncoder>,
    /// Random bytes of this plan, for what passwords are encoded with.
    pub entropy: [u8; 32],
    /// How often one plan may write the state of a partition only for its znode's version to catch up with the
    /// partition's epoch.
    ///
    /// A version counts writes, an epoch changes, of which one write may hold several. Brokers that know a higher epoch
    /// than ZooKeeper's version ignore a ZooKeeper-mode controller until they restart. A few writes suffice while
    /// changes come one by one; before going back there must be no limit.
    pub epoch_writes_max: u32,
    /// Whether brokers may have been told of topics that ZooKeeper lacks. They have made their logs without the configs then, and
    /// have to learn of these.
    pub has_told_ahead: bool,
    /// The present, by which notifications expire.
    pub now: Timestamp,
    /// What was read back of the tree after ZooKeeper refused a unit of the last plan.
    pub seen: Seen,
}

/// The writes after which ZooKeeper holds, within these scopes, what KRaft says; nothing for what is equal already.
///
/// `observed` has its passwords opened. The units are to be applied in order, each as a whole; when one is refused, the
/// rest is void and [`Seen`] says how to go on.
pub fn plan(
    observed: &LegacyCluster,
    wanted: &Projection<'_>,
    scopes: &BTreeSet<Scope>,
    options: &PlanOptions,
) -> Vec<Unit> {
    let stale = Stale::find(observed, wanted, scopes, options.epoch_writes_max > 0);
    let mut planner = Planner {
        observed,
        wanted,
        options,
        seen: options.seen.clone(),
    };
    planner.suppose_parents();
    let mut units = Vec::new();
    for (name, topic) in &stale.topics {
        units.extend(planner.topic(name, topic));
    }
    let brokers = stale.brokers.iter();
    units.extend(brokers.map(|broker| planner.broker_configs(*broker)));
    units.extend(planner.clients(&stale.clients));
    if stale.producer_ids {
        units.push(planner.producer_ids());
    }
    units.extend(stale.acls.iter().map(|pattern| planner.acls(pattern)));
    units.extend(stale.tokens.iter().map(|id| planner.token(id)));
    if stale.reassignments {
        // What came of it is in the log. After going back it would be carried out again, and undo what was moved since.
        let path = "/admin/reassign_partitions".to_owned();
        units.push(vec![Operation::Delete { path }]);
    }
    units.extend(planner.expired_notifications());
    units.retain(|unit| !unit.is_empty());
    units
}

/// Where [`plan`] would write anything within these scopes.
pub fn differing(
    observed: &LegacyCluster,
    wanted: &Projection<'_>,
    scopes: &BTreeSet<Scope>,
) -> BTreeSet<Scope> {
    Stale::find(observed, wanted, scopes, true).scopes()
}

/// A plan while it is made.
struct Planner<'a> {
    observed: &'a LegacyCluster,
    wanted: &'a Projection<'a>,
    options: &'a PlanOptions,
    /// The tree as it will be after the units so far, where that is not clear from the model.
    seen: Seen,
}
