//! A controller's transactions are applied atomically and in order.

use kraft_bridge_migration::zk::{WriteError, ZnodeConflict};

use super::controller::{Controller, create, log_end, notify, on_each_server, set, text, topic, znodes};

#[test]
fn log_end_is_recorded_with_last_transaction() {
    on_each_server(|server, _| {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        let txns: Vec<_> = (0..2000).map(|at| topic(&format!("topic-{at}"))).collect();
        controller.apply(&txns, Some(log_end(17, 48_214))).unwrap();
        let znodes = znodes(server);
        assert_eq!(
            znodes.keys().filter(|path| path.ends_with("/state")).count(),
            2000
        );
        assert_eq!(
            text(&znodes, "/migration"),
            r#"{"version":0,"kraft_controller_id":3017,"kraft_controller_epoch":17,"kraft_metadata_offset":48213,"kraft_metadata_epoch":17}"#
        );
        controller.apply(&[], Some(log_end(17, 48_300))).unwrap();
        assert!(text(&super::controller::znodes(server), "/migration").contains(":48299,"));
    });
}

#[test]
fn conflicting_transaction_is_not_applied_and_claim_survives() {
    on_each_server(|server, _| {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        controller
            .apply(
                &[vec![create("/config/topics/orders", b"{}")]],
                Some(log_end(17, 900)),
            )
            .unwrap();
        let before = znodes(server);
        let assert_conflict = |txns: &[_],
                               path: &str,
                               expected: ZnodeConflict,
                               controller: &mut Controller| {
            let written = controller.apply(txns, Some(log_end(17, 950)));
            assert!(
                matches!(&written, Err(WriteError::Mismatch { path: at, conflict: actual }) if at == path && *actual == expected),
                "{written:?}"
            );
            assert_eq!(before, znodes(server));
        };
        assert_conflict(
            &[topic("orders")],
            "/config/topics/orders",
            ZnodeConflict::NodeExists,
            &mut controller,
        );
        assert_conflict(
            &[vec![
                create("/consumers/a", b""),
                set("/config/topics/audit", b"{}"),
            ]],
            "/config/topics/audit",
            ZnodeConflict::NoNode,
            &mut controller,
        );
        let delete = kraft_bridge_migration::znode::ZnodeOp::Delete {
            path: "/config".to_owned(),
        };
        assert_conflict(
            &[vec![delete]],
            "/config",
            ZnodeConflict::NotEmpty,
            &mut controller,
        );
        controller
            .apply(&[topic("audit")], Some(log_end(17, 950)))
            .unwrap();
    });
}

#[test]
fn pipelined_transactions_after_failure_are_not_applied() {
    on_each_server(|server, _| {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        // Each transaction fills a whole request.
        let long = |at: usize| vec![create(format!("/consumers/{at}"), &[b'x'; 400_000])];
        let mut txns: Vec<_> = (0..6).map(long).collect();
        txns[3] = long(0);
        let written = controller.apply(&txns, Some(log_end(17, 950)));
        assert!(
            matches!(&written, Err(WriteError::Mismatch { path, .. }) if path == "/consumers/0"),
            "{written:?}"
        );
        let znodes = znodes(server);
        let below: Vec<&String> = znodes
            .keys()
            .filter(|path| path.starts_with("/consumers/"))
            .collect();
        assert_eq!(below, ["/consumers/0", "/consumers/1", "/consumers/2"]);
        assert!(text(&znodes, "/migration").contains(r#""kraft_metadata_offset":-1,"#));
        controller.apply(&txns[4..], None).unwrap();
    });
}

#[test]
fn notifications_are_ordered_and_atomic_with_changes() {
    on_each_server(|server, _| {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        let change = |name: &str| {
            vec![
                create(format!("/config/topics/{name}"), b"{}"),
                notify(name.as_bytes()),
            ]
        };
        controller.apply(&[change("a"), change("b")], None).unwrap();
        controller.apply(&[change("a"), change("c")], None).unwrap_err();
        controller.apply(&[change("c")], None).unwrap();
        let znodes = znodes(server);
        let notified: Vec<&[u8]> = znodes
            .iter()
            .filter(|(path, _)| path.starts_with("/config/changes/config_change_00000000"))
            .map(|(_, (data, _))| data.as_slice())
            .collect();
        assert_eq!(notified, [b"a", b"b", b"c"]);
    });
}

#[test]
fn oversized_transaction_is_rejected_and_claim_survives() {
    on_each_server(|server, _| {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        let long = vec![create("/consumers/long", &vec![b'x'; 1_200_000])];
        let rejected = controller.apply(&[long], None).unwrap_err();
        assert!(
            matches!(&rejected, WriteError::Rejected { path, problem }
                if path == "/consumers/long" && problem.contains("jute.maxbuffer")),
            "{rejected:?}"
        );
        controller.apply(&[topic("orders")], None).unwrap();
    });
}

#[test]
fn invalid_path_is_rejected() {
    on_each_server(|server, _| {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        let rejected = controller.apply(&[vec![create("/consumers/a//b", b"")]], None);
        assert!(
            matches!(&rejected, Err(WriteError::Rejected { path, .. }) if path == "/consumers/a//b"),
            "{rejected:?}"
        );
        controller.apply(&[topic("orders")], None).unwrap();
    });
}
