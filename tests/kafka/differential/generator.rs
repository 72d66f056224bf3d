//! Random request generation. Each request is chosen once and then built with each side's own ids and epochs.
//!
//! Requests that Kafka's controller fails with `UNKNOWN_SERVER_ERROR` are not generated, because it also
//! resigns: an unknown config operation, a non-numeric client metrics interval, an ACL on resource type
//! "any", or an unknown leader recovery state. kraft-bridge rejects them and stays active.

use fastrand::Rng;
use kraft_bridge_metadata::image::{MetadataImage, Topic};
use kraft_bridge_protocol::rpc::AnyRequest;
use kraft_bridge_protocol::{NodeId, Uuid};

use super::side::{Release, Side};
use super::{administration, brokers, partitions};

/// Ids of the simulated brokers.
pub(crate) const BROKERS: std::ops::RangeInclusive<i32> = 1..=5;

/// Builds a request with one side's ids and epochs.
pub(crate) type RequestBuilder = Box<dyn Fn(&Side) -> AnyRequest>;

/// Request generator. It picks from metadata that is the same on both sides.
pub(crate) struct Generator<'a> {
    pub(crate) rng: &'a mut Rng,
    pub(crate) release: &'static Release,
    pub(crate) image: &'a MetadataImage,
}

impl Generator<'_> {
    /// Generates the next requests, to be sent in order.
    pub(crate) fn generate(&mut self) -> Vec<RequestBuilder> {
        match self.rng.u32(0..100) {
            0..18 => brokers::generate(self),
            18..60 => vec![partitions::generate(self)],
            _ => vec![administration::generate(self)],
        }
    }

    /// Returns true with a probability of `percent` percent.
    pub(crate) fn chance(&mut self, percent: u32) -> bool {
        self.rng.u32(0..100) < percent
    }

    pub(crate) fn pick<T: Clone>(&mut self, values: &[T]) -> T {
        values[self.rng.usize(0..values.len())].clone()
    }

    /// Picks a few broker ids, usually distinct and registered.
    pub(crate) fn some_brokers(&mut self) -> Vec<NodeId> {
        let mut ids: Vec<i32> = BROKERS.collect();
        self.rng.shuffle(&mut ids);
        ids.truncate(self.rng.usize(1..=3));
        if self.chance(4) {
            ids.push(self.pick(&[9, ids[0], -1]));
        }
        ids.into_iter().map(NodeId).collect()
    }

    /// Picks a topic name, usually of an existing topic.
    pub(crate) fn topic(&mut self) -> String {
        let names: Vec<&str> = self.image.topics.iter().map(|(name, _)| name).collect();
        if names.is_empty() || self.chance(10) {
            self.new_topic()
        } else {
            self.pick(&names).to_owned()
        }
    }

    /// Picks a name for a new topic, sometimes an invalid one.
    pub(crate) fn new_topic(&mut self) -> String {
        if self.chance(8) {
            let long = "x".repeat(250);
            return self
                .pick(&[
                    "",
                    ".",
                    "..",
                    "a b",
                    "ä",
                    "__cluster_metadata",
                    "t.1",
                    "t_1",
                    &long,
                ])
                .to_owned();
        }
        format!("topic-{}", self.rng.u32(0..12))
    }
}

/// Returns the topic's id on this side, or an unused id if the topic does not exist.
pub(crate) fn id(side: &Side, topic: &str) -> Uuid {
    side.image()
        .topics
        .get(topic)
        .map_or(Uuid::from_u128(77), |topic: &Topic| topic.id)
}
