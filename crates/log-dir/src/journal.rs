//! The undo journal: the state of a log directory before `--apply` changed it.
//!
//! `.kraft-bridge-undo` is a JSON file in the log directory. It records the change to each file and, for
//! written files, the full content before and after (`meta.properties` and `partition.metadata` are a few
//! lines each). It is written before the first step. A second `--apply` extends it and keeps the original
//! contents.

use std::collections::BTreeMap;
use std::path::{Component, Path};

use kraft_bridge_raft::storage::file_names::ASIDE_PREFIX;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::replica_name::NAME_BYTES_MAX;
use super::step::{FileChange, FileStep};

/// File name of the journal in a log directory.
pub const FILE_NAME: &str = ".kraft-bridge-undo";
const VERSION: u32 = 1;

/// The changes made to one log directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Journal {
    version: u32,
    /// True if a KRaft broker has run on the prepared directory, which makes undo impossible.
    pub ran_in_kraft_mode: bool,
    /// Broker epoch of the shutdown after which strays were restored (-1 if unknown); `None` if none were.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_after_epoch: Option<i64>,
    /// Changes by path, relative to the log directory.
    pub changes: BTreeMap<String, FileChange>,
}

/// Failure to decode a journal.
#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    /// The file is not valid JSON or does not match the schema.
    #[error("not a valid kraft-bridge undo journal: {0}")]
    Syntax(#[from] serde_json::Error),
    /// The journal has an unsupported format version.
    #[error("unsupported journal version {0}; use the kraft-bridge release that wrote it")]
    Version(u32),
    /// An entry has a path outside the log directory, or content that cannot be decoded.
    #[error("journal entry {0:?} is corrupt")]
    Entry(String),
}

impl Default for Journal {
    fn default() -> Journal {
        Journal {
            version: VERSION,
            ran_in_kraft_mode: false,
            restored_after_epoch: None,
            changes: BTreeMap::new(),
        }
    }
}

impl Journal {
    /// Decodes a journal and checks that all its paths are inside the log directory.
    ///
    /// # Errors
    ///
    /// [`JournalError`] if the journal is malformed or has an unsupported version.
    pub fn decode(content: &[u8]) -> Result<Journal, JournalError> {
        let journal: Journal = serde_json::from_slice(content)?;
        if journal.version != VERSION {
            return Err(JournalError::Version(journal.version));
        }
        match journal
            .changes
            .iter()
            .find(|(file, change)| !is_valid_entry(file, change))
        {
            Some((file, _)) => Err(JournalError::Entry(file.clone())),
            None => Ok(journal),
        }
    }

    /// Encodes the journal as JSON.
    pub fn encode(&self) -> Vec<u8> {
        let mut text = serde_json::to_vec_pretty(self)
            .expect("a journal contains only strings and maps with string keys");
        text.push(b'\n');
        text
    }

    /// Records steps before they are executed. Keeps the original content of each file.
    pub fn record(&mut self, steps: &[FileStep]) {
        for step in steps {
            let recorded = self
                .changes
                .entry(step.file.clone())
                .or_insert_with(|| step.change.clone());
            if let (FileChange::Write { after: recorded, .. }, FileChange::Write { after, .. }) =
                (recorded, &step.change)
            {
                *recorded = after.clone();
            }
        }
    }
}

/// Returns a name for moving `file` aside, for which `taken` is false.
pub fn aside_name(file: &str, taken: impl Fn(&str) -> bool) -> String {
    let mut name = format!("{ASIDE_PREFIX}{}", file.replace('/', "."));
    // Leave room for a numeric suffix.
    if name.len() > NAME_BYTES_MAX - 10 {
        name = format!("{ASIDE_PREFIX}{}", hex::encode(Sha256::digest(file)));
    }
    if !taken(&name) {
        return name;
    }
    (2..)
        .map(|attempt: u32| format!("{name}.{attempt}"))
        .find(|name| !taken(name))
        .expect("a directory has finitely many names")
}

fn is_valid_entry(file: &str, change: &FileChange) -> bool {
    is_inside(file)
        && match change {
            FileChange::Write { before, after } => {
                after.bytes().is_some() && before.as_ref().is_none_or(|before| before.bytes().is_some())
            }
            FileChange::SetAside { to } | FileChange::Discard { to } | FileChange::Restore { to, .. } => {
                is_inside(to)
            }
            FileChange::RemoveDirectory => true,
        }
}

/// Returns true if `file` is a relative path that stays inside its directory.
pub(super) fn is_inside(file: &str) -> bool {
    !file.is_empty()
        && Path::new(file)
            .components()
            .all(|component| matches!(component, Component::Normal(_)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn journal_keeps_original_content_across_applies() {
        let mut journal = Journal::default();
        journal.record(&[FileStep::write("meta.properties", Some(b"first"), "second")]);
        journal.record(&[FileStep::write("meta.properties", Some(b"second"), "third")]);

        assert_eq!(
            journal.changes["meta.properties"],
            FileStep::write("meta.properties", Some(b"first"), "third").change
        );
    }

    #[test]
    fn journal_round_trips() {
        let mut journal = Journal::default();
        journal.record(&[
            FileStep::write("orders-0/partition.metadata", None, "version: 0"),
            FileStep::write("meta.properties", Some(b"\xff"), "version=1"),
            FileStep {
                file: "bootstrap.checkpoint".to_owned(),
                change: FileChange::SetAside {
                    to: aside_name("bootstrap.checkpoint", |_| false),
                },
            },
        ]);

        assert_eq!(Journal::decode(&journal.encode()).unwrap(), journal);
    }

    #[test]
    fn path_outside_the_log_dir_is_rejected() {
        for file in ["../other/meta.properties", "/etc/passwd", ""] {
            let mut journal = Journal::default();
            journal.record(&[FileStep::write(file, None, "x")]);
            assert!(matches!(
                Journal::decode(&journal.encode()),
                Err(JournalError::Entry(_))
            ));
        }
    }

    #[test]
    fn aside_name_skips_existing_names() {
        let taken = [".kraft-bridge-aside.a.b", ".kraft-bridge-aside.a.b.2"];
        assert_eq!(
            aside_name("a/b", |name| taken.contains(&name)),
            ".kraft-bridge-aside.a.b.3"
        );
    }

    proptest! {
        #[test]
        fn decode_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _read = Journal::decode(&bytes);
        }
    }
}
