//! A live ensemble that stays open: read whole once, from then on only what has changed.
//!
//! ```text
//!  watch everything ─▶ walk ─▶ ┌─ sync ─▶ what others changed, and what is asked for ─▶ read again ─┐
//!        ▲                     └────────────────────── each time ◀──────────────────────────────────┘
//!        └── the connection was lost: watch anew, walk, deliver what is not as it was
//! ```
//!
//! The watch stands before the first walk begins, so nothing that changes afterwards is missed; what the walk saw in
//! the middle of a change is read again. A watch does not outlive its connection, and what changes meanwhile is told to
//! nobody: then everything is walked again. Servers before 3.6 know no such watch, and are walked each time.

mod unwatched;

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::timeout;
use zookeeper_client::{EventType, PersistentWatcher};

use super::controller::CONTROLLER;
use super::estimate::Estimate;
use super::options::ConnectOptions;
use super::outline::{Change, Comparison, Fingerprint, Outline};
use super::own_writes::OwnWrites;
use super::session::Session;
use super::walk::{Answer, Seen, Step};
use crate::capture::{CaptureError, Follow, Summary};
use crate::legacy::ControllerZnode;
use crate::znode::{SinkError, Stat, Unit, Znode, ZnodeSink, Zxid};

/// Follows the changes of an ensemble.
///
/// Its futures belong into a Tokio runtime with threads of its own, so that a slow sink does not let the session expire.
pub struct Follower {
    options: ConnectOptions,
    session: Session,
    /// Most znodes that are read in a second the first time, if that is bounded.
    first_pace: Option<u32>,
    /// Gone when the connection was lost, or if the servers know none.
    watch: Option<PersistentWatcher>,
    /// What has changed before this watch was set, and was not looked at yet.
    before_watch: Vec<Told>,
    /// What the last walk saw.
    outline: Outline,
    /// Znodes read or written since, which the outline does not know as they are. Those that the sink knows to be gone
    /// are left out: each notification that brokers ever got would be among them.
    since_walk: Paths,
    own: OwnWrites,
    /// Znodes to be read again the next time, changed or not.
    in_doubt: BTreeSet<String>,
    counters: Counters,
}

/// Each write comes in here twice, and the next one waits for that: paths share most of their bytes, and are slow to compare.
#[expect(clippy::disallowed_types, reason = "they are sorted before they are read")]
type Paths = std::collections::HashSet<String>;

/// What has happened to a znode, and its path.
type Told = (EventType, String);

#[derive(Clone, Copy, Debug, Default)]
struct Counters {
    znodes: u64,
    data_bytes: u64,
    reread: u64,
    newest: Zxid,
}

impl Counters {
    fn see(&mut self, stat: &Stat) {
        self.newest = self.newest.max(stat.newest());
    }
}

impl Follower {
    /// Opens a session.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] when no server can be reached, or none lets us in.
    pub async fn open(options: ConnectOptions) -> Result<Follower, CaptureError> {
        let session = Session::open(options.clone()).await?;
        let (outline, counters) = (Outline::default(), Counters::default());
        Ok(Follower {
            first_pace: options.znodes_per_second,
            options,
            session,
            watch: None,
            before_watch: Vec::new(),
            outline,
            since_walk: Paths::new(),
            own: OwnWrites::default(),
            in_doubt: BTreeSet::new(),
            counters,
        })
    }

    /// Has [`Follower::read`] take its time: at most so many znodes in a second, so that others are served meanwhile. What
    /// changes later is read as fast as can be, and so is everything if a controller of a quorum has the role of ZooKeeper's:
    /// the brokers wait for what it does next.
    ///
    /// # Errors
    ///
    /// As [`Follower::read`].
    pub async fn in_no_hurry(mut self, znodes_per_second: u32) -> Result<Follower, CaptureError> {
        if !self.is_led_by_quorum().await? {
            self.first_pace = Some(znodes_per_second);
        }
        Ok(self)
    }

    async fn is_led_by_quorum(&mut self) -> Result<bool, CaptureError> {
        let answers = self.session.read(&[CONTROLLER.to_owned()]).await?;
        Ok(answers.iter().any(|answer| {
            // What cannot be made out is found out once everything is read.
            matches!(answer, Answer::Read { data, .. }
                if ControllerZnode::decode(data).is_ok_and(|controller| controller.kraft_epoch.is_some()))
        }))
    }

    /// Delivers every znode.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] when the ensemble cannot be read to its end.
    pub async fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<Summary, CaptureError> {
        self.session.pace(self.first_pace);
        self.walk(Some(Estimate::default()), sink).await?;
        self.session.pace(self.options.znodes_per_second);
        self.catch_up(&BTreeSet::new(), sink).await
    }

    /// Delivers what has changed since, and reads the znodes at `again` once more, changed or not.
    ///
    /// Afterwards `sink` knows every transaction that was committed before the call.
    ///
    /// # Errors
    ///
    /// As [`Follower::read`].
    pub async fn catch_up(
        &mut self,
        again: &BTreeSet<String>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<Summary, CaptureError> {
        let before = self.counters.newest;
        let again = &std::mem::take(&mut self.in_doubt) | again;
        self.since_walk.extend(again.iter().cloned());
        if self.session.sync().await? {
            self.drain_watch(again, sink).await?;
        } else {
            self.watch = None;
        }
        if self.watch.is_none() {
            self.walk(None, sink).await?;
        }
        Ok(self.summary(before))
    }

    /// Walks the whole tree under a new watch, and delivers what is not as the last walk saw it.
    async fn walk(
        &mut self,
        estimate: Option<Estimate>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<(), CaptureError> {
        let mut pass = Pass {
            comparison: Comparison::with(std::mem::take(&mut self.outline)),
            counters: Counters {
                newest: self.counters.newest,
                reread: self.counters.reread,
                ..Counters::default()
            },
            is_first: estimate.is_some(),
        };
        // A watch of the same path and mode takes the place of the one before.
        self.watch = None;
        self.watch = self.session.watch_all().await?;
        self.before_watch.clear();
        self.own.miss();
        self.session
            .walk(estimate, sink, |step, sink| pass.take(step, sink))
            .await?;
        self.outline = pass.comparison.end(|path| sink.gone(path))?;
        self.counters = pass.counters;
        // What came and went between two walks, neither of them saw.
        let mut paths: Vec<String> = std::mem::take(&mut self.since_walk).into_iter().collect();
        paths.sort_unstable();
        self.deliver(paths, sink).await
    }

    async fn drain_watch(
        &mut self,
        mut paths: BTreeSet<String>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<(), CaptureError> {
        let Some(watch) = &mut self.watch else {
            return Ok(());
        };
        let Some(mut told) = told(watch).await else {
            self.watch = None;
            return Ok(());
        };
        let mut changes = std::mem::take(&mut self.before_watch);
        changes.append(&mut told);
        let mut others = self.own.others(changes.iter().map(|(_, path)| path.as_str()));
        for (event_type, path) in changes {
            if !others.contains(&path) {
                self.knows(event_type, path);
            } else if event_type != EventType::NodeDataChanged {
                // A recursive watch is silent about it, and only its stat knows the transaction of a deletion.
                paths.insert(parent(&path).to_owned());
            }
        }
        paths.append(&mut others);
        self.since_walk.extend(paths.iter().cloned());
        self.deliver(paths.into_iter().collect(), sink).await
    }

    /// Notes what the sink knows without having been told, and the outline does not.
    fn knows(&mut self, change: EventType, path: String) {
        if change == EventType::NodeDeleted {
            self.forget(&path);
        } else {
            self.since_walk.insert(path);
        }
    }

    /// The sink knows that it is gone. What has come in its place the next walk tells, by its version.
    fn forget(&mut self, path: &str) {
        if !self.outline.is_unreadable(path) {
            self.since_walk.remove(path);
        }
    }

    /// Reads these znodes and tells `sink` what is there.
    async fn deliver(&mut self, paths: Vec<String>, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        let answers = self.session.read(&paths).await?;
        for (path, answer) in paths.iter().zip(answers) {
            self.counters.reread += 1;
            match answer {
                Answer::Read { data, stat, .. } => {
                    self.counters.see(&stat);
                    sink.znode(&Znode {
                        path,
                        data: &data,
                        stat,
                    })?;
                }
                Answer::Missing => {
                    sink.gone(path)?;
                    self.forget(path);
                }
                Answer::Unreadable(reason) => sink.unreadable(path, &reason)?,
            }
        }
        Ok(())
    }

    fn summary(&self, before: Zxid) -> Summary {
        let Counters {
            znodes,
            data_bytes,
            reread,
            newest,
        } = self.counters;
        Summary {
            source: format!("zk://{}", self.options.servers),
            chroot: self.options.chroot.clone(),
            first_zxid: before,
            last_zxid: newest,
            consistent_cut: false,
            znodes,
            reread,
            data_bytes,
        }
    }

    /// Ends the session, so that the servers need not wait for it to expire.
    pub async fn close(self) {
        drop(self.watch);
        self.session.close().await;
    }
}

impl Follow for Follower {
    async fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        Follower::read(self, sink).await.map(drop)
    }

    async fn catch_up(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        Follower::catch_up(self, &BTreeSet::new(), sink).await.map(drop)
    }

    fn wrote(&mut self, path: &str) {
        self.own.wrote(path);
        self.since_walk.insert(path.to_owned());
    }

    async fn overlook<E>(
        &mut self,
        units: &[Unit],
        write: impl AsyncFnMut(&[Unit]) -> Result<(), E>,
    ) -> Result<(), E> {
        self.unwatched(units, write).await
    }

    fn doubt(&mut self, path: &str) {
        self.in_doubt.insert(path.to_owned());
    }

    async fn close(self) {
        Follower::close(self).await;
    }
}

/// What the watch has told by now; nothing if it told of a lost connection, and so may not have told all.
async fn told(watch: &mut PersistentWatcher) -> Option<Vec<Told>> {
    let mut changes = Vec::new();
    while let Ok(change) = timeout(Duration::ZERO, watch.changed()).await {
        if change.event_type == EventType::Session {
            return None;
        }
        changes.push((change.event_type, change.path));
    }
    Some(changes)
}

fn parent(path: &str) -> &str {
    match path.rsplit_once('/') {
        None | Some(("", _)) => "/",
        Some((parent, _)) => parent,
    }
}

/// A walk under way.
struct Pass {
    comparison: Comparison,
    counters: Counters,
    is_first: bool,
}

impl Pass {
    fn take(&mut self, step: &Step, sink: &mut dyn ZnodeSink) -> Result<(), SinkError> {
        let path = step.path.as_str();
        match &step.what {
            Seen::Znode { data, stat } => {
                self.counters.see(stat);
                self.counters.znodes += 1;
                self.counters.data_bytes += data.len() as u64;
                if self.is_news(path, Fingerprint::of(stat), sink)? {
                    sink.znode(&Znode {
                        path,
                        data,
                        stat: *stat,
                    })?;
                }
            }
            Seen::Unreadable(reason) => {
                if self.is_news(path, Fingerprint::UNREADABLE, sink)? {
                    sink.unreadable(path, reason)?;
                }
            }
            // It went after its parent was read, and the sink may know it from an earlier walk.
            Seen::Missing => sink.gone(path)?,
        }
        Ok(())
    }

    fn is_news(
        &mut self,
        path: &str,
        seen: Fingerprint,
        sink: &mut dyn ZnodeSink,
    ) -> Result<bool, SinkError> {
        let change = self.comparison.meet(path, seen, |path| sink.gone(path))?;
        let is_news = change != Change::Same;
        self.counters.reread += u64::from(is_news && !self.is_first);
        Ok(is_news)
    }
}
