//! Which znodes are there, as far as the legacy model does not tell.

use std::collections::{BTreeMap, BTreeSet};

use crate::legacy::configs;
use crate::znode::{Operation, Unit};

/// What was read of the tree itself after ZooKeeper had refused a unit. Empty until then.
///
/// The model knows nothing of znodes that say nothing: that of a client without quotas, of a partition without a
/// state, the parents of ACLs before there was one. A plan takes what is likelier for true. Where it was wrong,
/// ZooKeeper refuses the whole unit: NODEEXISTS, NONODE or NOTEMPTY. Whoever writes then
///
/// 1. leaves the rest of the plan,
/// 2. looks for each znode that is [`Seen::in_doubt`], and at all that is below those that the unit deletes,
/// 3. plans again with what was found, in a new `Seen`, and with the model brought up to date.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seen {
    /// Whether a path is there. Below one that is not, there is none that is.
    paths: BTreeMap<String, bool>,
}

impl Seen {
    /// Whether the model forgets that such a znode is there: that of a user, client or address without anything.
    ///
    /// Whoever follows ZooKeeper notes these with [`Seen::there`], and spares itself a refusal whenever one is filled again.
    pub fn is_forgotten(path: &str, data: &[u8]) -> bool {
        let mut kinds = ["/config/users/", "/config/clients/", "/config/ips/"].iter();
        kinds.any(|kind| path.starts_with(kind)) && configs::is_nothing(data)
    }

    /// Notes that a znode is there.
    pub fn there(&mut self, path: &str) {
        for above in above(path) {
            if self.paths.get(above) == Some(&false) {
                self.paths.remove(above);
            }
        }
        self.paths.insert(path.to_owned(), true);
    }

    /// Notes that a znode is not there, nor any below it.
    pub fn missing(&mut self, path: &str) {
        let below: Vec<String> = self.below(path).map(|(path, _)| path.to_owned()).collect();
        for path in below {
            self.paths.remove(&path);
        }
        self.paths.insert(path.to_owned(), false);
    }

    /// Keeps what was noted true after a write that has succeeded, and notes what the model forgets of it.
    pub fn wrote(&mut self, operation: &Operation) {
        let noted = self.paths.get(operation.path()).copied();
        match operation {
            Operation::Create { path, data } | Operation::Set { path, data }
                if noted == Some(false) || Seen::is_forgotten(path, data) =>
            {
                self.there(path);
            }
            Operation::Delete { path } if noted == Some(true) => self.missing(path),
            _ => {}
        }
    }

    /// What to look for when ZooKeeper has refused this unit: the znodes that it names, and all above them.
    pub fn in_doubt(unit: &Unit) -> BTreeSet<&str> {
        let named = unit.iter().flat_map(|operation| {
            let path = Some(operation.path()).filter(|_| !matches!(operation, Operation::Notify { .. }));
            above(operation.path()).chain(path)
        });
        named.collect()
    }

    /// Whether a znode is there, if anything tells.
    pub(super) fn get(&self, path: &str) -> Option<bool> {
        let exactly = self.paths.get(path).copied();
        let by_those_above = || {
            above(path)
                .any(|above| self.paths.get(above) == Some(&false))
                .then_some(false)
        };
        let by_those_below = || self.below(path).any(|(_, there)| there).then_some(true);
        exactly.or_else(by_those_above).or_else(by_those_below)
    }

    /// What is known of the znodes below one.
    pub(super) fn below(&self, path: &str) -> impl Iterator<Item = (&str, bool)> {
        let prefix = format!("{path}/");
        let from = self.paths.range(prefix.clone()..);
        from.take_while(move |(path, _)| path.starts_with(&prefix))
            .map(|(path, there)| (path.as_str(), *there))
    }
}

/// The znodes above one, from the top down, without the root.
pub(super) fn above(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('/').skip(1).map(|(at, _)| &path[..at])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_there_has_all_above_it_and_what_is_missing_has_nothing_below() {
        let mut seen = Seen::default();
        assert_eq!(seen.get("/a/b"), None);
        seen.there("/a/b/c");
        assert_eq!(seen.get("/a/b"), Some(true));
        assert_eq!(seen.get("/a/bc"), None);
        seen.missing("/a/b");
        assert_eq!(seen.get("/a/b/c"), Some(false));
        assert_eq!(seen.get("/a"), None);
        seen.there("/a/b/d");
        assert_eq!(seen.get("/a/b"), Some(true));
        assert_eq!(seen.get("/a/b/c"), None);
    }

    #[test]
    fn the_model_forgets_entities_that_have_lost_everything() {
        let nothing = br#"{"version":1,"config":{}}"#;
        assert!(Seen::is_forgotten("/config/users/alice", nothing));
        assert!(Seen::is_forgotten("/config/users/alice/clients", b""));
        assert!(!Seen::is_forgotten("/config/topics/orders", nothing));
        let quota = br#"{"version":1,"config":{"producer_byte_rate":"1"}}"#;
        assert!(!Seen::is_forgotten("/config/clients/app", quota));
    }

    #[test]
    fn what_was_noted_stays_true_when_it_is_written() {
        let mut seen = Seen::default();
        let path = || "/config/clients/app".to_owned();
        let data = Vec::new();
        seen.missing(&path());
        seen.wrote(&Operation::Create { path: path(), data });
        assert_eq!(seen.get(&path()), Some(true));
        seen.wrote(&Operation::Delete { path: path() });
        assert_eq!(seen.get(&path()), Some(false));
    }

    #[test]
    fn of_a_refused_unit_the_znodes_that_it_names_and_all_above_them_are_in_doubt() {
        let unit = vec![
            Operation::Delete {
                path: "/brokers/topics/a".to_owned(),
            },
            Operation::Notify {
                prefix: "/config/changes/config_change_".to_owned(),
                data: Vec::new(),
            },
        ];
        let in_doubt: Vec<&str> = Seen::in_doubt(&unit).into_iter().collect();
        assert_eq!(
            in_doubt,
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
