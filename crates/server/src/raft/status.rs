//! The status that the Raft driver publishes.

use kraft_bridge_protocol::{Epoch, NodeId, Offset};
use kraft_bridge_raft::node::Node;
use kraft_bridge_raft::quorum::LeaderAndEpoch;

/// A node's view of its quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RaftStatus {
    /// The current leader and epoch.
    pub(crate) leader: LeaderAndEpoch,
    /// End of the committed records (exclusive).
    pub(crate) high_watermark: Offset,
    /// Whether the quorum has reported the high watermark since startup. Until then, it is the end of the
    /// latest snapshot.
    pub(crate) is_high_watermark_confirmed: bool,
    /// `kraft.version`: 1 if the voter set is in the log, 0 if it is in the configuration.
    pub(crate) kraft_version: i16,
    /// Whether a replica that fetched the latest snapshot indicated that it may be corrupt.
    pub(crate) is_snapshot_suspect: bool,
}

impl RaftStatus {
    /// Captures the node's status, with the last leader that it reported.
    pub(super) fn new(node: &Node, leader: LeaderAndEpoch) -> RaftStatus {
        RaftStatus {
            leader,
            high_watermark: node.raft().high_watermark(),
            is_high_watermark_confirmed: node.raft().is_high_watermark_known(),
            kraft_version: node.raft().voters().kraft_version(),
            is_snapshot_suspect: node.raft().is_snapshot_suspect(),
        }
    }

    /// Returns the epoch if `node_id` is its leader and has committed its first record.
    pub(crate) fn leader_epoch(&self, node_id: NodeId) -> Option<Epoch> {
        let leader = self.leader;
        let is_committed = leader
            .epoch_start
            .is_some_and(|start| self.high_watermark > start);
        (leader.leader == Some(node_id) && is_committed).then_some(leader.epoch)
    }
}
