//! The leader's handling of AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter.
//!
//! The checks run in the same order as in Kafka, so that the same request gets the same error:
//!
//! | check | error | add | remove | update |
//! |---|---|---|---|---|
//! | the cluster id matches | `INCONSISTENT_CLUSTER_ID` | ✓ | ✓ | ✓ |
//! | this node is the leader (update: of the given epoch) | `NOT_LEADER_OR_FOLLOWER` … | ✓ | ✓ | ✓ |
//! | valid id and directory; the leader's listener; a valid range | `INVALID_REQUEST` | ✓ | ids | ✓ |
//! | no change is in progress, and the epoch has a committed record | `REQUEST_TIMED_OUT` | ✓ | ✓ | ✓ |
//! | the quorum is dynamic (kraft.version 1) | `UNSUPPORTED_VERSION` | ✓ | ✓ | |
//! | the latest voter set is committed | `REQUEST_TIMED_OUT` | ✓ | ✓ | ✓ |
//! | the node is not a voter yet | `DUPLICATE_VOTER` | ✓ | | |
//! | the node responds to ApiVersions | `REQUEST_TIMED_OUT` | ✓ | | |
//! | the node supports the current kraft.version | `INVALID_REQUEST` | ✓ | | ✓ |
//! | the node has caught up and fetched recently | `REQUEST_TIMED_OUT` | ✓ | | |
//! | id and directory are a voter's (remove: not the last voter's) | `VOTER_NOT_FOUND` | | ✓ | ✓ |
//!
//! With kraft.version 0 the entries from UpdateRaftVoter are kept in memory until the upgrade.
//!
//! Source: KIP-853, KIP-1186; Kafka 4.3.

use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_protocol::control::VoterEndpoint;
use kraft_bridge_protocol::features::KRAFT_VERSION;
use kraft_bridge_protocol::rpc::{
    AddRaftVoterRequest, AnyRequest, AnyResponse, ApiVersionsRequest, ApiVersionsResponse, CurrentLeader,
    ErrorCode, RemoveRaftVoterRequest, UpdateRaftVoterRequest, UpdateRaftVoterResponse,
};
use kraft_bridge_protocol::{NodeId, Uuid};

use super::{ChangeKind, ChangeStage, NewVoter, VoterChange, VoterChangeError};
use crate::quorum::effects::{CallId, RequestFailure};
use crate::quorum::outbox::RequestKind;
use crate::quorum::responses::ResponseOutcome;
use crate::quorum::roles::Role;
use crate::quorum::{ANY_DIRECTORY, Listener, Raft, ReplicaKey, Voter};

/// Maximum time since the last fetch for a node to be added as a voter.
const FETCH_AGE_MAX: Duration = Duration::from_secs(60 * 60);

impl Raft {
    pub(in crate::quorum) fn handle_add_voter(&mut self, call: CallId, request: &AddRaftVoterRequest) {
        if let Err(error) = self.begin_adding(call, request) {
            self.respond_to_change(call, ChangeKind::Adding, Err(error));
        }
    }

    fn begin_adding(&mut self, call: CallId, request: &AddRaftVoterRequest) -> Result<(), VoterChangeError> {
        self.check_cluster_and_leader(request.cluster_id.as_deref())?;
        let replica = requested_replica("Add", request.voter_id, request.voter_directory_id)?;
        let Some(endpoint) = self.matching_endpoint(&request.listeners) else {
            return Err(self.missing_listener_error(&request.listeners));
        };
        self.check_no_change_pending()?;
        self.check_dynamic(ChangeKind::Adding)?;
        self.check_voters_committed()?;
        if let Some(known) = self.voters.current().get(replica.id) {
            let mut message = format!(
                "The voter id {} is already part of the set of voters [{}].",
                replica.id,
                self.listed_voters()
            );
            if known.directory != replica.directory {
                message += " Remove the voter with the old directory first.";
            }
            return Err(VoterChangeError::new(ErrorCode::DuplicateVoter, message));
        }
        let versions_request = AnyRequest::ApiVersions(ApiVersionsRequest {
            client_software_name: "kraft-bridge".to_owned(),
            client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
            ..Default::default()
        });
        if !self.send(
            &endpoint,
            RequestKind::ApiVersions { joiner: replica },
            versions_request,
        ) {
            let message = format!(
                "cannot send ApiVersions to node {} at {endpoint} right now; retry",
                replica.id
            );
            return Err(VoterChangeError::retriable(message));
        }
        let voter = Voter {
            directory: replica.directory,
            listeners: request.listeners.iter().map(Listener::from).collect(),
            kraft_versions: (0, 0),
        };
        self.begin_change(
            call,
            ChangeKind::Adding,
            ChangeStage::Probing(NewVoter {
                replica,
                voter,
                ack_when_committed: request.ack_when_committed,
            }),
        );
        Ok(())
    }

    fn begin_change(&mut self, call: CallId, kind: ChangeKind, stage: ChangeStage) {
        let deadline = self.after(self.config.timeouts.request);
        if let Role::Leader(leader) = &mut self.role {
            leader.change = Some(VoterChange {
                call: Some(call),
                kind,
                stage,
                deadline,
            });
        }
    }

    /// Handles the new voter's ApiVersions response.
    pub(in crate::quorum) fn handle_versions_response(
        &mut self,
        joiner: ReplicaKey,
        response: &AnyResponse,
    ) -> ResponseOutcome {
        if let AnyResponse::ApiVersions(versions) = response
            && versions.error_code == ErrorCode::None
        {
            self.append_new_voter(joiner, versions);
            return ResponseOutcome::Done;
        }
        let message = format!("node {} returned an error for ApiVersions", joiner.id);
        self.fail_adding(joiner, VoterChangeError::retriable(message));
        ResponseOutcome::Failed
    }

    pub(in crate::quorum) fn handle_versions_failure(&mut self, joiner: ReplicaKey, failure: RequestFailure) {
        let message = format!("node {} did not respond to ApiVersions: {failure:?}", joiner.id);
        self.fail_adding(joiner, VoterChangeError::retriable(message));
    }

    fn append_new_voter(&mut self, joiner: ReplicaKey, versions: &ApiVersionsResponse) {
        let outcome = self.check_supports(versions).and_then(|supported| {
            self.check_caught_up(joiner)?;
            Ok(supported)
        });
        let kraft_versions = match outcome {
            Ok(supported) => supported,
            Err(error) => return self.fail_adding(joiner, error),
        };
        let Some(mut change) = self.take_probing(joiner) else {
            return;
        };
        let ChangeStage::Probing(new_voter) = std::mem::replace(&mut change.stage, ChangeStage::Written)
        else {
            return;
        };
        let voter = Voter {
            kraft_versions,
            ..new_voter.voter
        };
        let set = self.voters.current().with(joiner.id, voter);
        self.append_voters(&set);
        if !new_voter.ack_when_committed
            && let Some(call) = change.call.take()
        {
            self.respond_to_change(call, ChangeKind::Adding, Ok(()));
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.change = Some(change);
        }
    }

    fn check_supports(&self, versions: &ApiVersionsResponse) -> Result<(i16, i16), VoterChangeError> {
        let features = &versions.supported_features;
        let kraft_feature = features.iter().find(|feature| feature.name == KRAFT_VERSION);
        let Some(feature) = kraft_feature else {
            let message = "the new voter does not support the kraft.version feature";
            return Err(VoterChangeError::new(ErrorCode::InvalidRequest, message));
        };
        let range = (feature.min_version, feature.max_version);
        self.check_range(range).map(|()| range)
    }

    fn check_range(&self, (min, max): (i16, i16)) -> Result<(), VoterChangeError> {
        let version = self.voters.kraft_version();
        if (min..=max).contains(&version) {
            return Ok(());
        }
        let message =
            format!("the voter supports kraft.version {min} to {max}, but the quorum is at {version}");
        Err(VoterChangeError::new(ErrorCode::InvalidRequest, message))
    }

    fn check_caught_up(&self, joiner: ReplicaKey) -> Result<(), VoterChangeError> {
        let Role::Leader(leader) = &self.role else {
            return Err(self.not_leader());
        };
        let now = self.now.elapsed;
        let has_caught_up = leader.replicas.get(&joiner).is_some_and(|progress| {
            progress.last_caught_up.is_some() && progress.last_fetch_elapsed + FETCH_AGE_MAX > now
        });
        let (id, directory) = (joiner.id, joiner.directory);
        let message = format!("node {id} with directory {directory} has not caught up with the leader's log");
        has_caught_up
            .then_some(())
            .ok_or(VoterChangeError::retriable(message))
    }

    pub(in crate::quorum) fn handle_remove_voter(&mut self, call: CallId, request: &RemoveRaftVoterRequest) {
        match self.validate_removal(request) {
            Err(error) => self.respond_to_change(call, ChangeKind::Removing, Err(error)),
            Ok(removed) => {
                let set = self.voters.current().without(removed.id);
                self.begin_change(call, ChangeKind::Removing, ChangeStage::Written);
                self.append_voters(&set);
            }
        }
    }

    fn validate_removal(&self, request: &RemoveRaftVoterRequest) -> Result<ReplicaKey, VoterChangeError> {
        self.check_cluster_and_leader(request.cluster_id.as_deref())?;
        let replica = requested_replica("Remove", request.voter_id, request.voter_directory_id)?;
        self.check_no_change_pending()?;
        self.check_dynamic(ChangeKind::Removing)?;
        self.check_voters_committed()?;
        let voters = self.voters.current();
        let (id, directory) = (replica.id, replica.directory);
        if !voters.keys().any(|voter| voter == replica) {
            let message = format!(
                "Cannot remove voter {id} with directory {directory} from the set of voters [{}]",
                self.listed_voters()
            );
            return Err(VoterChangeError::new(ErrorCode::VoterNotFound, message));
        }
        if voters.len() == 1 {
            let message = format!("cannot remove node {id} because it is the only voter");
            return Err(VoterChangeError::new(ErrorCode::VoterNotFound, message));
        }
        Ok(replica)
    }

    pub(in crate::quorum) fn handle_update_voter(
        &mut self,
        listener: &str,
        request: &UpdateRaftVoterRequest,
    ) -> UpdateRaftVoterResponse {
        let error_code = match self.update_voter(request) {
            Ok(()) => ErrorCode::None,
            Err(VoterChangeError { code: error, message }) => {
                tracing::info!(node = %self.local_id(), voter = %request.voter_id, %error, message, "Rejected UpdateRaftVoter request");
                error
            }
        };
        let (host, port) = self.advertised_leader_at(listener).map_or_else(
            || (String::new(), 0),
            |(_, endpoint)| (endpoint.host, i32::from(endpoint.port)),
        );
        UpdateRaftVoterResponse {
            error_code,
            current_leader: CurrentLeader {
                leader_id: self.advertised_leader(),
                leader_epoch: self.epoch,
                host,
                port,
                ..Default::default()
            },
            ..Default::default()
        }
    }

    fn update_voter(&mut self, request: &UpdateRaftVoterRequest) -> Result<(), VoterChangeError> {
        let reject = |error| VoterChangeError::new(error, "wrong cluster id, leader or epoch");
        self.check_cluster(request.cluster_id.as_deref())
            .map_err(reject)?;
        self.check_leader(request.current_leader_epoch).map_err(reject)?;
        let replica = requested_replica("Update", request.voter_id, request.voter_directory_id)?;
        let range = &request.kraft_version_feature;
        let range = (range.min_supported_version, range.max_supported_version);
        if self.matching_endpoint(&request.listeners).is_none() {
            return Err(self.missing_listener_error(&request.listeners));
        }
        if range.0 < 0 || range.1 < range.0 {
            let message = format!("invalid kraft.version range {} to {}", range.0, range.1);
            return Err(VoterChangeError::new(ErrorCode::InvalidRequest, message));
        }
        self.check_no_change_pending()?;
        let is_dynamic = self.voters.kraft_version() > 0;
        if is_dynamic {
            self.check_voters_committed()?;
        }
        self.check_range(range)?;
        if !self.voters.current().contains(replica) {
            let message = format!(
                "node {} with directory {} is not a voter",
                replica.id, replica.directory
            );
            return Err(VoterChangeError::new(ErrorCode::VoterNotFound, message));
        }
        let voter = Voter {
            directory: replica.directory,
            listeners: request.listeners.iter().map(Listener::from).collect(),
            kraft_versions: range,
        };
        if is_dynamic {
            self.update_entry(replica.id, voter);
        } else if let Role::Leader(leader) = &mut self.role {
            leader.reported.insert(replica.id, voter);
        }
        Ok(())
    }

    /// Appends a voter set with the new entry, unless the entry is unchanged.
    fn update_entry(&mut self, id: NodeId, voter: Voter) {
        let voters = self.voters.current();
        if !voters.get(id).is_some_and(|known| known.is_equivalent(&voter)) {
            let set = voters.with(id, voter);
            self.append_voters(&set);
        }
    }

    fn check_cluster_and_leader(&self, cluster_id: Option<&str>) -> Result<(), VoterChangeError> {
        self.check_cluster(cluster_id).map_err(|error| {
            let (given, local) = (cluster_id.unwrap_or_default(), &self.config.cluster_id);
            VoterChangeError::new(
                error,
                format!("The given id \"{given:.64}\" doesn't match the cluster id \"{local}\""),
            )
        })?;
        self.check_leader(self.epoch).map_err(|error| VoterChangeError {
            code: error,
            ..self.not_leader()
        })
    }

    /// Returns the id and the directory of each voter, for an error message.
    fn listed_voters(&self) -> String {
        let keys = self.voters.current().keys();
        keys.map(|key| format!("{} with directory {}", key.id, key.directory))
            .join(", ")
    }

    fn missing_listener_error(&self, listeners: &[VoterEndpoint]) -> VoterChangeError {
        let names: Vec<&str> = listeners.iter().map(|listener| &*listener.name).collect();
        let message = format!(
            "the voter does not have the quorum's listener {}; it has only {names:?}",
            self.config.listeners[0].name
        );
        VoterChangeError::new(ErrorCode::InvalidRequest, message)
    }
}

/// Returns the voter that a request specifies. `operation` begins the error message.
fn requested_replica(operation: &str, id: NodeId, directory: Uuid) -> Result<ReplicaKey, VoterChangeError> {
    if id < NodeId(0) || directory == ANY_DIRECTORY {
        let message = format!("{operation} voter request didn't include a valid voter");
        return Err(VoterChangeError::new(ErrorCode::InvalidRequest, message));
    }
    Ok(ReplicaKey { id, directory })
}
