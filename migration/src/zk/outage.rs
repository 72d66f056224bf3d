//! Tracks whether sessions are failing to connect, long before `zookeeper.connection.timeout.ms` turns that
//! into an error.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Shared count of the sessions that have failed to connect and are still retrying. Clones share the count.
#[derive(Clone, Debug, Default)]
pub struct Outage(Arc<AtomicUsize>);

/// Counts one session as retrying until it is dropped.
#[derive(Debug)]
pub struct OutageGuard(Outage);

impl Outage {
    /// Returns whether any session is retrying.
    pub fn is_ongoing(&self) -> bool {
        self.0.load(Ordering::Relaxed) > 0
    }

    /// Records a session that has failed to connect.
    #[must_use]
    pub fn begin(&self) -> OutageGuard {
        self.0.fetch_add(1, Ordering::Relaxed);
        OutageGuard(self.clone())
    }
}

impl Drop for OutageGuard {
    fn drop(&mut self) {
        let OutageGuard(Outage(count)) = self;
        count.fetch_sub(1, Ordering::Relaxed);
    }
}
