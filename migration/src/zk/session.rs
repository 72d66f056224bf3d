//! A session with an ensemble and its read requests. This module never writes.
//!
//! ```text
//!  Walk ─batch─▶ Session ─multi-read (3.6 and later) or single reads─▶ server
//!    ▲                │
//!    └────results─────┘  on loss: reconnect or open a new session; sync; continue
//! ```
//!
//! A session can end at any time (it expires or a reconnect is rejected), and no read depends on it. After
//! every loss, a `sync` brings the new server up to date, so reads never go back in time. A session that
//! stays disconnected is replaced, because its client would back off for longer and longer.
//!
//! Neither the client nor the servers limit the size of a response: `jute.maxbuffer` limits only what a
//! server receives. [`ConnectOptions::jute_maxbuffer`] bounds the size of a batch; a single larger znode is
//! still read.

use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use zookeeper_client::{AddWatchMode, Client, Error, PersistentWatcher, SessionState};

use super::chunked_read::ChunkedRead;
use super::connect::{
    Connector, RECONNECT_BACKOFF, connect, connector, ensemble_error, with_connection_timeout,
};
use super::estimate::SizeEstimator;
use super::options::ConnectOptions;
use super::reads::Reader;
use super::throttle::Throttle;
use super::walk::{Batch, Entry, Limits, ReadResult, Walk, WalkStep};
use crate::capture::CaptureError;
use crate::znode::{SinkError, ZnodeSink};

/// Batches in flight, and znodes per batch: enough to keep a server busy, but few enough to delay its
/// other clients by only milliseconds. ZooKeeper 3.9.7 and later limit a multi-read to 1,000 operations.
const BATCHES_MAX: usize = 3;
const BATCH_ZNODES: usize = 256;
/// Servers reject requests above 1 MiB by default, and a partition's path appears twice in a request.
const REQUEST_BYTES: usize = 128 * 1024;
/// Maximum bytes of data buffered while an earlier znode is still outstanding.
const BUFFERED_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Maximum time that a session may be disconnected before a new one is opened.
const DISCONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// Timeout for closing a session.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The current session and its reads in flight.
pub(super) struct Session {
    pub(super) options: ConnectOptions,
    connector: Connector,
    client: Client,
    /// Whether the servers support multi-reads; `None` until that is known.
    has_multi_read: Option<bool>,
    reads: JoinSet<(Batch, Result<Vec<Entry>, Error>)>,
    throttle: Throttle,
}

impl Session {
    pub(super) async fn open(options: ConnectOptions) -> Result<Session, CaptureError> {
        let connector = connector(&options)?;
        let client = with_connection_timeout(&options, connect(&options, &connector)).await?;
        let mut session = Session {
            throttle: Throttle::new(options.znodes_per_second),
            options,
            connector,
            client,
            has_multi_read: None,
            reads: JoinSet::new(),
        };
        session.recover().await?;
        Ok(session)
    }

    /// Limits reads to `znodes_per_second`, or removes the limit if it is `None`.
    pub(super) fn set_rate_limit(&mut self, znodes_per_second: Option<u32>) {
        self.throttle = Throttle::new(znodes_per_second);
    }

    /// Returns the client, which is valid until the next [`Session::recover`].
    pub(super) fn client(&self) -> &Client {
        &self.client
    }

    /// Closes the session, so that the servers need not wait for it to expire.
    pub(super) async fn close(self) {
        let mut states = self.client.state_watcher();
        // The session closes when the last client is dropped, including those of reads in flight.
        drop(self);
        let closed = async { while !states.changed().await.is_terminated() {} };
        if timeout(CLOSE_TIMEOUT, closed).await.is_err() {
            tracing::debug!("Timed out closing the ZooKeeper session; leaving it to expire");
        }
    }

    /// Walks the whole tree once.
    ///
    /// Calls `visit` for each step in subtree order. With an `estimate`, also reports the expected number of
    /// znodes to the sink.
    pub(super) async fn walk(
        &mut self,
        mut estimate: Option<SizeEstimator>,
        sink: &mut dyn ZnodeSink,
        mut visit: impl FnMut(&WalkStep, &mut dyn ZnodeSink) -> Result<(), SinkError>,
    ) -> Result<(), CaptureError> {
        let mut walk = Walk::new(self.limits(), self.skipped_child());
        while !walk.is_done() {
            self.advance(&mut walk).await?;
            while let Some(step) = walk.next_step() {
                let topics = walk.topics();
                if let Some(znodes) = estimate
                    .as_mut()
                    .and_then(|estimator| estimator.observe(&step.path, topics))
                {
                    sink.size_hint(znodes);
                }
                match &step.result {
                    ReadResult::Missing if step.path == "/" => return Err(self.no_chroot()),
                    ReadResult::Unreadable(reason) if step.path == "/" => {
                        return Err(self.unreadable_chroot(reason));
                    }
                    _ => visit(&step, sink)?,
                }
            }
        }
        Ok(())
    }

    fn no_chroot(&self) -> CaptureError {
        CaptureError::Chroot(format!(
            "{}: the chroot {} does not exist; use the path that follows the servers in the brokers' \
                 zookeeper.connect",
            self.options.servers, self.options.chroot
        ))
    }

    fn unreadable_chroot(&self, reason: &str) -> CaptureError {
        let chroot = &self.options.chroot;
        ensemble_error(&self.options, format!("cannot read {chroot}: {reason}"))
    }

    /// Returns the root's child to skip: ZooKeeper's own subtree.
    fn skipped_child(&self) -> Option<&'static str> {
        (self.options.chroot == "/").then_some("zookeeper")
    }

    fn limits(&self) -> Limits {
        Limits {
            batches: BATCHES_MAX,
            batch_znodes: self.throttle.batch_znodes(BATCH_ZNODES),
            request_bytes: REQUEST_BYTES,
            response_bytes: self.options.jute_maxbuffer / 4,
            buffered_bytes: BUFFERED_BYTES_MAX,
        }
    }

    /// Sends as many batches as allowed and waits for one response.
    async fn advance(&mut self, walk: &mut Walk) -> Result<(), CaptureError> {
        while let Some(batch) = walk.next_batch() {
            self.throttle.admit(batch.znodes()).await;
            self.send(batch);
        }
        let is_lost = self.receive_batch(walk).await? == Some(false);
        if is_lost {
            while self.receive_batch(walk).await?.is_some() {}
            self.recover().await?;
        }
        Ok(())
    }

    /// Waits for one batch and returns whether it succeeded, or `None` if no batch is in flight.
    async fn receive_batch(&mut self, walk: &mut Walk) -> Result<Option<bool>, CaptureError> {
        let Some(read) = self.reads.join_next().await else {
            return Ok(None);
        };
        let (batch, results) =
            read.map_err(|error| ensemble_error(&self.options, format!("a read task failed: {error}")))?;
        if let Err(error) = &results {
            self.handle_read_error(error);
        }
        let succeeded = results.is_ok();
        walk.handle_results(batch, results.map_err(|error| error.to_string()));
        Ok(Some(succeeded))
    }

    fn handle_read_error(&mut self, error: &Error) {
        tracing::debug!(servers = self.options.servers, %error, "Read batch failed");
        if *error == Error::Unimplemented {
            self.has_multi_read = None;
        }
    }

    fn reader(&self) -> Reader {
        Reader {
            client: self.client.clone(),
            has_multi_read: self.has_multi_read == Some(true),
        }
    }

    fn send(&mut self, batch: Batch) {
        let reader = self.reader();
        self.reads.spawn(async move {
            let results = await_response(&reader.client, reader.entries(&batch.paths)).await;
            (batch, results)
        });
    }

    /// Reconnects if necessary, and syncs the server with everything committed so far.
    pub(super) async fn recover(&mut self) -> Result<(), CaptureError> {
        let options = self.options.clone();
        with_connection_timeout(&options, async {
            loop {
                self.reconnect().await?;
                if self.has_multi_read.is_none() {
                    self.has_multi_read = self.probe_multi_read().await;
                }
                if self.has_multi_read.is_some()
                    && await_response(&self.client, self.client.sync("/")).await.is_ok()
                {
                    return Ok(());
                }
                sleep(RECONNECT_BACKOFF).await;
            }
        })
        .await
    }

    /// Waits for the session to reconnect or for a new one to open, whichever is first.
    async fn reconnect(&mut self) -> Result<(), CaptureError> {
        if timeout(DISCONNECT_TIMEOUT, self.is_connected()).await == Ok(true) {
            return Ok(());
        }
        // Reload the key stores, because the session's certificate may have expired.
        match connector(&self.options) {
            Ok(connector) => self.connector = connector,
            Err(error) => {
                tracing::warn!(%error, "Cannot reload TLS settings; reconnecting with the previous ones")
            }
        }
        let reconnected = async {
            if !self.is_connected().await {
                std::future::pending().await
            }
        };
        tokio::select! {
            () = reconnected => {}
            new_client = connect(&self.options, &self.connector) => self.client = new_client?,
        }
        Ok(())
    }

    /// Reads the data of these paths, retrying after connection losses. The results are in path order.
    pub(super) async fn read(&mut self, paths: &[String]) -> Result<Vec<ReadResult>, CaptureError> {
        let mut results = Vec::with_capacity(paths.len());
        for paths in paths.chunks(self.throttle.batch_znodes(BATCH_ZNODES)) {
            self.throttle.admit(paths.len()).await;
            results.extend(self.read_batch(paths).await?);
        }
        Ok(results)
    }

    async fn read_batch(&mut self, paths: &[String]) -> Result<Vec<ReadResult>, CaptureError> {
        let mut chunks = ChunkedRead::new(paths);
        while let Some(chunk) = chunks.next() {
            let results = await_response(&self.client, self.reader().data(chunk)).await;
            match results {
                Ok(results) => chunks.handle_results(results),
                Err(error) => {
                    self.handle_read_error(&error);
                    chunks.handle_loss(&error.to_string());
                    self.recover().await?;
                }
            }
        }
        Ok(chunks.finish())
    }

    /// Sets a recursive watch on the chroot. Returns `None` for servers before ZooKeeper 3.6.
    pub(super) async fn watch_all(&mut self) -> Result<Option<PersistentWatcher>, CaptureError> {
        if self.has_multi_read != Some(true) {
            // Both features came with 3.6, and older servers close the connection on unknown requests.
            return Ok(None);
        }
        loop {
            let watching = self.client.watch("/", AddWatchMode::PersistentRecursive);
            match await_response(&self.client, watching).await {
                Ok(watcher) => return Ok(Some(watcher)),
                Err(Error::Unimplemented) => return Ok(None),
                Err(error) => {
                    tracing::debug!(servers = self.options.servers, %error, "Failed to set the recursive watch; retrying");
                    self.recover().await?;
                }
            }
        }
    }

    /// Syncs the server with everything committed so far. Returns false if the connection was lost.
    pub(super) async fn sync(&mut self) -> Result<bool, CaptureError> {
        let synced = await_response(&self.client, self.client.sync("/")).await.is_ok();
        if !synced {
            self.recover().await?;
        }
        Ok(synced)
    }

    /// Waits until the session is connected (true) or terminated (false).
    async fn is_connected(&self) -> bool {
        let mut states = self.client.state_watcher();
        let mut state = self.client.state();
        loop {
            match state {
                SessionState::SyncConnected => return true,
                state if state.is_terminated() => return false,
                _ => state = states.changed().await,
            }
        }
    }

    /// Returns whether the server supports multi-reads, or `None` if the request failed.
    async fn probe_multi_read(&self) -> Option<bool> {
        let mut reader = self.client.new_multi_reader();
        reader.add_get_data("/").ok()?;
        let mut states = self.client.state_watcher();
        match await_response(&self.client, reader.commit()).await {
            Ok(_) => Some(true),
            Err(Error::Unimplemented) => {
                // The server closes the connection now, but may respond to another request first.
                if timeout(CLOSE_TIMEOUT, states.changed()).await.is_err() {
                    tracing::debug!("The ZooKeeper server kept the connection open after an unknown request");
                }
                Some(false)
            }
            Err(_) => None,
        }
    }
}

/// Awaits a response. Fails if the session stays disconnected; the request's outcome is then unknown.
pub(super) async fn await_response<T, E: From<Error>>(
    client: &Client,
    response: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    tokio::select! {
        biased;
        response = response => response,
        () = wait_for_disconnect_timeout(client) => Err(Error::ConnectionLoss.into()),
    }
}

async fn wait_for_disconnect_timeout(client: &Client) {
    let mut states = client.state_watcher();
    let mut state = client.state();
    loop {
        state = match state {
            SessionState::Disconnected => match timeout(DISCONNECT_TIMEOUT, states.changed()).await {
                Ok(state) => state,
                Err(_) => return,
            },
            // The pending responses report the termination.
            state if state.is_terminated() => std::future::pending().await,
            _ => states.changed().await,
        }
    }
}
