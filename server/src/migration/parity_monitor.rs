//! Whether ZooKeeper and the log hold the same: while both are written they are compared again and again, by what
//! `kraft-bridge verify` does, and a migration is ended only if they were found equal.
//!
//! Nothing is taken from whoever writes to ZooKeeper: it is read anew each time, as a whole, by a session of its own.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::io;
use std::sync::PoisonError;
use std::time::Duration;

use kraft_bridge_metadata::image::Replay;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_migration::legacy::Decoder;
use kraft_bridge_migration::legacy::password_encoder::PasswordEncoder;
use kraft_bridge_migration::online::driver::event;
use kraft_bridge_migration::parity::{
    KraftSource, PassError, Report, Terms, Verdict, Verification, Wanted, Zookeeper, in_one_line,
};
use kraft_bridge_migration::zk::ConnectOptions;
use kraft_bridge_network::clock;
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;
use tokio::time::timeout;

use super::UNHURRIED;
use super::api::Progress;
use crate::loader::Image;

/// How long a difference must stay before it is believed.
const SETTLING: Duration = Duration::from_secs(10);
/// Between two comparisons, at least; and five times as long as the last one took.
const PAUSE: Duration = Duration::from_secs(20);
/// For so long both sides count as equal after they were found to be.
const COUNTS_FOR: Duration = Duration::from_hours(1);

/// What comparisons have found.
#[derive(Clone, Debug, Default)]
pub(crate) struct Parity {
    /// Since the last one began that found both sides equal.
    clean: Option<Clock>,
    /// Why the last one did not.
    problem: Option<String>,
}

impl Parity {
    /// How long ago both sides were last found equal.
    pub(super) fn age(&self) -> Option<Duration> {
        self.clean.map(Clock::elapsed)
    }

    /// Why both sides do not count as equal.
    pub(super) fn unequal(&self) -> Option<String> {
        unequal(self.age(), self.problem.as_deref())
    }
}

fn unequal(age: Option<Duration>, problem: Option<&str>) -> Option<String> {
    match (problem, age) {
        (Some(problem), _) => Some(format!(
            "ZooKeeper and the log are not known to be equal: the last comparison of both as a whole {problem}"
        )),
        (None, None) => Some(
            "ZooKeeper and the log have not been compared as a whole yet: ask again in a minute".to_owned(),
        ),
        (None, Some(age)) if age > COUNTS_FOR => Some(format!(
            "ZooKeeper and the log were found equal more than {COUNTS_FOR:?} ago, and not compared since: wait, or see the \
             log of the active controller"
        )),
        (None, Some(_)) => None,
    }
}

/// Compares both sides for as long as this node writes them.
pub(crate) struct Comparing {
    pub(crate) cluster_id: String,
    pub(crate) zookeeper: ConnectOptions,
    pub(crate) password_encoder: Option<PasswordEncoder>,
    pub(crate) image: Image,
    pub(crate) progress: watch::Receiver<Progress>,
    pub(crate) parity: watch::Sender<Parity>,
}

/// Why nothing was compared.
#[derive(Debug, thiserror::Error)]
enum NotCompared {
    #[error(transparent)]
    Pass(#[from] PassError<Infallible>),
    #[error("the system gives no random bytes: {0}")]
    Random(#[from] io::Error),
}

impl Comparing {
    /// Returns the work of a thread that compares until the node stops. It uses no runtime but its own, so it may outlive the node's.
    pub(crate) fn into_task(self) -> io::Result<impl FnOnce() + Send> {
        let runtime = Builder::new_current_thread().enable_time().build()?;
        Ok(move || self.run(&runtime))
    }

    fn run(mut self, runtime: &Runtime) {
        while self.are_in_step(runtime) {
            let begun = Clock::start();
            let problem = match self.compare() {
                Ok(report) if report.verdict == Verdict::Equal => None,
                Ok(report) => Some(format!("says {}", in_one_line(&report))),
                Err(error) => Some(format!("could not be made: {error}")),
            };
            if let Some(problem) = &problem {
                tracing::warn!(
                    event = event::PARITY_UNEQUAL,
                    "ZooKeeper and the log are not known to be equal: their comparison {problem}"
                );
            } else {
                tracing::info!(event = event::PARITY_EQUAL, "ZooKeeper and the log are equal");
            }
            self.parity.send_modify(|parity| {
                if problem.is_none() {
                    parity.clean = Some(begun);
                }
                parity.problem = problem;
            });
            let pause = PAUSE.max(5 * begun.elapsed());
            // Time running out is what is waited for; or the node stops, and nobody wants to hear any more.
            runtime.block_on(async { drop(timeout(pause, self.parity.closed()).await) });
        }
    }

    /// Waits until this node has written all there is; `false` if it stops before.
    fn are_in_step(&mut self, runtime: &Runtime) -> bool {
        let in_step = self.progress.wait_for(|progress| progress.driven.is_in_step);
        let are_in_step = runtime.block_on(in_step).is_ok();
        // What was told last stays, also when nobody is left who could tell anything else.
        are_in_step && self.progress.has_changed().is_ok()
    }

    fn compare(&self) -> Result<Report, NotCompared> {
        let mut salt = [0; 32];
        getrandom::fill(&mut salt).map_err(io::Error::from)?;
        let decoder = Decoder::new().opening_passwords(self.password_encoder.clone());
        let ensemble = ConnectOptions {
            znodes_per_second: Some(UNHURRIED),
            ..self.zookeeper.clone()
        };
        let zookeeper = Zookeeper::live(decoder, ensemble, None, |live, sink| live.read(sink));
        let zookeeper = zookeeper.map_err(PassError::from)?;
        let kraft = LocalLog::new(&self.image, &self.cluster_id);
        let mut verification = Verification::new(zookeeper, kraft, SETTLING);
        let terms = Terms::whole(clock::wall(), salt);
        let belief = verification.pass(&terms);
        let report = belief.map(|belief| verification.report(&terms, &belief));
        verification.close();
        Ok(report?)
    }
}

/// The committed metadata that this node has replayed.
struct LocalLog<'a> {
    image: &'a Image,
    cluster_id: &'a str,
    replay: Replay,
    end: OffsetAndEpoch,
}

impl<'a> LocalLog<'a> {
    fn new(image: &'a Image, cluster_id: &'a str) -> Self {
        let loaded = image.read().unwrap_or_else(PoisonError::into_inner);
        let start = OffsetAndEpoch {
            epoch: Epoch(0),
            offset: Offset(0),
        };
        LocalLog {
            image,
            cluster_id,
            replay: loaded.replay.clone(),
            end: loaded.end.unwrap_or(start),
        }
    }
}

impl KraftSource for LocalLog<'_> {
    type Error = Infallible;

    fn wanted(&self) -> Wanted<'_> {
        Wanted {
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
    fn a_comparison_that_could_not_be_made_is_told_and_is_not_the_last_one() {
        let runtime = Runtime::new().unwrap();
        let driven = driver::Progress {
            is_in_step: true,
            ..Default::default()
        };
        let (progress, told) = watch::channel(Progress {
            driven,
            ..Progress::default()
        });
        let (parity, mut compared) = watch::channel(Parity::default());
        let comparing = Comparing {
            cluster_id: String::new(),
            zookeeper: ConnectOptions {
                connection_timeout: Duration::from_millis(1),
                ..ConnectOptions::plain("localhost:1".parse().unwrap())
            },
            password_encoder: None,
            image: Image::default(),
            progress: told,
            parity,
        };
        let log = tempfile::NamedTempFile::new().unwrap();
        let logger = tracing_subscriber::fmt()
            .json()
            .with_writer(log.reopen().unwrap());
        let run = comparing.into_task().unwrap();
        let thread = std::thread::spawn(|| tracing::subscriber::with_default(logger.finish(), run));
        let failed = compared.wait_for(|parity| parity.problem.is_some());
        runtime.block_on(async { drop(failed.await.unwrap()) });
        // The thread now waits for the next comparison. As at SIGTERM, the node's runtime may shut down first.
        drop(runtime);
        drop((progress, compared));
        thread.join().unwrap();
        let logged = std::fs::read_to_string(log.path()).unwrap();
        assert!(logged.contains(r#""event":"parity_unequal""#), "{logged}");
    }

    #[test]
    fn both_sides_count_as_equal_for_an_hour_unless_a_later_comparison_says_otherwise() {
        let minutes = |minutes| Some(Duration::from_mins(minutes));
        assert_eq!(unequal(minutes(60), None), None);
        let text = unequal(minutes(61), None).unwrap();
        assert!(text.contains("not compared since"), "{text}");
        let text = unequal(minutes(1), Some("says different")).unwrap();
        assert!(text.ends_with("as a whole says different"), "{text}");
        assert!(unequal(None, None).unwrap().contains("ask again"));
    }
}
