//! Determines how many of a sequence of pipelined multis were applied.
//!
//! Each multi writes `/migration` and expects the version that the previous one leaves, so they are applied
//! in order or not at all. A multi that was applied, or failed on one of its own writes, proves that all
//! earlier ones were applied.

use super::ensemble::WriteFailure;

/// The result of one multi.
#[derive(Debug)]
pub(super) enum MultiResult {
    /// Applied.
    Applied,
    /// Not applied: another client wrote `/controller_epoch`.
    Fenced,
    /// Not applied: `/migration` is not at the version that the earlier multis would leave.
    MigrationVersionMismatch,
    /// Not applied because one of its writes failed. All earlier multis were applied.
    Failed(WriteFailure),
    /// Not applied: the request was rejected before execution.
    Rejected(WriteFailure),
    /// No response: it may have been applied, or may still be.
    Lost(String),
}

/// Bounds on the number of applied multis at the start of a sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AppliedBounds {
    at_least: usize,
    at_most: usize,
    is_uncertain: bool,
}

impl AppliedBounds {
    pub(super) fn new(results: &[MultiResult]) -> AppliedBounds {
        let last_applied = results
            .iter()
            .rposition(|result| matches!(result, MultiResult::Applied));
        let failed = results
            .iter()
            .position(|result| matches!(result, MultiResult::Failed(_)));
        let is_unapplied =
            |result: &MultiResult| !matches!(result, MultiResult::Applied | MultiResult::Lost(_));
        let at_least = last_applied.map_or(0, |last| last + 1).max(failed.unwrap_or(0));
        let at_most = results.iter().position(is_unapplied).unwrap_or(results.len());
        let is_lost = results
            .iter()
            .any(|result| matches!(result, MultiResult::Lost(_)));
        let is_foreign = at_least > at_most
            || matches!(results.get(at_least), Some(MultiResult::MigrationVersionMismatch));
        AppliedBounds {
            at_least,
            at_most,
            is_uncertain: is_lost || is_foreign,
        }
    }

    /// Returns the number of applied multis, or `None` if `/migration` must be read first.
    pub(super) fn settled(self) -> Option<usize> {
        (!self.is_uncertain).then_some(self.at_least)
    }

    /// Returns the number of applied multis, given that the version of `/migration` grew by `writes`.
    ///
    /// Returns `None` if another client wrote it in the meantime.
    pub(super) fn read_back(self, writes: i32) -> Option<usize> {
        if self.at_least == self.at_most {
            return Some(self.at_least);
        }
        let applied = usize::try_from(writes).ok()?;
        (self.at_least..=self.at_most)
            .contains(&applied)
            .then_some(applied)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::zk::{FailureCause, ZnodeConflict};

    /// One letter per result: applied, lost, overtaken, failed, rejected.
    fn tally(letters: &str) -> AppliedBounds {
        let failure = || WriteFailure {
            index: 2,
            cause: FailureCause::Conflict(ZnodeConflict::NoNode),
        };
        let results: Vec<MultiResult> = letters
            .chars()
            .map(|letter| match letter {
                'a' => MultiResult::Applied,
                'l' => MultiResult::Lost("cut".to_owned()),
                'o' => MultiResult::MigrationVersionMismatch,
                'f' => MultiResult::Failed(failure()),
                'r' => MultiResult::Rejected(failure()),
                other => panic!("{other}"),
            })
            .collect();
        AppliedBounds::new(&results)
    }

    #[test]
    fn failed_write_blocks_later_multis_and_is_settled() {
        assert_eq!(tally("f").settled(), Some(0));
        assert_eq!(tally("foo").settled(), Some(0));
        assert_eq!(tally("rooo").settled(), Some(0));
    }

    #[test]
    fn version_counts_applied_multis_after_lost_responses() {
        assert_eq!(tally("lll").settled(), None);
        for applied in 0..=3 {
            assert_eq!(tally("lll").read_back(applied), usize::try_from(applied).ok());
        }
        assert_eq!(tally("lll").read_back(4), None, "another client wrote");
        assert_eq!(tally("llo").read_back(2), Some(2));
        assert_eq!(tally("llo").read_back(3), None, "the third was not applied");
        assert_eq!(
            tally("lrl").read_back(0),
            Some(0),
            "a rejected multi proves nothing about earlier ones"
        );
    }

    #[test]
    fn response_proves_earlier_lost_multis_were_applied() {
        assert_eq!(tally("lla").read_back(3), Some(3));
        assert_eq!(tally("lal").read_back(2), Some(2));
        assert_eq!(tally("llfo").read_back(2), Some(2));
        assert_eq!(
            tally("llfo").settled(),
            None,
            "the lost multis may still be in flight"
        );
    }

    #[test]
    fn overtaken_first_multi_requires_read_back() {
        assert_eq!(tally("oo").settled(), None);
        assert_eq!(tally("oo").read_back(7), Some(0));
    }

    #[test]
    fn applied_multi_after_unapplied_one_is_inconclusive() {
        assert_eq!(tally("oa").settled(), None);
        assert_eq!(tally("oa").read_back(2), None);
        assert_eq!(tally("loal").read_back(3), None);
    }
}
