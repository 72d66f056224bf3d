//! The process lifecycle: startup, termination, flushes and replay of committed records.

use std::time::Duration;

use kraft_bridge_protocol::{Offset, OffsetAndEpoch};
use kraft_bridge_raft::log::{CrashOutcome, DiskFault, Flush};
use kraft_bridge_raft::node::NodeError;
use kraft_bridge_raft::quorum::{AppendError, AppendId, LeaderAndEpoch, RoleName};

use crate::batches;
use crate::faults::Repair;
use crate::invariants::{Observation, Violation};
use crate::ledger::AppendStatus;
use crate::snapshots::read_snapshot;
use crate::world::{Event, PendingFlush, World};

/// The kind of process termination.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Termination {
    /// The process is killed. All its writes survive, synced or not.
    Killed,
    /// The host loses power. Unsynced writes may be lost.
    PowerCut,
}

impl World {
    /// Starts a process on a host that is not running.
    pub(crate) fn start(&mut self, index: usize) -> Result<(), Violation> {
        let seed = self.random.number();
        let host = &mut self.hosts[index];
        match host.start(&self.scenario, self.time, seed) {
            Ok(outgoing) => {
                self.record(index, "start", || "starts".to_owned());
                self.observe(index, &Observation::Started)?;
                self.load_newest_snapshot(index)?;
                self.process_outgoing(index, outgoing)
            }
            Err(error) => self.fail(index, &error),
        }
    }

    /// Terminates a process abruptly.
    pub(crate) fn terminate(&mut self, index: usize, termination: Termination) {
        self.record(index, "end", || format!("terminates: {termination:?}"));
        self.statistics.crashes += 1;
        let host = &mut self.hosts[index];
        host.process = None;
        if termination == Termination::PowerCut {
            let survivors = self.random.pick(&CrashOutcome::ALL);
            let host = &mut self.hosts[index];
            host.disk = host.disk.after_crash(survivors);
        }
        self.hosts[index].disarm();
        for other in 0..self.hosts.len() {
            if other != index {
                self.break_connection(other, index);
                self.break_connection(index, other);
            }
        }
        if !self.is_healed {
            let delay = self.random.skewed_millis(6000);
            self.schedule(delay, Event::Repair(Repair::Start(index)));
        }
    }

    /// Handles a node failure, which is allowed only after a disk fault.
    pub(crate) fn fail(&mut self, index: usize, error: &NodeError) -> Result<(), Violation> {
        if !self.hosts[index].has_failed() {
            let problem = format!("host{index} failed without a disk fault: {error}");
            return Err(Violation::new("nodes do not fail", problem));
        }
        self.hosts[index].record_durable_state();
        let termination = self.random.pick(&[Termination::Killed, Termination::PowerCut]);
        // A simulated power loss must not be treated as a plain kill.
        let is_power_loss = error.to_string().contains(DiskFault::CRASH_MESSAGE);
        self.terminate(
            index,
            if is_power_loss {
                Termination::PowerCut
            } else {
                termination
            },
        );
        Ok(())
    }

    pub(crate) fn begin_flush(&mut self, index: usize, flush: Flush) {
        let delay = self.random.skewed_millis(self.scenario.flush_millis_max) + Duration::from_micros(50);
        let flush = if self.random.chance(500) {
            PendingFlush::NotStarted(flush)
        } else {
            PendingFlush::Unreported(flush.perform())
        };
        let incarnation = self.hosts[index].incarnation;
        let event = Event::Flush {
            index,
            incarnation,
            flush,
        };
        self.schedule(delay, event);
    }

    pub(crate) fn finish_flush(
        &mut self,
        index: usize,
        incarnation: u32,
        flush: PendingFlush,
    ) -> Result<(), Violation> {
        let host = &mut self.hosts[index];
        let now = host.clock.now(self.time);
        let Some(process) = host.process.as_mut().filter(|_| host.incarnation == incarnation) else {
            return Ok(());
        };
        let flushed = match flush {
            PendingFlush::NotStarted(flush) => flush.perform(),
            PendingFlush::Unreported(flushed) => flushed,
        };
        let outgoing = process.node.finish_flush(now, flushed);
        self.record(index, "flushed", || "has flushed".to_owned());
        match outgoing {
            Ok(outgoing) => self.process_outgoing(index, outgoing),
            Err(error) => self.fail(index, &error),
        }
    }

    /// Replays up to a node's new high watermark and checks the records against the ledger.
    pub(crate) fn publish(&mut self, index: usize, end: Offset) -> Result<(), Violation> {
        self.record(index, "high watermark", || {
            format!("advances its high watermark to {end}")
        });
        let Some(process) = &mut self.hosts[index].process else {
            return Ok(());
        };
        let log = process.node.log();
        if process.replica.end.offset < log.start_offset() {
            self.load_newest_snapshot(index)?;
        }
        let Some(process) = &mut self.hosts[index].process else {
            return Ok(());
        };
        let committed = batches::read(process.node.log(), process.replica.end.offset, end);
        let violation =
            |problem| Violation::new("committed data never changes", format!("host{index}: {problem}"));
        for batch in committed.map_err(violation)? {
            self.ledger.commit(&batch).map_err(violation)?;
            if let Some(cluster) = &mut self.cluster {
                cluster.commit(&batch)?;
            }
            process.replica.replay(&batch);
            if self.ledger.contents_at(batch.end) != Some(process.replica.contents.digest()) {
                return Err(violation(format!(
                    "state at offset {} differs from the ledger",
                    batch.end
                )));
            }
        }
        self.observe(index, &Observation::Published { end })?;
        self.acknowledge(index, end)
    }

    /// Acknowledges the appends that a leader committed in the epoch in which it accepted them.
    fn acknowledge(&mut self, index: usize, end: Offset) -> Result<(), Violation> {
        let Some(process) = &mut self.hosts[index].process else {
            return Ok(());
        };
        let raft = process.node.raft();
        let (is_leader, epoch) = (raft.role() == RoleName::Leader, raft.epoch());
        for (append, append_epoch, base, append_end) in std::mem::take(&mut process.accepted) {
            if !is_leader || append_epoch != epoch {
                continue;
            }
            if append_end > end {
                process.accepted.push((append, append_epoch, base, append_end));
                continue;
            }
            let result = self.ledger.acknowledge(append, base, append_end);
            result.map_err(|problem| Violation::new("an acknowledged append is never lost", problem))?;
        }
        Ok(())
    }

    /// Handles the replacement of the log by a snapshot.
    pub(crate) fn reset(&mut self, index: usize, id: OffsetAndEpoch) -> Result<(), Violation> {
        self.statistics.resets += 1;
        self.record(index, "reset", || format!("resumes from snapshot {id:?}"));
        self.observe(index, &Observation::Reset)?;
        self.load_newest_snapshot(index)
    }

    /// Loads the newest snapshot if it is ahead of the replayed state.
    fn load_newest_snapshot(&mut self, index: usize) -> Result<(), Violation> {
        let Some(process) = &mut self.hosts[index].process else {
            return Ok(());
        };
        let newest = process.node.log().latest_snapshot().map(|newest| newest.id);
        let Some(id) = newest.filter(|id| id.offset > process.replica.end.offset) else {
            return Ok(());
        };
        let violation = |problem| {
            let problem = format!("host{index}, snapshot {}-{}: {problem}", id.offset, id.epoch);
            Violation::new("a snapshot matches the log that it covers", problem)
        };
        let replica = read_snapshot(process.node.log(), id).map_err(violation)?;
        if self.ledger.contents_at(id.offset) != Some(replica.contents.digest()) {
            return Err(violation("its state differs from the ledger".to_owned()));
        }
        process.replica = replica;
        Ok(())
    }

    pub(crate) fn on_leader_change(&mut self, index: usize, leader: LeaderAndEpoch) {
        if leader.epoch_start.is_some() {
            self.statistics.elections += 1;
        }
        if let Some(process) = &mut self.hosts[index].process {
            process.known_leader = Some(leader);
        }
    }

    /// Records the result that a node reports for an append.
    pub(crate) fn on_append_result(
        &mut self,
        index: usize,
        id: AppendId,
        outcome: Result<(Offset, Offset), AppendError>,
    ) {
        self.record(index, "appended", || format!("{id:?}: {outcome:?}"));
        let Some(process) = &mut self.hosts[index].process else {
            return;
        };
        match outcome {
            Ok((base, end)) => {
                let epoch = process.node.raft().epoch();
                process.accepted.push((id.0, epoch, base, end));
                self.ledger.set_status(id.0, AppendStatus::Accepted(base, end));
            }
            Err(_) => self.ledger.set_status(id.0, AppendStatus::Rejected),
        }
    }
}
