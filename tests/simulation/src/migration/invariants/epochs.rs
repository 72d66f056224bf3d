//! KIP-866: ZooKeeper-mode brokers reject a controller whose epoch is lower than one they have seen.

use super::{InvariantState, WriteContext};
use crate::migration::cluster::CONTROLLER_EPOCH;

/// The highest value of `/controller_epoch` so far.
pub(super) struct HighestEpoch(i32);

impl Default for HighestEpoch {
    /// Returns the initial ZooKeeper controller epoch.
    fn default() -> HighestEpoch {
        HighestEpoch(CONTROLLER_EPOCH)
    }
}

pub(super) fn check(context: &WriteContext<'_>, state: &mut InvariantState) -> Result<(), String> {
    let HighestEpoch(highest) = &mut state.epochs;
    let (data, _) = context
        .tree
        .get("/controller_epoch")
        .ok_or("/controller_epoch does not exist")?;
    let text = String::from_utf8_lossy(data);
    let epoch: i32 = text
        .parse()
        .map_err(|_| format!("/controller_epoch is malformed: {text}"))?;
    if epoch < *highest {
        return Err(format!("/controller_epoch decreased from {highest} to {epoch}"));
    }
    *highest = epoch;
    Ok(())
}
