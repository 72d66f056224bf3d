use super::*;
use crate::Stage::{Final, Kraft, Migration, Original, Rollback, Upgrade};

#[test]
fn final_file_keeps_comments_and_order() {
    let original = format!("# Broker 1\n{PLAIN}# The end\n");
    let mut setup = Setup::new(&[&original]);
    setup.options.release = Release::V3_9;

    let generated = setup.generate();

    assert_eq!(generated.text(1, Original), original);
    assert_eq!(
        generated.text(1, Final),
        "# Broker 1\nnode.id=1\nlisteners=PLAINTEXT://b1:9092\nlog.dirs=/data\n# The end\n\n# KRaft mode\n\
         process.roles=broker\ncontroller.quorum.voters=3000@c1:9093\ncontroller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
    );
}

#[test]
fn keys_and_defaults_of_kafka_0_8_are_translated() {
    let file = "broker.id=1\nzookeeper.connect=zk\nport=9000\nadvertised.host.name=b1\nquota.producer.default=5\n\
                delegation.token.master.key=k\n";

    let generated = Setup::new(&[file]).release("0.8").generate();

    let shared = [
        "delete.topic.enable=false",
        "delegation.token.secret.key=k",
        "delegation.token.master.key",
    ];
    generated.assert(1, Final, &shared);
    generated.assert(3000, Final, &shared);
    generated.assert(
        1,
        Final,
        &[
            "listeners=PLAINTEXT://:9000",
            "advertised.listeners=PLAINTEXT://b1:9000",
            "port",
            "quota.producer.default",
            "log.cleaner.enable=false",
            "log.dirs=/tmp/kafka-logs",
            "ssl.endpoint.identification.algorithm",
        ],
    );
}

#[test]
fn host_name_verification_is_disabled_only_for_a_known_old_release() {
    for (release, expected) in [("1.1", Some("")), ("2.0", None), ("unknown", None)] {
        let generated = Setup::new(&[SECURED]).release(release).generate();

        let clients = [&generated.broker_client, &generated.controller_client].map(read);
        for file in [generated.file(1, Final), generated.file(3000, Final)]
            .iter()
            .chain(&clients)
        {
            assert_eq!(
                file.get("ssl.endpoint.identification.algorithm"),
                expected,
                "{release}"
            );
        }
        assert_eq!(
            generated.problems(Code::SourceReleaseUnknown).len(),
            usize::from(release == "unknown")
        );
    }
}

#[test]
fn changes_for_kafka_4_are_only_in_the_final_file() {
    let handler = "listener.name.a.oauthbearer.sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer";
    let file = format!(
        "{PLAIN}log.message.timestamp.difference.max.ms=7\nmetric.reporters=a.B\n{handler}.secured.H\n"
    );

    let generated = Setup::new(&[&file]).online().generate();

    generated.assert(
        1,
        Kraft,
        &[
            "log.message.timestamp.difference.max.ms=7",
            "metric.reporters=a.B",
        ],
    );
    generated.assert(
        1,
        Final,
        &[
            "log.message.timestamp.difference.max.ms",
            "log.message.timestamp.before.max.ms=7",
            "log.message.timestamp.after.max.ms=7",
            &format!("{handler}.H"),
            "metric.reporters=a.B,org.apache.kafka.common.metrics.JmxReporter",
        ],
    );
    let unlimited = format!("log.message.timestamp.after.max.ms={}", i64::MAX);
    Setup::new(&[PLAIN]).generate().assert(1, Final, &[&unlimited]);
}

#[test]
fn dynamic_listener_settings_and_thread_counts_become_static() {
    let generated = Setup::new(&[SECURED])
        .dynamic(None, "num.io.threads", "20")
        .dynamic(Some(1), "num.io.threads", "40")
        .dynamic(Some(2), "num.replica.fetchers", "4")
        .dynamic(
            Some(1),
            "listener.name.internal.ssl.keystore.location",
            "/new.jks",
        )
        .dynamic(Some(1), "leader.replication.throttled.rate", "1")
        .generate();

    generated.assert(
        1,
        Final,
        &[
            "num.io.threads=40",
            "num.replica.fetchers",
            "leader.replication.throttled.rate",
            "listener.name.internal.ssl.keystore.location=/new.jks",
            "listener.name.controller.ssl.keystore.location=/new.jks",
        ],
    );
    generated.assert(3000, Final, &["ssl.keystore.location=/new.jks"]);
}

#[test]
fn old_brokers_are_upgraded_with_their_protocol_version() {
    let file = SECURED.replace("authorizer.AclAuthorizer", "auth.SimpleAclAuthorizer");

    let generated = Setup::new(&[&file]).online().release("0.10.2").generate();

    assert_eq!(generated.manifest.source_release, "0.10.2");
    let authorizer = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer";
    generated.assert(
        1,
        Upgrade,
        &[
            "inter.broker.protocol.version=0.10.2",
            "log.message.format.version=0.10.2",
            authorizer,
        ],
    );
    generated.assert(
        1,
        Migration,
        &[
            "inter.broker.protocol.version=3.9",
            "zookeeper.metadata.migration.enable=true",
            authorizer,
        ],
    );
    generated.assert(
        1,
        Rollback,
        &[
            "inter.broker.protocol.version=3.9",
            "controller.quorum.voters",
            authorizer,
        ],
    );
    generated.assert(
        1,
        Kraft,
        &[
            "inter.broker.protocol.version",
            "zookeeper.connect",
            "password.encoder.secret",
        ],
    );
}

#[test]
fn combined_node_overrides_generic_security_keys() {
    let file = format!("{SECURED}principal.builder.class=a.B\nsasl.client.callback.handler.class=a.C\n");

    let generated = Setup::new(&[&file]).controllers(&[(1, "b1:9093")]).generate();

    assert_eq!(generated.manifest.nodes.len(), 1);
    assert_eq!(
        generated.problems(Code::PrincipalBuilderNotCopied),
        ["principal.builder.class is a.B"]
    );
    generated.assert(1, Final, &[
        "process.roles=broker,controller", "listeners=INTERNAL://b1:9092,CONTROLLER://b1:9093",
        "principal.builder.class=a.B", &format!("super.users=User:admin;{USER}"),
        "listener.name.controller.sasl.client.callback.handler.class=org.apache.kafka.common.security.authenticator.SaslClientCallbackHandler",
    ]);
    let listeners = KafkaConfig::decode(generated.file(1, Final))
        .unwrap()
        .controller_listeners()
        .unwrap();
    assert_eq!(listeners[0].sasl.as_ref().unwrap().plain_users.len(), 1);
}

#[test]
fn hortonworks_protocol_becomes_a_listener_name() {
    let file =
        format!("{PLAIN}listeners=PLAINTEXTSASL://b1:6667\nsecurity.inter.broker.protocol=PLAINTEXTSASL");

    let generated = Setup::new(&[&file]).online().release("1.1").generate();

    generated.assert(
        1,
        Upgrade,
        &[
            "security.inter.broker.protocol",
            "inter.broker.listener.name=PLAINTEXTSASL",
            "listener.security.protocol.map=PLAINTEXTSASL:SASL_PLAINTEXT",
        ],
    );
}

#[test]
fn producer_ids_expire_as_in_the_source_release() {
    let custom = "transactional.id.expiration.ms=5";
    for (release, line, expected) in [
        ("0.11", "", Some("604800000")),
        ("3.3", custom, Some("5")),
        ("3.4", custom, None),
    ] {
        let generated = Setup::new(&[&format!("{PLAIN}{line}")])
            .online()
            .release(release)
            .generate();

        for stage in [Migration, Rollback, Final] {
            assert_eq!(
                generated.file(1, stage).get("producer.id.expiration.ms"),
                expected
            );
        }
    }
}

#[test]
fn address_keys_that_the_broker_ignores_change_nothing() {
    let file = format!("{SECURED}advertised.host.name=ignored");
    for release in ["3.9", "unknown"] {
        let generated = Setup::new(&[&file]).release(release).generate();

        generated.assert(1, Final, &["advertised.listeners=INTERNAL://b1:9092"]);
    }
}

#[test]
fn dynamic_credentials_reach_the_nodes_but_not_the_clients() {
    let (store, password) = (
        "listener.name.internal.ssl.keystore.location",
        "listener.name.internal.ssl.truststore.password",
    );
    let generated = Setup::new(&[&format!(
        "{SECURED}listener.name.internal.ssl.client.auth=required\n"
    )])
    .dynamic(Some(1), store, "/new.jks")
    .dynamic(Some(1), password, "${env:MADE_UP}")
    .dynamic(Some(1), "config.providers", "env")
    .dynamic(Some(1), "advertised.listeners", "INTERNAL://${env:MADE_UP}:9092")
    .generate();

    generated.assert(
        1,
        Final,
        &[
            &format!("{store}=/new.jks"),
            "config.providers=env",
            "advertised.listeners",
        ],
    );
    assert_eq!(
        generated.broker_client.values().get("ssl.keystore.location"),
        Some("/b1.jks")
    );
    for client in [&generated.broker_client, &generated.controller_client] {
        let keys = ["ssl.truststore.password", "config.providers"];
        assert_eq!(keys.map(|key| client.values().get(key)), [None, None]);
    }
    assert_eq!(generated.problems(Code::SettingNotConfirmed).len(), 3);
}

#[test]
fn running_reference_is_reported_and_not_taken() {
    let file = |text: &str| Document::parse(Path::new("/given"), text.as_bytes()).unwrap();
    let running = file(&format!(
        "{PLAIN}password.encoder.secret=${{env:MADE_UP}}\nnum.io.threads=3\n"
    ));

    let taken = BrokerFile::new(file(PLAIN), None, &View::LOCAL)
        .with_running(NodeId(1), Ok(RunningConfig::from_file(running.values())));

    let keys = ["password.encoder.secret", "num.io.threads"];
    assert_eq!(keys.map(|key| taken.values().get(key)), [None, Some("3")]);
    assert_eq!(taken.findings[0].code, Code::SettingNotConfirmed);
}
