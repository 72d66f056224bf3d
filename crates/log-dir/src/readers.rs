//! The threads that read replicas.

use std::sync::LazyLock;

use rayon::prelude::*;
use rayon::{ThreadPool, ThreadPoolBuilder};

/// The threads mostly wait for a disk, so their number does not depend on the cores.
const THREADS: usize = 16;

/// `None` if the threads cannot be started. The global pool then does the work.
static POOL: LazyLock<Option<ThreadPool>> =
    LazyLock::new(|| ThreadPoolBuilder::new().num_threads(THREADS).build().ok());

/// Calls `read` for all items concurrently, and returns the results in order.
///
/// # Errors
///
/// The first error in the order of `items`.
pub(super) fn read_all<I: IntoParallelIterator + Send, T: Send, E: Send>(
    items: I,
    read: impl Fn(I::Item) -> Result<T, E> + Send + Sync,
) -> Result<Vec<T>, E> {
    let run = || items.into_par_iter().map(read).collect::<Vec<_>>();
    let results = match &*POOL {
        Some(pool) => pool.install(run),
        None => run(),
    };
    results.into_iter().collect()
}
