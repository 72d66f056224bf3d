//! KIP-866: `/migration` identifies the last record written to ZooKeeper. A new active controller resumes
//! from there.

use kraft_bridge_migration::legacy::MigrationZnode;
use kraft_bridge_protocol::OffsetAndEpoch;

use super::{InvariantState, WriteContext};

/// The highest offset in `/migration` so far.
#[derive(Default)]
pub(super) struct HighestOffset {
    pub(super) end: Option<OffsetAndEpoch>,
}

/// Returns the log position recorded in `/migration`, if any.
pub(super) fn log_end(context: &WriteContext<'_>) -> Result<Option<OffsetAndEpoch>, String> {
    let Some((data, _)) = context.tree.get("/migration") else {
        return Ok(None);
    };
    let migration = MigrationZnode::decode(data).map_err(|finding| finding.to_string())?;
    Ok(migration.log_end())
}

pub(super) fn check(context: &WriteContext<'_>, state: &mut InvariantState) -> Result<(), String> {
    let highest = state.migration_offset.end;
    let end = log_end(context)?;
    if end.is_none() && context.log.replay.image().features.is_rolling_back() {
        // A rollback clears the offset. Keep the last value for the rollback invariant.
        return Ok(());
    }
    if end < highest {
        return Err(format!(
            "the offset in /migration decreased from {highest:?} to {end:?}"
        ));
    }
    state.migration_offset.end = end;
    Ok(())
}
