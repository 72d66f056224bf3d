//! The parity monitor: during dual write, periodically compares ZooKeeper and KRaft like `kraft-bridge
//! verify`. A migration can be finalized only after they were found equal.
//!
//! The monitor shares no state with the dual writer: each check reads all of ZooKeeper in a separate session.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_metadata::image::Replay;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_migration::legacy::Decoder;
use kraft_bridge_migration::legacy::password_encoder::PasswordEncoder;
use kraft_bridge_migration::online::driver::event;
use kraft_bridge_migration::parity::{
    CompareOptions, IgnoreList, KraftInput, KraftSource, ParityReport, PassError, Verdict, Verification,
    ZkMetadata, one_line_summary,
};
use kraft_bridge_migration::zk::ConnectOptions;
use kraft_bridge_network::clock::Clock;
use kraft_bridge_network::{clock, random_bytes};
use kraft_bridge_protocol::OffsetAndEpoch;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

use super::BACKGROUND_ZNODES_PER_SECOND;
use super::api::MigrationTaskProgress;
use crate::loader::SharedImage;

/// Time that a difference must persist to be confirmed.
const CONFIRMATION_DELAY: Duration = Duration::from_secs(10);
/// Minimum interval between checks. The interval is also at least five times the last check's duration.
const CHECK_INTERVAL_MIN: Duration = Duration::from_secs(20);
/// That interval if a client is waiting for parity.
const REQUESTED_INTERVAL: Duration = Duration::from_secs(5);
/// Validity period of a successful check.
const PARITY_AGE_MAX: Duration = Duration::from_hours(1);

/// The results of the parity checks so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct ParityState {
    /// Clock started at the beginning of the last successful check.
    last_equal: Option<Clock>,
    /// The reason why the latest check failed, or `None` if it succeeded.
    problem: Option<String>,
}

impl ParityState {
    /// Returns the time since the last successful check started.
    pub(super) fn age(&self) -> Option<Duration> {
        self.last_equal.map(Clock::elapsed)
    }

    /// Returns why parity is not established, or `None` if it is.
    pub(super) fn blocker(&self) -> Option<String> {
        parity_blocker(self.age(), self.problem.as_deref())
    }
}

fn parity_blocker(age: Option<Duration>, problem: Option<&str>) -> Option<String> {
    match (problem, age) {
        (Some(problem), _) => Some(format!(
            "parity between ZooKeeper and KRaft is not established: the last full parity check {problem}"
        )),
        (None, None) => Some(
            "the first full parity check of ZooKeeper and KRaft has not finished; retry in a minute"
                .to_owned(),
        ),
        (None, Some(age)) if age > PARITY_AGE_MAX => Some(format!(
            "the last successful parity check of ZooKeeper and KRaft is older than {PARITY_AGE_MAX:?}; wait \
             for the next one, or check the active controller's log"
        )),
        (None, Some(_)) => None,
    }
}

/// Compares ZooKeeper and KRaft while this node performs dual writes.
pub(crate) struct ParityMonitor {
    pub(crate) cluster_id: String,
    pub(crate) zookeeper: ConnectOptions,
    pub(crate) password_encoder: Option<PasswordEncoder>,
    pub(crate) image: SharedImage,
    pub(crate) progress: watch::Receiver<MigrationTaskProgress>,
    pub(crate) parity: watch::Sender<ParityState>,
    /// Notified while a client is waiting for parity.
    pub(crate) request: Arc<Notify>,
}

/// The reason a parity check could not be completed.
#[derive(Debug, thiserror::Error)]
enum CompareError {
    #[error(transparent)]
    Pass(#[from] PassError<Infallible>),
    #[error("failed to get random bytes: {0}")]
    Random(#[from] io::Error),
}

impl ParityMonitor {
    /// Returns the body of a thread that runs checks until the node stops. It has its own runtime, so it may
    /// outlive the node's.
    pub(crate) fn into_task(self) -> io::Result<impl FnOnce() + Send> {
        let runtime = Builder::new_current_thread().enable_time().build()?;
        Ok(move || self.run(&runtime))
    }

    fn run(mut self, runtime: &Runtime) {
        while self.wait_until_in_sync(runtime) {
            let started = Clock::start();
            let problem = match self.compare() {
                Ok(report) if report.verdict == Verdict::Equal => None,
                Ok(report) => Some(format!("reported {}", one_line_summary(&report))),
                Err(error) => Some(format!("failed: {error}")),
            };
            if let Some(problem) = &problem {
                tracing::warn!(
                    event = event::PARITY_MISMATCH,
                    "Parity between ZooKeeper and KRaft is not established: the parity check {problem}"
                );
            } else {
                tracing::info!(
                    event = event::PARITY_EQUAL,
                    "Parity check found ZooKeeper and KRaft equal"
                );
            }
            self.parity.send_modify(|parity| {
                if problem.is_none() {
                    parity.last_equal = Some(started);
                }
                parity.problem = problem;
            });
            runtime.block_on(self.wait_for_next_check(CHECK_INTERVAL_MIN.max(5 * started.elapsed())));
        }
    }

    /// Sleeps for `interval`, until a client requests a check, or until the node stops and drops the receiver. A check
    /// that has waited for an unavailable ZooKeeper leads to a long interval.
    async fn wait_for_next_check(&self, interval: Duration) {
        let requested = async {
            sleep(REQUESTED_INTERVAL).await;
            self.request.notified().await;
        };
        tokio::select! {
            () = sleep(interval) => {}
            () = requested => {}
            () = self.parity.closed() => {}
        }
    }

    /// Waits until ZooKeeper is in sync with the log. Returns `false` if the node stops first.
    fn wait_until_in_sync(&mut self, runtime: &Runtime) -> bool {
        let in_sync = self.progress.wait_for(|progress| progress.driver.is_in_sync);
        let is_in_sync = runtime.block_on(in_sync).is_ok();
        // A watch channel keeps its last value after the sender is dropped.
        is_in_sync && self.progress.has_changed().is_ok()
    }

    fn compare(&self) -> Result<ParityReport, CompareError> {
        let salt = random_bytes()?;
        let decoder = Decoder::new().with_password_encoder(self.password_encoder.clone());
        let ensemble = ConnectOptions {
            znodes_per_second: Some(BACKGROUND_ZNODES_PER_SECOND),
            ..self.zookeeper.clone()
        };
        let zookeeper = ZkMetadata::connect(decoder, ensemble, None, |live, sink| live.read(sink));
        let zookeeper = zookeeper.map_err(PassError::from)?;
        let kraft = LocalLog::new(&self.image, &self.cluster_id);
        let mut verification = Verification::new(zookeeper, kraft, CONFIRMATION_DELAY);
        let options = CompareOptions {
            // A broker of Kafka 4.4 changes these decisions although ZooKeeper is in sync.
            ignore: IgnoreList::cidr_decisions(),
            ..CompareOptions::new(clock::wall(), salt)
        };
        let confirmed = verification.pass(&options);
        let report = confirmed.map(|confirmed| verification.report(&options, &confirmed));
        verification.close();
        Ok(report?)
    }
}

/// The committed metadata that this node has replayed.
struct LocalLog<'a> {
    image: &'a SharedImage,
    cluster_id: &'a str,
    replay: Replay,
    end: OffsetAndEpoch,
}

impl<'a> LocalLog<'a> {
    fn new(image: &'a SharedImage, cluster_id: &'a str) -> Self {
        let loaded = image.read();
        LocalLog {
            image,
            cluster_id,
            replay: loaded.replay.clone(),
            end: loaded.end.unwrap_or_default(),
        }
    }
}

impl KraftSource for LocalLog<'_> {
    type Error = Infallible;

    fn wanted(&self) -> KraftInput<'_> {
        KraftInput {
            replay: &self.replay,
            target: "the log",
            cluster_id: Some(self.cluster_id),
            end: self.end,
            is_live: true,
        }
    }

    fn catch_up(&mut self, scopes: &mut BTreeSet<Scope>) -> Result<(), Infallible> {
        let before = self.end;
        *self = LocalLog::new(self.image, self.cluster_id);
        if before != self.end {
            scopes.insert(Scope::All);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::online::driver;

    use super::*;

    #[test]
    fn failed_check_is_logged_and_monitor_keeps_running() {
        let runtime = Runtime::new().unwrap();
        let driver_progress = driver::MigrationProgress {
            is_in_sync: true,
            ..Default::default()
        };
        let (progress, progress_rx) = watch::channel(MigrationTaskProgress {
            driver: driver_progress,
            ..MigrationTaskProgress::default()
        });
        let (parity, mut parity_rx) = watch::channel(ParityState::default());
        let monitor = ParityMonitor {
            cluster_id: String::new(),
            zookeeper: ConnectOptions {
                connection_timeout: Duration::from_millis(1),
                ..ConnectOptions::plain("localhost:1".parse().unwrap(), Default::default())
            },
            password_encoder: None,
            image: SharedImage::default(),
            progress: progress_rx,
            parity,
            request: Arc::default(),
        };
        let log = tempfile::NamedTempFile::new().unwrap();
        let logger = tracing_subscriber::fmt()
            .json()
            .with_writer(log.reopen().unwrap());
        let run = monitor.into_task().unwrap();
        let thread = std::thread::spawn(|| tracing::subscriber::with_default(logger.finish(), run));
        let failed = parity_rx.wait_for(|parity| parity.problem.is_some());
        runtime.block_on(async { drop(failed.await.unwrap()) });
        // The thread now waits for the next comparison. As at SIGTERM, the node's runtime may shut down
        // first.
        drop(runtime);
        drop((progress, parity_rx));
        thread.join().unwrap();
        let logged = std::fs::read_to_string(log.path()).unwrap();
        assert!(logged.contains(r#""event":"parity_mismatch""#), "{logged}");
    }

    #[test]
    fn parity_expires_after_an_hour_or_a_failed_check() {
        let minutes = |minutes| Some(Duration::from_mins(minutes));
        assert_eq!(parity_blocker(minutes(60), None), None);
        let text = parity_blocker(minutes(61), None).unwrap();
        assert!(text.contains("is older than"), "{text}");
        let text = parity_blocker(minutes(1), Some("reported a difference")).unwrap();
        assert!(text.ends_with("parity check reported a difference"), "{text}");
        assert!(parity_blocker(None, None).unwrap().contains("retry in a minute"));
    }
}
