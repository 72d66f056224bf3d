//! Election safety: each epoch has at most one leader, with one uninterrupted term.
//!
//! A node that resigned or restarted never becomes the leader of the same epoch again.
//!
//! Source: KIP-595; KAFKA-10661, KAFKA-10527.

use std::collections::BTreeMap;

use kraft_bridge_protocol::{Epoch, NodeId};
use kraft_bridge_raft::quorum::RoleName;

use super::{CheckContext, Invariant, Observation};

/// The leader of each epoch.
#[derive(Debug, Default)]
pub(super) struct ElectionSafety {
    leaders: BTreeMap<Epoch, NodeId>,
    /// The host and incarnation that led each epoch, and whether it is still the leader.
    terms: BTreeMap<Epoch, (usize, u32, bool)>,
}

impl Invariant for ElectionSafety {
    fn description(&self) -> &'static str {
        "each epoch has at most one leader, elected once"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        if !matches!(event, Observation::Stepped) {
            return Ok(());
        }
        let raft = context.raft();
        let epoch = raft.epoch();
        if let Some(leader) = raft.leader() {
            let known = *self.leaders.entry(epoch).or_insert(leader);
            if known != leader {
                return Err(format!("both {leader} and {known} are leaders in epoch {epoch}"));
            }
        }
        let (index, incarnation) = (context.index, context.host().incarnation);
        let is_leader = raft.role() == RoleName::Leader;
        if is_leader {
            let (host, process, is_current) = *self.terms.entry(epoch).or_insert((index, incarnation, true));
            if (host, process, is_current) != (index, incarnation, true) {
                return Err(format!("becomes the leader of epoch {epoch} again"));
            }
        }
        // Mark this host's last term as ended unless it is still the leader of that epoch.
        let newest = self.terms.range_mut(..=epoch).next_back();
        if let Some((led_epoch, (host, _, is_current))) = newest
            && *host == index
            && !(is_leader && *led_epoch == epoch)
        {
            *is_current = false;
        }
        Ok(())
    }
}
