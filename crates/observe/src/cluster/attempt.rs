//! Connection attempts that continue in the background, so that a node that boots or hangs delays only one
//! observation.

use std::time::Duration;

use kraft_bridge_network::ConnectionError;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout_at};

/// Backoff after a failure that a server is likely to log, such as a wrong password.
const BACKOFF: Duration = Duration::from_secs(3);

/// The reason why an attempt failed.
pub(super) struct Failure {
    pub(super) reason: String,
    /// True if the next attempt has to wait for [`BACKOFF`].
    pub(super) is_permanent: bool,
}

impl From<ConnectionError> for Failure {
    fn from(error: ConnectionError) -> Failure {
        Failure {
            reason: error.to_string(),
            is_permanent: error.is_permanent(),
        }
    }
}

/// At most one running attempt to obtain a `T`.
pub(super) struct Attempt<T> {
    /// The task, and the time until which callers wait for it.
    running: Option<(JoinHandle<Result<T, Failure>>, Instant)>,
    /// The reason of the last failure, and the earliest time of the next attempt.
    failure: Option<(String, Instant)>,
}

impl<T> Default for Attempt<T> {
    fn default() -> Self {
        Attempt {
            running: None,
            failure: None,
        }
    }
}

impl<T: Send + 'static> Attempt<T> {
    /// Spawns `work`, unless an attempt is running or the backoff has not elapsed. [`Attempt::result`] waits
    /// for it until `wait` from now.
    pub(super) fn start(
        &mut self,
        wait: Duration,
        work: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) {
        let now = Instant::now();
        if self.running.is_none() && self.failure.as_ref().is_none_or(|(_, retry)| *retry <= now) {
            self.running = Some((tokio::spawn(work), now + wait));
        }
    }

    /// Returns the result of the attempt.
    ///
    /// # Errors
    ///
    /// The reason of the last failure; `None` if there was none and the attempt is still running.
    pub(super) async fn result(&mut self) -> Result<T, Option<String>> {
        if let Some((task, deadline)) = &mut self.running
            && let Ok(joined) = timeout_at(*deadline, task).await
        {
            (self.running, self.failure) = (None, None);
            let (reason, is_permanent) = match joined {
                Ok(Ok(value)) => return Ok(value),
                Ok(Err(failure)) => (failure.reason, failure.is_permanent),
                Err(error) => (error.to_string(), true),
            };
            let backoff = if is_permanent { BACKOFF } else { Duration::ZERO };
            self.failure = Some((reason, Instant::now() + backoff));
        }
        Err(self.failure.as_ref().map(|(reason, _)| reason.clone()))
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    const LONG: Duration = Duration::from_secs(600);

    #[tokio::test]
    async fn slow_attempt_continues_after_the_wait() {
        let (sender, receiver) = oneshot::channel();
        let mut attempt = Attempt::default();
        attempt.start(Duration::ZERO, async { Ok(receiver.await.unwrap()) });
        assert_eq!(attempt.result().await, Err(None));
        attempt.start(LONG, async { Ok("second") });
        sender.send("first").unwrap();
        tokio::task::yield_now().await;
        assert_eq!(attempt.result().await, Ok("first"));
    }

    #[tokio::test]
    async fn only_a_permanent_failure_delays_the_next_attempt() {
        for (is_permanent, expected) in [(false, Ok(())), (true, Err(Some("denied".to_owned())))] {
            let mut attempt = Attempt::default();
            let reason = "denied".to_owned();
            attempt.start(LONG, async move { Err(Failure { reason, is_permanent }) });
            assert!(attempt.result().await.is_err());
            attempt.start(LONG, async { Ok(()) });
            assert_eq!(attempt.result().await, expected);
        }
    }
}
