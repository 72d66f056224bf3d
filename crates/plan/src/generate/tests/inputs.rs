use kraft_bridge_config::{NodeCopies, OperatorFiles, View};
use kraft_bridge_metadata::records::SecurityProtocol;
use kraft_bridge_migration::legacy;
use kraft_bridge_protocol::BrokerEpoch;
use kraft_bridge_protocol::Secret;

use super::*;

pub(super) fn register(setup: &mut Setup, id: i32, host: &str) {
    let endpoint = legacy::Endpoint {
        host: host.to_owned(),
        port: 9092,
        security_protocol: SecurityProtocol::Plaintext,
    };
    let broker = legacy::Broker {
        payload_version: 5,
        endpoints: [("PLAINTEXT".to_owned(), endpoint)].into(),
        rack: None,
        epoch: BrokerEpoch(1),
    };
    setup.cluster.brokers.insert(NodeId(id), broker);
}

#[test]
fn generated_id_in_the_file_is_allowed_in_each_stage_of_zookeeper_mode() {
    let setup = Setup::new(&[&PLAIN.replace("broker.id=1\n", "broker.id=1001\n")]);

    let generated = setup.online().release("2.8.2").generate();

    for stage in [Stage::Original, Stage::Upgrade, Stage::Migration, Stage::Rollback] {
        generated.assert(1001, stage, &["broker.id.generation.enable=false"]);
    }
}

#[test]
fn file_without_an_id_is_matched_by_its_listeners() {
    let mut setup = Setup::new(&[&PLAIN.replace("broker.id=1\n", "")]).online();
    register(&mut setup, 1001, "b2");
    register(&mut setup, 1002, "b1");

    let generated = setup.generate();

    generated.assert(
        1002,
        Stage::Migration,
        &["broker.id=1002", "broker.id.generation.enable=false"],
    );
    generated.assert(
        1002,
        Stage::Final,
        &["node.id=1002", "broker.id.generation.enable"],
    );
    setup.files = vec!["zookeeper.connect=zk".to_owned()];
    assert!(
        setup
            .error()
            .contains("2 running brokers have this file's listeners")
    );
}

#[test]
fn equal_files_are_matched_by_their_known_ids() {
    let mut setup = Setup::new(&[PLAIN]);
    register(&mut setup, 1001, "b1");
    register(&mut setup, 1002, "b2");
    let document = Document::parse("/given".as_ref(), b"broker.id=-1\nzookeeper.connect=zk").unwrap();
    let files =
        [1002, 1001].map(|id| BrokerFile::new(document.clone(), None, &View::LOCAL).with_id(NodeId(id)));

    let generator = Generator::new(files.into(), &setup.cluster).unwrap();

    let hosts = generator.endpoints().map(|(id, it)| format!("{id}@{}", it.host));
    assert_eq!(Vec::from_iter(hosts), ["1001@b1", "1002@b2"]);
}

#[test]
fn broker_client_has_the_credentials_of_the_jaas_file() {
    let file = format!(
        "{PLAIN}listeners=SASL_PLAINTEXT://b1:9092\nsecurity.inter.broker.protocol=SASL_PLAINTEXT\n\
         sasl.mechanism.inter.broker.protocol=PLAIN"
    );
    let mut setup = Setup::new(&[&file]);
    assert_eq!(setup.generate().problems(Code::BrokerCredentialsUnknown).len(), 1);

    setup.jaas = Some(
        "KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required username=b password='p\"' \
         user_alice=hush; };",
    );
    let generated = setup.generate();

    assert_eq!(generated.findings, []);
    let client = read(&generated.broker_client);
    assert!(
        client
            .get("sasl.jaas.config")
            .unwrap()
            .ends_with(r#"required password="p\"" username="b";"#)
    );
    assert_eq!(
        ClientConfig::decode(&client).unwrap().principal().unwrap(),
        "User:b"
    );
}

#[test]
fn broker_client_has_a_key_store_only_if_the_listener_requests_one() {
    for (line, expected) in [
        ("ssl.client.auth", None),
        ("listener.name.internal.ssl.client.auth", Some("/b1.jks")),
    ] {
        let generated = Setup::new(&[&format!("{SECURED}{line}=required")]).generate();

        assert_eq!(
            read(&generated.broker_client).get("ssl.keystore.location"),
            expected
        );
    }
}

#[test]
fn impossible_plans_are_rejected_with_a_fix() {
    let mut downgrade = Setup::new(&[PLAIN]);
    downgrade.options.release = Release::V3_8;
    let mut dynamic = Setup::new(&[PLAIN]).release("2.8");
    (dynamic.options.release, dynamic.options.has_dynamic_quorum) = (Release::V3_8, true);

    for (setup, expected) in [
        (Setup::new(&[PLAIN, PLAIN]), "also belongs to broker 1"),
        (
            Setup::new(&[PLAIN]).online().controllers(&[(1, "b1:9093")]),
            "use --method offline",
        ),
        (
            Setup::new(&[PLAIN]).online().release("unknown"),
            "--source-release",
        ),
        (
            Setup::new(&[&PLAIN.replace("b1", "")]),
            "inter-broker listener PLAINTEXT is unknown",
        ),
        (
            Setup::new(&["KAFKA_BROKER_ID=1\nKAFKA_ADVERTISED_HOST_NAME=b1"]),
            "set KAFKA_LOG_DIRS",
        ),
        (downgrade, "would downgrade the brokers from Kafka 3.9"),
        (dynamic, "omit --dynamic-quorum"),
    ] {
        assert!(setup.error().contains(expected), "{}", setup.error());
    }
}

#[test]
fn registered_host_is_validated_by_plan_and_refresh() {
    let mut setup = Setup::new(&[PLAIN]);
    let draft = setup.refresh(&setup.generate(), &Changes::default());
    register(&mut setup, 1, "{{ b1 }}");

    let refreshed = draft.refresh(&setup.cluster, &Changes::default());

    for error in [setup.error(), refreshed.unwrap_err().to_string()] {
        assert!(error.contains(r#"broker 1: "{{ b1 }}" is not a host"#), "{error}");
    }
}

#[test]
fn adopted_node_gets_no_value_of_the_first_broker() {
    let file = |secret: &str, key: &str| {
        let node = NodeCopies {
            id: NodeId(1),
            root: "/copies".into(),
            variables: Secret([("SECRET".to_owned(), secret.to_owned())].into()),
        };
        let view = View::cluster(vec![node], OperatorFiles::default(), View::LOCAL.route);
        let text = format!(
            "config.providers=e\nconfig.providers.e.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
             {key}={secret}-${{e:SECRET}}"
        );
        BrokerFile::new(
            Document::parse("file".as_ref(), text.as_bytes()).unwrap(),
            None,
            &view,
        )
    };
    let first = file("one", "ssl.key.password");
    for (secret, key, is_allowed) in [
        ("one", "ssl.keystore.password", true),
        ("two", "listener.name.c.ssl.key.password", true),
        ("two", "controller.quorum.voters", false),
    ] {
        assert_eq!(
            file(secret, key).require_own_references(&first).is_ok(),
            is_allowed,
            "{key}"
        );
    }
}
