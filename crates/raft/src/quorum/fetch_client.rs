//! The fetching side of replication: one request at a time, sent only when the log is fully flushed.
//!
//! ```text
//!  Fetch ─▶ records ──────────────▶ Append, Flush ─▶ flushed ─▶ Fetch …
//!        ─▶ diverging epoch ──────▶ Truncate ─▶ Fetch …
//!        ─▶ snapshot id ──────────▶ FetchSnapshot … ─▶ InstallSnapshot ─▶ Fetch …
//!        ─▶ another leader ───────▶ Fetch from that leader
//! ```
//!
//! If the leader is unknown or does not respond, the node fetches from a random server, whose error response
//! names the leader.
//!
//! Source: KIP-595, KIP-630, KIP-853.

use bytes::Bytes;
use itertools::Itertools;
use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, FetchPartition, FetchPartitionResponse, FetchRequest, FetchTopic,
    FetchTopicResponse, NodeEndpoint, QuorumTopic, ReplicaState,
};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch};

use super::Raft;
use super::effects::{Effect, FatalError, RequestFailure};
use super::fetch_snapshot::{CorruptDownload, Download};
use super::outbox::RequestKind;
use super::responses::ResponseOutcome;
use super::roles::Role;

/// The state of the fetch loop.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct FetchState {
    /// True while a Fetch or FetchSnapshot request is in flight.
    pub(super) is_in_flight: bool,
    /// True while the log is being truncated or replaced.
    pub(super) is_rewriting_log: bool,
    /// The snapshot download in progress.
    pub(super) download: Option<Download>,
    /// The last download that was corrupt.
    pub(super) corrupt: Option<CorruptDownload>,
    /// True if the last request to the leader failed. Another server may know a newer leader.
    needs_discovery: bool,
}

impl FetchState {
    pub(super) fn forget_request(&mut self) {
        self.is_in_flight = false;
        self.needs_discovery = false;
    }
}

impl Raft {
    /// Sends the next Fetch or FetchSnapshot request, unless the fetch loop is busy.
    pub(super) fn fetch(&mut self) {
        let is_flushing = self.durable_end < self.log.end && !mutant!(FetchesBeforeFlush);
        let is_busy = self.fetching.is_in_flight || self.fetching.is_rewriting_log || is_flushing;
        if is_busy || self.is_shutting_down {
            return;
        }
        let leader = match &self.role {
            Role::Follower(follower) => follower.leader.clone(),
            Role::Unattached(_) => return self.discover_leader(),
            _ => return,
        };
        self.fetching
            .download
            .take_if(|download| download.leader != leader.id || download.epoch != self.epoch);
        if self.fetching.needs_discovery {
            self.discover_leader();
            self.fetching.needs_discovery = false;
            return;
        }
        let (kind, request) = match &self.fetching.download {
            None => (RequestKind::Fetch, AnyRequest::Fetch(self.fetch_request())),
            Some(download) => {
                let request = self.fetch_snapshot_request(download);
                (RequestKind::FetchSnapshot, AnyRequest::FetchSnapshot(request))
            }
        };
        self.fetching.is_in_flight = self.send(&leader.endpoint, kind, request);
    }

    /// Fetches from a random other server. A non-leader responds with the current leader.
    fn discover_leader(&mut self) {
        let mut servers = self.servers();
        while !servers.is_empty() {
            let count = u64::try_from(servers.len()).expect("a length fits in u64");
            let picked = usize::try_from(self.random.below(count)).expect("the index is below the length");
            let server = servers.swap_remove(picked);
            let request = AnyRequest::Fetch(self.fetch_request());
            if self.send(&server, RequestKind::Fetch, request) {
                self.fetching.is_in_flight = true;
                return;
            }
        }
    }

    fn servers(&self) -> Vec<Endpoint> {
        let voters = self.other_voters().into_iter();
        let is_local = |server: &Endpoint| self.config.listeners.iter().any(|own| own.endpoint == *server);
        let servers = voters
            .filter_map(|id| self.voter_endpoint(id))
            .chain(&self.config.bootstrap_servers)
            .filter(|server| !is_local(server));
        servers.sorted().dedup().cloned().collect()
    }

    fn fetch_request(&self) -> FetchRequest {
        let end = self.log_end();
        let local = self.config.replica;
        let partition = FetchPartition {
            current_leader_epoch: self.epoch,
            fetch_offset: end.offset,
            last_fetched_epoch: end.epoch,
            replica_directory_id: local.directory,
            high_watermark: self.high_watermark,
            ..Default::default()
        };
        FetchRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            replica_id: Some(local.id),
            replica_state: ReplicaState {
                replica_id: Some(local.id),
                ..Default::default()
            },
            max_wait_ms: i32::try_from(self.config.timeouts.fetch_max_wait().as_millis()).unwrap_or(i32::MAX),
            max_bytes: self.config.fetch_bytes_max,
            topics: FetchTopic::metadata_log(partition),
            ..Default::default()
        }
    }

    pub(super) fn handle_fetch_response(
        &mut self,
        from: &Endpoint,
        response: &AnyResponse,
    ) -> ResponseOutcome {
        self.fetching.is_in_flight = false;
        let AnyResponse::Fetch(response) = response else {
            return ResponseOutcome::Failed;
        };
        let Some(partition) = FetchTopicResponse::only_metadata_log(&response.responses) else {
            return self.handle_top_level_error(response.error_code);
        };
        let leader = &partition.current_leader;
        let endpoint = response
            .node_endpoints
            .iter()
            .find_map(|node| leader_endpoint(node, leader.leader_id));
        let outcome = self.handle_common_response(
            partition.error_code,
            leader.leader_epoch,
            leader.leader_id,
            endpoint,
        );
        let is_from_leader =
            matches!(&self.role, Role::Follower(follower) if follower.leader.endpoint == *from);
        if outcome == ResponseOutcome::Payload && is_from_leader {
            return self.handle_leader_response(partition);
        }
        if partition.error_code == ErrorCode::NotLeaderOrFollower && is_from_leader {
            self.handle_leader_lost(0);
        }
        // Back off unless the response named a leader to follow.
        let has_new_leader = matches!(self.role, Role::Follower(_)) && !is_from_leader;
        if has_new_leader {
            ResponseOutcome::Done
        } else {
            ResponseOutcome::Failed
        }
    }

    fn handle_leader_response(&mut self, partition: &FetchPartitionResponse) -> ResponseOutcome {
        let outcome = if partition.diverging_epoch.epoch >= Epoch(0) {
            self.handle_diverging_epoch(OffsetAndEpoch {
                epoch: partition.diverging_epoch.epoch,
                offset: partition.diverging_epoch.end_offset,
            })
        } else if let Some(id) = partition.snapshot_id.id() {
            self.handle_snapshot_id(id)
        } else {
            let records = partition.records.clone().unwrap_or_default();
            self.handle_records(records.0, partition.high_watermark)
        };
        if outcome == ResponseOutcome::Done {
            self.reset_fetch_timer();
        }
        outcome
    }

    /// Resets the fetch timer after a successful response from the leader.
    pub(super) fn reset_fetch_timer(&mut self) {
        let deadline = self.after(self.config.timeouts.fetch);
        if let Role::Follower(follower) = &mut self.role {
            follower.fetch_deadline = deadline;
            follower.has_fetched = true;
            follower.leader_lost = None;
        }
    }

    /// Truncates the log to the point at which it diverges from the leader's.
    pub(super) fn handle_diverging_epoch(&mut self, diverging: OffsetAndEpoch) -> ResponseOutcome {
        let mut end = self.log.truncation_offset(diverging);
        if mutant!(TruncatesCommitted) {
            end = Offset(self.high_watermark.0 - 1).min(end).max(self.log.start);
        }
        if self.would_lose_committed(end) {
            return ResponseOutcome::Failed;
        }
        tracing::info!(node = %self.local_id(), from = %self.log.end, to = %end, "Truncating log that diverges from the leader's");
        self.fetching.is_rewriting_log = true;
        self.truncate_outline(end);
        self.emit(Effect::Truncate(end));
        ResponseOutcome::Done
    }

    /// Returns true, and emits a fatal error, if truncating to `end` would remove committed records.
    pub(super) fn would_lose_committed(&mut self, end: Offset) -> bool {
        let is_lost = end < self.high_watermark && !mutant!(TruncatesCommitted);
        if is_lost {
            self.emit(Effect::Fail(FatalError::CommittedRecordsLost {
                epoch: self.epoch,
                offset: end,
                high_watermark: self.high_watermark,
            }));
        }
        is_lost
    }

    fn truncate_outline(&mut self, end: Offset) {
        self.log.end = end;
        self.log.epochs.truncate(end);
        self.durable_end = self.durable_end.min(end);
        self.voters.truncate(end);
        self.voters_changed();
    }

    pub(super) fn handle_truncated(&mut self, end: Offset) {
        self.fetching.is_rewriting_log = false;
        self.truncate_outline(end);
    }

    fn handle_records(&mut self, mut bytes: Bytes, high_watermark: Offset) -> ResponseOutcome {
        let valid_bytes = match self.valid_length(&bytes) {
            Ok(valid_bytes) => valid_bytes,
            Err(problem) => {
                tracing::warn!(node = %self.local_id(), offset = %self.log.end, %problem, "Ignoring invalid records from the leader");
                return ResponseOutcome::Failed;
            }
        };
        if valid_bytes > 0 {
            bytes.truncate(valid_bytes);
            self.extend_outline(&bytes);
            self.emit(Effect::Append(bytes));
        }
        let mut known = high_watermark;
        if !mutant!(TrustsHighWatermark) {
            known = known.min(self.log.end);
        }
        // A leader that has not committed in its epoch reports −1.
        self.is_high_watermark_known |= known >= Offset(0);
        self.raise_high_watermark(known);
        ResponseOutcome::Done
    }

    /// Validates that the batches continue the log and returns their size, excluding an incomplete last
    /// batch.
    fn valid_length(&self, bytes: &[u8]) -> Result<usize, String> {
        let OffsetAndEpoch {
            mut epoch,
            offset: mut end,
        } = self.log_end();
        let mut valid_bytes = 0;
        while valid_bytes < bytes.len() {
            let (batch, length) = match Batch::decode(&bytes[valid_bytes..]) {
                Ok(decoded) => decoded,
                Err(kraft_bridge_protocol::batch::BatchError::Truncated { .. }) if valid_bytes > 0 => break,
                Err(error) => return Err(error.to_string()),
            };
            let header = batch.header;
            if header.base_offset != end || header.epoch < epoch || header.epoch > self.epoch {
                let (offset, epoch) = (header.base_offset, header.epoch);
                return Err(format!(
                    "received a batch at offset {offset} with epoch {epoch}, expected offset {end}"
                ));
            }
            (epoch, end) = (header.epoch, batch.end_offset());
            valid_bytes += length;
        }
        Ok(valid_bytes)
    }

    /// Handles a failed fetch. Another server may know a newer leader, and a disconnect may mean that the
    /// leader is down.
    pub(super) fn handle_fetch_failure(&mut self, server: &Endpoint, failure: RequestFailure) {
        self.fetching.is_in_flight = false;
        let Role::Follower(follower) = &self.role else {
            return;
        };
        if follower.leader.endpoint == *server {
            self.fetching.needs_discovery = true;
            if failure == RequestFailure::Disconnected {
                self.handle_leader_lost(0);
            }
        }
    }
}

fn leader_endpoint(node: &NodeEndpoint, leader: Option<NodeId>) -> Option<Endpoint> {
    (Some(node.node_id) == leader).then_some(Endpoint {
        host: node.host.clone(),
        port: u16::try_from(node.port).ok()?,
    })
}
