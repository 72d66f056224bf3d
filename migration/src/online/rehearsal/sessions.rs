//! Sessions with a ZooKeeper in memory: one that reads and one that writes, and neither ever breaks.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::ready;
use std::rc::Rc;

use super::ZooKeeper;
use crate::capture::{CaptureError, Follow};
use crate::zk::{Ensemble, Outcome, Payload, Unread, Write};
use crate::znode::{Znode, ZnodeSink, Zxid};

/// A data tree that several sessions see.
pub type Shared = Rc<RefCell<ZooKeeper>>;

/// Delivers what has changed since it was read last.
#[derive(Debug)]
pub struct Reader {
    zookeeper: Shared,
    known: BTreeMap<String, Zxid>,
}

impl Reader {
    /// One that has read nothing yet.
    pub fn new(zookeeper: Shared) -> Reader {
        Reader {
            zookeeper,
            known: BTreeMap::new(),
        }
    }
}

impl Follow for Reader {
    async fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        self.catch_up(sink).await
    }

    async fn catch_up(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        let zookeeper = self.zookeeper.borrow();
        let mut there = BTreeMap::new();
        for (path, data, stat) in zookeeper.behind(Some("")) {
            if self.known.get(path) != Some(&stat.mzxid) {
                let stat = *stat;
                sink.znode(&Znode { path, data, stat })?;
            }
            there.insert(path.to_owned(), stat.mzxid);
        }
        let mut gone = self.known.keys().filter(|path| !there.contains_key(*path));
        gone.try_for_each(|path| sink.gone(path))?;
        self.known = there;
        Ok(())
    }

    fn wrote(&mut self, path: &str) {
        self.doubt(path);
    }

    /// Known with a transaction that never was, so that it is delivered again, or told to be gone.
    fn doubt(&mut self, path: &str) {
        self.known.insert(path.to_owned(), Zxid::default());
    }

    async fn close(self) {}
}

/// Writes at once.
#[derive(Debug)]
pub struct Writer(pub Shared);

impl Ensemble for Writer {
    async fn read<const N: usize>(&self, paths: [&'static str; N]) -> Result<[Payload; N], Unread> {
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

    fn send(&self, writes: &[Write<'_>]) -> impl Future<Output = Outcome> + use<'_> {
        let written = self.0.borrow_mut().write(writes);
        ready(written.map_or_else(Outcome::Refused, |()| Outcome::Applied))
    }

    async fn recover(&mut self) -> Result<(), CaptureError> {
        Ok(())
    }

    async fn close(self) {}
}
