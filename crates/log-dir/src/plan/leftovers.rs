//! State left by earlier runs: the clean shutdown marker and metadata logs of earlier attempts.

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_raft::storage::file_names::{BOOTSTRAP_CHECKPOINT, METADATA_PARTITION};

use crate::BrokerNode;
use crate::journal::{Journal, aside_name};
use crate::replica_name::ReplicaKind;
use crate::scan::{CLEAN_SHUTDOWN, LogDir, MetadataPartition, ReplicaDir};
use crate::step::{FileChange, FileStep};

/// Clean shutdown marker of a broker that has no KRaft broker epoch.
const NO_BROKER_EPOCH: &str = r#"{"version":0,"brokerEpoch":-1}"#;

/// Returns the steps that reset or move aside files that would mislead Kafka.
///
/// If `restores_strays`, the broker rejoins the same controllers and keeps its broker epoch to stay eligible.
pub(super) fn steps(
    node: BrokerNode,
    directory: &LogDir,
    restores_strays: bool,
    findings: &mut Vec<Finding>,
) -> Vec<FileStep> {
    for name in &directory.other_directories {
        findings.push(Code::ForeignDirectory.at_file(
            &directory.path.join(name),
            "the directory name is not a valid partition name",
        ));
    }
    let reset = reset_broker_epoch(directory, findings);
    let mut steps: Vec<FileStep> = reset.filter(|_| !restores_strays).into_iter().collect();
    if ran_in_kraft_mode(directory, node) && !restores_strays {
        findings.push(Code::RanInKraftMode.at_file(
            &directory.path,
            "the broker has run in KRaft mode since the directory was prepared",
        ));
    }
    steps.extend(metadata_log(node, directory, findings));
    steps
}

fn reset_broker_epoch(directory: &LogDir, findings: &mut Vec<Finding>) -> Option<FileStep> {
    let path = directory.path.join(CLEAN_SHUTDOWN);
    let Some(content) = directory.clean_shutdown.as_deref() else {
        if !directory.replicas.is_empty() && !directory.in_use {
            findings.push(Code::UncleanShutdown.at_file(&path, "the broker was not shut down cleanly"));
        }
        return None;
    };
    (directory.broker_epoch() != -1).then(|| FileStep::write(CLEAN_SHUTDOWN, Some(content), NO_BROKER_EPOCH))
}

/// Sets aside preallocated indexes that Kafka would trust, so that it rebuilds them from the segment.
///
/// Kafka does not trim the indexes of a stray when it stops, and recovers no log after a clean shutdown. It
/// would read the last time index entry as timestamp 0, and retention would delete the segment. A stray that
/// was renamed by hand has the same indexes.
pub(super) fn untrimmed_indexes(directory: &LogDir, replica: &ReplicaDir) -> Vec<FileStep> {
    if directory.clean_shutdown.is_none() && replica.name.kind != ReplicaKind::Stray {
        return Vec::new();
    }
    let names = replica.segments.untrimmed_indexes.iter();
    names
        .map(|name| aside(directory, format!("{}/{name}", replica.directory)))
        .collect()
}

fn metadata_log(node: BrokerNode, directory: &LogDir, findings: &mut Vec<Finding>) -> Vec<FileStep> {
    let path = directory.path.join(METADATA_PARTITION);
    let may_have_been_migrated = node.is_controller && directory.is_metadata;
    let mut steps = Vec::new();
    match &directory.metadata_partition {
        None => {}
        Some(partition) if may_have_been_migrated && partition.has_records => {
            findings.push(Code::MetadataLogInUse.at_file(
                &path,
                "this controller has already run: its log contains more than `migrate` writes",
            ))
        }
        Some(_) if may_have_been_migrated || unused_metadata_log(directory, node).is_some() => {}
        Some(partition) if partition.is_link => {
            let finding = Code::MalformedMetadataLog.at_file(&path, "the metadata log is a symbolic link");
            findings.push(finding.with_fix("remove the link; metadata.log.dir selects another disk"));
        }
        Some(partition) if partition.has_subdirectory => findings.push(Code::MalformedMetadataLog.at_file(
            &path,
            "the metadata log contains a subdirectory, which Kafka never creates",
        )),
        Some(partition) => {
            findings.push(Code::MetadataLogLeftOver.at_file(
                &path,
                "the broker has a metadata log from a start in KRaft mode or migration mode",
            ));
            steps.extend(set_aside(directory, partition));
        }
    }
    if !node.is_controller && directory.files.contains(BOOTSTRAP_CHECKPOINT) {
        steps.push(aside(directory, BOOTSTRAP_CHECKPOINT.to_owned()));
    }
    steps
}

/// Returns the steps that move the log's files aside and then remove its directory.
fn set_aside(directory: &LogDir, partition: &MetadataPartition) -> Vec<FileStep> {
    let files = partition
        .files
        .iter()
        .map(|name| aside(directory, format!("{METADATA_PARTITION}/{name}")));
    let removal = FileStep {
        file: METADATA_PARTITION.to_owned(),
        change: FileChange::RemoveDirectory,
    };
    files.chain([removal]).collect()
}

/// Returns the step that sets a file aside, given its path inside the log directory.
pub(super) fn aside(directory: &LogDir, file: String) -> FileStep {
    let to = aside_name(&file, |name| directory.files.contains(name));
    FileStep {
        file,
        change: FileChange::SetAside { to },
    }
}

/// Returns true if a KRaft node has run here since an `--apply`: Kafka has fetched a new metadata log, or
/// appended to the one that `migrate` wrote.
pub fn ran_in_kraft_mode(directory: &LogDir, node: BrokerNode) -> bool {
    let Some(state) = &directory.journal else {
        return false;
    };
    let ran = match &directory.metadata_partition {
        None => false,
        Some(log) if node.is_controller && directory.is_metadata => log.has_records,
        Some(_) if unused_metadata_log(directory, node).is_some() => false,
        Some(log) => !log
            .files
            .iter()
            .all(|name| is_pending_move(directory, &state.journal, name)),
    };
    ran || state.journal.ran_in_kraft_mode
}

/// Returns the metadata log of a prepared broker that exited before it fetched anything from a controller. Kafka
/// opens the replicas only after that, so the broker is still prepared.
pub(crate) fn unused_metadata_log(directory: &LogDir, node: BrokerNode) -> Option<&MetadataPartition> {
    let (journal, log) = (
        &directory.journal.as_ref()?.journal,
        directory.metadata_partition.as_ref()?,
    );
    let is_from_before_apply = log
        .files
        .iter()
        .any(|name| is_pending_move(directory, journal, name))
        || (log.files.is_empty() && journal.changes.contains_key(METADATA_PARTITION));
    let is_migrated = node.is_controller && directory.is_metadata;
    let is_used = log.has_metadata() || log.has_subdirectory || journal.ran_in_kraft_mode;
    (!is_from_before_apply && !is_migrated && !is_used).then_some(log)
}

/// Returns true if an interrupted `--apply` has yet to set this file of the metadata log aside.
fn is_pending_move(directory: &LogDir, journal: &Journal, name: &str) -> bool {
    match journal.changes.get(&format!("{METADATA_PARTITION}/{name}")) {
        Some(FileChange::SetAside { to }) => !directory.files.contains(to),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_diagnostics::Severity;

    use super::*;
    use crate::PreparePlan;
    use crate::testing::{BROKER, BROKER_AND_CONTROLLER, codes, formatted_dir, plan, with_replica};

    fn stopped_with(marker: Option<&str>) -> PreparePlan {
        let mut directory = with_replica(
            formatted_dir("/d"),
            "audit-0",
            Some("version: 0\ntopic_id: Yk3vWq1xTLa0hM6tPz8sCg"),
        );
        directory.clean_shutdown = marker.map(|marker| marker.as_bytes().to_vec());
        plan(BROKER, &[directory])
    }

    fn with_metadata_log(is_metadata: bool, has_records: bool) -> LogDir {
        LogDir {
            is_metadata,
            metadata_partition: Some(MetadataPartition {
                files: vec!["00000000000000000000.log".to_owned(), "quorum-state".to_owned()],
                has_records,
                ..MetadataPartition::default()
            }),
            files: ["bootstrap.checkpoint".to_owned()].into(),
            ..formatted_dir("/d")
        }
    }

    #[test]
    fn zookeeper_mode_markers_need_no_step() {
        for marker in ["", NO_BROKER_EPOCH, "not even JSON"] {
            let plan = stopped_with(Some(marker));

            assert!(plan.is_empty(), "{marker}");
            assert!(codes(&plan, Severity::Warning).is_empty(), "{marker}");
        }
    }

    #[test]
    fn kraft_broker_epoch_is_reset() {
        let marker = r#"{"version":0,"brokerEpoch":117}"#;

        assert_eq!(
            stopped_with(Some(marker)).directories[0].steps,
            [FileStep::write(
                CLEAN_SHUTDOWN,
                Some(marker.as_bytes()),
                NO_BROKER_EPOCH
            )]
        );
    }

    #[test]
    fn missing_marker_warns_and_is_not_created() {
        let plan = stopped_with(None);

        assert!(plan.is_empty());
        assert_eq!(codes(&plan, Severity::Warning), ["unclean-shutdown"]);
    }

    #[test]
    fn broker_metadata_log_and_bootstrap_are_moved_aside() {
        let plan = plan(BROKER, &[with_metadata_log(true, true)]);

        let steps: Vec<&str> = plan.directories[0].steps.iter().map(|step| &*step.file).collect();
        assert_eq!(
            steps,
            [
                "__cluster_metadata-0/00000000000000000000.log",
                "__cluster_metadata-0/quorum-state",
                "__cluster_metadata-0",
                "bootstrap.checkpoint"
            ]
        );
        assert!(codes(&plan, Severity::Info).contains(&"metadata-log-left-over"));
    }

    #[test]
    fn metadata_log_with_a_subdirectory_blocks() {
        let mut directory = with_metadata_log(true, true);
        directory.metadata_partition.as_mut().unwrap().has_subdirectory = true;

        assert_eq!(
            codes(&plan(BROKER, &[directory]), Severity::Blocker),
            ["malformed-metadata-log"]
        );
    }

    #[test]
    fn controller_keeps_the_log_written_by_migrate() {
        let plan = plan(BROKER_AND_CONTROLLER, &[with_metadata_log(true, false)]);

        assert!(plan.is_empty());
        assert!(codes(&plan, Severity::Warning).is_empty());
    }

    #[test]
    fn controller_log_with_records_warns() {
        let plan = plan(BROKER_AND_CONTROLLER, &[with_metadata_log(true, true)]);

        assert!(plan.is_empty());
        assert_eq!(codes(&plan, Severity::Warning), ["metadata-log-in-use"]);
    }

    #[test]
    fn controller_log_outside_metadata_dir_is_moved_aside() {
        let plan = plan(BROKER_AND_CONTROLLER, &[with_metadata_log(false, false)]);

        assert_eq!(plan.directories[0].steps.len(), 3);
    }

    #[test]
    fn foreign_directory_blocks() {
        let mut directory = formatted_dir("/d");
        directory.other_directories = vec!["lost+found".to_owned()];

        assert_eq!(
            codes(&plan(BROKER, &[directory]), Severity::Blocker),
            ["foreign-directory"]
        );
    }
}
