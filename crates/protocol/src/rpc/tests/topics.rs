//! Tests for the topic, config and feature admin APIs.

use super::*;

#[test]
fn create_topics_matches_kafka() {
    assert_matches_kafka(create_topics, created_topics);
}

fn create_topics(version: i16) -> CreateTopicsRequest {
    let config = |name: &str, value: Option<&str>| CreatableConfig {
        name: name.to_owned(),
        value: value.map(str::to_owned),
        ..Default::default()
    };
    CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: "orders".to_owned(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![CreatablePartition {
                broker_ids: vec![NodeId(1), NodeId(2)],
                ..Default::default()
            }],
            configs: vec![config("k", Some("v")), config("n", None)],
            ..Default::default()
        }],
        timeout_ms: 1000,
        validate_only: version >= 1,
        ..Default::default()
    }
}

fn created_topics(version: i16) -> CreateTopicsResponse {
    let config = CreatedConfig {
        name: "k".into(),
        value: Some("v".into()),
        read_only: true,
        config_source: ConfigSource::Topic,
        ..Default::default()
    };
    let mut rejected = CreatableTopicResult {
        name: "orders".to_owned(),
        topic_id: since(7, version, TOPIC),
        error_code: ErrorCode::TopicAlreadyExists,
        error_message: since(1, version, error_message()),
        ..Default::default()
    };
    let mut created = CreatableTopicResult {
        name: "audit".to_owned(),
        ..Default::default()
    };
    if version >= 5 {
        rejected.topic_config_error_code = ErrorCode::TopicAuthorizationFailed;
        rejected.num_partitions = 3;
        rejected.replication_factor = 2;
        rejected.configs = Some(vec![config]);
        created.configs = None;
    }
    CreateTopicsResponse {
        throttle_time_ms: since(2, version, 1),
        topics: vec![rejected, created],
        ..Default::default()
    }
}

#[test]
fn delete_topics_matches_kafka() {
    assert_matches_kafka(delete_topics, |version| DeleteTopicsResponse {
        throttle_time_ms: since(1, version, 1),
        responses: vec![DeletableTopicResult {
            name: (version < 6).then(|| "orders".to_owned()),
            topic_id: since(6, version, TOPIC),
            error_code: ErrorCode::UnknownTopicId,
            error_message: since(5, version, error_message()),
            ..Default::default()
        }],
        ..Default::default()
    });
}

fn delete_topics(version: i16) -> DeleteTopicsRequest {
    let by_name = DeletableTopic {
        name: Some("orders".to_owned()),
        ..Default::default()
    };
    let by_id = DeletableTopic {
        topic_id: TOPIC,
        ..Default::default()
    };
    let (topics, topic_names) = match version {
        6 => (vec![by_name, by_id], Vec::new()),
        _ => (Vec::new(), vec!["orders".to_owned(), "audit".to_owned()]),
    };
    DeleteTopicsRequest {
        topics,
        topic_names,
        timeout_ms: 1000,
        ..Default::default()
    }
}

#[test]
fn create_partitions_matches_kafka() {
    let assigned = CreatePartitionsAssignment {
        broker_ids: vec![NodeId(1), NodeId(2)],
        ..Default::default()
    };
    let topic = |name: &str, count, assignments| CreatePartitionsTopic {
        name: name.to_owned(),
        count,
        assignments,
        ..Default::default()
    };
    assert_matches_kafka(
        |_| CreatePartitionsRequest {
            topics: vec![
                topic("orders", 4, Some(vec![assigned.clone()])),
                topic("audit", 2, None),
            ],
            timeout_ms: 1000,
            validate_only: true,
            ..Default::default()
        },
        |_| CreatePartitionsResponse {
            throttle_time_ms: 1,
            results: vec![CreatePartitionsTopicResult {
                name: "orders".to_owned(),
                error_code: ErrorCode::InvalidPartitions,
                error_message: error_message(),
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}

#[test]
fn alter_partition_reassignments_matches_kafka() {
    let partition = |partition_index, replicas: Option<[i32; 2]>| ReassignablePartition {
        partition_index: PartitionId(partition_index),
        replicas: replicas.map(|replicas| replicas.map(NodeId).to_vec()),
        ..Default::default()
    };
    assert_matches_kafka(
        |version| AlterPartitionReassignmentsRequest {
            timeout_ms: 1000,
            allow_replication_factor_change: version == 0,
            topics: vec![ReassignableTopic {
                name: "orders".to_owned(),
                partitions: vec![partition(1, Some([1, 2])), partition(2, None)],
                ..Default::default()
            }],
            ..Default::default()
        },
        |version| AlterPartitionReassignmentsResponse {
            throttle_time_ms: 1,
            allow_replication_factor_change: version == 0,
            error_message: error_message(),
            responses: vec![ReassignableTopicResponse {
                name: "orders".to_owned(),
                partitions: vec![ReassignablePartitionResponse {
                    partition_index: PartitionId(1),
                    error_code: ErrorCode::NoReassignmentInProgress,
                    error_message: error_message(),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}

#[test]
fn list_partition_reassignments_matches_kafka() {
    assert_matches_kafka(
        |_| ListPartitionReassignmentsRequest {
            timeout_ms: 1000,
            topics: Some(vec![ListPartitionReassignmentsTopic {
                name: "orders".to_owned(),
                partition_indexes: vec![PartitionId(1), PartitionId(2)],
                ..Default::default()
            }]),
            ..Default::default()
        },
        |_| ListPartitionReassignmentsResponse {
            throttle_time_ms: 1,
            topics: vec![OngoingTopic {
                name: "orders".to_owned(),
                partitions: vec![OngoingPartition {
                    partition_index: PartitionId(1),
                    replicas: [1, 2, 3].map(NodeId).to_vec(),
                    adding_replicas: vec![NodeId(3)],
                    removing_replicas: vec![NodeId(1)],
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}

#[test]
fn incremental_alter_configs_matches_kafka() {
    let config = |name: &str, config_operation, value: Option<&str>| AlterableConfig {
        name: name.to_owned(),
        config_operation,
        value: value.map(str::to_owned),
        ..Default::default()
    };
    assert_matches_kafka(
        |_| IncrementalAlterConfigsRequest {
            resources: vec![AlterableResource {
                resource_type: 4,
                resource_name: "7".to_owned(),
                configs: vec![config("k", 2, Some("v")), config("n", 1, None)],
                ..Default::default()
            }],
            validate_only: true,
            ..Default::default()
        },
        |_| IncrementalAlterConfigsResponse {
            throttle_time_ms: 1,
            responses: vec![AlterConfigsResourceResponse {
                error_code: ErrorCode::InvalidConfig,
                error_message: error_message(),
                resource_type: 4,
                resource_name: "7".to_owned(),
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}

#[test]
fn update_features_matches_kafka() {
    assert_matches_kafka(
        |version| UpdateFeaturesRequest {
            timeout_ms: 1000,
            feature_updates: vec![FeatureUpdate {
                feature: "metadata.version".to_owned(),
                max_version_level: 21,
                allow_downgrade: version == 0,
                upgrade_type: if version == 0 { 1 } else { 3 },
                ..Default::default()
            }],
            validate_only: version >= 1,
            ..Default::default()
        },
        |version| UpdateFeaturesResponse {
            throttle_time_ms: 1,
            error_code: ErrorCode::InvalidRequest,
            error_message: error_message(),
            results: match version {
                2 => Vec::new(),
                _ => vec![UpdatableFeatureResult {
                    feature: "metadata.version".to_owned(),
                    error_code: ErrorCode::InvalidUpdateVersion,
                    error_message: Some("not now".to_owned()),
                    ..Default::default()
                }],
            },
            ..Default::default()
        },
    );
}

#[test]
fn alter_configs_matches_kafka() {
    let config = |name: &str, value: Option<&str>| AlterConfigsEntry {
        name: name.to_owned(),
        value: value.map(str::to_owned),
        ..Default::default()
    };
    assert_matches_kafka(
        |_| AlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: 4,
                resource_name: "7".to_owned(),
                configs: vec![config("k", Some("v")), config("n", None)],
                ..Default::default()
            }],
            validate_only: true,
            ..Default::default()
        },
        |_| AlterConfigsResponse {
            throttle_time_ms: 1,
            responses: vec![AlterConfigsResourceResponse {
                error_code: ErrorCode::InvalidConfig,
                error_message: error_message(),
                resource_type: 4,
                resource_name: "7".to_owned(),
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}

#[test]
fn describe_configs_matches_kafka() {
    let resource = |resource_type, resource_name: &str, configuration_keys| DescribeConfigsResource {
        resource_type,
        resource_name: resource_name.to_owned(),
        configuration_keys,
        ..Default::default()
    };
    assert_matches_kafka(
        |version| DescribeConfigsRequest {
            resources: vec![
                resource(4, "7", Some(vec!["k".to_owned()])),
                resource(2, "orders", None),
            ],
            include_synonyms: true,
            include_documentation: version >= 3,
            ..Default::default()
        },
        |version| DescribeConfigsResponse {
            throttle_time_ms: 1,
            results: vec![DescribeConfigsResult {
                error_code: ErrorCode::InvalidRequest,
                error_message: error_message(),
                resource_type: 4,
                resource_name: "7".to_owned(),
                configs: vec![DescribedConfig {
                    name: "k".to_owned(),
                    read_only: true,
                    config_source: ConfigSource::StaticBroker,
                    is_sensitive: true,
                    synonyms: vec![ConfigSynonym {
                        name: "s".to_owned(),
                        value: Some("v".to_owned()),
                        source: ConfigSource::Default,
                        ..Default::default()
                    }],
                    config_type: match version {
                        3.. => ConfigType::String,
                        _ => ConfigType::Unknown,
                    },
                    documentation: since(3, version, Some("what it is for".to_owned())),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}

#[test]
fn elect_leaders_matches_kafka() {
    assert_matches_kafka(
        |version| ElectLeadersRequest {
            election_type: since(1, version, 1),
            topic_partitions: Some(vec![TopicPartitions {
                topic: "orders".to_owned(),
                partitions: vec![PartitionId(1), PartitionId(2)],
                ..Default::default()
            }]),
            timeout_ms: 1000,
            ..Default::default()
        },
        |version| ElectLeadersResponse {
            throttle_time_ms: 1,
            error_code: match version {
                0 => ErrorCode::None,
                _ => ErrorCode::InvalidRequest,
            },
            replica_election_results: vec![ReplicaElectionResult {
                topic: "orders".to_owned(),
                partition_result: vec![PartitionElectionResult {
                    partition_id: PartitionId(1),
                    error_code: ErrorCode::ElectionNotNeeded,
                    error_message: error_message(),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}
