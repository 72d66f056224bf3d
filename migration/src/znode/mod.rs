//! The znode representation shared by all capture sources.

pub(crate) mod layout;
mod operation;
mod pipe;
pub mod redacted;
pub mod sanitizer;
mod sink;
mod time;

use std::ops::Range;

use kraft_bridge_metadata::zookeeper::is_znode_name;
pub use operation::{ZkTransaction, ZnodeOp};
pub(crate) use pipe::ZnodeBatch;
pub use pipe::{SpawnError, piped};
pub use sink::{SinkError, ZnodeSink};
pub use time::rfc3339;

/// ZooKeeper transaction id. Totally orders all changes in an ensemble.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
#[display("{_0:#x}")]
#[derive(serde::Serialize, serde::Deserialize, bincode::Encode, bincode::Decode)]
pub struct Zxid(pub i64);

/// Metadata that ZooKeeper stores for each znode (jute `StatPersisted`).
///
/// The fields and their order are part of the capture file format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, bincode::Encode, bincode::Decode)]
#[serde(rename_all = "camelCase")]
pub struct Stat {
    /// Transaction that created the znode. Used as the broker epoch in ZooKeeper mode.
    pub czxid: Zxid,
    /// Transaction that last set its data.
    pub mzxid: Zxid,
    /// Transaction that last added or removed a child.
    pub pzxid: Zxid,
    /// Creation time, in milliseconds since the Unix epoch.
    pub ctime: i64,
    /// Time of the last data write, in milliseconds since the Unix epoch.
    pub mtime: i64,
    /// Data version: 0 at creation, incremented by each write. Used as the partition epoch.
    pub version: i32,
    /// Number of changes to its children.
    pub cversion: i32,
    /// Number of changes to its ACL.
    pub aversion: i32,
    /// Session that owns an ephemeral znode, 0 for a persistent one.
    pub ephemeral_owner: i64,
}

impl Stat {
    /// Returns the last transaction that changed the znode's data or its list of children.
    pub fn last_zxid(&self) -> Zxid {
        self.czxid.max(self.mzxid).max(self.pzxid)
    }
}

/// A znode as passed from a capture source to a sink.
///
/// Null data and empty data are not distinguished: one of the sources cannot tell them apart, and Kafka
/// treats them alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Znode<'a> {
    /// Absolute path below the chroot: `/brokers/topics/orders`. The chroot itself is `/`.
    pub path: &'a str,
    /// Payload; empty for none.
    pub data: &'a [u8],
    /// Versions, times and transaction ids.
    pub stat: Stat,
}

/// Returns whether `path` is a valid znode path.
pub fn is_valid_path(path: &str) -> bool {
    path.strip_prefix('/')
        .is_some_and(|names| names.split('/').all(is_znode_name))
}

/// Returns the range of all strings that start with `path` and a slash, to look up descendants in a sorted
/// collection of paths.
pub(crate) fn descendant_range(path: &str) -> Range<String> {
    // `0` is the character after `/`.
    format!("{path}/")..format!("{path}0")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_path_is_absolute_with_valid_segments() {
        assert!(is_valid_path("/config/users/a"));
        for path in ["config", "/config/users/", "/config/users/.", "/config//a"] {
            assert!(!is_valid_path(path), "{path:?}");
        }
    }
}
