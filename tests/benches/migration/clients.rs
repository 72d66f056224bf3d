//! Concurrent clients.

/// Runs `act` on `clients` threads at once and concatenates the results.
pub(crate) fn run_concurrently<T: Send>(
    clients: usize,
    act: impl Fn() -> anyhow::Result<Vec<T>> + Sync,
) -> anyhow::Result<Vec<T>> {
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..clients).map(|_| scope.spawn(&act)).collect();
        let mut all = Vec::new();
        for thread in threads {
            all.extend(thread.join().expect("client threads do not panic")?);
        }
        Ok(all)
    })
}
