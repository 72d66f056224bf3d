//! Estimates the total number of znodes during the first read, for progress reporting only.
//!
//! Nearly all znodes of a cluster belong to topics, so the estimate extrapolates from the topics read so far.

/// The parent of all topics.
const TOPICS: &str = "/brokers/topics";

/// Counts znodes as they are delivered in subtree order.
#[derive(Debug, Default)]
pub(crate) struct SizeEstimator {
    /// Number of znodes so far.
    znodes: u64,
    /// Number of znodes up to the first topic.
    before: u64,
    /// Number of topics so far, including the current one.
    topics_started: u64,
}

impl SizeEstimator {
    /// Counts a znode. Returns a new estimate at the start of each topic if the topic count is known.
    pub(crate) fn observe(&mut self, path: &str, topics: Option<u64>) -> Option<u64> {
        self.znodes += 1;
        let name = path.strip_prefix(TOPICS)?.strip_prefix('/')?;
        if name.contains('/') {
            return None;
        }
        if self.topics_started == 0 {
            self.before = self.znodes;
        }
        self.topics_started += 1;
        let topics_done = self.topics_started - 1;
        let below = self.znodes - self.before;
        let expected = self.before + below.checked_mul(topics?)?.checked_div(topics_done)?;
        Some(expected.max(self.znodes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn estimate_extrapolates_from_topics_read() {
        let mut estimate = SizeEstimator::default();
        let mut estimates = Vec::new();
        for path in [
            "/",
            "/brokers",
            "/brokers/topics",
            "/brokers/topics/a",
            "/brokers/topics/a/partitions",
            "/brokers/topics/a/partitions/0",
            "/brokers/topics/b",
            "/brokers/topics/b/partitions",
            "/brokers/topics/c",
        ] {
            estimates.extend(estimate.observe(path, Some(10)));
        }
        // Four znodes up to the first topic; then three znodes for one topic, and five for two.
        assert_eq!(estimates, [4 + 30, 4 + 25]);
    }

    #[test]
    fn no_estimate_without_topic_count() {
        let mut estimate = SizeEstimator::default();
        assert_eq!(estimate.observe("/brokers/topics/a", None), None);
        assert_eq!(estimate.observe("/brokers/topics/b", None), None);
    }
}
