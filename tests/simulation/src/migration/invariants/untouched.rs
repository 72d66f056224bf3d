//! KAFKA-17146: until ZooKeeper is copied nothing in the log says what a cluster holds, and whoever writes it back deletes all.

use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_migration::zk::Write;
use kraft_bridge_migration::znode::Operation;

use super::{Memory, Written};

/// What belongs to the role.
const ROLE: [&str; 2] = ["/controller", "/migration"];

pub(super) fn check(written: &Written<'_>, _: &mut Memory) -> Result<(), String> {
    if written.log.replay.image().features.migration_state == Some(MigrationState::Migration) {
        return Ok(());
    }
    let mut planned = written.writes.iter().filter_map(|write| match write {
        Write::Planned(operation) => Some(&**operation),
        _ => None,
    });
    // Empty znodes at the top are what every controller makes.
    let is_of_cluster = |operation: &&Operation| {
        let is_made = matches!(operation, Operation::Create { data, .. } if data.is_empty());
        !is_made && !ROLE.contains(&operation.path())
    };
    match planned.find(is_of_cluster) {
        None => Ok(()),
        Some(operation) => Err(format!("{operation}, and nothing is copied yet")),
    }
}
