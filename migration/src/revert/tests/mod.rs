//! Reverts generated and handwritten clusters into an in-memory ZooKeeper.

mod checks;

use std::cell::{Cell, RefCell};
use std::future::ready;
use std::path::Path;
use std::rc::Rc;

use kraft_bridge_config::Properties;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{
    AccessControlEntryRecord, AclOperation, ConfigRecord, ConfigResource, MetadataRecord,
};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::{NodeId, Uuid};
use proptest::prelude::*;

use super::*;
use crate::capture::CaptureError;
use crate::legacy::LegacyCluster;
use crate::online::dual_write::ZnodeInventory;
use crate::online::rollback_preview::MemoryWriter;
use crate::testing::{
    ClusterPair, KraftOrigin, NOW, Znodes, ZooKeeper, any_legacy_cluster, differences, poll_once,
};
use crate::zk::{
    ControllerSession, Ensemble, FailureCause, MultiOp, MultiOutcome, ReadFailure, VersionedData, WriteError,
    WriteFailure,
};

const ID: &str = "bXktY2x1c3Rlci1pZC0xMg";
const SECURED: &str = "authorizer.class.name=A\ndelegation.token.master.key=k\npassword.encoder.secret=s";
const CLUSTER: &str = r#"
/cluster/id {"version":"1","id":"bXktY2x1c3Rlci1pZC0xMg"}
/controller_epoch 7
/brokers/topics/orders {"version":3,"topic_id":"b3JkZXJzLXRvcGljLWlkMQ","partitions":{"0":[1,2]}}
/brokers/topics/orders/partitions/0/state @5 {"leader":2,"leader_epoch":9,"isr":[1,2]}
/config/topics/orders {"version":1,"config":{"retention.ms":"5"}}
/latest_producer_id_block {"version":1,"broker":1,"block_start":"1000","block_end":"1999"}
"#;
const TOKEN: &str = r#"/delegation_token/tokens/t {"version":3,"owner":"User%3Aa","tokenRequester":"User%3Ab","renewers":[],"issueTimestamp":1,"maxTimestamp":9000000000000,"expiryTimestamp":9000000000000}"#;
const ACL: &str =
    r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Deny","operation":"Read","host":"*"}]}"#;

fn brokers(ids: &[i32], settings: &str) -> Vec<ZkBrokerConfig> {
    let broker = |id| {
        let text = format!("zookeeper.connect=zk:2181/kafka\nbroker.id={id}\n{settings}");
        let properties = Properties::decode(Path::new("old.properties"), text.as_bytes()).unwrap();
        ZkBrokerConfig::decode(&properties).unwrap()
    };
    ids.iter().map(broker).collect()
}

fn migrated(znodes: &Znodes, release: Release) -> MetadataImage {
    ClusterPair::equal(znodes, KraftOrigin::Copied(release))
        .replay()
        .image()
        .clone()
}

fn revert<'a>(image: &'a MetadataImage, release: &str, brokers: &'a [ZkBrokerConfig]) -> Revert<'a> {
    Revert {
        image,
        cluster_id: ID,
        release: release.parse().unwrap(),
        brokers,
    }
}

fn inventory(zookeeper: &ZooKeeper) -> ZnodeInventory {
    let mut inventory = ZnodeInventory::default();
    zookeeper.deliver(&mut inventory).unwrap();
    inventory
}

/// An ensemble that rejects all writes after the given number.
struct Interrupted(MemoryWriter, Cell<usize>);

impl Ensemble for Interrupted {
    async fn read<const N: usize>(
        &self,
        paths: [&'static str; N],
    ) -> Result<[VersionedData; N], ReadFailure> {
        self.0.read(paths).await
    }

    async fn missing(&self, paths: &[&'static str]) -> Option<Vec<&'static str>> {
        self.0.missing(paths).await
    }

    fn send(&self, writes: &[MultiOp<'_>]) -> impl Future<Output = MultiOutcome> + use<'_> {
        let cause = FailureCause::Rejected("interrupted".to_owned());
        ready(match self.1.replace(self.1.get().saturating_sub(1)) {
            0 => MultiOutcome::Rejected(WriteFailure { index: 0, cause }),
            _ => poll_once(self.0.send(writes)),
        })
    }

    async fn recover(&mut self) -> Result<(), CaptureError> {
        Ok(())
    }

    async fn close(self) {}
}

/// Runs `work` with at most `writes` writes. Returns true if it completes.
fn run(
    zookeeper: &mut ZooKeeper,
    writes: usize,
    work: impl AsyncFnOnce(&mut ControllerSession<Interrupted>, &ZnodeInventory) -> Result<(), WriteError>,
) -> bool {
    let shared = Rc::new(RefCell::new(zookeeper.clone()));
    let mut session = ControllerSession::new(Interrupted(MemoryWriter(shared.clone()), Cell::new(writes)));
    let result = poll_once(work(&mut session, &inventory(zookeeper)));
    *zookeeper = shared.take();
    result
        .inspect_err(|error| assert!(error.to_string().contains("interrupted"), "{error}"))
        .is_ok()
}

fn write(revert: &Revert<'_>, zookeeper: &mut ZooKeeper, writes: usize) -> bool {
    let (wanted, _) = revert.restrict().unwrap();
    run(zookeeper, writes, async |session, chroot| {
        revert
            .write_tree(session, chroot, wanted.image(), (NOW, [1; 32]))
            .await?;
        Revert::release(session).await
    })
}

fn undo(zookeeper: &mut ZooKeeper, backup: &ZooKeeper, writes: usize) -> bool {
    run(zookeeper, writes, async |session, chroot| {
        restore_tree(session, ID, chroot, backup, NOW).await
    })
}

fn reverted(revert: &Revert<'_>, mut zookeeper: ZooKeeper) -> ZooKeeper {
    assert!(write(revert, &mut zookeeper, usize::MAX));
    zookeeper
}

fn dump(zookeeper: &ZooKeeper) -> Vec<(String, String)> {
    let text = |(path, data): (&str, &[u8])| (path.to_owned(), String::from_utf8_lossy(data).into_owned());
    zookeeper.iter().map(text).collect()
}

fn data(zookeeper: &ZooKeeper, path: &str) -> String {
    String::from_utf8(zookeeper.get(path).unwrap().0.to_vec()).unwrap()
}

/// Asserts that ZooKeeper-mode brokers would serve the same cluster from `after` as from `before`.
fn assert_equivalent(before: &LegacyCluster, after: &LegacyCluster, has_elr: bool) {
    assert!(before.live_topics().map(|(name, _)| name).eq(after.topics.keys()));
    for (name, old) in before.live_topics() {
        let new = &after.topics[name];
        assert!(new.id.is_some() && old.id.is_none_or(|id| new.id == Some(id)));
        let assigned: Vec<_> = old
            .partitions
            .iter()
            .filter(|(_, old)| !old.replicas.is_empty())
            .collect();
        assert_eq!(assigned.len(), new.partitions.len());
        for (id, old) in assigned {
            let new = new.partitions.get(id).unwrap();
            assert_eq!(
                (&old.replicas, old.leader_epoch()),
                (&new.replicas, new.leader_epoch())
            );
            assert_eq!(old.reassignment, new.reassignment);
            let in_sync: Vec<NodeId> = old.in_sync().collect();
            let leader = old
                .state
                .as_ref()
                .and_then(|state| state.leader)
                .filter(|id| in_sync.contains(id));
            let expected = match leader.or(in_sync.first().copied()) {
                Some(leader) if has_elr => vec![leader],
                _ => in_sync,
            };
            assert_eq!(*new.state.as_ref().unwrap().isr, expected);
        }
        let configs = |cluster: &LegacyCluster| {
            let mut configs = cluster.topic_configs.get(name).cloned().unwrap_or_default();
            // Kafka 4 removed it.
            configs.retain(|key, _| !has_elr || key != "message.format.version");
            configs
        };
        assert_eq!(configs(before), configs(after));
    }
    let broker_configs = |cluster: &LegacyCluster| {
        let mut brokers = cluster.broker_configs.clone();
        // The migration replaces it with a cluster-wide default.
        brokers
            .values_mut()
            .for_each(|configs| configs.retain(|key, _| !has_elr || key != "min.insync.replicas"));
        brokers.retain(|_, configs| !configs.is_empty());
        brokers
    };
    assert_eq!(broker_configs(before), broker_configs(after));
    let next_producer_id = |cluster: &LegacyCluster| cluster.producer_ids.map_or(0, |block| block.last.0 + 1);
    assert_eq!(next_producer_id(before), next_producer_id(after));
    assert_eq!((&before.quotas, &before.scram), (&after.quotas, &after.scram));
    assert_eq!((&before.acls, &before.tokens), (&after.acls, &after.tokens));
    assert!(after.pending_deletions.is_empty() && after.controller.is_none() && after.migration.is_none());
}

proptest! {
    #[test]
    fn migrate_then_revert_gives_an_equivalent_tree(
        mut znodes in any_legacy_cluster(),
        has_elr: bool,
        is_replaced: bool,
    ) {
        // Encrypting passwords is slow; an example test covers them.
        znodes.0.values_mut().for_each(|(data, _)| *data = data.replace("keystore.password", "keystore.type"));
        znodes.0.retain(|path, _| !path.starts_with("/brokers/ids/"));
        znodes.set("/cluster/id", format!(r#"{{"version":"1","id":"{ID}"}}"#), 0);
        let image = migrated(&znodes, if has_elr { Release::NEWEST } else { Release::V3_9 });
        let brokers = brokers(&[1, 2, 3, 4, 5, 1001], SECURED);
        let revert = revert(&image, "3.9", &brokers);
        let chroot = if is_replaced { ZooKeeper::from(&znodes) } else { ZooKeeper::default() };
        prop_assert_eq!(revert.check_chroot(&inventory(&chroot)), []);

        let mut zookeeper = reverted(&revert, chroot.clone());

        let after = zookeeper.cluster(None);
        assert_equivalent(&znodes.decode().0, &after, has_elr);
        let (wanted, findings) = revert.restrict().unwrap();
        prop_assert!(differences(&after, wanted.image()).is_empty());
        prop_assert!(findings.iter().all(|finding| finding.severity < Severity::Blocker), "{findings:?}");
        prop_assert!(undo(&mut zookeeper, &chroot, usize::MAX));
        prop_assert_eq!(dump(&zookeeper), dump(&chroot));
    }
}

fn stale_tree() -> ZooKeeper {
    let extra = "/consumers/g/offsets/orders/0 7\n/storm/a x\n/config/topics/orders/mine y\n/admin/delete_topics/orders\n\
                 /controller {\"version\":2,\"brokerid\":3000,\"kraftControllerEpoch\":12}\n\
                 /kafka-acl/Topic/revoked ";
    ZooKeeper::from(&Znodes::parse(&format!("{CLUSTER}{extra}{ACL}")))
}

#[test]
fn interrupted_revert_blocks_brokers_and_can_be_repeated_or_undone() {
    let (image, brokers) = (
        migrated(&Znodes::parse(CLUSTER), Release::NEWEST),
        brokers(&[1, 2], ""),
    );
    let revert = revert(&image, "2.8", &brokers);
    for original in [stale_tree(), ZooKeeper::default()] {
        let expected = reverted(&revert, original.clone()).cluster(None);
        for writes in 0.. {
            let mut zookeeper = original.clone();
            if write(&revert, &mut zookeeper, writes) {
                assert!(writes > 4);
                break;
            }
            let cluster = zookeeper.cluster(None);
            assert!(is_being_written(&cluster) || cluster.topics == original.cluster(None).topics);
            assert_eq!(revert.check_chroot(&inventory(&zookeeper)), []);
            let repeated = reverted(&revert, zookeeper.clone()).cluster(None);
            assert!(repeated.topics["orders"].partitions == expected.topics["orders"].partitions);
            assert!(!is_being_written(&repeated));
            assert!((0..20).any(|writes| undo(&mut zookeeper, &original, writes)));
            assert_eq!(dump(&zookeeper), dump(&original));
        }
    }
}

#[test]
fn new_tree_replaces_kafka_znodes_and_keeps_all_others() {
    let (image, brokers) = (
        migrated(&Znodes::parse(CLUSTER), Release::NEWEST),
        brokers(&[1, 2], ""),
    );
    let zookeeper = reverted(&revert(&image, "3.9", &brokers), stale_tree());
    for kept in [
        "/consumers/g/offsets/orders/0",
        "/storm/a",
        "/config/topics/orders/mine",
    ] {
        assert!(zookeeper.get(kept).is_some(), "{kept}");
    }
    for deleted in [
        "/admin/delete_topics/orders",
        "/kafka-acl/Topic/revoked",
        "/controller",
        "/migration",
    ] {
        assert!(zookeeper.get(deleted).is_none(), "{deleted}");
    }
    assert_eq!(data(&zookeeper, "/controller_epoch"), "8");
    let state: serde_json::Value = data(&zookeeper, "/brokers/topics/orders/partitions/0/state")
        .parse()
        .unwrap();
    for (key, value) in [
        ("controller_epoch", "8"),
        ("leader", "-1"),
        ("leader_epoch", "9"),
        ("isr", "[2]"),
    ] {
        assert_eq!(state[key].to_string(), value);
    }
}

#[test]
fn passwords_are_encrypted_and_tokens_have_the_format_of_the_release() {
    let mut image = migrated(&Znodes::parse(&format!("{CLUSTER}{TOKEN}")), Release::NEWEST);
    image
        .replay(config(ConfigResource::Broker, "1", "ssl.key.password=hush"))
        .unwrap();
    let brokers = brokers(&[1, 2], SECURED);
    for (release, version) in [("3.2", 1), ("3.3", 3)] {
        let revert = revert(&image, release, &brokers);
        let zookeeper = reverted(&revert, ZooKeeper::default());
        assert!(data(&zookeeper, "/delegation_token/tokens/t").contains(&format!("\"version\":{version}")));
        assert!(!data(&zookeeper, "/config/brokers/1").contains("hush"));
        let cluster = zookeeper.cluster(revert.password_encoder());
        assert_eq!(cluster.broker_config(NodeId(1), "ssl.key.password"), Some("hush"));
        assert!(cluster.notifications.is_empty());
    }
}

#[test]
fn generated_broker_ids_are_not_generated_again() {
    let image = migrated(
        &Znodes::parse(&CLUSTER.replace("[1,2]", "[1001,1003]")),
        Release::NEWEST,
    );
    let brokers = brokers(&[-1, -1], "");
    let revert = revert(&image, "3.9", &brokers);
    assert_eq!(revert.restrict().unwrap().1, []);
    let zookeeper = reverted(&revert, reverted(&revert, ZooKeeper::default()));
    assert_eq!(zookeeper.get("/brokers/seqid").unwrap().1.version, 3);
}

fn config(resource: ConfigResource, name: &str, setting: &str) -> MetadataRecord {
    let (key, value) = setting.split_once('=').unwrap();
    ConfigRecord::new(resource, name, key, Some(value.to_owned())).into()
}

#[test]
fn topic_ids_are_written_from_2_8_on() {
    let image = migrated(&Znodes::parse(CLUSTER), Release::NEWEST);
    let brokers = brokers(&[1, 2], "");
    for (release, has_id) in [("2.7", false), ("2.8", true)] {
        let zookeeper = reverted(&revert(&image, release, &brokers), ZooKeeper::default());
        let topic = data(&zookeeper, "/brokers/topics/orders");
        assert_eq!(topic.contains("topic_id"), has_id, "{topic}");
    }
}
