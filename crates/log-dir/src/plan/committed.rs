//! Detects committed records, per the high watermark checkpoint, that the migration would lose.

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::Offset;

use crate::ExpectedState;
use crate::expected::ReplicaSync;
use crate::replica_name::ReplicaKind;
use crate::scan::{HIGH_WATERMARKS, LogDir};

/// Compares each replica of a directory with its checkpointed high watermark.
pub(super) fn check(expected: &ExpectedState, directory: &LogDir, findings: &mut Vec<Finding>) {
    let high_watermarks = directory.checkpointed_high_watermarks();
    for replica in directory
        .replicas
        .iter()
        .filter(|replica| replica.name.kind == ReplicaKind::Current)
    {
        let Some(&committed) = high_watermarks
            .get(&replica.directory)
            .filter(|offset| **offset > Offset(0))
        else {
            continue;
        };
        let (name, path) = (&replica.name, directory.path.join(&replica.directory));
        let end = replica.segments.end_offset.unwrap_or_default();
        match expected.topics.get(&name.topic) {
            None if !expected.pending_deletions.contains(&name.topic) => {
                findings.push(Code::TopicNotInSource.at_file(
                    &path,
                    format!(
                        "the broker served this partition up to offset {committed}, but the source has no \
                         assignment for topic {}",
                        name.topic
                    ),
                ))
            }
            Some(topic)
                if end < committed
                    && topic
                        .replicas
                        .get(&name.partition)
                        .is_some_and(|it| it.sync != ReplicaSync::OutOfSync) =>
            {
                findings.push(Code::ReplicaTruncated.at_file(
                    &path,
                    format!(
                        "the replica was in sync and ends at offset {end}, but {HIGH_WATERMARKS} shows that \
                     {committed} was committed"
                    ),
                ));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_diagnostics::Severity;
    use kraft_bridge_protocol::PartitionId;

    use super::*;
    use crate::PreparePlan;
    use crate::testing::{BROKER, codes, expected, formatted_dir, replica, with_replica};

    /// Returns the blockers for a replica that ends at offset 5, with this checkpoint entry. `audit-0` has
    /// state `sync`.
    fn blockers(name: &str, entry: &str, sync: ReplicaSync) -> Vec<&'static str> {
        let mut directory = with_replica(formatted_dir("/d"), name, None);
        directory.replicas[0].segments.end_offset = Some(Offset(5));
        directory.high_watermarks = Some(format!("0\n1\n{entry}\n").into());
        let mut expected = expected();
        expected
            .topics
            .get_mut("audit")
            .unwrap()
            .replicas
            .insert(PartitionId(0), replica(sync));
        let plan = PreparePlan::new(&expected, BROKER, &[directory]);
        assert!(!plan.clone().with_accepted(|_| true).is_blocked());
        codes(&plan, Severity::Blocker)
    }

    #[test]
    fn in_sync_replica_below_its_high_watermark_is_a_blocker() {
        assert_eq!(
            blockers("audit-0", "audit 0 6", ReplicaSync::InSync),
            ["replica-truncated"]
        );
        assert_eq!(
            blockers("audit-0", "audit 0 6", ReplicaSync::Sole),
            ["replica-truncated"]
        );
        assert_eq!(blockers("audit-0", "audit 0 5", ReplicaSync::InSync), [""; 0]);
        assert_eq!(blockers("audit-0", "audit 0 6", ReplicaSync::OutOfSync), [""; 0]);
    }

    #[test]
    fn served_topic_is_a_blocker_and_a_leftover_is_not() {
        assert_eq!(
            blockers("lost-0", "lost 0 5", ReplicaSync::OutOfSync),
            ["topic-not-in-source"]
        );
        assert_eq!(blockers("lost-0", "audit 0 5", ReplicaSync::OutOfSync), [""; 0]);
        assert_eq!(
            blockers("doomed-0", "doomed 0 5", ReplicaSync::OutOfSync),
            [""; 0]
        );
    }
}
