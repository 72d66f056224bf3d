//! The revert of a stopped KRaft cluster to ZooKeeper mode.

mod release;

pub use release::{ZkRelease, ZkReleaseError};
