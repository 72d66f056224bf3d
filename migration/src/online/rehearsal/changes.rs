//! What is another than before in a ZooKeeper.

use serde::Serialize;

use super::ZooKeeper;

/// Znodes, by path, that differ between two moments.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Changes {
    /// Those that were not there.
    pub made: Vec<String>,
    /// Those that hold something else.
    pub changed: Vec<String>,
    /// Those that are not there any more.
    pub deleted: Vec<String>,
    /// Those that hold the same, at another version: a ZooKeeper-mode controller takes the version of a partition's state
    /// for the partition's epoch, and brokers believe none that is lower than what they know.
    pub renewed: Vec<String>,
}

impl Changes {
    /// From one state of a tree to a later one.
    pub fn between(before: &ZooKeeper, after: &ZooKeeper) -> Changes {
        let mut changes = Changes::default();
        for (path, data, stat) in after.behind(Some("")) {
            let list = match before.get(path) {
                None => &mut changes.made,
                Some((earlier, _)) if earlier != data => &mut changes.changed,
                Some((_, earlier)) if earlier.version != stat.version => &mut changes.renewed,
                Some(_) => continue,
            };
            list.push(path.to_owned());
        }
        let gone = before
            .behind(Some(""))
            .filter(|(path, ..)| after.get(path).is_none());
        changes.deleted = gone.map(|(path, ..)| path.to_owned()).collect();
        changes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::znode::ZnodeSink;

    #[test]
    fn each_znode_that_differs_is_in_one_list() {
        let mut before = ZooKeeper::default();
        for path in ["/same", "/changed", "/deleted", "/renewed"] {
            before.put(path, b"1", 1);
        }
        let mut after = before.clone();
        after.gone("/deleted").unwrap();
        after.put("/made", b"", 0);
        after.put("/changed", b"2", 2);
        after.put("/renewed", b"1", 2);
        let one = |path: &str| vec![path.to_owned()];
        let expected = Changes {
            made: one("/made"),
            changed: one("/changed"),
            deleted: one("/deleted"),
            renewed: one("/renewed"),
        };
        assert_eq!(Changes::between(&before, &after), expected);
        assert_eq!(Changes::between(&after, &after), Changes::default());
    }
}
