//! `meta.properties`: checks that the directory belongs to this broker and converts it to version 1.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::translate::ids;
use kraft_bridge_protocol::Uuid;
use kraft_bridge_raft::storage::file_names::META_PROPERTIES;
use kraft_bridge_raft::storage::meta_properties::MetaProperties;

use crate::scan::LogDir;
use crate::step::FileStep;
use crate::{BrokerNode, ExpectedState, voter_directory_id};

/// The code and the problem of a blocker that prevents rewriting `meta.properties`.
type IdentityError = (Code, String);

/// Returns the `meta.properties` step of each directory, in order; `None` if it needs none or is blocked.
pub(super) fn steps(
    expected: &ExpectedState,
    node: BrokerNode,
    directories: &[LogDir],
    findings: &mut Vec<Finding>,
) -> Vec<Option<FileStep>> {
    let mut by_id: BTreeMap<Uuid, &LogDir> = BTreeMap::new();
    let mut steps = Vec::new();
    for directory in directories {
        let path = directory.path.join(META_PROPERTIES);
        match plan_directory(expected, node, directory) {
            Err((code, problem)) => {
                findings.push(code.at_file(&path, problem));
                steps.push(None);
            }
            Ok((id, step)) => {
                steps.push(step);
                if let Some(other) = by_id.insert(id, directory) {
                    findings.push(Code::DuplicateDirectoryId.at_file(
                        &path,
                        format!("directory.id {id} is also used by {}", other.path.display()),
                    ));
                }
            }
        }
    }
    steps
}

/// Returns the directory's id and the step that writes its `meta.properties`, if needed.
fn plan_directory(
    expected: &ExpectedState,
    node: BrokerNode,
    directory: &LogDir,
) -> Result<(Uuid, Option<FileStep>), IdentityError> {
    let cluster_id = expected.cluster_id.as_str();
    let found = read(expected, directory)?;
    if let Some(found) = &found {
        check_owner(cluster_id, node, found)?;
    }
    let directory_id = directory_id(cluster_id, node, directory, found.as_ref())?;
    let desired = MetaProperties::new(node.id, cluster_id, directory_id);
    let step = (found.as_ref() != Some(&desired)).then(|| {
        FileStep::write(
            META_PROPERTIES,
            directory.meta_properties.as_deref(),
            desired.encode(),
        )
    });
    Ok((directory_id, step))
}

/// Chooses the `directory.id`. For a dynamic voter's metadata log directory it must match the voter record.
fn directory_id(
    cluster_id: &str,
    node: BrokerNode,
    directory: &LogDir,
    found: Option<&MetaProperties>,
) -> Result<Uuid, IdentityError> {
    let Some(voters) = &directory.voters else {
        let existing = found.and_then(|found| found.directory_id);
        let derived = || ids::directory_id(cluster_id, node.id, &directory.path.to_string_lossy());
        return Ok(existing.unwrap_or_else(derived));
    };
    if let Some(found) = found {
        let checked = voters.check(found);
        checked.map_err(|error| (Code::VoterDirectoryIdDiffers, error.to_string()))?;
    }
    let listed = voters.directory_id(node.id);
    Ok(listed.unwrap_or_else(|| voter_directory_id(cluster_id, node.id, found)))
}

fn read(expected: &ExpectedState, directory: &LogDir) -> Result<Option<MetaProperties>, IdentityError> {
    match directory.meta_properties.as_deref().map(MetaProperties::decode) {
        Some(Ok(found)) => Ok(Some(found)),
        Some(Err(error)) => Err((Code::MalformedMetaProperties, error.to_string())),
        // `ownership` checks the directories of an old cluster.
        None if directory.replicas.is_empty() || expected.is_cluster_id_derived => Ok(None),
        None => Err((
            Code::MetaPropertiesMissing,
            "the file is missing, but the directory contains replicas".to_owned(),
        )),
    }
}

/// Checks that `meta.properties` is valid and belongs to this node and cluster.
pub(crate) fn check_owner(
    cluster_id: &str,
    node: BrokerNode,
    found: &MetaProperties,
) -> Result<(), IdentityError> {
    if !(0..=1).contains(&found.version) {
        let problem = format!("unsupported version {}", found.version);
        return Err((Code::MalformedMetaProperties, problem));
    }
    if found.node_id != Some(node.id) {
        let owner = found
            .node_id
            .map_or_else(|| "an unknown node".to_owned(), |owner| format!("node {owner}"));
        let problem = format!(
            "the directory belongs to {owner}, but the configuration is for node {}",
            node.id
        );
        return Err((Code::NodeIdMismatch, problem));
    }
    if let Some(other) = found.cluster_id.as_ref().filter(|id| *id != cluster_id) {
        let problem =
            format!("the directory belongs to cluster {other}, but the source is cluster {cluster_id}");
        return Err((Code::ClusterIdMismatch, problem));
    }
    if found.directory_id.is_some_and(Uuid::is_reserved_directory) {
        let problem = "directory.id is a value reserved by Kafka".to_owned();
        return Err((Code::DirectoryIdReserved, problem));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use kraft_bridge_diagnostics::Severity;
    use kraft_bridge_protocol::control::{ControlRecord, Voter, Voters};
    use kraft_bridge_raft::storage::batch_reader::Entry;

    use super::*;
    use crate::ListedVoters;
    use crate::step::{FileChange, FileContent};
    use crate::testing::{BROKER, codes, log_dir, plan, with_replica};

    fn with_meta_properties(text: &str) -> LogDir {
        LogDir {
            meta_properties: Some(text.as_bytes().to_vec()),
            ..log_dir("/d")
        }
    }

    #[test]
    fn version_0_becomes_version_1_with_a_directory_id() {
        let plan = plan(
            BROKER,
            &[with_meta_properties(
                "broker.id=1\nversion=0\ncluster.id=cluster\n",
            )],
        );

        let id = ids::directory_id("cluster", BROKER.id, "/d");
        assert_eq!(
            plan.directories[0].steps,
            [FileStep {
                file: "meta.properties".to_owned(),
                change: FileChange::Write {
                    before: Some(FileContent::Text(
                        "broker.id=1\nversion=0\ncluster.id=cluster\n".to_owned()
                    )),
                    after: FileContent::Text(format!(
                        "version=1\ncluster.id=cluster\nnode.id=1\ndirectory.id={id}\n"
                    )),
                },
            }]
        );
    }

    #[test]
    fn missing_cluster_id_is_added() {
        let plan = plan(BROKER, &[with_meta_properties("broker.id=1\n")]);

        assert!(!plan.is_blocked());
        assert_eq!(plan.directories[0].steps.len(), 1);
    }

    #[test]
    fn existing_directory_id_is_kept() {
        let text = "version=0\nbroker.id=1\ncluster.id=cluster\ndirectory.id=Yk3vWq1xTLa0hM6tPz8sCg\n";
        let plan = plan(BROKER, &[with_meta_properties(text)]);

        let step = serde_json::to_string(&plan.directories[0].steps[0]).unwrap();
        assert!(
            step.contains(r"version=1\ncluster.id=cluster\nnode.id=1\ndirectory.id=Yk3vWq1xTLa0hM6tPz8sCg")
        );
    }

    #[test]
    fn valid_version_1_needs_no_step() {
        let text =
            "#\n#Wed Nov 25\nnode.id=1\nversion=1\ncluster.id=cluster\ndirectory.id=Yk3vWq1xTLa0hM6tPz8sCg\n";
        let plan = plan(BROKER, &[with_meta_properties(text)]);

        assert!(plan.is_empty());
        assert!(!plan.is_blocked());
    }

    #[test]
    fn directory_id_must_match_the_voter_record() {
        const ID: &str = "Yk3vWq1xTLa0hM6tPz8sCg";
        let blockers = |voter_directory_id| {
            let voter = Voter {
                voter_id: BROKER.id,
                voter_directory_id,
                ..Voter::default()
            };
            let record = Voters {
                voters: vec![voter],
                ..Voters::default()
            };
            let mut voters = ListedVoters::default();
            voters.replay(&Entry::Control(ControlRecord::Voters(record)));
            let text = format!("version=1\nnode.id=1\ncluster.id=cluster\ndirectory.id={ID}\n");
            let directory = LogDir {
                voters: Some(voters),
                ..with_meta_properties(&text)
            };
            codes(&plan(BROKER, &[directory]), Severity::Blocker)
        };

        assert!(blockers(ID.parse().unwrap()).is_empty());
        assert_eq!(blockers(Uuid::from_u128(1_000)), ["voter-directory-id-differs"]);
    }

    #[test]
    fn empty_directory_gets_meta_properties() {
        let plan = plan(BROKER, &[log_dir("/empty")]);

        assert!(!plan.is_blocked());
        assert_eq!(plan.directories[0].steps[0].file, "meta.properties");
    }

    #[test]
    fn foreign_or_malformed_meta_properties_blocks() {
        let id = "directory.id=AAAAAAAAAAAAAAAAAAAABQ";
        for (text, code) in [
            ("version=0\nbroker.id=2\ncluster.id=cluster\n", "node-id-mismatch"),
            ("version=1\nnode.id=2\ncluster.id=cluster\n", "node-id-mismatch"),
            ("version=0\ncluster.id=cluster\n", "node-id-mismatch"),
            (
                "version=0\nbroker.id=1\ncluster.id=another\n",
                "cluster-id-mismatch",
            ),
            (
                "version=2\nnode.id=1\ncluster.id=cluster\n",
                "malformed-meta-properties",
            ),
            ("version=0\nbroker.id=one\n", "malformed-meta-properties"),
            (
                &format!("version=1\nnode.id=1\ncluster.id=cluster\n{id}\n"),
                "directory-id-reserved",
            ),
        ] {
            let plan = plan(BROKER, &[with_meta_properties(text)]);

            assert_eq!(codes(&plan, Severity::Blocker), [code], "{text}");
            assert!(plan.is_empty(), "{text}");
        }
    }

    #[test]
    fn replicas_without_meta_properties_block() {
        let mut directory = with_replica(log_dir("/d"), "audit-0", None);
        directory.meta_properties = None;

        let plan = plan(BROKER, &[directory]);

        assert_eq!(codes(&plan, Severity::Blocker), ["meta-properties-missing"]);
    }

    #[test]
    fn duplicate_directory_id_blocks() {
        let text = "version=1\nnode.id=1\ncluster.id=cluster\ndirectory.id=Yk3vWq1xTLa0hM6tPz8sCg\n";
        let plan = plan(
            BROKER,
            &[
                with_meta_properties(text),
                LogDir {
                    path: "/copy".into(),
                    ..with_meta_properties(text)
                },
            ],
        );

        assert_eq!(codes(&plan, Severity::Blocker), ["duplicate-directory-id"]);
    }
}
