//! Snapshots that a host writes asynchronously while its log keeps growing.

use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::control::{ControlRecord, Voter};
use kraft_bridge_protocol::{Offset, OffsetAndEpoch};
use kraft_bridge_raft::log::{Log, LogError, PartialSnapshot};
use kraft_bridge_raft::node::{Node, NodeError};

use crate::batches::{StoredBatch, to_stored};
use crate::invariants::{Observation, Violation};
use crate::replica::Replica;
use crate::world::{Event, World};

/// A snapshot that is being written.
#[derive(Debug)]
pub struct PendingSnapshot {
    /// Index of the host.
    pub index: usize,
    /// The process incarnation.
    incarnation: u32,
    /// The snapshot id.
    id: OffsetAndEpoch,
    file: PartialSnapshot,
}

impl World {
    /// Starts a snapshot of the state that a host has replayed.
    pub(crate) fn begin_snapshot(&mut self, index: usize) -> Result<(), Violation> {
        let mean = self.scenario.snapshot_millis;
        let delay = self.random.millis(mean / 2, mean * 2);
        self.schedule(delay, Event::Snapshot(index));
        let host = &mut self.hosts[index];
        let incarnation = host.incarnation;
        let Some(process) = host.process.as_mut().filter(|process| !process.is_snapshotting) else {
            return Ok(());
        };
        let id = process.replica.end;
        let exists = process.node.log().snapshots().any(|snapshot| snapshot.id == id);
        let in_transaction = process.replica.metadata().open_transaction().is_some();
        if id.offset <= process.node.log().start_offset() || exists || in_transaction {
            return Ok(());
        }
        let voters = voters_before(&process.node, id.offset);
        let created = process.node.begin_snapshot(id);
        let written = created.map(|mut file| {
            let written = process.replica.write(voters, &mut file);
            written.map(|()| file).ok()
        });
        match written {
            Ok(Some(file)) => {
                process.is_snapshotting = true;
                self.record(index, "snapshot started", || format!("starts snapshot {id:?}"));
                let delay = self.random.skewed_millis(1000);
                let pending = PendingSnapshot {
                    index,
                    incarnation,
                    id,
                    file,
                };
                self.schedule(delay, Event::SnapshotWritten(pending));
                Ok(())
            }
            // A failed snapshot write does not affect the log.
            Ok(None) => Ok(()),
            Err(error) => self.fail(index, &NodeError::from(error)),
        }
    }

    /// Adds a completed snapshot to the host's log.
    pub(crate) fn finish_snapshot(&mut self, pending: PendingSnapshot) -> Result<(), Violation> {
        let PendingSnapshot {
            index,
            incarnation,
            id,
            file,
        } = pending;
        let host = &mut self.hosts[index];
        let now = host.clock.now(self.time);
        let Some(process) = host.process.as_mut().filter(|_| host.incarnation == incarnation) else {
            return Ok(());
        };
        process.is_snapshotting = false;
        let result = process.node.finish_snapshot(now, &file);
        self.record(index, "snapshot taken", || format!("completes snapshot {id:?}"));
        match result {
            Ok(outgoing) => {
                self.observe(index, &Observation::SnapshotTaken { id })?;
                self.process_outgoing(index, outgoing)
            }
            Err(error) => self.fail(index, &error),
        }
    }
}

/// Returns the voters to include in a snapshot, or `None` for a static quorum.
fn voters_before(node: &Node, end: Offset) -> Option<Vec<Voter>> {
    let (kraft_version, voters) = node.raft().voters().before(end);
    match voters.record() {
        ControlRecord::Voters(record) if kraft_version > 0 => Some(record.voters),
        _ => None,
    }
}

/// Loads the state from a snapshot.
///
/// # Errors
///
/// Returns a message if the snapshot cannot be read.
pub fn read_snapshot(log: &Log, id: OffsetAndEpoch) -> Result<Replica, String> {
    let bytes = read_bytes(log, id).map_err(|error| error.to_string())?;
    let mut batches: Vec<StoredBatch> = Vec::new();
    let mut rest = &bytes[..];
    while !rest.is_empty() {
        let (batch, length) = Batch::decode(rest).map_err(|error| error.to_string())?;
        batches.push(to_stored(&batch, &rest[..length])?);
        rest = &rest[length..];
    }
    Ok(Replica::from_snapshot(id, &batches))
}

fn read_bytes(log: &Log, id: OffsetAndEpoch) -> Result<Vec<u8>, LogError> {
    let file = log.open_snapshot(id)?;
    let length = usize::try_from(file.length()?).unwrap_or(usize::MAX);
    Ok(file.read_at(0, length)?)
}
