//! Checks that log directories without `meta.properties` belong to the broker.
//!
//! Kafka 0.8.2 does not write the file, so the only evidence is `broker.id` in the old configuration and the
//! replicas on disk. Both are needed: if every broker hosts every partition, the replicas look alike, and a
//! broker with another's id could be elected with an incomplete log.

use std::collections::BTreeSet;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use super::ExpectedState;
use super::scan::LogDir;

/// Returns a blocker for each directory without `meta.properties` that may not belong to broker `node`.
///
/// `old_id` is `broker.id` in the old configuration; `None` if it is unknown.
pub fn findings(
    expected: &ExpectedState,
    node: NodeId,
    old_id: Option<NodeId>,
    directories: &[LogDir],
) -> Vec<Finding> {
    if !expected.is_cluster_id_derived {
        return Vec::new();
    }
    let unmarked = directories.iter().filter(|it| it.meta_properties.is_none());
    let is_identified = unmarked.clone().count() < directories.len();
    let blocker = |directory: &LogDir| {
        let reason = unconfirmed_id(node, old_id)
            .filter(|_| !is_identified)
            .or_else(|| foreign_replicas(expected, directory))
            .or_else(|| missing_replicas(expected, directories))?;
        let problem =
            format!("the directory has no meta.properties and may not belong to broker {node}: {reason}");
        Some(Code::DirectoryOwnerUnconfirmed.at_file(&directory.path, problem))
    };
    unmarked.filter_map(blocker).collect()
}

fn unconfirmed_id(node: NodeId, old_id: Option<NodeId>) -> Option<String> {
    match old_id {
        None => Some("no --old-config with its broker.id was given".to_owned()),
        Some(old) => (old != node).then(|| format!("the old configuration has broker.id={old}")),
    }
}

/// Describes the replicas that were served from the directory but are assigned to other brokers. A leftover
/// of an earlier assignment has no checkpointed high watermark.
fn foreign_replicas(expected: &ExpectedState, directory: &LogDir) -> Option<String> {
    let served = directory.checkpointed_high_watermarks();
    let foreign = directory.replicas.iter().filter(|replica| {
        let topic = expected.topics.get(&replica.name.topic);
        served.contains_key(&replica.directory)
            && topic.is_some_and(|topic| !topic.replicas.contains_key(&replica.name.partition))
    });
    let names: Vec<&str> = foreign.map(|replica| replica.directory.as_str()).collect();
    (!names.is_empty()).then(|| format!("it contains replicas of other brokers ({})", short_list(&names)))
}

/// Describes the assigned replicas that are in none of the directories.
fn missing_replicas(expected: &ExpectedState, directories: &[LogDir]) -> Option<String> {
    let replicas = directories.iter().flat_map(|directory| &directory.replicas);
    let found: BTreeSet<&str> = replicas.map(|replica| replica.directory.as_str()).collect();
    let assigned = expected.topics.iter().flat_map(|(name, topic)| {
        let partitions = topic.replicas.keys();
        partitions.map(move |partition| format!("{name}-{partition}"))
    });
    let names: Vec<String> = assigned.filter(|name| !found.contains(name.as_str())).collect();
    (!names.is_empty()).then(|| format!("replicas of that broker are missing ({})", short_list(&names)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{BROKER, expected, formatted_dir, log_dir, with_replica};

    fn problems(old_id: Option<i32>, directories: &[LogDir]) -> String {
        let expected = ExpectedState {
            is_cluster_id_derived: true,
            ..expected()
        };
        let findings = findings(&expected, BROKER.id, old_id.map(NodeId), directories);
        findings.into_iter().map(|finding| finding.problem).collect()
    }

    fn own_directory() -> LogDir {
        with_replica(log_dir("/d"), "audit-0", None)
    }

    #[test]
    fn old_configuration_must_confirm_the_broker_id() {
        assert_eq!(problems(Some(1), &[own_directory(), log_dir("/unused")]), "");
        assert!(problems(Some(2), &[own_directory()]).ends_with("broker.id=2"));
        assert!(problems(None, &[own_directory()]).contains("--old-config"));
        assert_eq!(problems(None, &[own_directory(), formatted_dir("/other")]), "");
    }

    #[test]
    fn empty_directory_is_not_adopted() {
        assert!(problems(Some(1), &[log_dir("/d")]).ends_with("missing (audit-0)"));
    }

    #[test]
    fn served_replica_of_another_broker_blocks_but_a_leftover_does_not() {
        let leftover = with_replica(own_directory(), "audit-7", None);
        let served = LogDir {
            high_watermarks: Some("0\n1\naudit 7 0\n".into()),
            ..leftover.clone()
        };
        assert_eq!(problems(Some(1), &[leftover]), "");
        assert!(problems(Some(1), &[served]).ends_with("other brokers (audit-7)"));
    }
}
