//! Handles inbound Fetch and FetchSnapshot requests.
//!
//! | fetch | response |
//! |---|---|
//! | for another cluster or another partition | a top-level error |
//! | with an older or newer epoch, or to a non-leader | an error with leader and epoch; for a newer epoch the leader starts an election above it |
//! | from a replica with records that the leader is missing | an error until one of the logs is repaired; for an observer it is delayed by the maximum wait |
//! | from a diverging log | the diverging epoch and its end offset |
//! | below the log start offset | the id of the latest snapshot |
//! | otherwise | records, committed or not; at the log end it waits for records or a higher high watermark, which voters receive after a short delay |
//!
//! Source: KIP-595, KIP-630, KIP-853, KIP-1166.

use std::time::Duration;

use kraft_bridge_protocol::batch::BATCH_BYTES_MAX;
use kraft_bridge_protocol::rpc::{
    AnyResponse, EpochEndOffset, ErrorCode, FetchPartition, FetchPartitionResponse, FetchRequest,
    FetchResponse, FetchSnapshotRequest, FetchSnapshotResponse, FetchTopic, FetchTopicResponse, NodeEndpoint,
    QuorumTopic, SnapshotId, SnapshotPartition, SnapshotPartitionResponse, SnapshotTopic,
    SnapshotTopicResponse,
};
use kraft_bridge_protocol::wire::LogBytes;
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch};

use super::effects::{CallId, RaftResponse, RecordRange};
use super::roles::{DelayedFetch, Role};
use super::{Raft, ReplicaKey};
use crate::log::FetchPosition;

/// Time for which a new high watermark is withheld from a voter in case more records follow. A waiting fetch
/// receives them sooner than a new one would, which reduces commit latency.
const HIGH_WATERMARK_DELAY: Duration = Duration::from_millis(5);

/// The result of a valid fetch.
enum FetchOutcome {
    Records(RecordRange),
    Diverging(EpochEndOffset),
    Snapshot(SnapshotId),
}

impl Raft {
    pub(super) fn handle_fetch(&mut self, call: CallId, listener: &str, request: &FetchRequest) {
        if let Err(error_code) = self.check_cluster(request.cluster_id.as_deref()) {
            return self.reject_fetch(call, error_code);
        }
        let Some(requested) = FetchTopic::only_metadata_log(&request.topics) else {
            return self.reject_fetch(call, ErrorCode::InvalidRequest);
        };
        // Clients that are not replicas are not tracked.
        let replica = request.replica().map(|id| ReplicaKey {
            id,
            directory: requested.replica_directory_id,
        });
        let bytes_max = response_bytes_max(request.max_bytes);
        let validated = self.validate_fetch(request, requested, replica, bytes_max);
        if validated.is_ok()
            && let (Some(replica), Role::Leader(leader)) = (replica, &mut self.role)
        {
            // The replica is no longer ahead, for example because its log was deleted.
            leader.ahead.remove(&replica.id);
        }
        let is_voter = replica.is_some_and(|replica| self.voters.current().contains(replica));
        let delayed = DelayedFetch {
            call,
            error: None,
            listener: listener.to_owned(),
            from: requested.fetch_offset,
            bytes_max,
            known_high_watermark: requested.high_watermark,
            is_voter,
            deadline: self.after(max_wait(request)),
        };
        match validated {
            Err(error_code) => {
                let replica_end = replica_log_end(requested);
                if replica.is_some_and(|replica| !is_voter && self.should_delay_error(replica, replica_end)) {
                    let error = Some(error_code);
                    self.respond_or_delay(DelayedFetch { error, ..delayed });
                } else {
                    self.respond_to_fetch(call, listener, Err(error_code));
                }
                if let Some(replica) = replica {
                    self.handle_replica_ahead(requested.current_leader_epoch, replica, replica_end);
                }
            }
            Ok(FetchOutcome::Records(range)) => {
                if let Some(replica) = replica {
                    self.record_fetch(replica, range.from);
                }
                self.respond_or_delay(delayed);
            }
            Ok(other) => self.respond_to_fetch(call, listener, Ok(other)),
        }
    }

    /// Returns true if the error for an observer that is ahead should be delayed. Apache Kafka's observers
    /// retry immediately.
    fn should_delay_error(&self, replica: ReplicaKey, replica_end: OffsetAndEpoch) -> bool {
        let is_leader = matches!(self.role, Role::Leader(_)) && !self.is_shutting_down;
        is_leader && self.is_replica_ahead(replica, replica_end)
    }

    fn validate_fetch(
        &self,
        request: &FetchRequest,
        requested: &FetchPartition,
        replica: Option<ReplicaKey>,
        bytes_max: usize,
    ) -> Result<FetchOutcome, ErrorCode> {
        let last_epoch = requested.last_fetched_epoch;
        let is_valid = request.max_wait_ms >= 0
            && requested.fetch_offset >= Offset(0)
            && last_epoch >= Epoch(0)
            && (last_epoch <= requested.current_leader_epoch || requested.current_leader_epoch < Epoch(0));
        if !is_valid {
            return Err(ErrorCode::InvalidRequest);
        }
        self.check_leader(requested.current_leader_epoch)?;
        if replica.is_some_and(|replica| replica.id == self.local_id()) {
            return Err(ErrorCode::UnknownServerError);
        }
        if replica.is_some_and(|replica| self.is_replica_ahead(replica, replica_log_end(requested))) {
            // This is the only error that brokers retry quietly and with a backoff.
            return Err(ErrorCode::BrokerNotAvailable);
        }
        let mut from = requested.fetch_offset;
        let mut position = self.log.fetch_position(from, last_epoch);
        if mutant!(HidesDivergence) && matches!(position, FetchPosition::Diverging(_)) {
            (position, from) = (FetchPosition::Valid, from.min(self.readable_end()));
        }
        Ok(match position {
            FetchPosition::Valid => FetchOutcome::Records(RecordRange {
                from,
                end: self.readable_end(),
                bytes_max,
            }),
            FetchPosition::Diverging(diverging) => FetchOutcome::Diverging(EpochEndOffset {
                epoch: diverging.epoch,
                end_offset: diverging.offset,
                ..Default::default()
            }),
            FetchPosition::Snapshot(id) => FetchOutcome::Snapshot(id.into()),
        })
    }

    /// Checks that this node is the leader of `epoch`.
    pub(super) fn check_leader(&self, epoch: Epoch) -> Result<(), ErrorCode> {
        if epoch < self.epoch {
            return Err(ErrorCode::FencedLeaderEpoch);
        }
        if epoch > self.epoch {
            return Err(ErrorCode::UnknownLeaderEpoch);
        }
        match &self.role {
            Role::Leader(_) if self.is_shutting_down => Err(ErrorCode::BrokerNotAvailable),
            Role::Leader(_) => Ok(()),
            _ => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// Returns the end offset up to which replicas may read. A sole voter exposes only synced records,
    /// because after a power failure replicas would otherwise be ahead of it.
    fn readable_end(&self) -> Offset {
        if self.has_had_peers {
            self.log.end
        } else {
            self.durable_end
        }
    }

    fn respond_or_delay(&mut self, delayed: DelayedFetch) {
        if let Role::Leader(leader) = &mut self.role {
            leader.delayed_fetches.push(delayed);
            self.complete_delayed_fetches();
            self.expire_delayed_fetches();
        }
    }

    /// Completes the delayed fetches for which there are new records or a new high watermark.
    pub(super) fn complete_delayed_fetches(&mut self) {
        let end = self.readable_end();
        let deadline = self.after(HIGH_WATERMARK_DELAY);
        if let Role::Leader(leader) = &mut self.role {
            let high_watermark = leader.high_watermark;
            let voters = leader
                .delayed_fetches
                .iter_mut()
                .filter(|delayed| delayed.is_voter);
            for voter in voters.filter(|voter| voter.is_behind(high_watermark)) {
                voter.deadline = voter.deadline.min(deadline);
            }
        }
        self.complete_fetches_if(|delayed, high_watermark| {
            let has_update = delayed.from < end || !delayed.is_voter && delayed.is_behind(high_watermark);
            has_update && delayed.error.is_none()
        });
    }

    /// Completes the delayed fetches whose deadline has passed.
    pub(super) fn expire_delayed_fetches(&mut self) {
        let now = self.now.elapsed;
        self.complete_fetches_if(|delayed, _| delayed.deadline <= now);
    }

    fn complete_fetches_if(&mut self, is_ready: impl Fn(&DelayedFetch, Option<Offset>) -> bool) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let high_watermark = leader.high_watermark;
        let (ready, delayed) = std::mem::take(&mut leader.delayed_fetches)
            .into_iter()
            .partition(|delayed| is_ready(delayed, high_watermark));
        leader.delayed_fetches = delayed;
        for DelayedFetch {
            call,
            error,
            listener,
            from,
            bytes_max,
            ..
        } in ready
        {
            let end = self.readable_end();
            let range = RecordRange { from, end, bytes_max };
            let outcome = error.map_or(Ok(FetchOutcome::Records(range)), Err);
            self.respond_to_fetch(call, &listener, outcome);
        }
    }

    /// Fails all delayed fetches and the pending voter change on loss of leadership.
    pub(super) fn fail_pending_requests(&mut self) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        for delayed in std::mem::take(&mut leader.delayed_fetches) {
            let outcome = Err(ErrorCode::NotLeaderOrFollower);
            self.respond_to_fetch(delayed.call, &delayed.listener, outcome);
        }
        self.abort_change();
    }

    pub(super) fn handle_client_disconnected(&mut self, call: CallId) {
        if let Role::Leader(leader) = &mut self.role {
            leader.delayed_fetches.retain(|delayed| delayed.call != call);
            if let Some(change) = &mut leader.change {
                change.detach_client(call);
            }
        }
    }

    fn reject_fetch(&mut self, call: CallId, error_code: ErrorCode) {
        let response = FetchResponse {
            error_code,
            ..Default::default()
        };
        self.respond(call, RaftResponse::Fetch(response, None));
    }

    fn respond_to_fetch(&mut self, call: CallId, listener: &str, outcome: Result<FetchOutcome, ErrorCode>) {
        let mut partition = FetchPartitionResponse {
            high_watermark: Offset(-1),
            current_leader: self.advertised_leader_and_epoch(listener),
            records: Some(LogBytes::default()),
            ..Default::default()
        };
        let mut records = None;
        if outcome.is_ok() {
            partition.log_start_offset = self.log.start;
            if let Role::Leader(leader) = &self.role {
                partition.high_watermark = leader.high_watermark.unwrap_or(Offset(-1));
            }
        }
        match outcome {
            Err(error_code) => partition.error_code = error_code,
            Ok(FetchOutcome::Records(range)) => records = (range.from < range.end).then_some(range),
            Ok(FetchOutcome::Diverging(diverging)) => partition.diverging_epoch = diverging,
            Ok(FetchOutcome::Snapshot(id)) => partition.snapshot_id = id,
        }
        let endpoint =
            |(node_id, endpoint): (NodeId, kraft_bridge_protocol::endpoint::Endpoint)| NodeEndpoint {
                node_id,
                host: endpoint.host,
                port: i32::from(endpoint.port),
                ..Default::default()
            };
        let response = FetchResponse {
            responses: FetchTopicResponse::metadata_log(partition),
            node_endpoints: self
                .advertised_leader_at(listener)
                .map(endpoint)
                .into_iter()
                .collect(),
            ..Default::default()
        };
        self.respond(call, RaftResponse::Fetch(response, records));
    }

    pub(super) fn handle_fetch_snapshot(
        &mut self,
        call: CallId,
        listener: &str,
        request: &FetchSnapshotRequest,
    ) {
        let cluster = self.check_cluster(request.cluster_id.as_deref());
        if let Err(error_code) = cluster {
            let response = FetchSnapshotResponse {
                error_code,
                ..Default::default()
            };
            return self.respond(call, RaftResponse::Complete(AnyResponse::FetchSnapshot(response)));
        }
        let requested = SnapshotTopic::only_metadata_log(&request.topics);
        let validated = self.validate_fetch_snapshot(request.replica_id, requested);
        let accepted = requested.filter(|_| validated.is_ok());
        let partition = SnapshotPartitionResponse {
            error_code: validated.err().unwrap_or(ErrorCode::None),
            // An error response must not contain a valid snapshot id.
            snapshot_id: accepted.map_or_else(SnapshotId::default, |requested| requested.snapshot_id.clone()),
            current_leader: self.advertised_leader_and_epoch(listener),
            position: accepted.map_or(0, |requested| requested.position),
            ..Default::default()
        };
        let response = FetchSnapshotResponse {
            topics: SnapshotTopicResponse::metadata_log(partition),
            node_endpoints: self.leader_endpoint(listener),
            ..Default::default()
        };
        let Ok(replica) = validated else {
            return self.respond(call, RaftResponse::Complete(AnyResponse::FetchSnapshot(response)));
        };
        if let Some(replica) = replica {
            self.record_voter_contact(replica);
            let is_first_chunk = requested.is_some_and(|requested| {
                requested.position == 0 && requested.snapshot_id.id() == self.log.latest_snapshot
            });
            self.is_snapshot_suspect |= is_first_chunk && self.snapshot_sent_to.remove(&replica.id);
        }
        let bytes_max = response_bytes_max(request.max_bytes);
        let replica = replica.map(|replica| replica.id);
        let reply = RaftResponse::FetchSnapshot {
            response,
            bytes_max,
            replica,
        };
        self.respond(call, reply);
    }

    /// Validates a FetchSnapshot request and returns the requesting replica, if any.
    fn validate_fetch_snapshot(
        &self,
        replica: Option<NodeId>,
        requested: Option<&SnapshotPartition>,
    ) -> Result<Option<ReplicaKey>, ErrorCode> {
        let requested = requested.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        self.check_leader(requested.current_leader_epoch)?;
        if replica == Some(self.local_id()) {
            return Err(ErrorCode::UnknownServerError);
        }
        // The bootstrap snapshot is local to each node and is never served.
        let id = requested.snapshot_id.id().filter(|id| id.offset > Offset(0));
        id.ok_or(ErrorCode::SnapshotNotFound)?;
        Ok(replica.map(|id| ReplicaKey {
            id,
            directory: requested.replica_directory_id,
        }))
    }
}

impl DelayedFetch {
    fn is_behind(&self, high_watermark: Option<Offset>) -> bool {
        high_watermark.is_some_and(|known| self.known_high_watermark < known)
    }
}

fn replica_log_end(requested: &FetchPartition) -> OffsetAndEpoch {
    OffsetAndEpoch {
        epoch: requested.last_fetched_epoch,
        offset: requested.fetch_offset,
    }
}

/// Returns the maximum wait time of a fetch.
fn max_wait(request: &FetchRequest) -> Duration {
    Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0))
}

/// Returns the size limit of a response: the requested one, capped at that of a batch.
fn response_bytes_max(requested: i32) -> usize {
    usize::try_from(requested).unwrap_or(0).min(BATCH_BYTES_MAX)
}
