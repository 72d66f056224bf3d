//! Follows a live ensemble: reads the whole tree once, and after that only the changes.
//!
//! ```text
//!  watch the tree ─▶ walk ─▶ ┌─ sync ─▶ changed by others, or requested ─▶ read again ─┐
//!        ▲                   └─────────────────────── repeat ◀─────────────────────────┘
//!        └── connection lost: set a new watch, walk, deliver the differences
//! ```
//!
//! The watch is set before the first walk, so no later change is missed, and a znode that the walk saw in the
//! middle of a change is read again. A watch ends with its connection and the events in between are lost, so
//! the tree is then walked again. Servers before 3.6 have no recursive watch and are walked every time.

mod unwatched;

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::timeout;
use zookeeper_client::{EventType, PersistentWatcher};

use super::controller::CONTROLLER;
use super::estimate::SizeEstimator;
use super::options::ConnectOptions;
use super::outline::{Outline, PassComparison};
use super::own_writes::OwnWrites;
use super::session::Session;
use super::walk::{ReadResult, WalkStep};
use crate::capture::{CaptureError, CaptureSummary, IncrementalCapture};
use crate::legacy::ControllerZnode;
use crate::znode::{SinkError, Stat, ZkTransaction, ZnodeSink, Zxid};

/// A client session that watches an ensemble for changes.
///
/// Its futures need a multi-threaded Tokio runtime, so that a slow sink cannot expire the session.
pub struct ZkWatcher {
    session: Session,
    /// Rate limit of the first read in znodes per second, if any.
    initial_rate: Option<u32>,
    /// `None` after a connection loss, or if the servers have no recursive watches.
    watch: Option<PersistentWatcher>,
    /// Unprocessed events from before the current watch was set.
    before_watch: Vec<WatchEvent>,
    /// The outline of the last walk.
    outline: Outline,
    /// Znodes read or written since the last walk, for which the outline is stale. Those that the sink knows
    /// to be deleted are omitted, or every notification znode would accumulate here.
    since_walk: Paths,
    own: OwnWrites,
    /// Znodes to read on the next catch-up even if they did not change.
    force_read: BTreeSet<String>,
    counters: Counters,
}

/// A hash set: each write is inserted twice on the write path, and paths with long common prefixes are slow
/// to compare.
#[expect(clippy::disallowed_types, reason = "they are sorted before they are read")]
type Paths = std::collections::HashSet<String>;

/// A watch event's type and path.
type WatchEvent = (EventType, String);

#[derive(Clone, Copy, Debug, Default)]
struct Counters {
    znodes: u64,
    data_bytes: u64,
    reread: u64,
    newest: Zxid,
}

impl Counters {
    fn observe(&mut self, stat: &Stat) {
        self.newest = self.newest.max(stat.last_zxid());
    }
}

impl ZkWatcher {
    /// Opens a session.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if no server is reachable or authentication fails.
    pub async fn open(options: ConnectOptions) -> Result<ZkWatcher, CaptureError> {
        Ok(ZkWatcher {
            initial_rate: options.znodes_per_second,
            session: Session::open(options).await?,
            watch: None,
            before_watch: Vec::new(),
            outline: Outline::default(),
            since_walk: Paths::new(),
            own: OwnWrites::default(),
            force_read: BTreeSet::new(),
            counters: Counters::default(),
        })
    }

    /// Limits [`ZkWatcher::read`] to `znodes_per_second`, so that other clients are not starved. Later
    /// changes are read at full speed. So is the first read if a KRaft controller holds ZooKeeper controller
    /// leadership, because the brokers are then waiting for it.
    ///
    /// # Errors
    ///
    /// See [`ZkWatcher::read`].
    pub async fn with_initial_rate_limit(
        mut self,
        znodes_per_second: u32,
    ) -> Result<ZkWatcher, CaptureError> {
        if !self.is_led_by_quorum().await? {
            self.initial_rate = Some(znodes_per_second);
        }
        Ok(self)
    }

    async fn is_led_by_quorum(&mut self) -> Result<bool, CaptureError> {
        let results = self.session.read(&[CONTROLLER.to_owned()]).await?;
        Ok(results.iter().any(|result| {
            // A malformed znode is reported by the full read.
            matches!(result, ReadResult::Read { data, .. }
                if ControllerZnode::decode(data).is_ok_and(|controller| controller.kraft_epoch.is_some()))
        }))
    }

    /// Delivers every znode.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if the tree cannot be read completely.
    pub async fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
        self.session.set_rate_limit(self.initial_rate);
        self.walk(Some(SizeEstimator::default()), sink).await?;
        self.session
            .set_rate_limit(self.session.options.znodes_per_second);
        self.catch_up(&BTreeSet::new(), sink).await
    }

    /// Delivers the changes since the last call, and reads the paths in `reread` even if they did not change.
    ///
    /// Afterwards `sink` reflects every transaction committed before the call.
    ///
    /// # Errors
    ///
    /// See [`ZkWatcher::read`].
    pub async fn catch_up(
        &mut self,
        reread: &BTreeSet<String>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<CaptureSummary, CaptureError> {
        let before = self.counters.newest;
        let reread = &std::mem::take(&mut self.force_read) | reread;
        self.since_walk.extend(reread.iter().cloned());
        if self.session.sync().await? {
            self.drain_watch(reread, sink).await?;
        } else {
            self.watch = None;
        }
        if self.watch.is_none() {
            self.walk(None, sink).await?;
        }
        Ok(self.summary(before))
    }

    /// Sets a new watch, walks the whole tree, and delivers the differences from the last walk.
    async fn walk(
        &mut self,
        estimate: Option<SizeEstimator>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<(), CaptureError> {
        let mut pass = Pass {
            comparison: PassComparison::new(std::mem::take(&mut self.outline)),
            counters: Counters {
                newest: self.counters.newest,
                reread: self.counters.reread,
                ..Counters::default()
            },
            is_first: estimate.is_some(),
        };
        // A watch with the same path and mode replaces the previous one.
        self.watch = None;
        self.watch = self.session.watch_all().await?;
        self.before_watch.clear();
        self.own.reset();
        self.session
            .walk(estimate, sink, |step, sink| pass.handle(step, sink))
            .await?;
        self.outline = pass.comparison.finish(|path| sink.deleted(path))?;
        self.counters = pass.counters;
        // Neither walk saw a znode that was created and deleted between them.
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
        let Some(mut events) = drain_events(watch).await else {
            self.watch = None;
            return Ok(());
        };
        let mut changes = std::mem::take(&mut self.before_watch);
        changes.append(&mut events);
        let mut external = self
            .own
            .external_changes(changes.iter().map(|(_, path)| path.as_str()));
        for (event_type, path) in changes {
            if !external.contains(&path) {
                self.record_own_event(event_type, path);
            } else if event_type != EventType::NodeDataChanged {
                // A recursive watch has no event for the parent, but only its stat has the zxid of a
                // deletion.
                paths.insert(parent(&path).to_owned());
            }
        }
        paths.append(&mut external);
        self.since_walk.extend(paths.iter().cloned());
        self.deliver(paths.into_iter().collect(), sink).await
    }

    /// Records an own write, which the sink already reflects but the outline does not.
    fn record_own_event(&mut self, change: EventType, path: String) {
        if change == EventType::NodeDeleted {
            self.forget(&path);
        } else {
            self.since_walk.insert(path);
        }
    }

    /// Stops tracking a znode that the sink knows is deleted. The next walk detects a replacement by version.
    fn forget(&mut self, path: &str) {
        if !self.outline.is_unreadable(path) {
            self.since_walk.remove(path);
        }
    }

    /// Reads these znodes and delivers the results to `sink`.
    async fn deliver(&mut self, paths: Vec<String>, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        let results = self.session.read(&paths).await?;
        for (path, result) in paths.iter().zip(results) {
            self.counters.reread += 1;
            result.deliver(path, sink)?;
            match result {
                ReadResult::Read { stat, .. } => self.counters.observe(&stat),
                ReadResult::Missing => self.forget(path),
                ReadResult::Unreadable(_) => {}
            }
        }
        Ok(())
    }

    fn summary(&self, before: Zxid) -> CaptureSummary {
        CaptureSummary {
            source: format!("zk://{}", self.session.options.servers),
            chroot: self.session.options.chroot.clone(),
            first_zxid: before,
            last_zxid: self.counters.newest,
            consistent_cut: false,
            znodes: self.counters.znodes,
            reread: self.counters.reread,
            data_bytes: self.counters.data_bytes,
        }
    }

    /// Closes the session, so that the servers need not wait for it to expire.
    pub async fn close(self) {
        drop(self.watch);
        self.session.close().await;
    }
}

impl IncrementalCapture for ZkWatcher {
    async fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        ZkWatcher::read(self, sink).await.map(drop)
    }

    async fn catch_up(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        ZkWatcher::catch_up(self, &BTreeSet::new(), sink).await.map(drop)
    }

    fn record_write(&mut self, path: &str) {
        self.own.record(path);
        self.since_walk.insert(path.to_owned());
    }

    async fn write_unwatched<E>(
        &mut self,
        txns: &[ZkTransaction],
        write: impl AsyncFnMut(&[ZkTransaction]) -> Result<(), E>,
    ) -> Result<(), E> {
        self.unwatched(txns, write).await
    }

    fn invalidate(&mut self, path: &str) {
        self.force_read.insert(path.to_owned());
    }

    async fn close(self) {
        ZkWatcher::close(self).await;
    }
}

/// Returns the pending watch events, or `None` if the connection was lost and events may be missing.
async fn drain_events(watch: &mut PersistentWatcher) -> Option<Vec<WatchEvent>> {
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

/// A walk in progress.
struct Pass {
    comparison: PassComparison,
    counters: Counters,
    is_first: bool,
}

impl Pass {
    fn handle(&mut self, step: &WalkStep, sink: &mut dyn ZnodeSink) -> Result<(), SinkError> {
        let path = step.path.as_str();
        if let ReadResult::Read { data, stat, .. } = &step.result {
            self.counters.observe(stat);
            self.counters.znodes += 1;
            self.counters.data_bytes += data.len() as u64;
        }
        let Some(fingerprint) = step.result.fingerprint() else {
            // Deleted after its parent was read. The sink may have it from an earlier walk.
            return sink.deleted(path);
        };
        let on_deleted = |path: &str| sink.deleted(path);
        if self.comparison.advance(path, fingerprint, on_deleted)? {
            self.counters.reread += u64::from(!self.is_first);
            step.result.deliver(path, sink)?;
        }
        Ok(())
    }
}
