//! Read and write sessions on an in-memory ZooKeeper. They never lose their connection.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::ready;
use std::rc::Rc;

use super::ZooKeeper;
use crate::capture::{CaptureError, IncrementalCapture};
use crate::zk::{Ensemble, MultiOp, MultiOutcome, ReadFailure, VersionedData};
use crate::znode::{Znode, ZnodeSink, Zxid};

/// A data tree shared between sessions.
pub type SharedZooKeeper = Rc<RefCell<ZooKeeper>>;

/// A session that delivers the changes since its last read.
#[derive(Debug)]
pub struct MemoryReader {
    zookeeper: SharedZooKeeper,
    known: BTreeMap<String, Zxid>,
}

impl MemoryReader {
    /// Creates a reader that has read nothing yet.
    pub fn new(zookeeper: SharedZooKeeper) -> MemoryReader {
        MemoryReader {
            zookeeper,
            known: BTreeMap::new(),
        }
    }
}

impl IncrementalCapture for MemoryReader {
    async fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        self.catch_up(sink).await
    }

    async fn catch_up(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        let zookeeper = self.zookeeper.borrow();
        let mut present = BTreeMap::new();
        for (path, data, stat) in zookeeper.iter_after(Some("")) {
            if self.known.get(path) != Some(&stat.mzxid) {
                let stat = *stat;
                sink.znode(&Znode { path, data, stat })?;
            }
            present.insert(path.to_owned(), stat.mzxid);
        }
        let mut deleted = self.known.keys().filter(|path| !present.contains_key(*path));
        deleted.try_for_each(|path| sink.deleted(path))?;
        self.known = present;
        Ok(())
    }

    fn record_write(&mut self, path: &str) {
        self.invalidate(path);
    }

    /// Records an impossible zxid, so that the znode is delivered again or reported as deleted.
    fn invalidate(&mut self, path: &str) {
        self.known.insert(path.to_owned(), Zxid::default());
    }

    async fn close(self) {}
}

/// A session that applies writes immediately.
#[derive(Debug)]
pub struct MemoryWriter(pub SharedZooKeeper);

impl Ensemble for MemoryWriter {
    async fn read<const N: usize>(
        &self,
        paths: [&'static str; N],
    ) -> Result<[VersionedData; N], ReadFailure> {
        let zookeeper = self.0.borrow();
        Ok(paths.map(|path| {
            let (data, stat) = zookeeper.get(path)?;
            Some((data.to_vec(), stat.version))
        }))
    }

    async fn missing(&self, paths: &[&'static str]) -> Option<Vec<&'static str>> {
        let zookeeper = self.0.borrow();
        let missing = paths.iter().filter(|path| zookeeper.get(path).is_none());
        Some(missing.copied().collect())
    }

    fn send(&self, writes: &[MultiOp<'_>]) -> impl Future<Output = MultiOutcome> + use<'_> {
        let written = self.0.borrow_mut().write(writes);
        ready(written.map_or_else(MultiOutcome::Failed, |()| MultiOutcome::Applied))
    }

    async fn recover(&mut self) -> Result<(), CaptureError> {
        Ok(())
    }

    async fn close(self) {}
}
