//! A controller's connections to the other members of its quorum.
//!
//! ```text
//!  send(peer, Fetch, FetchSnapshot) ─▶ worker ─▶ connection ─┐
//!  send(peer, any other request) ────▶ worker ─▶ connection ─┴─▶ peer
//!                                         └── ConnectionLost
//! ```
//!
//! A worker is a task that connects on first use, keeps the connection open and has one request in flight, as
//! in Apache Kafka. Each peer has two workers, so that a fetch that the leader delays does not block a vote.
//!
//! Nothing is retried here. The caller decides whether and when to retry.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_config::ClientConfig;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ApiVersionsResponse};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::connection::{ClientConnection, ConnectionSettings, with_timeout};
use crate::error::ConnectionError;
use crate::tls::TlsError;

/// Maximum number of requests queued behind the one in flight, per worker.
const QUEUE_CAPACITY: usize = 8;
/// Maximum number of unread [`ConnectionLost`] notifications.
const DISCONNECTS_MAX: usize = 64;
/// Idle time after which a connection is closed. Servers close theirs after ten minutes.
const IDLE_TIMEOUT: Duration = Duration::from_mins(9);
/// Connection setup timeout, as in the Java client. If the first DNS server is down, each lookup takes longer
/// than the request timeout.
const SETUP_TIMEOUT: Duration = Duration::from_secs(30);

/// A pool of connections, keyed by the peer's endpoint.
pub struct PeerPool {
    settings: Arc<ConnectionSettings>,
    workers: Mutex<BTreeMap<(Endpoint, Lane), mpsc::Sender<Call>>>,
    disconnects: mpsc::Sender<ConnectionLost>,
}

/// Selects one of the two connections to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    /// Fetch and FetchSnapshot, whose responses the peer may delay.
    Fetch,
    /// All requests that get an immediate response.
    Immediate,
}

/// Notification that the peer or the network closed an established connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectionLost {
    /// The peer's endpoint.
    pub peer: Endpoint,
    /// The connection's lane. Only the loss of a constantly used connection indicates a peer failure.
    pub lane: Lane,
    /// The cause.
    pub(crate) reason: String,
}

/// A queued request and the channel for its response.
struct Call {
    request: AnyRequest,
    reply: Reply,
}

type Reply = oneshot::Sender<Result<AnyResponse, ConnectionError>>;

impl PeerPool {
    /// Creates an empty pool and a receiver that reports lost connections, including idle ones. With TLS,
    /// must be called on a tokio runtime, which reloads changed stores.
    ///
    /// # Errors
    ///
    /// [`TlsError`] if a key store or trust store is invalid.
    pub fn new(config: &ClientConfig) -> Result<(PeerPool, mpsc::Receiver<ConnectionLost>), TlsError> {
        Ok(PeerPool::from_settings(ConnectionSettings::reloading(config)?))
    }

    /// Like [`PeerPool::new`], for brokers in ZooKeeper mode. Lost connections only show as failed requests.
    ///
    /// # Errors
    ///
    /// Same as [`PeerPool::new`].
    pub fn for_brokers(config: &ClientConfig) -> Result<PeerPool, TlsError> {
        let mut settings = ConnectionSettings::reloading(config)?;
        settings.requires_controller = false;
        Ok(PeerPool::from_settings(settings).0)
    }

    fn from_settings(settings: ConnectionSettings) -> (PeerPool, mpsc::Receiver<ConnectionLost>) {
        let (disconnects, lost) = mpsc::channel(DISCONNECTS_MAX);
        let pool = PeerPool {
            settings: Arc::new(settings),
            workers: Mutex::default(),
            disconnects,
        };
        (pool, lost)
    }

    /// Sends a request in the highest common version, connecting if necessary. Requests in the same lane are
    /// sent in order.
    ///
    /// The request timeout starts once there is a connection, and is extended by `max_wait_ms` for a fetch.
    /// Dropping the future after that point closes the connection, since the response could be mistaken for
    /// the next one. A connection that is still being opened is kept. Must be called on a tokio runtime,
    /// which then owns the connection.
    ///
    /// ApiVersions is served from the response received at connection time, regardless of the request's
    /// contents. Peers before Kafka 3.9 omit features whose minimum level is 0, such as `kraft.version`.
    ///
    /// # Errors
    ///
    /// [`ConnectionError::NoCommonVersion`] if the peer is too old for the request or one of its fields. The
    /// request was not sent in that case. After any other error, the peer may or may not have received it.
    pub async fn send(&self, peer: &Endpoint, request: AnyRequest) -> Result<AnyResponse, ConnectionError> {
        let (reply, response) = oneshot::channel();
        let worker = self.worker(peer, lane(&request));
        // A worker exits before the pool is dropped only if the runtime shuts down.
        let sent = worker.send(Call { request, reply }).await;
        sent.map_err(|_| ConnectionError::Closed)?;
        response.await.unwrap_or(Err(ConnectionError::Closed))
    }

    /// Opens a separate connection, authenticates and closes it. An open connection would not show that the
    /// credentials or certificates have become invalid.
    ///
    /// # Errors
    ///
    /// [`ConnectionError`] if any step fails or the setup times out.
    pub async fn test_connection(&self, peer: &Endpoint) -> Result<(), ConnectionError> {
        with_setup_timeout(ClientConnection::open(peer, &self.settings))
            .await
            .map(drop)
    }

    /// Requests a broker's APIs on a separate connection; see [`ClientConnection::probe_api_versions`].
    ///
    /// # Errors
    ///
    /// [`ConnectionError`] if the broker does not respond in time.
    pub async fn probe_api_versions(&self, peer: &Endpoint) -> Result<ApiVersionsResponse, ConnectionError> {
        with_setup_timeout(ClientConnection::probe_api_versions(peer, &self.settings)).await
    }

    fn worker(&self, peer: &Endpoint, lane: Lane) -> mpsc::Sender<Call> {
        let mut workers = self.workers.lock();
        let calls = workers.entry((peer.clone(), lane)).or_insert_with(|| {
            let (calls, receiver) = mpsc::channel(QUEUE_CAPACITY);
            let worker = PeerWorker {
                peer: peer.clone(),
                lane,
                settings: Arc::clone(&self.settings),
                calls: receiver,
                disconnects: self.disconnects.clone(),
                connection: None,
            };
            tokio::spawn(worker.run());
            calls
        });
        calls.clone()
    }
}

/// The task that owns one connection to a peer, which may be closed.
struct PeerWorker {
    peer: Endpoint,
    lane: Lane,
    settings: Arc<ConnectionSettings>,
    calls: mpsc::Receiver<Call>,
    disconnects: mpsc::Sender<ConnectionLost>,
    connection: Option<ClientConnection>,
}

/// State of the connection after a call.
enum ConnectionState {
    Usable,
    /// A late response could be mistaken for that of another request.
    Unusable,
    /// Closed by the peer, with the reason.
    Lost(String),
}

impl PeerWorker {
    /// Serves calls one at a time until the pool is dropped.
    async fn run(mut self) {
        loop {
            let call = tokio::select! {
                // Detect a broken connection before using it for the next call.
                biased;
                state = idle(self.connection.as_mut()) => {
                    self.update_state(state);
                    continue;
                }
                call = self.calls.recv() => call,
            };
            match call {
                Some(call) => self.serve(call).await,
                None => return,
            }
        }
    }

    async fn serve(&mut self, Call { request, reply }: Call) {
        if reply.is_closed() {
            return;
        }
        let limit = self.settings.request_timeout + max_wait(&request);
        let connection = match self.open().await {
            Ok(connection) if !reply.is_closed() => connection,
            Ok(_) => return,
            Err(error) => return drop(reply.send(Err(error))),
        };
        let work = async {
            match &request {
                AnyRequest::ApiVersions(_) => Ok(AnyResponse::ApiVersions(connection.api_versions().clone())),
                request => connection.send_any(request).await,
            }
        };
        let state = complete(reply, with_timeout(limit, work)).await;
        self.update_state(state);
    }

    /// Returns the open connection, or opens a new one.
    async fn open(&mut self) -> Result<&mut ClientConnection, ConnectionError> {
        let connection = match self.connection.take() {
            Some(connection) if !connection.is_expiring() => connection,
            _ => with_setup_timeout(ClientConnection::open(&self.peer, &self.settings)).await?,
        };
        Ok(self.connection.insert(connection))
    }

    fn update_state(&mut self, state: ConnectionState) {
        let connection = match state {
            ConnectionState::Usable => return,
            ConnectionState::Unusable | ConnectionState::Lost(_) => self.connection.take(),
        };
        // A failed connect is not a lost connection: the caller already got that error.
        if let (ConnectionState::Lost(reason), Some(_)) = (state, connection) {
            tracing::debug!(peer = %self.peer, lane = ?self.lane, reason, "Connection to peer lost");
            let lost = ConnectionLost {
                peer: self.peer.clone(),
                lane: self.lane,
                reason,
            };
            // If the channel is full or closed, the caller finds out on the next request.
            drop(self.disconnects.try_send(lost));
        }
    }
}

async fn with_setup_timeout<T>(
    work: impl Future<Output = Result<T, ConnectionError>>,
) -> Result<T, ConnectionError> {
    let result = timeout(SETUP_TIMEOUT, work).await;
    result.unwrap_or(Err(ConnectionError::SetupTimeout(SETUP_TIMEOUT)))
}

/// Waits until an idle connection closes or times out. Never completes without a connection.
async fn idle(connection: Option<&mut ClientConnection>) -> ConnectionState {
    match connection {
        None => std::future::pending().await,
        Some(connection) => timeout(IDLE_TIMEOUT, connection.closed())
            .await
            .map_or(ConnectionState::Unusable, |error| state_after(&error)),
    }
}

/// Runs `work` and sends the result, unless the caller has stopped waiting.
async fn complete(
    mut reply: Reply,
    work: impl Future<Output = Result<AnyResponse, ConnectionError>>,
) -> ConnectionState {
    let response = tokio::select! {
        biased;
        () = reply.closed() => return ConnectionState::Unusable,
        response = work => response,
    };
    let state = response
        .as_ref()
        .map_or_else(state_after, |_| ConnectionState::Usable);
    drop(reply.send(response));
    state
}

fn state_after(error: &ConnectionError) -> ConnectionState {
    match error {
        error if error.was_not_sent() => ConnectionState::Usable,
        error if error.is_disconnect() => ConnectionState::Lost(error.to_string()),
        _ => ConnectionState::Unusable,
    }
}

fn lane(request: &AnyRequest) -> Lane {
    match request {
        AnyRequest::Fetch(_) | AnyRequest::FetchSnapshot(_) => Lane::Fetch,
        _ => Lane::Immediate,
    }
}

/// Returns how long the peer may delay its response.
fn max_wait(request: &AnyRequest) -> Duration {
    match request {
        AnyRequest::Fetch(fetch) => {
            u64::try_from(fetch.max_wait_ms).map_or(Duration::ZERO, Duration::from_millis)
        }
        _ => Duration::ZERO,
    }
}

#[cfg(test)]
mod tests;
