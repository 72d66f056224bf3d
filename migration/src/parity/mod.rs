//! Parity: whether ZooKeeper and KRaft hold the same cluster, and where exactly they do not.

pub mod compare;
mod conditions;
mod data;
pub mod digest;
mod ignore;
mod report;
mod settle;
mod tally;

pub mod summary;
#[cfg(test)]
mod tests;
#[cfg(feature = "live")]
mod verification;
#[cfg(feature = "live")]
mod zk_side;

pub use compare::{Observed, Standing, Terms, Wanted, compare, standing, unexplained};
pub use data::{DataCheck, Recording};
pub use ignore::{Ignore, IgnoreError, Subject};
pub use report::{
    KraftProgress, KraftSide, Notice, Report, RuleUse, SCHEMA_VERSION, Settling, Totals, Verdict,
    ZookeeperSide,
};
pub use settle::{Belief, Place, Settle};
pub use summary::in_one_line;
#[cfg(feature = "live")]
pub use verification::Verification;
#[cfg(feature = "live")]
pub use verification::{KraftSource, PassError};
#[cfg(feature = "live")]
pub use zk_side::Zookeeper;
