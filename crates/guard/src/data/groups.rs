//! Compares the committed offsets of consumer groups with the recorded ones.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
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
    for name in changed_by_clients(baseline, live, &different.keys().copied().collect(), now) {
        check.changed += 1;
        for observation in different.entry(name).or_default() {
            observation.rule = Rule::Changed;
        }
    }
    different.extend(unreadable);
    different
}

/// Returns the `different` groups that can have expired, or that clients can have deleted or reset. That requires
/// a record of that group, or any write by its coordinator if the records are unknown. It does not explain a difference in most groups.
fn changed_by_clients<'a>(
    baseline: &Baseline,
    live: &LiveCluster,
    different: &BTreeSet<&'a String>,
    now: Timestamp,
) -> Vec<&'a String> {
    let is_minority = different.len() <= (baseline.groups.len() / 2).max(1);
    let coordinator = |name: &String| &baseline.groups[name].coordinator;
    let recorded = baseline.groups.keys().counts_by(coordinator);
    let affected = different.iter().copied().counts_by(coordinator);
    let is_explained = |name: &&String| {
        let key = coordinator(name);
        let has_written = match live.group_writes.get(key) {
            Some(groups) => Ok(groups.contains(*name)),
            None => get(&live.high_watermarks, key)
                .map(|end| *end > baseline.partitions[key].committed_end_offset),
        };
        match &baseline.online {
            Some(online) => {
                has_written != Ok(false) && (is_minority || now.0.saturating_sub(online.time.0) > EXPIRY_MS)
            }
            // An older coordinator that fails to load serves no offsets, and accepts new commits.
            None if baseline.is_revert || !baseline.allows_changes => false,
            None => {
                let is_whole_coordinator = affected[key] == recorded[key].max(2);
                has_written == Ok(true)
                    && is_minority
                    && !is_whole_coordinator
                    && get(&live.groups, name).is_ok_and(is_empty)
            }
        }
    };
    different.iter().copied().filter(is_explained).collect()
}

fn is_empty(offsets: &GroupOffsets) -> bool {
    offsets
        .values()
        .flat_map(BTreeMap::values)
        .all(|it| *it < Offset(0))
}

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
    let lower = observation(Rule::GroupOffsetsLower, &lower, "lower than recorded");
    missing.into_iter().chain(lower).collect()
}
