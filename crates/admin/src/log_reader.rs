//! Reads the metadata log of a live quorum by performing the I/O for [`Observer`].

use std::time::Duration;

use kraft_bridge_config::ClientConfig;
use kraft_bridge_network::client::ConnectionSettings;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::Request;
use kraft_bridge_raft::observer::{
    Observer, ObserverError, ObserverOptions, ObserverRequest, ObserverStep, ReadProgress, RestartReason,
};
use kraft_bridge_raft::storage::batch_reader::{Entry, RecordLocation};
use tokio::runtime::Runtime;
use tokio::time::{Instant, sleep};

use super::error::{AclPrincipal, connection_loss};
use super::uri::QuorumUri;
use super::{Connection, QuorumError};

/// A read-only client of a live quorum that tracks its position in the metadata log.
pub struct LiveQuorum {
    runtime: &'static Runtime,
    settings: ConnectionSettings,
    principal: AclPrincipal,
    /// Whether a request failed for lack of a ticket or a token since the last response.
    lacks_credentials: bool,
    observer: Observer,
    connection: Option<Connection>,
    /// Origin of the monotonic times passed to the observer.
    start: Instant,
}

/// Outcome of one [`LiveQuorum::read`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadOutcome {
    /// All records that were committed when the read began were delivered. The next read continues after
    /// them.
    UpTo(ReadProgress),
    /// All records delivered so far, including earlier reads, must be discarded. The next read starts over.
    StartOver(RestartReason),
}

impl LiveQuorum {
    /// Creates a client that connects on the first read. If `cluster_id` is given, servers of another cluster
    /// reject the requests.
    ///
    /// # Errors
    ///
    /// [`QuorumError`] if a key store or trust store is invalid.
    pub fn connect(
        uri: &QuorumUri,
        config: &ClientConfig,
        cluster_id: Option<&str>,
    ) -> Result<LiveQuorum, QuorumError> {
        let settings = ConnectionSettings::new(config)?;
        let runtime = super::runtime()?;
        let options = ObserverOptions {
            servers: uri.servers.clone(),
            cluster_id: cluster_id.map(str::to_owned),
            timeout: config.api_timeout,
        };
        Ok(LiveQuorum {
            start: runtime.block_on(async { Instant::now() }),
            runtime,
            settings,
            principal: AclPrincipal::new(config),
            lacks_credentials: false,
            observer: Observer::new(options),
            connection: None,
        })
    }

    /// Reads the committed records that were not read yet: the latest snapshot, if the leader offers one,
    /// then the log. Passes each record to `on_entry` in order. A snapshot starts with its header.
    ///
    /// Must not be called from an async runtime.
    ///
    /// # Errors
    ///
    /// [`QuorumError`] if the quorum cannot be read, or the error of `on_entry`. Do not call this again after
    /// `on_entry` fails: records could be repeated or skipped.
    pub fn read<E: From<QuorumError>>(
        &mut self,
        mut on_entry: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<ReadOutcome, E> {
        let runtime = self.runtime;
        let result = runtime.block_on(self.poll_observer(&mut on_entry));
        result.map_err(|failure| match failure {
            ReadError::Callback(error) => error,
            ReadError::Observer(ObserverError::NotAuthorized { server }) => QuorumError::NotAuthorized {
                server,
                principal: self.principal.clone(),
                action: "read the metadata log",
                operation: "ClusterAction",
            }
            .into(),
            ReadError::Observer(ObserverError::NoLeader { reasons, .. }) if self.lacks_credentials => {
                QuorumError::NoCredentials(reasons).into()
            }
            ReadError::Observer(error) => QuorumError::Observer(error).into(),
        })
    }
}

/// The reason a read was aborted.
#[derive(derive_more::From)]
enum ReadError<E> {
    #[from]
    Observer(ObserverError),
    Callback(E),
}

impl LiveQuorum {
    /// Performs the observer's steps until it is done.
    async fn poll_observer<E>(
        &mut self,
        on_entry: &mut impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<ReadOutcome, ReadError<E>> {
        let mut on_entry =
            |position, entry: Entry<'_>| on_entry(position, entry).map_err(ReadError::Callback);
        self.observer.begin(self.now());
        loop {
            let now = self.now();
            match self.observer.next(now)? {
                ObserverStep::Done(up_to) => return Ok(ReadOutcome::UpTo(up_to)),
                ObserverStep::Restart(reason) => return Ok(ReadOutcome::StartOver(reason)),
                ObserverStep::Pause(backoff) => sleep(backoff).await,
                ObserverStep::Send(server, ObserverRequest::Fetch(request)) => {
                    if let Some(response) = self.send(&server, &request).await {
                        self.observer
                            .handle_fetch_response(self.now(), &server, &response, &mut on_entry)?;
                    }
                }
                ObserverStep::Send(server, ObserverRequest::FetchSnapshot(request)) => {
                    if let Some(response) = self.send(&server, &request).await {
                        self.observer.handle_snapshot_response(
                            self.now(),
                            &server,
                            &response,
                            &mut on_entry,
                        )?;
                    }
                }
            }
        }
    }

    fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Sends a request, reusing the open connection if it is to the same server. A failure goes to the observer.
    async fn send<R: Request>(&mut self, server: &Endpoint, request: &R) -> Option<R::Response> {
        self.connection.take_if(|connection| connection.server != *server);
        let new = || Connection::new(server, &self.settings);
        let result = self.connection.get_or_insert_with(new).send(request).await;
        self.lacks_credentials = result
            .as_ref()
            .is_err_and(|error| self.lacks_credentials || error.lacks_credentials());
        if let Err(error) = &result {
            tracing::debug!(%server, %error, "Request failed");
            self.observer
                .handle_failure(self.now(), server, connection_loss(error));
        }
        result.ok()
    }
}
