//! Modeled admin clients. Each one changes only its own topics and tracks the acknowledged state.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::rpc::{
    AlterPartitionReassignmentsRequest, AlterableConfig, AlterableResource, AnyRequest, AnyResponse,
    CreatableTopic, CreatePartitionsRequest, CreatePartitionsTopic, CreateTopicsRequest, DeletableTopic,
    DeleteTopicsRequest, ElectLeadersRequest, ErrorCode, IncrementalAlterConfigsRequest,
    ReassignablePartition, ReassignableTopic, TopicPartitions,
};
use kraft_bridge_protocol::{NodeId, PartitionId};

use super::{Cluster, ClusterEvent, Sender, id};
use crate::invariants::Violation;
use crate::world::{Event, World};

/// Timeout of a client's requests.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum replication factor.
const REPLICAS_MAX: usize = 3;
/// Number of topics that each client maintains.
const TOPICS: usize = 3;
/// The config that clients change.
const CONFIG: &str = "retention.ms";
/// Wire codes of the resource type, config operation and election types.
const TOPIC: i8 = 2;
const SET: i8 = 0;
const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;

/// A client.
#[derive(Debug)]
pub(super) struct Client {
    index: usize,
    topic_count: u64,
    /// The client's topics, as acknowledged.
    topics: BTreeMap<String, Topic>,
    pending: Option<(u64, Duration, AdminOperation)>,
}

/// The acknowledged state of a topic.
#[derive(Clone, Debug)]
struct Topic {
    partitions: i32,
    config: Option<String>,
}

/// An operation that a client requested.
#[derive(Clone, Debug)]
enum AdminOperation {
    Create(String, i32),
    Delete(String),
    Configure(String, String),
    Grow(String, i32),
    /// A reassignment or election, for which any outcome is valid.
    Move(String),
}

impl AdminOperation {
    fn topic(&self) -> &str {
        match self {
            AdminOperation::Create(name, _)
            | AdminOperation::Delete(name)
            | AdminOperation::Configure(name, _)
            | AdminOperation::Grow(name, _)
            | AdminOperation::Move(name) => name,
        }
    }
}

impl Client {
    pub(super) fn new(index: usize) -> Client {
        Client {
            index,
            topic_count: 0,
            topics: BTreeMap::new(),
            pending: None,
        }
    }
}

impl World {
    /// Sends the client's next request unless one is pending, and schedules the next tick.
    pub(super) fn tick_client(&mut self, cluster: &mut Cluster, index: usize) {
        if self.is_healed {
            return;
        }
        let delay = self.random.millis(1, cluster.plan.request_millis * 2);
        self.schedule(delay, Event::Cluster(ClusterEvent::ClientTick(index)));
        let client = &mut cluster.clients[index];
        match &client.pending {
            Some((_, since, _)) if *since + REQUEST_TIMEOUT > self.time => return,
            // After a timeout the outcome is unknown, so the client stops tracking the topic.
            Some((_, _, AdminOperation::Move(_))) | None => {}
            Some((_, _, operation)) => drop(client.topics.remove(operation.topic())),
        }
        let (operation, request) = self.random_operation(cluster, index);
        let call = cluster.next_call(Sender::Client(index));
        cluster.clients[index].pending = Some((call.id, self.time, operation));
        self.send_to_controller(call, request);
    }

    fn random_operation(&mut self, cluster: &mut Cluster, index: usize) -> (AdminOperation, AnyRequest) {
        let brokers = cluster.brokers.len();
        let client = &mut cluster.clients[index];
        let names: Vec<&String> = client.topics.keys().collect();
        if names.len() < TOPICS {
            client.topic_count += 1;
            let name = format!("topic-{}-{}", client.index, client.topic_count);
            return self.random_create(name, cluster.plan.replicas_min(), brokers);
        }
        let name = names[self.random.index(names.len())].clone();
        let topic = client.topics[&name].clone();
        match self.random.between(0, 9) {
            0 => (AdminOperation::Delete(name.clone()), delete(&name)),
            1..=2 => {
                let value = self.random.between(1000, 100_000).to_string();
                let request = configure(&name, &value);
                (AdminOperation::Configure(name, value), request)
            }
            3 => {
                let count = topic.partitions + 1;
                let request = grow(&name, count);
                (AdminOperation::Grow(name, count), request)
            }
            4..=7 if !(cluster.plan.has_elr && cluster.is_reassigning(&name)) => {
                let number = PartitionId(self.random_partition(&topic));
                let replicas = self
                    .random
                    .chance(850)
                    .then(|| self.random_replicas(cluster.plan.replicas_min(), brokers));
                let request = reassign(&name, number, replicas);
                (AdminOperation::Move(name), request)
            }
            _ => {
                let number = PartitionId(self.random_partition(&topic));
                let kind = if self.random.chance(150) {
                    UNCLEAN
                } else {
                    PREFERRED
                };
                let request = elect(&name, number, kind);
                (AdminOperation::Move(name), request)
            }
        }
    }

    fn random_partition(&mut self, topic: &Topic) -> i32 {
        let count = u64::try_from(topic.partitions).expect("a topic has at least one partition");
        i32::try_from(self.random.between(0, count - 1)).expect("the number is small")
    }

    fn random_create(
        &mut self,
        name: String,
        replicas_min: usize,
        brokers: usize,
    ) -> (AdminOperation, AnyRequest) {
        let partitions = i32::try_from(self.random.between(1, 3)).expect("the number is small");
        let replicas = self.random_replica_count(replicas_min, brokers);
        let topic = CreatableTopic {
            name: name.clone(),
            num_partitions: partitions,
            replication_factor: i16::try_from(replicas).expect("the number is small"),
            ..Default::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            ..Default::default()
        };
        (
            AdminOperation::Create(name, partitions),
            AnyRequest::CreateTopics(request),
        )
    }

    fn random_replica_count(&mut self, min: usize, brokers: usize) -> usize {
        min + self.random.index(REPLICAS_MAX.min(brokers) - min + 1)
    }

    fn random_replicas(&mut self, min: usize, brokers: usize) -> Vec<NodeId> {
        let mut left: Vec<NodeId> = (0..brokers).map(id).collect();
        let count = self.random_replica_count(min, brokers);
        (0..count)
            .map(|_| left.swap_remove(self.random.index(left.len())))
            .collect()
    }

    pub(super) fn on_client_response(
        &mut self,
        cluster: &mut Cluster,
        index: usize,
        call: u64,
        response: Option<AnyResponse>,
    ) -> Result<(), Violation> {
        let client = &mut cluster.clients[index];
        let Some((_, _, operation)) = client.pending.take_if(|(id, _, _)| *id == call) else {
            return Ok(());
        };
        let error = response.as_ref().map(error_of);
        self.history.record(self.time, &("client response", index), || {
            format!("client {index} gets the result of {operation:?}: {error:?}")
        });
        let is_done = error == Some(ErrorCode::None);
        // The request may have been committed before the leader resigned.
        let is_unknown = error.is_none();
        match &operation {
            AdminOperation::Create(name, partitions) if is_done => {
                let (partitions, config) = (*partitions, None);
                client.topics.insert(name.clone(), Topic { partitions, config });
            }
            AdminOperation::Delete(name) if is_done || is_unknown => drop(client.topics.remove(name)),
            AdminOperation::Configure(name, value) if is_done => {
                client
                    .topics
                    .get_mut(name)
                    .expect("the client tracks this topic")
                    .config = Some(value.clone());
            }
            AdminOperation::Grow(name, count) if is_done => {
                client
                    .topics
                    .get_mut(name)
                    .expect("the client tracks this topic")
                    .partitions = *count;
            }
            AdminOperation::Configure(name, _) | AdminOperation::Grow(name, _) if is_unknown => {
                drop(client.topics.remove(name));
            }
            _ => {}
        }
        if let (AdminOperation::Delete(name), true) = (&operation, is_done)
            && cluster.log.image().topics.get(name).is_some()
        {
            return Err(lost_change(format!("{name} was deleted but still exists")));
        }
        cluster.check_client(index)
    }
}

impl Cluster {
    /// Returns true if a topic has a reassignment in progress. Cancelling or replacing it can shrink the ISR
    /// to a single replica that has crashed and lost records, which a controller cannot detect.
    fn is_reassigning(&self, name: &str) -> bool {
        let topic = self.log.image().topics.get(name);
        let mut partitions = topic.into_iter().flat_map(|topic| topic.partitions.values());
        partitions.any(|partition| partition.reassignment.is_some())
    }

    /// Checks that every change acknowledged to a client is in the image.
    ///
    /// # Errors
    ///
    /// Returns a [`Violation`] if one is missing.
    pub(super) fn check_client(&self, index: usize) -> Result<(), Violation> {
        let client = &self.clients[index];
        let in_flight = client.pending.as_ref().map(|(_, _, operation)| operation.topic());
        let image = self.log.image();
        let known = client
            .topics
            .iter()
            .filter(|(name, _)| Some(name.as_str()) != in_flight);
        for (name, expected) in known {
            let Some(topic) = image.topics.get(name) else {
                return Err(lost_change(format!("{name} was created but does not exist")));
            };
            let partitions = i32::try_from(topic.partitions.len()).expect("the number is small");
            let configs = image.configs.get(ConfigResource::Topic, name);
            let config = configs.and_then(|configs| configs.get(CONFIG));
            if partitions != expected.partitions || config != expected.config.as_ref() {
                return Err(lost_change(format!(
                    "{name} was acknowledged as {expected:?}, but has {partitions} partitions and \
                     {CONFIG}={config:?}"
                )));
            }
        }
        Ok(())
    }
}

fn lost_change(problem: String) -> Violation {
    Violation::new("an acknowledged change is never lost", problem)
}

fn error_of(response: &AnyResponse) -> ErrorCode {
    match response {
        AnyResponse::CreateTopics(response) => response.topics[0].error_code,
        AnyResponse::DeleteTopics(response) => response.responses[0].error_code,
        AnyResponse::IncrementalAlterConfigs(response) => response.responses[0].error_code,
        AnyResponse::CreatePartitions(response) => response.results[0].error_code,
        AnyResponse::AlterPartitionReassignments(response) => response.error_code,
        AnyResponse::ElectLeaders(response) => response.error_code,
        other => unreachable!("no client receives {other:?}"),
    }
}

fn delete(name: &str) -> AnyRequest {
    AnyRequest::DeleteTopics(DeleteTopicsRequest {
        topics: vec![DeletableTopic {
            name: Some(name.to_owned()),
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn configure(name: &str, value: &str) -> AnyRequest {
    AnyRequest::IncrementalAlterConfigs(IncrementalAlterConfigsRequest {
        resources: vec![AlterableResource {
            resource_type: TOPIC,
            resource_name: name.to_owned(),
            configs: vec![AlterableConfig {
                name: CONFIG.to_owned(),
                config_operation: SET,
                value: Some(value.to_owned()),
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn grow(name: &str, count: i32) -> AnyRequest {
    AnyRequest::CreatePartitions(CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic {
            name: name.to_owned(),
            count,
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn reassign(name: &str, partition_index: PartitionId, replicas: Option<Vec<NodeId>>) -> AnyRequest {
    AnyRequest::AlterPartitionReassignments(AlterPartitionReassignmentsRequest {
        topics: vec![ReassignableTopic {
            name: name.to_owned(),
            partitions: vec![ReassignablePartition {
                partition_index,
                replicas,
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn elect(name: &str, partition: PartitionId, election_type: i8) -> AnyRequest {
    AnyRequest::ElectLeaders(ElectLeadersRequest {
        election_type,
        topic_partitions: Some(vec![TopicPartitions {
            topic: name.to_owned(),
            partitions: vec![partition],
            ..Default::default()
        }]),
        ..Default::default()
    })
}
