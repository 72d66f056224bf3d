//! The differences between two states of an in-memory ZooKeeper.

use serde::Serialize;

use super::ZooKeeper;

/// The paths of the znodes that differ between two states.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ZnodeChanges {
    /// Created znodes.
    pub created: Vec<String>,
    /// Znodes with different data.
    pub changed: Vec<String>,
    /// Deleted znodes.
    pub deleted: Vec<String>,
    /// Znodes with the same data and a new version. A ZooKeeper-mode controller uses a state znode's version
    /// as the partition epoch, and brokers ignore an epoch lower than the one they know.
    pub rewritten: Vec<String>,
}

impl ZnodeChanges {
    /// Compares an earlier and a later state of a tree.
    pub fn between(before: &ZooKeeper, after: &ZooKeeper) -> ZnodeChanges {
        let mut changes = ZnodeChanges::default();
        for (path, data, stat) in after.iter_after(Some("")) {
            let list = match before.get(path) {
                None => &mut changes.created,
                Some((earlier, _)) if earlier != data => &mut changes.changed,
                Some((_, earlier)) if earlier.version != stat.version => &mut changes.rewritten,
                Some(_) => continue,
            };
            list.push(path.to_owned());
        }
        let deleted = before
            .iter_after(Some(""))
            .filter(|(path, ..)| after.get(path).is_none());
        changes.deleted = deleted.map(|(path, ..)| path.to_owned()).collect();
        changes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::znode::ZnodeSink;

    #[test]
    fn each_changed_znode_is_in_one_list() {
        let mut before = ZooKeeper::default();
        for path in ["/same", "/changed", "/deleted", "/renewed"] {
            before.put(path, b"1", 1);
        }
        let mut after = before.clone();
        after.deleted("/deleted").unwrap();
        after.put("/made", b"", 0);
        after.put("/changed", b"2", 2);
        after.put("/renewed", b"1", 2);
        let one = |path: &str| vec![path.to_owned()];
        let expected = ZnodeChanges {
            created: one("/made"),
            changed: one("/changed"),
            deleted: one("/deleted"),
            rewritten: one("/renewed"),
        };
        assert_eq!(ZnodeChanges::between(&before, &after), expected);
        assert_eq!(ZnodeChanges::between(&after, &after), ZnodeChanges::default());
    }
}
