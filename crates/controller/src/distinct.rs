//! Deduplicates the entries of a request. A duplicated entry gets a single error result.

use std::collections::BTreeMap;

use crate::decision::{ApiError, invalid_request};

/// Kafka's error message for a topic that a request contains twice.
pub(crate) const DUPLICATE_TOPIC: &str = "Duplicate topic name.";
/// Kafka's error message for a config resource that a request contains twice.
pub(crate) const DUPLICATE_RESOURCE: &str = "Duplicate resource.";

/// A request entry, with an error if it is duplicated.
pub(crate) type Deduplicated<'a, T> = (&'a T, Result<(), ApiError>);

/// Returns the first occurrence of each entry, with an error if it is repeated. Runs in O(n log n).
pub(crate) fn distinct<'a, T, K: Ord, M: Into<String>>(
    entries: &'a [T],
    key: impl Fn(&'a T) -> K,
    message: impl Fn(&T) -> M,
) -> Vec<Deduplicated<'a, T>> {
    let mut indexes: BTreeMap<K, usize> = BTreeMap::new();
    let mut distinct: Vec<Deduplicated<'a, T>> = Vec::with_capacity(entries.len());
    for entry in entries {
        let next = distinct.len();
        let index = *indexes.entry(key(entry)).or_insert(next);
        if index == next {
            distinct.push((entry, Ok(())));
        } else {
            distinct[index].1 = Err(invalid_request(message(entry)));
        }
    }
    distinct
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicates_are_returned_once_with_an_error() {
        let entries = distinct(&["a", "b", "a", "c", "a"], |name| *name, |_| DUPLICATE_TOPIC);
        let entries: Vec<_> = entries
            .iter()
            .map(|(name, unique)| (**name, unique.is_ok()))
            .collect();
        assert_eq!(entries, [("a", false), ("b", true), ("c", true)]);
    }

    #[test]
    fn large_request_is_not_quadratic() {
        let names: Vec<u32> = (0..500_000).chain(0..500_000).collect();
        let entries = distinct(&names, |name| *name, |_| DUPLICATE_TOPIC);
        assert_eq!(entries.len(), 500_000);
        assert!(entries.iter().all(|(_, unique)| unique.is_err()));
    }
}
