//! What a node tells of itself while it runs.

use kraft_bridge_protocol::{Epoch, NodeId, Offset};
use kraft_bridge_raft::node::Node;
use kraft_bridge_raft::quorum::LeaderAndEpoch;

/// How a node stands in its quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Status {
    /// Who leads.
    pub(crate) leader: LeaderAndEpoch,
    /// All below it is committed.
    pub(crate) high_watermark: Offset,
    /// Whether the quorum has said so since the node started: before, it is where the newest checkpoint ends.
    pub(crate) is_high_watermark_told: bool,
    /// Whether the log says who votes: 1, or 0 if the configuration does.
    pub(crate) kraft_version: i16,
    /// Whether the newest checkpoint may be damaged, as a replica that needs it has found.
    pub(crate) is_checkpoint_doubted: bool,
}

impl Status {
    /// Of a node that was last told of this leader.
    pub(super) fn of(node: &Node, leader: LeaderAndEpoch) -> Status {
        Status {
            leader,
            high_watermark: node.raft().high_watermark(),
            is_high_watermark_told: node.raft().is_high_watermark_told(),
            kraft_version: node.raft().voters().kraft_version(),
            is_checkpoint_doubted: node.raft().is_checkpoint_doubted(),
        }
    }

    /// The epoch that this node leads, once its first record is committed.
    pub(crate) fn leads(&self, own: NodeId) -> Option<Epoch> {
        let leader = self.leader;
        let is_committed = leader
            .epoch_start
            .is_some_and(|start| self.high_watermark > start);
        (leader.leader == Some(own) && is_committed).then_some(leader.epoch)
    }
}
