//! Errors of ZooKeeper writes, grouped by what the caller must do next.

use kraft_bridge_protocol::{Epoch, NodeId};

use crate::capture::CaptureError;

/// A write was not applied, or its outcome is unknown.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// This node has no claim: another controller or an operator replaced it, or it never had one. Nothing
    /// more is written.
    ///
    /// Stop. Claim again only if this node is the quorum leader in the current epoch.
    #[error("this controller does not hold ZooKeeper controller leadership")]
    Fenced,
    /// Another node may be the quorum leader by now. Nothing is written.
    ///
    /// Stop. Claim again only if this node is the quorum leader in the current epoch.
    #[error("this controller is no longer the quorum leader")]
    Deposed,
    /// A controller of the same or a later quorum epoch holds the claim.
    ///
    /// Stop: this node has been deposed. However, a reformatted quorum starts with low epochs; the claim is
    /// then left over from an earlier attempt, and an operator must delete it.
    #[error(
        "controller {node} claimed ZooKeeper controller leadership in quorum epoch {epoch}; if that quorum \
         no longer exists, delete /controller with zookeeper-shell.sh"
    )]
    Superseded {
        /// The controller that holds the claim.
        node: NodeId,
        /// The quorum epoch of its claim.
        epoch: Epoch,
    },
    /// The migration to resume has been rolled back.
    ///
    /// Stop, and read ZooKeeper again.
    #[error("/migration is missing: ZooKeeper controller leadership was released to the brokers")]
    RolledBack,
    /// No broker was ever elected controller, so there is nothing to claim.
    ///
    /// Retry once the brokers are running. The chroot may also be wrong.
    #[error(
        "/controller_epoch is missing, so no broker was ever the controller; start the brokers, or set \
         zookeeper.connect to their chroot"
    )]
    NoControllerEpoch,
    /// The tree differs from what the writes assumed. A prefix of the transactions was applied; the failed
    /// one and all later ones were not.
    ///
    /// Read ZooKeeper again and write a new plan.
    #[error("{path} {conflict}")]
    Mismatch {
        /// The path of the failed operation.
        path: String,
        /// The conflict at that path.
        conflict: ZnodeConflict,
    },
    /// The ensemble rejects the write. A prefix was applied, as for [`WriteError::Mismatch`].
    ///
    /// Report it to the operator: the write will keep failing until the cause is fixed.
    #[error("{path}: {problem}")]
    Rejected {
        /// The path of the failed operation.
        path: String,
        /// The reason and the fix.
        problem: String,
    },
    /// It is unknown which of the last transactions were applied. The claim is invalid.
    ///
    /// Claim again, which fences the writes in flight; then read all of ZooKeeper and write a new plan.
    #[error("the outcome of the write is unknown: {0}")]
    OutcomeUnknown(String),
    /// No server is reachable. The claim is invalid, and writes in flight may have been applied or may still
    /// be.
    ///
    /// Handle it like [`WriteError::OutcomeUnknown`] once the ensemble is reachable.
    #[error(transparent)]
    Unreachable(#[from] CaptureError),
}

/// The difference between the tree and a write's assumptions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ZnodeConflict {
    /// The znode to create already exists.
    #[error("already exists")]
    NodeExists,
    /// The znode to set or delete, or the parent of the znode to create, does not exist.
    #[error("or its parent does not exist")]
    NoNode,
    /// The znode to delete has children.
    #[error("still has children")]
    NotEmpty,
    /// The data version has changed since it was read.
    #[error("has changed since it was read")]
    BadVersion,
}
