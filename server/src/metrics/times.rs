//! How long requests wait for the controller, and how long it takes to decide upon them.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// Requests whose times are kept: as many as Kafka's histograms hold.
const KEPT: usize = 1028;

/// What is measured from the start of the process on. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct QueueTimes(Arc<Mutex<Measured>>);

/// All of it at one moment.
#[derive(Clone, Debug, Default)]
pub(super) struct Measured {
    /// From when a request came until its turn.
    pub(super) waiting: Times,
    /// From its turn until its records were on their way to the log.
    pub(super) processing: Times,
    /// Heartbeats of brokers that waited for longer than they may.
    pub(super) late_heartbeats: i64,
}

/// How long something took, each time.
#[derive(Clone, Debug, Default)]
pub(super) struct Times {
    /// How often there was something.
    pub(super) count: i64,
    last: VecDeque<Duration>,
}

impl QueueTimes {
    /// Takes note of a request that was decided upon.
    pub(crate) fn add(&self, waiting: Duration, processing: Duration, is_late_heartbeat: bool) {
        let mut measured = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        measured.waiting.add(waiting);
        measured.processing.add(processing);
        measured.late_heartbeats += i64::from(is_late_heartbeat);
    }

    pub(super) fn measured(&self) -> Measured {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl Times {
    fn add(&mut self, time: Duration) {
        self.count += 1;
        if self.last.len() == KEPT {
            self.last.pop_front();
        }
        self.last.push_back(time);
    }

    /// For each of these shares, the milliseconds that so many of the last times are within; 0 if there was none.
    pub(super) fn quantiles(&self, shares: &[f64]) -> Vec<f64> {
        let mut sorted: Vec<f64> = self.last.iter().map(|time| time.as_secs_f64() * 1000.0).collect();
        sorted.sort_by(f64::total_cmp);
        let within = |share: &f64| {
            let mut counted = (1u32..).zip(&sorted);
            let all = f64::from(u32::try_from(sorted.len()).expect("few are kept"));
            counted.find(|(count, _)| f64::from(*count) >= share * all)
        };
        shares
            .iter()
            .map(|share| within(share).map_or(0.0, |(_, time)| *time))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_those_of_the_last_times() {
        let mut times = Times::default();
        assert_eq!(times.quantiles(&[0.5]), [0.0]);
        for _ in 0..KEPT {
            times.add(Duration::from_hours(1));
        }
        for millis in (1..=1000).chain([2000; KEPT - 1000]) {
            times.add(Duration::from_millis(millis));
        }
        assert_eq!(times.quantiles(&[0.25, 0.5, 0.99]), [257.0, 514.0, 2000.0]);
        assert_eq!(times.count, 2 * 1028);
    }
}
