//! A ZooKeeper in memory: as much of its data tree as writes of metadata meet.
//!
//! Persistent znodes and atomic multis, versions, sequential names. No sessions, watches or access control. Filled by a capture,
//! it is a copy of the ensemble.
//!
//! Source: ZooKeeper Programmer's Guide.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Bound;

use crate::legacy::password_encoder::PasswordEncoder;
use crate::legacy::{Decoder, LegacyCluster};
use crate::zk::{self, Found, Why, Write};
use crate::znode::{Operation, SinkError, Stat, Znode, ZnodeSink, Zxid, is_path};

/// The data tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZooKeeper {
    /// By path; the root's is empty.
    znodes: BTreeMap<String, (Vec<u8>, Stat)>,
    last_zxid: Zxid,
    /// When the youngest znode was written that a capture has delivered: there is no clock.
    last_time: i64,
    /// Znodes that are there and could not be read, with the reason.
    unreadable: BTreeMap<String, String>,
}

/// Why a multi was refused as a whole, with the path that it failed at.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// NONODE: it is not there, or its parent is not.
    #[error("{0}: no node")]
    NoNode(String),
    /// NODEEXISTS
    #[error("{0}: node exists")]
    NodeExists(String),
    /// NOTEMPTY
    #[error("{0}: not empty")]
    NotEmpty(String),
    /// BADVERSION
    #[error("{0}: bad version")]
    BadVersion(String),
    /// BADARGUMENTS: ZooKeeper has no such paths.
    #[error("{0}: bad arguments")]
    BadArguments(String),
}

impl From<Refusal> for Why {
    fn from(refusal: Refusal) -> Why {
        match refusal {
            Refusal::NoNode(_) => Why::Found(Found::Nothing),
            Refusal::NodeExists(_) => Why::Found(Found::Znode),
            Refusal::NotEmpty(_) => Why::Found(Found::Children),
            Refusal::BadVersion(_) => Why::Found(Found::Version),
            Refusal::BadArguments(_) => Why::Refused(refusal.to_string()),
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

/// Takes in what a capture delivers.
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

    fn gone(&mut self, path: &str) -> Result<(), SinkError> {
        let below: Vec<String> = self.below(path).map(str::to_owned).collect();
        for path in below.iter().map(String::as_str).chain([path]) {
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
    /// Makes or replaces a znode, with all above it, whatever is there.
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

    /// Payload and versions of a znode.
    pub fn get(&self, path: &str) -> Option<(&[u8], &Stat)> {
        self.znodes.get(path).map(|(data, stat)| (&**data, stat))
    }

    /// Every znode but the root, by path.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &[u8])> {
        let znodes = self.znodes.iter().skip(1);
        znodes.map(|(path, (data, _))| (path.as_str(), &**data))
    }

    /// The znodes whose paths come behind this one, in the order of their names as a whole; the root's path is empty here.
    pub fn behind(&self, path: Option<&str>) -> impl Iterator<Item = (&str, &[u8], &Stat)> {
        let from = path.map_or(Bound::Unbounded, Bound::Excluded);
        let znodes = self.znodes.range::<str, _>((from, Bound::Unbounded));
        znodes.map(|(path, (data, stat))| (path.as_str(), &**data, stat))
    }

    /// Applies a request of a controller as a whole, or nothing of it.
    ///
    /// # Errors
    ///
    /// Which write did not succeed, and why.
    pub fn write(&mut self, writes: &[Write<'_>]) -> Result<(), zk::Refusal> {
        self.apply_all(writes).map_err(|(write, refusal)| zk::Refusal {
            write,
            why: refusal.into(),
        })
    }

    /// Applies all operations or none, if the znodes of the guard have these versions.
    ///
    /// # Errors
    ///
    /// [`Refusal`] of the first check or operation that fails; nothing has changed then.
    pub fn multi(&mut self, guard: &[(&'static str, i32)], operations: &[Operation]) -> Result<(), Refusal> {
        let guard = guard.iter().map(|(path, version)| Write::Check(path, *version));
        let planned = operations.iter().map(Cow::Borrowed).map(Write::Planned);
        let writes: Vec<Write<'_>> = guard.chain(planned).collect();
        self.apply_all(&writes).map_err(|(_, refusal)| refusal)
    }

    /// Says which write failed, if one did; nothing has changed then.
    fn apply_all(&mut self, writes: &[Write<'_>]) -> Result<(), (usize, Refusal)> {
        let zxid = Zxid(self.last_zxid.0 + 1);
        let mut before = Vec::new();
        for (at, write) in writes.iter().enumerate() {
            let written = match write {
                Write::Check(path, version) => self.check(path, *version),
                Write::Replace(path, version, data) => self.check(path, *version).and_then(|()| {
                    let (path, data) = ((*path).to_owned(), data.to_vec());
                    self.apply(&Operation::Set { path, data }, zxid, &mut before)
                }),
                Write::Planned(operation) => self.apply(operation, zxid, &mut before),
            };
            if let Err(refusal) = written {
                self.undo(before);
                return Err((at, refusal));
            }
        }
        self.last_zxid = zxid;
        Ok(())
    }

    /// What a capture of the tree tells.
    pub fn cluster(&self, password_encoder: Option<PasswordEncoder>) -> LegacyCluster {
        let mut decoder = Decoder::new().opening_passwords(password_encoder);
        self.deliver(&mut decoder).expect("a decoder takes anything");
        decoder.finish().0
    }

    /// Delivers every znode, parents first.
    ///
    /// # Errors
    ///
    /// Those of the sink.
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

    /// The paths of all znodes below one.
    fn below(&self, path: &str) -> impl Iterator<Item = &str> {
        let below = format!("{path}/");
        let from = self.znodes.range(below.clone()..).map(|(path, _)| path.as_str());
        from.take_while(move |path| path.starts_with(&below))
    }

    fn check(&self, path: &str, version: i32) -> Result<(), Refusal> {
        match self.get(path) {
            None => Err(Refusal::NoNode(path.to_owned())),
            // To ZooKeeper -1 is any version.
            Some((_, stat)) if stat.version != version && version != -1 => {
                Err(Refusal::BadVersion(path.to_owned()))
            }
            Some(_) => Ok(()),
        }
    }

    fn undo(&mut self, before: Before) {
        for (path, znode) in before.into_iter().rev() {
            match znode {
                Some(znode) => drop(self.znodes.insert(path, znode)),
                None => drop(self.znodes.remove(&path)),
            }
        }
    }

    fn apply(&mut self, operation: &Operation, zxid: Zxid, before: &mut Before) -> Result<(), Refusal> {
        let path = operation.path().to_owned();
        if !is_path(&path) {
            return Err(Refusal::BadArguments(path));
        }
        match operation {
            Operation::Create { data, .. } => self.create(path, data, zxid, before),
            Operation::Notify { data, .. } => {
                let (_, stat) = parent(&path)
                    .and_then(|parent| self.get(parent))
                    .ok_or_else(|| Refusal::NoNode(path.clone()))?;
                let number = stat.cversion;
                self.create(format!("{path}{number:010}"), data, zxid, before)
            }
            Operation::Set { data, .. } => {
                let change = |znode: &mut (Vec<u8>, Stat)| {
                    znode.0.clone_from(data);
                    znode.1.version += 1;
                    znode.1.mzxid = zxid;
                };
                self.change(&path, before, change)
            }
            Operation::Delete { .. } => self.delete(&path, zxid, before),
        }
    }

    fn create(&mut self, path: String, data: &[u8], zxid: Zxid, before: &mut Before) -> Result<(), Refusal> {
        if self.znodes.contains_key(&path) {
            return Err(Refusal::NodeExists(path));
        }
        self.change_children(&path, zxid, before)?;
        let stat = Stat {
            czxid: zxid,
            mzxid: zxid,
            pzxid: zxid,
            ctime: self.last_time,
            mtime: self.last_time,
            ..Stat::default()
        };
        before.push((path.clone(), None));
        self.znodes.insert(path, (data.to_vec(), stat));
        Ok(())
    }

    fn delete(&mut self, path: &str, zxid: Zxid, before: &mut Before) -> Result<(), Refusal> {
        if self.below(path).next().is_some() {
            return Err(Refusal::NotEmpty(path.to_owned()));
        }
        let znode = self
            .znodes
            .remove(path)
            .ok_or_else(|| Refusal::NoNode(path.to_owned()))?;
        before.push((path.to_owned(), Some(znode)));
        self.change_children(path, zxid, before)
    }

    fn change_children(&mut self, path: &str, zxid: Zxid, before: &mut Before) -> Result<(), Refusal> {
        let parent = parent(path).ok_or_else(|| Refusal::BadArguments(path.to_owned()))?;
        self.change(parent, before, |(_, stat)| {
            stat.cversion += 1;
            stat.pzxid = zxid;
        })
    }

    fn change(
        &mut self,
        path: &str,
        before: &mut Before,
        change: impl FnOnce(&mut (Vec<u8>, Stat)),
    ) -> Result<(), Refusal> {
        let znode = self
            .znodes
            .get_mut(path)
            .ok_or_else(|| Refusal::NoNode(path.to_owned()))?;
        before.push((path.to_owned(), Some(znode.clone())));
        change(znode);
        Ok(())
    }
}

/// What stood at each path that a multi has changed, in the order of its changes.
type Before = Vec<(String, Option<(Vec<u8>, Stat)>)>;

/// The path above, which is empty for the root's.
fn parent(path: &str) -> Option<&str> {
    path.rsplit_once('/').map(|(parent, _)| parent)
}
