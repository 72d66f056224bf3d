//! Names of replica directories.
//!
//! ```text
//! orders-3                                           current replica
//! orders-3.0123456789abcdef0123456789abcdef-future   copy being moved to another log directory
//! orders-3.0123456789abcdef0123456789abcdef-delete   deleted; removed a minute after the next start
//! orders-3.0123456789abcdef0123456789abcdef-stray    topic unknown to the cluster
//! ```
//!
//! Topic names can contain dashes and dots, so a name is parsed from the end. Long topic names are truncated
//! in deleted and stray names.

use kraft_bridge_protocol::PartitionId;

/// Longest file name. Kafka shortens the topic in a deleted or stray name to fit.
pub(crate) const NAME_BYTES_MAX: usize = 255;

/// Kind of a replica directory, given by its suffix.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReplicaKind {
    /// The current replica.
    Current,
    /// A copy that will replace the current replica.
    Future,
    /// Left over from a deletion.
    Deleted,
    /// Renamed at startup because the broker did not find its topic.
    Stray,
}

/// Parsed name of a replica directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaName {
    /// Name of the topic.
    pub topic: String,
    /// Index of the partition.
    pub partition: PartitionId,
    /// The state that the suffix of the name indicates.
    pub kind: ReplicaKind,
}

impl ReplicaName {
    /// Parses a name as Kafka does. Returns `None` if it is not the name of a replica directory.
    pub fn parse(name: &str) -> Option<ReplicaName> {
        let suffixed = [
            ("-future", ReplicaKind::Future),
            ("-delete", ReplicaKind::Deleted),
            ("-stray", ReplicaKind::Stray),
        ]
        .into_iter()
        .find_map(|(suffix, kind)| Some((name.strip_suffix(suffix)?, kind)));
        let (stem, kind) = match suffixed {
            Some((unique, kind)) => {
                let (stem, id) = unique.rsplit_once('.')?;
                (!id.is_empty()).then_some((stem, kind))?
            }
            None => (name, ReplicaKind::Current),
        };
        let (topic, partition) = stem.rsplit_once('-')?;
        if topic.is_empty() || !partition.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        Some(ReplicaName {
            topic: topic.to_owned(),
            partition: partition.parse().ok()?,
            kind,
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn parsed(name: &str) -> Option<(String, i32, ReplicaKind)> {
        ReplicaName::parse(name).map(|name| (name.topic, name.partition.0, name.kind))
    }

    #[test]
    fn partition_follows_the_last_dash() {
        assert_eq!(
            parsed("orders-3"),
            Some(("orders".to_owned(), 3, ReplicaKind::Current))
        );
        assert_eq!(
            parsed("my-topic-7.eu-12"),
            Some(("my-topic-7.eu".to_owned(), 12, ReplicaKind::Current))
        );
        assert_eq!(
            parsed("x-1.ab-delete-0"),
            Some(("x-1.ab-delete".to_owned(), 0, ReplicaKind::Current))
        );
    }

    #[test]
    fn suffixed_names_require_a_unique_id() {
        for (suffix, kind) in [
            ("future", ReplicaKind::Future),
            ("delete", ReplicaKind::Deleted),
            ("stray", ReplicaKind::Stray),
        ] {
            let name = format!("my.topic-a-3.0123456789abcdef0123456789abcdef-{suffix}");
            assert_eq!(parsed(&name), Some(("my.topic-a".to_owned(), 3, kind)));
            assert_eq!(parsed(&format!("orders-3-{suffix}")), None);
        }
    }

    #[test]
    fn non_replica_names_are_rejected() {
        for name in [
            "lost+found",
            "orders",
            "-3",
            "orders-",
            "orders-x",
            "orders-99999999999",
            "",
        ] {
            assert_eq!(parsed(name), None, "{name}");
        }
    }

    proptest! {
        #[test]
        fn parse_never_panics(name in ".{0,60}") {
            let _parsed = ReplicaName::parse(&name);
        }

        #[test]
        fn legal_topic_names_round_trip(topic in "[a-zA-Z0-9._-]{1,80}", partition in 0..i32::MAX) {
            prop_assert_eq!(
                parsed(&format!("{topic}-{partition}")),
                Some((topic, partition, ReplicaKind::Current))
            );
        }
    }
}
