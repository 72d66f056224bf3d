//! KIP-866: `/migration` names the last record that ZooKeeper holds; a controller that takes over goes on from there.

use kraft_bridge_migration::legacy::MigrationZnode;
use kraft_bridge_protocol::OffsetAndEpoch;

use super::{Memory, Written};

/// The furthest that `/migration` has been.
#[derive(Default)]
pub(super) struct Furthest {
    pub(super) end: Option<OffsetAndEpoch>,
}

/// Up to where ZooKeeper is said to hold the log.
pub(super) fn log_end(written: &Written<'_>) -> Result<Option<OffsetAndEpoch>, String> {
    let Some((data, _)) = written.tree.get("/migration") else {
        return Ok(None);
    };
    let migration = MigrationZnode::decode(data).map_err(|finding| finding.to_string())?;
    Ok(migration.log_end())
}

pub(super) fn check(written: &Written<'_>, memory: &mut Memory) -> Result<(), String> {
    let furthest = memory.forward.end;
    let end = log_end(written)?;
    if end.is_none() && written.log.replay.image().features.goes_back() {
        // It says nothing any more; what it said last counts for who gets the cluster back.
        return Ok(());
    }
    if end < furthest {
        return Err(format!("/migration said {furthest:?}, and says {end:?}"));
    }
    memory.forward.end = end;
    Ok(())
}
