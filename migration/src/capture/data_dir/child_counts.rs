//! The number of children of each znode of a snapshot, in one byte for almost all of them.

use std::collections::BTreeMap;

/// Child counts by position in the snapshot.
#[derive(Debug, Default)]
pub(crate) struct ChildCounts {
    /// Saturates at 255.
    counts: Vec<u8>,
    /// The children beyond 255.
    excess: BTreeMap<usize, i32>,
}

impl ChildCounts {
    /// Returns the number of znodes.
    pub(crate) fn znodes(&self) -> usize {
        self.counts.len()
    }

    /// Adds a znode without children, and returns its position.
    pub(crate) fn push(&mut self) -> usize {
        self.counts.push(0);
        self.counts.len() - 1
    }

    /// Counts a child of the znode at `parent`, which [`ChildCounts::push`] returned.
    pub(crate) fn add_child(&mut self, parent: usize) {
        match self.counts[parent].checked_add(1) {
            Some(count) => self.counts[parent] = count,
            None => {
                let excess = self.excess.entry(parent).or_default();
                *excess = excess.saturating_add(1);
            }
        }
    }

    /// Returns the number of children of the znode at `position`; `None` if there is no such znode.
    pub(crate) fn get(&self, position: usize) -> Option<i32> {
        let count = *self.counts.get(position)?;
        let excess = (count == u8::MAX).then(|| self.excess.get(&position)).flatten();
        Some(excess.map_or(0, |excess| *excess).saturating_add(count.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_exact_beyond_one_byte() {
        let mut counts = ChildCounts::default();
        for children in [0, 254, 255, 256, 1_000] {
            let parent = counts.push();
            (0..children).for_each(|_| counts.add_child(parent));
            assert_eq!(counts.get(parent), Some(children));
        }
        assert_eq!(counts.get(counts.znodes()), None);
    }
}
