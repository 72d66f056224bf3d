//! The handles that the components above the Raft node and the loader start from.

use kraft_bridge_config::KafkaConfig;

use crate::loader::{ReplayedWatch, SharedImage};
use crate::raft::RaftContext;
use crate::startup::DirectoryIdentity;

/// A node whose Raft driver and loader are running.
pub(crate) struct NodeContext<'a> {
    pub(crate) config: &'a KafkaConfig,
    pub(crate) identity: DirectoryIdentity,
    pub(crate) raft: RaftContext,
    pub(crate) image: SharedImage,
    pub(crate) replayed: ReplayedWatch,
}
