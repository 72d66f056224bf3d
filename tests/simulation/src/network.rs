//! The simulated network between hosts.

use std::time::Duration;

use crate::random::Random;
use crate::scenario::NetworkQuality;

/// The network.
#[derive(Debug)]
pub struct Network {
    /// Baseline delay, loss and duplication.
    pub quality: NetworkQuality,
    hosts: usize,
    /// Whether each directed link is blocked.
    blocked: Vec<bool>,
    /// The current connection number of each directed link. Responses on older connections are dropped.
    connections: Vec<u32>,
}

/// The outcome of sending a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// The message arrives after this delay.
    Arrives(Duration),
    /// The message is lost. The requester notices the broken connection after this delay, or never.
    Lost(Option<Duration>),
}

impl Network {
    /// Creates a network for the given number of hosts.
    pub fn new(quality: NetworkQuality, hosts: usize) -> Network {
        Network {
            quality,
            hosts,
            blocked: vec![false; hosts * hosts],
            connections: vec![0; hosts * hosts],
        }
    }

    fn link_index(&self, from: usize, to: usize) -> usize {
        from * self.hosts + to
    }

    /// Randomly decides the outcome of sending a message.
    pub fn delivery(&self, random: &mut Random, from: usize, to: usize) -> Delivery {
        let is_lost = random.chance(self.quality.loss_rate) || self.blocked[self.link_index(from, to)];
        if is_lost {
            Delivery::Lost(self.detection_delay(random))
        } else {
            Delivery::Arrives(self.delay(random))
        }
    }

    /// Returns a random message delay.
    pub fn delay(&self, random: &mut Random) -> Duration {
        random.skewed_millis(self.quality.delay_millis_max) + Duration::from_micros(20)
    }

    /// Returns the delay until a broken connection is noticed, or `None` if it never is.
    pub fn detection_delay(&self, random: &mut Random) -> Option<Duration> {
        random
            .chance(600)
            .then(|| random.skewed_millis(self.quality.delay_millis_max * 4))
    }

    /// Randomly decides whether a request is duplicated.
    pub fn duplicates(&self, random: &mut Random) -> bool {
        random.chance(self.quality.duplicate_rate)
    }

    /// Returns the current connection number.
    pub fn connection(&self, from: usize, to: usize) -> u32 {
        self.connections[self.link_index(from, to)]
    }

    /// Replaces the current connection with a new one.
    pub fn reconnect(&mut self, from: usize, to: usize) {
        let link = self.link_index(from, to);
        self.connections[link] += 1;
    }

    /// Blocks or unblocks one direction of a link.
    pub fn block(&mut self, from: usize, to: usize, is_blocked: bool) {
        let link = self.link_index(from, to);
        self.blocked[link] = is_blocked;
    }

    /// Unblocks all links and removes loss and duplication.
    pub fn heal(&mut self) {
        self.blocked.fill(false);
        self.quality = NetworkQuality::GOOD;
    }
}
