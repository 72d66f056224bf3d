//! Sends control requests to brokers in ZooKeeper mode during an online migration.
//!
//! ```text
//!  Propagator ─▶ latest image only ─▶ per-broker state ─ due ─▶ one task per batch ─▶ peer pool ─▶ broker
//!                                            ▲                         │
//!                                            └─── outcome, after a backoff on failure
//! ```
//!
//! The `migration` crate decides what to send, and when to resend the full state.

mod connection_checks;
mod version_probes;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub(super) use connection_checks::ConnectionChecks;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ListenerRecord;
use kraft_bridge_migration::online::control_requests::{
    BatchOutcome, BrokerProbe, ClaimedImage, ControlRequestBatch, LegacyBrokers, ProbeError, RequestBatchId,
    broker_probes, first_error, probe_error_code,
};
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{AnyRequest, ControlRequestType, ErrorCode};
use kraft_bridge_protocol::{NodeId, Offset};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};
pub(super) use version_probes::VersionProbes;

use crate::ServeError;

/// Minimum backoff after a failed batch of requests.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);
/// Backoff after a broker rejects authentication.
const AUTH_FAILURE_BACKOFF: Duration = Duration::from_mins(1);
/// Maximum number of concurrent full UpdateMetadata requests. Each is 50 MB with a million partitions.
const FULL_UPDATES_MAX: usize = 4;

/// The offset of the last image that each broker acknowledged, if any.
type Acknowledged = BTreeMap<NodeId, Option<Offset>>;

/// Propagates metadata to brokers in ZooKeeper mode. Dropping it cancels all requests in flight.
pub(crate) struct Propagator {
    peers: Arc<PeerPool>,
    /// Name of the brokers' listener for control requests.
    listener: String,
    /// The configuration key of the SASL credentials for that listener.
    jaas_key: String,
    latest: watch::Sender<Option<ClaimedImage>>,
    acknowledged: watch::Receiver<Acknowledged>,
    /// The last authentication failure, with a clock started at that time.
    auth_failure: Mutex<Option<(Clock, ProbeError)>>,
}

impl Propagator {
    /// Starts an idle propagator. Must be called on a tokio runtime, which then owns the connections.
    ///
    /// # Errors
    ///
    /// [`ServeError`] if the inter-broker client settings are invalid.
    pub(crate) fn start(config: &KafkaConfig) -> Result<Propagator, ServeError> {
        let (listener, client) = config.broker_client()?;
        let peers = Arc::new(PeerPool::for_brokers(&client)?);
        let (latest, latest_rx) = watch::channel(None);
        let (acks_tx, acknowledged) = watch::channel(Acknowledged::new());
        let task = PropagatorTask {
            peers: Arc::clone(&peers),
            brokers: LegacyBrokers::new(listener.clone()),
            latest: latest_rx,
            acknowledged: acks_tx,
            batches: JoinSet::new(),
            in_flight: BTreeMap::new(),
            full_updates: Arc::new(Semaphore::new(FULL_UPDATES_MAX)),
        };
        tokio::spawn(task.run());
        Ok(Propagator {
            peers,
            jaas_key: config.broker_jaas_key(&listener)?,
            listener,
            latest,
            acknowledged,
            auth_failure: Mutex::default(),
        })
    }

    /// Builds the probes that test whether brokers would accept this node as their controller; see
    /// [`broker_probes`].
    pub(crate) fn probes(
        &self,
        image: &MetadataImage,
        node_id: NodeId,
    ) -> Result<Vec<BrokerProbe>, ProbeError> {
        broker_probes(image, &self.listener, node_id)
    }

    /// Sends all probes. After an authentication failure, backs off: the credentials may be the brokers' own,
    /// and repeated attempts could lock the account.
    ///
    /// # Errors
    ///
    /// [`ProbeError`] for one of the brokers that would reject this node.
    pub(crate) async fn run_probes(&self, probes: Vec<BrokerProbe>) -> Result<(), ProbeError> {
        let auth_failure = || self.auth_failure.lock();
        if let Some((since, error)) = &*auth_failure()
            && since.elapsed() < AUTH_FAILURE_BACKOFF
        {
            return Err(error.clone());
        }
        let mut tasks = JoinSet::new();
        for probe in probes {
            tasks.spawn(probe_broker(probe, Arc::clone(&self.peers)));
        }
        // Wait for all probes, since cancelling a request closes its connection.
        let results = tasks.join_all().await;
        let failures: Vec<ProbeFailure> = results.into_iter().filter_map(Result::err).collect();
        let rejected = failures.iter().find(|failure| failure.is_auth_failure);
        *auth_failure() = rejected.map(|failure| (Clock::start(), failure.error.clone()));
        let first = failures.into_iter().next();
        first.map_or(Ok(()), |failure| Err(failure.error))
    }

    /// Publishes a new image, which is sent to all brokers that need it.
    pub(crate) fn publish(&self, latest: ClaimedImage) {
        self.latest.send_replace(Some(latest));
    }

    /// Stops sending requests, because another controller has taken over or no broker needs them.
    pub(crate) fn stop(&self) {
        self.latest.send_replace(None);
    }

    /// Waits until all brokers have acknowledged the image at `end`. Returns `false` on timeout.
    pub(crate) async fn wait_for_acks(&self, end: Offset, max_wait: Duration) -> bool {
        let mut acknowledged = self.acknowledged.clone();
        let all_acked = |brokers: &Acknowledged| brokers.values().all(|offset| *offset >= Some(end));
        matches!(
            timeout(max_wait, acknowledged.wait_for(all_acked)).await,
            Ok(Ok(_))
        )
    }

    /// Returns the brokers that have not acknowledged any image.
    pub(crate) fn pending_ack(&self) -> Vec<NodeId> {
        let acknowledged = self.acknowledged.borrow();
        let pending = acknowledged.iter().filter(|(_, offset)| offset.is_none());
        pending.map(|(broker, _)| *broker).collect()
    }
}

struct PropagatorTask {
    peers: Arc<PeerPool>,
    brokers: LegacyBrokers,
    latest: watch::Receiver<Option<ClaimedImage>>,
    acknowledged: watch::Sender<Acknowledged>,
    batches: JoinSet<(NodeId, RequestBatchId, BatchOutcome)>,
    in_flight: BTreeMap<(NodeId, RequestBatchId), AbortHandle>,
    full_updates: Arc<Semaphore>,
}

impl PropagatorTask {
    /// Runs until the [`Propagator`] is dropped.
    async fn run(mut self) {
        loop {
            tokio::select! {
                changed = self.latest.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    match self.latest.borrow_and_update().clone() {
                        Some(latest) => self.brokers.publish(latest),
                        None => self.brokers.stop(),
                    }
                }
                Some(joined) = self.batches.join_next() => {
                    // A cancelled task has no outcome.
                    if let Ok((broker, batch, outcome)) = joined {
                        self.brokers.handle_outcome(broker, batch, outcome);
                    }
                }
            }
            self.dispatch();
        }
    }

    /// Cancels obsolete batches and starts those that are due.
    fn dispatch(&mut self) {
        self.in_flight.retain(|(broker, batch), task| {
            let is_awaited = self.brokers.is_in_flight(*broker, *batch);
            if !is_awaited {
                task.abort();
            }
            is_awaited
        });
        for batch in self.brokers.poll() {
            let id = (batch.broker, batch.id);
            let (peers, permits) = (Arc::clone(&self.peers), Arc::clone(&self.full_updates));
            let task = self.batches.spawn(run_batch(batch, peers, permits));
            self.in_flight.insert(id, task);
        }
        self.acknowledged
            .send_replace(self.brokers.acknowledged().collect());
    }
}

/// A failed probe.
struct ProbeFailure {
    error: ProbeError,
    is_auth_failure: bool,
}

/// Tests whether one broker would accept this node as its controller.
async fn probe_broker(probe: BrokerProbe, peers: Arc<PeerPool>) -> Result<(), ProbeFailure> {
    let endpoint = endpoint_of(probe.endpoint);
    let (problem, is_auth_failure) = match peers.send(&endpoint, probe.request).await {
        Ok(response) => match probe_error_code(&response) {
            Some(error) => (error.to_string(), false),
            None => return Ok(()),
        },
        Err(error) => (
            error.to_string(),
            matches!(error, ConnectionError::AuthenticationFailed { .. }),
        ),
    };
    Err(ProbeFailure {
        error: ProbeError {
            broker: probe.broker,
            problem: format!("{endpoint}: {problem}"),
        },
        is_auth_failure,
    })
}

fn endpoint_of(listener: ListenerRecord) -> Endpoint {
    Endpoint {
        host: listener.host,
        port: listener.port,
    }
}

/// A failure to deliver a batch of control requests.
struct SendFailure {
    problem: String,
    outcome: BatchOutcome,
}

/// Sends a batch, and backs off if it fails.
async fn run_batch(
    batch: ControlRequestBatch,
    peers: Arc<PeerPool>,
    permits: Arc<Semaphore>,
) -> (NodeId, RequestBatchId, BatchOutcome) {
    let clock = Clock::start();
    let (id, broker) = (batch.id, batch.broker);
    let Err(SendFailure { problem, outcome }) = send_batch(batch, &peers, &permits).await else {
        return (broker, id, BatchOutcome::Done);
    };
    tracing::warn!(%broker, problem, "Control request failed; resending the full state to the broker");
    // Back off for as long as the attempt took, so that a failing broker is busy at most half the time.
    sleep(clock.elapsed().max(RETRY_BACKOFF)).await;
    (broker, id, outcome)
}

/// Sends a batch's requests in order. An error response does not stop the remaining requests.
async fn send_batch(
    batch: ControlRequestBatch,
    peers: &PeerPool,
    permits: &Semaphore,
) -> Result<(), SendFailure> {
    let endpoint = endpoint_of(batch.endpoint);
    let mut result = Ok(());
    for request in batch.requests {
        let (api, is_full) = (request.api().name, is_full_leader_and_isr(&request));
        let _permit = if is_full_update_metadata(&request) {
            permits.acquire().await.ok()
        } else {
            None
        };
        let response = peers.send(&endpoint, request).await;
        let response = response.map_err(|error| SendFailure {
            problem: format!("{endpoint}: {api}: {error}"),
            outcome: BatchOutcome::Uncertain,
        })?;
        if let Some(error) = first_error(&response) {
            let outcome = match error {
                ErrorCode::UnknownServerError if is_full => BatchOutcome::FullRequestFailed,
                _ => BatchOutcome::Uncertain,
            };
            let problem = format!("{endpoint}: {api}: {error}");
            result = result.and(Err(SendFailure { problem, outcome }));
        }
    }
    result
}

fn is_full_leader_and_isr(request: &AnyRequest) -> bool {
    matches!(request, AnyRequest::LeaderAndIsr(request) if request.request_type == ControlRequestType::Full)
}

fn is_full_update_metadata(request: &AnyRequest) -> bool {
    matches!(request, AnyRequest::UpdateMetadata(request) if request.request_type == ControlRequestType::Full)
}

#[cfg(test)]
mod tests;
