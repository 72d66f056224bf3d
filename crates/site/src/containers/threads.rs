//! Work on several containers at once. It mostly waits for commands, so it does not use `rayon`'s few threads.

use std::{panic, thread};

const THREADS_MAX: usize = 32;

/// Calls `work` for each item, and returns the results in the same order.
pub fn concurrently<T: Sync, R: Send>(
    items: &[T],
    work: impl Fn(&T) -> anyhow::Result<R> + Sync,
) -> Vec<anyhow::Result<R>> {
    let mut results = Vec::new();
    for chunk in items.chunks(THREADS_MAX) {
        thread::scope(|scope| {
            let threads = Vec::from_iter(
                chunk
                    .iter()
                    .map(|item| thread::Builder::new().spawn_scoped(scope, || work(item))),
            );
            results.extend(
                threads
                    .into_iter()
                    .map(|thread| thread?.join().unwrap_or_else(|cause| panic::resume_unwind(cause))),
            );
        });
    }
    results
}
