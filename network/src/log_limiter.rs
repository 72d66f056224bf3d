//! How often the log hears of the same: whoever knocks a thousand times a second must not fill the disk.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::clock::Clock;

/// How long a subject is passed over after it was told of.
const SILENCE: Duration = Duration::from_secs(10);
/// How many subjects are told apart; beyond that all others share one turn.
const SUBJECTS_MAX: usize = 1024;

/// Of what the log has heard lately.
#[derive(Debug)]
pub struct Complaints<T> {
    clock: Clock,
    by_subject: BTreeMap<Option<T>, Turn>,
}

#[derive(Debug)]
struct Turn {
    told: Duration,
    passed_over: u64,
}

impl<T> Default for Complaints<T> {
    fn default() -> Complaints<T> {
        Complaints {
            clock: Clock::start(),
            by_subject: BTreeMap::new(),
        }
    }
}

impl<T: Ord> Complaints<T> {
    /// Whether to tell of this subject now: if so, of how many others since it was told of last nothing was said.
    pub fn take_turn(&mut self, subject: T) -> Option<u64> {
        self.take_turn_at(subject, self.clock.elapsed())
    }

    fn take_turn_at(&mut self, subject: T, now: Duration) -> Option<u64> {
        let key = self.key(subject, now);
        match self.by_subject.get_mut(&key) {
            Some(turn) if now < turn.told + SILENCE => {
                turn.passed_over += 1;
                None
            }
            found => {
                let passed_over = found.map_or(0, |turn| turn.passed_over);
                let turn = Turn {
                    told: now,
                    passed_over: 0,
                };
                self.by_subject.insert(key, turn);
                Some(passed_over)
            }
        }
    }

    fn key(&mut self, subject: T, now: Duration) -> Option<T> {
        let key = Some(subject);
        if self.by_subject.contains_key(&key) {
            return key;
        }
        if self.by_subject.len() >= SUBJECTS_MAX {
            self.by_subject.retain(|_, turn| now < turn.told + SILENCE);
        }
        key.filter(|_| self.by_subject.len() < SUBJECTS_MAX)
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
    fn an_address_is_told_of_once_in_ten_seconds_with_the_number_of_the_others() {
        let mut complaints = Complaints::default();
        let mut at = |millis, of| complaints.take_turn_at(address(of), Duration::from_millis(millis));
        assert_eq!(at(0, 1), Some(0));
        assert_eq!(at(1, 1), None);
        assert_eq!(at(1, 2), Some(0));
        assert_eq!(at(9_999, 1), None);
        assert_eq!(at(10_000, 1), Some(2));
        assert_eq!(at(20_000, 1), Some(0));
    }

    #[test]
    fn many_addresses_share_one_turn_and_little_memory() {
        let mut complaints = Complaints::default();
        let told = (0..3_000).filter(|number| {
            let turn = complaints.take_turn_at(address(*number), Duration::ZERO);
            turn.is_some()
        });
        assert_eq!(told.count(), SUBJECTS_MAX + 1);
        assert_eq!(complaints.by_subject.len(), SUBJECTS_MAX + 1);
        assert!(complaints.take_turn_at(address(200_000), SILENCE).is_some());
        assert_eq!(complaints.by_subject.len(), 1);
    }
}
