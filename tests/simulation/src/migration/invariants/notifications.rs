//! KAFKA-16428: ZooKeeper-mode brokers learn of config and quota changes only through notifications. A
//! notification lost in a crash is never detected, so it must be written atomically with the change.

use kraft_bridge_migration::zk::MultiOp;
use kraft_bridge_migration::znode::ZnodeOp;

use super::{InvariantState, WriteContext};

/// Path prefixes whose changes require a notification.
const NOTIFIED_PREFIXES: [&str; 4] = [
    "/config/clients/",
    "/config/users/",
    "/config/brokers/",
    "/config/ips/",
];

pub(super) fn check(context: &WriteContext<'_>, _: &mut InvariantState) -> Result<(), String> {
    let planned = || {
        context.writes.iter().filter_map(|write| match write {
            MultiOp::Planned(operation) => Some(&**operation),
            _ => None,
        })
    };
    for operation in planned() {
        let path = operation.path();
        let is_config = NOTIFIED_PREFIXES.iter().any(|kind| path.starts_with(kind));
        // Empty parent znodes contain no config.
        if !is_config || operation.data().is_empty() {
            continue;
        }
        let entity = path.trim_start_matches("/config/");
        let is_notified = planned().any(|other| {
            matches!(other, ZnodeOp::Notify { .. })
                && serde_json::from_slice::<serde_json::Value>(other.data())
                    .is_ok_and(|change| change["entity_path"] == entity)
        });
        if !is_notified {
            return Err(format!("{path} changed without a notification"));
        }
    }
    Ok(())
}
