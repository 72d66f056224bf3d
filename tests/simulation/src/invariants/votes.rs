//! Epochs and votes never regress, and both are durable before they are sent.
//!
//! Source: KIP-595; KAFKA-15312 (`quorum-state` must be synced before a response).

use std::collections::BTreeMap;
use std::fmt;

use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};
use kraft_bridge_protocol::{Epoch, NodeId, Uuid};
use kraft_bridge_raft::quorum::ReplicaKey;
use kraft_bridge_raft::storage::file_names::QUORUM_STATE;
use kraft_bridge_raft::storage::quorum_state::QuorumState;

use super::{CheckContext, Invariant, Observation};
use crate::describe::{describe_request, describe_response};

/// The epochs and votes of each directory.
#[derive(Debug, Default)]
pub(super) struct Votes {
    epochs: BTreeMap<ReplicaKey, Epoch>,
    votes: BTreeMap<(ReplicaKey, Epoch), ReplicaKey>,
    /// A cache of each host's parsed `quorum-state`, which is read far more often than it changes.
    files: BTreeMap<usize, (Option<Vec<u8>>, OnDisk)>,
}

/// The durable election state.
#[derive(Clone, Copy, Debug, Default)]
struct OnDisk {
    epoch: Epoch,
    leader: Option<NodeId>,
    voted: Option<NodeId>,
}

impl Invariant for Votes {
    fn description(&self) -> &'static str {
        "epochs and votes never regress, and are durable before they are sent"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        match event {
            Observation::Started | Observation::Stepped => self.check_memory(context),
            Observation::RequestSent { request } => check_request(context, self.durable(context), request),
            Observation::ResponseSent { request, response } => {
                check_response(context, self.durable(context), request, response)
            }
            _ => Ok(()),
        }
    }
}

impl Votes {
    fn check_memory(&mut self, context: &CheckContext<'_>) -> Result<(), String> {
        let raft = context.raft();
        let (replica, epoch) = (raft.replica(), raft.epoch());
        let newest = self.epochs.entry(replica).or_insert(epoch);
        if epoch < *newest {
            return Err(format!("epoch decreases from {newest} to {epoch}"));
        }
        *newest = epoch;
        if let Some(voted) = raft.voted() {
            let known = self.votes.entry((replica, epoch)).or_insert(voted);
            // A candidate that lost the election records its vote for the winner.
            if known.id == replica.id && raft.leader() == Some(voted.id) {
                *known = voted;
            }
            let known = *known;
            // In a static quorum a vote is for a node id, regardless of the directory.
            let is_directory_known = [known, voted].iter().all(|key| key.directory != Uuid::ZERO);
            if known.id != voted.id || is_directory_known && known != voted {
                return Err(format!(
                    "votes for {voted:?} in epoch {epoch} after voting for {known:?}"
                ));
            }
        }
        Ok(())
    }

    fn durable(&mut self, context: &CheckContext<'_>) -> OnDisk {
        let content = context.host().disk.durable(QUORUM_STATE);
        match self.files.get(&context.index) {
            Some((known, on_disk)) if *known == content => *on_disk,
            _ => {
                let on_disk = OnDisk::read(content.as_deref());
                self.files.insert(context.index, (content, on_disk));
                on_disk
            }
        }
    }
}

impl OnDisk {
    fn read(content: Option<&[u8]>) -> OnDisk {
        let state = content.and_then(|content| QuorumState::decode(std::str::from_utf8(content).ok()?).ok());
        let on_disk = state.map(|state| OnDisk {
            epoch: state.leader_epoch,
            leader: state.leader,
            voted: state.voted,
        });
        on_disk.unwrap_or_default()
    }
}

impl fmt::Display for OnDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let OnDisk { epoch, leader, voted } = self;
        write!(
            f,
            "the disk has epoch {epoch}, leader {leader:?} and vote {voted:?}"
        )
    }
}

fn check_request(context: &CheckContext<'_>, on_disk: OnDisk, request: &AnyRequest) -> Result<(), String> {
    let node_id = context.host().key().id;
    let (epoch, is_durable) = match request {
        AnyRequest::Vote(request) => {
            let requested = &request.topics[0].partitions[0];
            (
                requested.replica_epoch,
                requested.pre_vote || on_disk.voted == Some(node_id),
            )
        }
        AnyRequest::BeginQuorumEpoch(request) => (
            request.topics[0].partitions[0].leader_epoch,
            on_disk.leader == Some(node_id),
        ),
        AnyRequest::EndQuorumEpoch(request) => (
            request.topics[0].partitions[0].leader_epoch,
            on_disk.leader == Some(node_id),
        ),
        AnyRequest::Fetch(request) => {
            let requested = &request.topics[0].partitions[0];
            let durable_end = context.host().durable.durable_end;
            (
                requested.current_leader_epoch,
                requested.fetch_offset <= durable_end,
            )
        }
        _ => return Ok(()),
    };
    if is_durable && epoch == on_disk.epoch {
        Ok(())
    } else {
        Err(format!(
            "sends {}, while {on_disk}, and durable end offset {}",
            describe_request(request),
            context.host().durable.durable_end
        ))
    }
}

fn check_response(
    context: &CheckContext<'_>,
    on_disk: OnDisk,
    request: &AnyRequest,
    response: &AnyResponse,
) -> Result<(), String> {
    let node_id = context.host().key().id;
    let is_durable = match (request, response) {
        (AnyRequest::Vote(request), AnyResponse::Vote(response)) => {
            let (Some(topic), requested) = (response.topics.first(), &request.topics[0].partitions[0]) else {
                return Ok(());
            };
            let partition = &topic.partitions[0];
            let is_vote = partition.vote_granted && !requested.pre_vote;
            partition.leader_epoch <= on_disk.epoch
                && (!is_vote || [on_disk.voted, on_disk.leader].contains(&Some(requested.replica_id)))
        }
        (_, AnyResponse::Fetch(response)) => response.responses.iter().all(|topic| {
            let partition = &topic.partitions[0].current_leader;
            let claims_leadership =
                partition.leader_epoch == on_disk.epoch && partition.leader_id == Some(node_id);
            partition.leader_epoch <= on_disk.epoch && (!claims_leadership || on_disk.leader == Some(node_id))
        }),
        _ => true,
    };
    if is_durable {
        Ok(())
    } else {
        Err(format!(
            "responds with {}, while {on_disk}",
            describe_response(response)
        ))
    }
}
