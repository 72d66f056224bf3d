//! Requests of the node, on their way to the other nodes.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{ConnectionLost, Lane, Peers};
use kraft_bridge_network::log_limiter::Complaints;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::AnyRequest;
use kraft_bridge_raft::quorum::{NoAnswer, RequestId};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::AbortHandle;

use super::driver::{Event, Events, Sender};

/// Sends on the runtime of the connections.
pub(crate) struct Outgoing {
    peers: Arc<Peers>,
    runtime: Handle,
    events: Events,
    under_way: BTreeMap<RequestId, AbortHandle>,
    /// By their addresses.
    unheard: Arc<Mutex<Complaints<String>>>,
}

impl Outgoing {
    /// Nothing under way yet. Connections that break are told to the node if they carry its fetches.
    pub(crate) fn new(
        peers: Arc<Peers>,
        lost: mpsc::Receiver<ConnectionLost>,
        runtime: Handle,
        events: Events,
    ) -> Outgoing {
        runtime.spawn(tell_losses(lost, events.clone()));
        Outgoing {
            peers,
            runtime,
            events,
            under_way: BTreeMap::new(),
            unheard: Arc::default(),
        }
    }
}

impl Sender for Outgoing {
    fn send(&mut self, id: RequestId, to: Endpoint, request: AnyRequest) {
        self.under_way.retain(|_, request| !request.is_finished());
        let (peers, events) = (Arc::clone(&self.peers), self.events.clone());
        let unheard = Arc::clone(&self.unheard);
        let task = self.runtime.spawn(async move {
            let outcome = peers.ask(&to, request).await.map_err(|error| {
                let mut unheard = unheard.lock().unwrap_or_else(PoisonError::into_inner);
                if let Some(passed_over) = unheard.take_turn(to.to_string()) {
                    tracing::warn!(peer = %to, %error, passed_over, "another controller does not answer");
                }
                no_answer(&error)
            });
            // A node that has stopped waits for nothing.
            drop(events.0.send(Event::Response(id, outcome)).await);
        });
        self.under_way.insert(id, task.abort_handle());
    }

    fn forget(&mut self, id: RequestId) {
        if let Some(request) = self.under_way.remove(&id) {
            request.abort();
        }
    }
}

async fn tell_losses(mut lost: mpsc::Receiver<ConnectionLost>, events: Events) {
    while let Some(ConnectionLost { peer, lane, .. }) = lost.recv().await {
        let event = Event::ConnectionLost(peer);
        if lane == Lane::Fetch && events.0.send(event).await.is_err() {
            return;
        }
    }
}

fn no_answer(error: &ConnectionError) -> NoAnswer {
    match error {
        ConnectionError::NoCommonVersion { .. } => NoAnswer::Unsupported,
        ConnectionError::Timeout(_) | ConnectionError::NotOpened(_) => NoAnswer::TimedOut,
        _ => NoAnswer::Disconnected,
    }
}
