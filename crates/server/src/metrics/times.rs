//! Queue time and processing time of controller requests.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

/// Number of samples kept, as in Kafka's histograms.
const SAMPLES_MAX: usize = 1028;

/// Latencies recorded since the process started. Clones share the data.
#[derive(Clone, Debug, Default)]
pub(crate) struct QueueTimes(Arc<Mutex<QueueStats>>);

/// A copy of the recorded latencies.
#[derive(Clone, Debug, Default)]
pub(super) struct QueueStats {
    /// Time from a request's arrival until its processing starts.
    pub(super) waiting: Histogram,
    /// Time from the start of processing until the records are handed to the log.
    pub(super) processing: Histogram,
    /// Number of broker heartbeats that timed out in the queue.
    pub(super) late_heartbeats: i64,
}

/// A sliding window of durations.
#[derive(Clone, Debug, Default)]
pub(super) struct Histogram {
    /// Total number of samples ever recorded.
    pub(super) count: i64,
    samples: VecDeque<Duration>,
}

impl QueueTimes {
    /// Records a processed request.
    pub(crate) fn record(&self, waiting: Duration, processing: Duration, is_late_heartbeat: bool) {
        let mut stats = self.0.lock();
        stats.waiting.add(waiting);
        stats.processing.add(processing);
        stats.late_heartbeats += i64::from(is_late_heartbeat);
    }

    pub(super) fn stats(&self) -> QueueStats {
        self.0.lock().clone()
    }
}

impl Histogram {
    fn add(&mut self, time: Duration) {
        self.count += 1;
        if self.samples.len() == SAMPLES_MAX {
            self.samples.pop_front();
        }
        self.samples.push_back(time);
    }

    /// Returns the given quantiles of the recent samples in milliseconds, or 0 without samples.
    pub(super) fn quantiles(&self, fractions: &[f64]) -> Vec<f64> {
        let mut sorted = Vec::from(self.samples.clone());
        sorted.sort();
        let total = f64::from(u32::try_from(sorted.len()).expect("the window is small"));
        let quantile = |fraction: &f64| {
            let mut ranked = (1u32..).zip(&sorted);
            let sample = ranked.find(|(rank, _)| f64::from(*rank) >= fraction * total);
            sample.map_or(0.0, |(_, time)| time.as_secs_f64() * 1000.0)
        };
        fractions.iter().map(quantile).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_cover_only_recent_samples() {
        let mut histogram = Histogram::default();
        assert_eq!(histogram.quantiles(&[0.5]), [0.0]);
        for _ in 0..SAMPLES_MAX {
            histogram.add(Duration::from_hours(1));
        }
        for millis in (1..=1000).chain([2000; SAMPLES_MAX - 1000]) {
            histogram.add(Duration::from_millis(millis));
        }
        assert_eq!(histogram.quantiles(&[0.25, 0.5, 0.99]), [257.0, 514.0, 2000.0]);
        assert_eq!(histogram.count, 2 * 1028);
    }
}
