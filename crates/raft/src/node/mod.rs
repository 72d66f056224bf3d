//! A quorum node: the [`Raft`] state machine together with the log on which it executes storage effects.
//!
//! ```text
//!  Input ─▶ Raft::step ─▶ effects ─┬─ storage ─▶ Log ─▶ the result is fed back as an Input
//!                                  └─ all others ─▶ Outgoing, in order
//! ```
//!
//! The server's I/O layer and the simulation drive the same type. After a disk failure the node is unusable
//! and must be restarted.

mod voters;

use std::io::Write as _;
use std::path::Path;

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::features::{UnsupportedLevelError, check_kraft_version};
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode, FetchResponse, FetchSnapshotResponse};
use kraft_bridge_protocol::wire::LogBytes;
use kraft_bridge_protocol::{Now, Offset, OffsetAndEpoch};
use voters::{read_controls, read_voters};

use crate::log::{Flush, FlushResult, Log, LogError, PartialSnapshot, log_corrupt_snapshot};
use crate::quorum::{
    AppendError, AppendId, CallId, Effect, FatalError, Input, LeaderAndEpoch, Raft, RaftConfig, RaftResponse,
    RecordRange, RecoveredState, RequestId, UpgradeError, VoterHistory,
};
use crate::storage::batch_reader::ReadError;
use crate::storage::file_names;

/// An error that stops the node. No acknowledged data is lost; restart it after fixing the cause.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The log failed or is corrupt.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The latest snapshot cannot be read.
    #[error(transparent)]
    Snapshot(#[from] ReadError),
    /// Continuing would lose data.
    #[error(transparent)]
    Fatal(#[from] FatalError),
    /// The quorum uses a newer `kraft.version`.
    #[error(transparent)]
    Unsupported(#[from] UnsupportedLevelError),
}

impl From<FileError> for NodeError {
    fn from(error: FileError) -> Self {
        NodeError::Log(error.into())
    }
}

/// An action or notification for the I/O layer, to be handled in the order returned.
#[derive(Debug)]
pub enum Outgoing {
    /// Perform the flush on another thread and pass the result to [`Node::finish_flush`].
    Flush(Flush),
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
        /// The response to send.
        response: AnyResponse,
    },
    /// The high watermark advanced.
    HighWatermark(Offset),
    /// The leader, the epoch or both changed.
    LeaderChanged(LeaderAndEpoch),
    /// This snapshot replaced the log. All replayed state must be discarded.
    Reset(OffsetAndEpoch),
    /// The result of [`Input::Append`].
    Appended {
        /// The id given in the input.
        id: AppendId,
        /// See [`Effect::Appended`].
        outcome: Result<(Offset, Offset), AppendError>,
    },
    /// The result of [`Input::UpgradeKRaftVersion`].
    KRaftVersionUpgraded {
        /// The id given in the input.
        id: AppendId,
        /// See [`Effect::KRaftVersionUpgraded`].
        outcome: Result<(Offset, Offset), UpgradeError>,
    },
}

/// A quorum state machine and its log.
#[derive(Debug)]
pub struct Node {
    raft: Raft,
    log: Log,
    /// The snapshot being fetched from the leader.
    download: Option<PartialSnapshot>,
}

impl Node {
    /// Starts a node on an open log, and returns the initial actions. A sole voter becomes the leader immediately.
    ///
    /// # Errors
    ///
    /// [`NodeError`] if the log is corrupt, its `kraft.version` is not supported, or I/O fails.
    pub fn start(config: RaftConfig, mut log: Log, now: Now) -> Result<(Node, Vec<Outgoing>), NodeError> {
        let voters = loop {
            match read_voters(&log, VoterHistory::new(config.voters.clone())) {
                Err(NodeError::Snapshot(error)) if log.discard_latest_snapshot()? => {
                    log_corrupt_snapshot(&error)
                }
                result => break result?,
            }
        };
        check_kraft_version(voters.kraft_version())?;
        let recovered = RecoveredState {
            log: log.outline(),
            high_watermark: log.high_watermark(),
            voters,
            quorum_state: log.quorum_state().cloned(),
        };
        let (raft, effects) = Raft::start(config, recovered, now);
        let mut node = Node {
            raft,
            log,
            download: None,
        };
        let outgoing = node.execute_all(now, effects)?;
        Ok((node, outgoing))
    }

    /// Advances the node by one input.
    ///
    /// # Errors
    ///
    /// [`NodeError`]: the node is unusable afterwards. Effects that were already executed are not undone.
    pub fn step(&mut self, now: Now, input: Input) -> Result<Vec<Outgoing>, NodeError> {
        let effects = self.raft.step(now, input);
        self.execute_all(now, effects)
    }

    /// Handles the result of a flush.
    ///
    /// # Errors
    ///
    /// As for [`Node::step`].
    pub fn finish_flush(&mut self, now: Now, flushed: FlushResult) -> Result<Vec<Outgoing>, NodeError> {
        let durable_end = self.log.finish_flush(flushed)?;
        self.step(now, Input::Flushed { durable_end })
    }

    /// Freezes a completed local snapshot and applies the retention limits.
    ///
    /// # Errors
    ///
    /// As for [`Node::step`].
    pub fn finish_snapshot(&mut self, now: Now, file: &PartialSnapshot) -> Result<Vec<Outgoing>, NodeError> {
        self.log.freeze_snapshot(file)?;
        self.clean(now)
    }

    /// Deletes a local snapshot that could not be written.
    ///
    /// # Errors
    ///
    /// As for [`Node::step`].
    pub fn abort_snapshot(&mut self, file: &PartialSnapshot) -> Result<(), NodeError> {
        Ok(self.log.discard_snapshot(file)?)
    }

    /// Deletes the latest snapshot, in which `error` was found, if it is redundant. Returns `None` if it is
    /// still needed.
    ///
    /// # Errors
    ///
    /// As for [`Node::step`].
    pub fn discard_corrupt_snapshot(
        &mut self,
        now: Now,
        error: &ReadError,
    ) -> Result<Option<Vec<Outgoing>>, NodeError> {
        if !self.log.discard_latest_snapshot()? {
            return Ok(None);
        }
        log_corrupt_snapshot(error);
        self.clean(now).map(Some)
    }

    /// Deletes snapshots and segments that exceed the retention limits.
    ///
    /// # Errors
    ///
    /// As for [`Node::step`].
    pub fn clean(&mut self, now: Now) -> Result<Vec<Outgoing>, NodeError> {
        self.log.clean(now.wall)?;
        let outline = self.log.outline();
        let input = Input::SnapshotsChanged {
            start: outline.start,
            oldest: outline.oldest_snapshot,
            latest: outline.latest_snapshot,
        };
        self.step(now, input)
    }

    /// Returns the state machine.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// Returns the log.
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// Creates the file for a local snapshot. Follow with [`Node::finish_snapshot`] or
    /// [`Node::abort_snapshot`].
    ///
    /// # Errors
    ///
    /// As for [`Log::create_snapshot`].
    pub fn begin_snapshot(&mut self, id: OffsetAndEpoch) -> Result<PartialSnapshot, LogError> {
        self.log.create_snapshot(id)
    }

    /// Closes the log cleanly.
    ///
    /// # Errors
    ///
    /// As for [`Log::close`].
    pub fn close(self) -> Result<(), LogError> {
        self.log.close()
    }

    fn execute_all(&mut self, now: Now, effects: Vec<Effect>) -> Result<Vec<Outgoing>, NodeError> {
        let mut outgoing = Vec::new();
        for effect in effects {
            self.execute(now, effect, &mut outgoing)?;
        }
        // Checked last: the record is then in the log for the next start, and nothing acknowledges it.
        check_kraft_version(self.raft.voters().kraft_version())?;
        Ok(outgoing)
    }

    fn execute(&mut self, now: Now, effect: Effect, outgoing: &mut Vec<Outgoing>) -> Result<(), NodeError> {
        match effect {
            Effect::PersistQuorumState(state) => self.log.write_quorum_state(state)?,
            Effect::Append(bytes) => self.log.append_fetched(&bytes)?,
            Effect::Flush => outgoing.push(Outgoing::Flush(self.log.begin_flush())),
            Effect::Truncate(to) => {
                let end = self.log.truncate(to)?;
                outgoing.extend(self.step(now, Input::Truncated { end })?);
            }
            Effect::BeginSnapshot(id) => self.begin_download(id)?,
            Effect::WriteSnapshot(bytes) => self.write_snapshot(&bytes)?,
            Effect::InstallSnapshot(id) => {
                let input = self.install_snapshot(id)?;
                if matches!(input, Input::SnapshotInstalled { .. }) {
                    outgoing.push(Outgoing::Reset(id));
                }
                outgoing.extend(self.step(now, input)?);
            }
            Effect::Send { id, to, request } => outgoing.push(Outgoing::Send { id, to, request }),
            Effect::Cancel(id) => outgoing.push(Outgoing::Cancel(id)),
            Effect::Respond {
                call,
                response: reply,
            } => {
                let response = self.complete_response(reply)?;
                outgoing.push(Outgoing::Respond { call, response });
            }
            Effect::HighWatermark(offset) => {
                self.log.advance_high_watermark(offset);
                outgoing.push(Outgoing::HighWatermark(offset));
            }
            Effect::LeaderChanged(leader) => outgoing.push(Outgoing::LeaderChanged(leader)),
            Effect::Appended { id, outcome } => outgoing.push(Outgoing::Appended { id, outcome }),
            Effect::KRaftVersionUpgraded { id, outcome } => {
                outgoing.push(Outgoing::KRaftVersionUpgraded { id, outcome });
            }
            Effect::Fail(error) => return Err(error.into()),
        }
        Ok(())
    }

    /// Starts a snapshot download and discards any unfinished one.
    fn begin_download(&mut self, id: OffsetAndEpoch) -> Result<(), NodeError> {
        if let Some(abandoned) = self.download.take() {
            self.log.discard_snapshot(&abandoned)?;
        }
        self.download = Some(self.log.receive_snapshot(id)?);
        Ok(())
    }

    fn write_snapshot(&mut self, bytes: &[u8]) -> Result<(), NodeError> {
        let file = self
            .download
            .as_mut()
            .expect("BeginSnapshot precedes WriteSnapshot");
        let path = self.log.path().to_owned();
        Ok(file
            .write_all(bytes)
            .map_err(FileError::at(&path, "write snapshot"))?)
    }

    /// Validates the downloaded snapshot from header to footer, then replaces the log with it.
    fn install_snapshot(&mut self, id: OffsetAndEpoch) -> Result<Input, NodeError> {
        let file = self
            .download
            .take()
            .expect("BeginSnapshot precedes InstallSnapshot");
        // Errors use the leader's file name, because the local file is deleted if it is rejected.
        match read_controls(&*file.file(), Path::new(&file_names::snapshot(id))) {
            Ok(controls) => {
                self.log.freeze_snapshot(&file)?;
                if !mutant!(KeepsLogAfterSnapshot) {
                    self.log.truncate_to_snapshot(id)?;
                }
                Ok(Input::SnapshotInstalled { id, controls })
            }
            Err(NodeError::Snapshot(error)) => {
                self.log.discard_snapshot(&file)?;
                let problem = error.to_string();
                Ok(Input::SnapshotRejected { id, problem })
            }
            Err(error) => Err(error),
        }
    }

    fn complete_response(&mut self, reply: RaftResponse) -> Result<AnyResponse, NodeError> {
        Ok(match reply {
            RaftResponse::Complete(response) => response,
            RaftResponse::Fetch(response, range) => AnyResponse::Fetch(self.with_records(response, range)?),
            RaftResponse::FetchSnapshot {
                response,
                bytes_max,
                replica,
            } => {
                let response = self.with_snapshot_bytes(response, bytes_max)?;
                if let Some(replica) = replica
                    && let Some(id) = completed_snapshot(&response)
                {
                    self.raft.record_snapshot_sent(replica, id);
                }
                AnyResponse::FetchSnapshot(response)
            }
        })
    }

    fn with_records(
        &self,
        mut response: FetchResponse,
        range: Option<RecordRange>,
    ) -> Result<FetchResponse, NodeError> {
        let Some(range) = range else { return Ok(response) };
        let partition = &mut response.responses[0].partitions[0];
        let records = self.log.read(range.from, range.end, range.bytes_max)?;
        partition.records = Some(LogBytes(records.into()));
        Ok(response)
    }

    fn with_snapshot_bytes(
        &self,
        mut response: FetchSnapshotResponse,
        bytes_max: usize,
    ) -> Result<FetchSnapshotResponse, NodeError> {
        let partition = &mut response.topics[0].partitions[0];
        let id = partition
            .snapshot_id
            .id()
            .expect("a request without a snapshot id was rejected earlier");
        let error = match self.log.open_snapshot(id) {
            Err(LogError::Snapshot { .. }) => Some(ErrorCode::SnapshotNotFound),
            opened => {
                let file = opened?;
                let size = file.length()?;
                match u64::try_from(partition.position)
                    .ok()
                    .filter(|position| *position < size)
                {
                    None => Some(ErrorCode::PositionOutOfRange),
                    Some(position) => {
                        let remaining = usize::try_from(size - position).unwrap_or(usize::MAX);
                        let bytes = file.read_at(position, remaining.min(bytes_max))?;
                        partition.size = i64::try_from(size).unwrap_or(i64::MAX);
                        partition.unaligned_records = LogBytes(bytes.into());
                        None
                    }
                }
            }
        };
        if let Some(error_code) = error {
            partition.error_code = error_code;
            // An error response must not contain a snapshot id.
            partition.snapshot_id = Default::default();
        }
        Ok(response)
    }
}

/// Returns the snapshot id if `response` contains the last chunk of the snapshot.
fn completed_snapshot(response: &FetchSnapshotResponse) -> Option<OffsetAndEpoch> {
    let partition = &response.topics[0].partitions[0];
    let bytes = i64::try_from(partition.unaligned_records.0.len()).ok()?;
    let is_last = bytes > 0 && partition.position + bytes == partition.size;
    partition.snapshot_id.id().filter(|_| is_last)
}
