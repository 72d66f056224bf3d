//! Fault injection and repair.

use std::time::Duration;

use kraft_bridge_raft::log;
use kraft_bridge_raft::quorum::Input;

use crate::host::Host;
use crate::invariants::Violation;
use crate::lifecycle::Termination;
use crate::world::{Event, World};

/// Maximum flush duration after healing, in milliseconds.
const HEALED_FLUSH_MILLIS_MAX: u64 = 2;

/// A fault to inject.
#[derive(Clone, Copy, Debug)]
pub enum Fault {
    /// A process is killed.
    Kill,
    /// A host loses power.
    PowerCut,
    /// A host loses power during an upcoming disk operation.
    PowerCutWhileWriting,
    /// A sync fails.
    SyncFails,
    /// A disk is full.
    DiskFull,
    /// A process is paused.
    Pause,
    /// Traffic from one host to another is blocked.
    BlockOneWay,
    /// Traffic to a host, from it, or both is blocked.
    Isolate,
    /// A connection breaks.
    BreakConnection,
    /// A monotonic clock jumps forward.
    ClockJumps,
    /// A monotonic clock changes its rate.
    ClockDrifts,
    /// A wall clock jumps.
    WallClockIsSet,
    /// A process starts a graceful shutdown.
    ShutDown,
    /// A leader resigns.
    Resign,
    /// A log directory is wiped and gets a new id.
    Wipe,
}

impl Fault {
    /// All faults, repeated according to their weight.
    const ALL: [Fault; 22] = [
        Fault::Kill,
        Fault::Kill,
        Fault::PowerCut,
        Fault::PowerCut,
        Fault::PowerCutWhileWriting,
        Fault::PowerCutWhileWriting,
        Fault::SyncFails,
        Fault::DiskFull,
        Fault::Pause,
        Fault::Pause,
        Fault::BlockOneWay,
        Fault::BlockOneWay,
        Fault::Isolate,
        Fault::Isolate,
        Fault::BreakConnection,
        Fault::BreakConnection,
        Fault::ClockJumps,
        Fault::ClockDrifts,
        Fault::WallClockIsSet,
        Fault::ShutDown,
        Fault::Resign,
        Fault::Wipe,
    ];
}

/// An action that ends a fault.
#[derive(Clone, Copy, Debug)]
pub enum Repair {
    /// Starts the host's process if it is not running.
    Start(usize),
    /// Unblocks one direction of a link.
    Unblock(usize, usize),
    /// Kills a process whose graceful shutdown timed out.
    KillSlow(usize, u32),
}

impl World {
    /// Schedules the next random fault.
    pub(crate) fn schedule_fault(&mut self) {
        if self.is_healed {
            return;
        }
        let delay = self.random.millis(0, self.scenario.fault_millis * 2);
        let fault = self.random.pick(&Fault::ALL);
        self.schedule(delay, Event::Fault(fault));
    }

    pub(crate) fn inject_fault(&mut self, fault: Fault) -> Result<(), Violation> {
        self.schedule_fault();
        if self.is_healed {
            return Ok(());
        }
        let index = self.victim();
        self.record(index, "fault", || format!("fault: {fault:?}"));
        match fault {
            Fault::Kill => self.terminate_if_running(index, Termination::Killed),
            Fault::PowerCut => self.terminate_if_running(index, Termination::PowerCut),
            Fault::PowerCutWhileWriting => self.arm(index, log::DiskFault::Crash),
            Fault::SyncFails => self.arm(index, log::DiskFault::SyncFails),
            Fault::DiskFull => self.arm(index, log::DiskFault::Full),
            Fault::Pause => {
                let pause = self.random.skewed_millis(5000);
                self.hosts[index].paused_until = self.time + pause;
            }
            Fault::BlockOneWay => {
                let other = self.random.index(self.hosts.len());
                self.block_for_a_while(index, other);
            }
            Fault::Isolate => self.isolate(index),
            Fault::BreakConnection => {
                let other = self.random.index(self.hosts.len());
                self.break_connection(index, other);
            }
            Fault::ClockJumps => {
                let by = self.random.skewed_millis(8000);
                self.hosts[index].clock.jump(self.time, by);
            }
            Fault::ClockDrifts => {
                let permille = self.random.between(700, 1400);
                self.hosts[index].clock.set_rate(self.time, permille);
            }
            Fault::WallClockIsSet => {
                let offset = i64::try_from(self.random.between(0, 7_200_000))
                    .expect("the offset is at most two hours");
                self.hosts[index].clock.set_wall_offset(offset - 3_600_000);
            }
            Fault::ShutDown => return self.shut_down(index),
            Fault::Resign => return self.resign(index),
            Fault::Wipe => self.wipe_if_safe(index),
        }
        Ok(())
    }

    /// Picks a random host, with a bias towards the leader.
    fn victim(&mut self) -> usize {
        let leader = self
            .hosts
            .iter()
            .find(|host| host.is_leader())
            .map(|host| host.index);
        match leader.filter(|_| self.random.chance(300)) {
            Some(leader) => leader,
            None => self.random.index(self.hosts.len()),
        }
    }

    fn terminate_if_running(&mut self, index: usize, termination: Termination) {
        if self.hosts[index].process.is_some() {
            // If a process is killed before it handles a failed sync, its successor cannot distinguish
            // unsynced from durable data. No program can handle that, so cut the power instead.
            let termination = if self.hosts[index].has_failed() {
                Termination::PowerCut
            } else {
                termination
            };
            self.terminate(index, termination);
        }
    }

    fn arm(&mut self, index: usize, fault: log::DiskFault) {
        let steps = self.random.between(0, 30);
        self.hosts[index].arm(steps, fault);
    }

    fn isolate(&mut self, index: usize) {
        let [outwards, inwards] = match self.random.between(0, 3) {
            0 => [true, false],
            1 => [false, true],
            _ => [true, true],
        };
        let duration = self.random.skewed_millis(10_000);
        for other in (0..self.hosts.len()).filter(|other| *other != index) {
            if outwards {
                self.block(index, other, duration);
            }
            if inwards {
                self.block(other, index, duration);
            }
        }
    }

    fn block_for_a_while(&mut self, from: usize, to: usize) {
        let duration = self.random.skewed_millis(10_000);
        self.block(from, to, duration);
    }

    fn block(&mut self, from: usize, to: usize, duration: Duration) {
        self.network.block(from, to, true);
        self.schedule(duration, Event::Repair(Repair::Unblock(from, to)));
    }

    fn shut_down(&mut self, index: usize) -> Result<(), Violation> {
        if self.hosts[index].paused_until > self.time {
            return Ok(());
        }
        let host = &mut self.hosts[index];
        let incarnation = host.incarnation;
        let Some(process) = host.process.as_mut().filter(|process| !process.is_shutting_down) else {
            return Ok(());
        };
        process.is_shutting_down = true;
        let timeout = Duration::from_secs(5);
        self.schedule(timeout, Event::Repair(Repair::KillSlow(index, incarnation)));
        self.step(index, Input::ShutDown)
    }

    fn resign(&mut self, index: usize) -> Result<(), Violation> {
        match self.hosts[index].node() {
            Some(node) if self.hosts[index].paused_until <= self.time => {
                let epoch = node.raft().epoch();
                self.step(index, Input::Resign { epoch })
            }
            _ => Ok(()),
        }
    }

    /// Closes a node that has completed its graceful shutdown.
    pub(crate) fn close_if_done(&mut self, index: usize) -> Result<(), Violation> {
        let is_done = |host: &Host| {
            let process = host.process.as_ref();
            process.is_some_and(|process| process.is_shutting_down && process.node.raft().has_shut_down())
        };
        if !is_done(&self.hosts[index]) {
            return Ok(());
        }
        let Some(process) = self.hosts[index].process.take() else {
            return Ok(());
        };
        self.record(index, "close", || "has shut down".to_owned());
        let closed = process.node.close();
        if let Err(error) = closed
            && !self.hosts[index].has_failed()
        {
            return Err(Violation::new(
                "nodes do not fail",
                format!("host{index} failed to close: {error}"),
            ));
        }
        let termination = self.random.pick(&[Termination::Killed, Termination::PowerCut]);
        self.terminate(index, termination);
        Ok(())
    }

    pub(crate) fn repair(&mut self, repair: Repair) -> Result<(), Violation> {
        match repair {
            Repair::Start(index) if self.hosts[index].process.is_none() => self.start(index),
            Repair::Start(_) => Ok(()),
            Repair::Unblock(from, to) => {
                self.network.block(from, to, false);
                Ok(())
            }
            Repair::KillSlow(index, incarnation) => {
                if self.hosts[index].incarnation == incarnation {
                    self.terminate_if_running(index, Termination::Killed);
                }
                Ok(())
            }
        }
    }

    /// Ends all faults: unblocks the network, starts every node, and restores disks and clock rates.
    pub(crate) fn heal(&mut self) -> Result<(), Violation> {
        self.is_healed = true;
        self.network.heal();
        self.scenario.flush_millis_max = HEALED_FLUSH_MILLIS_MAX;
        for index in 0..self.hosts.len() {
            let process = self.hosts[index].process.as_ref();
            let is_stopping = process.is_some_and(|process| process.is_shutting_down);
            // A node may not have noticed yet that its disk failed.
            if is_stopping || self.hosts[index].has_failed() {
                self.terminate_if_running(index, Termination::Killed);
            }
            let host = &mut self.hosts[index];
            host.disarm();
            host.paused_until = self.time;
            host.clock.set_rate(self.time, 1000);
            if host.process.is_none() {
                self.start(index)?;
            }
        }
        self.heal_cluster();
        Ok(())
    }
}
