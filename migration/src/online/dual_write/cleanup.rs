//! Plans the permanent removal of a migrated cluster's znodes.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_metadata::image::MetadataImage;

use super::seen::ancestors;
use super::unmigrated::unmigrated;
use crate::capture::chroot;
use crate::legacy::{Decoder, LegacyCluster};
use crate::znode::layout::{CONTROL, TOP_LEVEL};
use crate::znode::{SinkError, Stat, ZkTransaction, Znode, ZnodeOp, ZnodeSink, descendant_range};

/// The znodes under a chroot, split into Kafka's and all others.
#[derive(Debug, Default)]
pub struct ZnodeInventory {
    decoder: Decoder,
    kafka_znodes: BTreeMap<String, Stat>,
    others: BTreeSet<String>,
}

impl ZnodeSink for ZnodeInventory {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.decoder.znode(znode)?;
        let path = znode.path;
        let is_zk_internal = path == "/" || path == "/zookeeper" || path.starts_with("/zookeeper/");
        // Kafka stores no data in its parent znodes, and an ephemeral znode belongs to a client that is still
        // connected.
        let is_in_use =
            znode.stat.ephemeral_owner != 0 || (TOP_LEVEL.contains(&path) && !znode.data.is_empty());
        if self.decoder.is_foreign(path) || is_in_use {
            self.kafka_znodes.remove(path);
            self.others.insert(path.to_owned());
        } else if !is_zk_internal {
            self.kafka_znodes.insert(path.to_owned(), znode.stat);
        }
        Ok(())
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.decoder.deleted(path)?;
        let is_outside = |other: &String| chroot::strip(path, other).is_none();
        self.kafka_znodes.retain(|path, _| is_outside(path));
        self.others.retain(is_outside);
        Ok(())
    }

    /// An unreadable znode cannot be deleted, because its children are unknown.
    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.decoder.unreadable(path, reason)?;
        self.kafka_znodes.remove(path);
        self.others.insert(path.to_owned());
        Ok(())
    }
}

impl ZnodeInventory {
    /// Returns the cluster decoded from the znodes.
    pub fn cluster(&self) -> &LegacyCluster {
        self.decoder.cluster()
    }

    /// Returns the problems found in Kafka's znodes.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        self.decoder.findings()
    }

    /// Returns the stat of one of Kafka's znodes.
    pub(crate) fn stat(&self, path: &str) -> Option<&Stat> {
        self.kafka_znodes.get(path)
    }

    /// Returns the paths of all znodes.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.kafka_znodes.keys().map(String::as_str).chain(self.others())
    }

    /// Returns the znodes to keep: those not created by Kafka, in use, or unreadable.
    pub fn others(&self) -> impl Iterator<Item = &str> {
        self.others.iter().map(String::as_str)
    }

    /// Adds the znodes whose content was never migrated into `image` to [`ZnodeInventory::others`], and
    /// returns their paths.
    pub fn keep_unmigrated(&mut self, image: &MetadataImage) -> Vec<String> {
        let roots = unmigrated(&self.decoder, &self.kafka_znodes, image);
        let is_kept = |path: &&String| {
            roots.contains(*path) || ancestors(path).any(|ancestor| roots.contains(ancestor))
        };
        let kept: Vec<String> = self.kafka_znodes.keys().filter(is_kept).cloned().collect();
        for path in &kept {
            self.kafka_znodes.remove(path);
            self.others.insert(path.clone());
        }
        kept
    }

    /// Returns the transactions that delete Kafka's znodes, children first. Ancestors of kept znodes stay.
    pub fn removal(&self) -> Vec<ZkTransaction> {
        let has_kept_descendant = |path: &str| self.others.range(descendant_range(path)).next().is_some();
        // A parent's path is a prefix of its children's, so it sorts first.
        let children_first = self.kafka_znodes.keys().rev().map(String::as_str);
        let removed = children_first.filter(|path| !CONTROL.contains(path) && !has_kept_descendant(path));
        let mut txns: Vec<ZkTransaction> = removed.map(|path| vec![ZnodeOp::delete(path)]).collect();
        // While these exist, no broker can become controller and the remaining znodes can be attributed to a cluster.
        let last = CONTROL
            .into_iter()
            .filter(|path| self.kafka_znodes.contains_key(*path) && !has_kept_descendant(path));
        let last: ZkTransaction = last.map(ZnodeOp::delete).collect();
        txns.extend((!last.is_empty()).then_some(last));
        txns
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::online::rollback_preview::ZooKeeper;
    use crate::znode::Zxid;

    fn ensemble(paths: &[&str]) -> ZooKeeper {
        let mut zookeeper = ZooKeeper::default();
        paths.iter().for_each(|path| zookeeper.put(path, b"", 0));
        zookeeper
    }

    /// Applies all deletions in order and returns the remaining paths.
    fn remaining(mut zookeeper: ZooKeeper) -> Vec<String> {
        let mut inventory = ZnodeInventory::default();
        zookeeper.deliver(&mut inventory).unwrap();
        for txn in inventory.removal() {
            zookeeper.multi(&[], &txn).unwrap();
        }
        zookeeper.iter().map(|(path, _)| path.to_owned()).collect()
    }

    #[test]
    fn removal_keeps_only_foreign_znodes() {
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
        assert_eq!(remaining(zookeeper), expected);
    }

    #[test]
    fn controller_and_cluster_id_are_deleted_last_atomically() {
        let mut inventory = ZnodeInventory::default();
        let zookeeper = ensemble(&[
            "/cluster/id",
            "/controller",
            "/controller_epoch",
            "/feature",
            "/isr_change_notification",
        ]);
        zookeeper.deliver(&mut inventory).unwrap();
        let txns = inventory.removal();
        let paths: Vec<Vec<&str>> = txns
            .iter()
            .map(|txn| txn.iter().map(ZnodeOp::path).collect())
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
    fn unreadable_znode_and_its_ancestors_are_kept() {
        let mut inventory = ZnodeInventory::default();
        ensemble(&["/config/users/alice", "/feature"])
            .deliver(&mut inventory)
            .unwrap();
        inventory
            .unreadable("/config/users/alice", "access is denied")
            .unwrap();
        assert_eq!(inventory.removal(), [vec![ZnodeOp::delete("/feature")]]);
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
        let mut inventory = ZnodeInventory::default();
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
        let txns = inventory.removal();
        let deleted: Vec<&str> = txns.iter().flatten().map(ZnodeOp::path).collect();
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
        let mut inventory = ZnodeInventory::default();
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
        assert_eq!(inventory.removal(), Vec::<ZkTransaction>::new());
        assert_eq!(
            inventory.others().collect::<Vec<_>>(),
            ["/config", "/consumers/g/ids/c"]
        );
    }
}
