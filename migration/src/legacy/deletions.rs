//! Deletion markers: whether `/admin/delete_topics/<topic>` means that the topic will be deleted.
//!
//! With `delete.topic.enable=false`, the default before Kafka 1.0, controllers before 0.10.2 keep the marker
//! permanently, and the topic stays in use. Later controllers remove the marker and keep the topic.

use super::LegacyCluster;

/// The brokers' `delete.topic.enable`, which ZooKeeper does not store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DeleteTopicEnable {
    /// No configuration file was given.
    #[default]
    Unknown,
    /// The file does not set the key, so the default of the release applies.
    Unset,
    /// The value in the file.
    Set(bool),
}

impl LegacyCluster {
    /// Returns whether the controller deletes marked topics; `None` if that is unknown.
    pub(crate) fn deletes_topics(&self) -> Option<bool> {
        let has_run_0_11 =
            || self.producer_ids.is_some() || self.topics.values().any(|topic| topic.id.is_some());
        match self.delete_topic_enable {
            DeleteTopicEnable::Set(is_enabled) => Some(is_enabled),
            // Such a controller would have removed the marker if deletion were disabled.
            _ if has_run_0_11() => Some(true),
            DeleteTopicEnable::Unset => Some(false),
            DeleteTopicEnable::Unknown => None,
        }
    }

    /// Returns true if the topic is marked for deletion, unless deletion is known to be disabled.
    pub fn is_pending_deletion(&self, name: &str) -> bool {
        self.pending_deletions.contains(name) && self.deletes_topics() != Some(false)
    }
}
