//! The journal of a plan on disk: one JSON entry per line, each synced before the action that it announces.
//! The plan's other state is in JSON files that are replaced as a whole.

use std::fs::{self, File, TryLockError};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use kraft_bridge_files::atomic_file::{FileError, if_exists, replace_with_mode, sync_parent};
use kraft_bridge_files::private;
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::sequencer::Entry;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The open journal of a plan. Only one process can hold it.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    file: File,
    entries: Vec<Entry>,
    /// True if the file may end with a partial line.
    has_failed: bool,
    // Closing the file releases the lock, even if the process is killed.
    _lock: File,
}

/// Reads the journal without locking it. A plan that was never applied has no entries.
///
/// # Errors
///
/// Fails if the file is unreadable, or if a complete line is not an entry.
pub fn read(plan: &Plan) -> anyhow::Result<Vec<Entry>> {
    Ok(read_file(&plan.journal())?.0)
}

/// Returns the entries and their length in bytes. A last line without a newline was never acted on.
fn read_file(path: &Path) -> anyhow::Result<(Vec<Entry>, u64)> {
    let bytes = if_exists(fs::read(path)).with_context(|| format!("cannot read {}", path.display()))?;
    let bytes = bytes.unwrap_or_default();
    let lines = bytes.split_inclusive(|byte| *byte == b'\n');
    let (mut entries, mut length) = (Vec::new(), 0);
    for (number, line) in (1..).zip(lines.filter(|line| line.ends_with(b"\n"))) {
        entries.push(serde_json::from_slice(line).map_err(|error| {
            anyhow::anyhow!(
                "{}: line {number} is not a journal entry ({error}); restore the file, and use the \
                 kraft-bridge build that wrote it",
                path.display()
            )
        })?);
        length += line.len() as u64;
    }
    Ok((entries, length))
}

impl Journal {
    /// Locks the plan and opens its journal, creating it if necessary.
    ///
    /// # Errors
    ///
    /// Fails if another process holds the lock, or like [`read`].
    pub fn open(plan: &Plan) -> anyhow::Result<Journal> {
        plan.create_state()?;
        Journal::open_file(plan.journal())
    }

    fn open_file(path: PathBuf) -> anyhow::Result<Journal> {
        let lock = lock(&path.with_file_name("lock"))?;
        let (entries, length) = read_file(&path)?;
        let file = open_for_append(&path)?;
        file.set_len(length)
            .with_context(|| format!("cannot truncate {}", path.display()))?;
        sync_parent(&path)?;
        Ok(Journal {
            path,
            file,
            entries,
            has_failed: false,
            _lock: lock,
        })
    }

    /// Returns all entries, oldest first.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Appends an entry and syncs it.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written, now or in an earlier call. The next [`Journal::open`] discards a partial line.
    pub fn append(&mut self, entry: Entry) -> anyhow::Result<()> {
        ensure!(
            !self.has_failed,
            "cannot write {} after an earlier error",
            self.path.display()
        );
        let mut line = serde_json::to_vec(&entry)?;
        line.push(b'\n');
        let written = self.file.write_all(&line).and_then(|()| self.file.sync_data());
        self.has_failed = written.is_err();
        written.with_context(|| format!("cannot write {}", self.path.display()))?;
        self.entries.push(entry);
        Ok(())
    }
}

/// Opens or creates a file that only its owner can read.
///
/// # Errors
///
/// Fails if the file cannot be opened.
pub fn open_for_append(path: &Path) -> anyhow::Result<File> {
    let file = File::options().append(true).create(true).mode(0o600).open(path);
    file.with_context(|| format!("cannot open {}", path.display()))
}

/// Takes the lock, and writes this process's id into the file for the error of the next one.
fn lock(path: &Path) -> anyhow::Result<File> {
    let mut file = open_for_append(path)?;
    let context = || format!("cannot lock {}", path.display());
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => bail!(
            "{}: the plan is locked by process {}, which is applying it; wait for that process or stop it. \
             `kraft-bridge status` shows its progress",
            path.display(),
            fs::read_to_string(path).with_context(context)?.trim()
        ),
        Err(TryLockError::Error(error)) => return Err(error).with_context(context),
    }
    let written = file
        .set_len(0)
        .and_then(|()| writeln!(file, "{}", std::process::id()));
    written.with_context(context)?;
    Ok(file)
}

/// Reads a JSON file of the plan; `None` if it does not exist.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> anyhow::Result<Option<T>> {
    let bytes = if_exists(fs::read(path)).map_err(FileError::at(path, "read"))?;
    let value = bytes.map(|bytes| serde_json::from_slice(&bytes)).transpose();
    value.with_context(|| format!("{} is invalid; restore or delete it", path.display()))
}

/// Replaces a private JSON file of the plan. An unchanged one is not written, because syncs extend an outage.
pub fn write_json(path: &Path, value: &impl Serialize) -> anyhow::Result<()> {
    let content = serde_json::to_vec(value)?;
    if !fs::read(path).is_ok_and(|old| old == content) {
        replace_with_mode(path, &content, private::FILE_MODE)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn second_open_is_rejected() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("journal.jsonl");
        let _first = Journal::open_file(path.clone()).unwrap();
        let error = Journal::open_file(path).unwrap_err().to_string();
        assert!(
            error.contains(&format!("locked by process {}", std::process::id())),
            "{error}"
        );
    }

    #[test]
    fn partial_last_line_is_discarded() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("journal.jsonl");
        fs::write(&path, "{\"time\":17").unwrap();
        assert!(Journal::open_file(path.clone()).unwrap().entries().is_empty());
        assert_eq!(fs::read(&path).unwrap(), b"");
    }

    #[test]
    fn invalid_complete_line_is_an_error() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("journal.jsonl");
        fs::write(&path, "{\"time\":17\n").unwrap();
        let error = Journal::open_file(path).unwrap_err().to_string();
        assert!(error.contains("line 1 is not a journal entry"), "{error}");
    }
}
