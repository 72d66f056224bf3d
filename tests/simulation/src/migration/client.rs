//! A controller's client for the simulated ensemble.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use kraft_bridge_migration::capture::{CaptureError, IncrementalCapture};
use kraft_bridge_migration::zk::{self, MultiOp, MultiOutcome, OwnWrites, ReadFailure, VersionedData};
use kraft_bridge_migration::znode::{Stat, Znode, ZnodeSink};

use super::ensemble::{Ensemble, Request, WriterId, ZnodeEntry};
use super::slot::Slot;

/// Maximum number of connection attempts.
const CONNECT_ATTEMPTS_MAX: usize = 4;

/// A client that is connected or reconnecting.
pub(super) struct Client {
    ensemble: Rc<RefCell<Ensemble>>,
    writer: WriterId,
    connection: Cell<u64>,
}

impl Client {
    pub(super) async fn open(
        ensemble: Rc<RefCell<Ensemble>>,
        writer: WriterId,
    ) -> Result<Client, CaptureError> {
        let connection = Cell::new(ensemble.borrow_mut().open(writer));
        let mut client = Client {
            ensemble,
            writer,
            connection,
        };
        zk::Ensemble::recover(&mut client).await?;
        Ok(client)
    }

    /// Sends a request immediately. The response is `None` if the connection breaks first.
    fn submit<T>(&self, request: impl FnOnce(Slot<Option<T>>) -> Request) -> Slot<Option<T>> {
        let slot = Slot::empty();
        let request = request(slot.clone());
        self.ensemble.borrow_mut().submit(self.connection.get(), request);
        slot
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.ensemble.borrow_mut().close(self.connection.get());
    }
}

fn lost() -> String {
    "the connection broke".to_owned()
}

impl zk::Ensemble for Client {
    async fn read<const N: usize>(
        &self,
        paths: [&'static str; N],
    ) -> Result<[VersionedData; N], ReadFailure> {
        let pending = paths.map(|path| self.submit(|slot| Request::Get(path, slot)));
        let mut payloads = [const { None }; N];
        for (payload, response) in payloads.iter_mut().zip(pending) {
            *payload = response.filled().await.ok_or_else(|| ReadFailure::Lost(lost()))?;
        }
        Ok(payloads)
    }

    async fn missing(&self, paths: &[&'static str]) -> Option<Vec<&'static str>> {
        let missing = self.submit(|slot| Request::Missing(paths.to_vec(), slot));
        missing.filled().await
    }

    fn send(&self, writes: &[MultiOp<'_>]) -> impl Future<Output = MultiOutcome> + use<'_> {
        let writes = writes.iter().cloned().map(MultiOp::into_owned).collect();
        let response = self.submit(|slot| Request::Write(writes, slot));
        async move {
            response
                .filled()
                .await
                .unwrap_or_else(|| MultiOutcome::Lost(lost()))
        }
    }

    async fn recover(&mut self) -> Result<(), CaptureError> {
        for _ in 0..CONNECT_ATTEMPTS_MAX {
            if !self.ensemble.borrow().is_open(self.connection.get()) {
                self.connection.set(self.ensemble.borrow_mut().open(self.writer));
            }
            if self.submit(Request::Sync).filled().await.is_some() {
                return Ok(());
            }
        }
        Err(CaptureError::Ensemble {
            servers: "zk1:2181".to_owned(),
            problem: "no server could be reached".to_owned(),
        })
    }

    async fn close(self) {}
}

/// Reads the whole tree once, then follows changes through a watch.
pub(super) struct Watcher {
    client: Client,
    /// The connection on which the watch was set. A watch does not outlive its connection.
    watched: Option<u64>,
    known: BTreeMap<String, Stat>,
    own: OwnWrites,
    /// Paths to re-read even if the watch reports no change.
    in_doubt: BTreeSet<String>,
}

impl Watcher {
    pub(super) fn new(client: Client) -> Watcher {
        Watcher {
            client,
            watched: None,
            known: BTreeMap::new(),
            own: OwnWrites::default(),
            in_doubt: BTreeSet::new(),
        }
    }

    /// Reads the whole tree and delivers the changes. Returns false if the connection broke.
    async fn walk(&mut self, sink: &mut dyn ZnodeSink) -> Result<bool, CaptureError> {
        let (mut after, mut seen) = (None, BTreeSet::new());
        loop {
            let chunk = self.client.submit(|slot| Request::Walk(after.clone(), slot));
            let Some(znodes) = chunk.filled().await else {
                return Ok(false);
            };
            let Some((last, ..)) = znodes.last() else { break };
            after = Some(last.clone());
            seen.extend(znodes.iter().map(|(path, ..)| path.clone()));
            self.deliver(znodes, sink)?;
        }
        let deleted = self.known.keys().filter(|path| !seen.contains(*path));
        let deleted: Vec<String> = deleted.cloned().collect();
        self.deliver_deleted(deleted, sink)?;
        Ok(true)
    }

    /// Delivers other writers' changes and re-reads doubtful paths. Returns false if the connection broke.
    async fn read_changes(&mut self, sink: &mut dyn ZnodeSink) -> Result<bool, CaptureError> {
        let Some(changed) = self.client.submit(Request::Changes).filled().await else {
            return Ok(false);
        };
        let changed = &self.own.external_changes(changed.iter().map(String::as_str)) | &self.in_doubt;
        if changed.is_empty() {
            return Ok(true);
        }
        let paths: Vec<String> = changed.iter().cloned().collect();
        let response = self.client.submit(|slot| Request::GetMany(paths, slot));
        let Some(znodes) = response.filled().await else {
            return Ok(false);
        };
        self.in_doubt.clear();
        let existing: BTreeSet<String> = znodes.iter().map(|(path, ..)| path.clone()).collect();
        self.deliver(znodes, sink)?;
        self.deliver_deleted(changed.difference(&existing).cloned().collect(), sink)?;
        Ok(true)
    }

    fn deliver(&mut self, znodes: Vec<ZnodeEntry>, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        for (path, data, stat) in znodes {
            if self.known.insert(path.clone(), stat) != Some(stat) {
                let path = if path.is_empty() { "/" } else { &path };
                let data = &data;
                sink.znode(&Znode { path, data, stat })?;
            }
        }
        Ok(())
    }

    fn deliver_deleted(
        &mut self,
        deleted: Vec<String>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<(), CaptureError> {
        for path in deleted {
            self.known.remove(&path);
            sink.deleted(&path)?;
        }
        Ok(())
    }
}

impl IncrementalCapture for Watcher {
    async fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        self.catch_up(sink).await
    }

    async fn catch_up(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        loop {
            let connection = self.client.connection.get();
            let mut is_complete = true;
            if self.watched != Some(connection) {
                self.own.reset();
                is_complete = self.walk(sink).await?;
                self.watched = Some(connection).filter(|_| is_complete);
            }
            // Re-read anything that changed during the walk.
            if is_complete && self.read_changes(sink).await? {
                return Ok(());
            }
            zk::Ensemble::recover(&mut self.client).await?;
        }
    }

    fn record_write(&mut self, path: &str) {
        // No real znode has the default stat, so the next read delivers this path.
        self.known.insert(path.to_owned(), Stat::default());
        self.own.record(path);
    }

    fn invalidate(&mut self, path: &str) {
        self.in_doubt.insert(path.to_owned());
    }

    async fn close(self) {}
}
