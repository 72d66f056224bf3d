//! Lost responses and delayed requests: every write in flight is applied at most once.

use std::time::Duration;

use kraft_bridge_harness::Proxy;
use kraft_bridge_migration::zk::WriteError;

use super::common::{Server, options};
use super::controller::{Controller, create, log_end, notify, on_each_server, text, topic, znodes};

#[expect(
    clippy::disallowed_methods,
    reason = "the test polls until a request is applied"
)]
fn wait_until(condition: impl Fn() -> bool) {
    while !condition() {
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Runs `action` while responses are dropped, and cuts the connection once `has_arrived` is true.
fn with_responses_dropped<T: Send>(
    proxy: &Proxy,
    action: impl FnOnce() -> T + Send,
    has_arrived: impl Fn() -> bool,
) -> T {
    proxy.mute();
    std::thread::scope(|scope| {
        let running = scope.spawn(action);
        wait_until(has_arrived);
        proxy.cut();
        running.join().unwrap()
    })
}

#[test]
fn claim_is_applied_once_despite_lost_responses() {
    on_each_server(|server, _| {
        let proxy = Proxy::start(&server.zookeeper.address).unwrap();
        for attempt in 0..12 {
            let mut controller = Controller::open(&proxy.address, 17 + attempt);
            let claim = std::thread::scope(|scope| {
                let claiming = scope.spawn(|| controller.claim().unwrap());
                pause(u64::try_from(attempt).unwrap());
                proxy.mute();
                pause(20);
                proxy.cut();
                claiming.join().unwrap()
            });
            assert_eq!(claim.controller_epoch, 8 + attempt);
            let epoch = text(&znodes(server), "/controller_epoch");
            assert_eq!(epoch, claim.controller_epoch.to_string());
            controller
                .apply(&[topic(&format!("orders-{attempt}"))], None)
                .unwrap();
        }
    });
}

#[test]
fn renewed_claim_fences_writes_in_flight() {
    on_each_server(|server, _| {
        let proxy = Proxy::start(&server.zookeeper.address).unwrap();
        let mut before = Controller::open(&proxy.address, 17);
        before.claim().unwrap();
        proxy.hold();
        let late = std::thread::scope(|scope| {
            let writing = scope.spawn(|| before.apply(&[topic("orders")], None));
            pause(200);
            Controller::open(&server.zookeeper.address, 17).claim().unwrap();
            proxy.deliver();
            writing.join().unwrap()
        });
        assert!(matches!(late, Err(WriteError::Fenced)), "{late:?}");
        assert!(!znodes(server).contains_key("/brokers/topics/orders"));
    });
}

#[test]
fn transaction_with_lost_response_is_applied_once() {
    on_each_server(|server, _| {
        let proxy = Proxy::start(&server.zookeeper.address).unwrap();
        let mut controller = Controller::open(&proxy.address, 17);
        controller.claim().unwrap();
        let txn = vec![create("/config/topics/orders", b"{}"), notify(b"orders")];
        let written = with_responses_dropped(
            &proxy,
            || controller.apply(&[txn], Some(log_end(17, 900))),
            || znodes(server).contains_key("/config/topics/orders"),
        );
        written.unwrap();
        let after = znodes(server);
        assert!(after.contains_key("/config/changes/config_change_0000000000"));
        assert!(!after.contains_key("/config/changes/config_change_0000000001"));
        assert!(text(&after, "/migration").contains(":899,"));
        controller.apply(&[topic("audit")], None).unwrap();
    });
}

/// Writes many requests of notifications while `disturb` runs, and asserts each exists once, in order.
fn assert_once_and_in_order(server: &Server, proxy: &Proxy, controller: &mut Controller, disturb: impl Fn()) {
    const TXNS: usize = 600;
    let numbered = |at: usize| format!("{at:0>60000}");
    let txns: Vec<_> = (0..TXNS)
        .map(|at| vec![notify(numbered(at).as_bytes())])
        .collect();
    std::thread::scope(|scope| {
        let writing = scope.spawn(|| controller.apply(&txns, Some(log_end(17, 900))).unwrap());
        while !writing.is_finished() {
            disturb();
        }
        proxy.open();
        writing.join().unwrap();
    });
    let znodes = znodes(server);
    let changes = znodes
        .iter()
        .filter(|(path, _)| path.starts_with("/config/changes/"))
        .map(|(_, (data, _))| String::from_utf8_lossy(data).trim_start_matches('0').to_owned());
    let expected = (0..TXNS).map(|at| at.to_string().trim_start_matches('0').to_owned());
    assert!(changes.eq(expected));
    assert!(text(&znodes, "/migration").contains(":899,"));
}

#[expect(clippy::disallowed_methods, reason = "connections are cut at arbitrary times")]
fn pause(millis: u64) {
    std::thread::sleep(Duration::from_millis(millis));
}

#[test]
fn repeated_disconnects_lose_and_repeat_nothing() {
    on_each_server(|server, broker| {
        let proxy = Proxy::start(&server.zookeeper.address).unwrap();
        let mut controller = Controller::open(&proxy.address, 17);
        controller.claim().unwrap();
        let written = std::cell::Cell::new(0);
        assert_once_and_in_order(server, &proxy, &mut controller, || {
            pause(60);
            // Wait for progress, which is slow on a busy machine. The wait is bounded, because the writes
            // end.
            let writes = || broker.version("/migration");
            (0..100)
                .take_while(|_| writes() == written.get())
                .for_each(|_| pause(10));
            written.set(writes());
            proxy.mute();
            pause(10);
            proxy.cut();
        });
    });
}

#[test]
fn session_expiry_loses_and_repeats_nothing() {
    on_each_server(|server, _| {
        let proxy = Proxy::start(&server.zookeeper.address).unwrap();
        let mut options = options(&proxy.address);
        options.session_timeout = Duration::from_secs(1);
        let mut controller = Controller::open_with(options, false, 17).unwrap();
        controller.claim().unwrap();
        let is_first = std::cell::Cell::new(true);
        assert_once_and_in_order(server, &proxy, &mut controller, || {
            pause(50);
            if is_first.replace(false) {
                proxy.close();
                pause(3000);
                proxy.open();
            }
        });
    });
}
