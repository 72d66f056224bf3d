//! Only a candidate that a majority would elect, or a resigned leader, starts a new epoch. A node that was
//! merely disconnected does not depose the leader.
//!
//! Source: KIP-996.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::Epoch;
use kraft_bridge_raft::quorum::RoleName;

use super::{CheckContext, Invariant, Observation};

/// The epochs started so far, and each process's role before its last step.
#[derive(Debug, Default)]
pub(super) struct StartedByCandidates {
    started: BTreeSet<Epoch>,
    roles: BTreeMap<(usize, u32), RoleName>,
}

impl Invariant for StartedByCandidates {
    fn description(&self) -> &'static str {
        "only a candidate or a resigned leader starts an epoch"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        if !matches!(event, Observation::Stepped) {
            return Ok(());
        }
        let (role, epoch) = (context.raft().role(), context.raft().epoch());
        let before = self
            .roles
            .insert((context.index, context.host().incarnation), role);
        // A new process may recover an epoch that its predecessor persisted just before crashing.
        let is_new = self.started.insert(epoch) && epoch > Epoch(0);
        let is_allowed = matches!(role, RoleName::Candidate | RoleName::Leader | RoleName::Resigned)
            || before.is_none_or(|before| before == RoleName::Resigned);
        if is_new && !is_allowed {
            Err(format!("starts epoch {epoch} as {role:?}, previously {before:?}"))
        } else {
            Ok(())
        }
    }
}
