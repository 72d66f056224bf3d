//! KIP-631, KIP-966: each leader epoch has one leader, which has all acknowledged records.

use std::collections::BTreeMap;

use kraft_bridge_protocol::{LeaderEpoch, NodeId};

use super::CommitContext;
use crate::cluster::PartitionKey;

/// The leader of each partition in each leader epoch.
#[derive(Debug, Default)]
pub(in crate::cluster) struct Leaders(BTreeMap<(PartitionKey, LeaderEpoch), NodeId>);

pub(super) fn check(committed: &CommitContext<'_>, leaders: &mut Leaders) -> Result<(), String> {
    let Some((key, new)) = committed.partition() else {
        return Ok(());
    };
    let Some(leader) = new.leader else { return Ok(()) };
    let first = *leaders.0.entry((key, new.leader_epoch)).or_insert(leader);
    if first != leader {
        return Err(format!(
            "both {first} and {leader} are leaders in epoch {}",
            new.leader_epoch
        ));
    }
    if !new.isr.contains(&leader) {
        return Err(format!("leader {leader} is not in the ISR {:?}", new.isr));
    }
    if !committed.has_all_acked(key, leader) {
        return Err(format!("leader {leader} does not have all acknowledged records"));
    }
    Ok(())
}
