//! Determines the children of a znode without listing them, where its stat allows that.
//!
//! A server spends about as long on listing children as on reading data, and nearly all znodes of a cluster
//! are leaves or partitions. A leaf's stat shows that it has no children. A partition normally has the single
//! child `state`, so that path is read right after the partition. It is the only child if the partition's
//! stat counts one child, and `state` was created no later than the last change of that list (`czxid` ≤
//! `pzxid`): it then already existed when the partition was read. In every other case, the children are
//! listed.

use super::{ReadResult, WalkStep};

/// The result of reading one path of a batch, with the znode's children.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) result: ReadResult,
    pub(crate) children: Children,
}

impl Entry {
    /// See [`WalkStep::is_stat_stale`].
    pub(super) fn is_stat_stale(&self) -> bool {
        matches!((&self.result, &self.children), (ReadResult::Read { children, .. }, Children::Names(names))
            if usize::try_from(*children) != Ok(names.len()))
    }
}

/// The children of a znode.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Children {
    /// The names, in any order. Empty if the znode is missing or unreadable.
    Names(Vec<String>),
    /// The only child, which has been read and has no children itself.
    Leaf(WalkStep),
}

impl Children {
    /// Returns the children of `parent`, or `None` if they must be listed. `expected` is the result for the
    /// [`expected_child`], which must have been read after the parent.
    pub(crate) fn infer(parent: &ReadResult, expected: Option<WalkStep>) -> Option<Children> {
        match parent {
            ReadResult::Read { children: 0, .. } | ReadResult::Missing | ReadResult::Unreadable(_) => {
                Some(Children::Names(Vec::new()))
            }
            ReadResult::Read {
                children: 1,
                stat: parent,
                ..
            } => expected
                .filter(|child| match child.result {
                    ReadResult::Read { children, stat, .. } => children == 0 && stat.czxid <= parent.pzxid,
                    ReadResult::Missing | ReadResult::Unreadable(_) => false,
                })
                .map(Children::Leaf),
            ReadResult::Read { .. } => None,
        }
    }
}

/// Returns the path of the `state` znode if `path` is a partition.
pub(crate) fn expected_child(path: &str) -> Option<String> {
    is_partition(path).then(|| [path, "/state"].concat())
}

/// Returns the number of znodes that are read for `path`, including its [`expected_child`].
pub(super) fn znodes_to_read(path: &str) -> usize {
    1 + usize::from(is_partition(path))
}

/// Returns true for `/brokers/topics/TOPIC/partitions/NAME`.
fn is_partition(path: &str) -> bool {
    path.strip_prefix("/brokers/topics/")
        .and_then(|rest| rest.split_once('/')?.1.strip_prefix("partitions/"))
        .is_some_and(|name| !name.contains('/'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::znode::{Stat, Zxid};

    /// Returns a znode that was created at `zxid`, and whose children last changed then.
    fn znode(children: i32, zxid: i64) -> ReadResult {
        let stat = Stat {
            czxid: Zxid(zxid),
            pzxid: Zxid(zxid),
            ..Stat::default()
        };
        let data = Vec::new();
        ReadResult::Read { data, stat, children }
    }

    fn state(result: ReadResult) -> Option<WalkStep> {
        let path = "/brokers/topics/a/partitions/0/state".to_owned();
        Some(WalkStep::new(path, result))
    }

    #[test]
    fn only_partitions_have_an_expected_child() {
        let child = expected_child("/brokers/topics/partitions/partitions/12");
        assert_eq!(child.unwrap(), "/brokers/topics/partitions/partitions/12/state");
        for path in [
            "/brokers/topics/a",
            "/brokers/topics/a/partitions",
            "/brokers/topics/a/partitions/0/state",
            "/brokers/topics/partitions/0",
            "/config/topics/a/partitions/0",
        ] {
            assert_eq!(expected_child(path), None, "{path}");
        }
    }

    #[test]
    fn leaves_and_ordinary_partitions_are_not_listed() {
        let none = Some(Children::Names(Vec::new()));
        assert_eq!(Children::infer(&znode(0, 5), None), none);
        // The state was created after the partition was read.
        assert_eq!(Children::infer(&znode(0, 5), state(znode(0, 6))), none);
        assert_eq!(Children::infer(&ReadResult::Missing, state(znode(0, 6))), none);
        assert_eq!(
            Children::infer(&znode(1, 5), state(znode(0, 5))),
            state(znode(0, 5)).map(Children::Leaf)
        );
    }

    #[test]
    fn children_are_listed_unless_state_is_provably_the_only_one() {
        for (case, children, expected) in [
            ("not a partition", 1, None),
            ("a sibling", 2, state(znode(0, 5))),
            ("another name", 1, state(ReadResult::Missing)),
            ("created beside the counted child", 1, state(znode(0, 6))),
            ("not a leaf", 1, state(znode(1, 5))),
            ("no stat", 1, state(ReadResult::Unreadable("denied".to_owned()))),
        ] {
            assert_eq!(Children::infer(&znode(children, 5), expected), None, "{case}");
        }
    }
}
