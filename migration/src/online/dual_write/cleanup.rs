//! What removes a cluster from an ensemble for good, once it runs without ZooKeeper.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::image::MetadataImage;

use super::seen::above;
use super::unmigrated::unmigrated;
use crate::capture::chroot;
use crate::legacy::{Decoder, LegacyCluster};
use crate::znode::layout::TOP_LEVEL;
use crate::znode::{Operation, SinkError, Stat, Unit, Znode, ZnodeSink};

/// Znodes that go last and in one request: as long as there are any, nobody else takes the controller role, and whoever looks
/// knows whose the rest is. Without `/cluster/id` no broker starts that has ever been of the cluster.
const LAST: [&str; 5] = [
    "/migration",
    "/controller_epoch",
    "/controller",
    "/cluster/id",
    "/cluster",
];

/// Which znodes below a chroot are Kafka's, and which somebody else's.
#[derive(Debug, Default)]
pub struct Inventory {
    decoder: Decoder,
    kafkas: BTreeMap<String, Stat>,
    others: BTreeSet<String>,
}

impl ZnodeSink for Inventory {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.decoder.znode(znode)?;
        let path = znode.path;
        let is_zookeepers = path == "/" || path == "/zookeeper" || path.starts_with("/zookeeper/");
        // Kafka stores no data in its parent znodes, and an ephemeral znode belongs to a client that is still connected.
        let is_in_use =
            znode.stat.ephemeral_owner != 0 || (TOP_LEVEL.contains(&path) && !znode.data.is_empty());
        if self.decoder.is_foreign(path) || is_in_use {
            self.kafkas.remove(path);
            self.others.insert(path.to_owned());
        } else if !is_zookeepers {
            self.kafkas.insert(path.to_owned(), znode.stat);
        }
        Ok(())
    }

    fn gone(&mut self, path: &str) -> Result<(), SinkError> {
        self.decoder.gone(path)?;
        let is_left = |other: &String| chroot::below(path, other).is_none();
        self.kafkas.retain(|path, _| is_left(path));
        self.others.retain(is_left);
        Ok(())
    }

    /// Its children are not known, so that it cannot be removed.
    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.decoder.unreadable(path, reason)?;
        self.kafkas.remove(path);
        self.others.insert(path.to_owned());
        Ok(())
    }
}

impl Inventory {
    /// The cluster that the znodes tell of.
    pub fn cluster(&self) -> &LegacyCluster {
        self.decoder.cluster()
    }

    /// Znodes that stay: those that Kafka never made, those in use, and those that could not be read.
    pub fn others(&self) -> impl Iterator<Item = &str> {
        self.others.iter().map(String::as_str)
    }

    /// Adds the znodes whose content was never migrated into `image` to [`Inventory::others`], and returns their paths.
    pub fn keep_unmigrated(&mut self, image: &MetadataImage) -> Vec<String> {
        let roots = unmigrated(&self.decoder, &self.kafkas, image);
        let is_kept =
            |path: &&String| roots.contains(*path) || above(path).any(|above| roots.contains(above));
        let kept: Vec<String> = self.kafkas.keys().filter(is_kept).cloned().collect();
        for path in &kept {
            self.kafkas.remove(path);
            self.others.insert(path.clone());
        }
        kept
    }

    /// What removes Kafka's znodes, children first. A znode above one that stays does so too.
    pub fn removal(&self) -> Vec<Unit> {
        let is_above_others = |path: &str| {
            let from = self.others.range(format!("{path}/")..);
            from.take(1).any(|other| chroot::below(path, other).is_some())
        };
        // A parent's path is the shorter one, and so comes before its children's.
        let children_first = self.kafkas.keys().rev().map(String::as_str);
        let removed = children_first.filter(|path| !LAST.contains(path) && !is_above_others(path));
        let mut units: Vec<Unit> = removed.map(|path| vec![delete(path)]).collect();
        let last = LAST
            .into_iter()
            .filter(|path| self.kafkas.contains_key(*path) && !is_above_others(path));
        let last: Unit = last.map(delete).collect();
        units.extend((!last.is_empty()).then_some(last));
        units
    }
}

fn delete(path: &str) -> Operation {
    let path = path.to_owned();
    Operation::Delete { path }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::online::rehearsal::ZooKeeper;
    use crate::znode::Zxid;

    fn ensemble(paths: &[&str]) -> ZooKeeper {
        let mut zookeeper = ZooKeeper::default();
        paths.iter().for_each(|path| zookeeper.put(path, b"", 0));
        zookeeper
    }

    /// What is left when all units have been applied, one after the other.
    fn left(mut zookeeper: ZooKeeper) -> Vec<String> {
        let mut inventory = Inventory::default();
        zookeeper.deliver(&mut inventory).unwrap();
        for unit in inventory.removal() {
            zookeeper.multi(&[], &unit).unwrap();
        }
        zookeeper.iter().map(|(path, _)| path.to_owned()).collect()
    }

    #[test]
    fn of_a_cluster_nothing_is_left_but_what_is_not_its_own() {
        let zookeeper = ensemble(&[
            "/brokers/topics/orders/partitions/0/state",
            "/brokers/topics/orders-2/partitions/0/state",
            "/cluster/id",
            "/config/topics/orders",
            "/config/mine/x",
            "/controller",
            "/controller_epoch",
            "/migration",
            "/storm/a",
            "/zookeeper/quota",
        ]);
        let expected = [
            "/config",
            "/config/mine",
            "/config/mine/x",
            "/storm",
            "/storm/a",
            "/zookeeper",
            "/zookeeper/quota",
        ];
        assert_eq!(left(zookeeper), expected);
    }

    #[test]
    fn who_controls_the_cluster_and_which_it_is_goes_last_and_at_once() {
        let mut inventory = Inventory::default();
        let zookeeper = ensemble(&[
            "/cluster/id",
            "/controller",
            "/controller_epoch",
            "/feature",
            "/isr_change_notification",
        ]);
        zookeeper.deliver(&mut inventory).unwrap();
        let units = inventory.removal();
        let paths: Vec<Vec<&str>> = units
            .iter()
            .map(|unit| unit.iter().map(Operation::path).collect())
            .collect();
        assert_eq!(
            paths,
            [
                vec!["/isr_change_notification"],
                vec!["/feature"],
                vec!["/controller_epoch", "/controller", "/cluster/id", "/cluster"],
            ]
        );
    }

    #[test]
    fn what_could_not_be_read_stays_and_so_does_all_above_it() {
        let mut inventory = Inventory::default();
        ensemble(&["/config/users/alice", "/feature"])
            .deliver(&mut inventory)
            .unwrap();
        inventory
            .unreadable("/config/users/alice", "access is denied")
            .unwrap();
        assert_eq!(inventory.removal(), [vec![delete("/feature")]]);
        assert_eq!(inventory.others().collect::<Vec<_>>(), ["/config/users/alice"]);
    }

    #[test]
    fn unmigrated_znodes_are_kept() {
        const ACL: &str = r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"All","host":"*"}]}"#;
        const QUOTA: &str = r#"{"config":{"producer_byte_rate":"1"}}"#;
        const STATE: &str = r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#;
        // The last broker deregistered at zxid 10.
        let znodes = [
            ("/brokers/ids", "", 10, false),
            (
                "/brokers/topics/deleted-in-kraft",
                r#"{"partitions":{"0":[1]}}"#,
                5,
                false,
            ),
            ("/brokers/topics/no-data", "", 5, true),
            ("/brokers/topics/no-data/partitions/0/state", STATE, 5, true),
            ("/config/users/CN=a", QUOTA, 5, true),
            ("/config/users/broken", "{", 5, true),
            ("/config/users/late", QUOTA, 11, true),
            ("/config/users/old", QUOTA, 5, false),
            ("/consumers", "", 1, false),
            ("/consumers/g", "", 5, true),
            ("/consumers/g/offsets/t/0", "7", 5, true),
            ("/kafka-acl/Topic/late", ACL, 11, true),
            ("/kafka-acl/Topic/revoked-in-kraft", ACL, 5, false),
            ("/kafka-acl/Vendor/x", ACL, 5, true),
        ];
        let mut inventory = Inventory::default();
        for (path, data, zxid, _) in znodes {
            let (data, mzxid, pzxid) = (data.as_bytes(), Zxid(zxid), Zxid(zxid));
            let stat = Stat {
                mzxid,
                pzxid,
                ..Stat::default()
            };
            inventory.znode(&Znode { path, data, stat }).unwrap();
        }
        let expected: Vec<&str> = znodes
            .iter()
            .filter(|znode| znode.3)
            .map(|znode| znode.0)
            .collect();

        assert_eq!(inventory.keep_unmigrated(&MetadataImage::default()), expected);
        let units = inventory.removal();
        let deleted: Vec<&str> = units.iter().flatten().map(Operation::path).collect();
        assert_eq!(
            deleted,
            [
                "/kafka-acl/Topic/revoked-in-kraft",
                "/config/users/old",
                "/brokers/topics/deleted-in-kraft",
                "/brokers/ids"
            ]
        );
    }

    #[test]
    fn znodes_in_use_by_other_programs_are_kept() {
        let mut inventory = Inventory::default();
        for (path, data, ephemeral_owner) in [("/config", "mine", 0), ("/consumers/g/ids/c", "", 7)] {
            let stat = Stat {
                ephemeral_owner,
                ..Stat::default()
            };
            inventory
                .znode(&Znode {
                    path,
                    data: data.as_bytes(),
                    stat,
                })
                .unwrap();
        }
        assert_eq!(inventory.removal(), Vec::<Unit>::new());
        assert_eq!(
            inventory.others().collect::<Vec<_>>(),
            ["/config", "/consumers/g/ids/c"]
        );
    }
}
