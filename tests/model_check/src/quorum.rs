//! The global state: the nodes, the in-flight messages and the history.

use std::collections::BTreeMap;
use std::rc::Rc;

use kraft_bridge_protocol::rpc::AnyRequest;
use kraft_bridge_raft::quorum::RoleName;

use crate::bounds::Bounds;
use crate::digest::digest;
use crate::disk::Disk;
use crate::history::{History, NodeTransition};
use crate::member::{Event, Member};
use crate::network::{self, Content, Message, RequestSlot};
use crate::steps::{Node, Step, StepCache};
use crate::usage::BoundsUsage;

/// A state of the quorum.
#[derive(Clone, Debug)]
pub struct Quorum {
    nodes: Vec<Rc<Node>>,
    history: Rc<(History, u64)>,
    /// The in-flight messages, sorted and deduplicated.
    pub network: Vec<Message>,
    /// The used part of each bound.
    pub usage: BoundsUsage,
}

impl Quorum {
    /// Starts all nodes on empty disks.
    pub fn start(steps: &mut StepCache) -> Quorum {
        let started: Vec<Rc<Step>> = (0..steps.bounds.voters).map(|index| steps.start(index)).collect();
        let history = History::default();
        let digest = digest(&history);
        let mut quorum = Quorum {
            nodes: started.iter().map(|step| Rc::clone(&step.node)).collect(),
            history: Rc::new((history, digest)),
            network: Vec::new(),
            usage: BoundsUsage::default(),
        };
        for (index, step) in started.iter().enumerate() {
            quorum.commit_step(steps, index, step);
        }
        quorum
    }

    /// Returns a node.
    pub fn node(&self, index: usize) -> &Member {
        &self.nodes[index].member
    }

    /// Iterates over all nodes.
    pub fn nodes(&self) -> impl Iterator<Item = &Member> {
        self.nodes.iter().map(|node| &node.member)
    }

    /// Returns the history.
    pub fn history(&self) -> &History {
        &self.history.0
    }

    /// Returns the state's digest, which excludes the usage of the bounds.
    pub fn digest(&self) -> u64 {
        let nodes: Vec<u64> = self.nodes.iter().map(|node| node.digest).collect();
        digest(&(nodes, self.history.1, &self.network))
    }

    /// Delivers a message. A duplicated message stays in flight.
    pub fn deliver(&mut self, steps: &mut StepCache, message: &Message, duplicate: bool) {
        if !duplicate {
            self.network.retain(|other| other != message);
        }
        self.apply(steps, message.to(), &Event::Arrival(message.clone()));
    }

    /// Applies an event to a node.
    pub fn apply(&mut self, steps: &mut StepCache, index: usize, event: &Event) {
        let is_crash = matches!(event, Event::Crash { .. });
        if is_crash {
            self.remap_requests(steps, index, &BTreeMap::new());
        }
        let before = Rc::clone(&self.nodes[index]);
        let step = steps.step(index, &before, event);
        self.usage.elections += u8::from(!is_electing(&before.member) && is_electing(&step.node.member));
        if !step.is_quiet {
            self.record_history(index, &step, is_crash);
        }
        self.commit_step(steps, index, &step);
    }

    /// Returns true if a node's request can still get a response.
    pub fn is_in_flight(&self, index: usize, id: RequestSlot) -> bool {
        let call = network::call_id(index, Some(id));
        self.network.iter().any(|message| message.belongs_to(index, id))
            || self.nodes.iter().any(|node| node.calls.contains(&call))
    }

    /// Returns true if a node has no known leader to fetch from.
    fn is_unattached(&self, index: usize) -> bool {
        self.node(index).raft.role() == RoleName::Unattached
    }

    /// Returns true if a node has no known leader and the bound on discovery requests is used up.
    pub fn is_discovery_exhausted(&self, bounds: &Bounds, index: usize) -> bool {
        self.is_unattached(index) && self.usage.lookups >= bounds.lookups
    }

    fn record_history(&mut self, index: usize, step: &Step, restarted: bool) {
        let disks: Vec<&Disk> = self
            .nodes
            .iter()
            .enumerate()
            .map(|(other, node)| {
                if other == index {
                    &step.node.member.disk
                } else {
                    &node.member.disk
                }
            })
            .collect();
        let mut history = self.history().clone();
        history.record(&NodeTransition {
            index,
            before: &self.nodes[index].member,
            after: &step.node.member,
            restarted,
            committed: &step.committed,
            has_failed: step.has_failed,
            disks: &disks,
        });
        let digest = digest(&history);
        self.history = Rc::new((history, digest));
    }

    /// Installs a node's state after a step and sends its messages.
    fn commit_step(&mut self, steps: &mut StepCache, index: usize, step: &Step) {
        self.nodes[index] = Rc::clone(&step.node);
        self.remap_requests(steps, index, &step.slots);
        let mut acks = Vec::new();
        for message in &step.messages {
            if self.is_deliverable(&steps.bounds, message) {
                self.usage.lookups += u8::from(self.is_lookup(message));
                if message.is_plain_ack(&self.node(message.to()).raft) {
                    acks.push(message)
                } else {
                    self.network.push(message.clone())
                }
            }
        }
        // No node waits for a fetch that arrives after it was abandoned.
        if self.nodes[index].calls.contains(&network::call_id(index, None)) {
            self.cancel_call(steps, index, index, None);
        }
        let nodes = &self.nodes;
        self.network
            .retain(|message| !message.is_obsolete(&nodes[message.to()].member.raft));
        self.network.sort_unstable();
        self.network.dedup();
        for ack in acks {
            self.deliver(steps, ack, false);
        }
    }

    /// Returns false for responses that no node awaits, and for discovery requests beyond the bound.
    fn is_deliverable(&self, bounds: &Bounds, message: &Message) -> bool {
        match (message.content(), message.id) {
            (Content::Request(_), _) => {
                !(self.is_lookup(message) && self.is_discovery_exhausted(bounds, message.from()))
            }
            (Content::Response(_), Some(id)) => {
                let mut waiting = self.node(message.to()).raft.in_flight_requests();
                waiting.any(|waiting| waiting == id.id())
            }
            (Content::Response(_), None) => false,
        }
    }

    fn is_lookup(&self, message: &Message) -> bool {
        matches!(message.content(), Content::Request(AnyRequest::Fetch(_)))
            && self.is_unattached(message.from())
    }

    /// Remaps a node's request slots. Requests without a new slot are abandoned.
    fn remap_requests(
        &mut self,
        steps: &mut StepCache,
        index: usize,
        slots: &BTreeMap<RequestSlot, RequestSlot>,
    ) {
        self.network.retain_mut(|message| {
            if message.requester() != index {
                return true;
            }
            message.id = message.id.and_then(|id| slots.get(&id).copied());
            message.id.is_some() || message.is_request()
        });
        for other in 0..self.nodes.len() {
            let node = Rc::clone(&self.nodes[other]);
            for (requester, id) in node
                .calls
                .iter()
                .filter_map(|call| network::decode_call_id(*call))
            {
                if requester == index && !slots.contains_key(&id) {
                    self.cancel_call(steps, other, index, Some(id));
                }
            }
        }
    }

    /// Cancels a fetch that is pending at a node.
    fn cancel_call(
        &mut self,
        steps: &mut StepCache,
        index: usize,
        requester: usize,
        id: Option<RequestSlot>,
    ) {
        let event = Event::CallCancelled(network::call_id(requester, id));
        let step = steps.step(index, &Rc::clone(&self.nodes[index]), &event);
        self.commit_step(steps, index, &step);
    }
}

fn is_electing(member: &Member) -> bool {
    matches!(member.raft.role(), RoleName::Prospective | RoleName::Candidate)
}
