//! The present, and waiting: what only the edge does.

use std::time::{Duration, Instant, SystemTime};

use kraft_bridge_protocol::{Now, Timestamp};

/// Waits, where there is no event to wait for: what is outside must be asked again.
#[expect(
    clippy::disallowed_methods,
    reason = "the edge: nothing else is to be done meanwhile"
)]
pub fn pause(duration: Duration) {
    std::thread::sleep(duration);
}

/// The clocks of a node that runs.
#[derive(Clone, Copy, Debug)]
pub struct Clock(Instant);

impl Clock {
    /// Begins to count.
    #[expect(
        clippy::disallowed_methods,
        reason = "the edge, from which the time is passed in"
    )]
    pub fn start() -> Clock {
        Clock(Instant::now())
    }

    /// Time since the start.
    pub fn elapsed(self) -> Duration {
        self.0.elapsed()
    }

    /// Both times.
    pub fn now(self) -> Now {
        Now {
            elapsed: self.elapsed(),
            wall: wall(),
        }
    }
}

/// What the clock on the wall shows; 1970 if it is set to before that.
#[expect(
    clippy::disallowed_methods,
    reason = "the edge, from which the time is passed in"
)]
pub fn wall() -> Timestamp {
    let since_1970 = SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default();
    Timestamp(i64::try_from(since_1970.as_millis()).unwrap_or(i64::MAX))
}
