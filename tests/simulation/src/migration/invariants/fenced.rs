//! KIP-866, KAFKA-6082: claiming controller leadership fences all writes of earlier controllers, even those
//! in flight.

use kraft_bridge_migration::legacy::ControllerZnode;

use super::{InvariantState, WriteContext};

/// The latest quorum epoch in which leadership was claimed.
#[derive(Default)]
pub(super) struct ClaimedEpoch(i32);

pub(super) fn check(context: &WriteContext<'_>, state: &mut InvariantState) -> Result<(), String> {
    let ClaimedEpoch(claimed) = &mut state.fenced;
    if context.writer.epoch.0 < *claimed {
        return Err(format!("leadership was already claimed in epoch {claimed}"));
    }
    let controller = context.tree.get("/controller");
    let controller = controller.and_then(|(data, _)| ControllerZnode::decode(data).ok());
    *claimed = (*claimed).max(controller.and_then(|znode| znode.kraft_epoch).unwrap_or(0));
    Ok(())
}
