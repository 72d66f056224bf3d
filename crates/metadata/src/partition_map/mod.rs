//! The partitions of a topic, in ZooKeeper mode and in KRaft mode.
//!
//! A partition takes 72 to 130 bytes as a struct, and about 20 as variable-length integers. A migration holds
//! millions of partitions that it reads a few times and never changes, so it packs each topic once it is
//! complete. The controller, which changes partitions all the time, never packs them.

mod pack;

use std::borrow::Cow;
use std::fmt;
use std::ops::Index;
use std::sync::OnceLock;

use itertools::Either;
use kraft_bridge_protocol::PartitionId;
pub use pack::Pack;

/// A map from partition id to partition, ordered by id.
///
/// Every method works whether or not the map is [packed](PartitionMap::pack), but a method that returns a
/// reference unpacks it permanently. Code that visits the whole cluster should use [`PartitionMap::scan`].
#[derive(Clone)]
pub struct PartitionMap<P>(Storage<P>);

/// Sorted by id. Ids rarely have gaps, so a lookup almost always hits the index equal to the id, and an insert
/// almost always appends.
type Rows<P> = Vec<(PartitionId, P)>;

#[derive(Clone)]
enum Storage<P> {
    Rows(Rows<P>),
    Packed {
        /// The encoded [`Rows`]: their number, then each row.
        bytes: Box<[u8]>,
        /// Boxed, because it is almost never set.
        unpacked: OnceLock<Box<Rows<P>>>,
    },
}

impl<P: Pack> PartitionMap<P> {
    /// Replaces the partitions with their encoded form, to save memory.
    pub fn pack(&mut self) {
        if let Storage::Rows(rows) = &self.0 {
            let mut bytes = Vec::with_capacity(rows.len() * 32);
            rows.len().pack(&mut bytes);
            for (id, partition) in rows {
                id.pack(&mut bytes);
                partition.pack(&mut bytes);
            }
            self.0 = Storage::Packed {
                // A copy has the exact size; shrinking in place may not release the rest.
                bytes: bytes.as_slice().into(),
                unpacked: OnceLock::new(),
            };
        }
    }

    /// Returns true if only the encoded form is in memory.
    pub fn is_packed(&self) -> bool {
        self.packed().is_some()
    }

    /// Returns the number of partitions, without unpacking the map.
    pub fn len(&self) -> usize {
        match self.packed() {
            Some(bytes) => decode_rows::<P>(bytes).len(),
            None => self.rows().len(),
        }
    }

    /// Returns true if there are no partitions.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns a copy of each partition with its id, without unpacking the map.
    pub fn scan(&self) -> impl ExactSizeIterator<Item = (PartitionId, P)> {
        match self.packed() {
            Some(bytes) => Either::Left(decode_rows(bytes)),
            None => Either::Right(self.rows().iter().cloned()),
        }
    }

    /// Returns the partitions with their ids as a slice, without unpacking the map.
    pub fn to_slice(&self) -> Cow<'_, [(PartitionId, P)]> {
        match self.packed() {
            Some(bytes) => decode_rows(bytes).collect(),
            None => Cow::Borrowed(self.rows()),
        }
    }

    /// Returns the partition with this id.
    pub fn get(&self, id: &PartitionId) -> Option<&P> {
        let rows = self.rows();
        search(rows, *id).ok().map(|index| &rows[index].1)
    }

    /// Returns the partitions with their ids.
    pub fn iter(&self) -> Iter<'_, P> {
        self.rows().iter().map(|(id, partition)| (id, partition))
    }

    /// Returns the partition ids.
    pub fn keys(&self) -> impl ExactSizeIterator<Item = &PartitionId> + Clone {
        self.rows().iter().map(|(id, _)| id)
    }

    /// Returns the partitions without their ids.
    pub fn values(&self) -> impl ExactSizeIterator<Item = &P> + Clone {
        self.rows().iter().map(|(_, partition)| partition)
    }

    /// Returns the partition with this id, for modification.
    pub fn get_mut(&mut self, id: &PartitionId) -> Option<&mut P> {
        let rows = self.rows_mut();
        search(rows, *id).ok().map(|index| &mut rows[index].1)
    }

    /// Returns the partitions for modification.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut P> {
        self.rows_mut().iter_mut().map(|(_, partition)| partition)
    }

    /// Returns the partition with this id, after inserting the default value if there is none.
    pub fn get_or_default(&mut self, id: PartitionId) -> &mut P
    where
        P: Default,
    {
        let rows = self.rows_mut();
        let index = search(rows, id).unwrap_or_else(|index| {
            rows.insert(index, (id, P::default()));
            index
        });
        &mut rows[index].1
    }

    /// Inserts a partition, replacing any with the same id.
    pub fn insert(&mut self, id: PartitionId, partition: P) {
        let rows = self.rows_mut();
        match search(rows, id) {
            Ok(index) => rows[index].1 = partition,
            Err(index) => rows.insert(index, (id, partition)),
        }
    }

    /// Removes the partitions for which `keep` returns false.
    pub fn retain(&mut self, mut keep: impl FnMut(PartitionId, &mut P) -> bool) {
        self.rows_mut().retain_mut(|(id, partition)| keep(*id, partition));
    }

    /// Reserves capacity for exactly `count` more partitions.
    pub fn reserve(&mut self, count: usize) {
        self.rows_mut().reserve_exact(count);
    }

    fn packed(&self) -> Option<&[u8]> {
        match &self.0 {
            Storage::Packed { bytes, unpacked } if unpacked.get().is_none() => Some(bytes),
            _ => None,
        }
    }

    fn rows(&self) -> &Rows<P> {
        match &self.0 {
            Storage::Rows(rows) => rows,
            Storage::Packed { bytes, unpacked } => {
                unpacked.get_or_init(|| Box::new(decode_rows(bytes).collect()))
            }
        }
    }

    fn rows_mut(&mut self) -> &mut Rows<P> {
        if let Storage::Packed { bytes, .. } = &self.0 {
            self.0 = Storage::Rows(decode_rows(bytes).collect());
        }
        match &mut self.0 {
            Storage::Rows(rows) => rows,
            Storage::Packed { .. } => unreachable!("the map was just unpacked"),
        }
    }
}

fn decode_rows<P: Pack>(mut bytes: &[u8]) -> impl ExactSizeIterator<Item = (PartitionId, P)> {
    let count = usize::unpack(&mut bytes);
    (0..count).map(move |_| (PartitionId::unpack(&mut bytes), P::unpack(&mut bytes)))
}

/// Returns the partition's index, or the insertion point if it is absent.
fn search<P>(rows: &[(PartitionId, P)], id: PartitionId) -> Result<usize, usize> {
    let guess = usize::try_from(id.0).unwrap_or(usize::MAX);
    match rows.get(guess) {
        Some((found, _)) if *found == id => Ok(guess),
        None if rows.last().is_none_or(|(last, _)| *last < id) => Err(rows.len()),
        _ => rows.binary_search_by_key(&id, |(id, _)| *id),
    }
}

/// The iterator of [`PartitionMap::iter`].
pub type Iter<'a, P> = std::iter::Map<
    std::slice::Iter<'a, (PartitionId, P)>,
    fn(&'a (PartitionId, P)) -> (&'a PartitionId, &'a P),
>;

impl<P> Default for PartitionMap<P> {
    fn default() -> Self {
        PartitionMap(Storage::Rows(Vec::new()))
    }
}

impl<P: Pack + PartialEq> PartialEq for PartitionMap<P> {
    fn eq(&self, other: &Self) -> bool {
        self.to_slice() == other.to_slice()
    }
}

impl<P: Pack + Eq> Eq for PartitionMap<P> {}

impl<P: Pack + fmt::Debug> fmt::Debug for PartitionMap<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.scan()).finish()
    }
}

impl<P: Pack> Index<&PartitionId> for PartitionMap<P> {
    type Output = P;

    fn index(&self, id: &PartitionId) -> &P {
        self.get(id).expect("the partition exists")
    }
}

impl<P: Pack> FromIterator<(PartitionId, P)> for PartitionMap<P> {
    fn from_iter<I: IntoIterator<Item = (PartitionId, P)>>(rows: I) -> Self {
        let mut map = PartitionMap::default();
        rows.into_iter()
            .for_each(|(id, partition)| map.insert(id, partition));
        map
    }
}

impl<'a, P: Pack> IntoIterator for &'a PartitionMap<P> {
    type Item = (&'a PartitionId, &'a P);
    type IntoIter = Iter<'a, P>;

    fn into_iter(self) -> Iter<'a, P> {
        self.iter()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use kraft_bridge_protocol::{NodeId, NodeIds};
    use proptest::prelude::*;

    use super::*;

    #[derive(Clone, Debug)]
    enum Step {
        Insert(i32, Vec<i32>),
        Remove(i32),
        Get(i32),
        Pack,
    }

    fn any_step() -> impl Strategy<Value = Step> {
        let replicas = prop::collection::vec(any::<i32>(), 0..6);
        prop_oneof![
            (-2..12, replicas).prop_map(|(id, replicas)| Step::Insert(id, replicas)),
            (-2..12).prop_map(Step::Remove),
            (-2..12).prop_map(Step::Get),
            Just(Step::Pack),
        ]
    }

    proptest! {
        #[test]
        fn map_behaves_like_a_btree_map_whenever_it_is_packed(steps in prop::collection::vec(any_step(), 0..40)) {
            let (mut map, mut model) = (PartitionMap::<NodeIds>::default(), BTreeMap::new());
            for step in steps {
                match step {
                    Step::Insert(id, replicas) => {
                        let replicas: NodeIds = replicas.into_iter().map(NodeId).collect();
                        map.insert(PartitionId(id), replicas.clone());
                        model.insert(PartitionId(id), replicas);
                    }
                    Step::Remove(id) => {
                        map.retain(|other, _| other.0 != id);
                        model.remove(&PartitionId(id));
                    }
                    Step::Get(id) => prop_assert_eq!(map.get(&PartitionId(id)), model.get(&PartitionId(id))),
                    Step::Pack => map.pack(),
                }
                let was_packed = map.is_packed();
                prop_assert!(map.scan().eq(model.clone()));
                prop_assert_eq!(map.len(), model.len());
                prop_assert_eq!(&map, &model.clone().into_iter().collect());
                prop_assert_eq!(map.is_packed(), was_packed);
            }
        }
    }
}
