//! Kerberos to a real ZooKeeper server.

use std::time::Duration;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{Keytab, Product, Zookeeper, free_port, wait_for};
use zookeeper_client::{Acl, Acls, AuthId, CreateMode, Permission};

use super::realm::{LONG, Realm, SHORT, TIMEOUT, fails, run, succeeds, wait_for_log};
use crate::CLUSTER_ID;
use crate::zookeeper::common::{Server, Writer, start};

/// Starts a server. Returns it and its address, with the host name of its principal.
fn start_server(realm: &Realm, service: &Keytab, is_required: bool) -> (Server, String) {
    let options = realm.kdc.zookeeper_options(service, is_required).unwrap();
    let server = start(Product::Kafka, KAFKA_3_9, &options);
    let address = server.zookeeper.address.replace("127.0.0.1", "localhost");
    (server, address)
}

#[test]
fn capture_authenticates_or_reports_the_cause() {
    let mut realm = Realm::start(LONG);
    let (service, client) = (realm.principal("zk/localhost"), realm.principal("client"));
    let (_server, address) = start_server(&realm, &service, true);
    let jaas = realm.write("jaas.conf", client.jaas_section("Client"));
    let capture = |realm: &Realm, service: &str| {
        let output = realm.path("cluster.capture").display().to_string();
        let mut command = realm.command(&format!(
            "capture --from zk://{address} --zookeeper-jaas {jaas} --output {output}"
        ));
        command.env(
            "KAFKA_OPTS",
            format!(
                "{} -Dzookeeper.sasl.client.username={service}",
                realm.kdc.jvm_option()
            ),
        );
        command
    };
    let section = "jaas.conf: section Client: ";
    succeeds(capture(&realm, "zk"));
    std::fs::remove_file(realm.path("cluster.capture")).unwrap();

    assert_ticket_is_delegated_only_to_a_trusted_server(&realm, &service, &client, || {
        let output = succeeds(capture(&realm, "zk"));
        std::fs::remove_file(realm.path("cluster.capture")).unwrap();
        output
    });

    let unknown = [
        section,
        "not found in Kerberos database",
        "zookeeper.sasl.client.username",
    ];
    fails(capture(&realm, "zookeeper"), &unknown);
    realm.principal("impostor/localhost");
    fails(
        capture(&realm, "impostor"),
        &[section, "the servers rejected the Kerberos ticket of client@"],
    );
    realm.kdc.stop().unwrap();
    fails(capture(&realm, "zk"), &[section, "Cannot contact any KDC"]);
}

/// Runs `capture` with a forwardable ticket from `kinit`, then restores the JAAS file.
fn assert_ticket_is_delegated_only_to_a_trusted_server(
    realm: &Realm,
    service: &Keytab,
    client: &Keytab,
    capture: impl Fn() -> String,
) {
    let warning = "Delegating a forwardable Kerberos ticket";
    let module = "com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true;";
    realm.write("jaas.conf", format!("Client {{ {module} }};"));
    realm.kdc.kinit(client, &realm.user_cache, LONG).unwrap();
    let issued = || realm.kdc.issued_tickets(client).unwrap();
    let before = issued();
    assert!(!capture().contains(warning));
    assert_eq!(issued(), before);

    realm.kdc.trust_for_delegation(service).unwrap();
    assert!(capture().contains(warning));
    assert!(issued() > before);
    realm.write("jaas.conf", client.jaas_section("Client"));
}

#[test]
fn controller_reconnects_with_its_zookeeper_principal_after_expiry() {
    let realm = Realm::start(SHORT);
    let [service, kafka, client] =
        ["zookeeper/localhost", "kafka/localhost", "client"].map(|name| realm.principal(name));
    let (mut server, address) = start_server(&realm, &service, false);
    let writer = Writer::open(&address);
    let id = format!(r#"{{"version":"1","id":"{CLUSTER_ID}"}}"#);
    writer.create([
        ("/cluster", &b""[..]),
        ("/cluster/id", id.as_bytes()),
        ("/config", b""),
    ]);
    let only_client = [Acl::new(Permission::ALL, AuthId::new("sasl", &client.principal))];
    writer.create_with(
        CreateMode::Persistent,
        Acls::new(&only_client),
        [("/config/users", &b""[..])],
    );
    drop(writer);

    let capture = format!(
        "capture --from zk://{address} --output {}",
        realm.path("anonymous").display()
    );
    let (code, output) = run(realm.command(&capture));
    assert_eq!(code, Some(1), "{output}");
    assert!(
        output.contains("1 znode could not be read") && output.contains("/config/users"),
        "{output}"
    );

    let jaas = realm.write(
        "jaas.conf",
        kafka.jaas_section("KafkaServer") + &client.jaas_section("Client"),
    );
    let settings = realm.settings(1, &[free_port().unwrap()]);
    let config = realm.format(&settings);
    let settings = settings
        .with("zookeeper.metadata.migration.enable", true)
        .with("zookeeper.connect", &address);
    settings.write(&config).unwrap();
    let mut controller = realm.serve(&config, &format!("--zookeeper-jaas {jaas}"));
    wait_for_log(&mut controller, "Copied ZooKeeper metadata into the log");

    let log = server.dir.path().join("zookeeper.out");
    let sessions = |keytab: &Keytab| {
        let text = std::fs::read_to_string(&log).unwrap();
        text.matches(&format!("authenticationID={}", keytab.principal))
            .count()
    };
    let before = sessions(&client);
    Zookeeper::kill_and_restart(&mut [&mut server.zookeeper], SHORT + Duration::from_secs(1)).unwrap();
    let has_reconnected = || (sessions(&client) > before).then_some(());
    wait_for(TIMEOUT, || {
        has_reconnected().ok_or_else(|| controller.output().unwrap())
    })
    .unwrap();
    assert_eq!(sessions(&kafka), 0);
}
