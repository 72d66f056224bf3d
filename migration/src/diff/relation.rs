//! The phase of a migration that determines which differences are expected.

use serde::{Deserialize, Serialize};

/// The relation between the KRaft and ZooKeeper states. Determines which differences are expected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Relation {
    /// KRaft was copied from ZooKeeper once, and only KRaft has changed since.
    Copied,
    /// ZooKeeper is the source of truth, and the active controller keeps a copy in sync with it.
    Shadow,
    /// The active controller writes every change to both KRaft and ZooKeeper.
    DualWrite,
}
