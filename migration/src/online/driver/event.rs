//! The milestones of a migration, as the field `event` of what is logged names them.
//!
//! Operators' programs go by these names, so they never change; `docs/online-migration.md` lists them.

/// The copy waits for somebody.
pub const WAITING: &str = "waiting";
/// Nothing may be written until a person has acted.
pub const REFUSED: &str = "refused";
/// A step has failed, and is tried again.
pub const RETRYING: &str = "retrying";
/// This node has become ZooKeeper's controller.
pub const ROLE_TAKEN: &str = "role_taken";
/// ZooKeeper holds what the log does, for the first time since the role was taken.
pub const DUAL_WRITE: &str = "dual_write";
/// Both stores were compared as a whole, and are equal.
pub const PARITY_EQUAL: &str = "parity_equal";
/// They are not, or could not be compared.
pub const PARITY_UNEQUAL: &str = "parity_unequal";
/// The log says that the cluster is ZooKeeper's again.
pub const GONE_BACK: &str = "gone_back";
/// The log says that the migration is ended.
pub const FINALIZED: &str = "finalized";
