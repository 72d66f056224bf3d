//! The seeded RNG that supplies all randomness in a run.

use std::time::Duration;

/// A pseudo-random number generator.
#[derive(Clone, Debug)]
pub struct Random(kraft_bridge_raft::random::Random);

impl Random {
    /// Creates a generator from a seed.
    pub fn new(seed: u64) -> Random {
        Random(kraft_bridge_raft::random::Random::new(seed))
    }

    /// Returns the next number.
    pub fn number(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a number in `min..=max`.
    pub fn between(&mut self, min: u64, max: u64) -> u64 {
        min + self.number() % (max - min + 1)
    }

    /// Returns an index below `length`, which must not be 0.
    pub fn index(&mut self, length: usize) -> usize {
        usize::try_from(self.number() % length as u64).expect("the index is below a usize")
    }

    /// Returns true with a probability of `permille` / 1000.
    pub fn chance(&mut self, permille: u64) -> bool {
        self.number() % 1000 < permille
    }

    /// Picks one of the choices.
    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.index(choices.len())]
    }

    /// Returns a duration between the given milliseconds, with microsecond resolution.
    pub fn millis(&mut self, min: u64, max: u64) -> Duration {
        Duration::from_micros(self.between(min * 1000, max * 1000))
    }

    /// Returns a long-tailed duration: the upper bound is halved a random 0 to 10 times.
    pub fn skewed_millis(&mut self, max: u64) -> Duration {
        let shrink = self.between(0, 10);
        Duration::from_micros(self.between(0, max * 1000) >> shrink)
    }
}
