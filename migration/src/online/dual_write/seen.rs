//! Tracks the existence of znodes that the legacy model does not represent.

use std::collections::{BTreeMap, BTreeSet};

use crate::legacy::configs;
use crate::znode::{ZkTransaction, ZnodeOp, descendant_range};

/// The znodes known to exist or to be missing, read back after ZooKeeper rejected a transaction. Initially
/// empty.
///
/// The model omits znodes without content: a client without quotas, a partition without a state, the ACL
/// parents before the first ACL. A plan assumes the more likely case. If that is wrong, ZooKeeper rejects the
/// whole transaction with NODEEXISTS, NONODE or NOTEMPTY. The writer then
///
/// 1. discards the rest of the plan,
/// 2. reads each znode in [`SeenZnodes::paths_to_check`], and everything under those that the transaction
///    deletes,
/// 3. plans again with the results in a new `SeenZnodes` and an updated model.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeenZnodes {
    /// Whether each path exists. A missing path has no existing descendants.
    paths: BTreeMap<String, bool>,
}

impl SeenZnodes {
    /// Returns true if the model omits this znode: a user, client or IP with empty configs.
    ///
    /// Recording these with [`SeenZnodes::mark_present`] while reading avoids a conflict when one is written
    /// again.
    pub fn is_omitted(path: &str, data: &[u8]) -> bool {
        let mut kinds = ["/config/users/", "/config/clients/", "/config/ips/"].iter();
        kinds.any(|kind| path.starts_with(kind)) && configs::is_empty(data)
    }

    /// Records that a znode exists.
    pub fn mark_present(&mut self, path: &str) {
        for ancestor in ancestors(path) {
            if self.paths.get(ancestor) == Some(&false) {
                self.paths.remove(ancestor);
            }
        }
        self.paths.insert(path.to_owned(), true);
    }

    /// Records that a znode and its descendants do not exist.
    pub fn mark_missing(&mut self, path: &str) {
        self.paths
            .extract_if(descendant_range(path), |_, _| true)
            .for_each(drop);
        self.paths.insert(path.to_owned(), false);
    }

    /// Updates the recorded paths after a successful write, and adds the znode if the model omits it.
    pub fn apply(&mut self, operation: &ZnodeOp) {
        let recorded = self.paths.get(operation.path()).copied();
        match operation {
            ZnodeOp::Create { path, data } | ZnodeOp::Set { path, data }
                if recorded == Some(false) || SeenZnodes::is_omitted(path, data) =>
            {
                self.mark_present(path);
            }
            ZnodeOp::Delete { path } if recorded == Some(true) => self.mark_missing(path),
            _ => {}
        }
    }

    /// Returns the paths to check after this transaction was rejected: its znodes and their ancestors.
    pub fn paths_to_check(txn: &ZkTransaction) -> BTreeSet<&str> {
        let named = txn.iter().flat_map(|operation| {
            let path = Some(operation.path()).filter(|_| !matches!(operation, ZnodeOp::Notify { .. }));
            ancestors(operation.path()).chain(path)
        });
        named.collect()
    }

    /// Returns whether a znode exists, or `None` if that is unknown.
    pub(super) fn get(&self, path: &str) -> Option<bool> {
        let exact = self.paths.get(path).copied();
        let from_ancestors = || {
            ancestors(path)
                .any(|ancestor| self.paths.get(ancestor) == Some(&false))
                .then_some(false)
        };
        let from_descendants = || self.descendants(path).any(|(_, exists)| exists).then_some(true);
        exact.or_else(from_ancestors).or_else(from_descendants)
    }

    /// Returns the recorded descendants of a znode, and whether each exists.
    pub(super) fn descendants(&self, path: &str) -> impl Iterator<Item = (&str, bool)> {
        let descendants = self.paths.range(descendant_range(path));
        descendants.map(|(path, exists)| (path.as_str(), *exists))
    }
}

/// Returns a znode's ancestors from the top down, excluding the root.
pub(super) fn ancestors(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('/').skip(1).map(|(at, _)| &path[..at])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn presence_implies_ancestors_and_absence_descendants() {
        let mut seen = SeenZnodes::default();
        assert_eq!(seen.get("/a/b"), None);
        seen.mark_present("/a/b/c");
        assert_eq!(seen.get("/a/b"), Some(true));
        assert_eq!(seen.get("/a/bc"), None);
        seen.mark_missing("/a/b");
        assert_eq!(seen.get("/a/b/c"), Some(false));
        assert_eq!(seen.get("/a"), None);
        seen.mark_present("/a/b/d");
        assert_eq!(seen.get("/a/b"), Some(true));
        assert_eq!(seen.get("/a/b/c"), None);
    }

    #[test]
    fn model_omits_entities_with_empty_configs() {
        let empty = br#"{"version":1,"config":{}}"#;
        assert!(SeenZnodes::is_omitted("/config/users/alice", empty));
        assert!(SeenZnodes::is_omitted("/config/users/alice/clients", b""));
        assert!(!SeenZnodes::is_omitted("/config/topics/orders", empty));
        let quota = br#"{"version":1,"config":{"producer_byte_rate":"1"}}"#;
        assert!(!SeenZnodes::is_omitted("/config/clients/app", quota));
    }

    #[test]
    fn writes_update_recorded_paths() {
        let mut seen = SeenZnodes::default();
        let path = || "/config/clients/app".to_owned();
        let data = Vec::new();
        seen.mark_missing(&path());
        seen.apply(&ZnodeOp::Create { path: path(), data });
        assert_eq!(seen.get(&path()), Some(true));
        seen.apply(&ZnodeOp::Delete { path: path() });
        assert_eq!(seen.get(&path()), Some(false));
    }

    #[test]
    fn paths_to_check_include_ancestors() {
        let txn = vec![
            ZnodeOp::Delete {
                path: "/brokers/topics/a".to_owned(),
            },
            ZnodeOp::Notify {
                prefix: "/config/changes/config_change_".to_owned(),
                data: Vec::new(),
            },
        ];
        let paths: Vec<&str> = SeenZnodes::paths_to_check(&txn).into_iter().collect();
        assert_eq!(
            paths,
            [
                "/brokers",
                "/brokers/topics",
                "/brokers/topics/a",
                "/config",
                "/config/changes"
            ]
        );
    }
}
