//! Rate-limits reads from an ensemble that has other clients.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

/// A rate limiter that spreads reads over time.
pub(super) struct Throttle {
    per_second: Option<u32>,
    next: Instant,
}

impl Throttle {
    /// Creates a limit of `per_second` znodes per second, or no limit if it is `None`.
    pub(super) fn new(per_second: Option<u32>) -> Throttle {
        Throttle {
            per_second,
            next: Instant::now(),
        }
    }

    /// Returns the maximum batch size, which is at most a tenth of a second's quota.
    pub(super) fn batch_znodes(&self, znodes_max: usize) -> usize {
        match self.per_second {
            Some(rate) => usize::try_from(rate / 10)
                .unwrap_or(znodes_max)
                .clamp(1, znodes_max),
            None => znodes_max,
        }
    }

    /// Waits until `znodes` more znodes may be read.
    pub(super) async fn admit(&mut self, znodes: usize) {
        let Some(rate) = self.per_second else { return };
        sleep_until(self.next).await;
        let share = Duration::from_secs_f64(znodes as f64 / f64::from(rate.max(1)));
        self.next = self.next.max(Instant::now()) + share;
    }
}
