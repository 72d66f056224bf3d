//! Generates broker and admin requests for topics and partitions.

use std::collections::BTreeSet;

use kraft_bridge_metadata::image::{BrokerRegistration, Partition};
use kraft_bridge_protocol::rpc::{
    AlterPartition, AlterPartitionReassignmentsRequest, AlterPartitionRequest, AlterPartitionTopic,
    AnyRequest, AssignReplicasToDirsRequest, AssignedDirectory, AssignedPartition, AssignedTopic,
    CreatableConfig, CreatablePartition, CreatableTopic, CreatePartitionsAssignment, CreatePartitionsRequest,
    CreatePartitionsTopic, CreateTopicsRequest, DeletableTopic, DeleteTopicsRequest, ElectLeadersRequest,
    InSyncReplica, ListPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
    TopicPartitions,
};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, PartitionEpoch, PartitionId};

use super::brokers::{directory, epoch};
use super::generator::{Generator, RequestBuilder, id};

pub(crate) fn generate(generator: &mut Generator<'_>) -> RequestBuilder {
    match generator.rng.u32(0..20) {
        0..5 => create(generator),
        5 => delete(generator),
        6 => create_partitions(generator),
        7..13 => alter(generator),
        13..16 => reassign(generator),
        16 => elect(generator),
        17 => assign(generator),
        18 => {
            Box::new(|_| AnyRequest::ListPartitionReassignments(ListPartitionReassignmentsRequest::default()))
        }
        _ => create_by_number(generator),
    }
}

/// Picks a partition id, usually an existing one.
fn pick_partition(generator: &mut Generator<'_>, topic: &str) -> PartitionId {
    let count = generator
        .image
        .topics
        .get(topic)
        .map_or(1, |topic| topic.partitions.len());
    let count = i32::try_from(count).unwrap();
    PartitionId(if generator.chance(4) {
        count
    } else {
        generator.rng.i32(0..count)
    })
}

fn config(generator: &mut Generator<'_>) -> (String, Option<String>) {
    let config = generator.pick(&[
        ("retention.ms", Some("1000")),
        ("cleanup.policy", Some("compact")),
        ("unclean.leader.election.enable", Some("true")),
        ("min.insync.replicas", Some("2")),
        ("min.insync.replicas", Some("0")),
        ("segment.bytes", Some("20")),
        ("no.such", Some("1")),
        ("retention.ms", None),
        ("max.compaction.lag.ms", Some("1")),
        ("leader.replication.throttled.replicas", Some("0:1,1:2")),
        ("message.format.version", Some("2.8")),
    ]);
    (config.0.to_owned(), config.1.map(str::to_owned))
}

/// Creates topics with explicit replica assignments.
fn create(generator: &mut Generator<'_>) -> RequestBuilder {
    let topics = (0..generator.rng.usize(1..=2))
        .map(|_| creatable(generator))
        .collect::<Vec<_>>();
    let validate_only = generator.chance(10);
    Box::new(move |_| {
        AnyRequest::CreateTopics(CreateTopicsRequest {
            topics: topics.clone(),
            validate_only,
            ..Default::default()
        })
    })
}

fn creatable(generator: &mut Generator<'_>) -> CreatableTopic {
    let name = generator.new_topic();
    let first = generator.some_brokers();
    let assignments = (0..generator.rng.i32(1..=3)).map(|index| {
        let mut broker_ids = generator.some_brokers();
        // Usually all partitions have the same replication factor.
        if !generator.chance(10) {
            broker_ids = first.clone();
            generator.rng.shuffle(&mut broker_ids);
        }
        CreatablePartition {
            partition_index: PartitionId(if generator.chance(3) { index + 1 } else { index }),
            broker_ids,
            ..Default::default()
        }
    });
    let assignments = assignments.collect();
    let configs = if generator.chance(30) {
        vec![config(generator)]
    } else {
        Vec::new()
    };
    let configs = configs.into_iter().map(|(name, value)| CreatableConfig {
        name,
        value,
        ..Default::default()
    });
    CreatableTopic {
        name,
        num_partitions: if generator.chance(4) { 1 } else { -1 },
        replication_factor: -1,
        assignments,
        configs: configs.collect(),
        ..Default::default()
    }
}

/// Creates a topic without assignments. Placement is random, so the request only validates.
fn create_by_number(generator: &mut Generator<'_>) -> RequestBuilder {
    let topic = CreatableTopic {
        name: generator.new_topic(),
        num_partitions: generator.pick(&[-1, 1, 3, 0, -2]),
        replication_factor: generator.pick(&[-1, 1, 3, 9, 0, -2]),
        ..Default::default()
    };
    Box::new(move |_| {
        AnyRequest::CreateTopics(CreateTopicsRequest {
            topics: vec![topic.clone()],
            validate_only: true,
            ..Default::default()
        })
    })
}

/// Deletes an existing topic.
pub(crate) fn delete_one(name: String) -> RequestBuilder {
    delete_all(vec![(name, false)])
}

fn delete(generator: &mut Generator<'_>) -> RequestBuilder {
    let targets: Vec<(String, bool)> = (0..generator.rng.usize(1..=2))
        .map(|_| (generator.topic(), generator.chance(50)))
        .collect();
    delete_all(targets)
}

/// Deletes topics by name or by id.
fn delete_all(targets: Vec<(String, bool)>) -> RequestBuilder {
    Box::new(move |side| {
        let topics = targets.iter().map(|(name, by_id)| match by_id {
            true => DeletableTopic {
                topic_id: id(side, name),
                ..Default::default()
            },
            false => DeletableTopic {
                name: Some(name.clone()),
                ..Default::default()
            },
        });
        AnyRequest::DeleteTopics(DeleteTopicsRequest {
            topics: topics.collect(),
            timeout_ms: 10_000,
            ..Default::default()
        })
    })
}

fn create_partitions(generator: &mut Generator<'_>) -> RequestBuilder {
    let name = generator.topic();
    let topic = generator.image.topics.get(&name);
    let count = topic.map_or(1, |topic| topic.partitions.len());
    let partitions = topic.into_iter().flat_map(|topic| topic.partitions.values());
    // During a reassignment, Kafka also counts the replicas that are being removed.
    let is_reassigning = partitions
        .clone()
        .any(|partition| partition.reassignment.is_some());
    let widths: BTreeSet<usize> = partitions.map(|partition| partition.replicas.len()).collect();
    // If replication factors differ, Kafka validates against an arbitrary partition.
    if is_reassigning || widths.len() > 1 {
        return alter(generator);
    }
    let width = widths.first().copied().unwrap_or(1);
    let mut broker_ids = generator.some_brokers();
    if !generator.chance(20) {
        broker_ids.truncate(width);
    }
    let added = generator.pick(&[1, 1, 1, 1, 2, 0, -1]);
    let growing = CreatePartitionsTopic {
        name,
        count: i32::try_from(count).unwrap() + added,
        assignments: Some(vec![CreatePartitionsAssignment {
            broker_ids,
            ..Default::default()
        }]),
        ..Default::default()
    };
    let validate_only = generator.chance(20);
    Box::new(move |_| {
        AnyRequest::CreatePartitions(CreatePartitionsRequest {
            topics: vec![growing.clone()],
            timeout_ms: 10_000,
            validate_only,
            ..Default::default()
        })
    })
}

/// Builds an AlterPartition request, usually from the leader.
fn alter(generator: &mut Generator<'_>) -> RequestBuilder {
    let name = generator.topic();
    let partition_index = pick_partition(generator, &name);
    let lookup = |generator: &Generator<'_>| -> Option<Partition> {
        generator
            .image
            .topics
            .get(&name)?
            .partitions
            .get(&partition_index)
            .cloned()
    };
    let current = lookup(generator);
    let leader = current
        .as_ref()
        .and_then(|current| current.leader)
        .unwrap_or(NodeId(1));
    let sender = if generator.chance(5) {
        generator.rng.i32(super::generator::BROKERS)
    } else {
        leader.0
    };
    let mut isr: Vec<NodeId> = current
        .as_ref()
        .map_or_else(Vec::new, |current| current.replicas.to_vec());
    generator.rng.shuffle(&mut isr);
    isr.truncate(generator.rng.usize(1..=3));
    if !isr.contains(&leader) && !generator.chance(10) {
        isr.push(leader);
    }
    if generator.chance(3) {
        isr = generator.some_brokers();
    }
    let (old_leader_epoch, old_epoch) = (generator.chance(4), generator.chance(4));
    let (is_stale, stale_isr_epochs) = (generator.chance(3), generator.chance(5));
    let leader_recovery_state = generator.pick(&[0, 0, 0, 0, 0, 0, 0, 1]);
    Box::new(move |side| {
        let topic = side.image().topics.get(&name);
        let current = topic.and_then(|topic| topic.partitions.get(&partition_index));
        let leader_epoch = current.map_or(0, |current| current.leader_epoch.0);
        let partition_epoch = current.map_or(0, |current| current.partition_epoch.0);
        let members = isr.iter().map(|id| InSyncReplica {
            broker_id: *id,
            broker_epoch: epoch(side, id.0, stale_isr_epochs),
            ..Default::default()
        });
        AnyRequest::AlterPartition(AlterPartitionRequest {
            broker_id: NodeId(sender),
            broker_epoch: epoch(side, sender, is_stale),
            topics: vec![AlterPartitionTopic {
                topic_id: id(side, &name),
                partitions: vec![AlterPartition {
                    partition_index,
                    leader_epoch: LeaderEpoch(leader_epoch - i32::from(old_leader_epoch)),
                    partition_epoch: PartitionEpoch(partition_epoch - i32::from(old_epoch)),
                    leader_recovery_state,
                    new_isr_with_epochs: members.collect(),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        })
    })
}

fn reassign(generator: &mut Generator<'_>) -> RequestBuilder {
    let name = generator.topic();
    let partition_index = pick_partition(generator, &name);
    let partition = generator
        .image
        .topics
        .get(&name)
        .and_then(|topic| topic.partitions.get(&partition_index));
    let reassignment = partition.and_then(|partition| partition.reassignment.clone());
    let replicas = match (reassignment, partition) {
        // A second reassignment only drops an original replica; otherwise Kafka loses part of the first.
        (Some(reassignment), Some(partition)) if generator.chance(40) => {
            let mut replicas = partition.replicas.to_vec();
            let first = replicas.iter().position(|id| !reassignment.adding.contains(id));
            first
                .map(|index| replicas.remove(index))
                .filter(|_| !replicas.is_empty())
                .map(|_| replicas)
        }
        (Some(_), _) => None,
        (None, _) if generator.chance(10) => None,
        (None, _) => Some(generator.some_brokers()),
    };
    // Only kraft-bridge lets a cordoned broker keep its replica.
    let keeps_cordoned = |id: &NodeId| {
        let broker = generator.image.brokers.get(id);
        broker.is_some_and(BrokerRegistration::is_cordoned)
            && partition.is_some_and(|partition| partition.replicas.contains(id))
    };
    let replicas = replicas.filter(|replicas| !replicas.iter().any(keeps_cordoned));
    let allow_replication_factor_change = !generator.release.is_4 || generator.chance(80);
    Box::new(move |_| {
        AnyRequest::AlterPartitionReassignments(AlterPartitionReassignmentsRequest {
            allow_replication_factor_change,
            topics: vec![ReassignableTopic {
                name: name.clone(),
                partitions: vec![ReassignablePartition {
                    partition_index,
                    replicas: replicas.clone(),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        })
    })
}

fn elect(generator: &mut Generator<'_>) -> RequestBuilder {
    let election_type = generator.pick(&[0, 0, 0, 1]);
    let topic = generator.topic();
    let partition = pick_partition(generator, &topic);
    let all_partitions = generator.chance(30);
    Box::new(move |_| {
        let selected = TopicPartitions {
            topic: topic.clone(),
            partitions: vec![partition],
            ..Default::default()
        };
        AnyRequest::ElectLeaders(ElectLeadersRequest {
            election_type,
            topic_partitions: (!all_partitions).then(|| vec![selected]),
            ..Default::default()
        })
    })
}

/// Builds a request that assigns a replica to one of the broker's log directories.
fn assign(generator: &mut Generator<'_>) -> RequestBuilder {
    let broker = generator.rng.i32(super::generator::BROKERS);
    let name = generator.topic();
    let partition_index = pick_partition(generator, &name);
    let known = generator.image.brokers.get(&NodeId(broker));
    // For a failed directory, Kafka changes the partition twice from the same state.
    let directories = known
        .map(|broker| broker.log_dirs.clone())
        .filter(|list| !list.is_empty());
    let directories = directories.unwrap_or_else(|| vec![directory(broker, 0)]);
    let directory_id = generator.pick(&directories);
    let is_stale = generator.chance(5);
    Box::new(move |side| {
        AnyRequest::AssignReplicasToDirs(AssignReplicasToDirsRequest {
            broker_id: NodeId(broker),
            broker_epoch: epoch(side, broker, is_stale),
            directories: vec![AssignedDirectory {
                id: directory_id,
                topics: vec![AssignedTopic {
                    topic_id: id(side, &name),
                    partitions: vec![AssignedPartition {
                        partition_index,
                        ..Default::default()
                    }],
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        })
    })
}
