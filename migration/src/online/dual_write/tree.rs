//! Writes that heed what is there: parents before children on the way in, children before parents on the way out.

use std::collections::BTreeSet;

use super::Planner;
use super::seen::above;
use crate::legacy::ResourceType;
use crate::znode::layout::TOP_LEVEL;
use crate::znode::{Operation, Unit};

impl Planner<'_> {
    /// Takes the parents for there that others must have made.
    pub(super) fn suppose_parents(&mut self) {
        TOP_LEVEL.iter().for_each(|path| self.suppose(path));
        self.suppose("/latest_producer_id_block");
        // Whoever writes the first ACL, or the first token, makes all that belongs to it.
        if !self.observed.acls.is_empty() {
            for resource_type in ResourceType::ALL.iter().map(|resource_type| resource_type.name()) {
                self.suppose(&format!("/kafka-acl/{resource_type}"));
                self.suppose(&format!("/kafka-acl-extended/prefixed/{resource_type}"));
            }
            self.suppose("/kafka-acl-changes");
            self.suppose("/kafka-acl-extended-changes");
        }
        if !self.observed.tokens.is_empty() {
            self.suppose("/delegation_token/tokens");
            self.suppose("/delegation_token/token_changes");
        }
    }

    /// Takes a znode for there, unless it was looked for in vain.
    pub(super) fn suppose(&mut self, path: &str) {
        if self.seen.get(path).is_none() {
            self.seen.there(path);
        }
    }

    /// What gives a znode this payload. `known`: the model tells that it is there.
    pub(super) fn write(&mut self, path: String, data: Vec<u8>, known: bool) -> Unit {
        if self.seen.get(&path).unwrap_or(known) {
            return vec![Operation::Set { path, data }];
        }
        let mut unit = self.make_above(&path);
        self.seen.there(&path);
        unit.push(Operation::Create { path, data });
        unit
    }

    /// What tells brokers of a change: it must not be lost, so it belongs into the unit that makes the change.
    pub(super) fn notify(&mut self, prefix: &str, data: Vec<u8>) -> Unit {
        if mutant!(TellsNobody) {
            return Unit::new();
        }
        let mut unit = self.make_above(prefix);
        let prefix = prefix.to_owned();
        unit.push(Operation::Notify { prefix, data });
        unit
    }

    /// What removes a znode and all below it. `known`: those of them that the model tells of.
    pub(super) fn remove(&mut self, path: &str, known: impl IntoIterator<Item = String>) -> Unit {
        let seen = self.seen.below(path).filter(|(_, there)| *there);
        let mut paths: BTreeSet<String> = seen.map(|(path, _)| path.to_owned()).chain(known).collect();
        if self.seen.get(path) == Some(true) {
            paths.insert(path.to_owned());
        }
        let between: Vec<String> = paths
            .iter()
            .flat_map(|below| above(below).filter(|above| above.len() >= path.len()))
            .map(str::to_owned)
            .collect();
        paths.extend(between);
        paths.retain(|path| self.seen.get(path) != Some(false));
        self.seen.missing(path);
        // A parent's path is the shorter one, and so comes before its children's.
        let children_first = paths.into_iter().rev();
        children_first.map(|path| Operation::Delete { path }).collect()
    }

    fn make_above(&mut self, path: &str) -> Unit {
        let missing = above(path).filter(|above| self.seen.get(above) != Some(true));
        let missing: Vec<String> = missing.map(str::to_owned).collect();
        missing.iter().for_each(|path| self.seen.there(path));
        missing.into_iter().map(create_empty).collect()
    }
}

/// What makes a znode of which it is known that its parent is missing, and no other above it.
pub(super) fn create_with_parent(path: String, data: Vec<u8>) -> Unit {
    let (parent, _) = path.rsplit_once('/').expect("paths begin with a slash");
    vec![create_empty(parent.to_owned()), Operation::Create { path, data }]
}

fn create_empty(path: String) -> Operation {
    let data = Vec::new();
    Operation::Create { path, data }
}
