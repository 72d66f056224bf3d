//! Values of the `event` log field, which marks the milestones of a migration.
//!
//! Monitoring depends on these names, so they are stable. `docs/reference/log-events.md` lists them.

/// The copy is waiting for controllers, brokers or an operator.
pub const WAITING: &str = "waiting";
/// All writes are blocked until an operator acts.
pub const BLOCKED: &str = "blocked";
/// A step failed and will be retried.
pub const RETRYING: &str = "retrying";
/// This node claimed ZooKeeper controller leadership.
pub const ZK_LEADERSHIP_CLAIMED: &str = "zk_leadership_claimed";
/// ZooKeeper caught up with the log for the first time since leadership was claimed.
pub const DUAL_WRITE: &str = "dual_write";
/// A change that another client made in ZooKeeper was reverted.
pub const DIRECT_WRITE: &str = "direct_write";
/// A full parity check found ZooKeeper and KRaft equal.
pub const PARITY_EQUAL: &str = "parity_equal";
/// A parity check found differences or was inconclusive.
pub const PARITY_MISMATCH: &str = "parity_mismatch";
/// The rollback is committed: ZooKeeper is the source of truth again.
pub const ROLLED_BACK: &str = "rolled_back";
/// The migration is finalized in the log.
pub const FINALIZED: &str = "finalized";
