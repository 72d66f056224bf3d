//! Tests of claiming and releasing ZooKeeper controller leadership.

use super::*;

#[test]
fn rollback_resumes_after_crash_at_any_write() {
    for writes in 1.. {
        let cluster = TestCluster::rolling_back(writes);
        cluster.run_leader(5);
        let has_crashed = cluster.has_crashed();
        let is_released = cluster.text("/controller").is_none();
        if is_released {
            cluster.zookeeper.borrow_mut().put("/controller", BROKER, 0);
        }
        cluster.writes_left.set(usize::MAX);
        cluster.run_leader(6);

        assert!(cluster.log.borrow().features.is_rolled_back());
        assert_eq!(cluster.text("/migration"), None, "after {writes} writes");
        let controller = is_released.then(|| String::from_utf8_lossy(BROKER).into_owned());
        assert_eq!(cluster.text("/controller"), controller, "after {writes} writes");
        let configs = cluster.text("/config/topics/orders").unwrap();
        assert!(configs.contains("5000"), "{configs}");
        let state = |id| cluster.version(&format!("/brokers/topics/orders/partitions/{id}/state"));
        assert_eq!([state(0), state(1)], [Some(77), Some(3)], "after {writes} writes");
        if !has_crashed {
            assert!(
                writes > 5,
                "claim, write and release need more than {writes} writes"
            );
            return;
        }
    }
}

/// Otherwise the brokers have no controller while the migration waits.
#[test]
fn unused_claim_is_released_while_migration_waits() {
    let claimed = BEHIND
        .replace(r#""brokerid":3000"#, r#""brokerid":3001"#)
        .replace("700", "-1");
    let mut log = MetadataImage::default();
    log.replay(state(ZkMigrationState::PreMigration).into()).unwrap();
    let cluster = TestCluster::new(&claimed, log, usize::MAX);
    cluster.run_leader(5);
    assert_eq!(cluster.text("/controller"), None);
    let other_quorum = claimed.replace(r#""brokerid":3001"#, r#""brokerid":3000"#);
    let log = cluster.log.borrow().clone();
    let cluster = TestCluster::new(&other_quorum, log, usize::MAX);
    cluster.run_leader(5);
    assert!(cluster.text("/controller").is_some());
}

/// A deposed leader may claim leadership before it notices, and nothing else would release that claim.
#[test]
fn claim_after_rollback_is_released() {
    let mut log = MetadataImage::default();
    log.replay(state(ZkMigrationState::None).into()).unwrap();
    log.replay(Features::rollback_record().into()).unwrap();
    let stray = BEHIND
        .replace(r#""brokerid":3000"#, r#""brokerid":3001"#)
        .replace("700", "-1");
    let cluster = TestCluster::new(&stray, log.clone(), usize::MAX);
    cluster.run_leader(5);
    assert_eq!(
        (cluster.text("/controller"), cluster.text("/migration")),
        (None, None)
    );

    let broker_claim = stray.replace(r#""kraftControllerEpoch":4"#, r#""kraftControllerEpoch":-1"#);
    let other_copy = stray.replace("-1", "700");
    for znodes in [broker_claim, other_copy] {
        let cluster = TestCluster::new(&znodes, log.clone(), usize::MAX);
        let before = cluster.text("/controller");
        cluster.run_leader(5);
        assert_eq!(cluster.text("/controller"), before);
        assert_eq!(
            cluster.version("/controller_epoch"),
            Some(7),
            "the controller is not deposed"
        );
    }
}

/// The previous leader crashed right after its claim.
#[test]
fn claim_is_released_while_copy_is_rejected() {
    let claimed = format!(
        "{NEW_TOPIC}{}",
        r#"/controller {"version":2,"brokerid":3001,"timestamp":"1","kraftControllerEpoch":4}
/migration {"version":0,"kraft_controller_id":3001,"kraft_controller_epoch":4,"kraft_metadata_offset":-1,"kraft_metadata_epoch":-1}
"#
    );
    let cluster = TestCluster::new(&claimed, ready(), usize::MAX);
    cluster.rejects_copies.set(true);
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    let mut blockers = (0..10).flat_map(|_| poll_once(driver.advance(Some(Epoch(5)))).blockers);
    assert!(blockers.any(|blocker| blocker.message == "copy rejected"));
    assert_eq!(cluster.text("/controller"), None);
}

/// Another node may have been elected, claimed leadership and released it.
#[test]
fn claim_requires_confirmed_quorum_leadership() {
    let cluster = TestCluster::new(NEW_TOPIC, ready(), usize::MAX);
    cluster.is_deposed.set(true);
    let before = cluster.text("/controller");
    cluster.run_leader(5);
    assert_eq!(
        (cluster.text("/controller"), cluster.text("/migration")),
        (before, None)
    );
    cluster.is_deposed.set(false);
    cluster.run_leader(5);
    assert!(cluster.text("/controller").unwrap().contains("3001"));
}

/// A leader loses an AlterPartition request that is in flight at the takeover.
#[test]
fn claim_waits_while_isrs_grow() {
    let set_isr = |cluster: &TestCluster, partition: i32, isr: &str| {
        let state = format!(r#"{{"leader":1,"leader_epoch":1,"isr":{isr}}}"#);
        let path = format!("/brokers/topics/orders/partitions/{partition}/state");
        cluster.zookeeper.borrow_mut().put(&path, state.as_bytes(), 0);
    };
    let second_broker = NEW_TOPIC.lines().nth(1).unwrap().replace("ids/1", "ids/2");
    let znodes = NEW_TOPIC.replace(r#""0":[1]"#, r#""0":[1,2],"1":[1,2]"#) + &second_broker;
    let mut log = ready();
    let broker = RegisterBrokerRecord {
        broker_id: NodeId(2),
        is_migrating_zk_broker: true,
        fenced: false,
        ..Default::default()
    };
    log.replay(broker.into()).unwrap();

    for (last_isr, last_wait) in [("[1,2]", 0), ("[1]", 10)] {
        let cluster = TestCluster::new(&znodes, log.clone(), usize::MAX);
        cluster.zookeeper.borrow_mut().put("/controller", BROKER, 0);
        let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
        let mut has_claimed = |isrs: [&str; 2], seconds| {
            set_isr(&cluster, 0, isrs[0]);
            set_isr(&cluster, 1, isrs[1]);
            for step in 0..10 {
                poll_once(driver.advance(Some(Epoch(5))));
                let pause = Duration::from_secs(if step == 3 { seconds } else { 0 });
                cluster.elapsed.update(|elapsed| elapsed + pause);
            }
            cluster.text("/migration").is_some()
        };

        assert!(!has_claimed(["[1]", "[1]"], 8));
        assert!(!has_claimed(["[1,2]", "[1]"], 8));
        assert!(has_claimed(["[1,2]", last_isr], last_wait));
    }
}

/// Kafka 3.6 acknowledges a config that it writes after the claim.
#[test]
fn slow_write_of_the_deposed_controller_is_copied() {
    let cluster = TestCluster::new(NEW_TOPIC, ready(), usize::MAX);
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    let mut advance = || {
        let progress = poll_once(driver.advance(Some(Epoch(5))));
        cluster.elapsed.update(|elapsed| elapsed + progress.poll_interval);
    };
    while cluster.propagated_offset().is_none() {
        advance();
    }
    let written_at = cluster.elapsed.get() + Duration::from_secs(1);
    while cluster.elapsed.get() < written_at {
        advance();
    }

    let configs = br#"{"version":1,"config":{"retention.ms":"5000"}}"#;
    cluster
        .zookeeper
        .borrow_mut()
        .put("/config/topics/orders", configs, 0);
    (0..50).for_each(|_| advance());

    let log = cluster.log.borrow();
    assert_eq!(log.features.migration_state, Some(ZkMigrationState::Migration));
    assert_eq!(
        log.configs.get(ConfigResource::Topic, "orders").unwrap()["retention.ms"],
        "5000"
    );
}
