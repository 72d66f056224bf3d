//! Classifies the differences of a diff as unexplained, explained, ignored or not comparable.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::image::MetadataImage;

use super::settle::DifferenceKey;
use super::{CompareOptions, IgnoreList, Totals};
use crate::diff::{DiffItem, DiffSink, DifferenceKind, Entity, Kind, Rule};

/// Maximum number of differences listed per kind. Further ones are only counted.
const LISTED_MAX: u64 = 100_000;
/// Maximum number of explained differences listed per rule. Further ones are only counted.
const EXPLAINED_LISTED_MAX: usize = 1_000;

/// A [`DiffSink`] that classifies and counts differences.
#[derive(Debug)]
pub(super) struct Tally<'a> {
    ignore: &'a IgnoreList,
    unknown: UnreadableData,
    confirmed: Option<&'a BTreeSet<DifferenceKey>>,
    /// A rule that does not apply in the cluster's current state.
    suspended: Option<Rule>,
    /// Maximum number of differences listed per kind.
    listed_max: u64,
    /// Number of unconfirmed differences, which are assumed to be transient.
    pub(super) transient: u64,
    /// Counts for each compared kind.
    pub(super) totals: BTreeMap<Kind, Totals>,
    /// Differences that require operator action.
    pub(super) differences: Vec<DiffItem>,
    /// Explained differences, by rule.
    pub(super) explained: BTreeMap<Rule, RuleMatches>,
    /// Ignored differences, each with the matching line of the ignore file.
    pub(super) ignored: Vec<(DiffItem, String)>,
}

/// The differences that one rule explains.
#[derive(Debug, Default)]
pub(super) struct RuleMatches {
    /// Total number of differences.
    pub(super) differences: u64,
    /// The first differences, up to the listing limit.
    pub(super) listed: Vec<DiffItem>,
}

/// Data that could not be read, whose differences are meaningless.
#[derive(Clone, Debug, Default)]
pub(super) struct UnreadableData {
    /// Roots of the unreadable subtrees.
    pub(super) paths: BTreeSet<String>,
    /// Individual unreadable entities.
    pub(super) entities: BTreeSet<Entity>,
    /// Znodes of users whose credentials were redacted.
    pub(super) credentials: BTreeSet<String>,
}

impl UnreadableData {
    fn is_empty(&self) -> bool {
        self.paths.is_empty() && self.entities.is_empty() && self.credentials.is_empty()
    }

    /// Returns whether the entity could not be read.
    fn covers(&self, entity: &Entity) -> bool {
        if self.is_empty() {
            return false;
        }
        let path = entity.path();
        // A topic also depends on its deletion marker, which is a separate znode.
        let marker = match entity {
            Entity::Topic(name) => Some(format!("/admin/delete_topics/{name}")),
            _ => None,
        };
        self.entities.contains(entity)
            || (matches!(entity, Entity::Scram(..)) && self.credentials.contains(&path))
            || self.covers_path(&path)
            || marker.is_some_and(|marker| self.covers_path(&marker))
    }

    /// Returns whether the znode or one of its ancestors is unreadable.
    fn covers_path(&self, path: &str) -> bool {
        let slashes = path.char_indices().filter(|(_, c)| *c == '/');
        slashes
            .map(|(index, _)| &path[..index])
            .chain([path, "/"])
            .any(|path| self.paths.contains(path))
    }
}

impl<'a> Tally<'a> {
    /// Creates a tally for the kinds that `options` selects.
    pub(super) fn new(
        options: &'a CompareOptions,
        image: &MetadataImage,
        unknown: UnreadableData,
        confirmed: Option<&'a BTreeSet<DifferenceKey>>,
    ) -> Tally<'a> {
        // ZooKeeper-mode brokers do not enforce what ZooKeeper cannot store, such as a DENY ACL.
        let has_zk_brokers = image.brokers.values().any(|broker| broker.is_migrating_zk_broker);
        let totals = options.kinds.iter().map(|kind| (*kind, Totals::default()));
        Tally {
            ignore: &options.ignore,
            unknown,
            confirmed,
            suspended: has_zk_brokers.then_some(Rule::NotRepresentable),
            listed_max: LISTED_MAX,
            transient: 0,
            totals: totals.collect(),
            differences: Vec::new(),
            explained: BTreeMap::new(),
            ignored: Vec::new(),
        }
    }

    /// Removes the listing limit. An unlisted difference would be mistaken for a resolved one.
    pub(super) fn without_limit(self) -> Tally<'a> {
        Tally {
            listed_max: u64::MAX,
            ..self
        }
    }
}

impl DiffSink for Tally<'_> {
    fn item(&mut self, item: DiffItem) {
        let kind = item.entity.kind();
        if !self.totals.contains_key(&kind) || self.unknown.covers(&item.entity) {
            return;
        }
        let totals = self.totals.entry(kind).or_default();
        if let Some(rule) = item.rule.filter(|rule| self.suspended != Some(*rule)) {
            totals.explained += 1;
            let explained = self.explained.entry(rule).or_default();
            explained.differences += 1;
            if explained.listed.len() < EXPLAINED_LISTED_MAX {
                explained.listed.push(item);
            }
        } else if let Some(line) = self.ignore.matching_line(&item) {
            totals.ignored += 1;
            if totals.ignored <= self.listed_max {
                self.ignored.push((item, line.to_owned()));
            }
        } else if self
            .confirmed
            .is_some_and(|confirmed| !confirmed.contains(&(item.entity.clone(), item.field)))
        {
            self.transient += 1;
        } else {
            match item.change {
                DifferenceKind::MissingInKraft => totals.missing_in_kraft += 1,
                DifferenceKind::Different => totals.different += 1,
                DifferenceKind::OnlyInKraft => totals.only_in_kraft += 1,
            }
            if totals.unexplained() <= self.listed_max {
                self.differences.push(item);
            }
        }
    }

    /// Avoids building an item that would only be counted.
    fn lazy_item(&mut self, kind: Kind, rule: Option<Rule>, make: &dyn Fn() -> DiffItem) {
        let Some(totals) = self.totals.get_mut(&kind) else {
            return;
        };
        match rule.and_then(|rule| self.explained.get_mut(&rule)) {
            Some(explained) if self.unknown.is_empty() && explained.listed.len() >= EXPLAINED_LISTED_MAX => {
                explained.differences += 1;
                totals.explained += 1;
            }
            _ => self.item(make().with_rule(rule)),
        }
    }

    fn count(&mut self, kind: Kind, zookeeper: u64, kraft: u64) {
        if let Some(totals) = self.totals.get_mut(&kind) {
            totals.zookeeper += zookeeper;
            totals.kraft += kraft;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diff::DiffValue;

    #[test]
    fn listing_is_capped_but_count_is_not() {
        let options = CompareOptions::new(kraft_bridge_protocol::Timestamp(0), [0; 32]);
        let image = MetadataImage::default();
        let tally = || Tally::new(&options, &image, UnreadableData::default(), None);
        let listed = |mut tally: Tally<'_>| {
            for number in 0..=LISTED_MAX {
                let topic = Entity::Topic(number.to_string());
                tally.item(DiffItem::missing(topic, DiffValue::plain("there")));
            }
            (
                tally.differences.len() as u64,
                tally.totals[&Kind::Topics].missing_in_kraft,
            )
        };
        assert_eq!(listed(tally()), (LISTED_MAX, LISTED_MAX + 1));
        assert_eq!(listed(tally().without_limit()), (LISTED_MAX + 1, LISTED_MAX + 1));
    }
}
