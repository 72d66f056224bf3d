//! The event loop that feeds requests and timer ticks to the active controller.
//!
//! ```text
//!  listener ── ControllerEvent ─▶ event loop ── records ─▶ Raft node ─▶ log
//!                                     │ one at a time                   │ committed
//!                                     └── deferred, in order ─▶ responses ◀┘
//! ```
//!
//! A controller starts from the image of everything committed before its epoch and is dropped when the epoch
//! ends. Decisions that did not reach the log are discarded with it.

use std::path::PathBuf;
use std::time::Duration;

use kraft_bridge_controller::{
    Activation, ActivationError, ActiveController, Controller, ControllerConfig, Decision, Leadership,
};
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_migration::online::driver::{ControllerCommand, MigrationStepError};
use kraft_bridge_network::clock::Clock;
use kraft_bridge_network::random_bytes;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode, error_response};
use kraft_bridge_protocol::{Epoch, Now, Offset};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::sleep;

use super::deferred::{DeferredResponses, Responder};
use crate::loader::{ReplayedWatch, SharedImage};
use crate::metrics::QueueTimes;
use crate::raft::RaftStatus;
use crate::raft::driver::RaftHandle;

/// Capacity of the event queue. Senders wait when it is full.
const QUEUE_CAPACITY: usize = 1024;
/// Sleep duration when no timer is pending.
const IDLE_INTERVAL: Duration = Duration::from_secs(3600);

/// An entry in the controller's queue.
enum ControllerEvent {
    /// A request from a broker, an admin client or another controller.
    Request(Box<QueuedRequest>),
    /// A step from the migration task.
    Migration(MigrationStep, oneshot::Sender<Result<Offset, MigrationStepError>>),
}

/// A queued request.
struct QueuedRequest {
    requester: Box<dyn Requester + Send>,
    version: i16,
    request: AnyRequest,
    reply: oneshot::Sender<ControllerReply>,
    /// Arrival time on the controller's monotonic clock.
    arrived: Duration,
}

/// A step of an online migration that the active controller executes.
pub(crate) enum MigrationStep {
    /// A command from the migration driver, valid only in the given leader epoch.
    Command(Epoch, Box<ControllerCommand>),
    /// Check that all unfenced brokers have contacted this controller. Writes no records.
    ConfirmHeartbeats,
    /// Finalize the migration.
    Finalize,
    /// Roll back to ZooKeeper.
    Rollback,
}

impl MigrationStep {
    /// Returns the only epoch in which the step is valid, or `None` if it is valid in any.
    fn epoch(&self) -> Option<Epoch> {
        match self {
            MigrationStep::Command(epoch, _) => Some(*epoch),
            MigrationStep::ConfirmHeartbeats | MigrationStep::Finalize | MigrationStep::Rollback => None,
        }
    }

    fn apply(self, controller: &mut Controller) -> Result<Vec<BatchBuilder>, MigrationStepError> {
        match self {
            MigrationStep::Command(_, command) => command.apply(controller),
            MigrationStep::ConfirmHeartbeats => controller
                .check_heartbeats()
                .map(|()| Vec::new())
                .map_err(MigrationStepError::rejected),
            MigrationStep::Finalize => controller.finalize().map_err(MigrationStepError::rejected),
            MigrationStep::Rollback => controller.begin_rollback().map_err(MigrationStepError::rejected),
        }
    }
}

/// The outcome of a request to the controller.
#[derive(Debug)]
pub(crate) enum ControllerReply {
    /// The controller's response. All records that it depends on are committed.
    Committed(AnyResponse),
    /// The error response of a node that is not the active controller, or lost leadership before the commit.
    NotController(AnyResponse),
}

impl ControllerReply {
    /// Returns the `NOT_CONTROLLER` response to `request`.
    pub(super) fn not_controller(request: &AnyRequest) -> ControllerReply {
        ControllerReply::NotController(error_response(request, ErrorCode::NotController))
    }

    /// Returns the response for a client that sent its request without an envelope.
    pub(crate) fn into_response(self) -> AnyResponse {
        let (ControllerReply::Committed(response) | ControllerReply::NotController(response)) = self;
        response
    }
}

/// A handle for submitting events to this node's controller.
#[derive(Clone)]
pub(crate) struct ControllerHandle {
    queue: mpsc::Sender<ControllerEvent>,
    clock: Clock,
}

impl ControllerHandle {
    /// Sends a request and waits until its decision is committed. Returns `None` if the node stops first.
    pub(crate) async fn call(
        &self,
        requester: Box<dyn Requester + Send>,
        version: i16,
        request: AnyRequest,
    ) -> Option<ControllerReply> {
        self.enqueue(requester, version, request).await?.await.ok()
    }

    /// Queues a request and returns the receiver for its response, or `None` if the node has stopped.
    pub(crate) async fn enqueue(
        &self,
        requester: Box<dyn Requester + Send>,
        version: i16,
        request: AnyRequest,
    ) -> Option<oneshot::Receiver<ControllerReply>> {
        let (reply, receiver) = oneshot::channel();
        let queued = Box::new(QueuedRequest {
            requester,
            version,
            request,
            reply,
            arrived: self.clock.elapsed(),
        });
        self.queue.send(ControllerEvent::Request(queued)).await.ok()?;
        Some(receiver)
    }

    /// Commits a migration step and returns the end offset of its records.
    ///
    /// # Errors
    ///
    /// [`MigrationStepError`] if this node is not the active controller or the step is rejected.
    pub(crate) async fn migrate(&self, step: MigrationStep) -> Result<Offset, MigrationStepError> {
        let (reply, receiver) = oneshot::channel();
        // If the node has stopped, `reply` is dropped and the receive below fails.
        drop(self.queue.send(ControllerEvent::Migration(step, reply)).await);
        receiver.await.unwrap_or(Err(MigrationStepError::NotController))
    }
}

/// Creates the controller's event queue. `clock` timestamps the requests.
pub(crate) fn queue(clock: Clock) -> (ControllerHandle, ControllerEventReceiver) {
    let (queue, receiver) = mpsc::channel(QUEUE_CAPACITY);
    let handle = ControllerHandle { queue, clock };
    (handle, ControllerEventReceiver(receiver))
}

/// The receiving end of [`ControllerHandle`].
pub(crate) struct ControllerEventReceiver(mpsc::Receiver<ControllerEvent>);

#[cfg(test)]
impl ControllerEventReceiver {
    /// Returns the next request and the sender for its response.
    pub(crate) async fn next(&mut self) -> Option<(AnyRequest, oneshot::Sender<ControllerReply>)> {
        match self.0.recv().await? {
            ControllerEvent::Request(queued) => Some((queued.request, queued.reply)),
            ControllerEvent::Migration(..) => None,
        }
    }
}

/// Runs the controller while this node is the leader, and responds with `NOT_CONTROLLER` otherwise.
pub(crate) struct ControllerEventLoop {
    /// Whether to stay leader when elected, instead of resigning.
    pub(crate) keeps_leadership: bool,
    pub(crate) config: ControllerConfig,
    /// The source of the bootstrap records, or `None` if they are the default.
    pub(crate) bootstrap_file: Option<PathBuf>,
    /// The clock that the queue timestamps requests with.
    pub(crate) clock: Clock,
    /// Queue time after which a broker heartbeat counts as timed out.
    pub(crate) heartbeat_timeout: Duration,
    pub(crate) times: QueueTimes,
    pub(crate) image: SharedImage,
    pub(crate) raft: RaftHandle,
    pub(crate) status: watch::Receiver<RaftStatus>,
    /// The epoch in which this node is the leader, or `None` if it is not.
    pub(crate) leader_epoch: watch::Receiver<Option<Epoch>>,
    /// Signals changes of `image`.
    pub(crate) replayed: ReplayedWatch,
    /// The runtime that sends deferred responses while this thread processes events.
    pub(crate) runtime: Handle,
}

/// The state of the active controller for one epoch.
struct Active {
    controller: ActiveController,
    deferred: DeferredResponses,
}

/// The reason that a leader cannot become the active controller.
#[derive(Debug, thiserror::Error)]
enum ActivateError {
    #[error(transparent)]
    Log(#[from] ActivationError),
    #[error(transparent)]
    Random(#[from] std::io::Error),
}

impl ControllerEventLoop {
    /// Runs until the node stops.
    pub(crate) async fn run(mut self, mut receiver: ControllerEventReceiver) {
        let mut active: Option<Active> = None;
        loop {
            let leader_epoch = *self.leader_epoch.borrow_and_update();
            if active.as_ref().map(|active| active.controller.epoch()) != leader_epoch {
                active = None;
            }
            let mut awaits_replay = false;
            if let Some(epoch) = leader_epoch {
                if !self.keeps_leadership {
                    tracing::info!(%epoch, "Resigning leadership because of --resign-when-elected");
                    self.raft.resign(epoch).await;
                } else if active.is_none() {
                    self.replayed.mark_unchanged();
                    active = self.activate(epoch).await;
                    awaits_replay = active.is_none();
                }
            }
            let timeout = active.as_ref().map_or(IDLE_INTERVAL, |active| {
                active.controller.deadline().saturating_sub(self.clock.elapsed())
            });
            tokio::select! {
                changed = self.leader_epoch.changed() => if changed.is_err() { return },
                Ok(()) = self.replayed.changed(), if awaits_replay => {}
                request = receiver.0.recv() => match request {
                    Some(ControllerEvent::Request(request)) => self.process(active.as_mut(), *request).await,
                    Some(ControllerEvent::Migration(step, reply)) => self.migrate(active.as_mut(), step, reply).await,
                    None => return,
                },
                () = sleep(timeout) => if let Some(active) = &mut active {
                    self.tick(active, self.clock.elapsed()).await;
                },
            }
        }
    }

    /// Activates the controller for `epoch`. Returns `None` if earlier epochs are not replayed yet or
    /// activation fails.
    async fn activate(&self, epoch: Epoch) -> Option<Active> {
        let (activation, end) = match self.create_controller(epoch) {
            Ok(activation) => activation?,
            Err(error) => {
                tracing::error!(%epoch, %error, "Failed to activate the controller; resigning");
                self.raft.resign(epoch).await;
                return None;
            }
        };
        if activation.aborts_transaction {
            tracing::info!(%epoch, "Aborting the open transaction of a previous leader");
        }
        if activation.bootstraps {
            match &self.bootstrap_file {
                Some(file) => {
                    tracing::info!(%epoch, file = %file.display(), "The log is empty; writing the bootstrap records")
                }
                None => {
                    tracing::warn!(%epoch, "The log is empty and there are no bootstrap records; writing the latest metadata.version")
                }
            }
        }
        let deferred = DeferredResponses::new(self.raft.clone(), epoch, end, &self.runtime);
        deferred.append(activation.batches, None).await;
        Some(Active {
            controller: activation.controller,
            deferred,
        })
    }

    /// Creates the controller and returns it with the log end offset, or `None` until earlier epochs are
    /// replayed.
    fn create_controller(
        &self,
        epoch: Epoch,
    ) -> Result<Option<(Activation<ActiveController>, Offset)>, ActivateError> {
        let loaded = self.image.read();
        let (Some(start), Some(end)) = (self.status.borrow().leader.epoch_start, loaded.end) else {
            return Ok(None);
        };
        let (leadership, end) = (Leadership { epoch, start }, end.offset);
        let now = self.clock.elapsed();
        let seed = u64::from_le_bytes(random_bytes()?);
        let activation =
            ActiveController::activate(&self.config, leadership, (&loaded.replay, end), now, seed);
        let Some(activation) = activation? else {
            return Ok(None);
        };
        if loaded.replay.image().features.is_rolled_back() {
            tracing::warn!(
                %epoch,
                "The cluster was rolled back to ZooKeeper, and this quorum no longer writes there; reformat \
                 the directories of all controllers before another migration"
            );
        } else {
            tracing::info!(%epoch, offset = %end, "Became active controller");
        }
        Ok(Some((activation, end)))
    }

    /// Runs the timers that are due at time `at`.
    async fn tick(&self, active: &mut Active, at: Duration) {
        let now = Now {
            elapsed: at,
            ..self.clock.now()
        };
        let batches = active.controller.tick(now);
        active.deferred.append(batches, None).await;
    }

    /// Processes a request, after the timers that were due at its arrival, and records its latency.
    async fn process(&self, mut active: Option<&mut Active>, queued: QueuedRequest) {
        if let Some(active) = &mut active
            && active.controller.is_overdue(queued.arrived)
        {
            self.tick(active, queued.arrived).await;
        }
        let started = self.clock.elapsed();
        let waited = started.saturating_sub(queued.arrived);
        let is_heartbeat = matches!(queued.request, AnyRequest::BrokerHeartbeat(_));
        self.handle_request(active, queued).await;
        let elapsed = self.clock.elapsed().saturating_sub(started);
        self.times
            .record(waited, elapsed, is_heartbeat && waited > self.heartbeat_timeout);
    }

    /// Passes a request to the controller, or responds with `NOT_CONTROLLER`.
    async fn handle_request(&self, active: Option<&mut Active>, queued: QueuedRequest) {
        let QueuedRequest {
            requester,
            version,
            request,
            reply,
            ..
        } = queued;
        let Some(Active { controller, deferred }) = active else {
            // The client may have disconnected.
            return drop(reply.send(ControllerReply::not_controller(&request)));
        };
        if matches!(request, AnyRequest::UpdateFeatures(_))
            && let Some(quorum) = self.raft.quorum().await
        {
            controller.set_quorum(quorum);
        }
        let (committed, now) = (deferred.committed(), self.clock.now());
        match controller.handle(committed, now, &*requester, version, &request) {
            Some(Decision { batches, response }) => {
                let responder = Responder::Request(Box::new((reply, request, response)));
                deferred.append(batches, Some(responder)).await;
            }
            None => drop(reply.send(ControllerReply::not_controller(&request))),
        }
    }

    /// Applies a migration step, or fails it if this node is not the active controller.
    async fn migrate(
        &self,
        active: Option<&mut Active>,
        step: MigrationStep,
        reply: oneshot::Sender<Result<Offset, MigrationStepError>>,
    ) {
        let Some(Active { controller, deferred }) = active else {
            // The caller may have stopped waiting.
            return drop(reply.send(Err(MigrationStepError::NotController)));
        };
        let batches = controller.run(deferred.committed(), step.epoch(), |controller| {
            step.apply(controller)
        });
        match batches.unwrap_or(Err(MigrationStepError::NotController)) {
            Ok(batches) => deferred.append(batches, Some(Responder::Migration(reply))).await,
            Err(error) => drop(reply.send(Err(error))),
        }
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_controller::ControllerSettings;
    use kraft_bridge_protocol::NodeId;
    use kraft_bridge_protocol::rpc::BrokerHeartbeatRequest;

    use super::*;
    use crate::controller::registration::InternalRequester;
    use crate::raft::{RaftEvent, driver};
    use crate::testing::{replay, status};

    /// Starts an active controller; see [`start_leader`].
    fn start_active() -> (
        ControllerHandle,
        mpsc::Receiver<RaftEvent>,
        watch::Sender<Option<Epoch>>,
    ) {
        let image = SharedImage::default();
        replay(&image);
        start_leader(image, watch::channel(None).1)
    }

    /// Starts a leader that writes a no-op record every 10 ms once it is active. Returns its handle, its Raft
    /// events and the leader epoch sender.
    fn start_leader(
        image: SharedImage,
        replayed: ReplayedWatch,
    ) -> (
        ControllerHandle,
        mpsc::Receiver<RaftEvent>,
        watch::Sender<Option<Epoch>>,
    ) {
        let node_id = NodeId(1);
        let mut raft_status = status(Some(node_id));
        raft_status.leader.epoch_start = Some(Offset(1));
        let (clock, epoch) = (Clock::start(), raft_status.leader.epoch);
        let (handle, receiver) = queue(clock);
        let (raft, raft_events) = driver::queue();
        let (epoch_tx, leader_epoch) = watch::channel(Some(epoch));
        let event_loop = ControllerEventLoop {
            keeps_leadership: true,
            bootstrap_file: None,
            config: ControllerConfig {
                settings: ControllerSettings {
                    idle_interval: Some(Duration::from_millis(10)),
                    ..ControllerSettings::new(node_id, "c")
                },
                bootstrap: Vec::new(),
            },
            clock,
            heartbeat_timeout: Duration::MAX,
            times: QueueTimes::default(),
            image,
            raft,
            status: watch::channel(raft_status).1,
            leader_epoch,
            replayed,
            runtime: Handle::current(),
        };
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_time()
                .build();
            runtime.unwrap().block_on(event_loop.run(receiver));
        });
        (handle, raft_events, epoch_tx)
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn leader_activates_when_earlier_epochs_are_replayed() {
        let (image, replayed) = (SharedImage::default(), watch::Sender::new(None));
        let (handle, mut raft_events, _epoch_tx) = start_leader(image.clone(), replayed.subscribe());
        let early = handle.migrate(MigrationStep::Finalize).await;
        assert!(
            matches!(early, Err(MigrationStepError::NotController)),
            "{early:?}"
        );
        sleep(Duration::from_millis(50)).await;

        replay(&image);
        replayed.send_modify(|_| ());

        let no_op = tokio::time::timeout(Duration::from_secs(30), raft_events.recv()).await;
        assert!(matches!(no_op, Ok(Some(RaftEvent::Append(..)))));
    }

    /// The driver may have been blocked on ZooKeeper while another leader claimed and released controller
    /// leadership there.
    #[tokio::test(flavor = "multi_thread")]
    async fn migration_command_from_earlier_epoch_is_rejected() {
        let (handle, mut raft_events, epoch_tx) = start_active();
        tokio::spawn(async move {
            let mut ends = (3..).map(Offset);
            while let Some(event) = raft_events.recv().await {
                if let RaftEvent::Append(_, _, reply) = event {
                    reply.send(Ok(ends.next().unwrap())).unwrap();
                }
            }
        });
        let epoch = epoch_tx.borrow().unwrap();
        let confirm = |epoch| {
            handle.migrate(MigrationStep::Command(
                epoch,
                Box::new(ControllerCommand::ConfirmLeadership),
            ))
        };
        assert!(confirm(epoch).await.is_ok());
        let earlier = confirm(Epoch(epoch.0 - 1)).await;
        assert!(
            matches!(earlier, Err(MigrationStepError::NotController)),
            "{earlier:?}"
        );
    }

    /// The timer writes no-op records, and the requests write nothing.
    #[tokio::test(flavor = "multi_thread")]
    async fn busy_queue_does_not_starve_timers() {
        let (handle, mut raft_events, _epoch_tx) = start_active();
        for _ in 0..4 {
            let handle = handle.clone();
            tokio::spawn(async move {
                let request = AnyRequest::BrokerHeartbeat(BrokerHeartbeatRequest::default());
                while handle
                    .enqueue(Box::new(InternalRequester), 1, request.clone())
                    .await
                    .is_some()
                {}
            });
        }
        let mut written = 0;
        let writing = async {
            while written < 100 {
                if let Some(RaftEvent::Append(_, _, reply)) = raft_events.recv().await {
                    written += 1;
                    reply.send(Ok(Offset(2 + written))).unwrap();
                }
            }
        };
        let written_in_time = tokio::time::timeout(Duration::from_secs(30), writing).await;
        assert!(written_in_time.is_ok(), "{written} of 100");
    }
}
