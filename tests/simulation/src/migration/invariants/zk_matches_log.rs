//! KIP-866: ZooKeeper matches the log up to the offset in `/migration`, so a rollback loses nothing, and that
//! offset is committed. This holds after every request, so no batch is partially visible: each simulated
//! batch fits in one request.

use kraft_bridge_migration::testing::differences;

use super::migration_offset::log_end;
use super::{InvariantState, WriteContext};

pub(super) fn check(context: &WriteContext<'_>, _: &mut InvariantState) -> Result<(), String> {
    let Some(end) = log_end(context)? else {
        return Ok(());
    };
    let Some(image) = context.log.image_at(end) else {
        return Err(format!("no commit ends at {end:?}"));
    };
    // External writes are repaired later.
    if context.has_external_writers {
        return Ok(());
    }
    let zookeeper = context.tree.cluster(None);
    if let Some(record) = &zookeeper.direct_writes {
        return Err(format!(
            "a controller's own writes count as direct writes: {record:?}"
        ));
    }
    let differences = differences(&zookeeper, image);
    match differences.first() {
        None => Ok(()),
        Some(first) => Err(format!(
            "{} differences from the log at {end:?}; the first is {first:?}",
            differences.len()
        )),
    }
}
