//! Usage of the bounds on the path to a state, and the set of visited states.

use std::collections::hash_map::Entry;

use crate::digest::Table;

/// The number of occurrences of each bounded event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BoundsUsage {
    /// Elections or pre-votes started.
    pub elections: u8,
    /// Leader discovery requests delivered.
    pub lookups: u8,
    /// Records appended.
    pub records: u8,
    /// Crashes.
    pub crashes: u8,
    /// Abandoned requests and broken connections.
    pub losses: u8,
    /// Duplicated requests and repeated leader announcements.
    pub duplicates: u8,
    /// Resignations.
    pub resignations: u8,
}

impl BoundsUsage {
    /// Returns true if no count exceeds the corresponding count in `other`.
    fn is_within(&self, other: &BoundsUsage) -> bool {
        self.elections <= other.elections
            && self.lookups <= other.lookups
            && self.records <= other.records
            && self.crashes <= other.crashes
            && self.losses <= other.losses
            && self.duplicates <= other.duplicates
            && self.resignations <= other.resignations
    }
}

/// The visited states, each with the lowest usage that reached it.
///
/// Any behavior that is possible from a state is also possible if the state was reached with less usage.
#[derive(Debug, Default)]
pub struct VisitedStates {
    states: Table<u64, BoundsUsage>,
    /// Additional usages for states that were reached with incomparable ones.
    incomparable: Table<u64, Vec<BoundsUsage>>,
}

impl VisitedStates {
    /// Returns the number of states.
    pub fn count(&self) -> usize {
        self.states.len()
    }

    /// Records a state. Returns true if this usage allows behavior that no earlier visit did.
    pub fn add(&mut self, state: u64, usage: BoundsUsage) -> bool {
        let mut known = match self.states.entry(state) {
            Entry::Vacant(unseen) => {
                unseen.insert(usage);
                return true;
            }
            Entry::Occupied(known) => known,
        };
        if known.get().is_within(&usage) {
            return false;
        }
        if usage.is_within(known.get()) {
            known.insert(usage);
            return true;
        }
        let others = self.incomparable.entry(state).or_default();
        let is_new = !others.iter().any(|other| other.is_within(&usage));
        if is_new {
            others.retain(|other| !usage.is_within(other));
            others.push(usage);
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_is_revisited_only_with_lower_usage() {
        let usage = |losses, crashes| BoundsUsage {
            losses,
            crashes,
            ..BoundsUsage::default()
        };
        let mut seen = VisitedStates::default();
        let explored = [
            (1, 1),
            (1, 2),
            (2, 0),
            (2, 1),
            (0, 1),
            (0, 1),
            (3, 0),
            (0, 0),
            (2, 0),
        ];
        let explored = explored.map(|(losses, crashes)| seen.add(7, usage(losses, crashes)));

        assert_eq!(
            explored,
            [true, false, true, false, true, false, false, true, false]
        );
        assert_eq!(seen.count(), 1);
    }
}
