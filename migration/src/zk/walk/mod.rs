//! Schedules the reads of a live tree: many znodes are in flight, and they are delivered in subtree order.
//!
//! ```text
//!  waiting ─next_batch─▶ in flight ─handle_results─▶ arrived ─next_step─▶ delivered
//!     ▲                     │ lost                      │
//!     │                     ▼                           │
//!     │                  suspects (one at a time)       │
//!     └───────────── children of arrived znodes ◀───────┘
//! ```
//!
//! The next read is always the first unrequested znode in subtree order. Reading is therefore ahead of
//! delivery by little more than what is in flight, for any tree shape. Memory holds only the names of unread
//! siblings along the current path and a few thousand znodes.
//!
//! A connection loss fails all batches in flight, and one of them may be the cause (a response that the
//! server or a proxy cannot send). Each batch is retried alone and halved if it is lost again. A single path
//! that is lost [`LOSSES_MAX`] times with nothing else in flight is reported as unreadable.
//!
//! This module does no I/O; the session sends the batches and returns the results.

mod entry;

use std::collections::{BTreeMap, BTreeSet};

use self::entry::znodes_to_read;
pub(crate) use self::entry::{Children, Entry, expected_child};
use super::outline::Fingerprint;
use crate::znode::{SinkError, Stat, Znode, ZnodeSink};

/// Number of connection losses after which a single path is reported as unreadable.
pub(crate) const LOSSES_MAX: u32 = 3;

/// Number of znodes in the first batch, before response sizes are known.
const FIRST_BATCH_ZNODES: usize = 32;

/// Response bytes per path in addition to its data and child names.
const RESULT_OVERHEAD_BYTES: usize = 100;

/// Limits on the reads in flight.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// Maximum number of batches in flight.
    pub(crate) batches: usize,
    /// Number of znodes at which a batch is full.
    pub(crate) batch_znodes: usize,
    /// Maximum total length of a batch's paths, in bytes.
    pub(crate) request_bytes: usize,
    /// Target maximum size of a batch's response, in bytes.
    pub(crate) response_bytes: usize,
    /// Bytes of undelivered data above which read-ahead pauses.
    pub(crate) buffered_bytes: usize,
}

/// The sibling ranks from the root down to a znode. Sorts in subtree order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Position(Vec<u32>);

impl Position {
    fn child(&self, rank: u32) -> Position {
        Position([self.0.as_slice(), &[rank]].concat())
    }
}

/// Paths that are requested together.
#[derive(Debug)]
pub(crate) struct Batch {
    positions: Vec<Position>,
    /// The absolute paths, in subtree order; never empty.
    pub(crate) paths: Vec<String>,
    is_suspect: bool,
    losses: u32,
}

impl Batch {
    /// Returns the number of znodes to read.
    pub(crate) fn znodes(&self) -> usize {
        self.paths.iter().map(|path| znodes_to_read(path)).sum()
    }
}

/// The result of reading one path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ReadResult {
    /// The znode exists.
    Read {
        /// The data, possibly empty.
        data: Vec<u8>,
        /// The stat when the data was read.
        stat: Stat,
        /// The number of children when the data was read.
        children: i32,
    },
    /// The znode does not exist.
    Missing,
    /// The znode cannot be read. Contains the reason and the fix.
    Unreadable(String),
}

impl ReadResult {
    /// Returns the fingerprint of the znode's version, or `None` if the znode does not exist.
    pub(crate) fn fingerprint(&self) -> Option<Fingerprint> {
        match self {
            ReadResult::Read { stat, .. } => Some(Fingerprint::from_stat(stat)),
            ReadResult::Missing => None,
            ReadResult::Unreadable(_) => Some(Fingerprint::UNREADABLE),
        }
    }

    fn data_bytes(&self) -> usize {
        match self {
            ReadResult::Read { data, .. } => data.len(),
            ReadResult::Missing | ReadResult::Unreadable(_) => 0,
        }
    }

    /// Passes the result for `path` to `sink`.
    pub(crate) fn deliver(&self, path: &str, sink: &mut dyn ZnodeSink) -> Result<(), SinkError> {
        match *self {
            ReadResult::Read { ref data, stat, .. } => sink.znode(&Znode { path, data, stat }),
            ReadResult::Missing => sink.deleted(path),
            ReadResult::Unreadable(ref reason) => sink.unreadable(path, reason),
        }
    }
}

/// The next znode to deliver, in subtree order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WalkStep {
    /// The absolute path under the chroot.
    pub(crate) path: String,
    /// The result for that path. Missing if it was deleted after its parent was listed.
    pub(crate) result: ReadResult,
    /// True if the list of children had another length than the stat, which was read earlier, counts.
    pub(crate) is_stat_stale: bool,
}

impl WalkStep {
    /// Creates a step whose stat is not known to be stale.
    pub(crate) fn new(path: String, result: ReadResult) -> WalkStep {
        WalkStep {
            path,
            result,
            is_stat_stale: false,
        }
    }
}

/// The children of one parent that have not been requested yet.
#[derive(Debug)]
struct Siblings {
    parent: Position,
    /// The parent's path with a trailing slash.
    prefix: String,
    next_rank: u32,
    names: std::vec::IntoIter<String>,
}

/// The state of one walk through the tree.
#[derive(Debug)]
pub(crate) struct Walk {
    limits: Limits,
    /// A child of the root whose subtree is skipped.
    skipped_child: Option<&'static str>,
    /// Unrequested siblings, keyed by the position of the next one.
    waiting: BTreeMap<Position, Siblings>,
    /// Batches to retry alone, keyed by the position of their first path.
    suspects: BTreeMap<Position, Batch>,
    /// The position of the first path of each batch in flight.
    in_flight: BTreeSet<Position>,
    arrived: BTreeMap<Position, WalkStep>,
    buffered_bytes: usize,
    batch_znodes: usize,
    /// Number of topics, once it is known.
    topics: Option<u64>,
}

impl Walk {
    /// Starts a walk at the root (`/`) that skips the root's `skipped_child`.
    pub(crate) fn new(limits: Limits, skipped_child: Option<&'static str>) -> Walk {
        let root = Batch {
            positions: vec![Position(Vec::new())],
            paths: vec!["/".to_owned()],
            is_suspect: true,
            losses: 0,
        };
        Walk {
            limits,
            skipped_child,
            waiting: BTreeMap::new(),
            suspects: BTreeMap::from([(Position(Vec::new()), root)]),
            in_flight: BTreeSet::new(),
            arrived: BTreeMap::new(),
            buffered_bytes: 0,
            batch_znodes: limits.batch_znodes.min(FIRST_BATCH_ZNODES),
            topics: None,
        }
    }

    /// Returns the number of topics, once it is known.
    #[cfg(feature = "live")]
    pub(crate) fn topics(&self) -> Option<u64> {
        self.topics
    }

    /// Returns true if all znodes have been delivered.
    pub(crate) fn is_done(&self) -> bool {
        self.waiting.is_empty()
            && self.suspects.is_empty()
            && self.in_flight.is_empty()
            && self.arrived.is_empty()
    }

    /// Returns the next batch, or `None` if none may be sent now.
    pub(crate) fn next_batch(&mut self) -> Option<Batch> {
        if !self.suspects.is_empty() {
            if !self.in_flight.is_empty() {
                return None;
            }
            let (first, batch) = self.suspects.pop_first()?;
            self.in_flight.insert(first);
            return Some(batch);
        }
        let is_ahead = !self.in_flight.is_empty() && self.buffered_bytes > self.limits.buffered_bytes;
        if is_ahead || self.in_flight.len() >= self.limits.batches {
            return None;
        }
        let batch = self.collect_batch()?;
        self.in_flight.insert(batch.positions[0].clone());
        Some(batch)
    }

    fn collect_batch(&mut self) -> Option<Batch> {
        let (mut positions, mut paths, mut znodes, mut bytes) = (Vec::new(), Vec::new(), 0, 0);
        while znodes < self.batch_znodes && bytes < self.limits.request_bytes {
            let Some((_, mut siblings)) = self.waiting.pop_first() else {
                break;
            };
            // Nothing below an unread znode is waiting, so its next sibling follows it.
            while znodes < self.batch_znodes
                && bytes < self.limits.request_bytes
                && let Some(name) = siblings.names.next()
            {
                let path = [siblings.prefix.as_str(), &name].concat();
                znodes += znodes_to_read(&path);
                bytes += path.len();
                paths.push(path);
                positions.push(siblings.parent.child(siblings.next_rank));
                siblings.next_rank += 1;
            }
            self.wait_for(siblings);
        }
        (!paths.is_empty()).then_some(Batch {
            positions,
            paths,
            is_suspect: false,
            losses: 0,
        })
    }

    fn wait_for(&mut self, siblings: Siblings) {
        if siblings.names.len() > 0 {
            self.waiting
                .insert(siblings.parent.child(siblings.next_rank), siblings);
        }
    }

    /// Handles the results of a batch, one per path, or the reason that they were lost.
    pub(crate) fn handle_results(&mut self, batch: Batch, results: Result<Vec<Entry>, String>) {
        self.in_flight.remove(&batch.positions[0]);
        match results {
            Ok(results) if results.len() == batch.paths.len() => {
                self.adapt(&results);
                let paths = batch.positions.into_iter().zip(batch.paths);
                for ((position, path), entry) in paths.zip(results) {
                    let is_stat_stale = entry.is_stat_stale();
                    let Entry { result, children } = entry;
                    match children {
                        Children::Names(names) => self.wait_for_children(&position, &path, names),
                        Children::Leaf(child) => self.arrive(position.child(0), child),
                    }
                    self.arrive(
                        position,
                        WalkStep {
                            path,
                            result,
                            is_stat_stale,
                        },
                    );
                }
            }
            Ok(results) => self.suspect(batch, &format!("received {} results", results.len())),
            Err(problem) => self.suspect(batch, &problem),
        }
    }

    /// Adjusts the batch size to the size of the last response.
    fn adapt(&mut self, results: &[Entry]) {
        let bytes: usize = results.iter().map(response_bytes).sum();
        let average = bytes / results.len().max(1);
        self.batch_znodes = (self.batch_znodes * 2)
            .min(self.limits.response_bytes / average.max(1))
            .clamp(1, self.limits.batch_znodes);
    }

    fn arrive(&mut self, position: Position, step: WalkStep) {
        self.buffered_bytes += step.result.data_bytes();
        self.arrived.insert(position, step);
    }

    fn wait_for_children(&mut self, position: &Position, path: &str, mut names: Vec<String>) {
        if names.is_empty() {
            return;
        }
        if path == "/" {
            names.retain(|name| Some(name.as_str()) != self.skipped_child);
        }
        if path == "/brokers/topics" {
            self.topics = Some(names.len() as u64);
        }
        names.sort_unstable();
        self.wait_for(Siblings {
            parent: position.clone(),
            prefix: if path == "/" {
                path.to_owned()
            } else {
                format!("{path}/")
            },
            next_rank: 0,
            names: names.into_iter(),
        });
    }

    /// Queues a lost batch to be retried alone. A batch lost alone is halved, and a single path finally
    /// fails.
    fn suspect(&mut self, mut batch: Batch, problem: &str) {
        if batch.is_suspect && batch.paths.len() > 1 {
            let half = batch.paths.len() / 2;
            let second = Batch {
                positions: batch.positions.split_off(half),
                paths: batch.paths.split_off(half),
                ..batch
            };
            self.suspects.insert(second.positions[0].clone(), second);
        } else if batch.is_suspect {
            batch.losses += 1;
            if batch.losses >= LOSSES_MAX {
                for (position, path) in batch.positions.into_iter().zip(batch.paths) {
                    let result = ReadResult::Unreadable(lost_reason(problem));
                    self.arrive(position, WalkStep::new(path, result));
                }
                return;
            }
        }
        batch.is_suspect = true;
        self.suspects.insert(batch.positions[0].clone(), batch);
    }

    /// Returns the next znode in subtree order if it has arrived.
    pub(crate) fn next_step(&mut self) -> Option<WalkStep> {
        let (position, _) = self.arrived.first_key_value()?;
        let open = [
            self.waiting.keys().next(),
            self.suspects.keys().next(),
            self.in_flight.first(),
        ];
        if open.into_iter().flatten().any(|open| open < position) {
            return None;
        }
        let (_, step) = self.arrived.pop_first()?;
        self.buffered_bytes -= step.result.data_bytes();
        Some(step)
    }
}

fn response_bytes(entry: &Entry) -> usize {
    let children = match &entry.children {
        Children::Names(names) => names.iter().map(|name| name.len() + 4).sum(),
        Children::Leaf(child) => RESULT_OVERHEAD_BYTES + child.result.data_bytes(),
    };
    RESULT_OVERHEAD_BYTES + entry.result.data_bytes() + children
}

/// Returns the reason to report for a path that repeatedly causes a connection loss.
pub(super) fn lost_reason(problem: &str) -> String {
    format!(
        "the connection was lost {LOSSES_MAX} times while reading only this znode ({problem}); its data or \
         child list is probably larger than the servers or a proxy allow. Raise jute.maxbuffer on every \
         ZooKeeper server or shrink the znode; see the servers' logs for details"
    )
}

#[cfg(test)]
mod tests;
