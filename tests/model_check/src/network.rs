//! In-flight messages. Delivery is optional and requests can time out, so message loss needs no action of its
//! own.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode, QuorumEpochTopic, QuorumTopic};
use kraft_bridge_raft::quorum::{CallId, Raft, RequestFailure, RequestId, RoleName};

use crate::digest::digest;

/// The content of a message.
#[derive(Debug)]
pub enum Content {
    /// A request.
    Request(AnyRequest),
    /// A response, or the reason why there is none.
    Response(Result<AnyResponse, RequestFailure>),
}

/// The content with its digest.
#[derive(Debug)]
struct Payload {
    content: Content,
    digest: u64,
}

/// A message.
#[derive(Clone)]
pub struct Message {
    from: u8,
    to: u8,
    /// The slot of the request that this is or responds to; `None` for an abandoned request.
    pub id: Option<RequestSlot>,
    payload: Rc<Payload>,
}

/// A canonical request id from a small range; see [`request_slot`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestSlot(u8);

/// Returns the slot of a request. At most one fetch and one other request are in flight to each node.
pub fn request_slot(to: usize, is_fetch: bool) -> RequestSlot {
    RequestSlot(2 * to_u8(to) + u8::from(is_fetch))
}

impl RequestSlot {
    /// Returns the id that the state machine uses.
    pub fn id(self) -> RequestId {
        RequestId(self.0.into())
    }

    /// Converts a request id that is already canonical.
    ///
    /// # Panics
    ///
    /// Panics if the id is not canonical.
    pub fn from_id(id: RequestId) -> RequestSlot {
        RequestSlot(u8::try_from(id.0).expect("request ids are canonicalized when sent"))
    }
}

fn to_u8(node: usize) -> u8 {
    u8::try_from(node).expect("the model has few nodes")
}

impl Message {
    /// Creates a request message.
    ///
    /// # Panics
    ///
    /// Panics if the request cannot be encoded, which nodes never cause.
    pub fn request(from: usize, to: usize, id: Option<RequestSlot>, request: AnyRequest) -> Message {
        let newest = request.api().known.as_ref().map_or(0, |known| *known.end());
        let frame = request
            .frame(newest, 0, None)
            .expect("nodes only send encodable requests");
        Message::new(from, to, id, Content::Request(request), &frame)
    }

    /// Creates a response message.
    ///
    /// # Panics
    ///
    /// Panics if the response cannot be encoded, which nodes never cause.
    pub fn response(
        from: usize,
        to: usize,
        id: RequestSlot,
        outcome: Result<AnyResponse, RequestFailure>,
    ) -> Message {
        let frame = match &outcome {
            Ok(response) => response
                .frame(newest_version(response), 0)
                .expect("nodes only send encodable responses"),
            Err(_) => Vec::new(),
        };
        Message::new(from, to, Some(id), Content::Response(outcome), &frame)
    }

    fn new(from: usize, to: usize, id: Option<RequestSlot>, content: Content, frame: &[u8]) -> Message {
        let is_request = matches!(content, Content::Request(_));
        let digest = digest(&(is_request, frame));
        Message {
            from: to_u8(from),
            to: to_u8(to),
            id,
            payload: Rc::new(Payload { content, digest }),
        }
    }

    /// Returns the sender's index.
    pub fn from(&self) -> usize {
        self.from.into()
    }

    /// Returns the recipient's index.
    pub fn to(&self) -> usize {
        self.to.into()
    }

    /// Returns the content.
    pub fn content(&self) -> &Content {
        &self.payload.content
    }

    /// Returns true if this is a request.
    pub fn is_request(&self) -> bool {
        matches!(self.payload.content, Content::Request(_))
    }

    /// Returns true if this is the given node's request in the given slot, or the response to it.
    pub fn belongs_to(&self, node: usize, id: RequestSlot) -> bool {
        self.id == Some(id) && self.requester() == node
    }

    /// Returns the index of the node that sent the request.
    pub fn requester(&self) -> usize {
        match self.payload.content {
            Content::Request(_) => self.from(),
            Content::Response(_) => self.to(),
        }
    }

    /// Returns true if this is an abandoned request that its recipient, `raft`, will always ignore as stale.
    pub fn is_obsolete(&self, raft: &Raft) -> bool {
        let Content::Request(request) = self.content() else {
            return false;
        };
        if self.id.is_some() {
            return false;
        }
        let (epoch, node_id) = (raft.epoch(), raft.replica().id);
        let (request_epoch, is_settled) = match request {
            AnyRequest::Vote(vote) => {
                let partition = &vote.topics[0].partitions[0];
                // A node that knows the leader of an epoch grants no other vote in that epoch.
                let has_decided = raft.voted().is_some() || raft.leader().is_some();
                (partition.replica_epoch, partition.pre_vote || has_decided)
            }
            AnyRequest::Fetch(fetch) => {
                let can_be_leader = matches!(raft.role(), RoleName::Candidate | RoleName::Leader);
                (fetch.topics[0].partitions[0].current_leader_epoch, !can_be_leader)
            }
            AnyRequest::BeginQuorumEpoch(begin) => {
                let follows = raft.role() == RoleName::Follower && raft.leader() != Some(node_id);
                (begin.topics[0].partitions[0].leader_epoch, follows)
            }
            AnyRequest::EndQuorumEpoch(end) => (end.topics[0].partitions[0].leader_epoch, false),
            _ => return false,
        };
        request_epoch < epoch || request_epoch == epoch && is_settled
    }

    /// Returns true if this response only acknowledges the request. Its delivery time affects nothing else.
    pub fn is_plain_ack(&self, requester: &Raft) -> bool {
        let Content::Response(Ok(response)) = self.content() else {
            return false;
        };
        let (error, topics) = match response {
            AnyResponse::BeginQuorumEpoch(begun) => (begun.error_code, &begun.topics),
            AnyResponse::EndQuorumEpoch(ended) => (ended.error_code, &ended.topics),
            _ => return false,
        };
        let partition = QuorumEpochTopic::only_metadata_log(topics);
        error == ErrorCode::None
            && partition.is_some_and(|partition| {
                partition.error_code == ErrorCode::None && partition.leader_epoch == requester.epoch()
            })
    }

    fn key(&self) -> (u8, u8, Option<RequestSlot>, u64) {
        (self.from, self.to, self.id, self.payload.digest)
    }
}

/// Returns the highest supported version of a response's API.
fn newest_version(response: &AnyResponse) -> i16 {
    use kraft_bridge_protocol::messages::Message as _;
    use kraft_bridge_protocol::rpc::{
        BeginQuorumEpochRequest, EndQuorumEpochRequest, FetchRequest, VoteRequest,
    };
    match response {
        AnyResponse::Fetch(_) => *FetchRequest::VERSIONS.end(),
        AnyResponse::Vote(_) => *VoteRequest::VERSIONS.end(),
        AnyResponse::BeginQuorumEpoch(_) => *BeginQuorumEpochRequest::VERSIONS.end(),
        AnyResponse::EndQuorumEpoch(_) => *EndQuorumEpochRequest::VERSIONS.end(),
        other => unreachable!("nodes in the model never send {other:?}"),
    }
}

/// Returns the call id that encodes a requester and its request slot.
pub fn call_id(requester: usize, id: Option<RequestSlot>) -> CallId {
    let encoded = id.map(|id| u64::from(to_u8(requester)) * SLOTS_MAX + id.id().0);
    CallId(encoded.unwrap_or(u64::MAX))
}

/// Decodes a call id into requester and slot. Returns `None` for an abandoned request.
pub fn decode_call_id(call: CallId) -> Option<(usize, RequestSlot)> {
    let requester = usize::try_from(call.0 / SLOTS_MAX).expect("the model has few nodes");
    (call.0 != u64::MAX).then(|| (requester, RequestSlot::from_id(RequestId(call.0 % SLOTS_MAX))))
}

/// An upper bound on the number of a node's in-flight requests.
pub const SLOTS_MAX: u64 = 1 << 8;

impl PartialEq for Message {
    fn eq(&self, other: &Message) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Message {}

impl PartialOrd for Message {
    fn partial_cmp(&self, other: &Message) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Message {
    fn cmp(&self, other: &Message) -> std::cmp::Ordering {
        self.key().cmp(&other.key())
    }
}

impl Hash for Message {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.key().hash(hasher);
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} to {}: {:?}", self.from, self.to, self.content())
    }
}
