//! Holds back each response until the records it depends on are committed.
//!
//! Kafka's counterpart is `DeferredEventQueue`.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use kraft_bridge_migration::online::driver::MigrationStepError;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode, error_response};
use kraft_bridge_protocol::{Epoch, Offset};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

use super::event_loop::ControllerReply;
use crate::raft::driver::{CommitError, RaftEvent, RaftHandle};

/// Maximum number of batches and responses that wait for a commit.
const DEFERRED_MAX: usize = 4096;
/// Maximum size of the uncommitted batches, below the Raft leader's own limit.
const UNCOMMITTED_BYTES_MAX: usize = 32 * 1024 * 1024;

/// The recipient of a decision's outcome.
pub(super) enum Responder {
    /// No recipient: a timer triggered the decision.
    Timer,
    /// A client, with its request and the prepared response.
    Request(Box<(oneshot::Sender<ControllerReply>, AnyRequest, AnyResponse)>),
    /// The migration task.
    Migration(oneshot::Sender<Result<Offset, MigrationStepError>>),
}

impl Responder {
    /// Sends the response. `committed` is the decision's end offset, or `None` if it was not committed.
    pub(super) fn respond(self, committed: Option<Offset>) {
        match self {
            Responder::Timer => {}
            Responder::Request(deferred) => {
                let (reply, request, response) = *deferred;
                drop(reply.send(match committed {
                    Some(_) => ControllerReply::Committed(response),
                    None => {
                        ControllerReply::NotController(error_response(&request, ErrorCode::NotController))
                    }
                }));
            }
            Responder::Migration(reply) => {
                drop(reply.send(committed.ok_or(MigrationStepError::NotController)))
            }
        }
    }
}

/// The uncommitted decisions of the active controller in one epoch.
pub(super) struct DeferredResponses {
    pub(super) epoch: Epoch,
    raft: RaftHandle,
    committed: Arc<AtomicI64>,
    queue: mpsc::Sender<Deferred>,
    memory: Arc<Semaphore>,
}

/// A queue entry, in decision order.
enum Deferred {
    /// The commit result of a batch, and the memory permit that it holds until then.
    Batch(
        oneshot::Receiver<Result<Offset, CommitError>>,
        OwnedSemaphorePermit,
    ),
    /// A response that depends on all earlier batches.
    Response(Responder),
}

impl DeferredResponses {
    /// Creates the queue for `epoch`, starting at log end offset `end`. Responses are sent from a task on
    /// `runtime`.
    pub(super) fn new(raft: RaftHandle, epoch: Epoch, end: Offset, runtime: &Handle) -> DeferredResponses {
        let committed = Arc::new(AtomicI64::new(end.0));
        let (queue, receiver) = mpsc::channel(DEFERRED_MAX);
        runtime.spawn(complete_in_order(
            receiver,
            Arc::clone(&committed),
            raft.clone(),
            epoch,
        ));
        DeferredResponses {
            epoch,
            raft,
            committed,
            queue,
            memory: Arc::new(Semaphore::new(UNCOMMITTED_BYTES_MAX)),
        }
    }

    /// Returns the end offset of the last batch that is known to be committed.
    pub(super) fn committed(&self) -> Offset {
        Offset(self.committed.load(Ordering::Relaxed))
    }

    /// Appends a decision's batches and defers its response. Waits while too much is uncommitted.
    pub(super) async fn append(&self, batches: Vec<BatchBuilder>, responder: Responder) {
        for batch in batches {
            let bytes = u32::try_from(batch.length().min(UNCOMMITTED_BYTES_MAX)).unwrap_or(u32::MAX);
            let permit = Arc::clone(&self.memory).acquire_many_owned(bytes).await;
            let permit = permit.expect("the semaphore is never closed");
            let committed = self.raft.append(self.epoch, batch).await;
            self.defer(Deferred::Batch(committed, permit)).await;
        }
        self.defer(Deferred::Response(responder)).await;
    }

    async fn defer(&self, deferred: Deferred) {
        // The receiving task runs until this queue is dropped.
        drop(self.queue.send(deferred).await);
    }
}

/// Sends responses in decision order, each once the preceding batches are committed.
async fn complete_in_order(
    mut queue: mpsc::Receiver<Deferred>,
    committed: Arc<AtomicI64>,
    raft: RaftHandle,
    epoch: Epoch,
) {
    let mut failed = false;
    while let Some(deferred) = queue.recv().await {
        let (outcome, _permit) = match deferred {
            Deferred::Batch(outcome, permit) => (outcome.await, permit),
            Deferred::Response(responder) => {
                let end = Offset(committed.load(Ordering::Relaxed));
                responder.respond((!failed).then_some(end));
                continue;
            }
        };
        match outcome.unwrap_or(Err(CommitError::Stopped)) {
            Ok(end) => committed.store(end.0, Ordering::Relaxed),
            Err(error) if !failed => {
                // All later decisions depend on the lost batch.
                failed = true;
                tracing::warn!(%error, %epoch, "Failed to commit a batch; resigning");
                drop(raft.0.send(RaftEvent::Resign(epoch)).await);
            }
            Err(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;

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
        let batches = (0..3).map(|_| batch_of(UNCOMMITTED_BYTES_MAX / 2)).collect();
        let (reply, response) = oneshot::channel();

        let appending = queue.append(batches, Responder::Migration(reply));
        timeout(Duration::from_secs(30), appending).await.unwrap();

        assert_eq!(response.await.unwrap().unwrap(), Offset(3));
    }
}
