//! Samples the offsets that clients move: in the background for the baseline, and after restarts for the checks.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use kraft_bridge_diagnostics::Severity;
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_observe::data_check::Sampler;
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::activity::{Baseline, Extent, Recorder, Watch, not_checked};
use kraft_bridge_plan::sequencer::{Input, Progress};

use super::{Driver, files, interrupt};

/// The interval at which a check reports the clients that it waits for.
const REPORT_INTERVAL: Duration = Duration::from_secs(15);

/// A thread that records the baseline while the earlier steps run. It ends when this is dropped.
pub(super) struct Recording {
    finish: Sender<Duration>,
    thread: JoinHandle<Baseline>,
}

impl Recording {
    /// Starts the thread.
    ///
    /// # Errors
    ///
    /// Fails if the plan's client properties are invalid.
    pub(super) fn start(plan: &Plan) -> anyhow::Result<Recording> {
        let (mut sampler, mut recorder) = (Sampler::new(plan)?, Recorder::default());
        let (finish, requests) = mpsc::channel();
        let thread = thread::Builder::new().spawn(move || {
            let minimum: Duration = loop {
                recorder.add(sampler.sample());
                match requests.recv_timeout(sampler.interval()) {
                    Err(RecvTimeoutError::Timeout) => {}
                    request => break request.unwrap_or_default(),
                }
            };
            let watched = Duration::from_millis(recorder.watched_ms().unsigned_abs());
            let clock = Clock::start();
            while watched + clock.elapsed() < minimum && !interrupt::is_requested() {
                pause(sampler.interval());
                recorder.add(sampler.sample());
            }
            recorder.finish()
        })?;
        Ok(Recording { finish, thread })
    }

    /// Returns the baseline, once it covers `minimum` or Ctrl-C was pressed.
    fn finish(self, minimum: Duration) -> anyhow::Result<Baseline> {
        self.finish.send(minimum)?;
        Ok(self.thread.join().expect("sampling does not panic"))
    }
}

impl Driver<'_> {
    /// Completes the baseline and saves it.
    pub(super) fn record_activity(&mut self) -> anyhow::Result<()> {
        if self.dry_run.is_some() {
            return Ok(());
        }
        let recording = self
            .recording
            .take()
            .map_or_else(|| Recording::start(self.plan), Ok)?;
        let baseline = recording.finish(self.options.watch)?;
        self.record_purges()?;
        files::write_json(&files::activity(self.plan), &baseline)
    }

    /// Compares the activity with the baseline. The run pauses if a client has stopped.
    pub(super) fn check_activity(&mut self, extent: Extent) -> anyhow::Result<Input> {
        let (plan, file) = (self.plan, files::activity(self.plan));
        let mut findings = match files::read_json(&file)? {
            Some(baseline) => {
                let mut watch = Watch::new(&baseline, extent, &plan.manifest.accepted);
                let mut sampler = Sampler::new(plan)?;
                self.complete(&mut watch, &mut sampler)?;
                let histories = sampler.histories(watch.stopped());
                watch.reconsider(&histories);
                self.complete(&mut watch, &mut sampler)?;
                if watch.pending().is_some() {
                    return Ok(Input::Paused);
                }
                watch.findings()
            }
            None => vec![not_checked(format!("{} is missing", file.display()))],
        };
        // A complete check follows the last restart.
        findings.retain(|finding| extent == Extent::All || finding.severity == Severity::Blocker);
        self.console.findings.replace("activity", findings);
        Ok(match self.conclude(Ok(()))? {
            Input::Executed(Err(_)) => {
                self.has_stopped_clients = true;
                Input::Paused
            }
            passed => passed,
        })
    }

    /// Adds samples until no client is pending, or Ctrl-C is pressed.
    fn complete(&mut self, watch: &mut Watch<'_>, sampler: &mut Sampler) -> anyhow::Result<()> {
        let mut reported = Clock::start();
        while let Some(pending) = watch.pending().filter(|_| !interrupt::is_requested()) {
            if reported.elapsed() >= REPORT_INTERVAL {
                reported = Clock::start();
                self.report(Progress::Waiting(format!("no client activity yet: {pending}")));
            }
            pause(sampler.interval());
            watch.add(sampler.sample());
        }
        Ok(())
    }
}
