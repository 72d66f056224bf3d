//! CreateTopics: creates topics.
//!
//! Source: KIP-4; KIP-464 (version 4: default partition count and replication factor); KIP-525 (version 5:
//! configs in the response, flexible); KIP-599 (version 6: quota); KIP-516 (version 7: topic ids).

use std::borrow::Cow;

use super::{ConfigSource, ErrorCode};
use crate::{NodeId, PartitionId, Uuid};

crate::messages! {
    /// Creates topics.
    ///
    /// Source: `CreateTopicsRequest.json`, Kafka 3.9 and 4.3.
    CreateTopicsRequest (key 19, versions 0..=7, flexible since 5) -> CreateTopicsResponse {
        /// The topics.
        topics: Vec<CreatableTopic>, since 0;
        /// Timeout in milliseconds.
        timeout_ms: i32 = 60_000, since 0;
        /// Whether to validate the request without applying it.
        validate_only: bool, since 1;
    }

    /// A topic to be created.
    CreatableTopic (versions 0..=0) {
        /// The topic name.
        name: String, since 0;
        /// Number of partitions; −1 for the default or with a manual assignment.
        num_partitions: i32, since 0;
        /// Replication factor; −1 for the default or with a manual assignment.
        replication_factor: i16, since 0;
        /// The manual replica assignment, or empty to let the controller choose.
        assignments: Vec<CreatablePartition>, since 0;
        /// Configs.
        configs: Vec<CreatableConfig>, since 0;
    }

    /// The replica assignment of one partition.
    CreatablePartition (versions 0..=0) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The replicas, with the preferred leader first.
        broker_ids: Vec<NodeId>, since 0;
    }

    /// A topic config.
    CreatableConfig (versions 0..=0) {
        /// The key.
        name: String, since 0;
        /// The value.
        value: Option<String>, since 0;
    }

    /// The results of creating topics.
    ///
    /// Source: `CreateTopicsResponse.json`, Kafka 3.9 and 4.3.
    CreateTopicsResponse (key 19, versions 0..=7, flexible since 5) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 2 or dropped;
        /// One result per topic.
        topics: Vec<CreatableTopicResult>, since 0;
    }

    /// The result for one topic.
    CreatableTopicResult (versions 0..=7) {
        /// The topic name.
        name: String, since 0;
        /// The topic id, or zero if the topic was not created.
        topic_id: Uuid, since 7 or dropped;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 1 or dropped;
        /// The error code if the configs, partition count and replication factor are not returned.
        topic_config_error_code: ErrorCode = ErrorCode::None, since 5 or dropped, tag 0;
        /// Number of partitions, or −1 if not returned.
        num_partitions: i32 = -1, since 5 or dropped;
        /// Replication factor, or −1 if not returned.
        replication_factor: i16 = -1, since 5 or dropped;
        /// The topic's configs.
        configs: Option<Vec<CreatedConfig>> = Some(Vec::new()), since 5 or dropped;
    }

    /// A topic config.
    CreatedConfig (versions 0..=0) {
        /// The key.
        name: Cow<'static, str>, since 0;
        /// The value, or `None` if it is sensitive.
        value: Option<Cow<'static, str>>, since 0;
        /// Whether the config is read-only.
        read_only: bool, since 0;
        /// The source of the effective value; see [`ConfigSource`].
        config_source: ConfigSource = ConfigSource::Unknown, since 0;
        /// Whether the config is sensitive.
        is_sensitive: bool, since 0;
    }
}
