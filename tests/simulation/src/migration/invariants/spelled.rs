//! KAFKA-16411: brokers in ZooKeeper mode look for the quotas of a user or client under its sanitized name, and nowhere else.

use kraft_bridge_migration::zk::Write;
use kraft_bridge_migration::znode::{Operation, sanitizer};

use super::{Memory, Written};

/// Below which names are sanitized.
const NAMED: [&str; 2] = ["/config/clients/", "/config/users/"];

pub(super) fn check(written: &Written<'_>, _: &mut Memory) -> Result<(), String> {
    for write in written.writes {
        if let Write::Planned(operation) = write
            && let Operation::Create { path, .. } = &**operation
            && let Some(names) = NAMED.iter().find_map(|kind| path.strip_prefix(kind))
            && !names.split('/').all(is_sanitized)
        {
            return Err(format!("no broker looks for {path}"));
        }
    }
    Ok(())
}

fn is_sanitized(name: &str) -> bool {
    name == "<default>" || sanitizer::decode(name).is_some_and(|plain| sanitizer::encode(&plain) == name)
}
