//! The journal of a revert: every change to one log directory, written before the first one and never updated.
//!
//! The files themselves show which changes were made, so `--apply` and `--undo` can each follow the other at any
//! point. The next revert replaces the journal.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use kraft_bridge_migration::revert::ZkRelease;
use serde::{Deserialize, Serialize};

use crate::apply::Access;
use crate::journal::{JournalError, is_inside};
use crate::step::FileContent;

/// File name of the journal in a log directory.
pub(super) const FILE_NAME: &str = ".kraft-bridge-revert";
pub(super) const VERSION: u32 = 1;

/// The changes to one log directory. Paths are relative to it.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct RevertJournal {
    pub(super) version: u32,
    pub(super) run: RevertRun,
    /// The content of `meta.properties` in KRaft mode.
    pub(super) meta_properties: FileContent,
    /// The result of [`fingerprint`](super::state::fingerprint) until a broker starts on the reverted directory.
    pub(super) fingerprint: String,
    /// The new name of each file that is set aside, including the originals of converted segments.
    pub(super) set_aside: BTreeMap<String, String>,
    /// The size in bytes of each segment after its conversion.
    pub(super) converted: BTreeMap<String, u64>,
    /// The groups whose tombstones the conversion replaces. A resumed run could not find them in a partly moved log.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) upgraded_groups: BTreeSet<String>,
    /// The directories that are removed once their files are set aside.
    pub(super) removed: BTreeMap<String, Access>,
}

/// The arguments that a resumed `--apply` must repeat.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[display("--to {release} and an export that ends at offset {end_offset} in epoch {end_epoch}")]
pub(super) struct RevertRun {
    pub(super) release: ZkRelease,
    /// The end offset of the exported log (exclusive).
    pub(super) end_offset: i64,
    /// The epoch of its last record.
    pub(super) end_epoch: i32,
    /// Every log directory that has a journal of this run.
    pub(super) directories: Vec<PathBuf>,
}

impl RevertJournal {
    /// Decodes a journal and checks that all its paths are inside the log directory.
    pub(super) fn decode(content: &[u8]) -> Result<RevertJournal, JournalError> {
        let journal: RevertJournal = serde_json::from_slice(content)?;
        if journal.version != VERSION {
            return Err(JournalError::Version(journal.version));
        }
        let renames = journal.set_aside.iter().flat_map(|(file, aside)| [file, aside]);
        let outside = renames
            .chain(journal.removed.keys())
            .find(|path| !is_inside(path));
        let mut converted = journal.converted.keys();
        let without_original = converted.find(|file| !journal.set_aside.contains_key(*file));
        match outside.or(without_original) {
            Some(entry) => Err(JournalError::Entry(entry.clone())),
            None => Ok(journal),
        }
    }
}
