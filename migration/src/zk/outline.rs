//! A compact summary of one pass, kept for comparison with the next: about 15 bytes per znode.
//!
//! Names, depths and fingerprints are stored in subtree order, which determines the paths. Two passes are
//! compared like two sorted lists, while the second is running. The first is freed as the second grows, so
//! the memory of one outline is enough.

use std::cmp::Ordering;
use std::collections::{BTreeSet, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};

use itertools::Itertools;

use crate::znode::Stat;

/// Number of znodes per [`Chunk`]. Small in tests, so that their trees span several chunks.
const CHUNK_ZNODES: usize = if cfg!(test) { 4 } else { 4096 };

/// A hash of a znode's version. Different versions almost certainly have different fingerprints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fingerprint(u64);

impl Fingerprint {
    /// The fingerprint of an unreadable znode.
    pub(crate) const UNREADABLE: Fingerprint = Fingerprint(0);

    /// Hashes every stat field that changes with the znode's data, children or ACL.
    pub(crate) fn from_stat(stat: &Stat) -> Fingerprint {
        let mut hasher = DefaultHasher::new();
        (stat.czxid, stat.mzxid, stat.pzxid).hash(&mut hasher);
        (stat.version, stat.cversion, stat.aversion).hash(&mut hasher);
        Fingerprint(hasher.finish())
    }
}

/// The paths of one pass, in subtree order, each with its fingerprint.
#[derive(Debug, Default)]
pub(crate) struct Outline {
    /// No chunk is empty.
    chunks: VecDeque<Chunk>,
    unreadable: BTreeSet<String>,
}

/// Consecutive znodes of an outline.
#[derive(Debug, Default)]
struct Chunk {
    /// The names, each followed by a slash, which no name contains.
    names: String,
    depths: Vec<u16>,
    fingerprints: Vec<Fingerprint>,
}

impl Chunk {
    fn push(&mut self, path: &str, fingerprint: Fingerprint) {
        let depth = match path {
            "/" => 0,
            _ => path.bytes().filter(|&byte| byte == b'/').count(),
        };
        self.names.push_str(path.rsplit('/').next().unwrap_or_default());
        self.names.push('/');
        self.depths.push(u16::try_from(depth).unwrap_or(u16::MAX));
        self.fingerprints.push(fingerprint);
        if self.is_full() {
            self.names.shrink_to_fit();
        }
    }

    fn is_full(&self) -> bool {
        self.depths.len() == CHUNK_ZNODES
    }
}

impl Outline {
    /// Returns true if the znode was unreadable. A replacement looks the same unless it is readable.
    pub(crate) fn is_unreadable(&self, path: &str) -> bool {
        self.unreadable.contains(path)
    }

    fn push(&mut self, path: &str, fingerprint: Fingerprint) {
        match self.chunks.back_mut() {
            Some(chunk) if !chunk.is_full() => chunk.push(path, fingerprint),
            _ => {
                let mut chunk = Chunk::default();
                chunk.push(path, fingerprint);
                self.chunks.push_back(chunk);
            }
        }
        if fingerprint == Fingerprint::UNREADABLE {
            self.unreadable.insert(path.to_owned());
        }
    }
}

/// The comparison of the current pass with the previous one.
#[derive(Debug, Default)]
pub(crate) struct PassComparison {
    before: Cursor,
    current: Outline,
}

impl PassComparison {
    /// Starts a comparison with an earlier pass.
    pub(crate) fn new(before: Outline) -> PassComparison {
        PassComparison {
            before: Cursor::new(before),
            ..PassComparison::default()
        }
    }

    /// Compares the next znode of this pass. Calls `on_deleted` for each deleted znode that sorts before it.
    /// Returns true if the znode is new or has changed.
    ///
    /// # Errors
    ///
    /// Returns the error of `on_deleted`.
    pub(crate) fn advance<E>(
        &mut self,
        path: &str,
        fingerprint: Fingerprint,
        on_deleted: impl FnMut(&str) -> Result<(), E>,
    ) -> Result<bool, E> {
        self.report_deleted(Some(path), on_deleted)?;
        self.current.push(path, fingerprint);
        match self.before.current {
            Some(before) if self.before.path == path => {
                self.before.advance();
                Ok(before != fingerprint)
            }
            _ => Ok(true),
        }
    }

    /// Ends the pass: calls `on_deleted` for the remaining deleted znodes, and returns this pass's outline.
    ///
    /// # Errors
    ///
    /// Returns the error of `on_deleted`.
    pub(crate) fn finish<E>(mut self, on_deleted: impl FnMut(&str) -> Result<(), E>) -> Result<Outline, E> {
        self.report_deleted(None, on_deleted)?;
        Ok(self.current)
    }

    fn report_deleted<E>(
        &mut self,
        until: Option<&str>,
        mut on_deleted: impl FnMut(&str) -> Result<(), E>,
    ) -> Result<(), E> {
        while self.before.current.is_some() {
            let path = self.before.path.as_str();
            if until.is_some_and(|until| compare(path, until) != Ordering::Less) {
                break;
            }
            on_deleted(path)?;
            self.before.advance();
        }
        Ok(())
    }
}

/// A cursor that consumes an outline.
#[derive(Debug, Default)]
struct Cursor {
    /// The chunks after `chunk`.
    later: VecDeque<Chunk>,
    chunk: Chunk,
    next: usize,
    next_name: usize,
    path: String,
    /// Fingerprint of `path`; `None` at the end.
    current: Option<Fingerprint>,
}

impl Cursor {
    fn new(outline: Outline) -> Cursor {
        let mut reader = Cursor {
            later: outline.chunks,
            ..Cursor::default()
        };
        reader.advance();
        reader
    }

    fn advance(&mut self) {
        if self.next == self.chunk.depths.len() {
            self.chunk = self.later.pop_front().unwrap_or_default();
            (self.next, self.next_name) = (0, 0);
        }
        self.current = self.chunk.fingerprints.get(self.next).copied();
        let Some(depth) = self.chunk.depths.get(self.next) else {
            return;
        };
        let rest = &self.chunk.names[self.next_name..];
        let name = rest.split('/').next().unwrap_or_default();
        let levels_kept = usize::from(*depth).saturating_sub(1);
        let mut slashes = self.path.bytes().positions(|byte| byte == b'/');
        let parent_length = slashes.nth(levels_kept).unwrap_or(self.path.len());
        self.path.truncate(parent_length);
        self.path.push('/');
        self.path.push_str(name);
        self.next_name += name.len() + 1;
        self.next += 1;
    }
}

/// Compares paths in subtree order.
fn compare(a: &str, b: &str) -> Ordering {
    match (a, b) {
        _ if a == b => Ordering::Equal,
        ("/", _) => Ordering::Less,
        (_, "/") => Ordering::Greater,
        _ => a.split('/').cmp(b.split('/')),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::convert::Infallible;

    use proptest::prelude::*;

    use super::*;
    use crate::diff::{Kind, Scope, ScopeTracker};
    use crate::legacy::{Decoder, LegacyCluster};
    use crate::znode::{Znode, ZnodeSink};

    type Tree = BTreeMap<String, u64>;

    /// Returns the changes and deletions that a pass over `now` reports after one over `before`.
    fn passes(before: &Tree, now: &Tree) -> (Vec<(String, bool)>, Vec<String>) {
        let first = pass(PassComparison::default(), before).2;
        let (changes, deleted, _) = pass(PassComparison::new(first), now);
        (changes, deleted)
    }

    fn pass(mut comparison: PassComparison, tree: &Tree) -> (Vec<(String, bool)>, Vec<String>, Outline) {
        let (mut changes, mut deleted) = (Vec::new(), Vec::new());
        let mut on_deleted = |path: &str| -> Result<(), Infallible> {
            deleted.push(path.to_owned());
            Ok(())
        };
        let mut paths: Vec<_> = tree.iter().collect();
        paths.sort_by(|(a, _), (b, _)| compare(a, b));
        for (path, version) in paths {
            let Ok(change) = comparison.advance(path, Fingerprint(*version), &mut on_deleted);
            changes.push((path.clone(), change));
        }
        let Ok(outline) = comparison.finish(&mut on_deleted);
        (changes, deleted, outline)
    }

    fn tree(paths: &[(&str, u64)]) -> Tree {
        paths
            .iter()
            .map(|(path, version)| ((*path).to_owned(), *version))
            .collect()
    }

    #[test]
    fn changed_new_and_deleted_znodes_are_reported() {
        let before = tree(&[
            ("/", 1),
            ("/a", 2),
            ("/a/b", 3),
            ("/a-", 4),
            ("/c", 5),
            ("/c/d", 6),
            ("/z", 7),
        ]);
        let now = tree(&[("/", 1), ("/a", 2), ("/a/b", 8), ("/a/n", 9), ("/a-", 4)]);
        let (changes, deleted) = passes(&before, &now);
        let expected = [
            ("/", false),
            ("/a", false),
            ("/a/b", true),
            ("/a/n", true),
            ("/a-", false),
        ];
        assert_eq!(changes, expected.map(|(path, change)| (path.to_owned(), change)));
        assert_eq!(deleted, ["/c", "/c/d", "/z"]);
    }

    #[test]
    fn deleted_subtree_is_removed_from_model_and_touched() {
        let acl = r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"}]}"#;
        let znodes = [
            ("/brokers/topics/orders", r#"{"partitions":{"0":[1]}}"#),
            ("/kafka-acl/Topic/orders", acl),
        ];
        let parents = ["/brokers", "/brokers/topics", "/kafka-acl", "/kafka-acl/Topic"];
        let paths = parents.into_iter().chain(znodes.map(|(path, _)| path));
        let before = paths.map(|path| (path.to_owned(), 1)).collect();
        let mut decoder = Decoder::new();
        for (path, data) in znodes {
            let (data, stat) = (data.as_bytes(), Stat::default());
            decoder.znode(&Znode { path, data, stat }).unwrap();
        }

        let mut scopes = BTreeSet::new();
        let mut touched = ScopeTracker::new(&mut decoder, &mut scopes);
        let (_, deleted) = passes(&before, &Tree::new());
        deleted.iter().for_each(|path| touched.deleted(path).unwrap());

        assert_eq!(*decoder.cluster(), LegacyCluster::default());
        let expected = [
            Scope::Kind(Kind::Acls),
            Scope::Kind(Kind::AclDecisions),
            Scope::Topic("orders".to_owned()),
        ];
        assert!(scopes.iter().eq(&expected), "{scopes:?}");
    }

    #[test]
    fn unreadable_znodes_are_known_by_path() {
        let Fingerprint(unreadable) = Fingerprint::UNREADABLE;
        let (.., outline) = pass(PassComparison::default(), &tree(&[("/a", unreadable), ("/b", 7)]));
        assert!(outline.is_unreadable("/a") && !outline.is_unreadable("/b") && !outline.is_unreadable("/c"));
    }

    #[test]
    fn fingerprint_covers_every_version_field() {
        let stat = Stat::default();
        let mut changed = [stat; 6];
        changed[0].czxid.0 += 1;
        changed[1].mzxid.0 += 1;
        changed[2].pzxid.0 += 1;
        changed[3].version += 1;
        changed[4].cversion += 1;
        changed[5].aversion += 1;
        for changed in changed {
            assert_ne!(
                Fingerprint::from_stat(&changed),
                Fingerprint::from_stat(&stat),
                "{changed:?}"
            );
        }
    }

    fn any_tree() -> impl Strategy<Value = Tree> {
        let name = prop::sample::select(vec!["a", "a-", "a.b", "b", "0"]);
        let path = prop::collection::vec(name, 1..5);
        prop::collection::vec((path, 0_u64..3), 0..30).prop_map(|paths| {
            let mut tree = tree(&[("/", 0)]);
            for (names, version) in paths {
                for depth in 1..=names.len() {
                    tree.insert(format!("/{}", names[..depth].join("/")), version);
                }
            }
            tree
        })
    }

    proptest! {
        #[test]
        fn reported_changes_turn_earlier_tree_into_later(before in any_tree(), now in any_tree()) {
            let (changes, deleted) = passes(&before, &now);
            let mut patched = before.clone();
            for path in &deleted {
                prop_assert!(patched.remove(path).is_some(), "{} was reported twice or never existed", path);
            }
            for (path, change) in changes {
                prop_assert_eq!(change, before.get(&path) != now.get(&path));
                patched.insert(path.clone(), now[&path]);
            }
            prop_assert_eq!(patched, now);
        }
    }
}
