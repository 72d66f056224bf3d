//! KAFKA-16411: ZooKeeper-mode brokers look up user and client quotas only under the sanitized name.

use kraft_bridge_migration::zk::MultiOp;
use kraft_bridge_migration::znode::{ZnodeOp, sanitizer};

use super::{InvariantState, WriteContext};

/// Path prefixes under which names are sanitized.
const SANITIZED_PREFIXES: [&str; 2] = ["/config/clients/", "/config/users/"];

pub(super) fn check(context: &WriteContext<'_>, _: &mut InvariantState) -> Result<(), String> {
    for write in context.writes {
        if let MultiOp::Planned(operation) = write
            && let ZnodeOp::Create { path, .. } = &**operation
            && let Some(names) = SANITIZED_PREFIXES.iter().find_map(|kind| path.strip_prefix(kind))
            && !names.split('/').all(is_sanitized)
        {
            return Err(format!("{path} is not sanitized"));
        }
    }
    Ok(())
}

fn is_sanitized(name: &str) -> bool {
    name == "<default>" || sanitizer::decode(name).is_some_and(|plain| sanitizer::encode(&plain) == name)
}
