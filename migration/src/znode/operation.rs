//! Znode write operations and transactions.

use std::fmt;

/// A write to one znode. Paths are relative to Kafka's chroot.
#[derive(Clone, PartialEq, Eq)]
pub enum ZnodeOp {
    /// Creates a persistent znode. The parent must exist and the znode must not.
    Create {
        /// The znode's path.
        path: String,
        /// The data, possibly empty.
        data: Vec<u8>,
    },
    /// Replaces the data of an existing znode.
    Set {
        /// The znode's path.
        path: String,
        /// The data, possibly empty.
        data: Vec<u8>,
    },
    /// Deletes an existing znode that has no children.
    Delete {
        /// The znode's path.
        path: String,
    },
    /// Creates a persistent sequential znode, which notifies the brokers that watch its parent.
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

    /// Returns the operation that deletes a znode.
    pub fn delete(path: impl Into<String>) -> ZnodeOp {
        ZnodeOp::Delete { path: path.into() }
    }

    /// Returns the znode's path, or the prefix of a sequential znode.
    pub fn path(&self) -> &str {
        match self {
            ZnodeOp::Create { path, .. } | ZnodeOp::Set { path, .. } | ZnodeOp::Delete { path } => path,
            ZnodeOp::Notify { prefix, .. } => prefix,
        }
    }

    /// Returns the data to write; empty for a deletion.
    pub fn data(&self) -> &[u8] {
        match self {
            ZnodeOp::Create { data, .. } | ZnodeOp::Set { data, .. } | ZnodeOp::Notify { data, .. } => data,
            ZnodeOp::Delete { .. } => b"",
        }
    }
}

/// Omits the data, which may contain secrets.
impl fmt::Display for ZnodeOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = match self {
            ZnodeOp::Create { .. } => "create",
            ZnodeOp::Set { .. } => "set",
            ZnodeOp::Delete { .. } => "delete",
            ZnodeOp::Notify { .. } => "notify",
        };
        write!(f, "{verb} {}", self.path())
    }
}

impl fmt::Debug for ZnodeOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}
