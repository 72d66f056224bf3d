//! Confirms differences on a live cluster, where a change reaches ZooKeeper and KRaft at different times.
//!
//! ```text
//!  found ─▶ candidate ─ unchanged for the whole window ─▶ confirmed
//!              │ ▲
//!              │ └─ values changed: the window restarts
//!              └─ disappeared: counted as settled
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::Settling;
use crate::diff::{DiffItem, Entity, Scope};
use crate::znode::is_valid_path;

/// Identifies a difference: the entity and, if a field differs, that field.
pub type DifferenceKey = (Entity, Option<&'static str>);

/// The differences that have been confirmed, and those that are still pending.
#[derive(Clone, Debug, Default)]
pub struct ConfirmedDifferences {
    /// Keys of the differences that persisted for the whole window.
    pub keys: BTreeSet<DifferenceKey>,
    /// Differences that are neither confirmed nor resolved.
    pub pending: Vec<DiffItem>,
    /// Number of re-read rounds and of differences that disappeared.
    pub settling: Settling,
    /// True if `/migration` has not reached the end of the log as it was when the pass began.
    pub is_writer_stuck: bool,
}

/// Tracks candidate differences over time. All times are on one monotonic clock.
#[derive(Clone, Debug)]
pub struct DifferenceTracker {
    /// Time for which a difference must persist to be confirmed.
    window: Duration,
    candidates: BTreeMap<DifferenceKey, Candidate>,
    settled: u64,
    /// The owners that have differed in every read since [`DifferenceTracker::narrow`]; `None` before that.
    open: Option<BTreeSet<Entity>>,
}

#[derive(Clone, Debug)]
struct Candidate {
    item: DiffItem,
    /// From the end of the first read with these values to the start of the last one. A slow read proves nothing
    /// about the time that it took.
    seen: Range<Duration>,
}

impl DifferenceTracker {
    /// Creates a tracker that confirms differences after `window`, or immediately if it is zero.
    pub fn new(window: Duration) -> DifferenceTracker {
        DifferenceTracker {
            window,
            candidates: BTreeMap::new(),
            settled: 0,
            open: None,
        }
    }

    /// Records the differences that a pass found within `scopes` during `read`. Other scopes are unaffected.
    pub fn record_pass(&mut self, read: Range<Duration>, scopes: &BTreeSet<Scope>, found: Vec<DiffItem>) {
        let mut found: BTreeMap<DifferenceKey, DiffItem> =
            found.into_iter().map(|item| (key_for(&item), item)).collect();
        let settled = &mut self.settled;
        let new = |item| Candidate {
            item,
            seen: read.end..read.end,
        };
        self.candidates.retain(|key, candidate| match found.remove(key) {
            Some(item) => {
                if item == candidate.item {
                    candidate.seen.end = read.start;
                } else {
                    *candidate = new(item);
                }
                true
            }
            None => {
                let in_scope = scopes.contains(&Scope::All) || scopes.contains(&Scope::for_entity(&key.0));
                *settled += u64::from(in_scope);
                !in_scope
            }
        });
        self.candidates
            .extend(found.into_iter().map(|(key, item)| (key, new(item))));
        self.open = self.open.as_ref().map(|open| open & &self.owners());
    }

    /// Leaves the entities that are equal now, or in a later read, to the next pass. On a busy cluster, some change is
    /// always in flight.
    pub fn narrow(&mut self) {
        if self.open.is_none() {
            self.open = Some(self.owners());
        }
    }

    /// Reverts [`DifferenceTracker::narrow`].
    pub fn widen(&mut self) {
        self.open = None;
    }

    fn owners(&self) -> BTreeSet<Entity> {
        self.candidates.keys().map(|(entity, _)| owner(entity)).collect()
    }

    /// Returns the confirmed and pending differences, and resets the settled count.
    pub fn confirm(&mut self, rounds: u32) -> ConfirmedDifferences {
        let settled = std::mem::take(&mut self.settled);
        let pending = self.pending().cloned().collect();
        self.widen();
        let confirmed = self.candidates.iter().filter(|(_, it)| self.is_confirmed(it));
        ConfirmedDifferences {
            keys: confirmed.map(|(key, _)| key.clone()).collect(),
            pending,
            settling: Settling { rounds, settled },
            is_writer_stuck: false,
        }
    }

    /// Returns whether any difference of this pass is not confirmed yet.
    pub fn has_pending(&self) -> bool {
        self.pending().next().is_some()
    }

    fn pending(&self) -> impl Iterator<Item = &DiffItem> {
        let unconfirmed = self.candidates.values().filter(|it| !self.is_confirmed(it));
        unconfirmed.map(|it| &it.item).filter(|it| {
            self.open
                .as_ref()
                .is_none_or(|open| open.contains(&owner(&it.entity)))
        })
    }

    fn is_confirmed(&self, candidate: &Candidate) -> bool {
        candidate.seen.end.saturating_sub(candidate.seen.start) >= self.window
    }

    /// Returns the scopes to compare again.
    pub fn scopes(&self) -> BTreeSet<Scope> {
        self.candidates
            .keys()
            .map(|(entity, _)| Scope::for_entity(entity))
            .collect()
    }

    /// Returns the paths of the znodes to read again.
    pub fn paths(&self) -> BTreeSet<String> {
        let paths = self.candidates.keys().map(|(entity, _)| entity.path());
        // Some KRaft entities have no valid znode path.
        paths.filter(|path| is_valid_path(path)).collect()
    }
}

/// Returns the entity whose absence would hide a difference in `entity`.
fn owner(entity: &Entity) -> Entity {
    match Scope::for_entity(entity) {
        Scope::Topic(name) => Entity::Topic(name),
        _ => entity.clone(),
    }
}

fn key_for(item: &DiffItem) -> DifferenceKey {
    (item.entity.clone(), item.field)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diff::DiffValue;

    const WINDOW: Duration = Duration::from_secs(10);

    fn topic(name: &str, id: &str) -> DiffItem {
        DiffItem::different(
            Entity::Topic(name.to_owned()),
            "id",
            DiffValue::plain("a"),
            DiffValue::plain(id),
        )
    }

    fn all_scopes() -> BTreeSet<Scope> {
        BTreeSet::from([Scope::All])
    }

    fn at(seconds: u64) -> Range<Duration> {
        Duration::from_secs(seconds)..Duration::from_secs(seconds)
    }

    #[test]
    fn difference_is_confirmed_after_unchanged_window() {
        let mut tracker = DifferenceTracker::new(WINDOW);
        tracker.record_pass(at(0), &all_scopes(), vec![topic("orders", "b")]);
        tracker.record_pass(at(9), &all_scopes(), vec![topic("orders", "b")]);
        assert!(tracker.has_pending() && tracker.confirm(1).keys.is_empty());
        tracker.record_pass(at(10), &all_scopes(), vec![topic("orders", "b")]);
        assert!(!tracker.has_pending());
        assert_eq!(tracker.confirm(2).keys.len(), 1);
    }

    #[test]
    fn slow_read_does_not_confirm_a_difference() {
        let mut tracker = DifferenceTracker::new(WINDOW);
        for read in [Duration::ZERO..WINDOW, WINDOW..WINDOW * 3] {
            tracker.record_pass(read, &all_scopes(), vec![topic("orders", "b")]);
        }
        assert!(tracker.confirm(1).keys.is_empty());
    }

    #[test]
    fn changed_values_restart_window() {
        let mut tracker = DifferenceTracker::new(WINDOW);
        tracker.record_pass(at(0), &all_scopes(), vec![topic("orders", "b")]);
        tracker.record_pass(at(9), &all_scopes(), vec![topic("orders", "c")]);
        let confirmed = tracker.confirm(1);
        assert_eq!((confirmed.keys.len(), confirmed.pending.len()), (0, 1));
    }

    #[test]
    fn transient_difference_is_counted_but_not_reported() {
        let mut tracker = DifferenceTracker::new(WINDOW);
        tracker.record_pass(
            at(0),
            &all_scopes(),
            vec![topic("orders", "b"), topic("audit", "b")],
        );
        tracker.record_pass(at(1), &all_scopes(), vec![topic("audit", "b")]);
        assert_eq!(
            tracker.confirm(1).settling,
            Settling {
                rounds: 1,
                settled: 1
            }
        );
        assert_eq!(tracker.confirm(0).settling.settled, 0, "counted once");
        assert_eq!(
            tracker.scopes(),
            BTreeSet::from([Scope::Topic("audit".to_owned())])
        );
    }

    #[test]
    fn difference_outside_scope_is_kept() {
        let mut tracker = DifferenceTracker::new(WINDOW);
        tracker.record_pass(at(0), &all_scopes(), vec![topic("orders", "b")]);
        tracker.record_pass(
            at(5),
            &BTreeSet::from([Scope::Topic("audit".to_owned())]),
            Vec::new(),
        );
        assert_eq!(tracker.confirm(1).pending.len(), 1);
    }

    #[test]
    fn zero_window_confirms_immediately() {
        let mut tracker = DifferenceTracker::new(Duration::ZERO);
        tracker.record_pass(at(0), &all_scopes(), vec![topic("orders", "b")]);
        assert!(!tracker.has_pending());
    }

    #[test]
    fn narrowed_pass_ends_once_each_entity_was_equal() {
        let mut tracker = DifferenceTracker::new(WINDOW);
        tracker.record_pass(at(0), &all_scopes(), vec![topic("orders", "b")]);
        tracker.narrow();
        tracker.record_pass(
            at(1),
            &all_scopes(),
            vec![topic("orders", "c"), topic("audit", "b")],
        );
        assert!(tracker.has_pending());
        tracker.record_pass(at(2), &all_scopes(), vec![topic("audit", "b")]);
        assert!(!tracker.has_pending() && tracker.confirm(2).pending.is_empty());
        assert!(tracker.has_pending(), "the next pass covers the later change");
    }
}
