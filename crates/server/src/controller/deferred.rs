//! Connects the controller's [`DeferredQueue`] to the Raft driver and to the waiting clients.
//!
//! The event loop appends batches. A separate task awaits their outcomes and sends the responses, so that a
//! slow decision does not delay them.

use std::sync::Arc;

use kraft_bridge_controller::{DeferredQueue, Effect};
use kraft_bridge_migration::online::driver::MigrationStepError;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};
use kraft_bridge_protocol::{Epoch, Offset};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{Notify, mpsc, oneshot};

use super::event_loop::ControllerReply;
use crate::raft::driver::{CommitError, RaftHandle};

/// The recipient of a decision's outcome.
pub(super) enum Responder {
    /// A client, with its request and the prepared response.
    Request(Box<(oneshot::Sender<ControllerReply>, AnyRequest, AnyResponse)>),
    /// The migration task.
    Migration(oneshot::Sender<Result<Offset, MigrationStepError>>),
}

impl Responder {
    /// Sends the response, unless the recipient has stopped waiting. `committed` is the decision's end
    /// offset, or `None` if it was not committed.
    fn respond(self, committed: Option<Offset>) {
        match self {
            Responder::Request(deferred) => {
                let (reply, request, response) = *deferred;
                drop(reply.send(match committed {
                    Some(_) => ControllerReply::Committed(response),
                    None => ControllerReply::not_controller(&request),
                }));
            }
            Responder::Migration(reply) => {
                drop(reply.send(committed.ok_or(MigrationStepError::NotController)))
            }
        }
    }
}

/// Receives the outcome of one append.
type AppendOutcome = oneshot::Receiver<Result<Offset, CommitError>>;

/// The uncommitted decisions of the active controller in one epoch. If it is dropped, the responses to
/// appended batches are still sent.
pub(super) struct DeferredResponses {
    shared: Arc<Shared>,
    /// The pending appends in order. The queue limits their number.
    outcomes: mpsc::UnboundedSender<AppendOutcome>,
}

/// The state that the event loop shares with the responding task.
struct Shared {
    epoch: Epoch,
    raft: RaftHandle,
    queue: Mutex<DeferredQueue<Responder>>,
    /// Signals that an append has completed, so that the queue may have room again.
    completed: Notify,
}

impl DeferredResponses {
    /// Creates the queue for `epoch`, starting at log end offset `end`. Responses are sent from a task on
    /// `runtime`.
    pub(super) fn new(raft: RaftHandle, epoch: Epoch, end: Offset, runtime: &Handle) -> DeferredResponses {
        let shared = Arc::new(Shared {
            epoch,
            raft,
            queue: Mutex::new(DeferredQueue::new(end)),
            completed: Notify::new(),
        });
        let (outcomes, receiver) = mpsc::unbounded_channel();
        runtime.spawn(Arc::clone(&shared).complete_in_order(receiver));
        DeferredResponses { shared, outcomes }
    }

    /// Returns the end offset of the last batch that is known to be committed.
    pub(super) fn committed(&self) -> Offset {
        self.shared.queue.lock().committed()
    }

    /// Appends a decision's batches and defers its response. Waits while too much is uncommitted.
    pub(super) async fn append(&self, batches: Vec<BatchBuilder>, responder: Option<Responder>) {
        let shared = &*self.shared;
        let effect = shared.queue.lock().push(batches, responder);
        shared.execute(effect).await;
        loop {
            let (batch, is_full) = {
                let mut queue = shared.queue.lock();
                (queue.next_append(), queue.is_full())
            };
            match batch {
                // The receiving task runs until this sender is dropped.
                Some(batch) => drop(self.outcomes.send(shared.raft.append(shared.epoch, batch).await)),
                None if is_full => shared.completed.notified().await,
                None => return,
            }
        }
    }
}

impl Shared {
    /// Reports the outcome of each append to the queue, in append order.
    async fn complete_in_order(self: Arc<Self>, mut outcomes: mpsc::UnboundedReceiver<AppendOutcome>) {
        while let Some(outcome) = outcomes.recv().await {
            let outcome = outcome.await.unwrap_or(Err(CommitError::Stopped));
            let effects = self.queue.lock().complete(outcome.ok());
            if let (Err(error), [Effect::Resign, ..]) = (outcome, &effects[..]) {
                tracing::warn!(%error, epoch = %self.epoch, "Failed to commit a batch; resigning");
            }
            self.execute(effects).await;
            self.completed.notify_one();
        }
    }

    async fn execute(&self, effects: impl IntoIterator<Item = Effect<Responder>>) {
        for effect in effects {
            match effect {
                Effect::Respond(responder, end) => responder.respond(Some(end)),
                Effect::Fail(responder) => responder.respond(None),
                Effect::Resign => self.raft.resign(self.epoch).await,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;
    use crate::raft::RaftEvent;

    fn batch_of(bytes: usize) -> BatchBuilder {
        let mut batch = BatchBuilder::with_capacity(bytes);
        batch.push(None, &vec![0; bytes]);
        batch
    }

    #[tokio::test]
    async fn decision_larger_than_memory_limit_commits_incrementally() {
        let (raft, mut node) = mpsc::channel(1);
        tokio::spawn(async move {
            let ends = (1..).map(Offset);
            for end in ends {
                let Some(RaftEvent::Append(_, _, reply)) = node.recv().await else {
                    return;
                };
                reply.send(Ok(end)).unwrap();
            }
        });
        let queue = DeferredResponses::new(RaftHandle(raft), Epoch(1), Offset(0), &Handle::current());
        let batches = (0..3).map(|_| batch_of(16 * 1024 * 1024)).collect();
        let (reply, response) = oneshot::channel();

        let appending = queue.append(batches, Some(Responder::Migration(reply)));
        timeout(Duration::from_secs(30), appending).await.unwrap();

        assert_eq!(response.await.unwrap().unwrap(), Offset(3));
    }

    #[tokio::test]
    async fn leadership_loss_fails_only_the_uncommitted_decisions() {
        let (raft, mut node) = mpsc::channel(4);
        let queue = DeferredResponses::new(RaftHandle(raft), Epoch(1), Offset(0), &Handle::current());
        let mut responses = Vec::new();
        for _ in 0..2 {
            let (reply, response) = oneshot::channel();
            queue
                .append(vec![batch_of(1)], Some(Responder::Migration(reply)))
                .await;
            responses.push(response);
        }

        drop(queue);
        for outcome in [Ok(Offset(1)), Err(CommitError::Unknown)] {
            let Some(RaftEvent::Append(_, _, reply)) = node.recv().await else {
                panic!("expected an append")
            };
            reply.send(outcome).unwrap();
        }

        assert!(matches!(responses.remove(0).await, Ok(Ok(Offset(1)))));
        assert!(matches!(
            responses.remove(0).await,
            Ok(Err(MigrationStepError::NotController))
        ));
        assert!(matches!(node.recv().await, Some(RaftEvent::Resign(Epoch(1)))));
    }
}
