//! Delays a response until the node has the information to give a complete one.
//!
//! After startup, a node has not replayed everything that is committed, and after a leader failure the next
//! leader is briefly unknown. Tools send requests at exactly these moments, since their connections broke.
//! Kafka's admin client does not retry after a response without a leader, or with a feature level that seems
//! too old.

use std::time::Duration;

use tokio::time::{sleep, timeout};

/// Maximum delay: longer than an election, much shorter than a client's timeout.
const WAIT_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval between attempts.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Calls `attempt` until it returns a complete result (`Ok`). On timeout, returns the partial one (`Err`).
pub(super) async fn retry_until_ready<T>(attempt: impl Fn() -> Result<T, T>) -> T {
    let ready = async {
        loop {
            if let Ok(ready) = attempt() {
                return ready;
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    match timeout(WAIT_TIMEOUT, ready).await {
        Ok(ready) => ready,
        Err(_) => attempt().unwrap_or_else(|partial| partial),
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test]
    async fn retries_until_ready_or_timeout() {
        let attempts = Cell::new(0);
        let third = retry_until_ready(|| {
            attempts.set(attempts.get() + 1);
            if attempts.get() < 3 {
                Err(attempts.get())
            } else {
                Ok(attempts.get())
            }
        });
        assert_eq!(third.await, 3);
        assert_eq!(retry_until_ready(|| Err("part")).await, "part");
    }
}
