//! Property tests: changing any one record is reported under the affected entity.

use kraft_bridge_metadata::acls::{Acl, ResourcePattern};
use kraft_bridge_metadata::records::{AclPermission, ConfigResource, LeaderRecovery, MetadataRecord};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, NodeIds, ProducerId, Timestamp, Uuid};
use proptest::prelude::*;
use proptest::sample::Index;

use super::equal_pairs::any_side;
use crate::diff::Entity;
use crate::testing::{ClusterPair, any_legacy_cluster};

/// A changed record (`None` removes it), the affected entity, and whether the digest must change.
struct Mutation {
    record: Option<MetadataRecord>,
    entity: Entity,
    changes_digest: bool,
}

fn changed(record: impl Into<MetadataRecord>, entity: Entity) -> Mutation {
    Mutation {
        record: Some(record.into()),
        entity,
        changes_digest: true,
    }
}

/// Returns the mutation selected by `choice`; `None` if the record has no meaningful mutation.
fn mutation(pair: &ClusterPair, index: usize, choice: u8) -> Option<Mutation> {
    let records = &pair.records;
    let removed = |entity| Mutation {
        record: None,
        entity,
        changes_digest: true,
    };
    Some(match &records[index] {
        MetadataRecord::Partition(record) => {
            let topic = records.iter().find_map(|other| match other {
                MetadataRecord::Topic(topic) if topic.topic_id == record.topic_id => Some(topic.name.clone()),
                _ => None,
            })?;
            let observed = &pair.cluster.topics[&topic].partitions[&record.partition_id];
            let entity = Entity::Partition(topic, record.partition_id);
            let mut record = record.clone();
            let non_replica = NodeId(99);
            match choice % 8 {
                0 => return Some(removed(entity)),
                1 => record.replicas.rotate_left(1),
                2 if record.leader_epoch.0 > 0 => {
                    record.leader_epoch = LeaderEpoch(record.leader_epoch.0 - 1)
                }
                3 => record.leader_epoch = LeaderEpoch(record.leader_epoch.0 + 1),
                // The ISR is empty in ZooKeeper too, so this would not be a difference.
                4 if observed.has_single_replica_and_empty_isr() => return None,
                4 => match &mut record.eligible_leader_replicas {
                    Some(eligible) => drop_last(eligible),
                    None => drop_last(&mut record.isr),
                },
                5 => record.leader_recovery_state = flipped(record.leader_recovery_state),
                6 => add(&mut record.adding_replicas, non_replica),
                _ => add(&mut record.isr, non_replica),
            }
            changed(record, entity)
        }
        MetadataRecord::Config(record) => {
            let entity = match record.resource_type {
                ConfigResource::Topic => {
                    Entity::TopicConfig(record.resource_name.clone(), record.name.clone())
                }
                // With eligible leader replicas, the migration sets this config itself.
                _ if record.name == "min.insync.replicas" => return None,
                _ => Entity::BrokerConfig(record.resource_name.parse().ok(), record.name.clone()),
            };
            let changes_digest = choice.is_multiple_of(2) || !record.name.ends_with("password");
            let mut record = record.clone();
            record.value = record.value.map(|value| value + "0");
            let record = (choice % 2 == 1).then_some(record.into());
            Mutation {
                record,
                entity,
                changes_digest,
            }
        }
        MetadataRecord::ClientQuota(record) => {
            let mut record = record.clone();
            record.value += 0.5;
            let entity = quota(&record)?;
            let record = (choice % 2 == 1).then_some(record.into());
            Mutation {
                record,
                entity,
                changes_digest: true,
            }
        }
        MetadataRecord::UserScramCredential(record) => {
            let entity = Entity::Scram(record.name.clone(), record.mechanism);
            let mut record = record.clone();
            match choice % 4 {
                0 => return Some(removed(entity)),
                1 => record.iterations += 1,
                2 => record.salt.0.push(1),
                _ => record.server_key.0[0] ^= 1,
            }
            Mutation {
                record: Some(record.into()),
                entity,
                changes_digest: choice % 4 == 1,
            }
        }
        MetadataRecord::AccessControlEntry(record) => {
            let mut changed_record = record.clone();
            match choice % 3 {
                0 => return Some(removed(acl(record))),
                1 => changed_record.host.push('7'),
                _ => changed_record.permission_type = opposite(record.permission_type),
            }
            let is_duplicate = |other: &MetadataRecord| match other {
                MetadataRecord::AccessControlEntry(other) => acl(other) == acl(&changed_record),
                _ => false,
            };
            // If the change creates a duplicate, it is equivalent to removing the entry.
            if records.iter().any(is_duplicate) {
                return Some(removed(acl(record)));
            }
            changed(changed_record, acl(record))
        }
        MetadataRecord::DelegationToken(record) => {
            let entity = Entity::Token(record.token_id.clone());
            let mut record = record.clone();
            match choice % 4 {
                0 => return Some(removed(entity)),
                1 => record.owner.push('x'),
                2 => record.renewers.push("User:mallory".to_owned()),
                _ => record.expiration_timestamp = Timestamp(record.expiration_timestamp.0 - 1),
            }
            changed(record, entity)
        }
        MetadataRecord::ProducerIds(record) => {
            let mut record = record.clone();
            record.next_producer_id = ProducerId(record.next_producer_id.0 - 1);
            let record = (choice % 2 == 1).then_some(record.into());
            Mutation {
                record,
                entity: Entity::ProducerIds,
                changes_digest: true,
            }
        }
        _ => return None,
    })
}

fn add(ids: &mut NodeIds, id: NodeId) {
    *ids = ids.iter().copied().chain([id]).collect();
}

fn drop_last(ids: &mut NodeIds) {
    let last = ids.last().copied();
    ids.retain(|id| Some(*id) != last);
}

fn flipped(recovery: LeaderRecovery) -> LeaderRecovery {
    match recovery {
        LeaderRecovery::Recovered => LeaderRecovery::Recovering,
        LeaderRecovery::Recovering => LeaderRecovery::Recovered,
    }
}

fn opposite(permission: AclPermission) -> AclPermission {
    match permission {
        AclPermission::Allow => AclPermission::Deny,
        AclPermission::Deny => AclPermission::Allow,
    }
}

fn acl(record: &kraft_bridge_metadata::records::AccessControlEntryRecord) -> Entity {
    Entity::Acl(
        ResourcePattern {
            resource_type: record.resource_type,
            pattern_type: record.pattern_type,
            name: record.resource_name.clone(),
        },
        Acl {
            principal: record.principal.clone(),
            host: record.host.clone(),
            operation: record.operation,
            permission: record.permission_type,
        },
    )
}

fn quota(record: &kraft_bridge_metadata::records::ClientQuotaRecord) -> Option<Entity> {
    use crate::legacy::{QuotaEntity, QuotaName};
    let name = |kind: &str| {
        let part = record.entity.iter().find(|part| part.entity_type == kind)?;
        Some(
            part.entity_name
                .clone()
                .map_or(QuotaName::Default, QuotaName::Named),
        )
    };
    let entity = match (name("user"), name("client-id"), name("ip")) {
        (Some(user), Some(client), _) => QuotaEntity::UserClient(user, client),
        (Some(user), None, _) => QuotaEntity::User(user),
        (None, Some(client), _) => QuotaEntity::Client(client),
        (None, None, ip) => QuotaEntity::Ip(ip?),
    };
    Some(Entity::Quota(entity, record.key.clone()))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, ..ProptestConfig::default() })]

    #[test]
    fn one_change_is_reported_under_its_entity(
        znodes in any_legacy_cluster(),
        side in any_side(),
        index: Index,
        choice: u8,
    ) {
        let mut pair = ClusterPair::equal(&znodes, side);
        let before = pair.compare();
        let index = index.index(pair.records.len());
        let Some(mutation) = mutation(&pair, index, choice) else { return Ok(()) };
        let unchanged = mutation.record.as_ref() == Some(&pair.records[index]);
        match mutation.record {
            Some(record) => pair.records[index] = record,
            None => drop(pair.records.remove(index)),
        }
        let after = pair.compare();
        let name = mutation.entity.to_string();
        let named = after.differences.iter().filter(|difference| difference.entity == name).count();
        if unchanged {
            prop_assert_eq!(&after, &before);
            return Ok(());
        }
        prop_assert!(named >= 1, "{}: {:?}", name, after.differences);
        prop_assert_eq!(named, after.differences.len(), "{:?}", after.differences);
        prop_assert_eq!(&after.zookeeper.digest, &before.zookeeper.digest);
        prop_assert_eq!(after.kraft.digest != before.kraft.digest, mutation.changes_digest);
    }

    #[test]
    fn lost_topic_or_changed_id_is_reported(znodes in any_legacy_cluster(), side in any_side(), index: Index, lost: bool) {
        let mut pair = ClusterPair::equal(&znodes, side);
        let topics: Vec<(String, Uuid)> = pair.records.iter().filter_map(|record| match record {
            MetadataRecord::Topic(topic) => Some((topic.name.clone(), topic.topic_id)),
            _ => None,
        }).collect();
        if topics.is_empty() {
            return Ok(());
        }
        let (name, id) = &topics[index.index(topics.len())];
        pair.records.retain_mut(|record| match record {
            MetadataRecord::Topic(topic) if topic.topic_id == *id => { topic.topic_id = Uuid([3; 16]); !lost }
            MetadataRecord::Partition(partition) if partition.topic_id == *id => { partition.topic_id = Uuid([3; 16]); !lost }
            MetadataRecord::Config(config) => !(lost && config.resource_type == ConfigResource::Topic && config.resource_name == *name),
            _ => true,
        });
        let differences = pair.compare().differences;
        prop_assert_eq!(differences.len(), 1);
        prop_assert_eq!(&differences[0].entity, name);
    }
}
