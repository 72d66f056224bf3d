//! Random admin requests sent to the controllers during a migration.

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::rpc::{
    AclCreation, AclFilter, AlterClientQuotasRequest, AlterPartitionReassignmentsRequest, AlterableConfig,
    AlterableResource, AnyRequest, CreatableConfig, CreatableTopic, CreateAclsRequest,
    CreatePartitionsRequest, CreatePartitionsTopic, CreateTopicsRequest, DeletableTopic, DeleteAclsRequest,
    DeleteTopicsRequest, IncrementalAlterConfigsRequest, QuotaAlteration, QuotaChange, QuotaEntityName,
    ReassignablePartition, ReassignableTopic,
};
use kraft_bridge_protocol::{NodeId, PartitionId};

use super::cluster::broker;
use crate::random::Random;

/// Topic names, which are reused.
const TOPICS: [&str; 5] = ["new-1", "new-2", "new-3", "new-4", "new-5"];
/// Names of clients and users.
const CLIENTS: [&str; 4] = ["old", "app 1", "CN=a*b", "new"];
const PRINCIPALS: [&str; 3] = ["User:old", "User:new", "User:*"];
/// Wire codes of resource types, config operations, pattern types, ACL operations and permissions.
const TOPIC: i8 = 2;
const SET: i8 = 0;
const DELETE: i8 = 1;
const PATTERNS: [i8; 2] = [3, 4];
const OPERATIONS: [i8; 3] = [3, 4, 8];
const ALLOW: i8 = 3;
const ANY: i8 = 1;

/// Generates a random admin request for the current image.
pub(super) fn random_request(random: &mut Random, image: &MetadataImage, brokers: usize) -> AnyRequest {
    let names: Vec<&str> = image.topics.iter().map(|(name, _)| name).collect();
    let name = random.pick(&TOPICS);
    let existing = if names.is_empty() {
        name
    } else {
        random.pick(&names)
    };
    match random.between(0, 15) {
        0..=3 => create(name, random, brokers),
        4..=5 => AnyRequest::DeleteTopics(DeleteTopicsRequest {
            topics: vec![DeletableTopic {
                name: Some(existing.to_owned()),
                ..Default::default()
            }],
            ..Default::default()
        }),
        6..=7 => configure(existing, random),
        8 => grow(existing, image),
        9 => reassign(existing, random, brokers),
        10..=12 => alter_quota(random),
        13..=14 => create_acls(random),
        _ => delete_acls(random),
    }
}

fn random_replicas(random: &mut Random, brokers: usize) -> Vec<NodeId> {
    let (first, count) = (random.index(brokers), 1 + random.index(brokers));
    (0..count).map(|next| broker((first + next) % brokers)).collect()
}

fn create(name: &str, random: &mut Random, brokers: usize) -> AnyRequest {
    let replicas = i16::try_from(1 + random.index(brokers)).expect("the number is small");
    let configs = random.chance(400).then(|| CreatableConfig {
        name: "retention.ms".to_owned(),
        value: Some(random.between(1000, 9000).to_string()),
        ..Default::default()
    });
    AnyRequest::CreateTopics(CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: name.to_owned(),
            num_partitions: i32::try_from(random.between(1, 4)).expect("the number is small"),
            replication_factor: replicas,
            configs: configs.into_iter().collect(),
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn configure(topic: &str, random: &mut Random) -> AnyRequest {
    let value = random.between(1000, 9000).to_string();
    let config_operation = random.pick(&[SET, SET, DELETE]);
    AnyRequest::IncrementalAlterConfigs(IncrementalAlterConfigsRequest {
        resources: vec![AlterableResource {
            resource_type: TOPIC,
            resource_name: topic.to_owned(),
            configs: vec![AlterableConfig {
                name: random.pick(&["retention.ms", "segment.ms"]).to_owned(),
                config_operation,
                value: Some(value).filter(|_| config_operation == SET),
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn grow(topic: &str, image: &MetadataImage) -> AnyRequest {
    let partitions = image.topics.get(topic).map_or(0, |topic| topic.partitions.len());
    AnyRequest::CreatePartitions(CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic {
            name: topic.to_owned(),
            count: i32::try_from(partitions + 1).expect("the number is small"),
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn reassign(topic: &str, random: &mut Random, brokers: usize) -> AnyRequest {
    let replicas = random.chance(800).then(|| random_replicas(random, brokers));
    AnyRequest::AlterPartitionReassignments(AlterPartitionReassignmentsRequest {
        topics: vec![ReassignableTopic {
            name: topic.to_owned(),
            partitions: vec![ReassignablePartition {
                partition_index: PartitionId(0),
                replicas,
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn alter_quota(random: &mut Random) -> AnyRequest {
    let part = |kind: &str, name: &str| QuotaEntityName {
        entity_type: kind.to_owned(),
        entity_name: Some(name.to_owned()),
        ..Default::default()
    };
    let name = random.pick(&CLIENTS);
    let entity = match random.between(0, 2) {
        0 => vec![part("client-id", name)],
        1 => vec![part("user", name)],
        _ => vec![part("user", name), part("client-id", random.pick(&CLIENTS))],
    };
    AnyRequest::AlterClientQuotas(AlterClientQuotasRequest {
        entries: vec![QuotaAlteration {
            entity,
            ops: vec![QuotaChange {
                key: random
                    .pick(&["producer_byte_rate", "consumer_byte_rate"])
                    .to_owned(),
                value: 1000.0 * f64::from(u32::try_from(random.between(1, 9)).expect("the number is small")),
                remove: random.chance(400),
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn create_acls(random: &mut Random) -> AnyRequest {
    let creation = |random: &mut Random| AclCreation {
        resource_type: TOPIC,
        resource_name: random.pick(&["old-0", "new-1"]).to_owned(),
        resource_pattern_type: random.pick(&PATTERNS),
        principal: random.pick(&PRINCIPALS).to_owned(),
        host: "*".to_owned(),
        operation: random.pick(&OPERATIONS),
        permission_type: ALLOW,
        ..Default::default()
    };
    AnyRequest::CreateAcls(CreateAclsRequest {
        creations: vec![creation(random), creation(random)],
        ..Default::default()
    })
}

fn delete_acls(random: &mut Random) -> AnyRequest {
    AnyRequest::DeleteAcls(DeleteAclsRequest {
        filters: vec![AclFilter {
            resource_type_filter: TOPIC,
            resource_name_filter: None,
            pattern_type_filter: ANY,
            principal_filter: Some(random.pick(&PRINCIPALS).to_owned()),
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
            ..Default::default()
        }],
        ..Default::default()
    })
}
