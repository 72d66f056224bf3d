//! A single difference, before it is formatted for a report.

use std::fmt;

use super::difference::{Difference, DifferenceKind};
use super::{Entity, Rule};

/// A field's value in ZooKeeper or KRaft. Secrets are kept only as digests.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum DiffValue {
    /// A non-secret value, as text.
    Plain(String),
    /// The salted SHA-256 of a secret. Comparable only within one run.
    #[display("[redacted]")]
    Secret([u8; 32]),
}

impl DiffValue {
    /// Creates a non-secret value.
    pub fn plain(value: impl fmt::Display) -> DiffValue {
        DiffValue::Plain(value.to_string())
    }
}

/// One difference: an entity that exists on only one side, or a field whose values differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiffItem {
    /// The affected entity.
    pub entity: Entity,
    /// Whether the entity is missing, extra or different.
    pub change: DifferenceKind,
    /// The differing field; `None` if the entity exists on only one side.
    pub field: Option<&'static str>,
    /// The value in ZooKeeper, if any.
    pub zookeeper: Option<DiffValue>,
    /// The value in KRaft, if any.
    pub kraft: Option<DiffValue>,
    /// The rule that explains the difference; `None` if it is unexpected.
    pub rule: Option<Rule>,
}

impl DiffItem {
    /// Creates an item for an entity that exists only in ZooKeeper.
    pub fn missing(entity: Entity, zookeeper: DiffValue) -> DiffItem {
        DiffItem {
            entity,
            change: DifferenceKind::MissingInKraft,
            field: None,
            zookeeper: Some(zookeeper),
            kraft: None,
            rule: None,
        }
    }

    /// Creates an item for an entity that exists only in KRaft.
    pub fn only_in_kraft(entity: Entity, kraft: DiffValue) -> DiffItem {
        DiffItem {
            entity,
            change: DifferenceKind::OnlyInKraft,
            field: None,
            zookeeper: None,
            kraft: Some(kraft),
            rule: None,
        }
    }

    /// Creates an item for a field whose values differ. `old` is ZooKeeper's value, `new` is KRaft's.
    pub fn different(entity: Entity, field: &'static str, old: DiffValue, new: DiffValue) -> DiffItem {
        DiffItem {
            entity,
            change: DifferenceKind::Different,
            field: Some(field),
            zookeeper: Some(old),
            kraft: Some(new),
            rule: None,
        }
    }

    /// Creates an item for a field whose values differ and are not secret.
    pub(super) fn plain<T: fmt::Display>(entity: Entity, field: &'static str, old: T, new: T) -> DiffItem {
        DiffItem::different(entity, field, DiffValue::plain(old), DiffValue::plain(new))
    }

    /// Compares two optional values. Returns `None` if they are equal.
    pub(super) fn from_values<T: PartialEq>(
        entity: impl FnOnce() -> Entity,
        field: &'static str,
        (zookeeper, kraft): (Option<T>, Option<T>),
        value: impl Fn(T) -> DiffValue,
    ) -> Option<DiffItem> {
        match (zookeeper, kraft) {
            (Some(old), Some(new)) if old != new => {
                Some(DiffItem::different(entity(), field, value(old), value(new)))
            }
            (Some(zookeeper), None) => Some(DiffItem::missing(entity(), value(zookeeper))),
            (None, Some(kraft)) => Some(DiffItem::only_in_kraft(entity(), value(kraft))),
            _ => None,
        }
    }

    /// Sets the rule that explains this difference, if any.
    #[must_use]
    pub fn with_rule(self, rule: impl Into<Option<Rule>>) -> DiffItem {
        DiffItem {
            rule: rule.into(),
            ..self
        }
    }
}

impl From<&DiffItem> for Difference {
    fn from(item: &DiffItem) -> Difference {
        Difference {
            kind: item.entity.kind(),
            entity: item.entity.to_string(),
            path: item.entity.path(),
            change: item.change,
            field: item.field.map(str::to_owned),
            zookeeper: item.zookeeper.as_ref().map(DiffValue::to_string),
            kraft: item.kraft.as_ref().map(DiffValue::to_string),
            rule: item.rule.map(|rule| rule.name().to_owned()),
        }
    }
}
