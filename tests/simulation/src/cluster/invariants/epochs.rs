//! KIP-497, KAFKA-15021: every change increments the partition epoch, and a leader change increases the
//! leader epoch.

use super::{CommitContext, Leaders};

pub(super) fn check(committed: &CommitContext<'_>, _: &mut Leaders) -> Result<(), String> {
    let (Some(old), Some((_, new))) = (&committed.old_partition, committed.partition()) else {
        return Ok(());
    };
    if new.partition_epoch.0 != old.partition_epoch.0 + 1 {
        return Err(format!(
            "partition epoch {} follows {}",
            new.partition_epoch, old.partition_epoch
        ));
    }
    let needs_epoch = new.leader != old.leader && new.leader.is_some();
    if new.leader_epoch < old.leader_epoch || needs_epoch && new.leader_epoch == old.leader_epoch {
        return Err(format!(
            "leader epoch {} follows {}",
            new.leader_epoch, old.leader_epoch
        ));
    }
    Ok(())
}
