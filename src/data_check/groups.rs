//! Compares one consumer group's committed offsets with those at shutdown.

use kraft_bridge_log_dir::GroupOffsets;
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::text::counted;

use super::compare::{Observation, Rule};

/// Reports the group's missing and lower offsets. A higher offset means that the group has made progress.
pub(super) fn compare(expected: &GroupOffsets, live: &GroupOffsets) -> Vec<Observation> {
    let (mut missing, mut lower) = (Vec::new(), Vec::new());
    for (topic, partitions) in expected {
        for (partition, before) in partitions {
            let now = live.get(topic).and_then(|partitions| partitions.get(partition));
            match now.filter(|now| **now >= Offset(0)) {
                None => missing.push(format!("{topic}-{partition} was {before}")),
                Some(now) if now < before => {
                    lower.push(format!("{topic}-{partition} was {before} and is {now}"))
                }
                Some(_) => {}
            }
        }
    }
    let observation = |rule: Rule, offsets: &[String], state: &str| {
        let count = counted(offsets.len(), "committed offset is", "committed offsets are");
        Some(rule.with(format!("{count} {state}; {}", offsets.first()?)))
    };
    let missing = observation(Rule::GroupOffsetsMissing, &missing, "missing");
    let lower = observation(Rule::GroupOffsetsLower, &lower, "lower than at shutdown");
    missing.into_iter().chain(lower).collect()
}
