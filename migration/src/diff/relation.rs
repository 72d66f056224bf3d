//! The phase of a migration that determines which differences are expected.

use serde::{Deserialize, Serialize};

/// How the two sides stand to each other, which decides what may differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Relation {
    /// KRaft was made from ZooKeeper once; since then only KRaft goes on.
    Copied,
    /// ZooKeeper alone counts; a migrating controller keeps a copy in step with it.
    Shadow,
    /// A migrating controller writes every change to both.
    DualWrite,
}
