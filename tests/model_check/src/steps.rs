//! Memoized node steps. The same node state and event occur in many quorum states.

use std::collections::BTreeMap;
use std::rc::Rc;

use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::rpc::AnyRequest;
use kraft_bridge_raft::quorum::{CallId, RequestFailure, RequestId, RoleName};

use crate::bounds::Bounds;
use crate::digest::{Table, digest};
use crate::disk::Disk;
use crate::member::{self, Event, Member, NodeOutput};
use crate::network::{self, Message, RequestSlot};

/// An interned node state, shared between quorum states.
#[derive(Debug)]
pub struct Node {
    /// The node.
    pub member: Member,
    /// The digest of the node.
    pub digest: u64,
    /// The calls that await a response from this node.
    pub calls: Vec<CallId>,
}

/// The result of a step.
#[derive(Debug)]
pub struct Step {
    /// The node after the step.
    pub node: Rc<Node>,
    /// Maps the old slots of the node's in-flight requests to their new slots.
    pub slots: BTreeMap<RequestSlot, RequestSlot>,
    /// The messages that the node sends.
    pub messages: Vec<Message>,
    /// The high watermarks that the node reported, in order.
    pub committed: Vec<Offset>,
    /// Whether the node hit a fatal error.
    pub has_failed: bool,
    /// True if the step changed nothing that an invariant depends on.
    pub is_quiet: bool,
}

/// The cache of all computed steps.
#[derive(Debug)]
pub struct StepCache {
    /// The bounds of the search.
    pub bounds: Bounds,
    cache: Table<(u64, u64), Rc<Step>>,
    nodes: Table<u64, Rc<Node>>,
}

impl StepCache {
    /// Creates an empty cache.
    pub fn new(bounds: Bounds) -> StepCache {
        StepCache {
            bounds,
            cache: Table::default(),
            nodes: Table::default(),
        }
    }

    /// Starts a node on an empty disk.
    pub fn start(&mut self, index: usize) -> Rc<Step> {
        let (member, outputs) = Member::start(&self.bounds, index, Disk::default());
        Rc::new(self.finish(index, member, outputs, false))
    }

    /// Applies an event to a node, using the cached result if there is one.
    pub fn step(&mut self, index: usize, node: &Node, event: &Event) -> Rc<Step> {
        let key = (node.digest, digest(event));
        if let Some(step) = self.cache.get(&key) {
            return Rc::clone(step);
        }
        let mut member = node.member.clone();
        let outputs = member.handle(&self.bounds, event);
        let is_quiet = !matches!(event, Event::Crash { .. }) && is_same_for_invariants(&node.member, &member);
        let step = Rc::new(self.finish(index, member, outputs, is_quiet));
        self.cache.insert(key, Rc::clone(&step));
        step
    }

    fn finish(&mut self, index: usize, mut member: Member, outputs: Vec<NodeOutput>, is_quiet: bool) -> Step {
        let slot_id = |to: &_, is_fetch| network::request_slot(member::node_index(to), is_fetch).id();
        let slots = member.raft.normalize_time(slot_id);
        member.raft.reseed(0);
        if self.bounds.older == 0 {
            member.raft.assume_pre_vote_support();
        }
        let mut step = Step {
            node: self.intern(member),
            slots: BTreeMap::new(),
            messages: Vec::new(),
            committed: Vec::new(),
            has_failed: false,
            is_quiet,
        };
        for output in outputs {
            self.record_output(index, output, &slots, &mut step);
        }
        step.is_quiet &= step.committed.is_empty() && !step.has_failed;
        let old = slots.into_iter().filter(|(id, _)| id.0 < network::SLOTS_MAX);
        step.slots = old
            .map(|(id, slot)| (RequestSlot::from_id(id), RequestSlot::from_id(slot)))
            .collect();
        step
    }

    fn intern(&mut self, member: Member) -> Rc<Node> {
        let digest = digest(&member);
        let node = self.nodes.entry(digest).or_insert_with(|| {
            let calls = member.raft.pending_calls();
            Rc::new(Node {
                member,
                digest,
                calls,
            })
        });
        Rc::clone(node)
    }

    fn record_output(
        &self,
        index: usize,
        output: NodeOutput,
        slots: &BTreeMap<RequestId, RequestId>,
        step: &mut Step,
    ) {
        match output {
            NodeOutput::Send { id, to, request } => {
                let id = slots.get(&id).copied().map(RequestSlot::from_id);
                let is_unsupported = is_pre_vote(&request) && self.bounds.is_older(to);
                step.messages.extend(match (is_unsupported, id) {
                    (false, id) => Some(Message::request(index, to, id, request)),
                    (true, Some(id)) => {
                        Some(Message::response(to, index, id, Err(RequestFailure::Unsupported)))
                    }
                    (true, None) => None,
                });
            }
            NodeOutput::Respond { call, response } => {
                let requester = network::decode_call_id(call);
                let message =
                    requester.map(|(requester, id)| Message::response(index, requester, id, Ok(response)));
                step.messages.extend(message);
            }
            NodeOutput::Committed(end) => step.committed.push(end),
            NodeOutput::Failed(_) => step.has_failed = true,
        }
    }
}

fn is_same_for_invariants(before: &Member, after: &Member) -> bool {
    let observable = |member: &Member| {
        let raft = &member.raft;
        let is_leader = raft.role() == RoleName::Leader;
        (
            raft.epoch(),
            raft.voted(),
            raft.leader(),
            is_leader,
            raft.high_watermark(),
        )
    };
    observable(before) == observable(after)
        && (before.disk.synced, &before.disk.log) == (after.disk.synced, &after.disk.log)
}

fn is_pre_vote(request: &AnyRequest) -> bool {
    matches!(request, AnyRequest::Vote(vote) if vote.topics[0].partitions[0].pre_vote)
}
