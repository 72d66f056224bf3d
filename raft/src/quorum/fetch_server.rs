//! What a node answers when replicas fetch from it.
//!
//! | a fetch | answer |
//! |---|---|
//! | of another cluster, or of anything but the metadata log | an error for the whole request |
//! | of an earlier or later epoch, or of a node that does not lead | an error with leader and epoch; a leader stands anew beyond the later one |
//! | by a replica that has what the leader lacks | an error until one of them is mended; an observer waits for it as long as it is ready to |
//! | from where the logs part | where they do |
//! | from before the log | the newest checkpoint |
//! | otherwise | records, committed or not; at the end of the log it waits for more, or for a high watermark that it lacks; a voter for that a little longer |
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

use super::effects::{Answer, CallId, RecordRange};
use super::roles::{Parked, Role};
use super::{Raft, ReplicaKey};
use crate::log::FetchPosition;

/// How long a voter is left without a new high watermark, in case that more records come: a voter that is on its way to fetch
/// again gets them later than one that waits for them, and they could be committed later for it.
const HIGH_WATERMARK_DELAY: Duration = Duration::from_millis(5);

/// What a valid fetch found.
enum FetchOutcome {
    Records(RecordRange),
    Diverging(EpochEndOffset),
    Checkpoint(SnapshotId),
}

impl Raft {
    pub(super) fn handle_fetch(&mut self, call: CallId, listener: &str, request: &FetchRequest) {
        if let Err(error_code) = self.check_cluster(request.cluster_id.as_deref()) {
            return self.refuse_fetch(call, error_code);
        }
        let Some(asked) = FetchTopic::only_metadata_log(&request.topics) else {
            return self.refuse_fetch(call, ErrorCode::InvalidRequest);
        };
        // Nobody keeps track of tools that read along.
        let replica = request.replica().map(|id| ReplicaKey {
            id,
            directory: asked.replica_directory_id,
        });
        let bytes_max = usize::try_from(request.max_bytes)
            .unwrap_or(0)
            .min(BATCH_BYTES_MAX);
        let judged = self.judge_fetch(request, asked, replica, bytes_max);
        if judged.is_ok()
            && let (Some(replica), Role::Leader(leader)) = (replica, &mut self.role)
        {
            // Its log was taken away, and it begins anew.
            leader.ahead.remove(&replica.id);
        }
        let is_voter = replica.is_some_and(|replica| self.voters.current().contains(replica));
        let parked = Parked {
            call,
            refusal: None,
            listener: listener.to_owned(),
            from: asked.fetch_offset,
            bytes_max,
            known_high_watermark: asked.high_watermark,
            is_voter,
            deadline: self.after(wait(request)),
        };
        match judged {
            Err(error_code) => {
                let its_end = end_of_replica(asked);
                if replica.is_some_and(|replica| !is_voter && self.keeps_waiting(replica, its_end)) {
                    let refusal = Some(error_code);
                    self.answer_or_park(Parked { refusal, ..parked });
                } else {
                    self.answer_fetch(call, listener, Err(error_code));
                }
                if let Some(replica) = replica {
                    self.lead_beyond(asked.current_leader_epoch, replica, its_end);
                }
            }
            Ok(FetchOutcome::Records(range)) => {
                if let Some(replica) = replica {
                    self.replica_fetched(replica, range.from);
                }
                self.answer_or_park(parked);
            }
            Ok(other) => self.answer_fetch(call, listener, Ok(other)),
        }
    }

    /// Whether an observer is to hear only later that this leader lacks what it has: Kafka's own ask again at once.
    fn keeps_waiting(&self, replica: ReplicaKey, its_end: OffsetAndEpoch) -> bool {
        let does_lead = matches!(self.role, Role::Leader(_)) && !self.is_shutting_down;
        does_lead && self.lacks(replica, its_end)
    }

    fn judge_fetch(
        &self,
        request: &FetchRequest,
        asked: &FetchPartition,
        replica: Option<ReplicaKey>,
        bytes_max: usize,
    ) -> Result<FetchOutcome, ErrorCode> {
        let last = asked.last_fetched_epoch;
        let is_sane = request.max_wait_ms >= 0
            && asked.fetch_offset >= Offset(0)
            && last >= Epoch(0)
            && (last <= asked.current_leader_epoch || asked.current_leader_epoch < Epoch(0));
        if !is_sane {
            return Err(ErrorCode::InvalidRequest);
        }
        self.check_leads(asked.current_leader_epoch)?;
        if replica.is_some_and(|replica| replica.id == self.own_id()) {
            return Err(ErrorCode::UnknownServerError);
        }
        if replica.is_some_and(|replica| self.lacks(replica, end_of_replica(asked))) {
            // The one error that brokers take quietly, and ask again after a pause.
            return Err(ErrorCode::BrokerNotAvailable);
        }
        Ok(match self.log.fetch_position(asked.fetch_offset, last) {
            FetchPosition::Valid => FetchOutcome::Records(RecordRange {
                from: asked.fetch_offset,
                end: self.readable_end(),
                bytes_max,
            }),
            FetchPosition::Diverging(_) if mutant!(HidesDivergence) => FetchOutcome::Records(RecordRange {
                from: asked.fetch_offset.min(self.log.end),
                end: self.log.end,
                bytes_max,
            }),
            FetchPosition::Diverging(at) => FetchOutcome::Diverging(EpochEndOffset {
                epoch: at.epoch,
                end_offset: at.offset,
                ..Default::default()
            }),
            FetchPosition::Checkpoint(id) => FetchOutcome::Checkpoint(id.into()),
        })
    }

    /// Whether this node leads the epoch that the request is of.
    pub(super) fn check_leads(&self, epoch: Epoch) -> Result<(), ErrorCode> {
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

    /// Where the records end that others may have. Of the only voter they are on disk: what a power cut took from it alone,
    /// replicas would have and it would lack.
    fn readable_end(&self) -> Offset {
        match self.has_had_peers {
            true => self.log.end,
            false => self.durable_end,
        }
    }

    fn answer_or_park(&mut self, parked: Parked) {
        if let Role::Leader(leader) = &mut self.role {
            leader.parked.push(parked);
            self.answer_parked();
            self.answer_late();
        }
    }

    /// Answers the fetches that have something to get by now.
    pub(super) fn answer_parked(&mut self) {
        let end = self.readable_end();
        let soon = self.after(HIGH_WATERMARK_DELAY);
        if let Role::Leader(leader) = &mut self.role {
            let high_watermark = leader.high_watermark;
            let voters = leader.parked.iter_mut().filter(|parked| parked.is_voter);
            for voter in voters.filter(|voter| voter.lacks(high_watermark)) {
                voter.deadline = voter.deadline.min(soon);
            }
        }
        self.answer_those(|parked, high_watermark| {
            let has_news = parked.from < end || !parked.is_voter && parked.lacks(high_watermark);
            has_news && parked.refusal.is_none()
        });
    }

    /// Answers the fetches that waited long enough.
    pub(super) fn answer_late(&mut self) {
        let now = self.now.elapsed;
        self.answer_those(|parked, _| parked.deadline <= now);
    }

    fn answer_those(&mut self, is_ready: impl Fn(&Parked, Option<Offset>) -> bool) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let high_watermark = leader.high_watermark;
        let (ready, parked) = std::mem::take(&mut leader.parked)
            .into_iter()
            .partition(|parked| is_ready(parked, high_watermark));
        leader.parked = parked;
        for Parked {
            call,
            refusal,
            listener,
            from,
            bytes_max,
            ..
        } in ready
        {
            let end = self.readable_end();
            let range = RecordRange { from, end, bytes_max };
            let outcome = refusal.map_or(Ok(FetchOutcome::Records(range)), Err);
            self.answer_fetch(call, &listener, outcome);
        }
    }

    /// A node that leads no more has nothing to wait for.
    pub(super) fn dismiss_callers(&mut self) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        for parked in std::mem::take(&mut leader.parked) {
            let outcome = Err(ErrorCode::NotLeaderOrFollower);
            self.answer_fetch(parked.call, &parked.listener, outcome);
        }
        self.dismiss_change();
    }

    pub(super) fn forget_caller(&mut self, call: CallId) {
        if let Role::Leader(leader) = &mut self.role {
            leader.parked.retain(|parked| parked.call != call);
            if let Some(change) = &mut leader.change {
                change.forget_caller(call);
            }
        }
    }

    fn refuse_fetch(&mut self, call: CallId, error_code: ErrorCode) {
        let response = FetchResponse {
            error_code,
            ..Default::default()
        };
        self.answer(call, Answer::Fetch(response, None));
    }

    fn answer_fetch(&mut self, call: CallId, listener: &str, outcome: Result<FetchOutcome, ErrorCode>) {
        let mut partition = FetchPartitionResponse {
            high_watermark: Offset(-1),
            current_leader: self.named_leader_and_epoch(listener),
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
            Ok(FetchOutcome::Diverging(at)) => partition.diverging_epoch = at,
            Ok(FetchOutcome::Checkpoint(id)) => partition.snapshot_id = id,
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
            node_endpoints: self.named_leader_at(listener).map(endpoint).into_iter().collect(),
            ..Default::default()
        };
        self.answer(call, Answer::Fetch(response, records));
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
            return self.answer(call, Answer::Whole(AnyResponse::FetchSnapshot(response)));
        }
        let asked = SnapshotTopic::only_metadata_log(&request.topics);
        let judged = self.judge_fetch_snapshot(request.replica_id, asked);
        let partition = SnapshotPartitionResponse {
            error_code: judged.err().unwrap_or(ErrorCode::None),
            // Left at its default it would name a checkpoint that there might be.
            snapshot_id: judged
                .ok()
                .and(asked)
                .map_or_else(SnapshotId::default, |asked| asked.snapshot_id.clone()),
            current_leader: self.named_leader_and_epoch(listener),
            position: judged.ok().and(asked).map_or(0, |asked| asked.position),
            ..Default::default()
        };
        let response = FetchSnapshotResponse {
            topics: SnapshotTopicResponse::metadata_log(partition),
            node_endpoints: self.leader_endpoint(listener),
            ..Default::default()
        };
        let Ok(replica) = judged else {
            return self.answer(call, Answer::Whole(AnyResponse::FetchSnapshot(response)));
        };
        if let Some(replica) = replica {
            self.voter_is_there(replica);
            let begins = asked.is_some_and(|asked| {
                asked.position == 0 && asked.snapshot_id.id() == self.log.newest_checkpoint
            });
            self.is_checkpoint_doubted |= begins && self.given_checkpoint.remove(&replica.id);
        }
        let bytes_max = usize::try_from(request.max_bytes)
            .unwrap_or(0)
            .min(BATCH_BYTES_MAX);
        let replica = replica.map(|replica| replica.id);
        let answer = Answer::FetchSnapshot {
            response,
            bytes_max,
            replica,
        };
        self.answer(call, answer);
    }

    /// The replica that asks, if it may.
    fn judge_fetch_snapshot(
        &self,
        replica: Option<NodeId>,
        asked: Option<&SnapshotPartition>,
    ) -> Result<Option<ReplicaKey>, ErrorCode> {
        let asked = asked.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        self.check_leads(asked.current_leader_epoch)?;
        if replica == Some(self.own_id()) {
            return Err(ErrorCode::UnknownServerError);
        }
        // The checkpoint that a quorum is formatted with is each node's own.
        let id = asked.snapshot_id.id().filter(|id| id.offset > Offset(0));
        id.ok_or(ErrorCode::SnapshotNotFound)?;
        Ok(replica.map(|id| ReplicaKey {
            id,
            directory: asked.replica_directory_id,
        }))
    }
}

impl Parked {
    fn lacks(&self, high_watermark: Option<Offset>) -> bool {
        high_watermark.is_some_and(|known| self.known_high_watermark < known)
    }
}

fn end_of_replica(asked: &FetchPartition) -> OffsetAndEpoch {
    OffsetAndEpoch {
        epoch: asked.last_fetched_epoch,
        offset: asked.fetch_offset,
    }
}

/// How long the caller is ready to wait.
fn wait(request: &FetchRequest) -> Duration {
    Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0))
}
