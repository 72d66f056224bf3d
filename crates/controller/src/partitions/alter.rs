//! AlterPartition: a partition leader changes its ISR.
//!
//! Source: KIP-497; KIP-704, KIP-841, KIP-903.

use itertools::Itertools;
use kraft_bridge_metadata::image::Partition;
use kraft_bridge_metadata::records::LeaderRecovery;
use kraft_bridge_protocol::rpc::{
    AlterPartition, AlterPartitionRequest, AlterPartitionResponse, AlterPartitionTopicResponse,
    AlteredPartition, ErrorCode, InSyncReplica,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, NodeIds, Uuid};

use super::PartitionChangeBuilder;
use crate::brokers::check_epoch;
use crate::draft::Draft;

/// Handles AlterPartition.
pub(crate) fn alter(
    draft: &mut Draft<'_>,
    request: &AlterPartitionRequest,
) -> Result<AlterPartitionResponse, ErrorCode> {
    check_epoch(draft, request.broker_id, request.broker_epoch)?;
    let mut topics = Vec::with_capacity(request.topics.len());
    for topic in &request.topics {
        let partitions = topic.partitions.iter().map(|partition| {
            let altered = alter_one(draft, request.broker_id, topic.topic_id, partition);
            altered.unwrap_or_else(|error_code| AlteredPartition {
                partition_index: partition.partition_index,
                error_code,
                ..Default::default()
            })
        });
        topics.push(AlterPartitionTopicResponse {
            topic_id: topic.topic_id,
            partitions: partitions.collect(),
            ..Default::default()
        });
    }
    Ok(AlterPartitionResponse {
        topics,
        ..Default::default()
    })
}

fn alter_one(
    draft: &mut Draft<'_>,
    leader: NodeId,
    topic_id: Uuid,
    requested: &AlterPartition,
) -> Result<AlteredPartition, ErrorCode> {
    let (topics, index) = (&draft.image.topics, requested.partition_index);
    let name = topics.name(topic_id).ok_or(ErrorCode::UnknownTopicId)?;
    let current = topics.partition(topic_id, index);
    let current = current.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let isr = members(requested);
    let ids: NodeIds = isr.iter().map(|member| member.broker_id).collect();
    let recovery =
        LeaderRecovery::from_code(requested.leader_recovery_state).ok_or(ErrorCode::InvalidRequest)?;
    check_epochs(current, leader, requested)?;
    check_isr(current, leader, &ids, recovery)?;
    check_members(draft, &isr)?;

    let change = PartitionChangeBuilder::new(draft, topic_id, index, draft.election(name));
    let change = change
        .expect("the partition was looked up above")
        .with_isr(ids, recovery);
    if let Some(record) = change.build() {
        draft.push(record);
    }
    let updated = draft.image.topics.partition(topic_id, index);
    let updated = updated.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    // Completing a reassignment may move the leadership. The change is written regardless.
    if updated.leader != Some(leader) {
        return Err(ErrorCode::NewLeaderElected);
    }
    Ok(AlteredPartition {
        partition_index: requested.partition_index,
        leader_id: updated.leader,
        leader_epoch: updated.leader_epoch,
        isr: updated.isr.to_vec(),
        leader_recovery_state: updated.recovery.code(),
        partition_epoch: updated.partition_epoch,
        ..Default::default()
    })
}

/// Returns the requested ISR. Before version 3 it has no broker epochs.
fn members(requested: &AlterPartition) -> Vec<InSyncReplica> {
    let without_epoch = requested.new_isr.iter().map(|broker_id| InSyncReplica {
        broker_id: *broker_id,
        ..Default::default()
    });
    without_epoch
        .chain(requested.new_isr_with_epochs.iter().cloned())
        .collect()
}

/// An epoch ahead of this controller's means that a newer controller exists (KAFKA-14154).
fn check_epochs(current: &Partition, leader: NodeId, requested: &AlterPartition) -> Result<(), ErrorCode> {
    if mutant!(AcceptsStaleLeader) {
        return Ok(());
    }
    if requested.leader_epoch > current.leader_epoch || requested.partition_epoch > current.partition_epoch {
        return Err(ErrorCode::NotController);
    }
    if requested.leader_epoch < current.leader_epoch {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    if current.leader != Some(leader) {
        return Err(ErrorCode::InvalidRequest);
    }
    if requested.partition_epoch < current.partition_epoch && !mutant!(AcceptsStalePartitionEpoch) {
        return Err(ErrorCode::InvalidUpdateVersion);
    }
    Ok(())
}

fn check_isr(
    current: &Partition,
    leader: NodeId,
    isr: &[NodeId],
    recovery: LeaderRecovery,
) -> Result<(), ErrorCode> {
    let are_replicas = isr.iter().all(|id| current.replicas.contains(id));
    let is_recovering = recovery == LeaderRecovery::Recovering;
    let is_invalid = !are_replicas
        || !isr.contains(&leader)
        || !isr.iter().all_unique()
        || is_recovering && (isr.len() > 1 || current.recovery == LeaderRecovery::Recovered);
    if is_invalid {
        Err(ErrorCode::InvalidRequest)
    } else {
        Ok(())
    }
}

/// Checks that each member is eligible for the ISR (KAFKA-13916) and has a current broker epoch.
fn check_members(draft: &Draft<'_>, isr: &[InSyncReplica]) -> Result<(), ErrorCode> {
    let is_eligible = |member: &InSyncReplica| {
        draft.image.brokers.get(&member.broker_id).is_some_and(|broker| {
            let epoch_matches =
                member.broker_epoch == BrokerEpoch(-1) || member.broker_epoch == broker.broker_epoch;
            epoch_matches && !broker.fenced && !broker.in_controlled_shutdown
        })
    };
    if isr.iter().all(is_eligible) || mutant!(AddsFencedToIsr) {
        Ok(())
    } else {
        Err(ErrorCode::IneligibleReplica)
    }
}
