//! The partitions of a topic, by id.

use std::ops::Index;

use kraft_bridge_protocol::PartitionId;

use super::Partition;

/// A map from partition id to partition, ordered by id.
///
/// It is a sorted vector, because there can be a million partitions and ids rarely have gaps: a lookup almost
/// always hits the index equal to the id, and an insert almost always appends.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Partitions(Vec<(PartitionId, Partition)>);

impl Partitions {
    /// Returns the partition ids in ascending order.
    pub fn keys(&self) -> impl ExactSizeIterator<Item = &PartitionId> + Clone {
        self.iter().map(|(id, _)| id)
    }

    /// Returns the number of partitions.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns true if there are no partitions.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the partition with this id.
    pub fn get(&self, id: &PartitionId) -> Option<&Partition> {
        self.search(*id).ok().map(|index| &self.0[index].1)
    }

    /// Returns the partitions with their ids.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&PartitionId, &Partition)> + Clone {
        self.0.iter().map(|(id, partition)| (id, partition))
    }

    /// Returns the partitions without their ids.
    pub fn values(&self) -> impl ExactSizeIterator<Item = &Partition> + Clone {
        self.0.iter().map(|(_, partition)| partition)
    }

    pub(super) fn get_mut(&mut self, id: PartitionId) -> Option<&mut Partition> {
        self.search(id).ok().map(|index| &mut self.0[index].1)
    }

    pub(super) fn values_mut(&mut self) -> impl Iterator<Item = &mut Partition> {
        self.0.iter_mut().map(|(_, partition)| partition)
    }

    /// Reserves capacity for exactly `count` more partitions.
    pub(super) fn reserve(&mut self, count: usize) {
        self.0.reserve_exact(count);
    }

    /// Inserts a partition, replacing any with the same id.
    pub(super) fn insert(&mut self, id: PartitionId, partition: Partition) {
        match self.search(id) {
            Ok(index) => self.0[index].1 = partition,
            Err(index) => self.0.insert(index, (id, partition)),
        }
    }

    /// Returns the partition's index, or the insertion point if it is absent.
    fn search(&self, id: PartitionId) -> Result<usize, usize> {
        let guess = usize::try_from(id.0).unwrap_or(usize::MAX);
        match self.0.get(guess) {
            Some((found, _)) if *found == id => Ok(guess),
            None if self.0.last().is_none_or(|(last, _)| *last < id) => Err(self.0.len()),
            _ => self.0.binary_search_by_key(&id, |(id, _)| *id),
        }
    }
}

impl Index<&PartitionId> for Partitions {
    type Output = Partition;

    fn index(&self, id: &PartitionId) -> &Partition {
        self.get(id).expect("the partition exists")
    }
}

impl<'a> IntoIterator for &'a Partitions {
    type Item = (&'a PartitionId, &'a Partition);
    type IntoIter = std::iter::Map<
        std::slice::Iter<'a, (PartitionId, Partition)>,
        fn(&'a (PartitionId, Partition)) -> Self::Item,
    >;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter().map(|(id, partition)| (id, partition))
    }
}
