//! The two passes over a snapshot: the first verifies it and fills the overlay, the second delivers it.

use std::collections::BTreeMap;
use std::path::Path;

use super::child_counts::ChildCounts;
use super::overlay::{Node, Overlay, parent_of};
use super::snapshot::{SnapshotReader, StoredZnode};
use super::txn;
use crate::capture::chroot::{self, ChrootFinder};
use crate::capture::{CaptureError, CaptureSummary};
use crate::znode::{SinkError, Stat, Znode, ZnodeSink, Zxid};

/// Result of the first pass.
#[derive(Debug, Default)]
pub(crate) struct Scan {
    /// Number of children of each znode, in snapshot order.
    pub(crate) children: ChildCounts,
    /// Highest zxid that the snapshot may include, according to its trailer and its znodes.
    pub(crate) last_zxid: Zxid,
    /// The zxid and time of the last write to a znode's data, outside ZooKeeper's own subtree.
    pub(crate) last_write: Option<(Zxid, i64)>,
    pub(crate) chroots: ChrootFinder,
}

/// Reads the whole snapshot, verifies its checksums, and loads the touched znodes into `overlay`.
pub(crate) fn scan(path: &Path, overlay: &mut Overlay) -> Result<Scan, CaptureError> {
    let mut reader = SnapshotReader::open(path)?;
    let mut scan = Scan::default();
    let mut ancestors = Ancestors::default();
    let mut znode = StoredZnode::default();
    let fills = !overlay.is_empty();
    let keeps_ancestors = overlay.has_closed_sessions();
    loop {
        let offset = reader.position();
        if !reader.next_into(&mut znode)? {
            break;
        }
        let index = scan.children.push();
        match ancestors.enter(&znode.path) {
            Some(Some(parent)) => scan.children.add_child(parent),
            Some(None) => {}
            None => {
                let problem = format!("znode {:?} appears without its parent", znode.path);
                return Err(reader.corrupt(offset, problem));
            }
        }
        scan.chroots.observe(&znode.path, true);
        if !znode.path.is_empty() && visible("/", &znode.path).is_some() {
            scan.last_zxid = scan.last_zxid.max(znode.stat.last_zxid());
            scan.last_write = scan.last_write.max(Some((znode.stat.mzxid, znode.stat.mtime)));
        }
        if fills && overlay.fill(index, &znode) {
            ancestors.fill_parent(overlay);
        }
        ancestors.push(index, &znode, keeps_ancestors);
    }
    if scan.children.znodes() == 0 {
        return Err(reader.corrupt(reader.position(), "the snapshot has no root znode"));
    }
    overlay.count_children(&scan.children);
    for (path, touched) in overlay.iter() {
        scan.chroots.observe(path, touched.node.is_some());
    }
    scan.last_zxid = scan.last_zxid.max(reader.last_zxid().unwrap_or_default());
    Ok(scan)
}

/// Stack of the ancestors of the current znode.
#[derive(Debug, Default)]
struct Ancestors {
    path: String,
    /// Only the first `depth` frames are in use; the rest are kept to reuse their buffers.
    frames: Vec<Frame>,
    depth: usize,
}

#[derive(Debug, Default)]
struct Frame {
    path_length: usize,
    index: usize,
    stat: Stat,
    data: Vec<u8>,
}

impl Ancestors {
    /// Pops to the parent of `path` and returns its index: `Some(None)` for the root, `None` if missing.
    fn enter(&mut self, path: &str) -> Option<Option<usize>> {
        if path.is_empty() {
            return (self.depth == 0).then_some(None);
        }
        let parent = parent_of(path);
        while self.depth > 0 {
            let top = &self.frames[self.depth - 1];
            if top.path_length <= parent.len() {
                let is_parent = self.path[..top.path_length] == *parent && path.starts_with('/');
                return is_parent.then_some(Some(top.index));
            }
            self.depth -= 1;
        }
        None
    }

    fn push(&mut self, index: usize, znode: &StoredZnode, with_payload: bool) {
        self.path.clear();
        self.path.push_str(&znode.path);
        if self.frames.len() == self.depth {
            self.frames.push(Frame::default());
        }
        let frame = &mut self.frames[self.depth];
        (frame.path_length, frame.index, frame.stat) = (znode.path.len(), index, znode.stat);
        if with_payload {
            frame.data.clear();
            frame.data.extend_from_slice(&znode.data);
        }
        self.depth += 1;
    }

    fn fill_parent(&self, overlay: &mut Overlay) {
        if let Some(frame) = self.depth.checked_sub(1).map(|top| &self.frames[top]) {
            overlay.fill_parent(
                frame.index,
                &self.path[..frame.path_length],
                &frame.data,
                &frame.stat,
            );
        }
    }
}

/// Delivers the tree under a chroot to a sink.
pub(crate) struct Delivery<'a> {
    chroot: &'a str,
    overlay: &'a Overlay,
    /// Paths created by the logs, by parent.
    created: BTreeMap<&'a str, Vec<&'a str>>,
    /// Path of a deleted znode whose descendants may come next in the snapshot.
    deleted: Option<String>,
    sink: &'a mut dyn ZnodeSink,
    /// Only the counts are set.
    delivered: CaptureSummary,
}

impl<'a> Delivery<'a> {
    pub(crate) fn new(chroot: &'a str, overlay: &'a Overlay, sink: &'a mut dyn ZnodeSink) -> Delivery<'a> {
        let mut created = BTreeMap::<&str, Vec<&str>>::new();
        for (path, touched) in overlay.iter() {
            if touched.snapshot_index.is_none() && touched.node.is_some() && !path.is_empty() {
                created.entry(parent_of(path)).or_default().push(path);
            }
        }
        Delivery {
            chroot,
            overlay,
            created,
            deleted: None,
            sink,
            delivered: CaptureSummary::default(),
        }
    }

    /// Delivers the tree of a server that has no snapshot yet.
    pub(crate) fn deliver_without_snapshot(mut self) -> Result<CaptureSummary, CaptureError> {
        self.deliver_touched("")?;
        self.finish()
    }

    /// Delivers the snapshot with the logged changes applied.
    pub(crate) fn deliver(
        mut self,
        path: &Path,
        children: &ChildCounts,
    ) -> Result<CaptureSummary, CaptureError> {
        let mut reader = SnapshotReader::open(path)?;
        let mut znode = StoredZnode::default();
        let mut index = 0;
        while reader.next_into(&mut znode)? {
            let Some(children) = children.get(index) else {
                return Err(reader.corrupt(reader.position(), "the snapshot changed while it was being read"));
            };
            index += 1;
            if self.is_below_deleted(&znode.path)? {
                continue;
            }
            if self.overlay.get(&znode.path).is_some() {
                self.deliver_touched(&znode.path)?;
            } else {
                self.send(&znode.path, &znode.data, znode.stat, children)?;
            }
        }
        self.finish()
    }

    /// Returns whether `path` is under a deleted znode. It can survive there only if the log has a gap.
    fn is_below_deleted(&mut self, path: &str) -> Result<bool, SinkError> {
        let Some(deleted) = &self.deleted else {
            return Ok(false);
        };
        let is_below = path
            .strip_prefix(deleted.as_str())
            .is_some_and(|rest| rest.starts_with('/'));
        if !is_below {
            self.deleted = None;
            return Ok(false);
        }
        if self
            .overlay
            .get(path)
            .is_none_or(|touched| touched.node.is_some())
        {
            self.report_orphan(path)?;
        }
        Ok(true)
    }

    /// Delivers the final state of a touched path and everything created under it.
    fn deliver_touched(&mut self, path: &str) -> Result<(), SinkError> {
        let overlay = self.overlay;
        let mut next = vec![path];
        while let Some(path) = next.pop() {
            let Some(touched) = overlay.get(path) else {
                continue;
            };
            let Some(Node { data, stat }) = &touched.node else {
                self.deleted = Some(path.to_owned());
                continue;
            };
            self.send(path, data, *stat, touched.children)?;
            next.extend(self.created.remove(path).unwrap_or_default().into_iter().rev());
        }
        Ok(())
    }

    fn send(&mut self, path: &str, data: &[u8], stat: Stat, children: i32) -> Result<(), SinkError> {
        let Some(path) = visible(self.chroot, path) else {
            return Ok(());
        };
        // The stored cversion counts creations only; the one that clients see also counts deletions.
        let cversion = stat.cversion.wrapping_mul(2).wrapping_sub(children);
        self.delivered.znodes += 1;
        self.delivered.data_bytes += data.len() as u64;
        let ephemeral_owner = if txn::is_session(stat.ephemeral_owner) {
            stat.ephemeral_owner
        } else {
            0
        };
        self.sink.znode(&Znode {
            path,
            data,
            stat: Stat {
                cversion,
                ephemeral_owner,
                ..stat
            },
        })
    }

    fn report_orphan(&mut self, path: &str) -> Result<(), SinkError> {
        let Some(path) = visible(self.chroot, path) else {
            return Ok(());
        };
        self.sink.unreadable(
            path,
            "its parent was deleted, so transactions are missing from the log",
        )
    }

    fn finish(mut self) -> Result<CaptureSummary, CaptureError> {
        for path in std::mem::take(&mut self.created).into_values().flatten() {
            self.report_orphan(path)?;
        }
        Ok(self.delivered)
    }
}

/// Returns `path` relative to the chroot, or `None` if it is outside it or under `/zookeeper`.
fn visible<'p>(chroot: &str, path: &'p str) -> Option<&'p str> {
    if chroot::strip("/zookeeper", path).is_some() {
        return None;
    }
    chroot::strip(chroot, path)
}
