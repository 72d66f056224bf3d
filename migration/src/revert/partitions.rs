//! The state of a partition from which a ZooKeeper-mode controller elects the right leader.

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::records::{LeaderRecovery, PartitionRecord};
use kraft_bridge_protocol::{NodeIds, PartitionEpoch};

use super::Revert;
use crate::legacy::paths::topic_path;

impl Revert<'_> {
    /// Returns a partition without a leader, so that its first leader starts a new leader epoch.
    pub(super) fn partition(
        &self,
        mut record: PartitionRecord,
        findings: &mut Vec<Finding>,
    ) -> PartitionRecord {
        let is_reassigning = !record.adding_replicas.is_empty() || !record.removing_replicas.is_empty();
        // KIP-455
        if is_reassigning && self.release.is_before(2, 4) {
            let topic = self.image.topics.name(record.topic_id).unwrap_or_default();
            let problem = format!("partition {} is being reassigned", record.partition_id);
            findings.push(Code::RevertReassignment.at(topic_path(topic), problem));
            (record.adding_replicas, record.removing_replicas) = Default::default();
        }
        // KIP-704
        if self.release.is_before(3, 2) {
            record.leader_recovery_state = LeaderRecovery::Recovered;
        }
        PartitionRecord {
            isr: usable_isr(&record),
            leader: None,
            // It is the version of the state znode. Brokers do not store it.
            partition_epoch: PartitionEpoch(0),
            eligible_leader_replicas: None,
            last_known_elr: None,
            ..record
        }
    }
}

/// Returns the replicas that may become the first leader.
///
/// With eligible leader replicas (KIP-966), a shutdown of all brokers empties every ISR. Each eligible replica has
/// the committed messages, but only the last leader also has those acknowledged with `acks=1`. A last leader that
/// is not eligible had an unclean shutdown, and is the last resort, as in KRaft.
pub fn usable_isr(record: &PartitionRecord) -> NodeIds {
    if !record.isr.is_empty() {
        return record.isr.clone();
    }
    let eligible = record.eligible_leader_replicas.clone().unwrap_or_default();
    let last_known = record.last_known_elr.clone().unwrap_or_default();
    match *last_known {
        [leader] if eligible.contains(&leader) => last_known,
        _ if eligible.is_empty() => last_known,
        _ => eligible,
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;

    use super::*;

    #[test]
    fn empty_isr_is_replaced_by_the_last_leader_if_that_is_eligible() {
        let ids = |ids: &[i32]| ids.iter().copied().map(NodeId).collect::<NodeIds>();
        let cases: [[&[i32]; 4]; 5] = [
            [&[1, 2], &[3], &[], &[1, 2]],
            [&[], &[1, 2], &[2], &[2]],
            [&[], &[1, 3], &[2], &[1, 3]],
            [&[], &[], &[2], &[2]],
            [&[], &[1, 2], &[], &[1, 2]],
        ];
        for [isr, eligible, last_known, expected] in cases {
            let record = PartitionRecord {
                isr: ids(isr),
                eligible_leader_replicas: Some(ids(eligible)),
                last_known_elr: Some(ids(last_known)),
                ..Default::default()
            };
            assert_eq!(usable_isr(&record), ids(expected), "{record:?}");
        }
    }
}
