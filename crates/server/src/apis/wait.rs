//! Delays a response until the node has the information to give a complete one.
//!
//! After startup, a node has not replayed everything that is committed, and after a leader failure the next
//! leader is briefly unknown. Tools send requests at exactly these moments, since their connections broke.
//! Kafka's admin client does not retry after a response without a leader, or with a feature level that seems
//! too old.

use std::future::pending;
use std::time::Duration;

use tokio::time::timeout;

use super::ControllerApis;

/// Maximum delay: longer than an election, much shorter than a client's timeout.
const WAIT_TIMEOUT: Duration = Duration::from_secs(5);

impl ControllerApis {
    /// Calls `attempt` after each change of the image or the quorum status, until it returns a value. Never
    /// completes if the node stops first.
    pub(super) async fn wait_for<T>(&self, attempt: impl Fn() -> Option<T>) -> T {
        let (mut replayed, mut status) = (self.replayed.clone(), self.status.clone());
        loop {
            if let Some(ready) = attempt() {
                return ready;
            }
            tokio::select! {
                Ok(()) = replayed.changed() => {}
                Ok(()) = status.changed() => {}
                else => pending().await,
            }
        }
    }

    /// Waits until `attempt` returns a complete result (`Ok`). On timeout, returns the partial one (`Err`).
    pub(super) async fn retry_until_ready<T>(&self, attempt: impl Fn() -> Result<T, T>) -> T {
        let ready = timeout(WAIT_TIMEOUT, self.wait_for(|| attempt().ok())).await;
        ready.unwrap_or_else(|_| attempt().unwrap_or_else(|partial| partial))
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use tokio::sync::watch;

    use crate::testing::{status, test_apis};

    #[tokio::test]
    async fn retries_after_each_change_until_ready_or_timeout() {
        let (status_tx, status_rx) = watch::channel(status(None));
        let (mut apis, ..) = test_apis(status_rx);
        let replayed = watch::Sender::new(None);
        apis.replayed = replayed.subscribe();
        let attempts = Cell::new(0);
        let third = apis.retry_until_ready(|| {
            attempts.set(attempts.get() + 1);
            match attempts.get() {
                1 => replayed.send_modify(|_| ()),
                2 => status_tx.send_modify(|_| ()),
                number => return Ok(number),
            }
            Err(0)
        });
        assert_eq!(third.await, 3);
        assert_eq!(apis.retry_until_ready(|| Err("partial")).await, "partial");
    }
}
