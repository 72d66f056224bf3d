//! Apache Kafka's client against the controller listener, and the client against Apache Kafka's listener.

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{Call, Properties, Tool, Tools, free_port, kafka};

use super::realm::{LONG, Realm, fails, run, succeeds};

/// Returns the settings under which only `alice` is authorized, through a rule that changes her name.
fn only_alice() -> Properties {
    Properties::new()
        .with(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .with("super.users", "User:ALICE-ADMIN;User:kafka")
        .with(
            "sasl.kerberos.principal.to.local.rules",
            "RULE:[1:$1](alice)s/$/-admin/U,DEFAULT",
        )
}

#[test]
fn kafka_tools_are_authorized_as_the_mapped_principal() {
    let realm = Realm::start(LONG);
    let (alice, bob) = (realm.principal("alice"), realm.principal("bob"));
    let (_controller, port) = realm.single_controller(&realm.principal("kafka/localhost"), only_alice());
    for (version, user, expected) in [
        (KAFKA_3_9, &alice, "LeaderId: 1"),
        (KAFKA_NEWEST, &alice, "LeaderId: 1"),
        (KAFKA_NEWEST, &bob, "ClusterAuthorizationException"),
    ] {
        let file = realm.client_file(&user.login_module(), "kafka");
        let arguments =
            format!("--bootstrap-controller localhost:{port} --command-config {file} describe --status");
        let mut tool = Tools::new(version)
            .unwrap()
            .command(&Call::new(Tool::MetadataQuorum, &arguments));
        tool.env("JAVA_TOOL_OPTIONS", realm.kdc.jvm_option());
        let (_, output) = run(tool);
        assert!(output.contains(expected), "{version}: {output}");
    }
}

#[test]
fn client_authenticates_to_kafka_as_the_configured_principal() {
    let realm = Realm::start(LONG);
    let [kafka, alice, bob] = ["kafka/localhost", "alice", "bob"].map(|name| realm.principal(name));
    let port = free_port().unwrap();
    let config = realm.format(&realm.settings(1, &[port]).and(only_alice()));
    let jaas = realm.write(
        "jaas.conf",
        kafka.jaas_section("KafkaServer") + &alice.jaas_section("KafkaClient"),
    );
    let options = [
        realm.kdc.jvm_option(),
        format!("-Djava.security.auth.login.config={jaas}"),
    ];
    let _controller = kafka::start(KAFKA_NEWEST, &config, &options).unwrap();

    succeeds(realm.status(port, &alice.login_module(), "kafka"));
    fails(
        realm.status(port, &bob.login_module(), "kafka"),
        &["User:bob is not authorized"],
    );
    let mut from_section = realm.status(port, "", "kafka");
    from_section.env("KAFKA_OPTS", options.join(" "));
    succeeds(from_section);
}
