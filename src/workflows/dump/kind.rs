//! Detects the type of a file by its magic bytes, then by its name, then by its content.

use std::fs::{self, File};
use std::io::Read;
use std::path::Path;

use anyhow::Context;
use kraft_bridge_raft::storage::file_names;

/// Bytes read for detection: enough for a snapshot's first batch, which may list voters.
const START_BYTES: u64 = 16 * 1024;
/// Position of the magic byte in a batch.
const BATCH_MAGIC_AT: usize = 16;
/// Maximum number of file names listed in an error.
const NAMES_MAX: usize = 20;

/// A kind of file that can be dumped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FileKind {
    /// Segment of a metadata log.
    Segment,
    /// Snapshot of a metadata log, or `bootstrap.checkpoint`.
    Snapshot,
    /// Election state of a node.
    QuorumState,
    /// Identity of a log directory.
    MetaProperties,
    /// A file created by `capture`.
    Capture,
    /// Snapshot of a ZooKeeper server.
    ZookeeperSnapshot,
    /// Transaction log of a ZooKeeper server.
    ZookeeperLog,
}

impl FileKind {
    /// Detects the kind of the file at `path`.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or unrecognized. For a directory, the error lists the files that can
    /// be dumped.
    pub(super) fn detect(path: &Path) -> anyhow::Result<FileKind> {
        if path.is_dir() {
            return Err(directory_error(path));
        }
        let mut start = Vec::new();
        File::open(path)
            .and_then(|file| file.take(START_BYTES).read_to_end(&mut start))
            .with_context(|| path.display().to_string())?;
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        FileKind::by_magic(&start)
            .or_else(|| FileKind::by_name(&name))
            .or_else(|| FileKind::by_content(&start))
            .with_context(|| {
                format!(
                    "{}: unrecognized file; expected a metadata log segment or snapshot, quorum-state, \
                     meta.properties, a capture, or a ZooKeeper snapshot or transaction log",
                    path.display()
                )
            })
    }

    fn by_magic(start: &[u8]) -> Option<FileKind> {
        const MAGICS: [(&[u8], FileKind); 5] = [
            (b"KBCAPTUR", FileKind::Capture),
            (b"ZKSN", FileKind::ZookeeperSnapshot),
            (b"ZKLG", FileKind::ZookeeperLog),
            // A compressed snapshot: snappy-java's stream, gzip.
            (b"\x82SNAPPY\0", FileKind::ZookeeperSnapshot),
            (b"\x1f\x8b", FileKind::ZookeeperSnapshot),
        ];
        let found = MAGICS.into_iter().find(|(magic, _)| start.starts_with(magic));
        found.map(|(_, kind)| kind)
    }

    fn by_name(name: &str) -> Option<FileKind> {
        if name == file_names::QUORUM_STATE {
            Some(FileKind::QuorumState)
        } else if name == file_names::META_PROPERTIES {
            Some(FileKind::MetaProperties)
        } else if file_names::parse_segment(name).is_some() {
            Some(FileKind::Segment)
        } else if name == file_names::BOOTSTRAP_CHECKPOINT || file_names::parse_snapshot(name).is_some() {
            Some(FileKind::Snapshot)
        } else if is_named_after_zxid(name, "snapshot.") {
            Some(FileKind::ZookeeperSnapshot)
        } else if is_named_after_zxid(name, "log.") {
            Some(FileKind::ZookeeperLog)
        } else {
            None
        }
    }

    /// Detects the kind of a renamed file.
    fn by_content(start: &[u8]) -> Option<FileKind> {
        if start.get(BATCH_MAGIC_AT) == Some(&2) && start.starts_with(&[0]) {
            // Only a snapshot starts with a `SnapshotHeaderRecord`.
            let is_header = kraft_bridge_protocol::batch::Batch::decode(start)
                .ok()
                .and_then(|(batch, _)| batch.records().next()?.ok()?.key)
                .is_some_and(|key| key.ends_with(&[0, 3]));
            return Some(if is_header {
                FileKind::Snapshot
            } else {
                FileKind::Segment
            });
        }
        let text = str::from_utf8(start).ok()?;
        let has_key = |key: &str| text.lines().any(|line| line.trim_start().starts_with(key));
        if text.starts_with('{') && text.contains("\"data_version\"") {
            Some(FileKind::QuorumState)
        } else if has_key("node.id=") || has_key("broker.id=") {
            Some(FileKind::MetaProperties)
        } else {
            None
        }
    }
}

/// Returns true for names such as `snapshot.1f`, `log.100000001` and `snapshot.1f.gz`.
fn is_named_after_zxid(name: &str, prefix: &str) -> bool {
    let digits = name.strip_prefix(prefix).and_then(|rest| rest.split('.').next());
    digits.is_some_and(|digits| i64::from_str_radix(digits, 16).is_ok())
}

/// Returns the error for a directory, listing the dumpable files in it and its known subdirectories.
fn directory_error(directory: &Path) -> anyhow::Error {
    let mut found = Vec::new();
    for inner in ["", file_names::METADATA_PARTITION, "version-2"] {
        let Ok(entries) = fs::read_dir(directory.join(inner)) else {
            continue;
        };
        let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let known = names.filter(|name| FileKind::by_name(name).is_some());
        found.extend(known.map(|name| Path::new(inner).join(name).display().to_string()));
    }
    found.sort();
    let path = directory.display();
    if found.is_empty() {
        return anyhow::anyhow!("{path} is a directory with no file that can be dumped; specify a file");
    }
    let mut names = found[..found.len().min(NAMES_MAX)].join(", ");
    if found.len() > NAMES_MAX {
        names += &format!(" and {} more", found.len() - NAMES_MAX);
    }
    anyhow::anyhow!("{path} is a directory; specify one of its files: {names}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kind_is_detected_by_name() {
        for (name, kind) in [
            ("00000000000000000123.log", Some(FileKind::Segment)),
            (
                "00000000000000000123-0000000004.checkpoint",
                Some(FileKind::Snapshot),
            ),
            ("bootstrap.checkpoint", Some(FileKind::Snapshot)),
            ("quorum-state", Some(FileKind::QuorumState)),
            ("meta.properties", Some(FileKind::MetaProperties)),
            ("snapshot.1f.snappy", Some(FileKind::ZookeeperSnapshot)),
            ("log.100000001", Some(FileKind::ZookeeperLog)),
            ("log.cleaner", None),
            ("123.log", None),
            ("leader-epoch-checkpoint", None),
        ] {
            assert_eq!(FileKind::by_name(name), kind, "{name}");
        }
    }

    #[test]
    fn renamed_file_is_detected_by_content() {
        for (content, kind) in [
            (&b"KBCAPTUR\0\0\0\x01"[..], FileKind::Capture),
            (b"{\"leaderId\":-1,\"data_version\":1}", FileKind::QuorumState),
            (b"#made up\nversion=1\nnode.id=3\n", FileKind::MetaProperties),
        ] {
            assert_eq!(
                FileKind::by_magic(content).or_else(|| FileKind::by_content(content)),
                Some(kind)
            );
        }
        assert_eq!(FileKind::by_content(b"listeners=PLAINTEXT://:9092\n"), None);
    }
}
