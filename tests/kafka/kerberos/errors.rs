//! Each failure names its cause and the configuration key, and reveals no key.

use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use kraft_bridge_harness::{Keytab, Properties, free_port, wait_for};

use super::realm::{CLIENT_KEY, LONG, Realm, TIMEOUT, fails, listener_login, run, succeeds, wait_for_log};

const LISTENER_KEY: &str = "listener.name.controller.gssapi.sasl.jaas.config: ";
const REJECTED: [&str; 2] = ["rejected authentication as", "the server's log has the cause"];

/// Returns a copy of a keytab, which does not get the principal's later keys.
fn copy(realm: &Realm, keytab: &Keytab, name: &str) -> Keytab {
    Keytab {
        path: realm.write(name, std::fs::read(&keytab.path).unwrap()).into(),
        ..keytab.clone()
    }
}

fn cache_module(options: &str) -> String {
    format!("com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true {options};")
}

/// Asserts that the output has no part of the keytab's last key, as bytes, hexadecimal or Base64.
fn assert_no_key(output: &str, keytab: &Keytab) {
    let bytes = std::fs::read(&keytab.path).unwrap();
    // An entry ends with a key of at least 16 bytes and a version of 4 bytes.
    for part in bytes[bytes.len() - 20..bytes.len() - 4].windows(9) {
        let list = format!("{part:?}").replace(['[', ']'], "");
        for text in [list, hex::encode(part), BASE64_STANDARD.encode(part)] {
            assert!(!output.contains(&text), "{output}");
        }
    }
}

#[test]
fn client_reports_wrong_keytab_service_and_kdc() {
    let mut realm = Realm::start(LONG);
    let (kafka, alice) = (realm.principal("kafka/localhost"), realm.principal("alice"));
    let (controller, port) = realm.single_controller(&kafka, Properties::new());
    let stale = copy(&realm, &alice, "stale.keytab");
    realm.kdc.rotate_key(&alice).unwrap();
    let mut output = succeeds(realm.status(port, &alice.login_module(), "kafka"));

    let at = |path| Keytab {
        path,
        ..alice.clone()
    };
    for (keytab, cause) in [
        (at(realm.path("missing")), "cannot read keyTab"),
        (at(realm.kdc.krb5_conf()), "is not a valid keytab"),
        (
            at(kafka.path.clone()),
            "has no key for alice@BRIDGE.TEST (found: kafka/localhost@",
        ),
        (stale, "stale.keytab has the current key of alice@"),
    ] {
        output += &fails(
            realm.status(port, &keytab.login_module(), "kafka"),
            &[CLIENT_KEY, cause],
        );
    }
    let unknown = [
        "hdfs/localhost",
        "not found in Kerberos database",
        "check sasl.kerberos.service.name",
    ];
    output += &fails(realm.status(port, &alice.login_module(), "hdfs"), &unknown);

    realm.kdc.stop().unwrap();
    let unreachable = [CLIENT_KEY, "Cannot contact any KDC", "kdc/krb5.conf"];
    output += &fails(realm.status(port, &alice.login_module(), "kafka"), &unreachable);
    output += &controller.output().unwrap();
    assert_no_key(&output, &alice);
    assert_no_key(&output, &kafka);
}

#[test]
fn ticket_cache_is_not_modified_and_its_expiry_is_reported() {
    let realm = Realm::start(LONG);
    let (_controller, port) = realm.single_controller(&realm.principal("kafka/localhost"), Properties::new());
    let before = std::fs::read(&realm.user_cache).unwrap();
    succeeds(realm.status(port, &cache_module(""), "kafka"));
    assert_eq!(std::fs::read(&realm.user_cache).unwrap(), before);

    let foreign = [
        CLIENT_KEY,
        "belongs to other@BRIDGE.TEST, but principal is alice@BRIDGE.TEST",
    ];
    fails(
        realm.status(port, &cache_module("principal=alice"), "kafka"),
        &foreign,
    );

    let (alice, cache) = (realm.principal("alice"), realm.path("alice.cache"));
    realm.kdc.kinit(&alice, &cache, Duration::from_secs(2)).unwrap();
    let module = cache_module(&format!("ticketCache=\"{}\"", cache.display()));
    let expired = format!("{CLIENT_KEY}the ticket of alice@BRIDGE.TEST has expired; run kinit");
    let is_reported = wait_for(TIMEOUT, || {
        let (_, output) = run(realm.status(port, &module, "kafka"));
        output.contains(&expired).then_some(()).ok_or(output)
    });
    is_reported.unwrap();
}

#[test]
fn clock_skew_is_reported() {
    let realm = Realm::start(LONG);
    let (_controller, port) = realm.single_controller(&realm.principal("kafka/localhost"), Properties::new());
    // The header of a cache holds the seconds that the library adds to the system's clock.
    let mut cache = std::fs::read(&realm.user_cache).unwrap();
    assert_eq!(cache[..8], [5, 4, 0, 12, 0, 1, 0, 8]);
    cache[8..12].copy_from_slice(&600_i32.to_be_bytes());
    std::fs::write(&realm.user_cache, cache).unwrap();
    let expected = [CLIENT_KEY, "Clock skew too great", "synchronize the clocks"];
    fails(realm.status(port, &cache_module(""), "kafka"), &expected);
}

#[test]
fn listener_logs_a_principal_that_no_rule_maps() {
    let realm = Realm::start(LONG);
    let rules = Properties::new().with("sasl.kerberos.principal.to.local.rules", "RULE:[2:$1]");
    let (mut controller, port) = realm.single_controller(&realm.principal("kafka/localhost"), rules);
    fails(
        realm.status(port, &realm.principal("alice").login_module(), "kafka"),
        &REJECTED,
    );
    wait_for_log(
        &mut controller,
        "no rule in sasl.kerberos.principal.to.local.rules maps",
    );
}

#[test]
fn listener_logs_a_stale_keytab_and_uses_its_replacement() {
    let realm = Realm::start(LONG);
    let kafka = realm.principal("kafka/localhost");
    let stale = copy(&realm, &kafka, "stale.keytab");
    let (mut controller, port) = realm.single_controller(&stale, Properties::new());
    realm.kdc.rotate_key(&kafka).unwrap();
    fails(realm.status(port, &kafka.login_module(), "kafka"), &REJECTED);
    wait_for_log(
        &mut controller,
        "stale.keytab has the current key of kafka/localhost@",
    );
    assert!(controller.output().unwrap().contains(LISTENER_KEY));

    std::fs::copy(&kafka.path, &stale.path).unwrap();
    succeeds(realm.status(port, &kafka.login_module(), "kafka"));
    assert_no_key(&controller.output().unwrap(), &kafka);
}

#[test]
fn controller_does_not_start_with_a_stale_keytab() {
    let realm = Realm::start(LONG);
    let kafka = realm.principal("kafka/localhost");
    let stale = copy(&realm, &kafka, "stale.keytab");
    realm.kdc.rotate_key(&kafka).unwrap();
    let config = realm.format(
        &realm
            .settings(1, &[free_port().unwrap()])
            .and(listener_login(&stale)),
    );
    let serve = realm.command(&format!("serve --config {}", config.display()));
    fails(serve, &[LISTENER_KEY, "Preauthentication failed", "stale.keytab"]);
}
