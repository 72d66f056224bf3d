//! A real directory that counts its operations and blocks before, during or after a chosen one.

use std::fmt;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Arc, Mutex};

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_raft::log::{Directory, Disk, DiskFile};

/// The point within a step at which the process is killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Moment {
    Before,
    /// After half of a write.
    Half,
    After,
}

impl Moment {
    /// Returns the moments that apply to a step of this kind.
    pub(crate) fn for_kind(kind: StepKind) -> &'static [Moment] {
        match kind {
            StepKind::Write => &[Moment::Before, Moment::Half, Moment::After],
            _ => &[Moment::Before, Moment::After],
        }
    }
}

/// The step and moment at which the process is killed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KillPoint {
    pub(crate) step: usize,
    pub(crate) moment: Moment,
}

/// The kind of a disk operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepKind {
    Write,
    Truncate,
    SyncFile,
    Create,
    Rename,
    Remove,
    SyncDirectory,
}

/// The steps so far, and the kill point.
#[derive(Debug)]
struct Steps {
    executed: Mutex<Vec<StepKind>>,
    kill_point: Option<KillPoint>,
}

impl Steps {
    /// Runs a step, or blocks at the kill point. `half` performs half of the step.
    fn run<T>(
        &self,
        kind: StepKind,
        half: impl FnOnce() -> Result<(), FileError>,
        step: impl FnOnce() -> Result<T, FileError>,
    ) -> Result<T, FileError> {
        let number = {
            let mut executed = self.executed.lock().unwrap();
            executed.push(kind);
            executed.len() - 1
        };
        let moment = self
            .kill_point
            .filter(|kill_point| kill_point.step == number)
            .map(|kill_point| kill_point.moment);
        match moment {
            None => step(),
            Some(Moment::Before) => wait_for_sigkill(),
            Some(Moment::Half) => {
                half()?;
                wait_for_sigkill()
            }
            Some(Moment::After) => {
                step()?;
                wait_for_sigkill()
            }
        }
    }

    /// Runs a step that cannot be partially done.
    fn run_atomic<T>(
        &self,
        kind: StepKind,
        step: impl FnOnce() -> Result<T, FileError>,
    ) -> Result<T, FileError> {
        self.run(kind, || Ok(()), step)
    }
}

/// Signals the parent and blocks until it sends SIGKILL.
fn wait_for_sigkill() -> ! {
    notify_parent("now");
    loop {
        std::thread::park();
    }
}

/// Writes a line to the parent.
pub(crate) fn notify_parent(line: impl fmt::Display) {
    let mut out = io::stderr().lock();
    writeln!(out, "{}{line}", super::PREFIX).expect("the parent reads stderr");
}

/// A [`Directory`] that counts its operations.
#[derive(Debug)]
pub(crate) struct CountedDisk {
    directory: Directory,
    steps: Arc<Steps>,
}

impl CountedDisk {
    pub(crate) fn open(path: &Path, kill_point: Option<KillPoint>) -> CountedDisk {
        let executed = Mutex::new(Vec::new());
        CountedDisk {
            directory: Directory::open(path).unwrap(),
            steps: Arc::new(Steps { executed, kill_point }),
        }
    }

    /// Returns the steps so far.
    pub(crate) fn steps(&self) -> Vec<StepKind> {
        self.steps.executed.lock().unwrap().clone()
    }

    fn counted(&self, file: Arc<dyn DiskFile>) -> Arc<dyn DiskFile> {
        let steps = Arc::clone(&self.steps);
        Arc::new(CountedFile { file, steps })
    }
}

impl Disk for CountedDisk {
    fn path(&self) -> &Path {
        self.directory.path()
    }

    fn list(&self) -> Result<Vec<String>, FileError> {
        self.directory.list()
    }

    fn create(&self, name: &str) -> Result<Arc<dyn DiskFile>, FileError> {
        let file = self
            .steps
            .run_atomic(StepKind::Create, || self.directory.create(name))?;
        Ok(self.counted(file))
    }

    fn open(&self, name: &str) -> Result<Arc<dyn DiskFile>, FileError> {
        Ok(self.counted(self.directory.open(name)?))
    }

    fn rename(&self, from: &str, to: &str) -> Result<(), FileError> {
        self.steps
            .run_atomic(StepKind::Rename, || self.directory.rename(from, to))
    }

    fn remove(&self, name: &str) -> Result<(), FileError> {
        self.steps
            .run_atomic(StepKind::Remove, || self.directory.remove(name))
    }

    fn sync(&self) -> Result<(), FileError> {
        self.steps
            .run_atomic(StepKind::SyncDirectory, || self.directory.sync())
    }
}

#[derive(Debug)]
struct CountedFile {
    file: Arc<dyn DiskFile>,
    steps: Arc<Steps>,
}

impl DiskFile for CountedFile {
    fn length(&self) -> Result<u64, FileError> {
        self.file.length()
    }

    fn read_at(&self, position: u64, count: usize) -> Result<Vec<u8>, FileError> {
        self.file.read_at(position, count)
    }

    fn write_at(&self, position: u64, bytes: &[u8]) -> Result<(), FileError> {
        let half = || self.file.write_at(position, &bytes[..bytes.len() / 2]);
        self.steps
            .run(StepKind::Write, half, || self.file.write_at(position, bytes))
    }

    fn allocate(&self, position: u64, bytes: u64) {
        self.file.allocate(position, bytes);
    }

    fn truncate(&self, length: u64) -> Result<(), FileError> {
        self.steps
            .run_atomic(StepKind::Truncate, || self.file.truncate(length))
    }

    fn sync(&self) -> Result<(), FileError> {
        self.steps.run_atomic(StepKind::SyncFile, || self.file.sync())
    }
}
