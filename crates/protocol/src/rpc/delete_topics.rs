//! DeleteTopics: deletes topics.
//!
//! Source: KIP-4; KIP-599 (version 5: quota, messages); KIP-516 (version 6: topic ids).

use super::ErrorCode;
use crate::Uuid;

crate::messages! {
    /// Deletes topics.
    ///
    /// Source: `DeleteTopicsRequest.json`, Kafka 3.9 and 4.3.
    DeleteTopicsRequest (key 20, versions 0..=6, flexible since 4) -> DeleteTopicsResponse {
        /// The topics, by name or id.
        topics: Vec<DeletableTopic>, since 6;
        /// The topics, by name.
        topic_names: Vec<String>, since 0, until 5;
        /// Timeout in milliseconds.
        timeout_ms: i32, since 0;
    }

    /// A topic identified by either name or id.
    DeletableTopic (versions 0..=0) {
        /// The topic name.
        name: Option<String>, since 0;
        /// The topic id, or zero if unset.
        topic_id: Uuid, since 0;
    }

    /// The results of deleting topics.
    ///
    /// Source: `DeleteTopicsResponse.json`, Kafka 3.9 and 4.3.
    DeleteTopicsResponse (key 20, versions 0..=6, flexible since 4) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 1 or dropped;
        /// One result per topic.
        responses: Vec<DeletableTopicResult>, since 0;
    }

    /// The result for one topic.
    DeletableTopicResult (versions 0..=6) {
        /// The topic name. From version 6, `None` if the requested id is unknown or not authorized.
        name: Option<String>, since 0;
        /// The topic id.
        topic_id: Uuid, since 6 or dropped;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 5 or dropped;
    }
}
