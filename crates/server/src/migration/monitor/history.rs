//! The recent values of the dual-write lag and of the under-replicated partitions.

use std::collections::VecDeque;

use kraft_bridge_protocol::Timestamp;
use serde::Serialize;

/// Time that one point covers, in milliseconds.
const INTERVAL_MS: i64 = 5_000;
/// Maximum number of points: two hours.
const POINTS_MAX: usize = 1_440;

/// The JSON response of `/history`.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct History {
    interval_ms: i64,
    /// Oldest first.
    points: VecDeque<Point>,
}

/// The highest values of one interval; `None` if a value was not measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Point {
    /// Start of the interval, in milliseconds since the Unix epoch.
    time_ms: i64,
    /// Number of committed records that were not in ZooKeeper.
    lag: Option<i64>,
    under_replicated: Option<usize>,
}

impl Default for History {
    fn default() -> History {
        History {
            interval_ms: INTERVAL_MS,
            points: VecDeque::new(),
        }
    }
}

impl History {
    /// Adds a measurement, and drops the oldest point if the history is full.
    pub(super) fn record(&mut self, now: Timestamp, lag: Option<i64>, under_replicated: Option<usize>) {
        let time_ms = now.0 - now.0 % INTERVAL_MS;
        // The wall clock can be set to an earlier time.
        self.points.retain(|point| point.time_ms <= time_ms);
        match self.points.back_mut() {
            Some(last) if last.time_ms == time_ms => {
                last.lag = last.lag.max(lag);
                last.under_replicated = last.under_replicated.max(under_replicated);
            }
            _ => self.points.push_back(Point {
                time_ms,
                lag,
                under_replicated,
            }),
        }
        if self.points.len() > POINTS_MAX {
            self.points.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn point_keeps_the_peak_of_its_interval() {
        let mut history = History::default();
        for (time, lag) in [(5_000, Some(1)), (6_000, Some(9)), (9_999, None), (10_000, None)] {
            history.record(Timestamp(time), lag, Some(0));
        }
        let points: Vec<_> = history
            .points
            .iter()
            .map(|point| (point.time_ms, point.lag))
            .collect();
        assert_eq!(points, [(5_000, Some(9)), (10_000, None)]);
    }

    #[test]
    fn history_is_bounded_and_ordered() {
        let mut history = History::default();
        for index in 0..2_000 {
            history.record(Timestamp(index * INTERVAL_MS), None, None);
        }
        assert_eq!(history.points.len(), POINTS_MAX);
        assert_eq!(history.points[0].time_ms, 560 * INTERVAL_MS);
        history.record(Timestamp(561 * INTERVAL_MS), None, None);
        assert_eq!(history.points.len(), 2);
    }
}
