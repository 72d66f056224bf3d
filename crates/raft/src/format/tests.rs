//! Tests for formatting log directories.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};

use super::*;
use crate::storage::batch_reader::{BatchFile, Entry, ReadError};

fn node(root: &Path) -> NodeFormat {
    let data = root.join("data");
    NodeFormat {
        node_id: NodeId(3000),
        cluster_id: "cluster".to_owned(),
        metadata_log_dir: data.clone(),
        log_dirs: vec![(data, Uuid::from_u128(0x77))],
        allow_topic_data: false,
        voters: VoterSet::Static(vec![NodeId(3000)]),
        timestamp: Timestamp(1_700_000_000_000),
        bootstrap: vec![b"feature".to_vec()],
    }
}

fn node_with_topics(root: &Path, allow_topic_data: bool) -> NodeFormat {
    NodeFormat {
        allow_topic_data,
        ..node(root)
    }
}

fn records() -> Vec<Vec<u8>> {
    (0..3000u32)
        .map(|number| format!("record {number}").into_bytes())
        .collect()
}

/// Returns the content of every file below a directory.
fn tree(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(tree(&path));
        } else {
            files.insert(path.clone(), fs::read(&path).unwrap());
        }
    }
    files
}

#[test]
fn snapshot_is_named_by_record_count_and_reads_back() {
    let root = tempfile::tempdir().unwrap();
    let node = node(root.path());
    let snapshot = format_with_snapshot(&node, &mut records().into_iter()).unwrap();
    assert_eq!(snapshot.records, 3000);

    let partition = node.metadata_log_dir.join("__cluster_metadata-0");
    let names: Vec<_> = tree(&partition)
        .into_keys()
        .map(|path| path.file_name().unwrap().to_owned())
        .collect();
    assert_eq!(
        names,
        [
            // The epoch is the node's timestamp in minutes.
            "00000000000000003000-0028333333.checkpoint",
            "00000000000000003000.log",
            "partition.metadata",
            "quorum-state"
        ]
    );
    let mut read = Vec::new();
    BatchFile::open(&partition.join(&names[0]))
        .unwrap()
        .for_each_in_snapshot(|_, entry| {
            if let Entry::Data(value) = entry {
                read.push(value.to_vec());
            }
            Ok::<_, ReadError>(())
        })
        .unwrap();
    assert_eq!(read, records());
}

#[test]
fn truncated_snapshot_is_detected() {
    let root = tempfile::tempdir().unwrap();
    let node = node(root.path());
    let snapshot = format_with_snapshot(&node, &mut records().into_iter()).unwrap();
    let path = node
        .metadata_log_dir
        .join("__cluster_metadata-0")
        .join(file_names::snapshot(snapshot.id));
    let content = fs::read(&path).unwrap();
    for end in (0..content.len())
        .step_by(997)
        .chain(content.len() - 100..content.len())
    {
        fs::write(&path, &content[..end]).unwrap();
        let read = BatchFile::open(&path)
            .unwrap()
            .for_each_in_snapshot(|_, _| Ok::<_, ReadError>(()));
        assert!(read.is_err(), "truncated at {end}");
    }
}

#[test]
fn formatting_is_deterministic() {
    let (one, two) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    for root in [&one, &two] {
        format_with_snapshot(&node(root.path()), &mut records().into_iter()).unwrap();
    }
    let bytes = |root: &tempfile::TempDir| tree(root.path()).into_values().collect::<Vec<_>>();
    assert_eq!(bytes(&one), bytes(&two));
}

#[test]
fn non_empty_directory_is_rejected_and_unchanged() {
    let root = tempfile::tempdir().unwrap();
    let node = node(root.path());
    fs::create_dir(&node.metadata_log_dir).unwrap();
    fs::write(node.metadata_log_dir.join("something"), "else").unwrap();
    let before = tree(root.path());
    let error = format_with_snapshot(&node, &mut records().into_iter()).unwrap_err();
    assert!(
        error.to_string().contains("is not empty (it contains something)"),
        "{error}"
    );
    assert_eq!(tree(root.path()), before);
}

#[test]
fn formatted_directory_is_rejected() {
    let root = tempfile::tempdir().unwrap();
    let node = node(root.path());
    format_with_snapshot(&node, &mut records().into_iter()).unwrap();
    let error = format_with_snapshot(&node, &mut records().into_iter()).unwrap_err();
    assert!(matches!(error, FormatError::Occupied { .. }), "{error}");
}

#[test]
fn existing_broker_files_are_unchanged() {
    let root = tempfile::tempdir().unwrap();
    let node = node_with_topics(root.path(), true);
    let data = &node.metadata_log_dir;
    fs::create_dir_all(data.join("orders-0")).unwrap();
    fs::write(data.join("orders-0/00000000000000000000.log"), "messages").unwrap();
    fs::write(
        data.join("meta.properties"),
        "version=0\nbroker.id=3000\ncluster.id=cluster\n",
    )
    .unwrap();
    let before = tree(data);
    format_with_snapshot(&node, &mut records().into_iter()).unwrap();
    let after = tree(data);
    assert!(before.iter().all(|file| after.get(file.0) == Some(file.1)));
    assert_eq!(after.len(), before.len() + 5);
}

#[test]
fn new_files_get_the_owner_of_the_directory() {
    for inside in [false, true] {
        let root = tempfile::tempdir().unwrap();
        let node = node_with_topics(root.path(), inside);
        let data = &node.metadata_log_dir;
        fs::create_dir(data).unwrap();
        if inside {
            fs::create_dir(data.join("orders-0")).unwrap();
        }
        fs::set_permissions(data, fs::Permissions::from_mode(0o700)).unwrap();
        // This succeeds only when the test runs as root.
        let _chown_result = chown(data, Some(4711), Some(4711));
        let owner = fs::metadata(data).unwrap().uid();

        format_with_snapshot(&node, &mut records().into_iter()).unwrap();

        assert_eq!(fs::metadata(data).unwrap().mode() & 0o777, 0o700);
        for name in [
            "",
            "meta.properties",
            "__cluster_metadata-0",
            "__cluster_metadata-0/quorum-state",
        ] {
            assert_eq!(fs::metadata(data.join(name)).unwrap().uid(), owner, "{name}");
        }
    }
}

#[test]
fn directory_of_another_node_is_rejected() {
    let root = tempfile::tempdir().unwrap();
    let node = node_with_topics(root.path(), true);
    fs::create_dir_all(&node.metadata_log_dir).unwrap();
    fs::write(
        node.metadata_log_dir.join("meta.properties"),
        "version=0\nbroker.id=7\n",
    )
    .unwrap();
    let error = format_with_snapshot(&node, &mut records().into_iter()).unwrap_err();
    assert!(error.to_string().contains("belongs to another node"), "{error}");
}

#[test]
fn partial_output_of_interrupted_attempt_is_removed() {
    for inside in [false, true] {
        let root = tempfile::tempdir().unwrap();
        let node = node_with_topics(root.path(), inside);
        let data = &node.metadata_log_dir;
        let partial = if inside {
            data.join(".kraft-bridge-partial")
        } else {
            root.path().join("data.kraft-bridge-partial")
        };
        fs::create_dir_all(partial.join("__cluster_metadata-0")).unwrap();
        fs::write(partial.join("__cluster_metadata-0/snapshot"), "half").unwrap();
        format_with_snapshot(&node, &mut records().into_iter()).unwrap();
        assert!(!partial.exists());
        assert!(data.join("meta.properties").exists());
    }
}

#[test]
fn empty_snapshot_is_rejected_and_leaves_no_files() {
    let root = tempfile::tempdir().unwrap();
    let error = format_with_snapshot(&node(root.path()), &mut std::iter::empty()).unwrap_err();
    assert!(matches!(error, FormatError::NoRecords));
    assert!(tree(root.path()).is_empty());
}

#[test]
fn new_dynamic_quorum_gets_a_voters_only_snapshot() {
    let root = tempfile::tempdir().unwrap();
    let voter = Voter {
        voter_id: NodeId(3000),
        voter_directory_id: Uuid::from_u128(0x77),
        ..Default::default()
    };
    let node = NodeFormat {
        voters: VoterSet::Dynamic(vec![voter]),
        ..node(root.path())
    };
    format_empty(&node).unwrap();
    let files: Vec<_> = tree(root.path())
        .into_keys()
        .map(|path| {
            path.strip_prefix(&node.metadata_log_dir)
                .unwrap()
                .display()
                .to_string()
        })
        .collect();
    assert_eq!(
        files,
        [
            "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint",
            "bootstrap.checkpoint",
            "meta.properties"
        ]
    );
}
