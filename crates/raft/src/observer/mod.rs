//! A read-only observer of a live quorum's metadata log.
//!
//! ```text
//!  begin ─▶ next ─▶ Send ──▶ (server) ──▶ handle the response or failure ─▶ next ─▶ … ─▶ Done, Restart
//!
//!  offset 0 ─Fetch─▶ a snapshot id ─FetchSnapshot, chunk by chunk─▶ snapshot end offset ┐
//!           └──────▶ or records ◀────────────────────Fetch──────────────────────────────┘
//! ```
//!
//! This is a sans-IO state machine: it receives the time and responses, and returns the next request. It
//! delivers only committed records (below the high watermark), so nothing delivered is truncated later. It
//! fetches with replica id −1 and no wait time, so the leader does not track or list it.
//!
//! Source: KIP-595 (metadata log Fetch, leader discovery), KIP-630 (snapshots), KIP-853 (endpoints in
//! responses).

mod responses;
mod servers;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    ErrorCode, FetchPartition, FetchRequest, FetchSnapshotRequest, FetchTopic, QuorumTopic,
    SnapshotPartition, SnapshotTopic,
};
use kraft_bridge_protocol::{Offset, OffsetAndEpoch};
pub use servers::FetchFailure;
use servers::LeaderDiscovery;

use crate::log::snapshot_stream::SnapshotStream;
use crate::storage::batch_reader::ReadError;
use crate::storage::file_names;

/// Maximum bytes per request. The leader still returns a single larger batch.
const FETCH_BYTES_MAX: i32 = 1024 * 1024;

/// The configuration of an [`Observer`].
#[derive(Clone, Debug)]
pub struct ObserverOptions {
    /// Bootstrap servers for leader discovery. Must not be empty.
    pub servers: Vec<Endpoint>,
    /// The expected cluster id, or `None` to accept any cluster.
    pub cluster_id: Option<String>,
    /// Maximum time without progress.
    pub timeout: Duration,
}

/// An error from reading a live quorum's log.
#[derive(Debug, thiserror::Error)]
pub enum ObserverError {
    /// No reachable leader was found in time.
    #[error("no quorum leader found at {servers} after {} ms: {reasons}", waited.as_millis())]
    NoLeader {
        /// The bootstrap servers.
        servers: String,
        /// The time spent searching.
        waited: Duration,
        /// The last failure of each server.
        reasons: String,
    },
    /// The server's authorizer denied the fetch.
    #[error(
        "{server}: CLUSTER_AUTHORIZATION_FAILED: reading the metadata log needs ClusterAction on the cluster"
    )]
    NotAuthorized {
        /// The server that denied it.
        server: Endpoint,
    },
    /// The quorum belongs to another cluster.
    #[error("{server}: INCONSISTENT_CLUSTER_ID: the quorum does not belong to cluster {expected}")]
    WrongCluster {
        /// The server that rejected the request.
        server: Endpoint,
        /// The expected cluster id.
        expected: String,
    },
    /// The server does not serve the metadata log.
    #[error("{server}: cannot fetch the metadata log: {error}; check that this is a controller listener")]
    Rejected {
        /// The server that rejected the request.
        server: Endpoint,
        /// The error code in the response.
        error: ErrorCode,
    },
    /// The response is inconsistent or does not match the request.
    #[error("{server}: {problem}")]
    InvalidResponse {
        /// The server that sent it.
        server: Endpoint,
        /// Description of the problem.
        problem: String,
    },
    /// The leader sent corrupt records.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// The next action for the caller of an [`Observer`].
#[derive(Debug)]
pub enum ObserverStep {
    /// Send the request to the server and pass the response back.
    Send(Endpoint, ObserverRequest),
    /// Wait for this duration, then call [`Observer::next`] again.
    Pause(Duration),
    /// All records that were committed when the read began have been delivered.
    Done(ReadProgress),
    /// Discard all records delivered so far. The read restarts from the beginning.
    Restart(RestartReason),
}

/// A request for the caller to send.
#[derive(Clone, Debug, PartialEq)]
#[expect(missing_docs, reason = "each variant wraps the request of the same name")]
pub enum ObserverRequest {
    Fetch(FetchRequest),
    FetchSnapshot(FetchSnapshotRequest),
}

/// The position that a completed read reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadProgress {
    /// End offset and epoch of the delivered records. The next read continues here.
    pub end: OffsetAndEpoch,
    /// The last high watermark reported by the leader.
    pub high_watermark: Offset,
    /// The snapshot that the read started from, or `None` if it started at offset 0.
    pub from_snapshot: Option<OffsetAndEpoch>,
}

/// The reason why the delivered records must be discarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestartReason {
    /// The leader has replaced the next records with a snapshot.
    LogStartAdvanced,
    /// The log was truncated below the delivered records: committed records were lost.
    Diverged,
    /// The snapshot was deleted, or the leader changed, before it was read completely.
    SnapshotGone,
}

/// An observer of the metadata log. Times are durations since an arbitrary fixed instant.
#[derive(Debug)]
pub struct Observer {
    cluster_id: Option<String>,
    servers: LeaderDiscovery,
    phase: ReadPhase,
    /// End offset and epoch of the delivered records.
    end: OffsetAndEpoch,
    from_snapshot: Option<OffsetAndEpoch>,
    /// Number of log bytes delivered.
    log_bytes: u64,
    high_watermark: Offset,
    /// Offset to read up to, or `None` until the leader reports a high watermark.
    target: Option<Offset>,
    restart: Option<RestartReason>,
}

#[derive(Debug)]
enum ReadPhase {
    Log,
    Snapshot {
        id: OffsetAndEpoch,
        stream: SnapshotStream,
    },
}

impl Observer {
    /// Creates an observer at the start of the log.
    ///
    /// # Panics
    ///
    /// If `options.servers` is empty.
    pub fn new(options: ObserverOptions) -> Observer {
        Observer {
            cluster_id: options.cluster_id,
            servers: LeaderDiscovery::new(options.servers, options.timeout),
            phase: ReadPhase::Log,
            end: OffsetAndEpoch::default(),
            from_snapshot: None,
            log_bytes: 0,
            high_watermark: Offset(-1),
            target: None,
            restart: None,
        }
    }

    /// Starts a read of all records that are committed now and not delivered yet.
    pub fn begin(&mut self, now: Duration) {
        self.servers.begin(now);
        self.target = None;
    }

    /// Returns the next action.
    ///
    /// # Errors
    ///
    /// [`ObserverError::NoLeader`] if no leader was found within the timeout.
    pub fn next(&mut self, now: Duration) -> Result<ObserverStep, ObserverError> {
        if let Some(reason) = self.restart.take() {
            self.phase = ReadPhase::Log;
            self.end = OffsetAndEpoch::default();
            self.from_snapshot = None;
            self.log_bytes = 0;
            return Ok(ObserverStep::Restart(reason));
        }
        if matches!(self.phase, ReadPhase::Log) && self.target.is_some_and(|target| target <= self.end.offset)
        {
            return Ok(ObserverStep::Done(ReadProgress {
                end: self.end,
                high_watermark: self.high_watermark,
                from_snapshot: self.from_snapshot,
            }));
        }
        self.servers.next_step(now, self.next_request())
    }

    fn next_request(&self) -> ObserverRequest {
        match &self.phase {
            ReadPhase::Log => ObserverRequest::Fetch(self.fetch_request()),
            ReadPhase::Snapshot { id, stream } => {
                ObserverRequest::FetchSnapshot(self.fetch_snapshot_request(*id, stream))
            }
        }
    }

    fn fetch_request(&self) -> FetchRequest {
        let partition = FetchPartition {
            current_leader_epoch: self.servers.epoch(),
            fetch_offset: self.end.offset,
            last_fetched_epoch: self.end.epoch,
            partition_max_bytes: FETCH_BYTES_MAX,
            ..Default::default()
        };
        FetchRequest {
            cluster_id: self.cluster_id.clone(),
            // The leader would have to hold on to a fetch that waits.
            max_wait_ms: 0,
            max_bytes: FETCH_BYTES_MAX,
            topics: FetchTopic::metadata_log(partition),
            ..Default::default()
        }
    }

    fn fetch_snapshot_request(&self, id: OffsetAndEpoch, stream: &SnapshotStream) -> FetchSnapshotRequest {
        let partition = SnapshotPartition {
            current_leader_epoch: self.servers.epoch(),
            snapshot_id: id.into(),
            position: i64::try_from(stream.bytes_received()).unwrap_or(i64::MAX),
            ..Default::default()
        };
        FetchSnapshotRequest {
            cluster_id: self.cluster_id.clone(),
            max_bytes: FETCH_BYTES_MAX,
            topics: SnapshotTopic::metadata_log(partition),
            ..Default::default()
        }
    }

    /// Records that a request to `server` failed or that its response was unusable.
    pub fn handle_failure(&mut self, now: Duration, server: &Endpoint, failure: FetchFailure) {
        self.servers.record_failure(now, server, failure);
    }
}

/// Returns the name of a server's log in error messages.
fn log_source(server: &Endpoint) -> PathBuf {
    PathBuf::from(format!("{server}, {}", file_names::METADATA_PARTITION))
}

/// Returns the name of a server's snapshot in error messages.
fn snapshot_source(server: &Endpoint, id: OffsetAndEpoch) -> PathBuf {
    PathBuf::from(format!("{server}, {}", file_names::snapshot(id)))
}
