//! Consecutive voter sets differ by at most one voter, so their majorities overlap.
//!
//! A leader writes a new set only after the previous set and a record of its own epoch are committed. The set
//! repeated in an epoch's first batch is exempt.
//!
//! Source: KIP-853.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::{Offset, Uuid};
use kraft_bridge_raft::quorum::{ReplicaKey, RoleName, VoterSet};

use super::{CheckContext, Invariant, Observation};

/// The offset of each process's latest voter set.
#[derive(Debug, Default)]
pub(super) struct OneAtATime {
    newest: BTreeMap<(usize, u32), Option<Offset>>,
}

impl Invariant for OneAtATime {
    fn description(&self) -> &'static str {
        "voter sets change by one voter at a time"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        if !matches!(event, Observation::Stepped) {
            return Ok(());
        }
        let process = (context.index, context.host().incarnation);
        let voters = context.raft().voters();
        let current = voters.latest_offset();
        let Some(before) = self.newest.insert(process, current) else {
            return Ok(());
        };
        // A voter set from a snapshot may be many changes ahead.
        let start = context.raft().log().start;
        let Some(offset) = current.filter(|current| before < Some(*current) && *current >= start) else {
            return Ok(());
        };
        check_step(voters.before(offset).1, voters.current())?;
        match context.raft().role() {
            RoleName::Leader => check_order(context, before, offset),
            _ => Ok(()),
        }
    }
}

/// Checks that one voter was added, removed or updated, or that a static quorum became dynamic.
fn check_step(old: &VoterSet, new: &VoterSet) -> Result<(), String> {
    if old.keys().all(|voter| voter.directory == Uuid::ZERO) {
        return if old.is_empty() || old.ids().eq(new.ids()) {
            Ok(())
        } else {
            Err(format!("the static voters {old:?} become {new:?}"))
        };
    }
    let [old, new]: [BTreeSet<ReplicaKey>; 2] = [old, new].map(|set| set.keys().collect());
    if old.difference(&new).count() <= 1 && new.difference(&old).count() <= 1 {
        Ok(())
    } else {
        Err(format!("the voters {old:?} become {new:?}"))
    }
}

fn check_order(context: &CheckContext<'_>, before: Option<Offset>, offset: Offset) -> Result<(), String> {
    let raft = context.raft();
    let epoch = raft.epoch();
    let leader = context
        .process()
        .known_leader
        .filter(|leader| leader.epoch == epoch);
    // Skip the first three records: LeaderChange, KRaftVersion, Voters. A new leader has no epoch start yet.
    let start = leader.and_then(|leader| leader.epoch_start);
    let Some(start) = start.filter(|start| offset.0 > start.0 + 2) else {
        return Ok(());
    };
    let committed = raft.high_watermark();
    if before.is_none_or(|before| before < committed) && committed > start {
        Ok(())
    } else {
        Err(format!(
            "writes a voter set at {offset} after the one at {before:?}, with high watermark {committed}"
        ))
    }
}
