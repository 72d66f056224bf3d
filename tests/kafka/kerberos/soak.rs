//! KDC outages.

use std::net::TcpListener;

use kraft_bridge_harness::{Process, Properties, free_port, pause, wait_for};

use super::realm::{CLIENT_KEY, ELECTED, LONG, Realm, SHORT, TIMEOUT, fails, listener_login, wait_for_log};

/// Waits until the logs show more than `known` elections, and returns their number.
fn wait_for_election(nodes: [&Process; 2], known: usize) -> usize {
    let logs = || nodes.map(|node| node.output().unwrap()).concat();
    let elections = || logs().matches(ELECTED).count();
    wait_for(TIMEOUT, || (elections() > known).then_some(()).ok_or_else(logs)).unwrap();
    elections()
}

#[test]
#[ignore = "waits for timeouts: ./test soak kerberos"]
fn expired_ticket_is_replaced_after_kdc_outage_and_key_rotation() {
    let mut realm = Realm::start(SHORT);
    let ports = [free_port().unwrap(), free_port().unwrap()];
    // With a service name for each node, the KDC's log shows which node obtained a ticket.
    let keytabs = [realm.principal("one/localhost"), realm.principal("two/localhost")];
    let configs = [(1, "two"), (2, "one")].map(|(id, peer)| {
        let settings = realm.settings(id, &ports).and(listener_login(&keytabs[id - 1]));
        realm.format(&settings.with("sasl.kerberos.service.name", peer))
    });
    let [mut first, second] = configs.each_ref().map(|config| realm.serve(config, ""));
    let elections = wait_for_election([&first, &second], 0);

    second.kill().unwrap();
    realm.kdc.rotate_key(&keytabs[0]).unwrap();
    pause(SHORT);
    let tickets = realm.kdc.issued_tickets(&keytabs[0]).unwrap();
    first.signal("STOP").unwrap();
    let mut second = realm.serve(&configs[1], "");
    second
        .wait_until(TIMEOUT, |log| Ok(log.matches("Listening").count() == 2))
        .unwrap();
    realm.kdc.stop().unwrap();
    first.signal("CONT").unwrap();
    wait_for_log(&mut first, "Cannot contact any KDC");

    realm.kdc.resume().unwrap();
    wait_for_election([&first, &second], elections);
    let has_new_ticket = || realm.kdc.issued_tickets(&keytabs[0]).unwrap() > tickets;
    wait_for(TIMEOUT, || {
        has_new_ticket().then_some(()).ok_or("no new ticket".to_owned())
    })
    .unwrap();
}

#[test]
#[ignore = "waits for timeouts: ./test soak kerberos"]
fn kdc_that_does_not_respond_is_reported() {
    let mut realm = Realm::start(LONG);
    let kafka = realm.principal("kafka/localhost");
    let (_controller, port) = realm.single_controller(&kafka, Properties::new());
    realm.kdc.stop().unwrap();
    let _silent = TcpListener::bind(realm.kdc.address()).unwrap();
    let status = realm.status(port, &kafka.login_module(), "kafka");
    fails(status, &[CLIENT_KEY, "the KDC did not respond"]);
}
