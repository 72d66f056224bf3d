//! The actions enabled in a state, and their effects.

use kraft_bridge_protocol::Epoch;
use kraft_bridge_raft::quorum::{RequestFailure, RoleName, Timer};

use crate::bounds::Bounds;
use crate::member::{Event, Member};
use crate::network::{Message, RequestSlot};
use crate::quorum::Quorum;
use crate::steps::StepCache;

/// A state transition.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// A message is delivered.
    Deliver {
        /// The message.
        message: Message,
        /// Whether a duplicate stays in flight.
        duplicate: bool,
    },
    /// Any other event occurs at a node.
    Local {
        /// Index of the node.
        index: usize,
        /// The event.
        event: Event,
    },
}

impl Quorum {
    /// Returns the state that results from `action`.
    #[must_use]
    pub fn after(&self, steps: &mut StepCache, action: &Action) -> Quorum {
        let mut next = self.clone();
        match action {
            Action::Deliver { message, duplicate } => {
                next.usage.duplicates += u8::from(*duplicate);
                next.deliver(steps, message, *duplicate);
            }
            Action::Local { index, event } => {
                next.record_usage(*index, event);
                next.apply(steps, *index, event);
            }
        }
        next
    }

    fn record_usage(&mut self, index: usize, event: &Event) {
        let is_loss = match event {
            Event::RequestFailed(slot, _) => self.is_in_flight(index, *slot),
            event => *event == Event::Disconnected,
        };
        let usage = &mut self.usage;
        usage.losses += u8::from(is_loss);
        usage.duplicates += u8::from(*event == Event::Timer(Timer::Announce));
        usage.records += u8::from(matches!(event, Event::Append(_)));
        usage.resignations += u8::from(*event == Event::Resign);
        usage.crashes += u8::from(matches!(event, Event::Crash { .. }));
    }
}

impl Bounds {
    /// Returns true if the node does not support pre-vote.
    pub fn is_older(&self, index: usize) -> bool {
        index + self.older >= self.voters
    }

    /// Returns true if the state is within the bounds.
    pub fn contains(&self, quorum: &Quorum) -> bool {
        let is_within = |node: &Member| node.raft.epoch() <= Epoch(self.epochs);
        quorum.usage.elections <= self.elections && quorum.nodes().all(is_within)
    }

    /// Returns all actions enabled in a state.
    pub fn actions(&self, quorum: &Quorum) -> Vec<Action> {
        let mut actions = Vec::new();
        for message in &quorum.network {
            self.add_deliveries(quorum, message, &mut actions);
        }
        for index in 0..self.voters {
            let mut events = Vec::new();
            self.add_timers(quorum, index, &mut events);
            self.add_request_failures(quorum, index, &mut events);
            self.add_crashes(quorum, index, &mut events);
            self.add_workload(quorum, index, &mut events);
            actions.extend(events.into_iter().map(|event| Action::Local { index, event }));
        }
        actions
    }

    fn add_deliveries(&self, quorum: &Quorum, message: &Message, actions: &mut Vec<Action>) {
        let can_duplicate = message.is_request() && quorum.usage.duplicates < self.duplicates;
        for duplicate in [false, true].into_iter().take(1 + usize::from(can_duplicate)) {
            actions.push(Action::Deliver {
                message: message.clone(),
                duplicate,
            });
        }
    }

    /// Adds the timers that can fire. By symmetry, only the first node starts the first election.
    fn add_timers(&self, quorum: &Quorum, index: usize, events: &mut Vec<Event>) {
        let fires = |timer: &Timer| match timer {
            Timer::Election => quorum.usage.elections > 0 || index == 0,
            Timer::Announce => quorum.usage.duplicates < self.duplicates,
            _ => true,
        };
        let timers = quorum.node(index).raft.timers().into_iter().filter(fires);
        events.extend(timers.map(Event::Timer));
    }

    fn add_request_failures(&self, quorum: &Quorum, index: usize, events: &mut Vec<Event>) {
        let can_lose = quorum.usage.losses < self.losses;
        if quorum.is_discovery_exhausted(self, index) {
            return;
        }
        for slot in quorum
            .node(index)
            .raft
            .in_flight_requests()
            .map(RequestSlot::from_id)
        {
            if can_lose || !quorum.is_in_flight(index, slot) {
                let reason = [RequestFailure::TimedOut, RequestFailure::Disconnected];
                events.extend(reason.map(|reason| Event::RequestFailed(slot, reason)));
            }
        }
        if can_lose && quorum.node(index).raft.role() == RoleName::Follower {
            events.push(Event::Disconnected);
        }
    }

    fn add_crashes(&self, quorum: &Quorum, index: usize, events: &mut Vec<Event>) {
        if quorum.usage.crashes >= self.crashes {
            return;
        }
        let disk = &quorum.node(index).disk;
        let is_unflushed = disk.synced < disk.end();
        for survives in [false, true].into_iter().take(1 + usize::from(is_unflushed)) {
            events.push(Event::Crash { survives });
        }
    }

    fn add_workload(&self, quorum: &Quorum, index: usize, events: &mut Vec<Event>) {
        let node = quorum.node(index);
        if node.disk.flushing.is_some() {
            events.push(Event::Flushed);
        }
        if node.raft.role() != RoleName::Leader {
            return;
        }
        if quorum.usage.records < self.records {
            events.push(Event::Append(quorum.usage.records));
        }
        if quorum.usage.resignations < self.resignations {
            events.push(Event::Resign);
        }
    }
}
