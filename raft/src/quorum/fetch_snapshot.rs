//! Checkpoints, fetched in place of records that the leader has no more: piece by piece, gone on with after a cut.
//!
//! ```text
//!  offered ─▶ BeginCheckpoint ─▶ FetchSnapshot, WriteCheckpoint … ─▶ InstallCheckpoint ─▶ installed: the log goes on behind it
//!                                     └─ gone, or another leader's ─▶ Fetch, and whatever is offered then
//! ```
//!
//! One that is not sound when it has come is most likely damaged at the leader, and would come so again at once. It is left
//! alone for longer each time; another one, or another leader's, is fetched as soon as it is offered. A leader writes another one
//! when a replica begins the same anew: it may need this very replica to commit anything.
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
use super::responses::Learned;
use super::roles::KnownLeader;
use crate::log::{EpochHistory, LogOutline};

/// A checkpoint on its way. Another leader's of the same id has other bytes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Download {
    pub(super) id: OffsetAndEpoch,
    pub(super) leader: NodeId,
    /// In a later epoch the log may have grown meanwhile, and the file at the leader be another one.
    pub(super) epoch: Epoch,
    /// Bytes that have come.
    pub(super) position: i64,
}

/// A checkpoint that was not sound when it had come.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Damaged {
    id: OffsetAndEpoch,
    leader: NodeId,
    /// How often it has come.
    times: u32,
    /// When it may come again.
    again: Duration,
}

/// Longest that a damaged checkpoint is left alone.
const DAMAGED_PAUSE_MAX: Duration = Duration::from_secs(300);

impl Raft {
    pub(super) fn fetch_snapshot_request(&self, download: &Download) -> FetchSnapshotRequest {
        let own = self.config.replica;
        let partition = SnapshotPartition {
            current_leader_epoch: self.epoch,
            snapshot_id: download.id.into(),
            position: download.position,
            replica_directory_id: own.directory,
            ..Default::default()
        };
        FetchSnapshotRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            replica_id: Some(own.id),
            max_bytes: self.config.snapshot_bytes_max,
            topics: SnapshotTopic::metadata_log(partition),
            ..Default::default()
        }
    }

    pub(super) fn take_offer(&mut self, id: OffsetAndEpoch) -> Learned {
        if self.loses_committed(id.offset) {
            return Learned::Failed;
        }
        let end = self.log_end();
        // Records of a later epoch, which the leader does not have, would make the log count as ahead of the checkpoint.
        if id.epoch < end.epoch && self.log.diverging_end(id) < end.offset {
            return self.take_diverging(id);
        }
        if id <= end {
            tracing::warn!(node = %self.own_id(), ?id, "a checkpoint is offered that the log reaches beyond");
            return Learned::Failed;
        }
        let Some(leader) = self.leader() else {
            return Learned::Failed;
        };
        if self
            .known_damage(id, leader)
            .is_some_and(|damaged| !self.is_due(damaged.again))
        {
            self.leader_answered();
            return Learned::Unchanged;
        }
        if self
            .fetching
            .download
            .as_ref()
            .is_none_or(|download| download.id != id)
        {
            tracing::info!(node = %self.own_id(), ?id, "fetches a checkpoint");
            self.emit(Effect::BeginCheckpoint(id));
            self.fetching.download = Some(Download {
                id,
                leader,
                epoch: self.epoch,
                position: 0,
            });
        }
        Learned::Done
    }

    pub(super) fn handle_fetch_snapshot_response(&mut self, response: &AnyResponse) -> Learned {
        self.fetching.is_asking = false;
        let AnyResponse::FetchSnapshot(response) = response else {
            return Learned::Failed;
        };
        let Some(partition) = SnapshotTopicResponse::only_metadata_log(&response.topics) else {
            self.fetching.download = None;
            return self.learn_top_level(response.error_code);
        };
        let leader = &partition.current_leader;
        let endpoint = Raft::named_endpoint(&response.node_endpoints, leader.leader_id);
        let learned = self.learn(
            partition.error_code,
            leader.leader_epoch,
            leader.leader_id,
            endpoint,
        );
        if learned != Learned::Payload {
            self.fetching.download = None;
            return learned;
        }
        self.take_piece(partition)
    }

    fn take_piece(&mut self, partition: &SnapshotPartitionResponse) -> Learned {
        let Some(download) = &mut self.fetching.download else {
            return Learned::Done;
        };
        let bytes = &partition.unaligned_records.0;
        let is_next =
            partition.snapshot_id.id() == Some(download.id) && partition.position == download.position;
        if !is_next || bytes.is_empty() {
            self.fetching.download = None;
            return Learned::Failed;
        }
        let id = download.id;
        download.position += i64::try_from(bytes.len()).expect("shorter than a frame");
        let is_whole = download.position >= partition.size;
        self.emit(Effect::WriteCheckpoint(bytes.clone()));
        if is_whole {
            self.fetching.download = None;
            self.fetching.is_changing = true;
            self.emit(Effect::InstallCheckpoint(id));
        }
        self.leader_answered();
        Learned::Done
    }

    pub(super) fn handle_checkpoint_installed(&mut self, id: OffsetAndEpoch, controls: &[ControlRecord]) {
        self.fetching.is_changing = false;
        self.fetching.damaged = None;
        self.log = LogOutline {
            start: id.offset,
            end: id.offset,
            epochs: EpochHistory::default(),
            oldest_checkpoint: Some(id),
            newest_checkpoint: Some(id),
        };
        self.durable_end = id.offset;
        self.voters.clear();
        for control in controls {
            self.voters.replay(Offset(id.offset.0 - 1), control);
        }
        self.voters_changed();
        self.raise_high_watermark(id.offset);
    }

    pub(super) fn handle_checkpoint_refused(&mut self, id: OffsetAndEpoch, problem: &str) {
        self.fetching.is_changing = false;
        let Some(KnownLeader { id: leader, endpoint }) = self.role.other_leader().cloned() else {
            return;
        };
        let before = self.known_damage(id, leader).map_or(0, |damaged| damaged.times);
        let pause = (self.config.timeouts.fetch * (1 << before.min(10))).min(DAMAGED_PAUSE_MAX);
        tracing::error!(
            node = %self.own_id(), %leader, %endpoint, problem, ?pause,
            "the leader's checkpoint is damaged, there or on the way: check its disk, and this node's, but do not restart the leader \
             before it has written another one; this one is fetched again after a pause"
        );
        self.fetching.damaged = Some(Damaged {
            id,
            leader,
            times: before + 1,
            again: self.after(pause),
        });
    }

    fn known_damage(&self, id: OffsetAndEpoch, leader: NodeId) -> Option<&Damaged> {
        let damaged = self.fetching.damaged.as_ref();
        damaged.filter(|damaged| (damaged.id, damaged.leader) == (id, leader))
    }

    pub(super) fn handle_checkpoints(
        &mut self,
        start: Offset,
        oldest: Option<OffsetAndEpoch>,
        newest: Option<OffsetAndEpoch>,
    ) {
        if newest != self.log.newest_checkpoint {
            self.given_checkpoint.clear();
            self.is_checkpoint_doubted = false;
        }
        self.log.start = start;
        self.log.epochs.advance_start(start);
        self.log.oldest_checkpoint = oldest;
        self.log.newest_checkpoint = newest;
    }
}
