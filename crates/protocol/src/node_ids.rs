//! A compact list of node ids for replica sets. It is two words in size and stores short lists inline.

use std::fmt;
use std::ops::{Deref, DerefMut};

use serde::de::{SeqAccess, Visitor};

use crate::NodeId;

/// Maximum number of ids stored inline. Higher replication factors are rare.
const INLINE_MAX: usize = 3;

/// An ordered list of node ids, such as a replica list or an ISR. Dereferences to a slice.
#[derive(Clone)]
pub struct NodeIds(List);

#[derive(Clone)]
enum List {
    Inline {
        length: u8,
        ids: [NodeId; INLINE_MAX],
    },
    // Boxing the vector keeps the enum at two words.
    #[expect(clippy::box_collection, reason = "an unboxed vector takes three words")]
    Heap(Box<Vec<NodeId>>),
}

impl Default for NodeIds {
    #[inline]
    fn default() -> NodeIds {
        NodeIds(List::Inline {
            length: 0,
            ids: [NodeId(0); INLINE_MAX],
        })
    }
}

impl Deref for NodeIds {
    type Target = [NodeId];

    #[inline]
    fn deref(&self) -> &[NodeId] {
        match &self.0 {
            List::Inline { length, ids } => &ids[..usize::from(*length)],
            List::Heap(ids) => ids,
        }
    }
}

impl DerefMut for NodeIds {
    fn deref_mut(&mut self) -> &mut [NodeId] {
        match &mut self.0 {
            List::Inline { length, ids } => &mut ids[..usize::from(*length)],
            List::Heap(ids) => ids,
        }
    }
}

impl NodeIds {
    /// Creates a list of `count` ids, each returned by `next`.
    #[inline(always)]
    pub fn from_fn(count: usize, mut next: impl FnMut() -> NodeId) -> NodeIds {
        let zero = NodeId(0);
        // One arm per length keeps the ids in registers.
        let (length, ids) = match count {
            0 => (0, [zero; INLINE_MAX]),
            1 => (1, [next(), zero, zero]),
            2 => (2, [next(), next(), zero]),
            3 => (3, [next(), next(), next()]),
            _ => return std::iter::repeat_with(next).take(count).collect(),
        };
        NodeIds(List::Inline { length, ids })
    }

    /// Retains only the ids that match the predicate.
    pub fn retain(&mut self, predicate: impl Fn(&NodeId) -> bool) {
        *self = self.iter().copied().filter(predicate).collect();
    }
}

impl FromIterator<NodeId> for NodeIds {
    fn from_iter<I: IntoIterator<Item = NodeId>>(ids: I) -> NodeIds {
        let mut ids = ids.into_iter();
        let (mut length, mut inline) = (0, [NodeId(0); INLINE_MAX]);
        while let Some(id) = ids.next() {
            let Some(slot) = inline.get_mut(usize::from(length)) else {
                let long = inline.into_iter().chain([id]).chain(ids).collect();
                return NodeIds(List::Heap(Box::new(long)));
            };
            *slot = id;
            length += 1;
        }
        NodeIds(List::Inline { length, ids: inline })
    }
}

impl From<Vec<NodeId>> for NodeIds {
    fn from(ids: Vec<NodeId>) -> NodeIds {
        ids.into_iter().collect()
    }
}

impl<const N: usize> From<[NodeId; N]> for NodeIds {
    fn from(ids: [NodeId; N]) -> NodeIds {
        ids.into_iter().collect()
    }
}

impl<'a> IntoIterator for &'a NodeIds {
    type Item = &'a NodeId;
    type IntoIter = std::slice::Iter<'a, NodeId>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl PartialEq for NodeIds {
    fn eq(&self, other: &NodeIds) -> bool {
        **self == **other
    }
}

impl Eq for NodeIds {}

impl serde::Serialize for NodeIds {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(&**self)
    }
}

impl<'de> serde::Deserialize<'de> for NodeIds {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<NodeIds, D::Error> {
        deserializer.deserialize_seq(NodeIdsVisitor)
    }
}

/// Deserializes a sequence without allocating a vector first.
struct NodeIdsVisitor;

impl<'de> Visitor<'de> for NodeIdsVisitor {
    type Value = NodeIds;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a sequence")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut ids: A) -> Result<NodeIds, A::Error> {
        std::iter::from_fn(|| ids.next_element().transpose()).collect()
    }
}

impl fmt::Debug for NodeIds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn list_preserves_ids(ids in prop::collection::vec(any::<i32>().prop_map(NodeId), 0..9)) {
            let list = NodeIds::from(ids.clone());
            prop_assert_eq!(&*list, ids.as_slice());
            let mut remaining = ids.iter().copied();
            prop_assert_eq!(&NodeIds::from_fn(ids.len(), || remaining.next().unwrap()), &list);
            prop_assert_eq!(list.clone(), list);
        }
    }

    #[test]
    fn size_is_two_words() {
        assert_eq!(size_of::<NodeIds>(), 2 * size_of::<u64>());
    }
}
