//! Units that a controller writes: whole, in order, and nothing else.

use kraft_bridge_migration::zk::{Found, WriteError};

use crate::controlling::{Controller, create, log_end, notify, on_each_server, set, text, topic, znodes};

#[test]
fn many_units_come_in_and_with_the_last_of_them_the_end_of_the_log() {
    on_each_server(|server, _| {
        let mut ours = Controller::open(&server.zookeeper.address, 17);
        ours.claim().unwrap();
        let units: Vec<_> = (0..2000).map(|at| topic(&format!("topic-{at}"))).collect();
        ours.apply(&units, Some(log_end(17, 48_214))).unwrap();
        let znodes = znodes(server);
        assert_eq!(
            znodes.keys().filter(|path| path.ends_with("/state")).count(),
            2000
        );
        assert_eq!(
            text(&znodes, "/migration"),
            r#"{"version":0,"kraft_controller_id":3017,"kraft_controller_epoch":17,"kraft_metadata_offset":48213,"kraft_metadata_epoch":17}"#
        );
        ours.apply(&[], Some(log_end(17, 48_300))).unwrap();
        assert!(text(&crate::controlling::znodes(server), "/migration").contains(":48299,"));
    });
}

#[test]
fn a_unit_that_meets_something_else_is_not_in_at_all_and_the_next_plan_is() {
    on_each_server(|server, _| {
        let mut ours = Controller::open(&server.zookeeper.address, 17);
        ours.claim().unwrap();
        ours.apply(
            &[vec![create("/config/topics/orders", b"{}")]],
            Some(log_end(17, 900)),
        )
        .unwrap();
        let before = znodes(server);
        let is_met = |units: &[_], path: &str, found: Found, ours: &mut Controller| {
            let written = ours.apply(units, Some(log_end(17, 950)));
            assert!(
                matches!(&written, Err(WriteError::Mismatch { path: at, found: what }) if at == path && *what == found),
                "{written:?}"
            );
            assert_eq!(before, znodes(server));
        };
        is_met(
            &[topic("orders")],
            "/config/topics/orders",
            Found::Znode,
            &mut ours,
        );
        is_met(
            &[vec![
                create("/consumers/a", b""),
                set("/config/topics/audit", b"{}"),
            ]],
            "/config/topics/audit",
            Found::Nothing,
            &mut ours,
        );
        let delete = kraft_bridge_migration::znode::Operation::Delete {
            path: "/config".to_owned(),
        };
        is_met(&[vec![delete]], "/config", Found::Children, &mut ours);
        ours.apply(&[topic("audit")], Some(log_end(17, 950))).unwrap();
    });
}

#[test]
fn units_behind_one_that_fails_are_not_in_even_if_they_were_under_way() {
    on_each_server(|server, _| {
        let mut ours = Controller::open(&server.zookeeper.address, 17);
        ours.claim().unwrap();
        // Each fills a request of its own.
        let long = |at: usize| vec![create(format!("/consumers/{at}"), &[b'x'; 400_000])];
        let mut units: Vec<_> = (0..6).map(long).collect();
        units[3] = long(0);
        let written = ours.apply(&units, Some(log_end(17, 950)));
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
        ours.apply(&units[4..], None).unwrap();
    });
}

#[test]
fn brokers_are_notified_in_order_together_with_what_has_changed() {
    on_each_server(|server, _| {
        let mut ours = Controller::open(&server.zookeeper.address, 17);
        ours.claim().unwrap();
        let change = |name: &str| {
            vec![
                create(format!("/config/topics/{name}"), b"{}"),
                notify(name.as_bytes()),
            ]
        };
        ours.apply(&[change("a"), change("b")], None).unwrap();
        ours.apply(&[change("a"), change("c")], None).unwrap_err();
        ours.apply(&[change("c")], None).unwrap();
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
fn a_unit_that_is_longer_than_servers_take_is_refused_and_those_after_it_can_be_written() {
    on_each_server(|server, _| {
        let mut ours = Controller::open(&server.zookeeper.address, 17);
        ours.claim().unwrap();
        let long = vec![create("/consumers/long", &vec![b'x'; 1_200_000])];
        let refused = ours.apply(&[long], None).unwrap_err();
        assert!(
            matches!(&refused, WriteError::Refused { path, problem }
                if path == "/consumers/long" && problem.contains("jute.maxbuffer")),
            "{refused:?}"
        );
        ours.apply(&[topic("orders")], None).unwrap();
    });
}

#[test]
fn a_path_that_no_znode_can_have_is_refused() {
    on_each_server(|server, _| {
        let mut ours = Controller::open(&server.zookeeper.address, 17);
        ours.claim().unwrap();
        let refused = ours.apply(&[vec![create("/consumers/a//b", b"")]], None);
        assert!(
            matches!(&refused, Err(WriteError::Refused { path, .. }) if path == "/consumers/a//b"),
            "{refused:?}"
        );
        ours.apply(&[topic("orders")], None).unwrap();
    });
}
