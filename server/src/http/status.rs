//! How a node and the migration of its cluster stand, as JSON.

use kraft_bridge_migration::online::status::{Standing, WayBack};
use kraft_bridge_protocol::rpc::{ErrorCode, OnlineMigrationResponse};
use kraft_bridge_protocol::{Epoch, NodeId, Offset};
use serde::Serialize;

/// All that a page needs.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Shown {
    pub(crate) node: NodeId,
    pub(crate) leader: Option<NodeId>,
    pub(crate) epoch: Epoch,
    pub(crate) high_watermark: Offset,
    /// How the migration stands; only the node that leads knows.
    #[serde(skip_serializing_if = "Option::is_none", flatten)]
    pub(crate) migration: Option<Migration>,
}

/// What the commands of these names answer as long as they are not told to apply anything.
#[derive(Serialize)]
pub(crate) struct Migration {
    finalize: Standing,
    rollback: Standing,
    /// As `status` says it.
    #[serde(flatten)]
    way_back: WayBack,
}

impl Migration {
    /// Nothing if the node does not lead.
    pub(crate) fn of(response: OnlineMigrationResponse) -> Option<Migration> {
        (response.error_code == ErrorCode::None).then(|| Migration {
            way_back: WayBack::of(&response),
            finalize: Standing::to_end(response.clone()),
            rollback: Standing::to_go_back(response),
        })
    }
}
