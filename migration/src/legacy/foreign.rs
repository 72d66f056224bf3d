//! Tracks non-Kafka znodes, from other programs that share the ensemble, and reports them by subtree.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::text::counted;

use crate::znode::descendant_range;

/// The set of known non-Kafka znodes.
#[derive(Debug, Default)]
pub(super) struct ForeignZnodes {
    paths: BTreeSet<String>,
}

impl ForeignZnodes {
    /// Adds a znode. Returns `false` if it was already present.
    pub(super) fn insert(&mut self, path: &str) -> bool {
        self.paths.insert(path.to_owned())
    }

    /// Returns whether the znode is in the set.
    pub(super) fn contains(&self, path: &str) -> bool {
        self.paths.contains(path)
    }

    /// Removes a znode and its descendants. Returns `false` if none of them was present.
    pub(super) fn remove(&mut self, path: &str) -> bool {
        let descendants = self.paths.extract_if(descendant_range(path), |_| true).count();
        self.paths.remove(path) || descendants > 0
    }

    /// Returns one finding per subtree.
    pub(super) fn findings(&self) -> impl Iterator<Item = Finding> {
        let mut counts: BTreeMap<String, u64> = BTreeMap::new();
        for path in &self.paths {
            *counts.entry(subtree(path)).or_default() += 1;
        }
        counts.into_iter().map(|(path, count)| {
            // Kafka and its distributions create empty parents for features that are not in use.
            let children = count - u64::from(self.paths.contains(&path));
            if children > 0 && is_vendor_subtree(&path) {
                return vendor_finding(path, children);
            }
            let znodes = counted(count, "non-Kafka znode", "non-Kafka znodes");
            Code::ForeignZnodes.at(path, format!("{znodes} in this subtree"))
        })
    }
}

/// Subtrees in which other distributions of Kafka store their features, by prefix.
const VENDOR_SUBTREES: [&str; 4] = ["/config/", "/cluster_link", "/cluster-link", "/confluent"];

fn is_vendor_subtree(subtree: &str) -> bool {
    VENDOR_SUBTREES.iter().any(|prefix| subtree.starts_with(prefix))
}

fn vendor_finding(path: String, children: u64) -> Finding {
    let effect = if path.contains("link") {
        "they may define cluster links, whose mirror topics would stop receiving records and become writable"
    } else {
        "they may configure a feature of another Kafka distribution"
    };
    Code::VendorZnodes.at(
        path,
        format!("Apache Kafka does not read the znodes under this path ({children}): {effect}"),
    )
}

/// Returns the subtree to report under: two segments if the first is Kafka's, otherwise one.
fn subtree(path: &str) -> String {
    let mut segments = path.split('/').filter(|segment| !segment.is_empty());
    let root = match (segments.next(), segments.next()) {
        (
            Some(
                first @ ("config" | "brokers" | "admin" | "kafka-acl-extended" | "delegation_token"
                | "cluster"),
            ),
            Some(second),
        ) => format!("{first}/{second}"),
        (first, _) => first.unwrap_or_default().to_owned(),
    };
    format!("/{root}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(foreign: &ForeignZnodes) -> Vec<String> {
        foreign
            .findings()
            .map(|finding| format!("{} {}", finding.path, finding.problem))
            .collect()
    }

    #[test]
    fn redelivered_znode_is_counted_once() {
        let mut foreign = ForeignZnodes::default();
        assert!(foreign.insert("/storm/a"));
        assert!(!foreign.insert("/storm/a"));
        assert_eq!(problems(&foreign), ["/storm 1 non-Kafka znode in this subtree"]);
    }

    #[test]
    fn remove_deletes_descendants_but_not_siblings() {
        let mut foreign = ForeignZnodes::default();
        for path in ["/storm", "/storm/a", "/storm/a/b", "/storm-2", "/admin/mine/x"] {
            foreign.insert(path);
        }
        assert!(foreign.remove("/storm"));
        assert!(!foreign.remove("/storm"));
        assert_eq!(
            problems(&foreign),
            [
                "/admin/mine 1 non-Kafka znode in this subtree",
                "/storm-2 1 non-Kafka znode in this subtree"
            ]
        );
    }
}
