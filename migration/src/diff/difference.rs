//! A difference between ZooKeeper and KRaft, as listed in a report.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::kind::Kind;
use super::topics;

/// Type of a difference, ordered from most to least severe.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, derive_more::Display,
)]
#[serde(rename_all = "kebab-case")]
#[display("{}", self.name())]
pub enum DifferenceKind {
    /// The entity exists only in ZooKeeper.
    MissingInKraft,
    /// The entity exists in both, but a field differs.
    Different,
    /// The entity exists only in KRaft.
    OnlyInKraft,
}

impl DifferenceKind {
    /// Returns the name used in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            DifferenceKind::MissingInKraft => "missing-in-kraft",
            DifferenceKind::Different => "different",
            DifferenceKind::OnlyInKraft => "only-in-kraft",
        }
    }
}

/// One difference: the entity, the field, and the values in ZooKeeper and KRaft.
///
/// An entity that exists on only one side is a single difference. Otherwise there is one per differing field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Difference {
    /// Kind of the entity.
    pub kind: Kind,
    /// Name of the entity: `orders`, `orders-3`, `User:alice, client-id:<default>`.
    pub entity: String,
    /// Path of the entity's znode, whether or not it exists.
    pub path: String,
    /// Type of the difference.
    #[serde(rename = "type")]
    pub change: DifferenceKind,
    /// The differing field; `None` if the entity exists on only one side.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// The value in ZooKeeper, if any. Secrets are shown as `[redacted]`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zookeeper: Option<String>,
    /// The value in KRaft, if any. Secrets are shown as `[redacted]`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kraft: Option<String>,
    /// The rule or ignore line that covers the difference, or the rule that would if no broker were in
    /// ZooKeeper mode. `None` for all other differences.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
}

impl Difference {
    /// Returns true if this is a topic whose znode has no topic id.
    pub fn lacks_topic_id(&self) -> bool {
        self.kind == Kind::Topics && self.zookeeper.as_deref().is_some_and(topics::has_no_id)
    }

    /// Returns true if both sides have a value, and neither is shown.
    pub fn has_only_secrets(&self) -> bool {
        self.change == DifferenceKind::Different && self.zookeeper == self.kraft
    }

    /// Returns true unless only a controller writes this entity or field to ZooKeeper.
    pub fn can_be_from_tool(&self) -> bool {
        match (self.kind, self.field.as_deref()) {
            (Kind::Partitions, Some(field)) => field == "replicas",
            (kind, _) => Kind::WRITTEN_BY_TOOLS.contains(&kind),
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nothing = "nothing";
        let zookeeper = self.zookeeper.as_deref().unwrap_or(nothing);
        let kraft = self.kraft.as_deref().unwrap_or(nothing);
        write!(f, "{} {}", self.kind, self.entity)?;
        if let Some(field) = &self.field {
            write!(f, ", {field}")?;
        }
        match self.change {
            DifferenceKind::MissingInKraft => write!(f, ": missing in KRaft; ZooKeeper has {zookeeper}")?,
            DifferenceKind::OnlyInKraft => write!(f, ": only in KRaft, which has {kraft}")?,
            DifferenceKind::Different => write!(f, ": ZooKeeper has {zookeeper}, KRaft has {kraft}")?,
        }
        write!(f, " ({})", self.path)?;
        self.rule.as_ref().map_or(Ok(()), |rule| write!(f, " [{rule}]"))
    }
}
