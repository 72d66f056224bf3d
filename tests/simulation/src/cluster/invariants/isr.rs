//! KIP-497, KIP-841, KIP-903: a broker that joins an ISR is unfenced and has all acknowledged records. An ISR
//! is never empty unless ELR is enabled (KIP-966).

use kraft_bridge_protocol::NodeId;

use super::{CommitContext, Leaders};
use crate::cluster::{PartitionKey, broker_index};

pub(super) fn check(committed: &CommitContext<'_>, _: &mut Leaders) -> Result<(), String> {
    let Some((key, new)) = committed.partition() else {
        return Ok(());
    };
    if let Some(non_replica) = new.isr.iter().find(|id| !new.replicas.contains(id)) {
        return Err(format!("broker {non_replica} is in the ISR but is not a replica"));
    }
    if new.isr.is_empty() && !committed.has_elr {
        return Err("the ISR is empty".to_owned());
    }
    let before = committed.old_partition.as_ref().map_or(&[][..], |old| &old.isr);
    for id in new.isr.iter().filter(|id| !before.contains(id)) {
        check_member(committed, key, *id)?;
    }
    let mut candidates = new.isr.iter().chain(new.eligible_leader_replicas());
    let has_all = |id: &NodeId| {
        let records = committed.brokers[broker_index(*id)].records(key);
        committed.acked.is_in(key, records)
    };
    let no_candidates = new.isr.is_empty() && new.eligible_leader_replicas().is_empty();
    if no_candidates || candidates.any(has_all) {
        Ok(())
    } else {
        Err("no eligible leader has all acknowledged records".to_owned())
    }
}

fn check_member(committed: &CommitContext<'_>, key: PartitionKey, id: NodeId) -> Result<(), String> {
    let registration = committed.image.brokers.get(&id);
    if registration.is_none_or(|broker| broker.fenced) {
        return Err(format!("broker {id} joins the ISR while fenced"));
    }
    if committed.has_all_acked(key, id) {
        Ok(())
    } else {
        Err(format!(
            "broker {id} joins the ISR without all acknowledged records"
        ))
    }
}
