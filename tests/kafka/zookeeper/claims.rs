//! Claiming, keeping, losing and releasing ZooKeeper controller leadership.

use kraft_bridge_harness::versions::ZOOKEEPER_NEWEST;
use kraft_bridge_harness::{Product, ZookeeperOptions};
use kraft_bridge_migration::zk::{LeadershipClaim, WriteError};
use kraft_bridge_protocol::{Epoch, NodeId};

use super::common::{Writer, start};
use super::controller::{Controller, elect, log_end, on_each_server, text, topic, znodes};

#[test]
fn claim_replaces_broker_and_outlives_both_sessions() {
    on_each_server(|server, _| {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        let claim = controller.claim().unwrap();
        assert_eq!(
            claim,
            LeadershipClaim {
                controller_epoch: 8,
                log_end: None
            }
        );
        drop(controller);
        let znodes = znodes(server);
        assert_eq!(
            text(&znodes, "/controller"),
            r#"{"version":2,"brokerid":3017,"timestamp":"1719000999000","kraftControllerEpoch":17}"#
        );
        assert_eq!(znodes["/controller"].1.ephemeral_owner, 0);
        assert_eq!(text(&znodes, "/controller_epoch"), "8");
        assert!(
            text(&znodes, "/migration").contains(r#""kraft_controller_id":3017,"kraft_controller_epoch":17"#)
        );
        assert!(znodes.contains_key("/config/ips") && znodes.contains_key("/admin/delete_topics"));
    });
}

#[test]
fn second_claim_by_same_leader_keeps_progress() {
    on_each_server(|server, _| {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        controller
            .apply(&[topic("orders")], Some(log_end(17, 900)))
            .unwrap();
        let before = znodes(server);
        let claim = controller.claim().unwrap();
        assert_eq!(
            claim,
            LeadershipClaim {
                controller_epoch: 8,
                log_end: Some(log_end(17, 900))
            }
        );
        let after = znodes(server);
        for path in ["/controller", "/migration"] {
            assert_eq!(before[path], after[path]);
        }
        controller.apply(&[topic("audit")], None).unwrap();
    });
}

#[test]
fn deposed_controller_is_fenced_and_cannot_reclaim() {
    on_each_server(|server, _| {
        let mut old = Controller::open(&server.zookeeper.address, 17);
        old.claim().unwrap();
        old.apply(&[topic("orders")], Some(log_end(17, 900))).unwrap();
        let mut new = Controller::open(&server.zookeeper.address, 18);
        let claim = new.claim().unwrap();
        assert_eq!(
            (claim.controller_epoch, claim.log_end),
            (9, Some(log_end(17, 900)))
        );
        let before = znodes(server);

        let written = old.apply(&[topic("audit")], Some(log_end(17, 950)));
        assert!(matches!(written, Err(WriteError::Fenced)), "{written:?}");
        let claimed = old.claim();
        assert!(
            matches!(
                claimed,
                Err(WriteError::Superseded {
                    node: NodeId(3018),
                    epoch: Epoch(18)
                })
            ),
            "{claimed:?}"
        );
        let written = old.apply(&[], Some(log_end(17, 950)));
        assert!(matches!(written, Err(WriteError::Fenced)), "{written:?}");
        assert!(matches!(old.release(true), Err(WriteError::Superseded { .. })));

        assert_eq!(before, znodes(server));
        new.apply(&[topic("audit")], Some(log_end(18, 951))).unwrap();
    });
}

#[test]
fn fenced_writer_leaves_a_prefix_of_its_transactions() {
    on_each_server(|server, _| {
        let mut old = Controller::open(&server.zookeeper.address, 17);
        old.claim().unwrap();
        let mut new = Controller::open(&server.zookeeper.address, 18);
        let (started_tx, started) = std::sync::mpsc::channel();
        let writing = std::thread::spawn(move || {
            let mut written = 0;
            while old.apply(&[topic(&format!("t{written}"))], None).is_ok() {
                written += 1;
                if written == 10 {
                    started_tx.send(()).unwrap();
                }
            }
            let txns: Vec<_> = (0..10).map(|index| topic(&format!("late{index}"))).collect();
            (written, old.apply(&txns, None))
        });
        started.recv().unwrap();
        new.claim().unwrap();
        let after_claim = znodes(server);
        let (written, late) = writing.join().unwrap();
        assert!(matches!(late, Err(WriteError::Fenced)), "{late:?}");
        assert_eq!(after_claim, znodes(server), "no write is applied after the claim");
        let states = |path: &&String| path.ends_with("/state");
        assert_eq!(after_claim.keys().filter(states).count(), written);
    });
}

#[test]
fn release_returns_leadership_and_optionally_deletes_marker() {
    on_each_server(|server, broker| {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        controller.release(false).unwrap();
        let released = znodes(server);
        assert!(!released.contains_key("/controller") && released.contains_key("/migration"));
        let written = controller.apply(&[topic("orders")], None);
        assert!(matches!(written, Err(WriteError::Fenced)), "{written:?}");

        broker.delete("/controller_epoch");
        elect(broker);
        controller.release(true).unwrap();
        let cleaned = znodes(server);
        assert!(cleaned.contains_key("/controller") && !cleaned.contains_key("/migration"));

        let resumed = Controller::open(&server.zookeeper.address, 18).resume();
        assert!(matches!(resumed, Err(WriteError::RolledBack)), "{resumed:?}");
        assert_eq!(cleaned, znodes(server), "a broker stays the controller");
    });
}

#[test]
fn rollback_requires_full_sync_and_is_marked_until_cleanup() {
    on_each_server(|server, _| {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        let early = controller.roll_back(log_end(17, 900));
        assert!(matches!(early, Err(WriteError::Fenced)), "{early:?}");
        controller.claim().unwrap();
        controller
            .apply(&[topic("orders")], Some(log_end(17, 900)))
            .unwrap();
        controller.roll_back(log_end(17, 900)).unwrap();
        assert!(!znodes(server).contains_key("/controller"));
        let mut next = Controller::open(&server.zookeeper.address, 18);
        let resumed = next.resume();
        assert!(matches!(resumed, Err(WriteError::RolledBack)), "{resumed:?}");
        next.release_stale().unwrap();
        assert!(!znodes(server).contains_key("/migration"));
    });
}

#[test]
fn claim_fails_without_controller_epoch() {
    let server = start(Product::Zookeeper, ZOOKEEPER_NEWEST, &ZookeeperOptions::default());
    let claimed = Controller::open(&server.zookeeper.address, 17).claim();
    assert!(
        matches!(claimed, Err(WriteError::NoControllerEpoch)),
        "{claimed:?}"
    );
}

#[test]
fn zookeeper_3_4_is_rejected_and_left_unchanged() {
    let server = start(Product::Zookeeper, "3.4.14", &ZookeeperOptions::default());
    let broker = Writer::open(&server.zookeeper.address);
    elect(&broker);
    let before = znodes(&server);
    let claimed = Controller::open(&server.zookeeper.address, 17)
        .claim()
        .unwrap_err()
        .to_string();
    assert!(
        claimed.contains("ZooKeeper 3.5 or later is required"),
        "{claimed}"
    );
    assert_eq!(before, znodes(&server));
}
