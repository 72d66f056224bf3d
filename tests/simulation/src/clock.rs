//! A node's monotonic and wall clocks, which can both deviate from simulation time.

use std::time::Duration;

use kraft_bridge_protocol::{Now, Timestamp};

/// Wall-clock time at the start of a simulation, in milliseconds since the Unix epoch.
const START_MILLIS: i64 = 1_700_000_000_000;

/// The clocks of one node.
#[derive(Clone, Debug)]
pub struct Clock {
    /// The monotonic clock's reading at `since`.
    reading: Duration,
    /// The simulation time of the last adjustment.
    since: Duration,
    /// Clock rate in permille of simulation time.
    permille: u64,
    /// Offset of the wall clock, in milliseconds.
    wall_offset: i64,
}

impl Default for Clock {
    /// Returns an accurate clock.
    fn default() -> Clock {
        Clock {
            reading: Duration::ZERO,
            since: Duration::ZERO,
            permille: 1000,
            wall_offset: 0,
        }
    }
}

impl Clock {
    /// Reads both clocks at the given simulation time.
    pub fn now(&self, sim_time: Duration) -> Now {
        let millis = i64::try_from(sim_time.as_millis()).expect("simulations are short");
        Now {
            elapsed: self.elapsed(sim_time),
            wall: Timestamp(START_MILLIS + millis + self.wall_offset),
        }
    }

    fn elapsed(&self, sim_time: Duration) -> Duration {
        let passed = nanos(sim_time.saturating_sub(self.since));
        self.reading + Duration::from_nanos(passed * self.permille / 1000)
    }

    /// Returns the simulation time at which the monotonic clock reaches the given reading.
    pub fn to_sim_time(&self, reading: Duration) -> Duration {
        let left = nanos(reading.saturating_sub(self.reading));
        self.since + Duration::from_nanos((left * 1000).div_ceil(self.permille))
    }

    /// Moves the monotonic clock forward, as after a suspend.
    pub fn jump(&mut self, sim_time: Duration, by: Duration) {
        self.reading = self.elapsed(sim_time) + by;
        self.since = sim_time;
    }

    /// Changes the rate of the monotonic clock.
    pub fn set_rate(&mut self, sim_time: Duration, permille: u64) {
        self.jump(sim_time, Duration::ZERO);
        self.permille = permille;
    }

    /// Sets the offset of the wall clock.
    pub fn set_wall_offset(&mut self, offset_millis: i64) {
        self.wall_offset = offset_millis;
    }
}

fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).expect("simulations are short")
}
