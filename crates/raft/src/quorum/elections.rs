//! Requesting, granting and counting votes and pre-votes.
//!
//! | role of the voter | grants a pre-vote | grants a vote in its epoch |
//! |---|---|---|
//! | Leader | no | no |
//! | Follower | if it never fetched from its leader or lost it, and the candidate's log is up to date | no |
//! | Candidate, Resigned | if the candidate's log is up to date | no |
//! | Unattached, Prospective | if the candidate's log is up to date | to the same candidate again; otherwise if no leader is known and the candidate's log is up to date |
//!
//! A vote is binding for its epoch and is persisted before the response. A pre-vote is not binding.
//!
//! Simultaneous candidates may split the vote. Each detects this as soon as the other voters have rejected it
//! or are unreachable (such as a killed leader), and retries in its own time slot.
//!
//! Source: KIP-595, KIP-996.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, QuorumTopic, VotePartition, VotePartitionResponse, VoteRequest,
    VoteResponse, VoteTopic, VoteTopicResponse,
};
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch, Uuid};

use super::outbox::RequestKind;
use super::responses::ResponseOutcome;
use super::roles::{Role, Votes};
use super::{ANY_DIRECTORY, Raft, ReplicaKey};

impl Raft {
    pub(super) fn handle_vote(
        &mut self,
        listener: &str,
        request: &VoteRequest,
    ) -> Result<VoteResponse, ErrorCode> {
        self.check_cluster(request.cluster_id.as_deref())?;
        let requested = VoteTopic::only_metadata_log(&request.topics).ok_or(ErrorCode::InvalidRequest)?;
        let (error_code, vote_granted) = match self.process_vote(request.voter_id, requested) {
            Ok(vote_granted) => (ErrorCode::None, vote_granted),
            Err(error_code) => (error_code, false),
        };
        let partition = VotePartitionResponse {
            error_code,
            leader_id: self.advertised_leader(),
            leader_epoch: self.epoch,
            vote_granted,
            ..Default::default()
        };
        Ok(VoteResponse {
            topics: VoteTopicResponse::metadata_log(partition),
            node_endpoints: self.leader_endpoint(listener),
            ..Default::default()
        })
    }

    fn process_vote(&mut self, voter: Option<NodeId>, requested: &VotePartition) -> Result<bool, ErrorCode> {
        let (epoch, last_epoch) = (requested.replica_epoch, requested.last_offset_epoch);
        let is_valid = requested.last_offset.0 >= 0
            && last_epoch >= Epoch(0)
            && (last_epoch < epoch || requested.pre_vote && last_epoch == epoch)
            && requested.replica_id >= NodeId(0);
        if !is_valid {
            return Err(ErrorCode::InvalidRequest);
        }
        if epoch < self.epoch {
            return Err(ErrorCode::FencedLeaderEpoch);
        }
        if epoch > self.epoch {
            self.become_unattached(epoch, None);
        }
        self.check_voter_key(voter, requested.voter_directory_id)?;
        let candidate = ReplicaKey {
            id: requested.replica_id,
            directory: requested.replica_directory_id,
        };
        let candidate_end = OffsetAndEpoch {
            epoch: last_epoch,
            offset: requested.last_offset,
        };
        Ok(if requested.pre_vote {
            self.grants_pre_vote(candidate_end)
        } else {
            self.vote_for(candidate, candidate_end)
        })
    }

    fn grants_pre_vote(&self, candidate_end: OffsetAndEpoch) -> bool {
        let has_no_leader = match &self.role {
            Role::Leader(_) => false,
            Role::Follower(follower) => !follower.has_fetched || follower.leader_lost.is_some(),
            _ => true,
        };
        has_no_leader && (candidate_end >= self.log_end() || mutant!(VotesForShorterLogs))
    }

    fn vote_for(&mut self, candidate: ReplicaKey, candidate_end: OffsetAndEpoch) -> bool {
        if !matches!(self.role, Role::Unattached(_) | Role::Prospective(_)) {
            return false;
        }
        if let Some(voted) = self.voted
            && !mutant!(VotesTwice)
        {
            let is_same_directory =
                voted.directory == ANY_DIRECTORY || voted.directory == candidate.directory;
            return voted.id == candidate.id && is_same_directory;
        }
        let is_shorter = candidate_end < self.log_end() && !mutant!(VotesForShorterLogs);
        if self.leader().is_some() || is_shorter {
            return false;
        }
        self.voted = Some(candidate);
        self.become_unattached(self.epoch, None);
        true
    }

    /// Checks that a request addressed to a specific voter is addressed to this one.
    pub(super) fn check_voter_key(&self, id: Option<NodeId>, directory: Uuid) -> Result<(), ErrorCode> {
        let local = self.config.replica;
        let is_addressee = id.is_none_or(|id| id == local.id)
            && (directory == ANY_DIRECTORY || directory == local.directory);
        is_addressee.then_some(()).ok_or(ErrorCode::InvalidVoterKey)
    }

    /// Sends a Vote request to every voter that has not responded.
    pub(super) fn request_votes(&mut self) {
        let (votes, pre_vote) = match &self.role {
            Role::Prospective(prospective) => (&prospective.votes, true),
            Role::Candidate(candidate) if !candidate.has_lost => (&candidate.votes, false),
            _ => return,
        };
        let pending: Vec<ReplicaKey> = self
            .voters
            .current()
            .keys()
            .filter(|voter| !votes.has_responded(voter.id))
            .collect();
        for voter in pending {
            let request = AnyRequest::Vote(self.vote_request(voter, pre_vote));
            self.send_to_voter(
                voter.id,
                RequestKind::Vote {
                    voter: voter.id,
                    pre_vote,
                },
                request,
            );
        }
    }

    fn vote_request(&self, voter: ReplicaKey, pre_vote: bool) -> VoteRequest {
        let end = self.log_end();
        let partition = VotePartition {
            replica_epoch: self.epoch,
            replica_id: self.local_id(),
            replica_directory_id: self.config.replica.directory,
            voter_directory_id: voter.directory,
            last_offset_epoch: end.epoch,
            last_offset: end.offset,
            pre_vote,
            ..Default::default()
        };
        VoteRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            voter_id: Some(voter.id),
            topics: VoteTopic::metadata_log(partition),
            ..Default::default()
        }
    }

    /// Handles the response to a vote or pre-vote that is still in flight.
    pub(super) fn handle_vote_response(
        &mut self,
        voter: NodeId,
        pre_vote: bool,
        response: &AnyResponse,
    ) -> ResponseOutcome {
        let AnyResponse::Vote(response) = response else {
            return ResponseOutcome::Failed;
        };
        let Some(partition) = VoteTopicResponse::only_metadata_log(&response.topics) else {
            return self.handle_top_level_error(response.error_code);
        };
        let endpoints = Raft::find_leader_endpoint(&response.node_endpoints, partition.leader_id);
        let outcome = self.handle_common_response(
            partition.error_code,
            partition.leader_epoch,
            partition.leader_id,
            endpoints,
        );
        match outcome {
            ResponseOutcome::Payload => self.record_vote(voter, pre_vote, partition.vote_granted),
            // Another replica is at the voter's endpoint and cannot vote for it. The voter may return.
            ResponseOutcome::Done if partition.error_code == ErrorCode::InvalidVoterKey => {
                return ResponseOutcome::Failed;
            }
            _ => {}
        }
        outcome
    }

    pub(super) fn record_vote(&mut self, voter: NodeId, pre_vote: bool, is_granted: bool) {
        match &mut self.role {
            Role::Prospective(prospective) if pre_vote => {
                prospective.votes.record(voter, is_granted);
                self.count_pre_votes();
            }
            Role::Candidate(candidate) if !pre_vote => {
                candidate.votes.record(voter, is_granted);
                self.count_votes();
            }
            _ => {}
        }
    }

    /// Records an unreachable voter. It is retried, but not waited for once another voter has rejected.
    pub(super) fn record_unreachable_voter(&mut self, voter: NodeId, pre_vote: bool) {
        match &mut self.role {
            Role::Prospective(prospective) if pre_vote => {
                prospective.votes.unreachable.insert(voter);
                self.count_pre_votes();
            }
            Role::Candidate(candidate) if !pre_vote => {
                candidate.votes.unreachable.insert(voter);
                self.count_votes();
            }
            _ => {}
        }
    }

    /// Handles a voter without pre-vote support, of which it is known only that it is reachable.
    pub(super) fn handle_pre_vote_unsupported(&mut self, voter: NodeId) {
        if let Role::Prospective(prospective) = &self.role {
            let is_granted = prospective.counts_unsupported;
            self.record_vote(voter, true, is_granted);
        }
    }

    pub(super) fn count_pre_votes(&mut self) {
        let Role::Prospective(prospective) = &self.role else {
            return;
        };
        let votes = &prospective.votes;
        if self.count_voters(&votes.granted) >= self.voters.current().majority() {
            self.become_candidate();
        } else if self.is_election_lost(votes) {
            self.abandon_pre_vote();
        }
    }

    pub(super) fn count_votes(&mut self) {
        let Role::Candidate(candidate) = &self.role else {
            return;
        };
        let votes = &candidate.votes;
        if self.count_voters(&votes.granted) >= self.voters.current().majority() {
            let granting = votes.granted.clone();
            self.become_leader(&granting);
        } else if !candidate.has_lost && self.is_election_lost(votes) {
            let retry = self.retry_deadline(candidate.attempts);
            if let Role::Candidate(candidate) = &mut self.role {
                candidate.has_lost = true;
                candidate.election_deadline = retry;
            }
        }
    }

    /// Returns the time at which a defeated candidate retries. A winner announces itself before then. Each
    /// voter has its own time slot, to avoid another split vote, and the slots grow with each attempt.
    fn retry_deadline(&mut self, attempts: u32) -> Duration {
        let timeouts = self.config.timeouts;
        let voters = self.voters.current();
        let window = (timeouts.lost_leader_delay * (2 << attempts.min(10))).min(timeouts.backoff_max);
        let slot = window / u32::try_from(voters.len().max(1)).expect("the number of voters fits in u32");
        let earlier = voters.ids().take_while(|id| *id != self.local_id()).count();
        let begin = slot * u32::try_from(earlier).expect("the number of voters fits in u32");
        self.after(timeouts.lost_leader_delay + begin) + self.random.up_to(slot / 2)
    }

    /// Returns true if a majority can no longer be reached. Unreachable voters count as rejections only after
    /// a real rejection; until then retrying is the best option.
    fn is_election_lost(&self, votes: &Votes) -> bool {
        let voters = self.voters.current();
        let rejected = self.count_voters(&votes.rejected);
        let unreachable = match rejected {
            0 => 0,
            _ => self.count_voters(&votes.unreachable),
        };
        voters.len() - rejected - unreachable < voters.majority()
    }

    /// Returns how many of `ids` are current voters.
    fn count_voters(&self, ids: &BTreeSet<NodeId>) -> usize {
        let voters = self.voters.current();
        ids.iter().filter(|id| voters.get(**id).is_some()).count()
    }
}
