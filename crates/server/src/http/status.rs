//! The JSON response of `/status`.

use kraft_bridge_health::Phase;
use kraft_bridge_migration::online::status::{MigrationStatus, RollbackStatus};
use kraft_bridge_protocol::rpc::{ErrorCode, OnlineMigrationResponse};
use kraft_bridge_protocol::{Epoch, NodeId, Offset};
use serde::Serialize;

use crate::migration::HealthView;

/// The quorum and migration status of a node.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StatusResponse {
    pub(crate) cluster_id: String,
    /// The phase according to this node's log, or `None` if the log records no migration.
    pub(crate) phase: Option<Phase>,
    /// The brokers and their replicas, or `None` if this node does not know them.
    pub(crate) health: Option<HealthView>,
    pub(crate) node: NodeId,
    pub(crate) leader: Option<NodeId>,
    pub(crate) epoch: Epoch,
    pub(crate) high_watermark: Offset,
    /// The migration status, or `None` if this node is not the leader.
    #[serde(skip_serializing_if = "Option::is_none", flatten)]
    pub(crate) migration: Option<MigrationPreview>,
}

/// The output of `finalize` and `rollback` without `--apply`.
#[derive(Serialize)]
pub(crate) struct MigrationPreview {
    finalize: MigrationStatus,
    rollback: MigrationStatus,
    /// The rollback status, as reported by the `status` command.
    #[serde(flatten)]
    rollback_status: RollbackStatus,
}

impl MigrationPreview {
    /// Returns `None` if this node is not the leader.
    pub(crate) fn from_response(response: OnlineMigrationResponse) -> Option<MigrationPreview> {
        (response.error_code == ErrorCode::None).then(|| MigrationPreview {
            rollback_status: RollbackStatus::new(&response),
            finalize: MigrationStatus::for_finalize(response.clone()),
            rollback: MigrationStatus::for_rollback(response),
        })
    }
}
