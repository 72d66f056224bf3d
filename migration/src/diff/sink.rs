//! The receiver of a diff, and a merge join over sorted entities.

use itertools::{EitherOrBoth, Itertools};

use super::kind::Kind;
use super::{DiffItem, Rule};

/// Receiver of the differences that a diff finds.
pub trait DiffSink {
    /// Handles one difference.
    fn item(&mut self, item: DiffItem);

    /// Handles a difference that can occur for every partition. `make` builds it only if it is needed.
    fn lazy_item(&mut self, _: Kind, rule: Option<Rule>, make: &dyn Fn() -> DiffItem) {
        self.item(make().with_rule(rule));
    }

    /// Adds to the number of entities of `kind` that were examined in ZooKeeper and in KRaft.
    fn count(&mut self, kind: Kind, zookeeper: u64, kraft: u64);

    /// Counts one entity of `kind` on each side that has it.
    fn count_present(&mut self, kind: Kind, zookeeper: bool, kraft: bool) {
        self.count(kind, zookeeper.into(), kraft.into());
    }
}

/// Full outer join of two iterators that are sorted by key.
pub(super) fn outer_join<K: Ord, A, B>(
    left: impl Iterator<Item = (K, A)>,
    right: impl Iterator<Item = (K, B)>,
) -> impl Iterator<Item = (K, Option<A>, Option<B>)> {
    left.merge_join_by(right, |(a, _), (b, _)| a.cmp(b))
        .map(|both| match both {
            EitherOrBoth::Left((key, left)) => (key, Some(left), None),
            EitherOrBoth::Right((key, right)) => (key, None, Some(right)),
            EitherOrBoth::Both((key, left), (_, right)) => (key, Some(left), Some(right)),
        })
}

/// Converts a length for [`DiffSink::count`].
pub(super) fn count(entities: usize) -> u64 {
    u64::try_from(entities).unwrap_or(u64::MAX)
}
