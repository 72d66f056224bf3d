//! Decides whether a broker's clock is wrong.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::span;

use crate::{Expected, Origin, Verdict};

/// The tolerated difference between two clocks, in milliseconds.
pub(crate) const SKEW_MS_MAX: i64 = 5 * 60 * 1000;
const ROUNDING_MS: i64 = 30_000;

/// The milliseconds by which each broker's clock is ahead of this host's, or the reason why it was not read.
pub(crate) type Skews = BTreeMap<NodeId, Result<i64, String>>;

/// Returns true if two skews are within the tolerance of each other.
pub(super) fn agree(one_ms: i64, other_ms: i64) -> bool {
    one_ms.abs_diff(other_ms) <= SKEW_MS_MAX.unsigned_abs()
}

/// Judges the clocks of `brokers`, in every direction. One is right if it agrees with this host's, or with most.
pub(crate) fn verdict(expected: Expected<'_>, brokers: &[NodeId], skews: &Skews) -> Verdict {
    let mut verdict = Verdict::default();
    for (id, skew) in skews.iter().filter(|(id, _)| brokers.contains(id)) {
        let findings = Vec::from_iter(finding(*id, skew, skews));
        verdict.add(expected.verdict(Origin::Check(format!("clock of broker {id}")), findings));
    }
    verdict
}

fn finding(id: NodeId, skew: &Result<i64, String>, all: &Skews) -> Option<Finding> {
    let skew_ms = match skew {
        Ok(skew_ms) => *skew_ms,
        Err(problem) => return Some(Code::ClockNotChecked.at(format!("broker {id}"), problem)),
    };
    let clocks = all.values().flatten().copied().chain([0]);
    let agreeing = clocks.clone().filter(|&other| agree(skew_ms, other)).count();
    if agree(skew_ms, 0) || 2 * agreeing > clocks.count() {
        return None;
    }
    let direction = if skew_ms > 0 { "ahead of" } else { "behind" };
    // The skew is a lower bound, so a wrong time zone would otherwise appear as an hour less.
    let rounded_ms = skew_ms.saturating_abs().saturating_add(ROUNDING_MS);
    let problem = format!(
        "its host's clock is about {} {direction} this host's, and does not agree with those of most hosts",
        span(rounded_ms)
    );
    Some(Code::ClockDiffers.at_key("broker", &id.to_string(), problem))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the brokers with a finding, given their skews in hours.
    fn wrong(hours: &[i64]) -> Vec<i32> {
        let skews = Skews::from_iter(
            (1..)
                .map(NodeId)
                .zip(hours.iter().map(|hours| Ok(hours * 3_600_000))),
        );
        let wrong = skews
            .iter()
            .filter(|(id, skew)| finding(**id, skew, &skews).is_some());
        wrong.map(|(id, _)| id.0).collect()
    }

    #[test]
    fn clock_must_agree_with_this_host_or_with_most() {
        assert_eq!(wrong(&[0, 9, 0]), [2]);
        assert_eq!(wrong(&[-9, -9, 0]), [1, 2]);
        assert_eq!(wrong(&[9]), [1]);
        assert_eq!(wrong(&[9, 9, 9, 18]), [4]);
        assert!(wrong(&[9, 9]).is_empty());
    }
}
