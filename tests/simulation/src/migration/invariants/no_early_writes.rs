//! KAFKA-17146: before the initial copy the log has no cluster metadata, so a dual write would delete
//! everything.

use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::zk::MultiOp;
use kraft_bridge_migration::znode::ZnodeOp;

use super::{InvariantState, WriteContext};

/// The znodes that record controller leadership.
const LEADERSHIP_ZNODES: [&str; 2] = ["/controller", "/migration"];

pub(super) fn check(context: &WriteContext<'_>, _: &mut InvariantState) -> Result<(), String> {
    if context.log.replay.image().features.migration_state == Some(ZkMigrationState::Migration) {
        return Ok(());
    }
    let mut planned = context.writes.iter().filter_map(|write| match write {
        MultiOp::Planned(operation) => Some(&**operation),
        _ => None,
    });
    // Every controller creates the empty top-level znodes.
    let is_metadata_write = |operation: &&ZnodeOp| {
        let is_empty_create = matches!(operation, ZnodeOp::Create { data, .. } if data.is_empty());
        !is_empty_create && !LEADERSHIP_ZNODES.contains(&operation.path())
    };
    match planned.find(is_metadata_write) {
        None => Ok(()),
        Some(operation) => Err(format!("{operation} before the initial copy")),
    }
}
