//! An in-memory copy of ZooKeeper: read once, then updated from watches and this node's own writes.

use std::collections::BTreeSet;

use kraft_bridge_diagnostics::{Finding, Severity};
use kraft_bridge_protocol::OffsetAndEpoch;

use super::background::BackgroundReader;
use super::versions::Versions;
use crate::capture::{CaptureError, IncrementalCapture};
use crate::diff::{Scope, ScopeTracker};
use crate::legacy::password_encoder::PasswordEncoder;
use crate::legacy::{Decoder, LegacyCluster};
use crate::online::dual_write::SeenZnodes;
use crate::zk::{ControllerSession, Ensemble, WriteError};
use crate::znode::{SinkError, ZkTransaction, Znode, ZnodeOp, ZnodeSink};

/// Number of writes above which receiving their watch events costs more than suspending the watch.
const BULK_WRITES_MIN: usize = 4_000;

/// The cached contents of ZooKeeper.
pub(super) struct ZkCache<F> {
    background: BackgroundReader<F>,
    state: CachedState,
    findings: Vec<Finding>,
    /// Znodes written by this node for which a possibly newer read was discarded. They are read again.
    reread: BTreeSet<String>,
}

/// The part of the cache that each write updates.
struct CachedState {
    decoder: Decoder,
    /// Facts about the znode tree that the model does not contain.
    seen: SeenZnodes,
    versions: Versions,
    /// Paths written since the last read started, one per write. That read may have stale data for them.
    written: Vec<String>,
}

impl CachedState {
    /// Applies this node's writes to the cache.
    fn apply(&mut self, txns: &[ZkTransaction]) {
        for operation in txns.iter().flatten() {
            self.seen.apply(operation);
            self.versions.apply(operation);
            // The path of a notification is unknown, because ZooKeeper assigns its sequence number.
            if !matches!(operation, ZnodeOp::Notify { .. } | ZnodeOp::Check { .. }) {
                self.written.push(operation.path().to_owned());
            }
            self.decoder.apply_write(operation);
        }
    }
}

/// Paths of writes that ZooKeeper rejected because its contents differ from the cache.
#[derive(Debug, Default)]
pub(super) struct ConflictingPaths {
    /// Znodes whose existence is uncertain.
    paths: BTreeSet<String>,
    /// Znodes that were to be deleted and may have unknown descendants.
    deleted: BTreeSet<String>,
}

impl ConflictingPaths {
    /// Adds all paths that the transactions on `path` depend on. Returns true if any of them is new.
    ///
    /// Earlier conflicts are kept: transactions share a request, and ZooKeeper reports only one failure per
    /// request.
    pub(super) fn add(&mut self, txns: &[ZkTransaction], path: &str) -> bool {
        let before = self.len();
        if mutant!(OverwritesConflicts) {
            *self = ConflictingPaths::default();
        }
        let affected = txns
            .iter()
            .filter(|txn| txn.iter().any(|operation| operation.path() == path));
        for txn in affected {
            self.paths
                .extend(SeenZnodes::paths_to_check(txn).into_iter().map(str::to_owned));
            let deleted = txn.iter().filter_map(|operation| match operation {
                ZnodeOp::Delete { path } => Some(path.clone()),
                _ => None,
            });
            self.deleted.extend(deleted);
        }
        self.len() > before
    }

    fn len(&self) -> usize {
        self.paths.len() + self.deleted.len()
    }

    fn contains(&self, path: &str) -> bool {
        let mut ancestors = path.match_indices('/').skip(1).map(|(at, _)| &path[..at]);
        self.paths.contains(path) || ancestors.any(|ancestor| self.deleted.contains(ancestor))
    }
}

impl<F: IncrementalCapture> ZkCache<F> {
    /// Reads the whole tree and records which of the conflicting paths exist.
    pub(super) async fn read(
        mut watcher: F,
        password_encoder: Option<PasswordEncoder>,
        conflicts: &ConflictingPaths,
    ) -> Result<ZkCache<F>, CaptureError> {
        let mut decoder = Decoder::new().with_password_encoder(password_encoder);
        let mut seen = SeenZnodes::default();
        conflicts.paths.iter().for_each(|path| seen.mark_missing(path));
        let mut recorder = RecordingSink {
            sink: &mut decoder,
            conflicts,
            seen: &mut seen,
        };
        let mut versions = Versions::default();
        watcher.read(&mut versions.recording(&mut recorder)).await?;
        Ok(ZkCache {
            findings: decoder.findings(),
            background: BackgroundReader::new(watcher),
            state: CachedState {
                decoder,
                seen,
                versions,
                written: Vec::new(),
            },
            reread: BTreeSet::new(),
        })
    }

    /// Reads all changes, and adds the scopes that other clients changed to `scopes`.
    pub(super) async fn catch_up(&mut self, scopes: &mut BTreeSet<Scope>) -> Result<(), CaptureError> {
        if self.background.is_busy() {
            // The znodes that the running read has already returned may have changed since.
            self.background.finish().await;
            self.apply_changes(scopes)?;
        }
        self.begin();
        self.background.finish().await;
        self.apply_changes(scopes).map(drop)
    }

    /// Starts reading changes unless a read is in progress.
    pub(super) fn begin(&mut self) {
        if !self.background.is_busy() {
            let mut written = std::mem::take(&mut self.state.written);
            if mutant!(SkipsReadBack) {
                written.clear();
            }
            self.background.begin(&written, &std::mem::take(&mut self.reread));
        }
    }

    /// Returns true if a read is in progress or its result has not been applied yet.
    pub(super) fn is_busy(&self) -> bool {
        self.background.is_busy()
    }

    /// Drives the read until it finishes or `other` completes.
    pub(super) async fn read_until(&mut self, other: impl Future<Output = ()>) {
        self.background.finish_before(other).await;
    }

    /// Writes the transactions, after which ZooKeeper contains the log up to `end`. While requests are in
    /// flight, completed ones are applied to the cache and any background read continues.
    pub(super) async fn write<E: Ensemble>(
        &mut self,
        session: &mut ControllerSession<E>,
        txns: &[ZkTransaction],
        end: Option<OffsetAndEpoch>,
    ) -> Result<(), WriteError> {
        let txns = self.state.versions.guard(txns);
        let on_written = &mut |txns: &[ZkTransaction]| self.state.apply(txns);
        let mut remaining = &*txns;
        while let Some(bulk) = BulkPrefix::find(remaining) {
            if let Some(watcher) = self.background.idle_watcher() {
                let write = async |txns: &[ZkTransaction]| session.apply_with(txns, None, on_written).await;
                watcher.write_unwatched(&remaining[..bulk.max], write).await?;
                remaining = &remaining[bulk.max..];
            } else {
                // A read in progress needs the watch, and writes must not wait for the read.
                self.background
                    .drive_during(session.apply_with(&remaining[..bulk.min], None, on_written))
                    .await?;
                remaining = &remaining[bulk.min..];
            }
        }
        self.background
            .drive_during(session.apply_with(remaining, end, on_written))
            .await
    }

    /// Applies the result of a finished read. Returns false if there is none. Updates `scopes` like
    /// [`ZkCache::catch_up`].
    pub(super) fn apply_changes(&mut self, scopes: &mut BTreeSet<Scope>) -> Result<bool, CaptureError> {
        let Some(mut changes) = self.background.take().transpose()? else {
            return Ok(false);
        };
        let written = self.state.written.iter().map(String::as_str).collect();
        let mut sink = ScopeTracker::new(&mut self.state.decoder, scopes);
        self.reread.append(&mut changes.remove(&written));
        changes.deliver(&mut self.state.versions.recording(&mut sink))?;
        if let Some(findings) = self.state.decoder.changed_findings() {
            self.findings = findings;
        }
        Ok(true)
    }

    pub(super) fn cluster(&self) -> &LegacyCluster {
        self.state.decoder.cluster()
    }

    /// Returns the facts about the znode tree that the model does not contain.
    pub(super) fn seen(&self) -> &SeenZnodes {
        &self.state.seen
    }

    /// Returns the findings that block the migration.
    pub(super) fn blockers(&self) -> impl Iterator<Item = &Finding> {
        let findings = self.findings.iter();
        findings.filter(|finding| finding.severity == Severity::Blocker)
    }

    pub(super) async fn close(self) {
        self.background.close().await;
    }
}

/// The range of prefix lengths, in transactions, for which suspending the watch pays off.
struct BulkPrefix {
    min: usize,
    /// Ends before the first notification, whose path is known only from its watch event.
    max: usize,
}

impl BulkPrefix {
    fn find(txns: &[ZkTransaction]) -> Option<BulkPrefix> {
        let notifies = |operation: &ZnodeOp| matches!(operation, ZnodeOp::Notify { .. });
        let max = txns.iter().take_while(|txn| !txn.iter().any(notifies)).count();
        let mut writes = 0;
        let last = txns[..max].iter().position(|txn| {
            writes += txn.len();
            writes >= BULK_WRITES_MIN
        })?;
        Some(BulkPrefix { min: last + 1, max })
    }
}

/// A sink adapter that records the existence of conflicting znodes and of those the model omits.
struct RecordingSink<'a> {
    sink: &'a mut dyn ZnodeSink,
    conflicts: &'a ConflictingPaths,
    seen: &'a mut SeenZnodes,
}

impl ZnodeSink for RecordingSink<'_> {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        if self.conflicts.contains(znode.path) || SeenZnodes::is_omitted(znode.path, znode.data) {
            self.seen.mark_present(znode.path);
        }
        self.sink.znode(znode)
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        if self.conflicts.contains(path) {
            self.seen.mark_missing(path);
        }
        self.sink.deleted(path)
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.sink.unreadable(path, reason)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::future::ready;
    use std::rc::Rc;

    use super::*;
    use crate::online::rollback_preview::{MemoryReader, SharedZooKeeper};
    use crate::testing::{Znodes, ZooKeeper, poll_once};

    #[test]
    fn later_conflict_keeps_earlier_conflicts() {
        let create = |path: &str| ZnodeOp::Create {
            path: path.to_owned(),
            data: Vec::new(),
        };
        let txns = [vec![create("/config/clients/a")], vec![create("/config/users/b")]];
        let mut conflicts = ConflictingPaths::default();
        conflicts.add(&txns, "/config/clients/a");
        conflicts.add(&txns, "/config/users/b");
        assert!(conflicts.contains("/config/clients/a"));
        assert!(conflicts.contains("/config/users/b"));
    }

    #[test]
    fn own_write_wins_over_stale_read() {
        const PATH: &str = "/config/topics/orders";
        let configs =
            |retention: u32| format!(r#"{{"version":1,"config":{{"retention.ms":"{retention}"}}}}"#);
        let znodes = Znodes::parse(&format!("{PATH} {}", configs(0)));
        let zookeeper: SharedZooKeeper = Rc::new(RefCell::new(ZooKeeper::from(&znodes)));
        let put = |retention| zookeeper.borrow_mut().put(PATH, configs(retention).as_bytes(), 0);
        let reader = MemoryReader::new(Rc::clone(&zookeeper));
        let mut cache = poll_once(ZkCache::read(reader, None, &ConflictingPaths::default())).unwrap();
        let assert_retention = |cache: &ZkCache<MemoryReader>, retention: u32| {
            let configs = &cache.cluster().topic_configs["orders"];
            assert_eq!(configs["retention.ms"], retention.to_string());
        };

        put(1);
        cache.begin();
        poll_once(cache.read_until(ready(())));
        put(2);
        let data = configs(2).into_bytes();
        let path = PATH.to_owned();
        cache.state.apply(&[vec![ZnodeOp::Set { path, data }]]);
        assert!(cache.apply_changes(&mut BTreeSet::new()).unwrap());
        assert_retention(&cache, 2);

        put(3);
        poll_once(cache.catch_up(&mut BTreeSet::new())).unwrap();
        assert_retention(&cache, 3);
    }
}
