//! Orders the active controller's appends and responses.
//!
//! ```text
//!  push ─▶ unsent ── next_append ─▶ in flight ── complete ─▶ responses, in decision order
//!                    (within limits)                 └─ on failure: resign, and fail every response
//! ```
//!
//! A decision may depend on any earlier one, so its response waits for all earlier batches, even if it has
//! none of its own. Kafka's counterpart is `DeferredEventQueue`.

use std::collections::VecDeque;

use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::batch::BatchBuilder;

/// Maximum number of batches and responses that wait for a commit.
const DEFERRED_MAX: usize = 4096;
/// Maximum size of the uncommitted batches, below the Raft leader's own limit.
const UNCOMMITTED_BYTES_MAX: usize = 32 * 1024 * 1024;

/// An action that the owner of a [`DeferredQueue`] must perform.
#[derive(Debug, PartialEq, Eq)]
pub enum Effect<R> {
    /// Send the response. All records that it depends on are committed, and end at this offset.
    Respond(R, Offset),
    /// Respond with `NOT_CONTROLLER`. The records may or may not be committed by a later leader.
    Fail(R),
    /// Resign leadership, because the controller's image contains records that the log may lack.
    Resign,
}

/// The uncommitted decisions of one leader epoch. `R` identifies the recipient of a response.
#[derive(Debug)]
pub struct DeferredQueue<R> {
    /// Batches that have not been passed to the log yet.
    unsent: VecDeque<BatchBuilder>,
    /// Size in bytes of each batch whose outcome is pending.
    in_flight: VecDeque<usize>,
    in_flight_bytes: usize,
    /// Each recipient, with the value that `committed_batches` must reach first.
    responses: VecDeque<(usize, R)>,
    committed_batches: usize,
    committed: Offset,
    has_failed: bool,
}

impl<R> DeferredQueue<R> {
    /// Creates an empty queue for a log that is committed up to `end` (exclusive).
    pub fn new(end: Offset) -> DeferredQueue<R> {
        DeferredQueue {
            unsent: VecDeque::new(),
            in_flight: VecDeque::new(),
            in_flight_bytes: 0,
            responses: VecDeque::new(),
            committed_batches: 0,
            committed: end,
            has_failed: false,
        }
    }

    /// Returns the end offset of the last batch that is known to be committed.
    pub fn committed(&self) -> Offset {
        self.committed
    }

    /// Returns true if every decision is committed.
    pub fn is_idle(&self) -> bool {
        !self.has_failed && self.unsent.is_empty() && self.in_flight.is_empty()
    }

    /// Returns true if the caller should wait for a commit before it makes another decision.
    pub fn is_full(&self) -> bool {
        !self.unsent.is_empty() || self.in_flight.len() + self.responses.len() >= DEFERRED_MAX
    }

    /// Queues a decision. After a failure, its batches are discarded: they depend on a lost one.
    pub fn push(&mut self, batches: Vec<BatchBuilder>, recipient: Option<R>) -> Option<Effect<R>> {
        if self.has_failed {
            return recipient.map(Effect::Fail);
        }
        self.unsent.extend(batches);
        let recipient = recipient?;
        if self.is_idle() || mutant!(RespondsBeforeCommit) {
            return Some(Effect::Respond(recipient, self.committed));
        }
        let required = self.committed_batches + self.in_flight.len() + self.unsent.len();
        self.responses.push_back((required, recipient));
        None
    }

    /// Returns the next batch to append, unless too much is uncommitted. The caller appends the batches in
    /// this order, and reports each outcome to [`DeferredQueue::complete`] in the same order.
    pub fn next_append(&mut self) -> Option<BatchBuilder> {
        let bytes = self.unsent.front()?.length().min(UNCOMMITTED_BYTES_MAX);
        if self.in_flight.len() >= DEFERRED_MAX || self.in_flight_bytes + bytes > UNCOMMITTED_BYTES_MAX {
            return None;
        }
        self.in_flight.push_back(bytes);
        self.in_flight_bytes += bytes;
        self.unsent.pop_front()
    }

    /// Records the outcome of the oldest append: its end offset if it is committed, or `None` if it was
    /// rejected or leadership was lost. Outcomes after the first failure are ignored.
    pub fn complete(&mut self, end: Option<Offset>) -> Vec<Effect<R>> {
        let Some(bytes) = self.in_flight.pop_front() else {
            return Vec::new();
        };
        if end.is_none() && !mutant!(IgnoresFailedCommits) {
            return self.fail();
        }
        self.in_flight_bytes -= bytes;
        self.committed_batches += 1;
        self.committed = end.unwrap_or(self.committed);
        let is_ready = |(required, _): &(usize, R)| *required <= self.committed_batches;
        let ready = self.responses.drain(..self.responses.partition_point(is_ready));
        ready
            .map(|(_, recipient)| Effect::Respond(recipient, self.committed))
            .collect()
    }

    fn fail(&mut self) -> Vec<Effect<R>> {
        let responses = std::mem::take(&mut self.responses);
        *self = DeferredQueue {
            has_failed: true,
            ..DeferredQueue::new(self.committed)
        };
        let failures = responses
            .into_iter()
            .map(|(_, recipient)| Effect::Fail(recipient));
        [Effect::Resign].into_iter().chain(failures).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Effect::{Fail, Resign, Respond};
    use super::*;

    fn batches(count: usize, bytes: usize) -> Vec<BatchBuilder> {
        (0..count)
            .map(|_| [vec![0; bytes]].into_iter().collect())
            .collect()
    }

    /// Takes all batches that may be appended now, and returns their number.
    fn append_all<R>(queue: &mut DeferredQueue<R>) -> usize {
        std::iter::from_fn(|| queue.next_append()).count()
    }

    #[test]
    fn response_without_records_is_immediate_when_idle() {
        let mut queue = DeferredQueue::new(Offset(5));
        assert_eq!(
            queue.push(Vec::new(), Some("read")),
            Some(Respond("read", Offset(5)))
        );
    }

    #[test]
    fn responses_wait_for_all_earlier_batches() {
        let mut queue = DeferredQueue::new(Offset(5));
        assert_eq!(queue.push(batches(1, 1), None), None);
        assert_eq!(queue.push(Vec::new(), Some("first read")), None);
        assert_eq!(queue.push(batches(2, 1), Some("write")), None);
        assert_eq!(queue.push(Vec::new(), Some("second read")), None);
        assert_eq!(append_all(&mut queue), 3);

        assert_eq!(
            queue.complete(Some(Offset(6))),
            [Respond("first read", Offset(6))]
        );
        assert_eq!(queue.complete(Some(Offset(7))), []);
        assert!(!queue.is_idle());
        let last = [Respond("write", Offset(9)), Respond("second read", Offset(9))];
        assert_eq!(queue.complete(Some(Offset(9))), last);
        assert!(queue.is_idle());
    }

    #[test]
    fn failed_commit_resigns_once_and_fails_all_later_decisions() {
        let mut queue = DeferredQueue::new(Offset(0));
        for recipient in ["committed", "lost", "dependent"] {
            queue.push(batches(1, 1), Some(recipient));
        }
        append_all(&mut queue);
        queue.push(batches(1, 1), Some("unsent"));

        assert_eq!(queue.complete(Some(Offset(1))), [Respond("committed", Offset(1))]);
        let failures = [Resign, Fail("lost"), Fail("dependent"), Fail("unsent")];
        assert_eq!(queue.complete(None), failures);
        assert_eq!(queue.complete(Some(Offset(2))), []);
        assert_eq!(queue.push(batches(1, 1), Some("write")), Some(Fail("write")));
        assert_eq!(queue.push(Vec::new(), Some("read")), Some(Fail("read")));
        assert_eq!((append_all(&mut queue), queue.is_full()), (0, false));
    }

    #[test]
    fn appends_wait_while_too_many_bytes_are_uncommitted() {
        let mut queue = DeferredQueue::<()>::new(Offset(0));
        queue.push(batches(3, UNCOMMITTED_BYTES_MAX / 3), None);
        assert_eq!((append_all(&mut queue), queue.is_full()), (2, true));
        queue.complete(Some(Offset(1)));
        assert_eq!((append_all(&mut queue), queue.is_full()), (1, false));
    }

    #[test]
    fn batch_above_the_byte_limit_is_appended_alone() {
        let mut queue = DeferredQueue::<()>::new(Offset(0));
        queue.push(batches(2, UNCOMMITTED_BYTES_MAX + 1), None);
        assert_eq!(append_all(&mut queue), 1);
    }

    #[test]
    fn batches_and_responses_count_toward_the_entry_limit() {
        let mut queue = DeferredQueue::new(Offset(0));
        queue.push(batches(DEFERRED_MAX - 1, 1), None);
        assert_eq!(
            (append_all(&mut queue), queue.is_full()),
            (DEFERRED_MAX - 1, false)
        );
        queue.push(Vec::new(), Some(()));
        assert!(queue.is_full());
        queue.push(batches(2, 1), None);
        assert_eq!(append_all(&mut queue), 1);
    }
}
