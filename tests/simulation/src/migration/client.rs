//! An ensemble as one controller reaches it.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use kraft_bridge_migration::capture::{CaptureError, Follow};
use kraft_bridge_migration::zk::{self, Outcome, OwnWrites, Payload, Unread, Write};
use kraft_bridge_migration::znode::{Stat, Znode, ZnodeSink};

use super::ensemble::{By, Ensemble, Read, Request};
use super::slot::Slot;

/// How often a client tries to reach a server before it gives up.
const ATTEMPTS: usize = 4;

/// A client with a connection, or on its way to another one.
pub(super) struct Client {
    ensemble: Rc<RefCell<Ensemble>>,
    by: By,
    connection: Cell<u64>,
}

impl Client {
    pub(super) async fn open(ensemble: Rc<RefCell<Ensemble>>, by: By) -> Result<Client, CaptureError> {
        let connection = Cell::new(ensemble.borrow_mut().open(by));
        let mut client = Client {
            ensemble,
            by,
            connection,
        };
        zk::Ensemble::recover(&mut client).await?;
        Ok(client)
    }

    /// Sends a request at once; the answer is nothing if the connection breaks before.
    fn ask<T>(&self, request: impl FnOnce(Slot<Option<T>>) -> Request) -> Slot<Option<T>> {
        let slot = Slot::empty();
        let request = request(slot.clone());
        self.ensemble.borrow_mut().ask(self.connection.get(), request);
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
    async fn read<const N: usize>(&self, paths: [&'static str; N]) -> Result<[Payload; N], Unread> {
        let asked = paths.map(|path| self.ask(|slot| Request::Get(path, slot)));
        let mut payloads = [const { None }; N];
        for (payload, answer) in payloads.iter_mut().zip(asked) {
            *payload = answer.filled().await.ok_or_else(|| Unread::Lost(lost()))?;
        }
        Ok(payloads)
    }

    async fn missing(&self, paths: &[&'static str]) -> Option<Vec<&'static str>> {
        let missing = self.ask(|slot| Request::Missing(paths.to_vec(), slot));
        missing.filled().await
    }

    fn send(&self, writes: &[Write<'_>]) -> impl Future<Output = Outcome> + use<'_> {
        let writes = writes.iter().cloned().map(Write::into_owned).collect();
        let answer = self.ask(|slot| Request::Write(writes, slot));
        async move { answer.filled().await.unwrap_or_else(|| Outcome::Lost(lost())) }
    }

    async fn recover(&mut self) -> Result<(), CaptureError> {
        for _ in 0..ATTEMPTS {
            if !self.ensemble.borrow().has(self.connection.get()) {
                self.connection.set(self.ensemble.borrow_mut().open(self.by));
            }
            if self.ask(Request::Sync).filled().await.is_some() {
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

/// Reads everything once, and then what a watch tells.
pub(super) struct Follower {
    client: Client,
    /// The connection that the watch was set on; none does not outlive its own.
    watched: Option<u64>,
    known: BTreeMap<String, Stat>,
    own: OwnWrites,
    /// Read again, whatever the watch tells.
    in_doubt: BTreeSet<String>,
}

impl Follower {
    pub(super) fn new(client: Client) -> Follower {
        Follower {
            client,
            watched: None,
            known: BTreeMap::new(),
            own: OwnWrites::default(),
            in_doubt: BTreeSet::new(),
        }
    }

    /// Delivers what is not as it was; `false` if the connection broke.
    async fn walk(&mut self, sink: &mut dyn ZnodeSink) -> Result<bool, CaptureError> {
        let (mut behind, mut seen) = (None, BTreeSet::new());
        loop {
            let piece = self.client.ask(|slot| Request::Walk(behind.clone(), slot));
            let Some(znodes) = piece.filled().await else {
                return Ok(false);
            };
            let Some((last, ..)) = znodes.last() else { break };
            behind = Some(last.clone());
            seen.extend(znodes.iter().map(|(path, ..)| path.clone()));
            self.deliver(znodes, sink)?;
        }
        let gone = self.known.keys().filter(|path| !seen.contains(*path));
        let gone: Vec<String> = gone.cloned().collect();
        self.forget(gone, sink)?;
        Ok(true)
    }

    /// Delivers what others have changed, as the watch tells, and what is in doubt; `false` if the connection broke.
    async fn read_changes(&mut self, sink: &mut dyn ZnodeSink) -> Result<bool, CaptureError> {
        let Some(changed) = self.client.ask(Request::Changes).filled().await else {
            return Ok(false);
        };
        let changed = &self.own.others(changed.iter().map(String::as_str)) | &self.in_doubt;
        if changed.is_empty() {
            return Ok(true);
        }
        let paths: Vec<String> = changed.iter().cloned().collect();
        let looked = self.client.ask(|slot| Request::Look(paths, slot));
        let Some(znodes) = looked.filled().await else {
            return Ok(false);
        };
        self.in_doubt.clear();
        let there: BTreeSet<String> = znodes.iter().map(|(path, ..)| path.clone()).collect();
        self.deliver(znodes, sink)?;
        self.forget(changed.difference(&there).cloned().collect(), sink)?;
        Ok(true)
    }

    fn deliver(&mut self, znodes: Vec<Read>, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        for (path, data, stat) in znodes {
            if self.known.insert(path.clone(), stat) != Some(stat) {
                let path = if path.is_empty() { "/" } else { &path };
                let data = &data;
                sink.znode(&Znode { path, data, stat })?;
            }
        }
        Ok(())
    }

    fn forget(&mut self, gone: Vec<String>, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        for path in gone {
            self.known.remove(&path);
            sink.gone(&path)?;
        }
        Ok(())
    }
}

impl Follow for Follower {
    async fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        self.catch_up(sink).await
    }

    async fn catch_up(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        loop {
            let connection = self.client.connection.get();
            let mut is_whole = true;
            if self.watched != Some(connection) {
                self.own.miss();
                is_whole = self.walk(sink).await?;
                self.watched = Some(connection).filter(|_| is_whole);
            }
            // What the walk saw in the middle of a change is read again.
            if is_whole && self.read_changes(sink).await? {
                return Ok(());
            }
            zk::Ensemble::recover(&mut self.client).await?;
        }
    }

    fn wrote(&mut self, path: &str) {
        // No znode is ever read with such a stat.
        self.known.insert(path.to_owned(), Stat::default());
        self.own.wrote(path);
    }

    fn doubt(&mut self, path: &str) {
        self.in_doubt.insert(path.to_owned());
    }

    async fn close(self) {}
}
