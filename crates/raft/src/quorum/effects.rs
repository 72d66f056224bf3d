//! The inputs and effects of the quorum state machine.

use bytes::Bytes;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, FetchResponse, FetchSnapshotResponse};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch};

use super::membership::UpgradeError;
use crate::storage::quorum_state::QuorumState;

/// Identifies an inbound request until it has a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CallId(pub u64);

/// Identifies an outbound request until its response arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// Identifies an append requested by the controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AppendId(pub u64);

/// An event for the state machine to handle.
#[derive(Clone, Debug)]
pub enum Input {
    /// Time has passed.
    Tick,
    /// An inbound request. The response follows as [`Effect::Respond`], possibly in a later step.
    Request {
        /// Identifies the request in the response effect.
        call: CallId,
        /// Name of the listener that received it. The client may be able to reach other nodes only on this
        /// listener.
        listener: String,
        /// A request that the quorum handles; see [`Handler::Raft`](kraft_bridge_protocol::rpc::Handler::Raft).
        request: AnyRequest,
    },
    /// The client no longer waits for the response.
    ClientDisconnected {
        /// The inbound request.
        call: CallId,
    },
    /// An outbound request has completed or failed.
    Response {
        /// The outbound request.
        id: RequestId,
        /// The response, or the reason why there is none.
        outcome: Result<AnyResponse, RequestFailure>,
    },
    /// An established connection to another node broke.
    ConnectionLost {
        /// The other node's endpoint.
        endpoint: Endpoint,
    },
    /// A flush completed.
    Flushed {
        /// End offset of the synced records.
        durable_end: Offset,
    },
    /// The result of [`Effect::Truncate`].
    Truncated {
        /// The new log end offset. Lower than requested if the requested offset was inside a batch.
        end: Offset,
    },
    /// The snapshot was valid and has replaced the log; see [`Effect::InstallSnapshot`].
    SnapshotInstalled {
        /// The snapshot id.
        id: OffsetAndEpoch,
        /// The snapshot's control records, which include the voter set.
        controls: Vec<ControlRecord>,
    },
    /// The snapshot was corrupt and has been deleted.
    SnapshotRejected {
        /// The snapshot id.
        id: OffsetAndEpoch,
        /// Description and location of the corruption.
        problem: String,
    },
    /// The node has created a snapshot or applied the retention limits.
    SnapshotsChanged {
        /// The new log start offset.
        start: Offset,
        /// Id of the snapshot with the lowest end offset.
        oldest: Option<OffsetAndEpoch>,
        /// Id of the snapshot with the highest end offset.
        latest: Option<OffsetAndEpoch>,
    },
    /// The controller requests an atomic append of one batch.
    Append {
        /// Identifies the append in [`Effect::Appended`].
        id: AppendId,
        /// The epoch in which the controller expects this node to be the leader.
        epoch: Epoch,
        /// The records to append.
        batch: BatchBuilder,
    },
    /// The controller requests an upgrade of `kraft.version`, after which the log stores the voters.
    UpgradeKRaftVersion {
        /// Identifies the upgrade in [`Effect::KRaftVersionUpgraded`].
        id: AppendId,
        /// The epoch in which the controller expects this node to be the leader.
        epoch: Epoch,
        /// The target feature level.
        version: i16,
        /// True to validate the upgrade without applying it.
        validate_only: bool,
    },
    /// The controller cannot be active in this epoch, so the node must resign.
    Resign {
        /// The epoch to resign from.
        epoch: Epoch,
    },
    /// Starts a graceful shutdown. A leader resigns first.
    ShutDown,
}

/// The reason why an outbound request got no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RequestFailure {
    /// The connection failed or broke.
    Disconnected,
    /// The request timed out.
    TimedOut,
    /// The other node supports no version of the request that has all the required fields.
    Unsupported,
}

/// An action that the state machine requires of its caller.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Persist the election state before executing any later effect.
    PersistQuorumState(QuorumState),
    /// Append complete batches to the log.
    Append(Bytes),
    /// Flush the log asynchronously and report [`Input::Flushed`].
    Flush,
    /// Truncate the log durably and report [`Input::Truncated`].
    Truncate(Offset),
    /// Create the file for a fetched snapshot, discarding any unfinished one.
    BeginSnapshot(OffsetAndEpoch),
    /// Append a chunk to the fetched snapshot.
    WriteSnapshot(Bytes),
    /// Validate the fetched snapshot and replace the log with it. Report [`Input::SnapshotInstalled`] or
    /// [`Input::SnapshotRejected`].
    InstallSnapshot(OffsetAndEpoch),
    /// Send a request and report the result with [`Input::Response`].
    Send {
        /// Identifies the request in [`Input::Response`].
        id: RequestId,
        /// The destination.
        to: Endpoint,
        /// The request to send.
        request: AnyRequest,
    },
    /// The response to this request is no longer needed.
    Cancel(RequestId),
    /// Send the response to an inbound request.
    Respond {
        /// The inbound request.
        call: CallId,
        /// The response to complete and send.
        response: RaftResponse,
    },
    /// The high watermark advanced.
    HighWatermark(Offset),
    /// The leader, the epoch or both changed.
    LeaderChanged(LeaderAndEpoch),
    /// The result of [`Input::Append`].
    Appended {
        /// The id given in the input.
        id: AppendId,
        /// Base offset and end offset (exclusive) of the batch. It is committed once the high watermark
        /// reaches the end offset in the same epoch.
        outcome: Result<(Offset, Offset), AppendError>,
    },
    /// The result of [`Input::UpgradeKRaftVersion`].
    KRaftVersionUpgraded {
        /// The id given in the input.
        id: AppendId,
        /// As for [`Effect::Appended`]. The range is empty if the level was already set or only validated.
        outcome: Result<(Offset, Offset), UpgradeError>,
    },
    /// A fatal error: stop the node.
    Fail(FatalError),
}

/// A response into which the caller may still have to read log or snapshot data.
#[derive(Clone, Debug, PartialEq)]
#[expect(
    clippy::large_enum_variant,
    reason = "a response is sent at once, and is not stored"
)]
pub enum RaftResponse {
    /// A response that is ready to send.
    Complete(AnyResponse),
    /// A Fetch response, and the range of records to add, if any.
    Fetch(FetchResponse, Option<RecordRange>),
    /// A FetchSnapshot response whose single partition has the snapshot id and position. The caller adds the
    /// bytes and the size, or `SNAPSHOT_NOT_FOUND` or `POSITION_OUT_OF_RANGE`.
    FetchSnapshot {
        /// The response without the snapshot bytes.
        response: FetchSnapshotResponse,
        /// Maximum number of bytes to read.
        bytes_max: usize,
        /// The requesting replica, or `None` for other clients.
        replica: Option<NodeId>,
    },
}

/// Records to read from the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RecordRange {
    /// Offset of the first record.
    pub from: Offset,
    /// End offset (exclusive).
    pub end: Offset,
    /// Maximum number of bytes. At least one batch is returned regardless.
    pub bytes_max: usize,
}

/// An epoch and its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LeaderAndEpoch {
    /// The epoch.
    pub epoch: Epoch,
    /// Its leader, if it is known.
    pub leader: Option<NodeId>,
    /// Start offset of the epoch if this node is its leader. The controller may act once that record is
    /// committed and replayed.
    pub epoch_start: Option<Offset>,
}

/// The reason why an append was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum AppendError {
    /// This node is not the leader of the given epoch.
    #[error("this node is no longer the leader")]
    NotLeader,
    /// Too much data is uncommitted. Retry later.
    #[error("too many uncommitted bytes")]
    Full,
    /// The batch exceeds the size limit.
    #[error("the batch exceeds the limit of 8 MiB")]
    TooLarge,
}

/// An error after which a node must stop.
#[derive(Clone, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum FatalError {
    /// The leader's log is missing committed records.
    #[error(
        "the log of the leader of epoch {epoch} diverges at offset {offset}, below the high watermark \
         {high_watermark}: the leader has lost committed records. Keep this directory; it may contain the \
         only copy"
    )]
    CommittedRecordsLost {
        /// The leader's epoch.
        epoch: Epoch,
        /// The diverging offset.
        offset: Offset,
        /// This node's high watermark.
        high_watermark: Offset,
    },
}
