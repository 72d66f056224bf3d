//! The only module in which tests and benchmarks access the real clock.

use std::time::{Duration, Instant};

/// Returns the current monotonic time.
#[expect(clippy::disallowed_methods, reason = "real processes take real time")]
pub fn now() -> Instant {
    Instant::now()
}

/// Sleeps. Used where another process gives no readiness signal.
#[expect(clippy::disallowed_methods, reason = "real processes take real time")]
pub fn pause(duration: Duration) {
    std::thread::sleep(duration);
}

/// Runs `act` and returns its result and the elapsed time.
pub fn timed<T>(act: impl FnOnce() -> T) -> (T, Duration) {
    let start = now();
    let result = act();
    (result, start.elapsed())
}
