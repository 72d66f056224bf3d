//! Committed records are durable on a majority, records reported as durable survive a crash, and every leader
//! has all committed records.
//!
//! A wiped directory still counts with its last contents. The simulation decides when a wipe is safe.
//!
//! Source: KIP-595; Raft (leader completeness).

use kraft_bridge_protocol::{Epoch, Offset, Uuid};
use kraft_bridge_raft::log::LogOutline;
use kraft_bridge_raft::quorum::{ReplicaKey, RoleName};

use super::{CheckContext, Invariant, Observation};
use crate::host::DurableState;

#[derive(Debug)]
pub(super) struct Durability;

impl Invariant for Durability {
    fn description(&self) -> &'static str {
        "committed records are durable on a majority, and leaders have them"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        match event {
            Observation::Started => check_start(context),
            Observation::Stepped if context.raft().role() == RoleName::Leader => check_leader(context),
            Observation::Published { end } if context.raft().role() == RoleName::Leader => {
                check_majority(context, *end)
            }
            _ => Ok(()),
        }
    }
}

/// Returns true if a log contains the record before `end`, and thus, by log matching, all earlier ones.
fn reaches(log: &LogOutline, end: Offset, epoch: Option<Epoch>) -> bool {
    end == Offset(0) || log.start >= end || log.end >= end && log.epochs.at(Offset(end.0 - 1)) == epoch
}

/// Checks that durable records were recovered, unless a later snapshot replaced the log just before the
/// crash.
fn check_start(context: &CheckContext<'_>) -> Result<(), String> {
    let durable = &context.host().durable;
    let end = durable.durable_end;
    let epoch = (end > Offset(0))
        .then(|| durable.log.epochs.at(Offset(end.0 - 1)))
        .flatten();
    let recovered = context.raft().log();
    let is_replaced = recovered
        .latest_snapshot
        .is_some_and(|newest| newest > durable.log.end());
    if reaches(recovered, end, epoch) || is_replaced || epoch.is_none() && recovered.end >= end {
        Ok(())
    } else {
        Err(format!(
            "reported records below {end} of epoch {epoch:?} as durable, but recovered {recovered:?}"
        ))
    }
}

fn check_leader(context: &CheckContext<'_>) -> Result<(), String> {
    let committed = context.ledger.end();
    let log = context.raft().log();
    if reaches(log, committed.offset, Some(committed.epoch)) || context.raft().epoch() <= committed.epoch {
        Ok(())
    } else {
        Err(format!(
            "is the leader of epoch {} without {committed:?}: {log:?}",
            context.raft().epoch()
        ))
    }
}

fn check_majority(context: &CheckContext<'_>, end: Offset) -> Result<(), String> {
    let epoch = context.ledger.epoch_at(Offset(end.0 - 1));
    let voters = context.raft().voters().current();
    let has = |durable: &DurableState, voter: ReplicaKey| {
        let is_voter = voter.directory == Uuid::ZERO || voter.directory == durable.key.directory;
        is_voter
            && durable.key.id == voter.id
            && durable.durable_end >= end
            && reaches(&durable.log, end, epoch)
    };
    let hosts = || {
        context
            .hosts
            .iter()
            .flat_map(|host| host.wiped.iter().chain([&host.durable]))
    };
    let holders = voters
        .keys()
        .filter(|voter| hosts().any(|durable| has(durable, *voter)))
        .count();
    if holders >= voters.majority() {
        Ok(())
    } else {
        Err(format!(
            "high watermark {end} is durable on only {holders} of {} voters",
            voters.len()
        ))
    }
}
