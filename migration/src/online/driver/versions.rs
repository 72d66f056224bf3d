//! The versions of the znodes that tools write, so that the controller never overwrites a change that it has not read.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::znode::{SinkError, ZkTransaction, Znode, ZnodeOp, ZnodeSink};

/// The version that matches any other, for a znode that cannot be read.
const ANY: i32 = -1;

/// The data version of each znode with a topic's assignment, with configs or with ACLs. It omits those at version 0.
#[derive(Default)]
pub(super) struct Versions(BTreeMap<String, i32>);

impl Versions {
    /// Returns the transactions with a check before the first change of each such znode.
    pub(super) fn guard<'a>(&self, txns: &'a [ZkTransaction]) -> Cow<'a, [ZkTransaction]> {
        let (mut guarded, mut seen) = (Cow::Borrowed(txns), BTreeSet::new());
        for (index, txn) in txns.iter().enumerate() {
            let tracked = txn
                .iter()
                .filter(|operation| is_tracked(operation.path()) && self.get(operation.path()) != ANY);
            for operation in tracked {
                let path = operation.path();
                if seen.insert(path) && matches!(operation, ZnodeOp::Set { .. } | ZnodeOp::Delete { .. }) {
                    let (path, version) = (path.to_owned(), self.get(path));
                    guarded.to_mut()[index].insert(0, ZnodeOp::Check { path, version });
                }
            }
        }
        guarded
    }

    /// Applies a successful write.
    pub(super) fn apply(&mut self, operation: &ZnodeOp) {
        match operation {
            ZnodeOp::Set { path, .. } if self.get(path) == ANY => {}
            ZnodeOp::Set { path, .. } => self.set(path, self.get(path).wrapping_add(1)),
            ZnodeOp::Create { path, .. } | ZnodeOp::Delete { path } => self.set(path, 0),
            ZnodeOp::Check { .. } | ZnodeOp::Notify { .. } => {}
        }
    }

    /// Returns a sink that records the versions, and forwards the znodes to `sink`.
    pub(super) fn recording<'a>(&'a mut self, sink: &'a mut dyn ZnodeSink) -> impl ZnodeSink + 'a {
        Recording { versions: self, sink }
    }

    fn get(&self, path: &str) -> i32 {
        self.0.get(path).copied().unwrap_or_default()
    }

    fn set(&mut self, path: &str, version: i32) {
        if version == 0 {
            self.0.remove(path);
        } else if is_tracked(path) {
            self.0.insert(path.to_owned(), version);
        }
    }
}

fn is_tracked(path: &str) -> bool {
    match path.strip_prefix("/brokers/topics/") {
        Some(rest) => !rest.contains('/'),
        None => ["/config/", "/kafka-acl/", "/kafka-acl-extended/"]
            .iter()
            .any(|parent| path.starts_with(parent) && !path.starts_with("/config/changes/")),
    }
}

struct Recording<'a> {
    versions: &'a mut Versions,
    sink: &'a mut dyn ZnodeSink,
}

impl ZnodeSink for Recording<'_> {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.versions.set(znode.path, znode.stat.version);
        self.sink.znode(znode)
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.versions.set(path, 0);
        self.sink.deleted(path)
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.versions.set(path, ANY);
        self.sink.unreadable(path, reason)
    }
}
