//! An in-memory disk that can lose unsynced data, for simulating a crash at any step.
//!
//! Each operation (create, write, truncate, sync, rename, remove) is one step, and a fault can be injected at
//! any of them. [`MemoryDisk::after_crash`] then returns the disk as it would be after a power failure.
//! [`CrashOutcome`] selects among the possible outcomes.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_bridge_files::atomic_file::FileError;
use parking_lot::{Mutex, MutexGuard};

use super::io::{Disk, DiskFile};

/// A fault to inject at a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskFault {
    /// The host crashes: a write may be half done, and all later steps fail.
    Crash,
    /// The disk is full: this and later writes fail after half their bytes, and creating files fails.
    Full,
    /// A sync fails. The unsynced data stays readable but never becomes durable.
    SyncFails,
}

impl DiskFault {
    /// The message of every I/O error that [`DiskFault::Crash`] causes.
    pub const CRASH_MESSAGE: &str = "the host has crashed";
}

/// The unsynced changes that survive a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrashOutcome {
    /// No unsynced change survives.
    Nothing,
    /// All unsynced changes survive.
    Everything,
    /// All changes survive, except for the second half of each file's last write.
    TornWrite,
    /// Like `TornWrite`, but the file has already grown and the missing bytes are zeros.
    ZeroedWrite,
    /// Directory changes and each file's last write survive. Earlier writes only add zeros.
    LastWrite,
    /// Directory changes survive, but unsynced file content does not.
    Names,
    /// File content survives, but unsynced directory changes do not.
    Content,
}

impl CrashOutcome {
    /// All possible outcomes.
    pub const ALL: [CrashOutcome; 7] = [
        CrashOutcome::Nothing,
        CrashOutcome::Everything,
        CrashOutcome::TornWrite,
        CrashOutcome::ZeroedWrite,
        CrashOutcome::LastWrite,
        CrashOutcome::Names,
        CrashOutcome::Content,
    ];
}

/// An in-memory [`Disk`]. Clones share the same state.
#[derive(Clone, Debug, Default)]
pub struct MemoryDisk {
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    names: BTreeMap<String, u64>,
    durable_names: BTreeMap<String, u64>,
    files: BTreeMap<u64, Content>,
    steps: u64,
    fault: Option<(u64, DiskFault)>,
}

#[derive(Clone, Debug, Default)]
struct Content {
    current: Vec<u8>,
    durable: Vec<u8>,
    unsynced: Vec<Change>,
}

#[derive(Clone, Debug)]
enum Change {
    Write(usize, Vec<u8>),
    Grow(usize),
    Truncate(usize),
}

impl Change {
    fn apply(&self, content: &mut Vec<u8>) {
        match self {
            Change::Write(position, bytes) => {
                let end = position + bytes.len();
                content.resize(content.len().max(end), 0);
                content[*position..end].copy_from_slice(bytes);
            }
            Change::Grow(length) => content.resize(content.len().max(*length), 0),
            Change::Truncate(length) => content.resize(*length, 0),
        }
    }

    /// Returns the change with only the first half of a write applied.
    fn half(&self) -> Change {
        match self {
            Change::Write(position, bytes) => Change::Write(*position, bytes[..bytes.len() / 2].to_vec()),
            other => other.clone(),
        }
    }

    /// Returns the change with only its effect on the file length.
    fn growth(&self) -> Change {
        match self {
            Change::Write(position, bytes) => Change::Grow(position + bytes.len()),
            other => other.clone(),
        }
    }
}

impl Content {
    fn change(&mut self, change: Change) {
        change.apply(&mut self.current);
        self.unsynced.push(change);
    }

    fn after_crash(&self, outcome: CrashOutcome) -> Vec<u8> {
        let mut content = self.durable.clone();
        let Some((last, before)) = self.unsynced.split_last() else {
            return content;
        };
        let mut apply = |change: &Change| change.apply(&mut content);
        match outcome {
            CrashOutcome::Nothing | CrashOutcome::Names => {}
            CrashOutcome::Everything | CrashOutcome::Content => self.unsynced.iter().for_each(apply),
            CrashOutcome::TornWrite => {
                before.iter().for_each(&mut apply);
                apply(&last.half());
            }
            CrashOutcome::ZeroedWrite => {
                before.iter().for_each(&mut apply);
                apply(&last.half());
                apply(&last.growth());
            }
            CrashOutcome::LastWrite => {
                before
                    .iter()
                    .map(Change::growth)
                    .for_each(|change| apply(&change));
                apply(last);
            }
        }
        content
    }
}

impl MemoryDisk {
    /// Injects a fault at a step, counted from 0 since the disk was created.
    pub fn fail_at(&self, step: u64, fault: DiskFault) {
        self.state.lock().fault = Some((step, fault));
    }

    /// Returns the number of steps so far.
    pub fn steps(&self) -> u64 {
        self.state.lock().steps
    }

    /// Returns a copy of the disk as it would be after a crash now, with no fault injected.
    pub fn after_crash(&self, outcome: CrashOutcome) -> MemoryDisk {
        let state = self.state.lock();
        let names = match outcome {
            CrashOutcome::Nothing | CrashOutcome::Content => &state.durable_names,
            _ => &state.names,
        };
        let files = state.files.iter().map(|(id, content)| {
            let durable = content.after_crash(outcome);
            let content = Content {
                current: durable.clone(),
                durable,
                unsynced: Vec::new(),
            };
            (*id, content)
        });
        let recovered = State {
            names: names.clone(),
            durable_names: names.clone(),
            files: files.collect(),
            steps: 0,
            fault: None,
        };
        MemoryDisk {
            state: Arc::new(Mutex::new(recovered)),
        }
    }

    /// Returns the synced content of a file, or `None` if its directory entry is not synced.
    pub fn durable(&self, name: &str) -> Option<Vec<u8>> {
        let state = self.state.lock();
        let id = state.durable_names.get(name)?;
        Some(state.files.get(id)?.durable.clone())
    }

    /// Counts a step and returns the locked state and the fault to inject, if any.
    fn step(&self) -> (MutexGuard<'_, State>, Option<DiskFault>) {
        let mut state = self.state.lock();
        let step = state.steps;
        state.steps += 1;
        let fault = state.fault.and_then(|(fault_step, fault)| match fault {
            DiskFault::SyncFails => (step == fault_step).then_some(fault),
            DiskFault::Crash | DiskFault::Full => (step >= fault_step).then_some(fault),
        });
        (state, fault)
    }

    /// Applies a change to the directory entries.
    fn change_names<T>(
        &self,
        name: &str,
        action: &'static str,
        change: impl FnOnce(&mut State) -> io::Result<T>,
    ) -> Result<T, FileError> {
        let (mut state, fault) = self.step();
        let result = if fault == Some(DiskFault::Crash) {
            Err(crashed())
        } else {
            change(&mut state)
        };
        result.map_err(FileError::at(Path::new(name), action))
    }

    fn file(&self, name: &str, id: u64) -> Arc<dyn DiskFile> {
        let (disk, path) = (self.clone(), PathBuf::from(name));
        Arc::new(MemoryFile { disk, path, id })
    }
}

fn crashed() -> io::Error {
    io::Error::other(DiskFault::CRASH_MESSAGE)
}

impl Disk for MemoryDisk {
    fn path(&self) -> &Path {
        Path::new("memory")
    }

    fn list(&self) -> Result<Vec<String>, FileError> {
        Ok(self.state.lock().names.keys().cloned().collect())
    }

    fn create(&self, name: &str) -> Result<Arc<dyn DiskFile>, FileError> {
        let id = self.change_names(name, "create", |state| {
            if matches!(state.fault, Some((fault_step, DiskFault::Full)) if fault_step < state.steps) {
                return Err(io::ErrorKind::StorageFull.into());
            }
            let id = state.files.len() as u64;
            state.files.insert(id, Content::default());
            state.names.insert(name.to_owned(), id);
            Ok(id)
        })?;
        Ok(self.file(name, id))
    }

    fn open(&self, name: &str) -> Result<Arc<dyn DiskFile>, FileError> {
        let id = self.state.lock().names.get(name).copied();
        let missing = || FileError::at(Path::new(name), "open")(io::ErrorKind::NotFound.into());
        Ok(self.file(name, id.ok_or_else(missing)?))
    }

    fn rename(&self, from: &str, to: &str) -> Result<(), FileError> {
        self.change_names(to, "rename into place", |state| {
            let id = state.names.remove(from).ok_or(io::ErrorKind::NotFound)?;
            state.names.insert(to.to_owned(), id);
            Ok(())
        })
    }

    fn remove(&self, name: &str) -> Result<(), FileError> {
        self.change_names(name, "remove", |state| {
            state.names.remove(name).ok_or(io::ErrorKind::NotFound)?;
            Ok(())
        })
    }

    fn sync(&self) -> Result<(), FileError> {
        let (mut state, fault) = self.step();
        match fault {
            Some(DiskFault::Crash) => Err(FileError::at(self.path(), "sync")(crashed())),
            Some(DiskFault::SyncFails) => Err(FileError::at(self.path(), "sync")(io::Error::other(
                "input/output error",
            ))),
            Some(DiskFault::Full) | None => {
                state.durable_names = state.names.clone();
                Ok(())
            }
        }
    }
}

#[derive(Debug)]
struct MemoryFile {
    disk: MemoryDisk,
    path: PathBuf,
    id: u64,
}

impl MemoryFile {
    fn error(&self, action: &'static str) -> impl FnOnce(io::Error) -> FileError {
        FileError::at(&self.path, action)
    }

    /// Applies a change, or half of it if a fault is injected.
    fn change(&self, change: Change, action: &'static str) -> Result<(), FileError> {
        let (mut state, fault) = self.disk.step();
        let content = state.files.entry(self.id).or_default();
        match fault {
            None | Some(DiskFault::SyncFails) => {
                content.change(change);
                Ok(())
            }
            Some(DiskFault::Crash) => {
                // Only the write at the moment of the crash is torn. Later writes do nothing.
                if state.fault.map(|(fault_step, _)| fault_step + 1) == Some(state.steps) {
                    let content = state.files.entry(self.id).or_default();
                    content.change(change.half());
                }
                Err(self.error(action)(crashed()))
            }
            Some(DiskFault::Full) => {
                content.change(change.half());
                Err(self.error(action)(io::ErrorKind::StorageFull.into()))
            }
        }
    }
}

impl DiskFile for MemoryFile {
    fn length(&self) -> Result<u64, FileError> {
        let state = self.disk.state.lock();
        Ok(state
            .files
            .get(&self.id)
            .map_or(0, |content| content.current.len()) as u64)
    }

    fn read_at(&self, position: u64, count: usize) -> Result<Vec<u8>, FileError> {
        let state = self.disk.state.lock();
        let from = usize::try_from(position).unwrap_or(usize::MAX);
        let content = state
            .files
            .get(&self.id)
            .map_or(&[][..], |content| &content.current);
        let stored = content.get(from..from.saturating_add(count));
        let stored = stored.ok_or_else(|| self.error("read")(io::ErrorKind::UnexpectedEof.into()))?;
        Ok(stored.to_vec())
    }

    fn write_at(&self, position: u64, bytes: &[u8]) -> Result<(), FileError> {
        let position = usize::try_from(position).unwrap_or(usize::MAX);
        self.change(Change::Write(position, bytes.to_vec()), "write")
    }

    /// Does nothing: an in-memory file needs no preallocation.
    fn allocate(&self, _position: u64, _bytes: u64) {}

    fn truncate(&self, length: u64) -> Result<(), FileError> {
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        self.change(Change::Truncate(length), "truncate")
    }

    fn sync(&self) -> Result<(), FileError> {
        let (mut state, fault) = self.disk.step();
        let content = state.files.entry(self.id).or_default();
        match fault {
            Some(DiskFault::Crash) => Err(self.error("sync")(crashed())),
            Some(DiskFault::SyncFails) => {
                content.unsynced.clear();
                Err(self.error("sync")(io::Error::other("input/output error")))
            }
            Some(DiskFault::Full) | None => {
                let unsynced = std::mem::take(&mut content.unsynced);
                unsynced
                    .iter()
                    .for_each(|change| change.apply(&mut content.durable));
                Ok(())
            }
        }
    }
}
