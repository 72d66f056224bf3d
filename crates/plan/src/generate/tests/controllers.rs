use kraft_bridge_config::{SaslCredentials, View};
use kraft_bridge_migration::legacy::{
    Acl, AclOperation, AclPermission, PatternType, ResourcePattern, ResourceType,
};

use super::*;
use crate::Stage::{Final, Kraft, Migration};

fn grant_cluster_action(setup: &mut Setup, host: &str) {
    let pattern = ResourcePattern {
        resource_type: ResourceType::Cluster,
        pattern_type: PatternType::Literal,
        name: "kafka-cluster".to_owned(),
    };
    let acl = Acl {
        principal: "User:broker".to_owned(),
        host: host.to_owned(),
        operation: AclOperation::ClusterAction,
        permission: AclPermission::Allow,
    };
    setup.cluster.acls.insert(pattern, [acl].into_iter().collect());
}

#[test]
fn every_client_of_the_controller_listener_is_a_super_user() {
    let generated = Setup::new(&[SECURED]).online().generate();

    let config = |node, stage| KafkaConfig::decode(generated.file(node, stage)).unwrap();
    let nodes = [(1, Kraft), (1, Final), (3000, Migration), (3000, Final)];
    let clients = nodes.map(|(node, stage)| config(node, stage).quorum_client().unwrap());
    let admin = ClientConfig::decode(&read(&generated.controller_client)).unwrap();
    for controller in [config(3000, Migration), config(3000, Final)] {
        let listener = controller.controller_listeners().unwrap().remove(0);
        assert_eq!(listener.tls.unwrap().identity.file.to_string(), "/b1.jks");
        let users = listener.sasl.unwrap().plain_users;
        for client in clients.iter().chain([&admin]) {
            let Some(SaslCredentials::Password(login)) = &client.credentials else {
                panic!("{client:?}");
            };
            assert!(client.tls.is_some() && users[&login.user].0 == login.password.0);
            assert!(
                controller
                    .authorizer()
                    .unwrap()
                    .unwrap()
                    .super_users
                    .contains(&client.principal().unwrap())
            );
        }
    }
}

#[test]
fn listener_protocol_follows_the_brokers() {
    let authorizer = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer";
    let tls = "listeners=SSL://b1:9092\nsecurity.inter.broker.protocol=SSL";
    for (lines, protocol) in [
        ("", "PLAINTEXT"),
        (authorizer, "SASL_PLAINTEXT"),
        (tls, "SASL_SSL"),
    ] {
        let generated = Setup::new(&[&format!("{PLAIN}{lines}")]).generate();

        generated.assert(
            3000,
            Final,
            &[&format!("listener.security.protocol.map=CONTROLLER:{protocol}")],
        );
    }
}

#[test]
fn plain_without_tls_is_reported_if_the_brokers_send_no_password() {
    for (protocol, warnings) in [("SASL_SSL", 0), ("SASL_PLAINTEXT", 1)] {
        let generated = Setup::new(&[&SECURED.replace("SASL_SSL", protocol)]).generate();

        assert_eq!(
            generated.problems(Code::ControllerPasswordUnencrypted).len(),
            warnings
        );
    }
}

#[test]
fn migration_settings_are_not_in_the_final_file() {
    let mut setup = Setup::new(&[&format!("{SECURED}create.topic.policy.class.name=a.P")]).online();
    setup.options.controller_kind = Some(crate::ControllerKind::KraftBridge);
    let generated = setup.generate();

    let (listener, client) = KafkaConfig::decode(generated.file(3000, Migration))
        .unwrap()
        .broker_client()
        .unwrap();
    assert_eq!(
        (&*listener, &*client.principal().unwrap()),
        ("INTERNAL", "User:broker")
    );
    generated.assert(
        3000,
        Migration,
        &[
            "zookeeper.connect=zk:2181",
            "password.encoder.secret=encoder",
            "create.topic.policy.class.name",
        ],
    );
    generated.assert(3000, Final, &["create.topic.policy.class.name=a.P"]);
    let text = generated.text(3000, Final).to_lowercase();
    assert!(
        !["zookeeper", "encoder", "inter"]
            .iter()
            .any(|word| text.contains(word)),
        "{text}"
    );
}

#[test]
fn control_principal_is_a_super_user_unless_an_acl_allows_every_host() {
    for (host, added) in [("10.0.0.1", ";User:broker"), ("*", "")] {
        let mut setup = Setup::new(&[SECURED]).online();
        grant_cluster_action(&mut setup, host);

        setup
            .generate()
            .assert(1, Migration, &[&format!("super.users=User:admin;{USER}{added}")]);
    }
}

#[test]
fn unenforced_acls_stay_unenforced() {
    let mut setup = Setup::new(&[PLAIN]);
    grant_cluster_action(&mut setup, "*");

    for node in [1, 3000] {
        setup
            .generate()
            .assert(node, Final, &["authorizer.class.name=", "super.users"]);
    }
}

#[test]
fn control_plane_listener_keeps_its_name() {
    let file = format!(
        "{PLAIN}listeners=PLAINTEXT://b1:9092,CONTROLLER://b1:9091\ncontrol.plane.listener.name=CONTROLLER\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
    );

    let generated = Setup::new(&[&file]).online().generate();

    let controller = KafkaConfig::decode(generated.file(3000, Migration)).unwrap();
    assert_eq!(controller.broker_client().unwrap().0, "CONTROLLER");
    generated.assert(
        1,
        Final,
        &[
            "controller.listener.names=CONTROLLER2",
            "control.plane.listener.name",
        ],
    );
}

#[test]
fn effective_values_of_the_brokers_are_copied() {
    let file = format!(
        "{PLAIN}default.replication.factor=3\nmin.insync.replicas=2 \nlog.retention.ms=1\nnum.io.threads=4"
    );

    let generated = Setup::new(&[&file])
        .dynamic(None, "log.retention.ms", "5")
        .generate();

    generated.assert(
        3000,
        Final,
        &[
            "default.replication.factor=3",
            "log.retention.ms=5",
            "num.io.threads",
        ],
    );
    let controller = KafkaConfig::decode(generated.file(3000, Final)).unwrap();
    assert_eq!(controller.min_insync_replicas().unwrap(), Some(2));
}

#[test]
fn provider_references_are_copied_without_their_secrets() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("secret"), "hush").unwrap();
    let reference = format!("${{dir:{}:secret}}", directory.path().display());
    let file = SECURED.replace("\"scram\"", &format!("\"{reference}\""))
        + &format!(
            "delegation.token.master.key={reference}\nlistener.name.internal.ssl.keystore.password={reference}\n\
             config.providers=dir\nconfig.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
        );

    let setup = Setup::new(&[&file]).dynamic(Some(1), "listener.name.internal.ssl.keystore.password", "hush");
    let generated = setup.online().generate();

    for document in generated.configs.values().chain([&generated.broker_client]) {
        assert!(!String::from_utf8_lossy(&document.to_bytes()).contains("hush"));
        assert!(
            read(document)
                .resolved(&View::LOCAL)
                .with_prefix("")
                .any(|(_, value)| value.contains("hush"))
        );
    }
    assert_eq!(
        generated
            .file(3000, Final)
            .resolved(&View::LOCAL)
            .get("delegation.token.secret.key"),
        Some("hush")
    );
}

#[test]
fn controllers_on_one_host_get_their_own_directories() {
    let mut setup = Setup::new(&[PLAIN]).controllers(&[(7, "a:1"), (8, "a:2"), (9, "b:1")]);

    setup.generate().assert(
        8,
        Final,
        &["log.dirs=/meta/8", "controller.quorum.voters=7@a:1,8@a:2,9@b:1"],
    );
    setup.generate().assert(9, Final, &["log.dirs=/meta"]);
    setup.options.controller_log_dir = "/disk-{id}/meta".to_owned();
    setup.generate().assert(8, Final, &["log.dirs=/disk-8/meta"]);
}

#[test]
fn dynamic_quorum_has_static_voters_until_the_final_stage() {
    let mut setup = Setup::new(&[PLAIN]).online();
    setup.options.has_dynamic_quorum = true;

    let generated = setup.generate();

    let (voters, servers) = (
        "controller.quorum.voters=3000@c1:9093",
        "controller.quorum.bootstrap.servers=c1:9093",
    );
    generated.assert(1, Kraft, &[voters]);
    generated.assert(1, Final, &[voters, servers]);
    generated.assert(3000, Migration, &[voters]);
    generated.assert(3000, Final, &["controller.quorum.voters", servers]);
}

#[test]
fn controller_gets_the_stores_of_the_broker_on_its_host() {
    let second = SECURED.replace("id=1", "id=2").replace("b1", "b2");

    let generated = Setup::new(&[SECURED, &second])
        .controllers(&[(7, "b2:9093"), (8, "c1:9093")])
        .generate();

    generated.assert(7, Final, &["ssl.keystore.location=/b2.jks"]);
    assert_eq!(
        generated.problems(Code::ControllerFilesRequired),
        ["controller 8 has the values of broker 1 for ssl.keystore.location, ssl.truststore.location"]
    );
}

#[test]
fn inline_key_on_another_host_is_reported() {
    let broker = SECURED.replace("ssl.keystore.location=", "ssl.keystore.key=");

    let generated = Setup::new(&[&broker]).controllers(&[(8, "c1:9093")]).generate();

    assert_eq!(
        generated.problems(Code::ControllerFilesRequired),
        ["controller 8 has the values of broker 1 for ssl.keystore.key, ssl.truststore.location"]
    );
}

#[test]
fn controller_with_a_plugin_gets_the_keys_that_kafka_does_not_define() {
    for (key, expected) in [
        ("authorizer.class.name", "plugin.url=u"),
        ("create.topic.policy.class.name", "plugin.url=u"),
        ("security.providers", "plugin.url=u"),
        ("ssl.engine.factory.class", "plugin.url=u"),
        ("replica.selector.class", "plugin.url"),
    ] {
        let file = format!("{SECURED}{key}=a.Plugin\nplugin.url=u\nnum.io.threads=4");

        Setup::new(&[&file])
            .generate()
            .assert(3000, Final, &[expected, "num.io.threads"]);
    }
}

#[test]
fn combined_node_does_not_bind_a_host_that_it_only_advertises() {
    let file = format!("{PLAIN}advertised.listeners=PLAINTEXT://public:9092");

    let generated = Setup::new(&[&file]).controllers(&[(1, "public:9093")]).generate();

    generated.assert(
        1,
        Final,
        &[
            "listeners=PLAINTEXT://b1:9092,CONTROLLER://b1:9093",
            "advertised.listeners=PLAINTEXT://public:9092,CONTROLLER://public:9093",
        ],
    );
}

#[test]
fn controllers_bind_all_interfaces_if_the_brokers_do() {
    let file = format!("{PLAIN}listeners=PLAINTEXT://:9092\nadvertised.listeners=PLAINTEXT://b1:9092");
    let mut setup = Setup::new(&[&file]).controllers(&[(1, "alias:9093"), (7, "c1:9093")]);
    let bound = "listeners=CONTROLLER://:9093";

    let generated = setup.generate();

    generated.assert(7, Final, &[bound, "advertised.listeners=CONTROLLER://c1:9093"]);
    generated.assert(
        1,
        Final,
        &[
            "listeners=PLAINTEXT://:9092,CONTROLLER://:9093",
            "advertised.listeners=PLAINTEXT://b1:9092,CONTROLLER://alias:9093",
        ],
    );
    setup.options.release = Release::V3_8;
    setup
        .release("3.6")
        .generate()
        .assert(7, Final, &[bound, "advertised.listeners"]);
}

#[test]
fn controllers_get_the_longest_zookeeper_session() {
    for (millis, expected) in [
        (6000, None),
        (18_000, Some("18000")),
        (30_000, Some("30000")),
        (600_000, Some("40000")),
    ] {
        let second = format!("{PLAIN}broker.id=2\nzookeeper.session.timeout.ms={millis}");

        let generated = Setup::new(&[PLAIN, &second])
            .controllers(&[(1, "b1:9093"), (7, "c1:9093")])
            .generate();

        for node in [1, 7] {
            assert_eq!(
                generated.file(node, Final).get("broker.session.timeout.ms"),
                expected
            );
        }
    }
}
