//! Sends the Raft node's requests to its peers.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{ConnectionLost, Lane, PeerPool};
use kraft_bridge_network::log_limiter::LogRateLimiter;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::AnyRequest;
use kraft_bridge_raft::quorum::{RequestFailure, RequestId};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::AbortHandle;

use super::driver::{RaftEvent, RaftHandle};

/// Spawns a task per request on the runtime that owns the connections.
pub(crate) struct RaftChannel {
    peers: Arc<PeerPool>,
    runtime: Handle,
    raft: RaftHandle,
    in_flight: BTreeMap<RequestId, AbortHandle>,
    /// Rate limits failure messages by peer address.
    failure_log: Arc<Mutex<LogRateLimiter<String>>>,
}

impl RaftChannel {
    /// Creates the channel. Lost fetch connections are reported to the Raft node.
    pub(crate) fn new(
        peers: Arc<PeerPool>,
        lost: mpsc::Receiver<ConnectionLost>,
        runtime: Handle,
        raft: RaftHandle,
    ) -> RaftChannel {
        runtime.spawn(forward_disconnects(lost, raft.clone()));
        RaftChannel {
            peers,
            runtime,
            raft,
            in_flight: BTreeMap::new(),
            failure_log: Arc::default(),
        }
    }

    /// Sends a request. Its outcome is delivered as [`RaftEvent::Response`].
    pub(super) fn send(&mut self, id: RequestId, to: Endpoint, request: AnyRequest) {
        self.in_flight.retain(|_, request| !request.is_finished());
        let (peers, raft) = (Arc::clone(&self.peers), self.raft.clone());
        let failure_log = Arc::clone(&self.failure_log);
        let task = self.runtime.spawn(async move {
            let outcome = peers.send(&to, request).await.map_err(|error| {
                let mut failure_log = failure_log.lock();
                if let Some(suppressed) = failure_log.check(to.to_string()) {
                    tracing::warn!(peer = %to, %error, suppressed, "Request to controller failed");
                }
                to_raft_error(&error)
            });
            raft.send(RaftEvent::Response(id, outcome)).await;
        });
        self.in_flight.insert(id, task.abort_handle());
    }

    /// Cancels a request whose response is no longer needed.
    pub(super) fn cancel(&mut self, id: RequestId) {
        if let Some(request) = self.in_flight.remove(&id) {
            request.abort();
        }
    }
}

async fn forward_disconnects(mut lost: mpsc::Receiver<ConnectionLost>, raft: RaftHandle) {
    while let Some(ConnectionLost { peer, lane, .. }) = lost.recv().await {
        let event = RaftEvent::ConnectionLost(peer);
        if lane == Lane::Fetch && raft.0.send(event).await.is_err() {
            return;
        }
    }
}

fn to_raft_error(error: &ConnectionError) -> RequestFailure {
    match error {
        ConnectionError::NoCommonVersion { .. } => RequestFailure::Unsupported,
        ConnectionError::Timeout(_) | ConnectionError::SetupTimeout(_) => RequestFailure::TimedOut,
        _ => RequestFailure::Disconnected,
    }
}
