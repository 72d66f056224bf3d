//! Helpers for quorum RPCs, whose topic lists contain only the metadata log's single partition.

use super::*;
use crate::PartitionId;

/// A topic entry in a quorum request or response.
pub trait QuorumTopic: Sized {
    /// The partition entry type.
    type Partition;

    /// Builds a topic list that contains only the metadata log.
    fn metadata_log(partition: Self::Partition) -> Vec<Self>;

    /// Returns the metadata log's entry, or `None` unless it is the only entry in the list.
    fn only_metadata_log(topics: &[Self]) -> Option<&Self::Partition>;
}

macro_rules! quorum_topics {
    ($( $topic:ident ($name:ident: $log:ident) of $partition:ident ($index:ident); )*) => {$(
        impl QuorumTopic for $topic {
            type Partition = $partition;

            fn metadata_log(partition: $partition) -> Vec<$topic> {
                vec![$topic {
                    $name: $log.into(),
                    partitions: vec![partition],
                    ..Default::default()
                }]
            }

            fn only_metadata_log(topics: &[$topic]) -> Option<&$partition> {
                let [topic] = topics else { return None };
                let [partition] = &topic.partitions[..] else { return None };
                (topic.$name == $log && partition.$index == PartitionId(0)).then_some(partition)
            }
        }
    )*};
}

quorum_topics! {
    BeginEpochTopic (topic_name: METADATA_TOPIC) of BeginEpochPartition (partition_index);
    DescribeQuorumTopic (topic_name: METADATA_TOPIC) of DescribeQuorumPartition (partition_index);
    EndEpochTopic (topic_name: METADATA_TOPIC) of EndEpochPartition (partition_index);
    FetchTopic (topic_id: METADATA_TOPIC_ID) of FetchPartition (partition);
    FetchTopicResponse (topic_id: METADATA_TOPIC_ID) of FetchPartitionResponse (partition_index);
    QuorumEpochTopic (topic_name: METADATA_TOPIC) of QuorumEpochPartition (partition_index);
    SnapshotTopic (name: METADATA_TOPIC) of SnapshotPartition (partition);
    SnapshotTopicResponse (name: METADATA_TOPIC) of SnapshotPartitionResponse (index);
    VoteTopic (topic_name: METADATA_TOPIC) of VotePartition (partition_index);
    VoteTopicResponse (topic_name: METADATA_TOPIC) of VotePartitionResponse (partition_index);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_metadata_log_rejects_extra_or_other_entries() {
        let valid = VoteTopic::metadata_log(VotePartition::default());
        assert!(VoteTopic::only_metadata_log(&valid).is_some());

        let two_topics = [&valid[..], &valid[..]].concat();
        let (mut two_partitions, mut other_partition, mut other_topic) =
            (valid.clone(), valid.clone(), valid);
        two_partitions[0].partitions.push(VotePartition::default());
        other_partition[0].partitions[0].partition_index = PartitionId(1);
        other_topic[0].topic_name = "orders".to_owned();
        for topics in [
            two_topics,
            two_partitions,
            other_partition,
            other_topic,
            Vec::new(),
        ] {
            assert_eq!(VoteTopic::only_metadata_log(&topics), None, "{topics:?}");
        }
    }
}
