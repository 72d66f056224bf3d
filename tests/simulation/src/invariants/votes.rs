//! Epochs and votes: neither is ever taken back, and both are on disk before anybody hears of them.
//!
//! Source: KIP-595; KAFKA-15312 (`quorum-state` must be synced before an answer).

use std::collections::BTreeMap;
use std::fmt;

use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};
use kraft_bridge_protocol::{Epoch, NodeId, Uuid};
use kraft_bridge_raft::quorum::ReplicaKey;
use kraft_bridge_raft::storage::file_names::QUORUM_STATE;
use kraft_bridge_raft::storage::quorum_state::QuorumState;

use super::{Invariant, Seen, View};
use crate::words::{of_request, of_response};

/// What each directory has seen.
#[derive(Debug, Default)]
pub(super) struct Votes {
    epochs: BTreeMap<ReplicaKey, Epoch>,
    votes: BTreeMap<(ReplicaKey, Epoch), ReplicaKey>,
    /// What each host's `quorum-state` said when it was read last: it is asked for far more often than it changes.
    files: BTreeMap<usize, (Option<Vec<u8>>, OnDisk)>,
}

/// What is on disk.
#[derive(Clone, Copy, Debug, Default)]
struct OnDisk {
    epoch: Epoch,
    leader: Option<NodeId>,
    voted: Option<NodeId>,
}

impl Invariant for Votes {
    fn sentence(&self) -> &'static str {
        "epochs and votes are never taken back, and durable before they are told"
    }

    fn see(&mut self, view: &View<'_>, seen: &Seen<'_>) -> Result<(), String> {
        match seen {
            Seen::Started | Seen::Stepped => self.check_memory(view),
            Seen::Sends { request } => check_request(view, self.durable(view), request),
            Seen::Answers { request, response } => check_answer(view, self.durable(view), request, response),
            _ => Ok(()),
        }
    }
}

impl Votes {
    fn check_memory(&mut self, view: &View<'_>) -> Result<(), String> {
        let raft = view.raft();
        let (own, epoch) = (raft.replica(), raft.epoch());
        let newest = self.epochs.entry(own).or_insert(epoch);
        if epoch < *newest {
            return Err(format!("goes back from epoch {newest} to {epoch}"));
        }
        *newest = epoch;
        if let Some(voted) = raft.voted() {
            let known = self.votes.entry((own, epoch)).or_insert(voted);
            // A candidate that has lost votes for the winner.
            if known.id == own.id && raft.leader() == Some(voted.id) {
                *known = voted;
            }
            let known = *known;
            // With static voters a vote is for a node, whatever its directory.
            let is_directory_known = [known, voted].iter().all(|key| key.directory != Uuid::ZERO);
            if known.id != voted.id || is_directory_known && known != voted {
                return Err(format!(
                    "votes for {voted:?} in epoch {epoch}, where it voted for {known:?}"
                ));
            }
        }
        Ok(())
    }

    fn durable(&mut self, view: &View<'_>) -> OnDisk {
        let content = view.host().disk.durable(QUORUM_STATE);
        match self.files.get(&view.at) {
            Some((known, on_disk)) if *known == content => *on_disk,
            _ => {
                let on_disk = OnDisk::read(content.as_deref());
                self.files.insert(view.at, (content, on_disk));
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
            "on disk are epoch {epoch}, leader {leader:?} and vote {voted:?}"
        )
    }
}

fn check_request(view: &View<'_>, on_disk: OnDisk, request: &AnyRequest) -> Result<(), String> {
    let own = view.host().key().id;
    let (epoch, is_durable) = match request {
        AnyRequest::Vote(request) => {
            let asked = &request.topics[0].partitions[0];
            (asked.replica_epoch, asked.pre_vote || on_disk.voted == Some(own))
        }
        AnyRequest::BeginQuorumEpoch(request) => (
            request.topics[0].partitions[0].leader_epoch,
            on_disk.leader == Some(own),
        ),
        AnyRequest::EndQuorumEpoch(request) => (
            request.topics[0].partitions[0].leader_epoch,
            on_disk.leader == Some(own),
        ),
        AnyRequest::Fetch(request) => {
            let asked = &request.topics[0].partitions[0];
            let durable_end = view.host().kept.durable_end;
            (asked.current_leader_epoch, asked.fetch_offset <= durable_end)
        }
        _ => return Ok(()),
    };
    match is_durable && epoch == on_disk.epoch {
        true => Ok(()),
        false => Err(format!(
            "sends {}, while {on_disk}, and records below {}",
            of_request(request),
            view.host().kept.durable_end
        )),
    }
}

fn check_answer(
    view: &View<'_>,
    on_disk: OnDisk,
    request: &AnyRequest,
    response: &AnyResponse,
) -> Result<(), String> {
    let own = view.host().key().id;
    let is_durable = match (request, response) {
        (AnyRequest::Vote(request), AnyResponse::Vote(response)) => {
            let (Some(topic), asked) = (response.topics.first(), &request.topics[0].partitions[0]) else {
                return Ok(());
            };
            let answer = &topic.partitions[0];
            let is_vote = answer.vote_granted && !asked.pre_vote;
            answer.leader_epoch <= on_disk.epoch
                && (!is_vote || [on_disk.voted, on_disk.leader].contains(&Some(asked.replica_id)))
        }
        (_, AnyResponse::Fetch(response)) => response.responses.iter().all(|topic| {
            let answer = &topic.partitions[0].current_leader;
            let is_of_now = answer.leader_epoch == on_disk.epoch && answer.leader_id == Some(own);
            answer.leader_epoch <= on_disk.epoch && (!is_of_now || on_disk.leader == Some(own))
        }),
        _ => true,
    };
    match is_durable {
        true => Ok(()),
        false => Err(format!("answers {}, while {on_disk}", of_response(response))),
    }
}
