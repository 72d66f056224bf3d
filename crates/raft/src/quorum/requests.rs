//! Dispatches inbound requests to their handlers.

use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, error_response};

use super::Raft;
use super::effects::{CallId, Effect, RaftResponse};

impl Raft {
    pub(super) fn handle_request(&mut self, call: CallId, listener: &str, request: AnyRequest) {
        let rejected = |error_code| error_response(&request, error_code);
        let response = match &request {
            AnyRequest::Fetch(request) => return self.handle_fetch(call, listener, request),
            AnyRequest::FetchSnapshot(request) => {
                return self.handle_fetch_snapshot(call, listener, request);
            }
            AnyRequest::Vote(request) => self
                .handle_vote(listener, request)
                .map_or_else(rejected, AnyResponse::Vote),
            AnyRequest::BeginQuorumEpoch(request) => self
                .handle_begin_epoch(listener, request)
                .map_or_else(rejected, AnyResponse::BeginQuorumEpoch),
            AnyRequest::EndQuorumEpoch(request) => self
                .handle_end_epoch(listener, request)
                .map_or_else(rejected, AnyResponse::EndQuorumEpoch),
            AnyRequest::DescribeQuorum(request) => AnyResponse::DescribeQuorum(self.describe_quorum(request)),
            AnyRequest::AddRaftVoter(request) => return self.handle_add_voter(call, request),
            AnyRequest::RemoveRaftVoter(request) => return self.handle_remove_voter(call, request),
            AnyRequest::UpdateRaftVoter(request) => {
                AnyResponse::UpdateRaftVoter(self.handle_update_voter(listener, request))
            }
            _ => {
                tracing::error!(node = %self.local_id(), "Ignoring request that the quorum does not handle");
                return;
            }
        };
        self.respond(call, RaftResponse::Complete(response));
    }

    pub(super) fn respond(&mut self, call: CallId, response: RaftResponse) {
        self.emit(Effect::Respond { call, response });
    }
}
