//! Rate-limited logging: at most one message per key every 10 s, with a count of the suppressed ones.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::clock::Clock;

/// Period for which messages for a key are suppressed after one was logged.
const SUPPRESS_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum number of tracked keys. All further keys share one entry.
const KEYS_MAX: usize = 1024;

/// Tracks when each key was last logged.
#[derive(Debug)]
pub struct LogRateLimiter<T> {
    clock: Clock,
    entries: BTreeMap<Option<T>, KeyState>,
}

#[derive(Debug)]
struct KeyState {
    logged_at: Duration,
    suppressed: u64,
}

impl<T> Default for LogRateLimiter<T> {
    fn default() -> LogRateLimiter<T> {
        LogRateLimiter {
            clock: Clock::start(),
            entries: BTreeMap::new(),
        }
    }
}

impl<T: Ord> LogRateLimiter<T> {
    /// Returns the number of messages suppressed since `subject` was last logged, or `None` to suppress this
    /// one.
    pub fn check(&mut self, subject: T) -> Option<u64> {
        self.check_at(subject, self.clock.elapsed())
    }

    fn check_at(&mut self, subject: T, now: Duration) -> Option<u64> {
        let key = self.entry_key(subject, now);
        match self.entries.get_mut(&key) {
            Some(state) if now < state.logged_at + SUPPRESS_INTERVAL => {
                state.suppressed += 1;
                None
            }
            found => {
                let suppressed = found.map_or(0, |state| state.suppressed);
                let state = KeyState {
                    logged_at: now,
                    suppressed: 0,
                };
                self.entries.insert(key, state);
                Some(suppressed)
            }
        }
    }

    fn entry_key(&mut self, subject: T, now: Duration) -> Option<T> {
        let key = Some(subject);
        if self.entries.contains_key(&key) {
            return key;
        }
        if self.entries.len() >= KEYS_MAX {
            self.entries
                .retain(|_, state| now < state.logged_at + SUPPRESS_INTERVAL);
        }
        key.filter(|_| self.entries.len() < KEYS_MAX)
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    fn address(number: u32) -> IpAddr {
        IpAddr::from(number.to_be_bytes())
    }

    #[test]
    fn key_is_logged_once_per_interval_with_suppressed_count() {
        let mut limiter = LogRateLimiter::default();
        let mut at = |millis, number| limiter.check_at(address(number), Duration::from_millis(millis));
        assert_eq!(at(0, 1), Some(0));
        assert_eq!(at(1, 1), None);
        assert_eq!(at(1, 2), Some(0));
        assert_eq!(at(9_999, 1), None);
        assert_eq!(at(10_000, 1), Some(2));
        assert_eq!(at(20_000, 1), Some(0));
    }

    #[test]
    fn keys_beyond_the_limit_share_one_entry() {
        let mut limiter = LogRateLimiter::default();
        let logged = (0..3_000).filter(|number| {
            let suppressed = limiter.check_at(address(*number), Duration::ZERO);
            suppressed.is_some()
        });
        assert_eq!(logged.count(), KEYS_MAX + 1);
        assert_eq!(limiter.entries.len(), KEYS_MAX + 1);
        assert!(limiter.check_at(address(200_000), SUPPRESS_INTERVAL).is_some());
        assert_eq!(limiter.entries.len(), 1);
    }
}
