//! A value from an endpoint, which a background thread keeps current. A failed refresh keeps the last value.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

use kraft_bridge_config::oauth::OAuthEndpoint;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::EndpointError;
use crate::clock::{Clock, pause};

/// Minimum time between refreshes on request, which unauthenticated clients can cause.
pub(super) const REQUEST_INTERVAL: Duration = Duration::from_secs(5);

/// A handle to the value. The thread ends when the last clone is dropped.
pub(crate) struct Cache<T> {
    pub(super) endpoint: Arc<OAuthEndpoint>,
    state: watch::Receiver<State<T>>,
    requests: SyncSender<()>,
    started_at: Instant,
}

struct State<T> {
    value: Option<Arc<T>>,
    /// The error of the latest attempt.
    error: Option<EndpointError>,
    /// Whether an attempt has succeeded, has failed permanently, or has failed after the longest backoff.
    is_settled: bool,
}

impl<T: Send + Sync + 'static> Cache<T> {
    /// Starts the thread. `load` blocks, and returns the value and the time until its next refresh.
    pub(super) fn spawn(
        endpoint: &OAuthEndpoint,
        load: impl Fn() -> Result<(T, Duration), EndpointError> + Send + 'static,
    ) -> Result<Cache<T>, EndpointError> {
        let (publisher, state) = watch::channel(State {
            value: None,
            error: None,
            is_settled: false,
        });
        let (requests, receiver) = sync_channel(1);
        let shared = Arc::new(endpoint.clone());
        let cache = Cache {
            endpoint: Arc::clone(&shared),
            state,
            requests,
            started_at: Instant::now(),
        };
        let thread = std::thread::Builder::new().name("oauth-refresh".to_owned());
        match thread.spawn(move || refresh(&shared, &publisher, &receiver, load)) {
            Ok(_detached) => Ok(cache),
            Err(error) => Err(EndpointError::transient(
                endpoint,
                format!("failed to start a thread: {error}"),
            )),
        }
    }

    /// Returns the latest value, or the reason that there is none yet.
    pub(super) fn value(&self) -> Result<Arc<T>, EndpointError> {
        let value = self.state.borrow().value.clone();
        let pending = || EndpointError::transient(&self.endpoint, "the endpoint has not responded");
        value.ok_or_else(|| self.error().unwrap_or_else(pending))
    }

    /// Returns the error of the latest attempt, if it failed.
    pub(super) fn error(&self) -> Option<EndpointError> {
        self.state.borrow().error.clone()
    }

    /// Like [`Cache::value`], but waits for the first value until the cache is `age_max` old.
    pub(super) async fn settled_value(&self, age_max: Duration) -> Result<Arc<T>, EndpointError> {
        let mut state = self.state.clone();
        // After a timeout, `value` returns the cause.
        drop(
            timeout_at(
                self.started_at + age_max,
                state.wait_for(|state| state.is_settled),
            )
            .await,
        );
        self.value()
    }

    /// Brings the next refresh forward, as far as [`REQUEST_INTERVAL`] allows.
    pub(crate) fn request_refresh(&self) {
        // If the channel is full, a request is already pending.
        let _pending = self.requests.try_send(());
    }

    /// Requests a refresh. The future completes after the next attempt, or after `limit`.
    pub(super) fn refreshed(&self, limit: Duration) -> impl Future<Output = ()> + use<T> {
        let mut state = self.state.clone();
        state.mark_unchanged();
        self.request_refresh();
        async move { drop(timeout_at(Instant::now() + limit, state.changed()).await) }
    }
}

impl<T> Clone for Cache<T> {
    fn clone(&self) -> Cache<T> {
        Cache {
            endpoint: Arc::clone(&self.endpoint),
            state: self.state.clone(),
            requests: self.requests.clone(),
            started_at: self.started_at,
        }
    }
}

/// Loads the value whenever it is due or requested, until the cache is dropped.
fn refresh<T>(
    endpoint: &OAuthEndpoint,
    state: &watch::Sender<State<T>>,
    requests: &Receiver<()>,
    load: impl Fn() -> Result<(T, Duration), EndpointError>,
) {
    let clock = Clock::start();
    let mut backoff = endpoint.backoff;
    let mut next_request_at = Duration::ZERO;
    loop {
        let delay = match load() {
            Ok((value, delay)) => {
                tracing::debug!(%endpoint, "Loaded from OAuth endpoint");
                state.send_replace(State {
                    value: Some(Arc::new(value)),
                    error: None,
                    is_settled: true,
                });
                backoff = endpoint.backoff;
                delay
            }
            Err(error) => {
                let delay = if error.is_permanent {
                    endpoint.backoff_max
                } else {
                    backoff.min(endpoint.backoff_max)
                };
                backoff = delay * 2;
                publish_error(state, error, delay == endpoint.backoff_max);
                delay
            }
        };
        let due_at = clock.elapsed() + delay;
        match requests.recv_timeout(delay) {
            Err(RecvTimeoutError::Disconnected) => return,
            Err(RecvTimeoutError::Timeout) => {}
            Ok(()) => {
                pause(next_request_at.min(due_at).saturating_sub(clock.elapsed()));
                next_request_at = clock.elapsed() + REQUEST_INTERVAL;
                // The next attempt also serves a request that arrived during the pause.
                let _served = requests.try_recv();
            }
        }
    }
}

fn publish_error<T>(state: &watch::Sender<State<T>>, error: EndpointError, is_final: bool) {
    // Until there is a value, the callers report the error.
    if state.borrow().value.is_some() {
        tracing::warn!(%error, "Failed to refresh from OAuth endpoint; keeping the last result");
    }
    state.send_modify(|state| {
        state.error = Some(error);
        state.is_settled |= is_final;
    });
}
