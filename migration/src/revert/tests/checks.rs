//! Tests of the findings of a revert.

use super::*;
use crate::znode::{Stat, Znode, ZnodeSink};

fn codes(findings: &[Finding]) -> Vec<Code> {
    findings.iter().map(|finding| finding.code).collect()
}

/// Returns the codes for `CLUSTER` with more znodes and records, and whether all those records are written.
fn check(release: &str, settings: &str, znodes: &str, record: Option<MetadataRecord>) -> (Vec<Code>, bool) {
    let mut image = migrated(&Znodes::parse(&format!("{CLUSTER}{znodes}")), Release::V3_9);
    record
        .iter()
        .for_each(|record| image.replay(record.clone()).unwrap());
    let (wanted, findings) = revert(&image, release, &brokers(&[1, 2], settings))
        .restrict()
        .unwrap();
    let is_written = record.is_none_or(|record| wanted.image().records().any(|written| written == record));
    (codes(&findings), is_written)
}

#[test]
fn configs_are_checked_against_the_release_and_the_old_files() {
    use ConfigResource::{Broker, Group, Topic};
    let tiered = "remote.log.storage.system.enable=true";
    for (release, settings, (resource, name), setting, expected, is_written) in [
        ("2.1", "", (Topic, "orders"), "compression.type=zstd", None, true),
        (
            "2.8",
            "",
            (Topic, "orders"),
            "message.format.version=0.10.2",
            Some(Code::RevertConfigInvalid),
            false,
        ),
        (
            "2.2",
            "",
            (Topic, "orders"),
            "max.compaction.lag.ms=1",
            Some(Code::RevertConfigIgnored),
            true,
        ),
        (
            "2.3",
            "",
            (Topic, "orders"),
            "max.compaction.lag.ms=1",
            None,
            true,
        ),
        (
            "3.5",
            "",
            (Broker, ""),
            "log.local.retention.ms=1",
            Some(Code::RevertConfigIgnored),
            true,
        ),
        (
            "3.9",
            "",
            (Topic, "orders"),
            "remote.storage.enable=true",
            Some(Code::RevertTieredTopic),
            false,
        ),
        (
            "3.9",
            tiered,
            (Topic, "orders"),
            "remote.storage.enable=true",
            None,
            true,
        ),
        (
            "3.9",
            "",
            (Group, "g"),
            "share.auto.offset.reset=earliest",
            Some(Code::RevertConfigDropped),
            false,
        ),
        (
            "3.9",
            "",
            (Broker, "1"),
            "ssl.key.password=p",
            Some(Code::RevertPasswordSecret),
            false,
        ),
        (
            "3.9",
            "",
            (Broker, ""),
            "min.insync.replicas=2",
            Some(Code::RevertMinIsrDefault),
            true,
        ),
        (
            "3.9",
            "min.insync.replicas=2",
            (Broker, ""),
            "min.insync.replicas=2",
            None,
            true,
        ),
        (
            "3.9",
            "",
            (Topic, "orders"),
            "unclean.leader.election.enable=true",
            Some(Code::RevertUncleanElection),
            true,
        ),
        (
            "3.9",
            "",
            (Broker, "2"),
            "unclean.leader.election.enable=true",
            Some(Code::RevertUncleanElection),
            true,
        ),
        (
            "3.9",
            "unclean.leader.election.enable=true",
            (Topic, "orders"),
            "unclean.leader.election.enable=false",
            None,
            true,
        ),
    ] {
        let found = check(release, settings, "", Some(config(resource, name, setting)));
        assert_eq!(
            found,
            (Vec::from_iter(expected), is_written),
            "{release} {setting}"
        );
    }
    let found = check(
        "2.0",
        "",
        "",
        Some(config(Topic, "orders", "compression.type=zstd")),
    );
    assert!(
        found.0.contains(&Code::RevertConfigInvalid) && found.0.contains(&Code::RevertClients) && !found.1
    );
}

#[test]
fn password_requires_the_secret_of_its_own_broker() {
    let (image, other) = (MetadataImage::default(), "password.encoder.secret=other");
    for (ids, settings, expected) in [
        ([1, 2], other, true),
        ([1, 2], "", false),
        ([1, -1], other, true),
        ([-1, -1], other, false),
    ] {
        let both = [brokers(&ids[..1], SECURED), brokers(&ids[1..], settings)].concat();
        assert_eq!(
            revert(&image, "3.9", &both).knows_secret("2".parse().ok()),
            expected,
            "{ids:?}"
        );
    }
}

#[test]
fn old_files_are_checked_against_the_cluster() {
    let acl = format!("/kafka-acl/Topic/orders {ACL}");
    let reassigned =
        r#"/brokers/topics/t {"version":2,"partitions":{"0":[1,2]},"adding_replicas":{"0":[2]}}"#;
    for (release, settings, znodes, expected) in [
        ("2.8", "inter.broker.protocol.version=2.8-IV1", "", None),
        (
            "2.8",
            "inter.broker.protocol.version=3.9",
            "",
            Some(Code::RevertOldConfig),
        ),
        (
            "2.8",
            "log.message.format.version=0.10.2",
            "",
            Some(Code::RevertOldConfig),
        ),
        (
            "3.9",
            "zookeeper.metadata.migration.enable=true",
            "",
            Some(Code::RevertOldConfig),
        ),
        (
            "3.9",
            "authorizer.class.name=A\nauthorizer.zookeeper.url=other:2181",
            "",
            Some(Code::RevertOldConfig),
        ),
        (
            "3.9",
            "unclean.leader.election.enable=true",
            "",
            Some(Code::RevertUncleanElection),
        ),
        ("3.9", "", &acl, Some(Code::RevertAclsNotEnforced)),
        ("3.9", "", TOKEN, Some(Code::RevertTokenSecret)),
        ("3.9", "delegation.token.secret.key=k", TOKEN, None),
        (
            "2.8",
            "delegation.token.secret.key=k",
            TOKEN,
            Some(Code::RevertConfigDropped),
        ),
        (
            "3.9",
            "",
            r#"/brokers/topics/t {"partitions":{"0":[3]}}"#,
            Some(Code::RevertBrokerUnknown),
        ),
        ("2.3", "", reassigned, Some(Code::RevertReassignment)),
        ("2.4", "", reassigned, None),
        (
            "2.6",
            "",
            r#"/config/users/a {"config":{"controller_mutation_rate":"1"}}"#,
            Some(Code::RevertConfigIgnored),
        ),
    ] {
        assert_eq!(
            check(release, settings, znodes, None).0,
            Vec::from_iter(expected),
            "{settings} {znodes}"
        );
    }
}

#[test]
fn acls_that_the_release_cannot_enforce_are_blockers() {
    let is_blocked = |release, znode: &str| {
        check(release, SECURED, &format!("{znode} {ACL}"), None)
            .0
            .contains(&Code::RevertAclUnsupported)
    };
    for (znode, last_without, first_with) in [
        ("/kafka-acl-extended/prefixed/Topic/o", "1.1", "2.0"),
        ("/kafka-acl/User/a", "3.2", "3.3"),
    ] {
        assert!(
            is_blocked(last_without, znode) && !is_blocked(first_with, znode),
            "{znode}"
        );
    }
    let image = migrated(
        &Znodes::parse(&format!("{CLUSTER}/kafka-acl/Topic/t {ACL}")),
        Release::NEWEST,
    );
    let edits: [fn(&mut AccessControlEntryRecord); 3] = [
        |acl| acl.resource_name = "a/b".into(),
        |acl| acl.operation = AclOperation::TwoPhaseCommit,
        |acl| acl.host = "10.0.0.0/8".into(),
    ];
    for edit in edits {
        let (mut image, mut acl) = (image.clone(), image.acls.values().next().unwrap().clone());
        acl.id = Uuid::from_u128(77);
        edit(&mut acl);
        image.replay(acl.into()).unwrap();
        let (wanted, findings) = revert(&image, "3.9", &brokers(&[1, 2], SECURED))
            .restrict()
            .unwrap();
        assert_eq!(codes(&findings), [Code::RevertAclUnsupported]);
        assert_eq!(wanted.image().acls.values().count(), 1);
    }
}

#[test]
fn migration_that_is_not_finalized_is_a_blocker() {
    let replay = ClusterPair::equal(&Znodes::parse(CLUSTER), KraftOrigin::DualWrite).replay();
    let (_, findings) = revert(replay.image(), "3.9", &brokers(&[1, 2], ""))
        .restrict()
        .unwrap();
    assert_eq!(codes(&findings), [Code::RevertNotMigrated]);
}

#[test]
fn chroot_must_be_empty_or_an_outdated_tree_of_this_cluster() {
    let (image, brokers) = (
        migrated(&Znodes::parse(CLUSTER), Release::NEWEST),
        brokers(&[1, 2], ""),
    );
    let revert = revert(&image, "3.9", &brokers);
    let chroot = |znodes: &str| inventory(&ZooKeeper::from(&Znodes::parse(znodes)));
    let check = |chroot: &ZnodeInventory| codes(&revert.check_chroot(chroot));
    assert_eq!(check(&chroot("/storm/a x")), []);
    assert_eq!(
        check(&chroot(&CLUSTER.replace(ID, "other"))),
        [Code::RevertOtherCluster]
    );
    assert_eq!(
        check(&chroot(&format!("/kafka-acl/Topic/t {ACL}"))),
        [Code::RevertOtherCluster]
    );
    let elected = CLUSTER.replace("\"leader_epoch\":9", "\"leader_epoch\":10");
    assert_eq!(check(&chroot(&elected)), [Code::RevertZookeeperAhead]);

    let mut in_use = chroot(CLUSTER);
    let stat = Stat {
        ephemeral_owner: 7,
        ..Znodes::stat(0)
    };
    let data = br#"{"version":1,"host":"b1","port":9092}"#;
    in_use
        .znode(&Znode {
            path: "/brokers/ids/1",
            data,
            stat,
        })
        .unwrap();
    in_use.unreadable("/config/users", "access is denied").unwrap();
    assert_eq!(
        check(&in_use),
        [Code::RevertUnreadable, Code::RevertBrokersRunning]
    );
}
