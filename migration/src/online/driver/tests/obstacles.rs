//! What keeps a cluster from being taken over.

use kraft_bridge_config::InterBrokerListener;
use kraft_bridge_metadata::records::SecurityProtocol;

use super::*;

#[test]
fn acls_that_nobody_would_heed_are_in_the_way() {
    let znodes = format!(
        "{NEW_TOPIC}{}",
        r#"/kafka-acl/Topic/orders {"version":1,"acls":[{"principal":"User:a","permissionType":"Deny","operation":"Read","host":"*"}]}"#
    );
    for forgets_acls in [false, true] {
        let mut log = MetadataImage::default();
        log.replay(state(MigrationState::PreMigration).into()).unwrap();
        let mut world = World::new(&znodes, log, usize::MAX);
        Rc::get_mut(&mut world).unwrap().terms.forgets_acls = forgets_acls;
        let mut driver = Driver::new(Node(world));
        at_once(driver.advance(Some(Epoch(5))));
        let obstacles = at_once(driver.advance(Some(Epoch(5)))).obstacles;
        let tells_of_it = obstacles
            .iter()
            .any(|obstacle| obstacle.contains("authorizer.class.name"));
        assert_eq!(tells_of_it, forgets_acls, "{obstacles:?}");
    }
}

#[test]
fn what_brokers_in_kraft_mode_would_not_bear_is_in_the_way() {
    for (path, config, code) in [
        ("/config/ips/10.0.0.1", r#""connection_creation_rate":"10""#, None),
        (
            "/config/ips/no-such-host",
            r#""connection_creation_rate":"10""#,
            Some("quota-of-no-address"),
        ),
        (
            "/config/topics/orders",
            r#""retention.ms":"soon""#,
            Some("topic-config-refused"),
        ),
    ] {
        let znodes = format!(r#"{NEW_TOPIC}{path} {{"version":1,"config":{{{config}}}}}"#);
        let mut driver = Driver::new(Node(World::new(&znodes, awaiting(), usize::MAX)));
        at_once(driver.advance(Some(Epoch(5))));
        let obstacles = at_once(driver.advance(Some(Epoch(5)))).obstacles.join("; ");
        match code {
            Some(code) => assert!(obstacles.contains(code), "{obstacles}"),
            None => assert!(!obstacles.contains("stand in the way"), "{obstacles}"),
        }
    }
}

#[test]
fn partitions_that_no_controller_in_kraft_mode_would_make_are_in_the_way() {
    for (replicas, code) in [
        ("[1,1]", "duplicate-replica"),
        ("[-1,1]", "negative-broker-id"),
        ("[]", "partition-without-replicas"),
    ] {
        let znodes = NEW_TOPIC.replace("[1]", replicas);
        let mut driver = Driver::new(Node(World::new(&znodes, ready(), usize::MAX)));
        at_once(driver.advance(Some(Epoch(5))));
        let obstacles = at_once(driver.advance(Some(Epoch(5)))).obstacles.join("; ");
        assert!(obstacles.contains(code), "{obstacles}");
    }
}

/// The brokers' controller takes it from a client while it is deposed.
#[test]
fn what_zookeeper_gets_when_the_role_is_taken_already_is_in_the_way_as_well() {
    let world = World::new(NEW_TOPIC, ready(), usize::MAX);
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    while world.text("/controller").is_none() {
        at_once(driver.advance(Some(Epoch(5))));
    }
    let configs = br#"{"version":1,"config":{"retention.ms":"soon"}}"#;
    world
        .zookeeper
        .borrow_mut()
        .put("/config/topics/orders", configs, 0);
    let mut obstacles = (0..20).flat_map(|_| at_once(driver.advance(Some(Epoch(5)))).obstacles);
    assert!(obstacles.any(|obstacle| obstacle.contains("topic-config-refused")));
    drop(obstacles);
    let state = world.log.borrow().features.migration_state;
    assert_eq!(state, Some(MigrationState::PreMigration));
    assert_eq!(
        world.text("/controller"),
        None,
        "the brokers choose one of their own"
    );
}

/// Brokers of both clusters may have the same ids.
#[test]
fn a_zookeeper_of_another_cluster_is_left_alone() {
    let znodes = format!(r#"{NEW_TOPIC}/cluster/id {{"version":"1","id":"staging"}}"#);
    for own in ["staging", "production"] {
        let mut world = World::new(&znodes, ready(), usize::MAX);
        own.clone_into(&mut Rc::get_mut(&mut world).unwrap().terms.cluster_id);
        let mut driver = Driver::new(Node(Rc::clone(&world)));
        let mut obstacles = (0..20).flat_map(|_| at_once(driver.advance(Some(Epoch(5)))).obstacles);
        let is_other = obstacles.any(|obstacle| obstacle.contains("zookeeper.connect"));
        drop(obstacles);
        assert_eq!(is_other, own == "production");
        assert_eq!(world.text("/controller").is_none(), is_other);
    }
}

/// A controller that leads later may have another path in its file.
#[test]
fn another_cluster_is_left_alone_after_the_copy_as_well() {
    let znodes = format!(r#"{BEHIND}/cluster/id {{"version":"1","id":"staging"}}"#);
    let log = Pair::equal(&Znodes::parse(BEHIND), Side::DualWrite);
    let mut world = World::new(&znodes, log.replay().image().clone(), usize::MAX);
    "production".clone_into(&mut Rc::get_mut(&mut world).unwrap().terms.cluster_id);
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    let mut obstacles = (0..5).flat_map(|_| at_once(driver.advance(Some(Epoch(5)))).obstacles);
    assert!(obstacles.any(|obstacle| obstacle.contains("zookeeper.connect")));
    drop(obstacles);
    assert_eq!(world.version("/controller_epoch"), Some(7));
}

/// They would have no controller from then on.
#[test]
fn brokers_that_would_not_heed_these_controllers_keep_their_own() {
    let world = World::new(NEW_TOPIC, ready(), usize::MAX);
    *world.unheeded_by.borrow_mut() = Some(Unheeded {
        broker: NodeId(1),
        problem: "CLUSTER_AUTHORIZATION_FAILED".to_owned(),
    });
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    let mut obstacles = (0..20).flat_map(|_| at_once(driver.advance(Some(Epoch(5)))).obstacles);
    assert!(obstacles.any(|obstacle| obstacle.contains("super.users")));
    drop(obstacles);
    assert_eq!(world.text("/controller"), None);

    *world.unheeded_by.borrow_mut() = None;
    world.is_led_in(5);
    assert_ne!(world.text("/controller"), None);
}

/// Brokers would set aside all that they have of the topic.
#[test]
fn a_topic_that_has_lost_its_id_is_in_the_way() {
    const STATE: &str = r#"/brokers/topics/paid/partitions/0/state {"leader":1,"leader_epoch":0,"isr":[1]}"#;
    let lost = format!(
        r#"{NEW_TOPIC}/brokers/topics/paid {{"version":2,"partitions":{{"0":[1]}}}}
{STATE}"#
    );
    let had_none = lost.replace(r#""topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","#, "");
    let gets_one_yet = lost.replace(STATE, "");
    for (znodes, is_lost) in [(lost, true), (had_none, false), (gets_one_yet, false)] {
        let world = World::new(&znodes, ready(), usize::MAX);
        let mut driver = Driver::new(Node(Rc::clone(&world)));
        let mut obstacles = (0..20).flat_map(|_| at_once(driver.advance(Some(Epoch(5)))).obstacles);
        let is_told = obstacles.any(|obstacle| obstacle.contains("/brokers/topics/paid"));
        drop(obstacles);
        assert_eq!(is_told, is_lost, "{znodes}");
        assert_eq!(world.text("/controller").is_none(), is_lost);
    }
}

#[test]
fn empty_migration_and_controller_znodes_are_overwritten() {
    let world = World::new(
        &format!("{NEW_TOPIC}/migration\n/controller\n"),
        ready(),
        usize::MAX,
    );
    world.is_led_in(5);
    let migration = world.text("/migration").unwrap();
    assert!(
        migration.contains(r#""kraft_metadata_offset":719"#),
        "{migration}"
    );
    assert!(world.text("/controller").unwrap().contains("3001"));
}

#[test]
fn topic_named_like_the_metadata_log_blocks_the_copy() {
    let world = World::new(
        &NEW_TOPIC.replace("orders", "__cluster_metadata"),
        ready(),
        usize::MAX,
    );
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    let mut blockers = (0..10).flat_map(|_| at_once(driver.advance(Some(Epoch(5)))).obstacles);
    assert!(blockers.any(|blocker| blocker.contains("reserved-topic-name")));
    assert_eq!(world.text("/migration"), None);
}

#[test]
fn chroot_without_a_cluster_is_not_shadowed() {
    for znodes in ["", "/other-application data"] {
        let mut driver = Driver::new(Node(World::new(znodes, awaiting(), usize::MAX)));
        at_once(driver.advance(Some(Epoch(5))));
        let progress = at_once(driver.advance(Some(Epoch(5))));
        assert!(!progress.shadows);
        let obstacles = progress.obstacles.join("; ");
        assert!(obstacles.contains("contains no Kafka cluster"), "{obstacles}");
    }
}

#[test]
fn shadow_reports_live_brokers_of_its_own_cluster_only() {
    let znodes = format!(r#"{NEW_TOPIC}/cluster/id {{"version":"1","id":"staging"}}"#);
    for (own, expected) in [("staging", vec![NodeId(1)]), ("production", Vec::new())] {
        let mut world = World::new(&znodes, awaiting(), usize::MAX);
        own.clone_into(&mut Rc::get_mut(&mut world).unwrap().terms.cluster_id);
        let mut driver = Driver::new(Node(world));
        at_once(driver.advance(Some(Epoch(5))));
        assert_eq!(at_once(driver.advance(Some(Epoch(5)))).live_brokers, expected);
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
        let mut world = World::new(NEW_TOPIC, awaiting(), usize::MAX);
        let name = name.to_owned();
        Rc::get_mut(&mut world).unwrap().terms.inter_broker_listener =
            Some(InterBrokerListener { name, protocol });
        let mut driver = Driver::new(Node(world));
        at_once(driver.advance(Some(Epoch(5))));
        let progress = at_once(driver.advance(Some(Epoch(5))));
        let blockers = progress.obstacles.join("; ");
        assert_eq!(progress.shadows, expected.is_none(), "{blockers}");
        assert!(expected.is_none_or(|text| blockers.contains(text)), "{blockers}");
    }
}
