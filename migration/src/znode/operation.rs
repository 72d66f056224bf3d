//! Znode write operations and transactions.

use std::fmt;

/// A write to one znode. Paths are relative to Kafka's chroot.
///
/// `Display` and `Debug` omit the data, which may contain secrets.
#[derive(Clone, PartialEq, Eq, derive_more::Display)]
pub enum ZnodeOp {
    /// Creates a persistent znode. The parent must exist and the znode must not.
    #[display("create {path}")]
    Create {
        /// The znode's path.
        path: String,
        /// The data, possibly empty.
        data: Vec<u8>,
    },
    /// Replaces the data of an existing znode.
    #[display("set {path}")]
    Set {
        /// The znode's path.
        path: String,
        /// The data, possibly empty.
        data: Vec<u8>,
    },
    /// Deletes an existing znode that has no children.
    #[display("delete {path}")]
    Delete {
        /// The znode's path.
        path: String,
    },
    /// Fails the transaction unless the znode has this data version.
    #[display("check {path}")]
    Check {
        /// The znode's path.
        path: String,
        /// The expected version.
        version: i32,
    },
    /// Creates a persistent sequential znode, which notifies the brokers that watch its parent.
    #[display("notify {prefix}")]
    Notify {
        /// The path without the sequence number, such as `/config/changes/config_change_`.
        prefix: String,
        /// The data, which identifies the changed entity.
        data: Vec<u8>,
    },
}

/// Writes that are applied atomically.
pub type ZkTransaction = Vec<ZnodeOp>;

impl ZnodeOp {
    /// Returns the operation that creates a persistent znode.
    pub fn create(path: impl Into<String>, data: Vec<u8>) -> ZnodeOp {
        let path = path.into();
        ZnodeOp::Create { path, data }
    }

    /// Returns an operation that replaces the data of a znode.
    pub fn set(path: impl Into<String>, data: impl Into<Vec<u8>>) -> ZnodeOp {
        let (path, data) = (path.into(), data.into());
        ZnodeOp::Set { path, data }
    }

    /// Returns the operation that deletes a znode.
    pub fn delete(path: impl Into<String>) -> ZnodeOp {
        ZnodeOp::Delete { path: path.into() }
    }

    /// Returns the znode's path, or the prefix of a sequential znode.
    pub fn path(&self) -> &str {
        match self {
            ZnodeOp::Create { path, .. }
            | ZnodeOp::Set { path, .. }
            | ZnodeOp::Delete { path }
            | ZnodeOp::Check { path, .. } => path,
            ZnodeOp::Notify { prefix, .. } => prefix,
        }
    }

    /// Returns the data to write; empty for a deletion or a check.
    pub fn data(&self) -> &[u8] {
        match self {
            ZnodeOp::Create { data, .. } | ZnodeOp::Set { data, .. } | ZnodeOp::Notify { data, .. } => data,
            ZnodeOp::Delete { .. } | ZnodeOp::Check { .. } => b"",
        }
    }
}

impl fmt::Debug for ZnodeOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}
