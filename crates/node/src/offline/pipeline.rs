//! Runs a producer and a consumer of records on two threads.

use std::sync::mpsc::sync_channel;

use kraft_bridge_migration::znode::SpawnError;

/// Number of items that are sent together, so that the threads rarely synchronize.
const CHUNK_ITEMS: usize = 512;
/// Maximum number of chunks that wait for the consumer.
const CHUNKS_MAX: usize = 8;

/// Runs `produce` on another thread, and `consume` on the items that it emits, in order. Returns both results.
/// If the consumer returns early, the remaining items are discarded.
///
/// # Errors
///
/// [`SpawnError`], before either function is called.
///
/// # Panics
///
/// If the producer panics. The consumer then panics too, so it cannot mistake a partial stream for a complete
/// one.
pub(crate) fn pipeline<T: Send, P: Send, C>(
    produce: impl FnOnce(&mut dyn FnMut(T)) -> P + Send,
    consume: impl FnOnce(&mut dyn Iterator<Item = T>) -> C,
) -> Result<(P, C), SpawnError> {
    // `None` marks the end.
    let (sender, receiver) = sync_channel::<Option<Vec<T>>>(CHUNKS_MAX);
    std::thread::scope(|scope| {
        let producer = std::thread::Builder::new().spawn_scoped(scope, move || {
            // Sending fails only after the consumer has returned.
            let send = |chunk| drop(sender.send(chunk));
            let mut chunk = Vec::new();
            let produced = produce(&mut |item| {
                chunk.push(item);
                if chunk.len() == CHUNK_ITEMS {
                    send(Some(std::mem::replace(
                        &mut chunk,
                        Vec::with_capacity(CHUNK_ITEMS),
                    )));
                }
            });
            send(Some(chunk));
            send(None);
            produced
        });
        let producer = producer.map_err(SpawnError)?;
        let chunks = std::iter::from_fn(move || receiver.recv().expect("the producer has not panicked"));
        let consumed = consume(&mut chunks.flatten());
        let produced = producer
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        Ok((produced, consumed))
    })
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;

    const ITEMS: usize = CHUNK_ITEMS * CHUNKS_MAX * 3 + 1;

    #[test]
    fn consumer_receives_every_item_in_order() {
        let ((), items) = pipeline(|emit| (0..ITEMS).for_each(emit), |items| Vec::from_iter(items)).unwrap();
        assert!(items.into_iter().eq(0..ITEMS));
    }

    #[test]
    fn producer_finishes_if_the_consumer_returns_early() {
        let ((), first) = pipeline(|emit| (0..ITEMS).for_each(emit), |items| items.next()).unwrap();
        assert_eq!(first, Some(0));
    }

    #[test]
    fn consumer_never_sees_the_end_after_a_panic() {
        let mut has_ended = false;
        let produce = |emit: &mut dyn FnMut(usize)| {
            (0..ITEMS).for_each(emit);
            panic!("the producer fails");
        };
        let run = || pipeline(produce, |items| has_ended = items.count() > 0);
        assert!(catch_unwind(AssertUnwindSafe(run)).is_err());
        assert!(!has_ended);
    }
}
