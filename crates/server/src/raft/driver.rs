//! The thread that owns the Raft node. It handles one event at a time and executes the effects in order.
//!
//! ```text
//!  listener ─ requests ─┐                       ┌─ responses ─▶ listener
//!  peers ── responses ──┼─▶ events ─▶ Node ─▶ ──┼─ requests ─▶ peers
//!  flusher ─ flushed ───┤   (bounded)           ├─ flush ─▶ disk (on the flusher thread while leader)
//!  loader ── reads ─────┘                       └─ high watermark, leader ─▶ watchers
//! ```
//!
//! Senders wait while the queue is full, so memory use is bounded by the number of connections.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use kraft_bridge_controller::QuorumMembers;
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch};
use kraft_bridge_raft::log::{Flush, FlushResult, LogError, PartialSnapshot};
use kraft_bridge_raft::node::{Node, NodeError, Outgoing};
use kraft_bridge_raft::quorum::{
    AppendError, AppendId, CallId, Input, LeaderAndEpoch, RequestFailure, RequestId, RoleName, UpgradeError,
};
use kraft_bridge_raft::storage::batch_reader::ReadError;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::timeout;

use super::channel::RaftChannel;
use super::log_reader::{CommittedChunk, PendingSnapshot, begin_snapshot, read_committed, replay_start};
use super::status::RaftStatus;

/// Capacity of the event queue. Senders wait when it is full.
const QUEUE_CAPACITY: usize = 1024;
/// Interval between deletions of old segments and snapshots.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);
/// Time that a stopping node waits for the other voters to acknowledge its resignation.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// An input to the Raft driver.
pub(crate) enum RaftEvent {
    /// A request from another node, with the name of the listener that received it.
    Request(String, AnyRequest, oneshot::Sender<AnyResponse>),
    /// The outcome of a request that this node sent.
    Response(RequestId, Result<AnyResponse, RequestFailure>),
    /// A connection to a peer was lost.
    ConnectionLost(Endpoint),
    /// A flush completed.
    Flushed(FlushResult),
    /// Appends a batch to the log.
    Append(Epoch, BatchBuilder, oneshot::Sender<Result<Offset, CommitError>>),
    /// Reads committed records from an offset; see [`read_committed`].
    Read(Option<Offset>, oneshot::Sender<Result<CommittedChunk, LogError>>),
    /// Finds the starting point for rebuilding the image at an offset; see [`replay_start`].
    ReplayStart(Offset, oneshot::Sender<Result<CommittedChunk, LogError>>),
    /// Starts writing the snapshot with this ID.
    BeginSnapshot(
        OffsetAndEpoch,
        oneshot::Sender<Result<Option<PendingSnapshot>, LogError>>,
    ),
    /// A snapshot was written.
    SnapshotWritten(PartialSnapshot),
    /// Writing a snapshot failed.
    SnapshotFailed(PartialSnapshot),
    /// The latest snapshot is corrupt. Replies `Ok` if it was discarded, or with the error if it is still
    /// required.
    SnapshotCorrupt(ReadError, oneshot::Sender<Result<(), ReadError>>),
    /// Looks up a voter's endpoint.
    FindVoter(NodeId, oneshot::Sender<Option<Endpoint>>),
    /// Lists the voters and observers.
    ListNodes(oneshot::Sender<QuorumMembers>),
    /// Upgrades `kraft.version`, or only validates the upgrade.
    UpgradeKRaftVersion {
        epoch: Epoch,
        version: i16,
        validate_only: bool,
        reply: oneshot::Sender<UpgradeResult>,
    },
    /// Resigns leadership of the epoch.
    Resign(Epoch),
    /// Starts a graceful shutdown.
    ShutDown,
}

/// The start and end offset of the record that upgraded `kraft.version`, or the error.
type UpgradeResult = Result<(Offset, Offset), UpgradeError>;

/// The reason records are not known to be committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CommitError {
    /// The records were not appended.
    #[error(transparent)]
    NotAppended(#[from] AppendError),
    /// The node lost leadership after the append. The next leader may or may not commit the records.
    #[error("the node lost leadership before the records were committed; the outcome is unknown")]
    Unknown,
    /// The node stopped.
    #[error("the node has stopped")]
    Stopped,
}

/// A handle for sending events to the Raft driver.
#[derive(Clone)]
pub(crate) struct RaftHandle(pub(crate) mpsc::Sender<RaftEvent>);

impl RaftHandle {
    /// Appends a batch as the leader of `epoch`, after all earlier appends. The receiver yields the batch's
    /// end offset once it is committed, or [`CommitError`]. It closes if the node has stopped.
    pub(crate) async fn append(
        &self,
        epoch: Epoch,
        batch: BatchBuilder,
    ) -> oneshot::Receiver<Result<Offset, CommitError>> {
        let (reply, committed) = oneshot::channel();
        self.send(RaftEvent::Append(epoch, batch, reply)).await;
        committed
    }

    /// Sends an event, which is dropped if the node has stopped.
    pub(crate) async fn send(&self, event: RaftEvent) {
        drop(self.0.send(event).await);
    }

    /// Sends an event and waits for its reply. Returns `None` if the node stops first.
    pub(crate) async fn call<T>(&self, event: impl FnOnce(oneshot::Sender<T>) -> RaftEvent) -> Option<T> {
        let (reply, receiver) = oneshot::channel();
        self.send(event(reply)).await;
        receiver.await.ok()
    }

    /// Resigns leadership of `epoch`. Does nothing if the epoch has ended or the node has stopped.
    pub(crate) async fn resign(&self, epoch: Epoch) {
        self.send(RaftEvent::Resign(epoch)).await;
    }

    /// Reads committed records; see [`read_committed`]. Returns `None` if the node has stopped.
    pub(crate) async fn read(&self, from: Option<Offset>) -> Option<Result<CommittedChunk, LogError>> {
        self.call(|reply| RaftEvent::Read(from, reply)).await
    }

    /// Finds the starting point for rebuilding the image at `to`; see [`replay_start`]. Returns `None` if the
    /// node has stopped.
    pub(crate) async fn replay_start(&self, to: Offset) -> Option<Result<CommittedChunk, LogError>> {
        self.call(|reply| RaftEvent::ReplayStart(to, reply)).await
    }

    /// Discards the latest snapshot, in which `error` was found.
    ///
    /// # Errors
    ///
    /// Returns `error` if the snapshot's contents cannot be recovered from another source.
    pub(crate) async fn discard_snapshot(&self, error: ReadError) -> Result<(), ReadError> {
        let outcome = self.call(|reply| RaftEvent::SnapshotCorrupt(error, reply)).await;
        // If the node has stopped, the caller finds out on its next read.
        outcome.unwrap_or(Ok(()))
    }

    /// Returns the voters and observers that this node knows, or `None` if it has stopped.
    pub(crate) async fn quorum(&self) -> Option<QuorumMembers> {
        self.call(RaftEvent::ListNodes).await
    }
}

/// The Raft node and its pending replies.
pub(crate) struct RaftDriver {
    node: Node,
    clock: Clock,
    channel: RaftChannel,
    flusher: std::sync::mpsc::Sender<Flush>,
    /// Flushes that the node requested and that have not been started.
    flushes: VecDeque<Flush>,
    calls: BTreeMap<CallId, oneshot::Sender<AnyResponse>>,
    next_call: u64,
    appends: BTreeMap<AppendId, oneshot::Sender<Result<Offset, CommitError>>>,
    upgrades: BTreeMap<AppendId, oneshot::Sender<UpgradeResult>>,
    next_append: u64,
    /// Appends that wait for a commit, by end offset.
    uncommitted: BTreeMap<Offset, Vec<oneshot::Sender<Result<Offset, CommitError>>>>,
    leader: LeaderAndEpoch,
    status: watch::Sender<RaftStatus>,
    leader_epoch: watch::Sender<Option<Epoch>>,
    next_cleanup: Duration,
    /// Deadline for a graceful shutdown on the monotonic clock, or `None` while running.
    shutdown_deadline: Option<Duration>,
}

/// Watch channels for the state of the Raft node.
#[derive(Clone)]
pub(crate) struct RaftWatch {
    /// The quorum status, which changes with every commit.
    pub(crate) status: watch::Receiver<RaftStatus>,
    /// The epoch in which this node is the leader; see [`RaftStatus::leader_epoch`].
    pub(crate) leader_epoch: watch::Receiver<Option<Epoch>>,
}

/// Creates the Raft event queue.
pub(crate) fn queue() -> (RaftHandle, mpsc::Receiver<RaftEvent>) {
    let (sender, receiver) = mpsc::channel(QUEUE_CAPACITY);
    (RaftHandle(sender), receiver)
}

impl RaftDriver {
    /// Creates the driver for a newly started node and executes the node's initial effects, `initial`.
    pub(crate) fn new(
        node: Node,
        clock: Clock,
        initial: Vec<Outgoing>,
        channel: RaftChannel,
        events: &RaftHandle,
    ) -> (RaftDriver, RaftWatch) {
        let leader = LeaderAndEpoch {
            epoch: node.raft().epoch(),
            leader: None,
            epoch_start: None,
        };
        let status = watch::Sender::new(RaftStatus::new(&node, leader));
        let leader_epoch = watch::Sender::new(None);
        let watch = RaftWatch {
            status: status.subscribe(),
            leader_epoch: leader_epoch.subscribe(),
        };
        let mut driver = RaftDriver {
            leader,
            node,
            clock,
            channel,
            flusher: start_flusher(events.clone()),
            flushes: VecDeque::new(),
            calls: BTreeMap::new(),
            next_call: 0,
            appends: BTreeMap::new(),
            upgrades: BTreeMap::new(),
            next_append: 0,
            uncommitted: BTreeMap::new(),
            status,
            leader_epoch,
            next_cleanup: CLEANUP_INTERVAL,
            shutdown_deadline: None,
        };
        driver.execute(initial);
        driver.publish_status();
        (driver, watch)
    }

    /// Runs until the node has shut down.
    ///
    /// # Errors
    ///
    /// [`NodeError`] on a fatal error.
    pub(crate) async fn run(mut self, mut events: mpsc::Receiver<RaftEvent>) -> Result<(), NodeError> {
        while !self.is_done() {
            match timeout(self.poll_timeout(), events.recv()).await {
                Ok(Some(event)) => self.handle(event)?,
                Ok(None) => break,
                Err(_) => self.step(Input::Tick)?,
            }
            if self.clock.elapsed() >= self.next_cleanup {
                self.next_cleanup = self.clock.elapsed() + CLEANUP_INTERVAL;
                let outgoing = self.node.clean(self.clock.now())?;
                self.execute(outgoing);
            }
            self.flush()?;
            self.publish_status();
        }
        Ok(self.node.close()?)
    }

    /// Returns the time until the next deadline.
    fn poll_timeout(&self) -> Duration {
        let deadlines = [self.node.raft().deadline(), self.shutdown_deadline];
        let next = deadlines
            .into_iter()
            .flatten()
            .fold(self.next_cleanup, Duration::min);
        next.saturating_sub(self.clock.elapsed())
    }

    fn is_done(&self) -> bool {
        let timed_out = self
            .shutdown_deadline
            .is_some_and(|stop| stop <= self.clock.elapsed());
        timed_out || self.node.raft().has_shut_down()
    }

    fn step(&mut self, input: Input) -> Result<(), NodeError> {
        let outgoing = self.node.step(self.clock.now(), input)?;
        self.execute(outgoing);
        Ok(())
    }

    fn handle(&mut self, event: RaftEvent) -> Result<(), NodeError> {
        match event {
            RaftEvent::Request(listener, request, reply) => {
                self.cancel_abandoned_calls()?;
                let call = CallId(self.next_call);
                self.next_call += 1;
                self.calls.insert(call, reply);
                self.step(Input::Request {
                    call,
                    listener,
                    request,
                })?;
            }
            RaftEvent::Response(id, outcome) => self.step(Input::Response { id, outcome })?,
            RaftEvent::ConnectionLost(endpoint) => self.step(Input::ConnectionLost { endpoint })?,
            RaftEvent::Flushed(flushed) => {
                let outgoing = self.node.finish_flush(self.clock.now(), flushed)?;
                self.execute(outgoing);
            }
            RaftEvent::Append(epoch, batch, committed) => {
                let id = AppendId(self.next_append);
                self.next_append += 1;
                self.appends.insert(id, committed);
                self.step(Input::Append { id, epoch, batch })?;
            }
            RaftEvent::Read(from, reply) => respond(reply, read_committed(&self.node, from)),
            RaftEvent::ReplayStart(to, reply) => respond(reply, replay_start(&self.node, to)),
            RaftEvent::BeginSnapshot(id, reply) => respond(reply, begin_snapshot(&mut self.node, id)),
            RaftEvent::SnapshotWritten(file) => {
                let outgoing = self.node.finish_snapshot(self.clock.now(), &file)?;
                self.execute(outgoing);
            }
            RaftEvent::SnapshotFailed(file) => self.node.abort_snapshot(&file)?,
            RaftEvent::SnapshotCorrupt(error, reply) => {
                let discarded = self.node.discard_corrupt_snapshot(self.clock.now(), &error)?;
                let outcome = discarded.map(|outgoing| self.execute(outgoing));
                respond(reply, outcome.ok_or(error));
            }
            RaftEvent::FindVoter(id, reply) => respond(reply, self.node.raft().voter_endpoint(id).cloned()),
            RaftEvent::ListNodes(reply) => {
                let raft = self.node.raft();
                let quorum = QuorumMembers {
                    voters: raft.voters().current().ids().collect(),
                    observers: raft.observers().collect(),
                };
                respond(reply, quorum);
            }
            RaftEvent::UpgradeKRaftVersion {
                epoch,
                version,
                validate_only,
                reply,
            } => {
                let id = AppendId(self.next_append);
                self.next_append += 1;
                self.upgrades.insert(id, reply);
                self.step(Input::UpgradeKRaftVersion {
                    id,
                    epoch,
                    version,
                    validate_only,
                })?;
            }
            RaftEvent::Resign(epoch) => self.step(Input::Resign { epoch })?,
            RaftEvent::ShutDown => {
                self.shutdown_deadline
                    .get_or_insert(self.clock.elapsed() + SHUTDOWN_TIMEOUT);
                self.step(Input::ShutDown)?;
            }
        }
        Ok(())
    }

    /// Cancels requests whose client stopped waiting, such as a delayed fetch.
    fn cancel_abandoned_calls(&mut self) -> Result<(), NodeError> {
        let closed = self.calls.iter().filter(|(_, reply)| reply.is_closed());
        let abandoned: Vec<CallId> = closed.map(|(call, _)| *call).collect();
        for call in abandoned {
            self.calls.remove(&call);
            self.step(Input::ClientDisconnected { call })?;
        }
        Ok(())
    }

    fn execute(&mut self, outgoing: Vec<Outgoing>) {
        for effect in outgoing {
            match effect {
                Outgoing::Flush(flush) => self.flushes.push_back(flush),
                Outgoing::Send { id, to, request } => self.channel.send(id, to, request),
                Outgoing::Cancel(id) => self.channel.cancel(id),
                Outgoing::Respond { call, response } => {
                    if let Some(reply) = self.calls.remove(&call) {
                        respond(reply, response);
                    }
                }
                Outgoing::Appended { id, outcome } => self.on_appended(id, outcome),
                Outgoing::HighWatermark(offset) => self.on_committed(offset),
                Outgoing::LeaderChanged(leader) => self.on_leader_changed(leader),
                Outgoing::KRaftVersionUpgraded { id, outcome } => {
                    if let Some(reply) = self.upgrades.remove(&id) {
                        respond(reply, outcome);
                    }
                }
                Outgoing::Reset(id) => {
                    tracing::info!(offset = %id.offset, epoch = %id.epoch, "Resumed from snapshot")
                }
            }
        }
    }

    /// Starts the pending flushes. A leader uses the flusher thread and keeps serving. A follower cannot
    /// fetch before the flush completes, so it flushes inline and saves two thread switches.
    fn flush(&mut self) -> Result<(), NodeError> {
        while let Some(flush) = self.flushes.pop_front() {
            if self.node.raft().role() == RoleName::Leader {
                // The flusher thread runs until the driver is dropped.
                self.flusher.send(flush).expect("the flusher outlives the driver");
            } else {
                self.handle(RaftEvent::Flushed(flush.perform()))?;
            }
        }
        Ok(())
    }

    fn on_appended(&mut self, id: AppendId, outcome: Result<(Offset, Offset), AppendError>) {
        let Some(reply) = self.appends.remove(&id) else {
            return;
        };
        match outcome {
            Err(error) => respond(reply, Err(error.into())),
            Ok((_, end)) if end <= self.node.raft().high_watermark() => respond(reply, Ok(end)),
            Ok((_, end)) => self.uncommitted.entry(end).or_default().push(reply),
        }
    }

    fn on_committed(&mut self, high_watermark: Offset) {
        // Publish first: a client that sees its commit may read the result immediately.
        self.publish_status();
        let later = self.uncommitted.split_off(&Offset(high_watermark.0 + 1));
        for (end, replies) in std::mem::replace(&mut self.uncommitted, later) {
            for reply in replies {
                respond(reply, Ok(end));
            }
        }
    }

    fn on_leader_changed(&mut self, leader: LeaderAndEpoch) {
        tracing::info!(epoch = %leader.epoch, leader = ?leader.leader, "Quorum leader or epoch changed");
        self.leader = leader;
        for reply in std::mem::take(&mut self.uncommitted).into_values().flatten() {
            respond(reply, Err(CommitError::Unknown));
        }
    }

    fn publish_status(&self) {
        let status = RaftStatus::new(&self.node, self.leader);
        let node_id = self.node.raft().replica().id;
        publish(&self.status, status);
        publish(&self.leader_epoch, status.leader_epoch(node_id));
    }
}

/// Stores a value and notifies the watchers if it changed.
fn publish<T: PartialEq>(to: &watch::Sender<T>, value: T) {
    to.send_if_modified(|current| {
        let changed = *current != value;
        *current = value;
        changed
    });
}

/// Sends a reply, ignoring a dropped receiver.
fn respond<T>(to: oneshot::Sender<T>, value: T) {
    drop(to.send(value));
}

/// Spawns the thread that performs flushes in order.
fn start_flusher(events: RaftHandle) -> std::sync::mpsc::Sender<Flush> {
    let (sender, flushes) = std::sync::mpsc::channel::<Flush>();
    std::thread::spawn(move || {
        for flush in flushes {
            let event = RaftEvent::Flushed(flush.perform());
            if events.0.blocking_send(event).is_err() {
                return;
            }
        }
    });
    sender
}
