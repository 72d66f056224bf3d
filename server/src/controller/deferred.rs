//! What was decided and is on its way into the log, and the answers that rest on it.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use kraft_bridge_migration::online::driver::NotMigrated;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode, with_error};
use kraft_bridge_protocol::{Epoch, Offset};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

use super::event_loop::Reply;
use crate::raft::driver::{Event, Events, NotCommitted};

/// Batches and answers that wait until they are committed.
const OWED_MAX: usize = 4096;
/// Bytes of records that wait to be committed; fewer than a leader's log takes.
const UNCOMMITTED_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Who is told, once it is known whether a decision is committed.
pub(super) enum Answer {
    /// Nobody: it was due by time.
    Nobody,
    /// Whoever made a request.
    Request(Box<(oneshot::Sender<Reply>, AnyRequest, AnyResponse)>),
    /// What migrates the cluster.
    Migration(oneshot::Sender<Result<Offset, NotMigrated>>),
}

impl Answer {
    /// Tells it, with where the decision ends if it is committed; whoever asked may be gone.
    pub(super) fn give(self, committed: Option<Offset>) {
        match self {
            Answer::Nobody => {}
            Answer::Request(owed) => {
                let (reply, request, answer) = *owed;
                drop(reply.send(match committed {
                    Some(_) => Reply::Decided(answer),
                    None => Reply::NotController(with_error(&request, ErrorCode::NotController)),
                }));
            }
            Answer::Migration(reply) => drop(reply.send(committed.ok_or(NotMigrated::NotController))),
        }
    }
}

/// What one leader's controller has decided.
pub(super) struct Owing {
    pub(super) epoch: Epoch,
    events: Events,
    committed: Arc<AtomicI64>,
    owed: mpsc::Sender<Owed>,
    space: Arc<Semaphore>,
}

/// What comes next, in the order of the decisions.
enum Owed {
    /// Whether a batch is committed, and the space that it takes until then.
    Batch(
        oneshot::Receiver<Result<Offset, NotCommitted>>,
        OwnedSemaphorePermit,
    ),
    /// An answer that rests on all batches before it.
    Answer(Answer),
}

impl Owing {
    /// Of the leader of this epoch, before which the log ended there. Answers are given on `runtime`.
    pub(super) fn begin(events: Events, epoch: Epoch, end: Offset, runtime: &Handle) -> Owing {
        let committed = Arc::new(AtomicI64::new(end.0));
        let (owed, owing) = mpsc::channel(OWED_MAX);
        runtime.spawn(settle(owing, Arc::clone(&committed), events.clone(), epoch));
        Owing {
            epoch,
            events,
            committed,
            owed,
            space: Arc::new(Semaphore::new(UNCOMMITTED_BYTES_MAX)),
        }
    }

    /// Behind the last batch that is known to be committed.
    pub(super) fn committed(&self) -> Offset {
        Offset(self.committed.load(Ordering::Relaxed))
    }

    /// Appends what was decided, and owes the answer. Waits while too much is not committed.
    pub(super) async fn append(&self, batches: Vec<BatchBuilder>, answer: Answer) {
        for batch in batches {
            let bytes = u32::try_from(batch.length().min(UNCOMMITTED_BYTES_MAX)).unwrap_or(u32::MAX);
            let space = Arc::clone(&self.space).acquire_many_owned(bytes).await;
            let space = space.expect("the semaphore is never closed");
            let committed = self.events.append(self.epoch, batch).await;
            self.owe(Owed::Batch(committed, space)).await;
        }
        self.owe(Owed::Answer(answer)).await;
    }

    async fn owe(&self, owed: Owed) {
        // Its task ends with the controller, not before.
        drop(self.owed.send(owed).await);
    }
}

/// Gives answers in the order of the decisions, each once what it rests on is committed.
async fn settle(mut owing: mpsc::Receiver<Owed>, committed: Arc<AtomicI64>, events: Events, epoch: Epoch) {
    let mut failed = false;
    while let Some(owed) = owing.recv().await {
        let (outcome, _space) = match owed {
            Owed::Batch(outcome, space) => (outcome.await, space),
            Owed::Answer(answer) => {
                let end = Offset(committed.load(Ordering::Relaxed));
                answer.give((!failed).then_some(end));
                continue;
            }
        };
        match outcome.unwrap_or(Err(NotCommitted::Stopped)) {
            Ok(end) => committed.store(end.0, Ordering::Relaxed),
            Err(error) if !failed => {
                // What comes after rests on what is not there.
                failed = true;
                tracing::warn!(%error, %epoch, "a decision was not committed");
                drop(events.0.send(Event::Resign(epoch)).await);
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
    async fn a_decision_with_more_than_may_wait_is_committed_piece_by_piece() {
        let (events, mut node) = mpsc::channel(1);
        tokio::spawn(async move {
            let ends = (1..).map(Offset);
            for end in ends {
                let Some(Event::Append(_, _, reply)) = node.recv().await else {
                    return;
                };
                reply.send(Ok(end)).unwrap();
            }
        });
        let owing = Owing::begin(Events(events), Epoch(1), Offset(0), &Handle::current());
        let batches = (0..3).map(|_| batch_of(UNCOMMITTED_BYTES_MAX / 2)).collect();
        let (reply, answer) = oneshot::channel();

        let appending = owing.append(batches, Answer::Migration(reply));
        timeout(Duration::from_secs(30), appending).await.unwrap();

        assert_eq!(answer.await.unwrap().unwrap(), Offset(3));
    }
}
