//! Runs hooks and other commands side by side, with a timeout and with their output in log files.
//!
//! A hook may start a daemon. Its output therefore goes to a file, not to a pipe that the daemon would keep open,
//! and it gets its own process group, so that Ctrl-C on `apply` does not stop a broker. As a result, a hook can
//! outlive `apply`. `state/processes` lists the started ones, and the next `apply` waits for them.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::time::Duration;
use std::{fs, io, iter, thread};

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_observe::journal::open_for_append;
use kraft_bridge_terminal::error_message;
use rustix::io::Errno;
use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use crate::{PerNode, files};

/// The largest number of nodes on which tasks or checks run at once.
const CONCURRENCY_MAX: usize = 32;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The time that a command has to exit after each signal.
const SIGNAL_TIMEOUT: Duration = Duration::from_secs(5);
/// Number of a failed command's last lines that the error quotes.
const QUOTED_LINES_MAX: usize = 15;
/// Number of bytes at the end of a log that those lines are taken from.
const QUOTED_BYTES_MAX: u64 = 64 << 10;
/// The largest output that is read from each pipe of a command.
const PIPE_BYTES_MAX: u64 = 1 << 30;

/// A command to run.
#[derive(Debug)]
pub(crate) struct Job {
    /// Names the command in the log and in errors.
    pub(crate) title: String,
    pub(crate) command: Command,
    /// The file that stderr is appended to.
    pub(crate) log: PathBuf,
    /// The file that stdout is written to; `None` for the log.
    pub(crate) output: Option<PathBuf>,
}

/// Starts and supervises the jobs of one plan.
#[derive(Debug)]
pub struct Supervisor {
    /// The file that lists the jobs of the last run.
    list: PathBuf,
    pub(crate) timeout: Duration,
}

impl Supervisor {
    /// Creates a supervisor that keeps its list in `directory` and gives each job `timeout` to exit.
    pub fn new(directory: &Path, timeout: Duration) -> Supervisor {
        let list = directory.join("processes");
        Supervisor { list, timeout }
    }

    /// Returns the ids of the jobs that an earlier `apply` started and that are still running.
    pub fn orphans(&self) -> anyhow::Result<Vec<u32>> {
        let list = if_exists(fs::read_to_string(&self.list)).map_err(FileError::at(&self.list, "read"))?;
        let list = list.unwrap_or_default();
        let running = list.lines().filter_map(|line| {
            let (pid, started) = line.split_once(' ')?;
            pid.parse()
                .ok()
                .filter(|pid| start_time(*pid).as_deref() == Some(started))
        });
        Ok(running.collect())
    }

    /// Waits until those jobs have exited, because they could still stop or start a node.
    pub fn wait_for_orphans(&self) -> anyhow::Result<()> {
        let clock = Clock::start();
        while let [pid, ..] = self.orphans()?[..] {
            ensure!(
                clock.elapsed() < self.timeout,
                "process {pid}, which an earlier run started, has not exited; stop it, then run this command again"
            );
            pause(POLL_INTERVAL);
        }
        Ok(files::remove(&self.list)?)
    }

    /// Runs a job.
    ///
    /// # Errors
    ///
    /// Fails with its last output if it did not start, did not exit with 0 or timed out.
    pub(crate) fn run(&self, mut job: Job) -> anyhow::Result<()> {
        files::append(&job.log, &format!("--- {} {}\n", rfc3339(wall()), job.title))?;
        let (log, mut list) = (open_for_append(&job.log)?, open_for_append(&self.list)?);
        let log_start = log.metadata()?.len();
        let stdout = open_for_append(job.output.as_ref().unwrap_or(&job.log))?;
        let child = job.command.stdout(stdout).stderr(log).process_group(0).spawn();
        let child = child.with_context(|| format!("cannot run `{}`", job.title))?;
        if let Some(started) = start_time(child.id()) {
            list.write_all(format!("{} {started}\n", child.id()).as_bytes())?;
        }
        let problem = match wait(child, self.timeout)? {
            Some(output) if output.status.success() => return Ok(()),
            Some(output) => format!("failed ({})", output.status),
            None => format!(
                "did not exit within {:?} (--hook-timeout), and was terminated",
                self.timeout
            ),
        };
        let (title, log) = (job.title, job.log.display());
        let log_end = files::size(&job.log)?;
        let quoted_start = log_start.max(log_end.saturating_sub(QUOTED_BYTES_MAX));
        let quoted = quote_end(&files::read_range(&job.log, quoted_start..log_end)?);
        bail!("`{title}` {problem}. Its output is in {log}{quoted}")
    }
}

/// Returns the start time of a running process, which distinguishes it from a later one with the same id.
///
/// Source: proc_pid_stat(5), fields 3 and 22.
fn start_time(pid: u32) -> Option<String> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    fields.next().filter(|state| *state != "Z")?;
    fields.nth(18).map(str::to_owned)
}

/// Waits for a command, and reads its pipes. Returns `None` if it was terminated at the timeout.
///
/// SIGTERM goes to its process group, which can include a node that a hook has started. SIGKILL goes only to the command.
///
/// # Errors
///
/// Fails if the command writes more than 1 GiB to a pipe.
pub fn wait(child: Child, timeout: Duration) -> io::Result<Option<Output>> {
    let (pid, (sender, receiver)) = (Pid::from_child(&child), mpsc::channel());
    thread::Builder::new().spawn(move || sender.send(collect_output(child, PIPE_BYTES_MAX)))?;
    if let Ok(output) = receiver.recv_timeout(timeout) {
        return output.map(Some);
    }
    let has_exited = |sent| match sent {
        Ok(()) | Err(Errno::SRCH) => Ok(receiver.recv_timeout(SIGNAL_TIMEOUT).is_ok()),
        Err(error) => Err(error),
    };
    if !has_exited(kill_process_group(pid, Signal::TERM))? {
        has_exited(kill_process(pid, Signal::KILL))?;
    }
    Ok(None)
}

/// Like [`Child::wait_with_output`], but fails if a pipe has more than `bytes_max` bytes.
fn collect_output(mut child: Child, bytes_max: u64) -> io::Result<Output> {
    drop(child.stdin.take());
    let stderr = child.stderr.take();
    let stderr = thread::Builder::new().spawn(move || read_pipe(stderr, bytes_max))?;
    let stdout = read_pipe(child.stdout.take(), bytes_max);
    let stderr = stderr.join().expect("reading a pipe does not panic");
    let status = child.wait()?;
    Ok(Output {
        status,
        stdout: stdout?,
        stderr: stderr?,
    })
}

/// Reads a pipe and closes it, so that a command that exceeds `bytes_max` cannot continue to write.
fn read_pipe(pipe: Option<impl Read>, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        let mut limited = pipe.take(bytes_max + 1);
        limited.read_to_end(&mut bytes)?;
        if limited.limit() == 0 {
            let problem = format!("the output of the command exceeds the limit of {bytes_max} bytes");
            return Err(io::Error::other(problem));
        }
    }
    Ok(bytes)
}

/// Calls `work` for up to 32 items at a time. It mostly waits for commands, so it does not use `rayon`'s few threads.
pub fn concurrently<T: Sync, R: Send>(
    items: &[T],
    work: impl Fn(&T) -> anyhow::Result<R> + Sync,
) -> PerNode<R> {
    on_threads(CONCURRENCY_MAX, items, work)
}

/// Calls `work` for up to `limit` items at a time.
pub(crate) fn on_threads<T: Sync, R: Send>(
    limit: usize,
    items: &[T],
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let (next, (sender, receiver)) = (AtomicUsize::new(0), mpsc::channel());
    let take = || Some(next.fetch_add(1, Ordering::Relaxed)).filter(|index| *index < items.len());
    let worker = || iter::from_fn(take).for_each(|index| drop(sender.send((index, work(&items[index])))));
    thread::scope(|scope| {
        for _ in 1..items.len().min(limit) {
            if let Err(error) = thread::Builder::new().spawn_scoped(scope, worker) {
                tracing::warn!(%error, "Failed to start a thread; continuing with fewer");
            }
        }
        worker();
    });
    BTreeMap::from_iter(receiver.try_iter()).into_values().collect()
}

/// Fails with all errors in `results`.
pub(crate) fn require_all(results: PerNode<()>) -> anyhow::Result<()> {
    let errors = results.into_iter().filter_map(Result::err);
    let problems = errors.map(|error| error_message(&error)).join("\n");
    ensure!(problems.is_empty(), problems);
    Ok(())
}

/// Returns the last lines of a failed command's output, each indented and after a line break.
pub(crate) fn quote_end(output: &[u8]) -> String {
    let text = String::from_utf8_lossy(output);
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    lines
        .tail(QUOTED_LINES_MAX)
        .map(|line| format!("\n  {line}"))
        .join("")
}

#[cfg(test)]
mod tests {
    use std::process::Stdio;

    use super::*;

    fn job(directory: &Path, script: &str) -> Job {
        let mut command = Command::new("sh");
        command.args(["-c", script]).current_dir(directory);
        Job {
            title: script.to_owned(),
            command,
            log: directory.join(format!("{}.log", script.len())),
            output: None,
        }
    }

    fn run(timeout: Duration, scripts: &[&str]) -> Result<(), String> {
        let directory = tempfile::tempdir().unwrap();
        let supervisor = Supervisor::new(directory.path(), timeout);
        let result = require_all(on_threads(2, scripts, |script| {
            supervisor.run(job(directory.path(), script))
        }));
        result.map_err(|error| error.to_string())
    }

    #[test]
    fn jobs_run_concurrently() {
        let waits = "until [ -e ready ]; do sleep 0.01; done";
        assert_eq!(run(Duration::from_mins(1), &[waits, "touch ready"]), Ok(()));
    }

    #[test]
    fn job_beyond_the_limit_starts_when_another_ends() {
        let scripts = [
            "until [ -e third ]; do sleep 0.01; done",
            "sleep 0.2; touch second",
            "ls second; found=$?; touch third; exit $found",
        ];
        assert_eq!(run(Duration::from_mins(1), &scripts), Ok(()));
    }

    #[test]
    fn error_quotes_the_output_of_the_failed_job() {
        let error = run(Duration::from_mins(1), &["true", "echo $((6 * 7)) >&2; exit 3"]).unwrap_err();
        assert!(
            error.contains("failed (exit status: 3)") && error.ends_with("\n  42"),
            "{error}"
        );
    }

    #[test]
    fn job_that_hangs_is_terminated() {
        let error = run(Duration::from_millis(50), &["sleep 600"]).unwrap_err();
        assert!(error.contains("did not exit within 50ms"), "{error}");
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn job_of_an_earlier_run_is_found_until_it_exits() {
        let directory = tempfile::tempdir().unwrap();
        let supervisor = Supervisor::new(directory.path(), Duration::ZERO);
        let earlier = Supervisor::new(directory.path(), Duration::from_mins(1));
        let job = job(directory.path(), "until [ -e done ]; do sleep 0.01; done");
        let orphan = thread::spawn(move || earlier.run(job));
        while supervisor.orphans().unwrap().is_empty() && !orphan.is_finished() {
            pause(POLL_INTERVAL);
        }
        assert!(supervisor.wait_for_orphans().is_err());
        fs::write(directory.path().join("done"), "").unwrap();
        orphan.join().unwrap().unwrap();
        supervisor.wait_for_orphans().unwrap();
    }

    #[test]
    fn error_quotes_only_the_end_of_a_long_line() {
        let error = run(Duration::from_mins(1), &["printf '%0200000d' 7; exit 1"]).unwrap_err();
        assert!(error.len() < 70_000 && error.ends_with("07"), "{}", error.len());
    }

    #[test]
    fn output_beyond_the_limit_is_an_error() {
        for (script, is_read) in [
            ("printf 1234; printf 1234 >&2", true),
            ("yes", false),
            ("yes >&2", false),
        ] {
            let mut command = Command::new("sh");
            command
                .args(["-c", script])
                .stdout(Stdio::piped())
                .stderr(Stdio::piped());

            let output = collect_output(command.spawn().unwrap(), 4);

            assert_eq!(output.is_ok(), is_read, "{script}");
        }
    }
}
