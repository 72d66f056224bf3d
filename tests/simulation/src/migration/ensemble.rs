//! A simulated ZooKeeper ensemble: one data tree, and connections that can break at any request.
//!
//! ```text
//!  client ─ requests, in order ─▶ Connection ─ serve ─▶ tree ─▶ response, or none
//!                                     │ disconnect         ▲
//!                                     └─▶ DelayedWrites ───┘ after other requests, or never
//! ```
//!
//! Source: ZooKeeper Programmer's Guide. A session's requests execute in order. If the connection breaks
//! before the response, the outcome of a request is unknown.

use std::collections::{BTreeMap, VecDeque};

use kraft_bridge_migration::testing::ZooKeeper;
use kraft_bridge_migration::zk::{MultiOp, MultiOutcome, VersionedData};
use kraft_bridge_migration::znode::Stat;
use kraft_bridge_protocol::{Epoch, NodeId};

use super::slot::Slot;

/// Maximum number of znodes in one response.
const CHUNK_SIZE: usize = 500;

/// A znode's path, data and stat.
pub(super) type ZnodeEntry = (String, Vec<u8>, Stat);

/// The controller that sent a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct WriterId {
    pub(super) node: NodeId,
    /// The epoch in which it considers itself the leader.
    pub(super) epoch: Epoch,
}

/// A request to the ensemble. Its slot gets `None` if the connection breaks first.
pub(super) enum Request {
    /// Waits until the server has applied all committed writes.
    Sync(Slot<Option<()>>),
    /// Reads one znode's data and version.
    Get(&'static str, Slot<Option<VersionedData>>),
    /// Returns those of the paths that do not exist.
    Missing(Vec<&'static str>, Slot<Option<Vec<&'static str>>>),
    /// Reads the next chunk of znodes after a path, in order.
    Walk(Option<String>, Slot<Option<Vec<ZnodeEntry>>>),
    /// Returns one path per change since the watch was set or last polled.
    Changes(Slot<Option<Vec<String>>>),
    /// Reads those of the znodes that exist.
    GetMany(Vec<String>, Slot<Option<Vec<ZnodeEntry>>>),
    /// Applies writes atomically.
    Write(Vec<MultiOp<'static>>, Slot<Option<MultiOutcome>>),
}

/// The network outcome of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequestOutcome {
    /// The request is executed and the response is delivered.
    Delivered,
    /// The request is executed, but the connection breaks before the response.
    ResponseLost,
    /// The connection breaks before the request is executed.
    Lost,
}

/// Writes whose connection broke before they were executed. They may still arrive, in order.
pub(super) struct DelayedWrites {
    pub(super) writer: WriterId,
    pub(super) requests: VecDeque<Vec<MultiOp<'static>>>,
}

/// A write request that the server has processed.
pub(super) struct ProcessedWrite {
    pub(super) writer: WriterId,
    pub(super) writes: Vec<MultiOp<'static>>,
    pub(super) outcome: MultiOutcome,
}

struct Connection {
    writer: WriterId,
    requests: VecDeque<Request>,
    /// The changed paths that the watch has recorded.
    changed: Vec<String>,
}

/// The ensemble.
pub(super) struct Ensemble {
    pub(super) tree: ZooKeeper,
    connections: BTreeMap<u64, Connection>,
    opened: u64,
    /// One entry per new request that the simulation has not scheduled yet.
    pub(super) unscheduled: Vec<(u64, WriterId)>,
    /// Writes from broken connections.
    pub(super) delayed: Vec<DelayedWrites>,
}

impl Ensemble {
    pub(super) fn new(tree: ZooKeeper) -> Ensemble {
        Ensemble {
            tree,
            connections: BTreeMap::new(),
            opened: 0,
            unscheduled: Vec::new(),
            delayed: Vec::new(),
        }
    }

    pub(super) fn open(&mut self, writer: WriterId) -> u64 {
        self.opened += 1;
        let connection = Connection {
            writer,
            requests: VecDeque::new(),
            changed: Vec::new(),
        };
        self.connections.insert(self.opened, connection);
        self.opened
    }

    /// Closes a connection from the client side.
    pub(super) fn close(&mut self, connection: u64) {
        self.disconnect(connection);
    }

    /// Queues a request. It fails immediately if the connection is closed.
    pub(super) fn submit(&mut self, connection: u64, request: Request) {
        match self.connections.get_mut(&connection) {
            Some(open) => {
                open.requests.push_back(request);
                self.unscheduled.push((connection, open.writer));
            }
            None => request.fail(),
        }
    }

    /// Returns true if there are no open connections.
    pub(super) fn has_no_connections(&self) -> bool {
        self.connections.is_empty()
    }

    /// Returns true if a connection is open.
    pub(super) fn is_open(&self, connection: u64) -> bool {
        self.connections.contains_key(&connection)
    }

    /// Returns whether a connection's next request is a write, or `None` if there is no request.
    pub(super) fn is_next_a_write(&self, connection: u64) -> Option<bool> {
        let next = self.connections.get(&connection)?.requests.front()?;
        Some(matches!(next, Request::Write(..)))
    }

    /// Processes a connection's next request with the given outcome. Returns the write if one was executed.
    pub(super) fn serve(&mut self, connection: u64, outcome: RequestOutcome) -> Option<ProcessedWrite> {
        let open = self.connections.get_mut(&connection)?;
        let mut processed = None;
        if outcome != RequestOutcome::Lost {
            let request = open.requests.pop_front()?;
            processed = self.execute(connection, request, outcome == RequestOutcome::Delivered);
        }
        if outcome != RequestOutcome::Delivered {
            self.disconnect(connection);
        }
        processed
    }

    /// Breaks a connection and fails its pending requests.
    pub(super) fn disconnect(&mut self, connection: u64) {
        let Some(broken) = self.connections.remove(&connection) else {
            return;
        };
        let mut requests = VecDeque::new();
        for request in broken.requests {
            if let Request::Write(writes, _) = &request {
                requests.push_back(writes.clone());
            }
            request.fail();
        }
        if !requests.is_empty() {
            let writer = broken.writer;
            self.delayed.push(DelayedWrites { writer, requests });
        }
    }

    /// Breaks all connections of a node.
    pub(super) fn disconnect_node(&mut self, node: NodeId) {
        let connections = self
            .connections
            .iter()
            .filter(|(_, open)| open.writer.node == node);
        let connections: Vec<u64> = connections.map(|(connection, _)| *connection).collect();
        connections
            .into_iter()
            .for_each(|connection| self.disconnect(connection));
    }

    /// Applies writes from any source.
    pub(super) fn write(&mut self, writes: &[MultiOp<'_>]) -> MultiOutcome {
        match self.tree.write(writes) {
            Ok(()) => {
                let changed: Vec<&str> = writes.iter().filter_map(changed_path).collect();
                for open in self.connections.values_mut() {
                    open.changed.extend(changed.iter().map(|path| (*path).to_owned()));
                }
                MultiOutcome::Applied
            }
            Err(error) => MultiOutcome::Failed(error),
        }
    }

    fn execute(&mut self, connection: u64, request: Request, is_delivered: bool) -> Option<ProcessedWrite> {
        fn respond<T>(slot: &Slot<Option<T>>, response: T, is_delivered: bool) {
            slot.fill(Some(response).filter(|_| is_delivered));
        }
        let open = self.connections.get_mut(&connection)?;
        match request {
            Request::Sync(slot) => respond(&slot, (), is_delivered),
            Request::Get(path, slot) => {
                let found = self.tree.get(path);
                let payload = found.map(|(data, stat)| (data.to_vec(), stat.version));
                respond(&slot, payload, is_delivered);
            }
            Request::Missing(mut paths, slot) => {
                paths.retain(|path| self.tree.get(path).is_none());
                respond(&slot, paths, is_delivered);
            }
            Request::Walk(after, slot) => {
                let znodes = self.tree.iter_after(after.as_deref()).take(CHUNK_SIZE);
                let znodes = znodes.map(|(path, data, stat)| (path.to_owned(), data.to_vec(), *stat));
                respond(&slot, znodes.collect(), is_delivered);
            }
            Request::Changes(slot) => respond(&slot, std::mem::take(&mut open.changed), is_delivered),
            Request::GetMany(paths, slot) => {
                let znodes = paths.into_iter().filter_map(|path| {
                    let (data, stat) = self.tree.get(&path)?;
                    Some((path, data.to_vec(), *stat))
                });
                respond(&slot, znodes.collect(), is_delivered);
            }
            Request::Write(writes, slot) => {
                let writer = open.writer;
                let outcome = self.write(&writes);
                respond(&slot, outcome.clone(), is_delivered);
                return Some(ProcessedWrite {
                    writer,
                    writes,
                    outcome,
                });
            }
        }
        None
    }
}

impl Request {
    /// Completes the request without a response.
    fn fail(self) {
        match self {
            Request::Sync(slot) => slot.fill(None),
            Request::Get(_, slot) => slot.fill(None),
            Request::Missing(_, slot) => slot.fill(None),
            Request::Walk(_, slot) | Request::GetMany(_, slot) => slot.fill(None),
            Request::Changes(slot) => slot.fill(None),
            Request::Write(_, slot) => slot.fill(None),
        }
    }
}

/// Returns the path that a watch reports for a write.
fn changed_path<'a>(write: &'a MultiOp<'_>) -> Option<&'a str> {
    match write {
        MultiOp::Check(..) => None,
        MultiOp::Replace(path, ..) => Some(path),
        MultiOp::Planned(operation) => Some(operation.path()),
    }
}
