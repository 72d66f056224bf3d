//! A snapshot covers everything before the log start offset, snapshots cover only committed records, and a
//! leader never replaces its log with a snapshot.
//!
//! A log starts at a snapshot's end offset or, after a restart, at the segment that contains it, as in Apache
//! Kafka.
//!
//! Source: KIP-630; KAFKA-14238, KAFKA-12958.

use kraft_bridge_protocol::Offset;
use kraft_bridge_raft::quorum::RoleName;

use super::{CheckContext, Invariant, Observation};

#[derive(Debug)]
pub(super) struct CoveredBySnapshot;

impl Invariant for CoveredBySnapshot {
    fn description(&self) -> &'static str {
        "a snapshot of committed records covers everything before the log start offset"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        match event {
            Observation::Stepped | Observation::Started => check_start(context),
            Observation::Reset if context.raft().role() == RoleName::Leader => {
                Err("a leader replaces its log with a snapshot".to_owned())
            }
            Observation::SnapshotTaken { id } if id.offset > context.ledger.end().offset => {
                Err(format!("snapshot {id:?} covers uncommitted records"))
            }
            _ => Ok(()),
        }
    }
}

fn check_start(context: &CheckContext<'_>) -> Result<(), String> {
    let log = context.process().node.log();
    let (start, outline) = (log.start_offset(), context.raft().log());
    let has_snapshot = || log.snapshots().any(|snapshot| snapshot.id.offset >= start);
    if start > Offset(0) && !has_snapshot() {
        return Err(format!(
            "the log starts at {start}, but no snapshot reaches that offset"
        ));
    }
    let oldest = log.snapshots().next().map(|oldest| oldest.id);
    if outline.start != start || outline.oldest_snapshot != oldest {
        return Err(format!(
            "the state machine has {outline:?}, but the log starts at {start} with snapshot {oldest:?}"
        ));
    }
    Ok(())
}
