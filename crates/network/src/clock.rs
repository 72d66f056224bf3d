//! System clocks and sleeping, for the I/O layer only.

use std::time::{Duration, Instant, SystemTime};

use kraft_bridge_protocol::{Now, Timestamp};

/// Blocks the thread. Use it between polls of an external system that offers no notification.
#[expect(
    clippy::disallowed_methods,
    reason = "the I/O layer has no other work between polls"
)]
pub fn pause(duration: Duration) {
    std::thread::sleep(duration);
}

/// The monotonic clock and the wall clock of a running node.
#[derive(Clone, Copy, Debug)]
pub struct Clock(Instant);

impl Clock {
    /// Starts the monotonic clock at zero.
    #[expect(
        clippy::disallowed_methods,
        reason = "the I/O layer reads the clock and passes the time in"
    )]
    pub fn start() -> Clock {
        Clock(Instant::now())
    }

    /// Returns the time since [`Clock::start`].
    pub fn elapsed(self) -> Duration {
        self.0.elapsed()
    }

    /// Returns both the monotonic and the wall-clock time.
    pub fn now(self) -> Now {
        Now {
            elapsed: self.elapsed(),
            wall: wall(),
        }
    }
}

/// Returns the wall-clock time, or the Unix epoch if the clock is set to before 1970.
#[expect(
    clippy::disallowed_methods,
    reason = "the I/O layer reads the clock and passes the time in"
)]
pub fn wall() -> Timestamp {
    let since_epoch = SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default();
    Timestamp(i64::try_from(since_epoch.as_millis()).unwrap_or(i64::MAX))
}
