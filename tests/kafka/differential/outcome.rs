//! Summarizes a response, ignoring messages, ids and insignificant ordering.

use std::fmt::Debug;

use kraft_bridge_protocol::rpc::{AnyResponse, CreatedConfig, ErrorCode};

/// Returns one line per result, sorted where the order is insignificant.
pub(crate) fn summarize(response: &AnyResponse) -> Vec<String> {
    use AnyResponse as A;
    match response {
        A::BrokerRegistration(response) => vec![response.error_code.to_string()],
        A::BrokerHeartbeat(response) => vec![format!(
            "{} caught up {} fenced {} may stop {}",
            response.error_code, response.is_caught_up, response.is_fenced, response.should_shut_down
        )],
        A::UnregisterBroker(response) => vec![response.error_code.to_string()],
        A::ControllerRegistration(response) => vec![response.error_code.to_string()],
        A::UnregisterController(response) => vec![response.error_code.to_string()],
        A::AllocateProducerIds(response) => vec![format!(
            "{} from {} {}",
            response.error_code, response.producer_id_start, response.producer_id_len
        )],
        A::CreateTopics(response) => each(&response.topics, |topic| {
            let configs = topic.configs.iter().flatten().map(|config| {
                let CreatedConfig {
                    name,
                    value,
                    read_only,
                    config_source,
                    is_sensitive,
                    ..
                } = config;
                format!("{name}={value:?} {config_source:?} {read_only} {is_sensitive}")
            });
            let counts = (topic.num_partitions, topic.replication_factor);
            let details = (counts, topic.topic_config_error_code, configs.collect::<Vec<_>>());
            ((topic.name.clone(), details), topic.error_code)
        }),
        A::DeleteTopics(response) => each(&response.responses, |topic| {
            let name = topic.name.clone().filter(|_| topic.error_code == ErrorCode::None);
            (name, topic.error_code)
        }),
        A::CreatePartitions(response) => {
            each(&response.results, |topic| (topic.name.clone(), topic.error_code))
        }
        A::AlterPartition(response) => {
            let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            let lines = partitions.map(|partition| match partition.error_code {
                ErrorCode::None => format!(
                    "leader {:?} {} isr {:?} recovery {} epoch {}",
                    partition.leader_id,
                    partition.leader_epoch,
                    partition.isr,
                    partition.leader_recovery_state,
                    partition.partition_epoch
                ),
                error => error.to_string(),
            });
            lines.chain([response.error_code.to_string()]).collect()
        }
        A::AlterPartitionReassignments(response) => {
            let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
            let lines = partitions.map(|partition| partition.error_code.to_string());
            lines.chain([response.error_code.to_string()]).collect()
        }
        A::ListPartitionReassignments(response) => {
            let topics = response.topics.iter();
            let lines = topics.flat_map(|topic| {
                let partitions = topic.partitions.iter();
                partitions.map(|partition| format!("{} {partition:?}", topic.name))
            });
            sorted(lines.chain([response.error_code.to_string()]).collect())
        }
        A::ElectLeaders(response) => {
            let topics = response.replica_election_results.iter();
            let lines = topics.flat_map(|topic| {
                let partitions = topic.partition_result.iter();
                partitions.map(|partition| {
                    format!(
                        "{}-{} {}",
                        topic.topic, partition.partition_id, partition.error_code
                    )
                })
            });
            sorted(lines.chain([response.error_code.to_string()]).collect())
        }
        A::AssignReplicasToDirs(response) => {
            let topics = response
                .directories
                .iter()
                .flat_map(|directory| &directory.topics);
            let partitions = topics.flat_map(|topic| &topic.partitions);
            let lines = partitions.map(|partition| partition.error_code.to_string());
            lines.chain([response.error_code.to_string()]).collect()
        }
        A::IncrementalAlterConfigs(response) => each(&response.responses, |resource| {
            (
                (resource.resource_type, resource.resource_name.clone()),
                resource.error_code,
            )
        }),
        A::AlterConfigs(response) => each(&response.responses, |resource| {
            (
                (resource.resource_type, resource.resource_name.clone()),
                resource.error_code,
            )
        }),
        A::CreateAcls(response) => response
            .results
            .iter()
            .map(|acl| acl.error_code.to_string())
            .collect(),
        A::DeleteAcls(response) => {
            let filters = response.filter_results.iter();
            filters
                .map(|filter| {
                    format!(
                        "{} {:?}",
                        filter.error_code,
                        each(&filter.matching_acls, |acl| {
                            (format!("{acl:?}"), acl.error_code)
                        })
                    )
                })
                .collect()
        }
        A::DescribeAcls(response) => {
            let resources = response.resources.iter();
            let lines = resources.flat_map(|resource| {
                let pattern = (
                    resource.resource_type,
                    resource.pattern_type,
                    &resource.resource_name,
                );
                resource
                    .acls
                    .iter()
                    .map(move |acl| format!("{pattern:?} {acl:?}"))
            });
            sorted(lines.chain([response.error_code.to_string()]).collect())
        }
        A::AlterUserScramCredentials(response) => {
            each(&response.results, |user| (user.user.clone(), user.error_code))
        }
        A::AlterClientQuotas(response) => each(&response.entries, |entry| {
            let mut parts: Vec<_> = entry
                .entity
                .iter()
                .map(|part| (part.entity_type.clone(), part.entity_name.clone()))
                .collect();
            parts.sort();
            (parts, entry.error_code)
        }),
        // Newer versions have a top-level error, older ones an error per feature.
        A::UpdateFeatures(response) => {
            let results = response.results.iter().map(|result| result.error_code);
            let mut errors: Vec<ErrorCode> = results
                .chain([response.error_code])
                .filter(|error| *error != ErrorCode::None)
                .collect();
            errors.dedup();
            errors.iter().map(ErrorCode::to_string).collect()
        }
        A::AddRaftVoter(response) => vec![response.error_code.to_string()],
        A::RemoveRaftVoter(response) => vec![response.error_code.to_string()],
        A::DescribeCluster(response) => vec![response.error_code.to_string()],
        A::DescribeConfigs(response) => each(&response.results, |resource| {
            (resource.resource_name.clone(), resource.error_code)
        }),
        response => panic!("unsupported response: {response:?}"),
    }
}

fn each<T, K: Debug>(items: &[T], describe: impl Fn(&T) -> (K, ErrorCode)) -> Vec<String> {
    let describe = items.iter().map(|item| {
        let (key, error) = describe(item);
        format!("{key:?} {error}")
    });
    sorted(describe.collect())
}

fn sorted(mut lines: Vec<String>) -> Vec<String> {
    lines.sort();
    lines
}
