//! BeginQuorumEpoch and EndQuorumEpoch: a leader announces its election and its resignation to the voters.
//!
//! Source: KIP-595, KIP-853.

use std::time::Duration;

use kraft_bridge_protocol::control::VoterEndpoint;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, BeginEpochPartition, BeginEpochTopic, BeginQuorumEpochRequest,
    BeginQuorumEpochResponse, EndEpochPartition, EndEpochTopic, EndQuorumEpochRequest,
    EndQuorumEpochResponse, ErrorCode, LeaderEndpoint, PreferredCandidate, QuorumEpochPartition,
    QuorumEpochTopic, QuorumTopic,
};
use kraft_bridge_protocol::{Epoch, NodeId};

use super::outbox::RequestKind;
use super::responses::ResponseOutcome;
use super::roles::{LostLeader, Role};
use super::{ANY_DIRECTORY, Listener, Raft, ReplicaKey};

impl Raft {
    pub(super) fn handle_begin_epoch(
        &mut self,
        listener: &str,
        request: &BeginQuorumEpochRequest,
    ) -> Result<BeginQuorumEpochResponse, ErrorCode> {
        self.check_cluster(request.cluster_id.as_deref())?;
        let partition =
            BeginEpochTopic::only_metadata_log(&request.topics).ok_or(ErrorCode::InvalidRequest)?;
        let endpoint = self.matching_endpoint(&request.leader_endpoints);
        let outcome = self
            .handle_announced_epoch(partition.leader_epoch, partition.leader_id, endpoint)
            .and_then(|()| self.check_voter_key(request.voter_id, partition.voter_directory_id));
        let (topics, node_endpoints) = self.epoch_response(listener, outcome);
        Ok(BeginQuorumEpochResponse {
            topics,
            node_endpoints,
            ..Default::default()
        })
    }

    pub(super) fn handle_end_epoch(
        &mut self,
        listener: &str,
        request: &EndQuorumEpochRequest,
    ) -> Result<EndQuorumEpochResponse, ErrorCode> {
        self.check_cluster(request.cluster_id.as_deref())?;
        let partition = EndEpochTopic::only_metadata_log(&request.topics).ok_or(ErrorCode::InvalidRequest)?;
        let endpoint = self.matching_endpoint(&request.leader_endpoints);
        let outcome = self.handle_announced_epoch(partition.leader_epoch, partition.leader_id, endpoint);
        if outcome.is_ok() {
            self.schedule_succession(partition);
        }
        let (topics, node_endpoints) = self.epoch_response(listener, outcome);
        Ok(EndQuorumEpochResponse {
            topics,
            node_endpoints,
            ..Default::default()
        })
    }

    /// Handles the epoch and endpoint that a leader announces for itself.
    fn handle_announced_epoch(
        &mut self,
        epoch: Epoch,
        leader: NodeId,
        endpoint: Option<Endpoint>,
    ) -> Result<(), ErrorCode> {
        if epoch < self.epoch {
            return Err(ErrorCode::FencedLeaderEpoch);
        }
        if leader < NodeId(0) {
            return Err(ErrorCode::InvalidRequest);
        }
        let is_accepted = self.maybe_transition(epoch, Some(leader), endpoint);
        is_accepted.then_some(()).ok_or(ErrorCode::UnknownServerError)
    }

    /// Returns the endpoint among `endpoints` whose listener name matches this node's first listener.
    pub(super) fn matching_endpoint(&self, endpoints: &[VoterEndpoint]) -> Option<Endpoint> {
        let listener = &self.config.listeners[0].name;
        let matching = endpoints
            .iter()
            .find(|endpoint| endpoint.name.eq_ignore_ascii_case(listener));
        Some(Listener::from(matching?).endpoint)
    }

    fn epoch_response(
        &self,
        listener: &str,
        outcome: Result<(), ErrorCode>,
    ) -> (Vec<QuorumEpochTopic>, Vec<LeaderEndpoint>) {
        let partition = QuorumEpochPartition {
            error_code: outcome.err().unwrap_or(ErrorCode::None),
            leader_id: self.advertised_leader(),
            leader_epoch: self.epoch,
            ..Default::default()
        };
        (
            QuorumEpochTopic::metadata_log(partition),
            self.leader_endpoint(listener),
        )
    }

    /// Schedules an election according to this node's position among the preferred successors.
    fn schedule_succession(&mut self, partition: &EndEpochPartition) {
        let timeouts = &self.config.timeouts;
        let delay = if self.defers_succession {
            timeouts.succession_delay.max(2 * timeouts.election)
        } else {
            timeouts.succession_delay
        };
        let election_deadline = self.after(self.successor_delay(partition) + delay);
        if let Role::Follower(follower) = &mut self.role
            && follower.leader.id == partition.leader_id
        {
            follower.leader_lost = Some(LostLeader {
                election_deadline,
                attempts: 0,
            });
        }
    }

    fn successor_delay(&self, partition: &EndEpochPartition) -> Duration {
        let local = self.config.replica;
        let is_local = |candidate: &PreferredCandidate| {
            let directory = candidate.candidate_directory_id;
            candidate.candidate_id == local.id && (directory == ANY_DIRECTORY || directory == local.directory)
        };
        let (length, position) = if partition.preferred_candidates.is_empty() {
            let position = partition
                .preferred_successors
                .iter()
                .position(|id| *id == local.id);
            (partition.preferred_successors.len(), position)
        } else {
            let position = partition.preferred_candidates.iter().position(is_local);
            (partition.preferred_candidates.len(), position)
        };
        let backoff_max = self.config.timeouts.backoff_max;
        match position {
            _ if length == 0 => Duration::ZERO,
            Some(0) => Duration::ZERO,
            Some(position) => {
                let steps = u32::try_from(length - position).unwrap_or(u32::MAX).min(20);
                backoff_max / (1 << steps)
            }
            None => backoff_max,
        }
    }

    /// Sends BeginQuorumEpoch (leader) or EndQuorumEpoch (resigned) to the voters that have not acknowledged
    /// it.
    pub(super) fn notify_voters(&mut self) {
        match &self.role {
            Role::Leader(leader) => {
                for voter in leader.unacknowledged.clone() {
                    let request = AnyRequest::BeginQuorumEpoch(self.begin_epoch_request(voter));
                    self.send_to_voter(voter, RequestKind::BeginEpoch { voter }, request);
                }
            }
            Role::Resigned(resigned) => {
                let request = self.end_epoch_request(&resigned.successors);
                for voter in resigned.unacknowledged.clone() {
                    let request = AnyRequest::EndQuorumEpoch(request.clone());
                    self.send_to_voter(voter, RequestKind::EndEpoch { voter }, request);
                }
            }
            _ => {}
        }
    }

    fn begin_epoch_request(&self, voter: NodeId) -> BeginQuorumEpochRequest {
        let directory = self.voters.current().get(voter).map(|voter| voter.directory);
        let partition = BeginEpochPartition {
            voter_directory_id: directory.unwrap_or(ANY_DIRECTORY),
            leader_id: self.local_id(),
            leader_epoch: self.epoch,
            ..Default::default()
        };
        BeginQuorumEpochRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            voter_id: Some(voter),
            topics: BeginEpochTopic::metadata_log(partition),
            leader_endpoints: self.local_endpoints(),
            ..Default::default()
        }
    }

    fn end_epoch_request(&self, successors: &[ReplicaKey]) -> EndQuorumEpochRequest {
        let candidate = |successor: &ReplicaKey| PreferredCandidate {
            candidate_id: successor.id,
            candidate_directory_id: successor.directory,
            ..Default::default()
        };
        let partition = EndEpochPartition {
            leader_id: self.local_id(),
            leader_epoch: self.epoch,
            preferred_successors: successors.iter().map(|successor| successor.id).collect(),
            preferred_candidates: successors.iter().map(candidate).collect(),
            ..Default::default()
        };
        EndQuorumEpochRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            topics: EndEpochTopic::metadata_log(partition),
            leader_endpoints: self.local_endpoints(),
            ..Default::default()
        }
    }

    pub(super) fn local_endpoints(&self) -> Vec<VoterEndpoint> {
        self.config.listeners.iter().map(Listener::to_wire).collect()
    }

    pub(super) fn handle_begin_epoch_response(
        &mut self,
        voter: NodeId,
        response: &AnyResponse,
    ) -> ResponseOutcome {
        let AnyResponse::BeginQuorumEpoch(response) = response else {
            return ResponseOutcome::Failed;
        };
        let partition = QuorumEpochTopic::only_metadata_log(&response.topics);
        let outcome = self.handle_epoch_response(response.error_code, partition, &response.node_endpoints);
        if outcome != ResponseOutcome::Failed
            && let Role::Leader(leader) = &mut self.role
        {
            leader.unacknowledged.remove(&voter);
        }
        outcome
    }

    pub(super) fn handle_end_epoch_response(
        &mut self,
        voter: NodeId,
        response: &AnyResponse,
    ) -> ResponseOutcome {
        let AnyResponse::EndQuorumEpoch(response) = response else {
            return ResponseOutcome::Failed;
        };
        let partition = QuorumEpochTopic::only_metadata_log(&response.topics);
        let outcome = self.handle_epoch_response(response.error_code, partition, &response.node_endpoints);
        if outcome != ResponseOutcome::Failed
            && let Role::Resigned(resigned) = &mut self.role
        {
            resigned.unacknowledged.remove(&voter);
        }
        outcome
    }

    fn handle_epoch_response(
        &mut self,
        error_code: ErrorCode,
        partition: Option<&QuorumEpochPartition>,
        endpoints: &[LeaderEndpoint],
    ) -> ResponseOutcome {
        let Some(partition) = partition else {
            return self.handle_top_level_error(error_code);
        };
        let endpoint = Raft::find_leader_endpoint(endpoints, partition.leader_id);
        self.handle_common_response(
            partition.error_code,
            partition.leader_epoch,
            partition.leader_id,
            endpoint,
        )
    }
}
