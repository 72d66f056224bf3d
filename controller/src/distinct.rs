//! What a request names, each once: naming a thing twice is refused for that thing, with one answer.

use std::collections::BTreeMap;

use kraft_bridge_protocol::rpc::ErrorCode;

use crate::decision::Refusal;

/// Kafka's error message for a topic that a request contains twice.
pub(crate) const DUPLICATE_TOPIC: &str = "Duplicate topic name.";
/// Kafka's error message for a config resource that a request contains twice.
pub(crate) const DUPLICATE_RESOURCE: &str = "Duplicate resource.";

/// A thing that is named, and whether it is so once.
pub(crate) type Named<'a, T> = (&'a T, Result<(), Refusal>);

/// Each thing where it is named first, refused if it is named again. Takes no more than `n log n`, whatever is sent.
pub(crate) fn distinct<'a, T, K: Ord>(
    things: &'a [T],
    key: impl Fn(&'a T) -> K,
    message: impl Fn(&T) -> &'static str,
) -> Vec<Named<'a, T>> {
    let mut places: BTreeMap<K, usize> = BTreeMap::new();
    let mut distinct: Vec<Named<'a, T>> = Vec::with_capacity(things.len());
    for thing in things {
        let next = distinct.len();
        let place = *places.entry(key(thing)).or_insert(next);
        if place == next {
            distinct.push((thing, Ok(())));
        } else {
            distinct[place].1 = Err(Refusal::new(ErrorCode::InvalidRequest, message(thing)));
        }
    }
    distinct
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_comes_once_and_those_named_twice_are_refused() {
        let named = distinct(&["a", "b", "a", "c", "a"], |name| *name, |_| DUPLICATE_TOPIC);
        let named: Vec<_> = named.iter().map(|(name, once)| (**name, once.is_ok())).collect();
        assert_eq!(named, [("a", false), ("b", true), ("c", true)]);
    }

    #[test]
    fn a_long_request_is_gone_through_in_no_time() {
        let names: Vec<u32> = (0..500_000).chain(0..500_000).collect();
        let named = distinct(&names, |name| *name, |_| DUPLICATE_TOPIC);
        assert_eq!(named.len(), 500_000);
        assert!(named.iter().all(|(_, once)| once.is_err()));
    }
}
