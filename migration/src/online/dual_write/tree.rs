//! Tree-aware writes: creates parents before children, and deletes children before parents.

use std::collections::BTreeSet;

use super::Planner;
use super::seen::ancestors;
use crate::legacy::ResourceType;
use crate::znode::layout::TOP_LEVEL;
use crate::znode::{ZkTransaction, ZnodeOp};

impl Planner<'_> {
    /// Assumes that the parent znodes that Kafka creates exist.
    pub(super) fn assume_parents(&mut self) {
        TOP_LEVEL.iter().for_each(|path| self.assume_present(path));
        self.assume_present("/latest_producer_id_block");
        // The parents of all ACLs, or of all tokens, are created with the first one.
        if !self.observed.acls.is_empty() {
            for resource_type in ResourceType::ALL.iter().map(|resource_type| resource_type.name()) {
                self.assume_present(&format!("/kafka-acl/{resource_type}"));
                self.assume_present(&format!("/kafka-acl-extended/prefixed/{resource_type}"));
            }
            self.assume_present("/kafka-acl-changes");
            self.assume_present("/kafka-acl-extended-changes");
        }
        if !self.observed.tokens.is_empty() {
            self.assume_present("/delegation_token/tokens");
            self.assume_present("/delegation_token/token_changes");
        }
    }

    /// Assumes that a znode exists, unless it is known to be missing.
    pub(super) fn assume_present(&mut self, path: &str) {
        if self.seen.get(path).is_none() {
            self.seen.mark_present(path);
        }
    }

    /// Returns the operations that set or create a znode. `known` is true if the model shows that it exists.
    pub(super) fn write(&mut self, path: String, data: Vec<u8>, known: bool) -> ZkTransaction {
        if self.seen.get(&path).unwrap_or(known) {
            return vec![ZnodeOp::Set { path, data }];
        }
        let mut txn = self.create_ancestors(&path);
        self.seen.mark_present(&path);
        txn.push(ZnodeOp::Create { path, data });
        txn
    }

    /// Returns a change notification. Put it in the transaction of the change, so that it cannot be lost.
    pub(super) fn notify(&mut self, prefix: &str, data: Vec<u8>) -> ZkTransaction {
        if mutant!(SkipsNotifications) {
            return ZkTransaction::new();
        }
        let mut txn = self.create_ancestors(prefix);
        let prefix = prefix.to_owned();
        txn.push(ZnodeOp::Notify { prefix, data });
        txn
    }

    /// Returns the operations that delete a subtree. `known` lists its znodes that the model shows.
    pub(super) fn remove(&mut self, path: &str, known: impl IntoIterator<Item = String>) -> ZkTransaction {
        let seen = self.seen.descendants(path).filter(|(_, exists)| *exists);
        let mut paths: BTreeSet<String> = seen.map(|(path, _)| path.to_owned()).chain(known).collect();
        if self.seen.get(path) == Some(true) {
            paths.insert(path.to_owned());
        }
        let between: Vec<String> = paths
            .iter()
            .flat_map(|descendant| ancestors(descendant).filter(|ancestor| ancestor.len() >= path.len()))
            .map(str::to_owned)
            .collect();
        paths.extend(between);
        paths.retain(|path| self.seen.get(path) != Some(false));
        self.seen.mark_missing(path);
        // A parent's path is a prefix of its children's, so it sorts first.
        paths.into_iter().rev().map(ZnodeOp::delete).collect()
    }

    fn create_ancestors(&mut self, path: &str) -> ZkTransaction {
        let missing = ancestors(path).filter(|ancestor| self.seen.get(ancestor) != Some(true));
        let missing: Vec<String> = missing.map(str::to_owned).collect();
        missing.iter().for_each(|path| self.seen.mark_present(path));
        missing
            .into_iter()
            .map(|path| ZnodeOp::create(path, Vec::new()))
            .collect()
    }
}

/// Returns the operations that create a znode and its parent, which must be the only missing ancestor.
pub(super) fn create_with_parent(path: String, data: Vec<u8>) -> ZkTransaction {
    let (parent, _) = path.rsplit_once('/').expect("paths begin with a slash");
    vec![ZnodeOp::create(parent, Vec::new()), ZnodeOp::create(path, data)]
}
