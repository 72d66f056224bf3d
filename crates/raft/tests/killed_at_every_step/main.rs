//! Kills a process with SIGKILL before, during and after each disk operation of a log workload on a real file
//! system, and checks that recovery finds all completed actions.
//!
//! ```text
//! parent ─ spawns itself ─▶ child: runs the actions and reports each completed one
//!     │ ◀─────── "now" ───────┘ blocks at the chosen step
//!     └ SIGKILL ▸ opens the directory ▸ compares it with the completed actions
//! ```
//!
//! A killed process loses none of its writes, synced or not. The log's unit tests cover power failures with
//! `MemoryDisk`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod disk;
mod workload;

use std::env;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use disk::{CountedDisk, KillPoint, Moment, StepKind, notify_parent};
use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch};
use kraft_bridge_raft::log::{Directory, Disk, Log};
use kraft_bridge_raft::storage::batch_reader::{BatchFile, ReadError};
use kraft_bridge_raft::storage::file_names;
use kraft_bridge_raft::storage::log_dir::LogDir;
use kraft_bridge_raft::storage::quorum_state::QuorumState;
use workload::{ACTIONS, Action, Workload, open, voted};

/// Prefix of the stderr lines that are meant for the parent.
const PREFIX: &str = "killed: ";
/// Environment variable with the child's step, moment and directory, separated by spaces.
const CHILD_ENV: &str = "KILLED_AT_EVERY_STEP";

#[test]
fn killed_process_keeps_completed_actions() {
    if let Ok(task) = env::var(CHILD_ENV) {
        return run_child(&task);
    }
    let states: Vec<State> = (0..=ACTIONS.len()).map(State::after).collect();
    let steps = steps();
    let moments =
        |(step, kind): (usize, &StepKind)| Moment::for_kind(*kind).iter().map(move |moment| (step, *moment));
    let kill_points: Vec<KillPoint> = steps
        .iter()
        .enumerate()
        .flat_map(moments)
        .map(|(step, moment)| KillPoint { step, moment })
        .collect();
    let (next, partial) = (AtomicUsize::new(0), AtomicUsize::new(0));
    // The children mostly wait for the disk, so run several in parallel.
    std::thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| {
                while let Some(kill_point) = kill_points.get(next.fetch_add(1, Ordering::Relaxed)) {
                    partial.fetch_add(
                        usize::from(kill_and_check(*kill_point, &states)),
                        Ordering::Relaxed,
                    );
                }
            });
        }
    });
    let (count, partial) = (kill_points.len(), partial.into_inner());
    println!(
        "{} steps, {count} kills, {partial} of them left a partial action",
        steps.len()
    );
    assert!(steps.len() > 200 && partial > 100);
}

/// Kills a child at `kill_point` and checks the directory. Returns true if it has a partial action.
fn kill_and_check(kill_point: KillPoint, states: &[State]) -> bool {
    let dir = tempfile::tempdir().unwrap();
    let done = spawn_and_kill(dir.path(), kill_point);
    let case = format!("{kill_point:?}, after {done} acts");
    let recovered = State::recover(dir.path());
    let next = states.get(done + 1).unwrap_or(&states[done]);
    recovered.check(&states[done], next, &case);
    check_files(dir.path(), &case);
    assert_usable(dir.path());
    recovered != states[done] && recovered != *next
}

/// Runs the workload in the child process until it is killed.
fn run_child(task: &str) {
    let mut parts = task.splitn(3, ' ');
    let step = parts.next().unwrap().parse().unwrap();
    let moment = parts.next().unwrap();
    let mut moments = Moment::for_kind(StepKind::Write).iter().copied();
    let moment = moments.find(|known| format!("{known:?}") == moment).unwrap();
    let disk = CountedDisk::open(Path::new(parts.next().unwrap()), Some(KillPoint { step, moment }));
    let mut workload = Workload::new(Arc::new(disk));
    for action in ACTIONS {
        workload.apply(action);
        notify_parent("done");
    }
}

/// Spawns the child and kills it at `kill_point`. Returns the number of completed actions.
fn spawn_and_kill(path: &Path, kill_point: KillPoint) -> usize {
    let KillPoint { step, moment } = kill_point;
    let mut child = Command::new(env::current_exe().unwrap())
        .args(["--exact", "killed_process_keeps_completed_actions", "--nocapture"])
        .env(CHILD_ENV, format!("{step} {moment:?} {}", path.display()))
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut done = 0;
    let mut other = String::new();
    for line in BufReader::new(child.stderr.take().unwrap()).lines() {
        let line = line.unwrap();
        match line.strip_prefix(PREFIX) {
            Some("done") => done += 1,
            Some("now") => {
                child.kill().unwrap();
                child.wait().unwrap();
                return done;
            }
            _ => other.push_str(&format!("{line}\n")),
        }
    }
    panic!("step {step}, {moment:?}: the child exited before it was killed: {other}");
}

/// Returns the disk operations of the entire workload.
fn steps() -> Vec<StepKind> {
    let dir = tempfile::tempdir().unwrap();
    let disk = Arc::new(CountedDisk::open(dir.path(), None));
    let mut workload = Workload::new(Arc::clone(&disk) as Arc<dyn Disk>);
    ACTIONS.into_iter().for_each(|action| workload.apply(action));
    disk.steps()
}

/// The state of a recovered log.
#[derive(Clone, Debug, PartialEq)]
struct State {
    start: Offset,
    /// Base offset, end offset and bytes of each batch.
    batches: Vec<(Offset, Offset, Vec<u8>)>,
    end: OffsetAndEpoch,
    voted: Option<QuorumState>,
    snapshots: Vec<OffsetAndEpoch>,
}

impl State {
    /// Returns the state after this number of actions.
    fn after(actions: usize) -> State {
        let dir = tempfile::tempdir().unwrap();
        let mut workload = Workload::new(Arc::new(Directory::open(dir.path()).unwrap()));
        ACTIONS
            .iter()
            .take(actions)
            .for_each(|action| workload.apply(*action));
        State::recover(dir.path())
    }

    fn recover(path: &Path) -> State {
        let disk: Arc<dyn Disk> = Arc::new(Directory::open(path).unwrap());
        State::from_log(&open(&disk))
    }

    fn from_log(log: &Log) -> State {
        let mut batches = Vec::new();
        let mut offset = log.start_offset();
        while offset < log.end().offset {
            let read = log.read(offset, log.end().offset, 1).unwrap();
            let (batch, _) = Batch::decode(&read).unwrap();
            offset = batch.end_offset();
            batches.push((batch.header.base_offset, offset, read.clone()));
        }
        State {
            start: log.start_offset(),
            batches,
            end: log.end(),
            voted: log.quorum_state().cloned(),
            snapshots: log.snapshots().map(|snapshot| snapshot.id).collect(),
        }
    }

    /// Returns true if these batches are a contiguous range of those in `other`.
    fn is_part_of(&self, other: &State) -> bool {
        let within =
            |(base, end, _): &&(Offset, Offset, Vec<u8>)| *base >= self.start && *end <= self.end.offset;
        let same: Vec<_> = other.batches.iter().filter(within).cloned().collect();
        same == self.batches
    }

    /// Checks that this state lies between the last completed action and the next one.
    fn check(&self, done: &State, next: &State, case: &str) {
        let (min_end, max_end) = (
            done.end.offset.min(next.end.offset),
            done.end.offset.max(next.end.offset),
        );
        let (first, last) = (done.start.min(next.start), done.start.max(next.start));
        assert!(self.is_part_of(done) || self.is_part_of(next), "{case}: {self:?}");
        assert!(
            min_end <= self.end.offset && self.end.offset <= max_end,
            "{case}: {self:?}"
        );
        assert!(first <= self.start && self.start <= last, "{case}: {self:?}");
        assert!(
            self.voted == done.voted || self.voted == next.voted,
            "{case}: {self:?}"
        );
        let latest = |state: &State| state.snapshots.last().copied();
        assert!(
            latest(self) == latest(done) || latest(self) == latest(next),
            "{case}: {self:?}"
        );
    }
}

/// Checks that no temporary file is left and that the log and all snapshots are readable.
fn check_files(path: &Path, case: &str) {
    let dir = LogDir::open(path).unwrap();
    dir.for_each(|_, _| Ok::<(), ReadError>(()))
        .unwrap_or_else(|error| panic!("{case}: {error}"));
    for entry in std::fs::read_dir(path).unwrap() {
        let entry = entry.unwrap();
        let name = entry.file_name().into_string().unwrap();
        assert!(
            !name.ends_with(".part") && !name.ends_with(".tmp"),
            "{case}: {name}"
        );
        if file_names::parse_snapshot(&name).is_some() {
            let mut file = BatchFile::open(&entry.path()).unwrap();
            file.for_each_in_snapshot(|_, _| Ok::<(), ReadError>(()))
                .unwrap_or_else(|error| panic!("{case}: {error}"));
        }
    }
}

/// Checks that the log accepts a vote and a batch and keeps them across a restart.
fn assert_usable(path: &Path) {
    let disk: Arc<dyn Disk> = Arc::new(Directory::open(path).unwrap());
    let mut workload = Workload::new(Arc::clone(&disk));
    [Action::Vote(9, 3), Action::Lead(9, 1), Action::Flush]
        .into_iter()
        .for_each(|action| workload.apply(action));
    let log = open(&disk);
    assert_eq!(log.quorum_state(), Some(&voted(9, 3)));
    assert_eq!(log.end().epoch, Epoch(9));
}
