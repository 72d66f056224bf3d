//! Whether this node holds ZooKeeper controller leadership, with the data that exists only then or only
//! otherwise.
//!
//! ```text
//!  Unclaimed ── claim ─▶ Claimed ── release, or a failed write ─▶ Unclaimed { was_claimed }
//! ```

use std::time::Duration;

use super::initial_copy::{Quiescence, ShadowCopies};
use crate::zk::{ControllerSession, Ensemble, LeadershipClaim};

/// This node's role in ZooKeeper.
pub(super) enum Phase<E: Ensemble> {
    /// This node must not write metadata to ZooKeeper.
    Unclaimed {
        /// True if leadership was claimed earlier in this epoch. It is then reclaimed if a broker takes it.
        was_claimed: bool,
        shadow: ShadowCopies,
    },
    /// This node is the ZooKeeper controller.
    Claimed(Claimed<E>),
}

/// A claim of ZooKeeper controller leadership, and the session that writes under it.
pub(super) struct Claimed<E: Ensemble> {
    pub(super) session: ControllerSession<E>,
    pub(super) claim: LeadershipClaim,
    /// When the claim started, on the monotonic clock.
    pub(super) started: Duration,
    /// Set while the initial copy waits for ZooKeeper to become quiescent.
    pub(super) quiescence: Option<Quiescence>,
}

impl<E: Ensemble> Phase<E> {
    pub(super) fn unclaimed(was_claimed: bool) -> Phase<E> {
        let shadow = ShadowCopies::default();
        Phase::Unclaimed { was_claimed, shadow }
    }

    /// Returns true if leadership is claimed, or was claimed earlier in this epoch.
    pub(super) fn has_ever_claimed(&self) -> bool {
        !matches!(
            self,
            Phase::Unclaimed {
                was_claimed: false,
                ..
            }
        )
    }

    /// Leaves the claimed phase and returns its session. The claim stays in ZooKeeper.
    pub(super) fn take_session(&mut self) -> Option<ControllerSession<E>> {
        match std::mem::replace(self, Phase::unclaimed(true)) {
            Phase::Claimed(claimed) => Some(claimed.session),
            unclaimed => {
                *self = unclaimed;
                None
            }
        }
    }
}
