//! Parity: checks whether ZooKeeper and KRaft contain the same metadata, and reports the differences.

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

pub use compare::{
    CompareOptions, KraftInput, ParityCheck, ParitySummary, ZookeeperInput, check, compare, summarize,
    unexplained,
};
pub use data::{DataCheck, Recording};
pub use ignore::{IgnoreError, IgnoreList, IgnoreSubject};
pub use report::{
    KraftProgress, KraftSide, ParityReport, RuleUse, SCHEMA_VERSION, Settling, Totals, Verdict, ZookeeperSide,
};
pub use settle::{ConfirmedDifferences, DifferenceKey, DifferenceTracker};
pub use summary::one_line_summary;
#[cfg(feature = "live")]
pub use verification::{KraftSource, PassError, Verification};
#[cfg(feature = "live")]
pub use zk_side::ZkMetadata;

pub use kraft_bridge_diagnostics::Notice;
