//! The pauses of a topic or a partition in the last hour, from searches by timestamp.

use std::collections::BTreeMap;

use kraft_bridge_protocol::Timestamp;

const SEARCHES: i64 = 60;
/// The length from which a single pause is an exception, such as a deployment.
const EXCEPTION_MS: i64 = 60_000;

/// The time that each record is known to have had no predecessor, by its timestamp.
#[derive(Debug, Default)]
pub struct History(BTreeMap<Timestamp, i64>);

impl History {
    /// Returns the times to search for. Their distances grow, so that no period hides between them.
    pub fn times(now: Timestamp) -> impl Iterator<Item = Timestamp> {
        (1..=SEARCHES).map(move |index| Timestamp(now.0 - index * index * 1000))
    }

    /// Adds the timestamp of the first record from `time` on.
    pub fn add(&mut self, time: Timestamp, found: Timestamp) {
        let pause_ms = self.0.entry(found).or_default();
        *pause_ms = found.0.saturating_sub(time.0).max(*pause_ms);
    }

    /// Returns the time for which records have arrived without a pause of `pause_ms`, up to the last one; `None` if no
    /// search has found a record.
    pub(super) fn uninterrupted_ms(&self, pause_ms: i64) -> Option<i64> {
        let (first, last) = (self.0.first_key_value()?, self.0.last_key_value()?);
        let start = self
            .0
            .iter()
            .rfind(|(_, before)| **before >= pause_ms)
            .unwrap_or(first);
        Some(last.0.0.saturating_sub(start.0.0))
    }

    /// Returns a lower bound of the longest pause that is no exception. The time before the first record is no pause.
    pub(super) fn longest_pause_ms(&self) -> i64 {
        let mut pauses = Vec::from_iter(self.0.values().skip(1).copied());
        pauses.sort_unstable();
        let [longest, second] = [pauses.pop(), pauses.pop()].map(Option::unwrap_or_default);
        if longest > EXCEPTION_MS.max(second.saturating_mul(4)) {
            second
        } else {
            longest
        }
    }
}
