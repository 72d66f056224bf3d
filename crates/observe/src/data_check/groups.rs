//! Compares the committed offsets of consumer groups with the recorded ones.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_log_dir::GroupOffsets;
use kraft_bridge_migration::parity::DataCheck;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_protocol::{Offset, Timestamp};

use super::baseline::Baseline;
use super::compare::{Observation, Rule};
use super::live::{LiveCluster, get};

/// The age of a recording from which most of its groups can have expired, in milliseconds.
const EXPIRY_MS: i64 = 24 * 60 * 60 * 1000;

/// Returns the differences of each group, and counts the groups in `check`.
///
/// While the brokers run, groups expire, and clients delete or reset them. A difference then counts as a loss
/// only if the coordinator has written nothing since the recording, or if most groups differ within a day.
pub(super) fn check_all<'a>(
    baseline: &'a Baseline,
    live: &LiveCluster,
    deleted_topics: &BTreeSet<&str>,
    now: Timestamp,
    check: &mut DataCheck,
) -> BTreeMap<&'a String, Vec<Observation>> {
    let (mut different, mut unreadable) = (BTreeMap::new(), Vec::new());
    for (name, group) in &baseline.groups {
        // If the coordinator is unknown, that is the reason why the group's offsets were not requested.
        let coordinator = get(&live.partitions, &group.coordinator);
        match get(&live.groups, name).map_err(|error| coordinator.err().unwrap_or(error)) {
            Err(error) => unreadable.push((
                name,
                vec![Observation::unreadable(
                    "committed offsets were not checked",
                    &error,
                )],
            )),
            Ok(offsets) => {
                let mut expected = group.offsets.clone();
                expected.retain(|topic, _| !deleted_topics.contains(topic.as_str()));
                check.groups += 1;
                check.group_offsets += expected.values().map(|it| it.len() as u64).sum::<u64>();
                different.insert(name, compare(&expected, offsets));
            }
        }
    }
    different.retain(|_, found| !found.is_empty());
    let is_majority = different.len() > (baseline.groups.len() / 2).max(1);
    let age_ms = baseline.online.as_ref().map(|it| now.0.saturating_sub(it.time.0));
    if baseline.allows_changes && (!is_majority || age_ms > Some(EXPIRY_MS)) {
        for (name, found) in &mut different {
            let key = &baseline.groups[*name].coordinator;
            if !get(&live.high_watermarks, key)
                .is_ok_and(|end| *end <= baseline.partitions[key].committed_end_offset)
            {
                check.changed += 1;
                for observation in found {
                    observation.rule = Rule::Changed;
                }
            }
        }
    }
    different.extend(unreadable);
    different
}

/// Reports the group's missing and lower offsets. A higher offset means that the group has made progress.
fn compare(expected: &GroupOffsets, live: &GroupOffsets) -> Vec<Observation> {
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
    let lower = observation(Rule::GroupOffsetsLower, &lower, "lower than recorded");
    missing.into_iter().chain(lower).collect()
}
