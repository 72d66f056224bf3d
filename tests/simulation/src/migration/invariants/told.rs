//! KAFKA-16428, and a crash between a write and its notification: brokers in ZooKeeper mode learn that configs and quotas have
//! changed by a notification alone, and nobody finds out later that one is missing.

use kraft_bridge_migration::zk::Write;
use kraft_bridge_migration::znode::Operation;

use super::{Memory, Written};

/// Whose changes brokers hear of so.
const TOLD: [&str; 4] = [
    "/config/clients/",
    "/config/users/",
    "/config/brokers/",
    "/config/ips/",
];

pub(super) fn check(written: &Written<'_>, _: &mut Memory) -> Result<(), String> {
    let planned = || {
        written.writes.iter().filter_map(|write| match write {
            Write::Planned(operation) => Some(&**operation),
            _ => None,
        })
    };
    for operation in planned() {
        let path = operation.path();
        let is_config = TOLD.iter().any(|kind| path.starts_with(kind));
        // Znodes that only have others below them say nothing.
        if !is_config || operation.data().is_empty() {
            continue;
        }
        let entity = path.trim_start_matches("/config/");
        let is_told = planned().any(|other| {
            matches!(other, Operation::Notify { .. })
                && serde_json::from_slice::<serde_json::Value>(other.data())
                    .is_ok_and(|change| change["entity_path"] == entity)
        });
        if !is_told {
            return Err(format!("{path} has changed, and no broker hears of it"));
        }
    }
    Ok(())
}
