//! Runs hooks and other commands side by side, with a timeout and with their output in log files.
//!
//! A hook may start a daemon. Its output therefore goes to a file, not to a pipe that the daemon would keep open,
//! and it gets its own process group, so that Ctrl-C on `apply` does not stop a broker. As a result, a hook can
//! outlive `apply`. `state/processes` lists the running ones, and the next `apply` waits for them.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_observe::journal::open_for_append;
use kraft_bridge_site::containers::exec::quote_end;
use rustix::process::{Pid, Signal, kill_process_group};

use super::files;

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A command to run.
#[derive(Debug)]
pub(super) struct Job {
    /// Names the command in the log and in errors.
    pub(super) title: String,
    pub(super) command: Command,
    /// The file that stderr is appended to.
    pub(super) log: PathBuf,
    /// The file that stdout is written to; `None` for the log.
    pub(super) output: Option<PathBuf>,
}

/// Starts and supervises the jobs of one plan.
#[derive(Debug)]
pub(super) struct Supervisor {
    /// The file that lists the running jobs.
    list: PathBuf,
    timeout: Duration,
}

struct RunningJob {
    title: String,
    child: Child,
    clock: Clock,
    log: PathBuf,
    /// Length of the log when the job started, in bytes.
    log_start: u64,
}

impl Supervisor {
    /// Creates a supervisor that keeps its list in `directory` and gives each job `timeout` to exit.
    pub(super) fn new(directory: &Path, timeout: Duration) -> Supervisor {
        let list = directory.join("processes");
        Supervisor { list, timeout }
    }

    /// Returns the ids of the jobs that an earlier `apply` started and that are still running.
    pub(super) fn orphans(&self) -> anyhow::Result<Vec<u32>> {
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
    pub(super) fn wait_for_orphans(&self) -> anyhow::Result<()> {
        let clock = Clock::start();
        while let [pid, ..] = self.orphans()?[..] {
            ensure!(
                clock.elapsed() < self.timeout,
                "process {pid}, which an earlier run started, has not exited; stop it, then run this command again"
            );
            pause(10 * POLL_INTERVAL);
        }
        Ok(())
    }

    /// Runs at most `concurrency` jobs at a time, and waits for all. A job's timeout counts from its own start.
    ///
    /// # Errors
    ///
    /// Fails with the last output of each job that did not start, did not exit with 0 or timed out.
    pub(super) fn run(
        &self,
        jobs: impl IntoIterator<Item = anyhow::Result<Job>>,
        concurrency: usize,
    ) -> anyhow::Result<()> {
        let mut waiting = jobs.into_iter().map(|job| self.spawn(job?)).enumerate();
        let mut running = waiting.by_ref().take(concurrency).collect_vec();
        let mut results = BTreeMap::new();
        let clock = Clock::start();
        while !running.is_empty() {
            // Most jobs of an outage take a few milliseconds.
            pause((clock.elapsed() / 20).clamp(POLL_INTERVAL / 10, POLL_INTERVAL));
            let ended =
                running.extract_if(.., |(_, job)| !job.as_mut().is_ok_and(|job| self.is_pending(job)));
            results.extend(ended.map(|(index, job)| (index, job.and_then(|job| self.finish(job)))));
            let free = concurrency - running.len();
            running.extend(waiting.by_ref().take(free));
        }
        let failures = results
            .into_values()
            .filter_map(Result::err)
            .map(|error| format!("{error:#}"))
            .join("\n");
        files::remove(&self.list)?;
        ensure!(failures.is_empty(), "{failures}");
        Ok(())
    }

    fn spawn(&self, mut job: Job) -> anyhow::Result<RunningJob> {
        let (mut log, mut list) = (open_for_append(&job.log)?, open_for_append(&self.list)?);
        writeln!(log, "--- {} {}", rfc3339(wall()), job.title)?;
        let log_start = log.metadata()?.len();
        let stdout = match &job.output {
            Some(path) => open_for_append(path)?,
            None => log.try_clone()?,
        };
        let child = job.command.stdout(stdout).stderr(log).process_group(0).spawn();
        let child = child.with_context(|| format!("cannot run `{}`", job.title))?;
        if let Some(started) = start_time(child.id()) {
            writeln!(list, "{} {started}", child.id())?;
        }
        Ok(RunningJob {
            title: job.title,
            child,
            clock: Clock::start(),
            log: job.log,
            log_start,
        })
    }

    fn is_pending(&self, job: &mut RunningJob) -> bool {
        matches!(job.child.try_wait(), Ok(None)) && job.clock.elapsed() < self.timeout
    }

    fn finish(&self, mut job: RunningJob) -> anyhow::Result<()> {
        let problem = match job.child.try_wait()? {
            Some(status) if status.success() => return Ok(()),
            Some(status) => format!("failed ({status})"),
            None => {
                terminate(&mut job.child)?;
                format!(
                    "did not exit within {:?} (--hook-timeout), and was terminated",
                    self.timeout
                )
            }
        };
        let log = files::read(&job.log)?;
        let own = log.get(usize::try_from(job.log_start)?..).unwrap_or_default();
        let quoted = quote_end(own);
        bail!(
            "`{}` {problem}. Its output is in {}{quoted}",
            job.title,
            job.log.display()
        )
    }
}

/// Sends SIGTERM to the job's process group, which can include a node that it has started, and SIGKILL only to
/// the job itself.
fn terminate(child: &mut Child) -> anyhow::Result<()> {
    kill_process_group(Pid::from_child(child), Signal::TERM)?;
    let clock = Clock::start();
    while child.try_wait()?.is_none() {
        if clock.elapsed() >= Duration::from_secs(5) {
            child.kill()?;
        }
        pause(POLL_INTERVAL);
    }
    Ok(())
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

#[cfg(test)]
mod tests {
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
        let jobs = scripts.iter().map(|script| Ok(job(directory.path(), script)));
        let result = Supervisor::new(directory.path(), timeout).run(jobs, 2);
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
        let mut orphan = supervisor.spawn(job(directory.path(), "sleep 600")).unwrap();
        assert_eq!(supervisor.orphans().unwrap(), [orphan.child.id()]);
        assert!(supervisor.wait_for_orphans().is_err());
        terminate(&mut orphan.child).unwrap();
        supervisor.wait_for_orphans().unwrap();
    }
}
