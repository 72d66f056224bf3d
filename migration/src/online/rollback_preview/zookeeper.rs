//! An in-memory ZooKeeper with the features that metadata writes need.
//!
//! It has persistent znodes, atomic multis, versions and sequential names, but no sessions, watches or ACLs.
//! Filled from a capture, it is a copy of the ensemble.
//!
//! Source: ZooKeeper Programmer's Guide.

use std::collections::BTreeMap;
use std::ops::Bound;

use crate::legacy::password_encoder::PasswordEncoder;
use crate::legacy::{Decoder, LegacyCluster, put};
use crate::zk::{self, FailureCause, MultiOp, ZnodeConflict};
use crate::znode::{SinkError, Stat, Znode, ZnodeOp, ZnodeSink, Zxid, descendant_range, is_valid_path};

/// An in-memory data tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZooKeeper {
    /// Znodes by path. The root's path is empty.
    znodes: BTreeMap<String, (Vec<u8>, Stat)>,
    last_zxid: Zxid,
    /// The latest mtime in the capture, used in place of a clock.
    last_time: i64,
    /// Znodes that exist but could not be read, with the reason.
    unreadable: BTreeMap<String, String>,
}

/// The error that aborted a multi, with the path of the failed operation.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MultiError {
    /// The tree is not as the operation assumes.
    #[error("{0} {1}")]
    Conflict(String, ZnodeConflict),
    /// BADARGUMENTS: the path is invalid.
    #[error("{0}: bad arguments")]
    BadArguments(String),
}

impl From<MultiError> for FailureCause {
    fn from(error: MultiError) -> FailureCause {
        match error {
            MultiError::Conflict(_, conflict) => FailureCause::Conflict(conflict),
            MultiError::BadArguments(_) => FailureCause::Rejected(error.to_string()),
        }
    }
}

impl Default for ZooKeeper {
    fn default() -> ZooKeeper {
        ZooKeeper {
            znodes: BTreeMap::from([(String::new(), (Vec::new(), Stat::default()))]),
            last_zxid: Zxid(0),
            last_time: 0,
            unreadable: BTreeMap::new(),
        }
    }
}

/// Fills the tree from a capture.
impl ZnodeSink for ZooKeeper {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        let Znode { path, data, stat } = *znode;
        let path = if path == "/" { "" } else { path };
        self.last_zxid = self.last_zxid.max(stat.mzxid).max(stat.pzxid);
        self.last_time = self.last_time.max(stat.mtime);
        self.unreadable.remove(path);
        self.znodes.insert(path.to_owned(), (data.to_vec(), stat));
        Ok(())
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        let descendants: Vec<String> = self.descendants(path).map(str::to_owned).collect();
        for path in descendants.iter().map(String::as_str).chain([path]) {
            self.znodes.remove(path);
            self.unreadable.remove(path);
        }
        Ok(())
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.unreadable.insert(path.to_owned(), reason.to_owned());
        Ok(())
    }
}

impl ZooKeeper {
    /// Creates or replaces a znode unconditionally, creating missing ancestors.
    #[cfg(any(test, feature = "testing"))]
    pub fn put(&mut self, path: &str, data: &[u8], version: i32) {
        if let Some(parent) = parent(path)
            && !self.znodes.contains_key(parent)
        {
            self.put(parent, b"", 0);
        }
        self.last_zxid.0 += 1;
        let created = Stat {
            czxid: self.last_zxid,
            ..Stat::default()
        };
        let before = self.znodes.get(path).map_or(created, |(_, stat)| *stat);
        let stat = Stat {
            mzxid: self.last_zxid,
            version,
            ..before
        };
        self.znodes.insert(path.to_owned(), (data.to_vec(), stat));
    }

    /// Returns a znode's data and stat.
    pub fn get(&self, path: &str) -> Option<(&[u8], &Stat)> {
        self.znodes.get(path).map(|(data, stat)| (&**data, stat))
    }

    /// Returns all znodes except the root, ordered by path.
    #[cfg(any(test, feature = "testing"))]
    pub fn iter(&self) -> impl Iterator<Item = (&str, &[u8])> {
        let znodes = self.znodes.iter().skip(1);
        znodes.map(|(path, (data, _))| (path.as_str(), &**data))
    }

    /// Returns the znodes whose paths sort after `path` as plain strings. The root's path is empty.
    pub fn iter_after(&self, path: Option<&str>) -> impl Iterator<Item = (&str, &[u8], &Stat)> {
        let from = path.map_or(Bound::Unbounded, Bound::Excluded);
        let znodes = self.znodes.range::<str, _>((from, Bound::Unbounded));
        znodes.map(|(path, (data, stat))| (path.as_str(), &**data, stat))
    }

    /// Applies a controller's request atomically.
    ///
    /// # Errors
    ///
    /// Returns the index of the failed write and the cause.
    pub fn write(&mut self, writes: &[MultiOp<'_>]) -> Result<(), zk::WriteFailure> {
        self.apply_all(writes).map_err(|(write, error)| zk::WriteFailure {
            index: write,
            cause: error.into(),
        })
    }

    /// Applies the operations atomically if the znodes in `guard` have the given versions.
    ///
    /// # Errors
    ///
    /// [`MultiError`] for the first check or operation that fails. The tree is then unchanged.
    #[cfg(any(test, feature = "testing"))]
    pub fn multi(&mut self, guard: &[(&'static str, i32)], operations: &[ZnodeOp]) -> Result<(), MultiError> {
        use std::borrow::Cow;

        let guard = guard.iter().map(|(path, version)| MultiOp::Check(path, *version));
        let planned = operations.iter().map(Cow::Borrowed).map(MultiOp::Planned);
        let writes: Vec<MultiOp<'_>> = guard.chain(planned).collect();
        self.apply_all(&writes).map_err(|(_, error)| error)
    }

    /// Applies the writes atomically. On failure, returns the index of the failed write.
    fn apply_all(&mut self, writes: &[MultiOp<'_>]) -> Result<(), (usize, MultiError)> {
        let zxid = Zxid(self.last_zxid.0 + 1);
        let mut undo_log = Vec::new();
        for (index, write) in writes.iter().enumerate() {
            let result = match write {
                MultiOp::Check(path, version) => self.check(path, *version),
                MultiOp::Replace(path, version, data) => self.check(path, *version).and_then(|()| {
                    let (path, data) = ((*path).to_owned(), data.to_vec());
                    self.apply(&ZnodeOp::Set { path, data }, zxid, &mut undo_log)
                }),
                MultiOp::Planned(operation) => self.apply(operation, zxid, &mut undo_log),
            };
            if let Err(error) = result {
                for (path, znode) in undo_log.into_iter().rev() {
                    put(&mut self.znodes, path, znode);
                }
                return Err((index, error));
            }
        }
        self.last_zxid = zxid;
        Ok(())
    }

    /// Decodes the tree into the legacy model.
    pub fn cluster(&self, password_encoder: Option<PasswordEncoder>) -> LegacyCluster {
        let mut decoder = Decoder::new().with_password_encoder(password_encoder);
        self.deliver(&mut decoder).expect("the decoder never fails");
        decoder.finish().0
    }

    /// Delivers every znode to `sink`, parents first.
    ///
    /// # Errors
    ///
    /// Returns the sink's error.
    pub fn deliver(&self, sink: &mut dyn ZnodeSink) -> Result<(), SinkError> {
        let mut znodes: Vec<_> = self.znodes.iter().collect();
        znodes.sort_by(|(a, _), (b, _)| a.split('/').cmp(b.split('/')));
        for (path, (data, stat)) in znodes {
            let path = if path.is_empty() { "/" } else { path };
            sink.znode(&Znode {
                path,
                data,
                stat: *stat,
            })?;
        }
        let mut unreadable = self.unreadable.iter();
        unreadable.try_for_each(|(path, reason)| sink.unreadable(path, reason))
    }

    /// Returns the paths of a znode's descendants.
    fn descendants(&self, path: &str) -> impl Iterator<Item = &str> {
        let descendants = self.znodes.range(descendant_range(path));
        descendants.map(|(path, _)| path.as_str())
    }

    fn check(&self, path: &str, version: i32) -> Result<(), MultiError> {
        match self.get(path) {
            None => Err(MultiError::Conflict(path.to_owned(), ZnodeConflict::NoNode)),
            // Version -1 matches any version.
            Some((_, stat)) if stat.version != version && version != -1 => {
                Err(MultiError::Conflict(path.to_owned(), ZnodeConflict::BadVersion))
            }
            Some(_) => Ok(()),
        }
    }

    fn apply(&mut self, operation: &ZnodeOp, zxid: Zxid, undo_log: &mut UndoLog) -> Result<(), MultiError> {
        let path = operation.path().to_owned();
        if !is_valid_path(&path) {
            return Err(MultiError::BadArguments(path));
        }
        match operation {
            ZnodeOp::Create { data, .. } => self.create(path, data, zxid, undo_log),
            ZnodeOp::Notify { data, .. } => {
                let (_, stat) = parent(&path)
                    .and_then(|parent| self.get(parent))
                    .ok_or_else(|| MultiError::Conflict(path.clone(), ZnodeConflict::NoNode))?;
                let number = stat.cversion;
                self.create(format!("{path}{number:010}"), data, zxid, undo_log)
            }
            ZnodeOp::Set { data, .. } => {
                let change = |znode: &mut (Vec<u8>, Stat)| {
                    znode.0.clone_from(data);
                    znode.1.version += 1;
                    znode.1.mzxid = zxid;
                };
                self.change(&path, undo_log, change)
            }
            ZnodeOp::Delete { .. } => self.delete(&path, zxid, undo_log),
            ZnodeOp::Check { version, .. } => self.check(&path, *version),
        }
    }

    fn create(
        &mut self,
        path: String,
        data: &[u8],
        zxid: Zxid,
        undo_log: &mut UndoLog,
    ) -> Result<(), MultiError> {
        if self.znodes.contains_key(&path) {
            return Err(MultiError::Conflict(path, ZnodeConflict::NodeExists));
        }
        self.change_children(&path, zxid, undo_log)?;
        let stat = Stat {
            czxid: zxid,
            mzxid: zxid,
            pzxid: zxid,
            ctime: self.last_time,
            mtime: self.last_time,
            ..Stat::default()
        };
        undo_log.push((path.clone(), None));
        self.znodes.insert(path, (data.to_vec(), stat));
        Ok(())
    }

    fn delete(&mut self, path: &str, zxid: Zxid, undo_log: &mut UndoLog) -> Result<(), MultiError> {
        if self.descendants(path).next().is_some() {
            return Err(MultiError::Conflict(path.to_owned(), ZnodeConflict::NotEmpty));
        }
        let znode = self
            .znodes
            .remove(path)
            .ok_or_else(|| MultiError::Conflict(path.to_owned(), ZnodeConflict::NoNode))?;
        undo_log.push((path.to_owned(), Some(znode)));
        self.change_children(path, zxid, undo_log)
    }

    fn change_children(&mut self, path: &str, zxid: Zxid, undo_log: &mut UndoLog) -> Result<(), MultiError> {
        let parent = parent(path).ok_or_else(|| MultiError::BadArguments(path.to_owned()))?;
        self.change(parent, undo_log, |(_, stat)| {
            stat.cversion += 1;
            stat.pzxid = zxid;
        })
    }

    fn change(
        &mut self,
        path: &str,
        undo_log: &mut UndoLog,
        change: impl FnOnce(&mut (Vec<u8>, Stat)),
    ) -> Result<(), MultiError> {
        let znode = self
            .znodes
            .get_mut(path)
            .ok_or_else(|| MultiError::Conflict(path.to_owned(), ZnodeConflict::NoNode))?;
        undo_log.push((path.to_owned(), Some(znode.clone())));
        change(znode);
        Ok(())
    }
}

/// The previous contents of each path that a multi changed, in order.
type UndoLog = Vec<(String, Option<(Vec<u8>, Stat)>)>;

/// Returns the parent's path; the root's path is empty.
fn parent(path: &str) -> Option<&str> {
    path.rsplit_once('/').map(|(parent, _)| parent)
}
