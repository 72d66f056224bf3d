//! One write of a znode, and those that must be seen together.

use std::fmt;

/// A write of one znode. Paths are below Kafka's chroot.
#[derive(Clone, PartialEq, Eq)]
pub enum Operation {
    /// Makes a persistent znode, whose parent must be there; it must not.
    Create {
        /// Where.
        path: String,
        /// Payload; empty for none.
        data: Vec<u8>,
    },
    /// Replaces the payload of a znode, which must be there.
    Set {
        /// Where.
        path: String,
        /// Payload; empty for none.
        data: Vec<u8>,
    },
    /// Removes a znode, which must be there and have no children.
    Delete {
        /// Where.
        path: String,
    },
    /// Makes a persistent znode whose name the server completes with the next number: brokers that watch the parent
    /// learn that something has changed.
    Notify {
        /// What the name begins with: `/config/changes/config_change_`.
        prefix: String,
        /// Payload: what has changed.
        data: Vec<u8>,
    },
}

/// Writes that appear together or not at all.
pub type Unit = Vec<Operation>;

impl Operation {
    /// The znode, or what the name of a new one begins with.
    pub fn path(&self) -> &str {
        match self {
            Operation::Create { path, .. } | Operation::Set { path, .. } | Operation::Delete { path } => path,
            Operation::Notify { prefix, .. } => prefix,
        }
    }

    /// The payload, if it writes one.
    pub fn data(&self) -> &[u8] {
        match self {
            Operation::Create { data, .. } | Operation::Set { data, .. } | Operation::Notify { data, .. } => {
                data
            }
            Operation::Delete { .. } => b"",
        }
    }
}

/// Without the payload, which may hold secrets.
impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = match self {
            Operation::Create { .. } => "create",
            Operation::Set { .. } => "set",
            Operation::Delete { .. } => "delete",
            Operation::Notify { .. } => "notify",
        };
        write!(f, "{verb} {}", self.path())
    }
}

impl fmt::Debug for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}
