//! Fetches a snapshot in resumable chunks when the leader no longer has the records.
//!
//! ```text
//!  snapshot id ─▶ BeginSnapshot ─▶ FetchSnapshot, WriteSnapshot … ─▶ InstallSnapshot ─▶ Fetch from its end offset
//!                                      └─ deleted, or the leader changed ─▶ Fetch again
//! ```
//!
//! A snapshot that arrives corrupt is most likely corrupt on the leader, so it is retried with exponential
//! backoff. A different snapshot, or one from another leader, is fetched immediately. A leader writes a new
//! snapshot when a replica fetches the same one again, because it may need that replica to commit anything.
//!
//! Source: KIP-630.

use std::time::Duration;

use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::rpc::{
    AnyResponse, FetchSnapshotRequest, QuorumTopic, SnapshotPartition, SnapshotPartitionResponse,
    SnapshotTopic, SnapshotTopicResponse,
};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch};

use super::Raft;
use super::effects::Effect;
use super::responses::ResponseOutcome;
use super::roles::KnownLeader;
use crate::log::{EpochHistory, LogOutline};

/// A snapshot download in progress. Another leader's snapshot with the same id has different bytes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Download {
    pub(super) id: OffsetAndEpoch,
    pub(super) leader: NodeId,
    /// The download is invalid in a later epoch: the log may have grown and the leader's file may differ.
    pub(super) epoch: Epoch,
    /// Number of bytes received.
    pub(super) position: i64,
}

/// A snapshot that failed validation after it was downloaded.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct CorruptDownload {
    id: OffsetAndEpoch,
    leader: NodeId,
    /// Number of failed downloads.
    attempts: u32,
    /// Earliest time of the next attempt.
    retry_at: Duration,
}

/// Maximum backoff before a corrupt snapshot is fetched again.
const CORRUPT_BACKOFF_MAX: Duration = Duration::from_secs(300);

impl Raft {
    pub(super) fn fetch_snapshot_request(&self, download: &Download) -> FetchSnapshotRequest {
        let local = self.config.replica;
        let partition = SnapshotPartition {
            current_leader_epoch: self.epoch,
            snapshot_id: download.id.into(),
            position: download.position,
            replica_directory_id: local.directory,
            ..Default::default()
        };
        FetchSnapshotRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            replica_id: Some(local.id),
            max_bytes: self.config.snapshot_bytes_max,
            topics: SnapshotTopic::metadata_log(partition),
            ..Default::default()
        }
    }

    pub(super) fn handle_snapshot_id(&mut self, id: OffsetAndEpoch) -> ResponseOutcome {
        if self.would_lose_committed(id.offset) {
            return ResponseOutcome::Failed;
        }
        let end = self.log_end();
        // Records of a later epoch, which the leader does not have, would rank this log ahead of the
        // snapshot.
        if id.epoch < end.epoch && self.log.truncation_offset(id) < end.offset {
            return self.handle_diverging_epoch(id);
        }
        if id <= end {
            tracing::warn!(node = %self.local_id(), ?id, "Ignoring snapshot from the leader because it is not ahead of the log");
            return ResponseOutcome::Failed;
        }
        let Some(leader) = self.leader() else {
            return ResponseOutcome::Failed;
        };
        if self
            .corrupt_download(id, leader)
            .is_some_and(|corrupt| !self.is_due(corrupt.retry_at))
        {
            self.reset_fetch_timer();
            return ResponseOutcome::Unchanged;
        }
        if self
            .fetching
            .download
            .as_ref()
            .is_none_or(|download| download.id != id)
        {
            tracing::info!(node = %self.local_id(), ?id, "Fetching snapshot from the leader");
            self.emit(Effect::BeginSnapshot(id));
            self.fetching.download = Some(Download {
                id,
                leader,
                epoch: self.epoch,
                position: 0,
            });
        }
        ResponseOutcome::Done
    }

    pub(super) fn handle_fetch_snapshot_response(&mut self, response: &AnyResponse) -> ResponseOutcome {
        self.fetching.is_in_flight = false;
        let AnyResponse::FetchSnapshot(response) = response else {
            return ResponseOutcome::Failed;
        };
        let Some(partition) = SnapshotTopicResponse::only_metadata_log(&response.topics) else {
            self.fetching.download = None;
            return self.handle_top_level_error(response.error_code);
        };
        let leader = &partition.current_leader;
        let endpoint = Raft::find_leader_endpoint(&response.node_endpoints, leader.leader_id);
        let outcome = self.handle_common_response(
            partition.error_code,
            leader.leader_epoch,
            leader.leader_id,
            endpoint,
        );
        if outcome != ResponseOutcome::Payload {
            self.fetching.download = None;
            return outcome;
        }
        self.handle_chunk(partition)
    }

    fn handle_chunk(&mut self, partition: &SnapshotPartitionResponse) -> ResponseOutcome {
        let Some(download) = &mut self.fetching.download else {
            return ResponseOutcome::Done;
        };
        let bytes = &partition.unaligned_records.0;
        let is_next =
            partition.snapshot_id.id() == Some(download.id) && partition.position == download.position;
        if !is_next || bytes.is_empty() {
            self.fetching.download = None;
            return ResponseOutcome::Failed;
        }
        let id = download.id;
        download.position += i64::try_from(bytes.len()).expect("a chunk is smaller than a frame");
        let is_complete = download.position >= partition.size;
        self.emit(Effect::WriteSnapshot(bytes.clone()));
        if is_complete {
            self.fetching.download = None;
            self.fetching.is_rewriting_log = true;
            self.emit(Effect::InstallSnapshot(id));
        }
        self.reset_fetch_timer();
        ResponseOutcome::Done
    }

    pub(super) fn handle_snapshot_installed(&mut self, id: OffsetAndEpoch, controls: &[ControlRecord]) {
        self.fetching.is_rewriting_log = false;
        self.fetching.corrupt = None;
        self.log = LogOutline {
            start: id.offset,
            end: id.offset,
            epochs: EpochHistory::default(),
            oldest_snapshot: Some(id),
            latest_snapshot: Some(id),
        };
        self.durable_end = id.offset;
        self.voters.clear();
        for control in controls {
            self.voters.replay(Offset(id.offset.0 - 1), control);
        }
        self.voters_changed();
        self.raise_high_watermark(id.offset);
    }

    pub(super) fn handle_snapshot_rejected(&mut self, id: OffsetAndEpoch, problem: &str) {
        self.fetching.is_rewriting_log = false;
        let Some(KnownLeader { id: leader, endpoint }) = self.role.other_leader().cloned() else {
            return;
        };
        let attempts = self
            .corrupt_download(id, leader)
            .map_or(0, |corrupt| corrupt.attempts);
        let pause = (self.config.timeouts.fetch * (1 << attempts.min(10))).min(CORRUPT_BACKOFF_MAX);
        tracing::error!(
            node = %self.local_id(), %leader, %endpoint, problem, ?pause,
            "Snapshot fetched from the leader is corrupt; retrying after a backoff. Check the disks of both \
             nodes, but do not restart the leader until it has written a new snapshot"
        );
        self.fetching.corrupt = Some(CorruptDownload {
            id,
            leader,
            attempts: attempts + 1,
            retry_at: self.after(pause),
        });
    }

    fn corrupt_download(&self, id: OffsetAndEpoch, leader: NodeId) -> Option<&CorruptDownload> {
        let corrupt = self.fetching.corrupt.as_ref();
        corrupt.filter(|corrupt| (corrupt.id, corrupt.leader) == (id, leader))
    }

    pub(super) fn handle_snapshots_changed(
        &mut self,
        start: Offset,
        oldest: Option<OffsetAndEpoch>,
        latest: Option<OffsetAndEpoch>,
    ) {
        if latest != self.log.latest_snapshot {
            self.snapshot_sent_to.clear();
            self.is_snapshot_suspect = false;
        }
        self.log.start = start;
        self.log.epochs.advance_start(start);
        self.log.oldest_snapshot = oldest;
        self.log.latest_snapshot = latest;
    }
}
