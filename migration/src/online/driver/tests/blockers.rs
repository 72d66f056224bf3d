//! Tests of the conditions that block a migration.

use kraft_bridge_config::InterBrokerListener;
use kraft_bridge_diagnostics::join_messages;
use kraft_bridge_metadata::records::SecurityProtocol;

use super::*;

#[test]
fn acls_without_authorizer_block_migration() {
    let znodes = format!(
        "{NEW_TOPIC}{}",
        r#"/kafka-acl/Topic/orders {"version":1,"acls":[{"principal":"User:a","permissionType":"Deny","operation":"Read","host":"*"}]}"#
    );
    for lacks_authorizer in [false, true] {
        let mut log = MetadataImage::default();
        log.replay(state(ZkMigrationState::PreMigration).into()).unwrap();
        let mut cluster = TestCluster::new(&znodes, log, usize::MAX);
        Rc::get_mut(&mut cluster).unwrap().config.lacks_authorizer = lacks_authorizer;
        let mut driver = MigrationDriver::new(Node(cluster));
        poll_once(driver.advance(Some(Epoch(5))));
        let blockers = poll_once(driver.advance(Some(Epoch(5)))).blockers;
        let is_reported = blockers
            .iter()
            .any(|blocker| blocker.message.contains("authorizer.class.name"));
        assert_eq!(is_reported, lacks_authorizer, "{blockers:?}");
    }
}

#[test]
fn configs_invalid_in_kraft_block_migration() {
    for (path, config, code) in [
        ("/config/ips/10.0.0.1", r#""connection_creation_rate":"10""#, None),
        (
            "/config/ips/no-such-host",
            r#""connection_creation_rate":"10""#,
            Some("invalid-ip-quota"),
        ),
        (
            "/config/topics/orders",
            r#""retention.ms":"soon""#,
            Some("topic-config-rejected"),
        ),
    ] {
        let znodes = format!(r#"{NEW_TOPIC}{path} {{"version":1,"config":{{{config}}}}}"#);
        let mut driver = MigrationDriver::new(Node(TestCluster::new(&znodes, pre_migration(), usize::MAX)));
        poll_once(driver.advance(Some(Epoch(5))));
        let blockers = join_messages(&poll_once(driver.advance(Some(Epoch(5)))).blockers);
        match code {
            Some(code) => assert!(blockers.contains(code), "{blockers}"),
            None => assert!(!blockers.contains("the migration (first"), "{blockers}"),
        }
    }
}

#[test]
fn invalid_replica_assignments_block_migration() {
    for (replicas, code) in [
        ("[1,1]", "duplicate-replica"),
        ("[-1,1]", "negative-broker-id"),
        ("[]", "partition-without-replicas"),
    ] {
        let znodes = NEW_TOPIC.replace("[1]", replicas);
        let mut driver = MigrationDriver::new(Node(TestCluster::new(&znodes, ready(), usize::MAX)));
        poll_once(driver.advance(Some(Epoch(5))));
        let blockers = join_messages(&poll_once(driver.advance(Some(Epoch(5)))).blockers);
        assert!(blockers.contains(code), "{blockers}");
    }
}

/// The ZooKeeper-mode controller accepts the change while it is being deposed.
#[test]
fn invalid_config_written_after_claim_blocks_copy() {
    let cluster = TestCluster::new(NEW_TOPIC, ready(), usize::MAX);
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    while cluster.text("/controller").is_none() {
        poll_once(driver.advance(Some(Epoch(5))));
    }
    let configs = br#"{"version":1,"config":{"retention.ms":"soon"}}"#;
    cluster
        .zookeeper
        .borrow_mut()
        .put("/config/topics/orders", configs, 0);
    let mut blockers = (0..200).flat_map(|_| poll_once(driver.advance(Some(Epoch(5)))).blockers);
    assert!(blockers.any(|blocker| blocker.message.contains("topic-config-rejected")));
    drop(blockers);
    let state = cluster.log.borrow().features.migration_state;
    assert_eq!(state, Some(ZkMigrationState::PreMigration));
    assert_eq!(
        cluster.text("/controller"),
        None,
        "the brokers can elect a controller"
    );
}

/// Both clusters may use the same broker ids.
#[test]
fn other_cluster_is_not_modified() {
    let znodes = format!(r#"{NEW_TOPIC}/cluster/id {{"version":"1","id":"staging"}}"#);
    for cluster_id in ["staging", "production"] {
        let mut cluster = TestCluster::new(&znodes, ready(), usize::MAX);
        cluster_id.clone_into(&mut Rc::get_mut(&mut cluster).unwrap().config.cluster_id);
        let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
        let mut blockers = (0..20).flat_map(|_| poll_once(driver.advance(Some(Epoch(5)))).blockers);
        let is_other = blockers.any(|blocker| blocker.message.contains("zookeeper.connect"));
        drop(blockers);
        assert_eq!(is_other, cluster_id == "production");
        assert_eq!(cluster.text("/controller").is_none(), is_other);
    }
}

/// A later leader may be configured with a different chroot.
#[test]
fn other_cluster_is_not_modified_after_copy() {
    let znodes = format!(r#"{BEHIND}/cluster/id {{"version":"1","id":"staging"}}"#);
    let log = ClusterPair::equal(&Znodes::parse(BEHIND), KraftOrigin::DualWrite);
    let mut cluster = TestCluster::new(&znodes, log.replay().image().clone(), usize::MAX);
    "production".clone_into(&mut Rc::get_mut(&mut cluster).unwrap().config.cluster_id);
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    let mut blockers = (0..5).flat_map(|_| poll_once(driver.advance(Some(Epoch(5)))).blockers);
    assert!(blockers.any(|blocker| blocker.message.contains("zookeeper.connect")));
    drop(blockers);
    assert_eq!(cluster.version("/controller_epoch"), Some(7));
}

/// A claim would leave them without a controller.
#[test]
fn failed_broker_probe_prevents_claim() {
    let cluster = TestCluster::new(NEW_TOPIC, ready(), usize::MAX);
    *cluster.probe_error.borrow_mut() = Some(ProbeError {
        broker: NodeId(1),
        problem: "CLUSTER_AUTHORIZATION_FAILED".to_owned(),
    });
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    let mut blockers = (0..20).flat_map(|_| poll_once(driver.advance(Some(Epoch(5)))).blockers);
    assert!(blockers.any(|blocker| blocker.message.contains("super.users")));
    drop(blockers);
    assert_eq!(cluster.text("/controller"), None);

    *cluster.probe_error.borrow_mut() = None;
    cluster.run_leader(5);
    assert_ne!(cluster.text("/controller"), None);
}

/// Brokers would treat all logs of the topic as strays.
#[test]
fn topic_with_lost_id_blocks_migration() {
    const STATE: &str = r#"/brokers/topics/paid/partitions/0/state {"leader":1,"leader_epoch":0,"isr":[1]}"#;
    let lost = format!(
        r#"{NEW_TOPIC}/brokers/topics/paid {{"version":2,"partitions":{{"0":[1]}}}}
{STATE}"#
    );
    let without_ids = lost.replace(r#""topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","#, "");
    let being_created = lost.replace(STATE, "");
    for (znodes, is_lost) in [(lost, true), (without_ids, false), (being_created, false)] {
        let cluster = TestCluster::new(&znodes, ready(), usize::MAX);
        let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
        let mut blockers = (0..20).flat_map(|_| poll_once(driver.advance(Some(Epoch(5)))).blockers);
        let is_reported = blockers.any(|blocker| blocker.message.contains("/brokers/topics/paid"));
        drop(blockers);
        assert_eq!(is_reported, is_lost, "{znodes}");
        assert_eq!(cluster.text("/controller").is_none(), is_lost);
    }
}

#[test]
fn empty_migration_and_controller_znodes_are_overwritten() {
    let cluster = TestCluster::new(
        &format!("{NEW_TOPIC}/migration\n/controller\n"),
        ready(),
        usize::MAX,
    );
    cluster.run_leader(5);
    let migration = cluster.text("/migration").unwrap();
    assert!(
        migration.contains(r#""kraft_metadata_offset":719"#),
        "{migration}"
    );
    assert!(cluster.text("/controller").unwrap().contains("3001"));
}

#[test]
fn topic_named_like_the_metadata_log_blocks_the_copy() {
    let cluster = TestCluster::new(
        &NEW_TOPIC.replace("orders", "__cluster_metadata"),
        ready(),
        usize::MAX,
    );
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    let mut blockers = (0..10).flat_map(|_| poll_once(driver.advance(Some(Epoch(5)))).blockers);
    assert!(blockers.any(|blocker| blocker.message.contains("reserved-topic-name")));
    assert_eq!(cluster.text("/migration"), None);
}

#[test]
fn chroot_without_a_cluster_is_not_shadowed() {
    for znodes in ["", "/other-application data"] {
        let mut driver = MigrationDriver::new(Node(TestCluster::new(znodes, pre_migration(), usize::MAX)));
        poll_once(driver.advance(Some(Epoch(5))));
        let progress = poll_once(driver.advance(Some(Epoch(5))));
        assert!(!progress.is_shadowing);
        let blockers = join_messages(&progress.blockers);
        assert!(blockers.contains("contains no Kafka cluster"), "{blockers}");
    }
}

#[test]
fn shadow_reports_live_brokers_of_its_own_cluster_only() {
    let znodes = format!(r#"{NEW_TOPIC}/cluster/id {{"version":"1","id":"staging"}}"#);
    for (cluster_id, expected) in [("staging", vec![NodeId(1)]), ("production", Vec::new())] {
        let mut cluster = TestCluster::new(&znodes, pre_migration(), usize::MAX);
        cluster_id.clone_into(&mut Rc::get_mut(&mut cluster).unwrap().config.cluster_id);
        let mut driver = MigrationDriver::new(Node(cluster));
        poll_once(driver.advance(Some(Epoch(5))));
        assert_eq!(poll_once(driver.advance(Some(Epoch(5)))).live_brokers, expected);
    }
}

#[test]
fn wrong_inter_broker_listener_is_a_blocker_that_names_the_key() {
    for (name, protocol, expected) in [
        ("PLAINTEXT", SecurityProtocol::Plaintext, None),
        (
            "INSIDE",
            SecurityProtocol::Plaintext,
            Some("only [PLAINTEXT]; set inter.broker.listener.name"),
        ),
        (
            "PLAINTEXT",
            SecurityProtocol::Ssl,
            Some("to PLAINTEXT; correct listener.security.protocol.map"),
        ),
    ] {
        let mut cluster = TestCluster::new(NEW_TOPIC, pre_migration(), usize::MAX);
        let name = name.to_owned();
        Rc::get_mut(&mut cluster).unwrap().config.inter_broker_listener =
            Some(InterBrokerListener { name, protocol });
        let mut driver = MigrationDriver::new(Node(cluster));
        poll_once(driver.advance(Some(Epoch(5))));
        let progress = poll_once(driver.advance(Some(Epoch(5))));
        let blockers = join_messages(&progress.blockers);
        assert_eq!(progress.is_shadowing, expected.is_none(), "{blockers}");
        assert!(expected.is_none_or(|text| blockers.contains(text)), "{blockers}");
        assert_eq!(
            progress.broker_endpoints.is_empty(),
            expected.is_some(),
            "{blockers}"
        );
    }
}

#[test]
fn different_znode_acls_are_reported_in_the_shadow_phase_until_fixed() {
    let cluster = TestCluster::new(NEW_TOPIC, pre_migration(), usize::MAX);
    cluster.acls_differ.set(true);
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    let mut advance = || poll_once(driver.advance(Some(Epoch(5))));
    advance();
    for progress in [advance(), advance()] {
        assert!(!progress.is_shadowing);
        assert!(join_messages(&progress.blockers).contains("ACLs differ"));
    }
    cluster.acls_differ.set(false);
    cluster.elapsed.set(Duration::from_secs(60));
    assert!(advance().is_shadowing);
}

#[test]
fn only_the_first_claim_waits_for_heartbeats() {
    let cluster = TestCluster::new(NEW_TOPIC, ready(), usize::MAX);
    cluster.lacks_heartbeats.set(true);
    cluster.run_leader(5);
    assert_eq!(cluster.text("/controller"), None);

    cluster.lacks_heartbeats.set(false);
    cluster.run_leader(5);
    let claimed = cluster.version("/controller_epoch");
    assert_ne!(cluster.text("/controller"), None);

    cluster.lacks_heartbeats.set(true);
    cluster.run_leader(6);
    assert!(cluster.version("/controller_epoch") > claimed);
}
