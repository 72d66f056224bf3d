//! Compact text form of control requests, for assertions.

use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{AnyRequest, LeaderOrDeleted, UpdateMetadataPartition};

/// Formats a request as one line: its API and type, then each `topic-partition` with its state.
pub(super) fn line(request: &AnyRequest) -> String {
    let (kind, partitions): (String, Vec<String>) = match request {
        AnyRequest::UpdateMetadata(request) => {
            let topics = request.topic_states.iter().flat_map(|topic| {
                let partition = |partition: &UpdateMetadataPartition| {
                    let leader = match partition.leader {
                        LeaderOrDeleted::NoLeader => "without leader".to_owned(),
                        LeaderOrDeleted::Broker(id) => format!("of {id}"),
                        LeaderOrDeleted::Deleted => "deleted".to_owned(),
                    };
                    let offline: Vec<_> = partition.offline_replicas.iter().map(NodeId::to_string).collect();
                    let offline = if offline.is_empty() {
                        String::new()
                    } else {
                        format!(" without {}", offline.join("+"))
                    };
                    format!(
                        "{}-{} {leader}{offline}",
                        topic.topic_name, partition.partition_index
                    )
                };
                if topic.partition_states.is_empty() {
                    vec![topic.topic_name.clone()]
                } else {
                    topic.partition_states.iter().map(partition).collect()
                }
            });
            (
                format!("UpdateMetadata {:?}", request.request_type),
                topics.collect(),
            )
        }
        AnyRequest::LeaderAndIsr(request) => {
            let topics = request.topic_states.iter().flat_map(|topic| {
                let partitions = topic.partition_states.iter().map(|partition| {
                    let leader = partition.leader.map_or("nobody".to_owned(), |id| id.to_string());
                    let new = if partition.is_new { " new" } else { "" };
                    format!(
                        "{}-{} of {leader}{new}",
                        topic.topic_name, partition.partition_index
                    )
                });
                partitions.collect::<Vec<_>>()
            });
            (
                format!("LeaderAndIsr {:?}", request.request_type),
                topics.collect(),
            )
        }
        AnyRequest::StopReplica(request) => {
            let topics = request.topic_states.iter().flat_map(|topic| {
                topic.partition_states.iter().map(move |partition| {
                    assert!(partition.delete_partition);
                    format!(
                        "{}-{} at {}",
                        topic.topic_name, partition.partition_index, partition.leader_epoch
                    )
                })
            });
            ("StopReplica".to_owned(), topics.collect())
        }
        other => panic!("not a control request: {other:?}"),
    };
    format!("{kind}: {}", partitions.join(", ")).trim_end().to_owned()
}
