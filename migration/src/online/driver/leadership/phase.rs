//! Whether this node holds ZooKeeper controller leadership, with the data that exists only then.
//!
//! ```text
//!  Unclaimed ── claim ─▶ Claimed ── release, or a failed write ─▶ Lapsed ── claim ─▶ Claimed
//! ```

use std::time::Duration;

use super::initial_copy::Quiescence;
use crate::zk::{ControllerSession, Ensemble, LeadershipClaim};

/// This node's role in ZooKeeper.
pub(super) enum Phase<E: Ensemble> {
    /// This node has not claimed leadership in this epoch, and must not write metadata to ZooKeeper.
    Unclaimed,
    /// This node is the ZooKeeper controller.
    Claimed(Claimed<E>),
    /// This node released or lost its claim, and must not write either. It may reclaim it from a broker.
    Lapsed,
}

/// A claim of ZooKeeper controller leadership, and the session that writes under it.
pub(super) struct Claimed<E: Ensemble> {
    pub(super) session: ControllerSession<E>,
    pub(super) claim: LeadershipClaim,
    /// The start time of the claim, on the monotonic clock.
    pub(super) started: Duration,
    /// Set while the initial copy waits for ZooKeeper to become quiescent.
    pub(super) quiescence: Option<Quiescence>,
}

impl<E: Ensemble> Phase<E> {
    /// Leaves the claimed phase and returns its session. The claim stays in ZooKeeper.
    pub(super) fn take_session(&mut self) -> Option<ControllerSession<E>> {
        match std::mem::replace(self, Phase::Lapsed) {
            Phase::Claimed(claimed) => Some(claimed.session),
            unclaimed => {
                *self = unclaimed;
                None
            }
        }
    }
}
