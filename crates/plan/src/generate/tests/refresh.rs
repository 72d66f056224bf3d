use kraft_bridge_config::{NodeCopies, OperatorFiles, View};
use kraft_bridge_protocol::Secret;

use super::*;
use crate::replaced::changed_keys;

const STAGES: [Stage; 4] = [Stage::Original, Stage::Migration, Stage::Kraft, Stage::Final];

fn setup() -> Setup {
    let first = format!("{SECURED}ssl.truststore.password=old\nlog.retention.hours=1\n");
    Setup::new(&[&first, &renumbered(&first, 2)]).online()
}

fn renumbered(text: &str, id: i32) -> String {
    text.replace(".id=1", &format!(".id={id}"))
        .replace("/b1", &format!("/b{id}"))
}

fn file(text: &str) -> BrokerFile {
    BrokerFile::new(
        Document::parse(Path::new("/given"), text.as_bytes()).unwrap(),
        None,
        &View::LOCAL,
    )
}

fn running(id: i32, text: &str) -> Changes {
    Changes {
        running: [(NodeId(id), RunningConfig::from_file(file(text).values()))].into(),
        ..Changes::default()
    }
}

fn given(text: &str) -> Changes {
    Changes {
        files: vec![file(text)],
        ..Changes::default()
    }
}

fn value(draft: &Draft, id: i32, stage: Stage, key: &str) -> String {
    draft.configs()[&(NodeId(id), stage)]
        .values()
        .get(key)
        .unwrap_or_default()
        .to_owned()
}

impl Setup {
    /// Refreshes a plan, and checks that doing so again changes nothing.
    pub(super) fn refresh(&self, generated: &Generated, changes: &Changes) -> Draft {
        let draft = Draft::new(generated, None, &View::LOCAL)
            .refresh(&self.cluster, changes)
            .unwrap();
        self.assert_unchanged(&draft, changes);
        draft
    }

    #[track_caller]
    fn assert_unchanged(&self, draft: &Draft, changes: &Changes) {
        let files = draft
            .refresh(&self.cluster, changes)
            .unwrap()
            .files(Some(draft))
            .unwrap();
        assert_eq!(
            Vec::from_iter(files.iter().map(|(path, _)| path.to_str().unwrap())),
            [""; 0]
        );
    }
}

#[test]
fn node_that_runs_any_of_its_files_changes_nothing() {
    for setup in [
        setup(),
        setup().release("1.1").dynamic(Some(1), "num.io.threads", "9"),
    ] {
        let generated = setup.generate();
        for (id, stage) in generated.configs.keys() {
            setup.assert_unchanged(
                &Draft::new(&generated, None, &View::LOCAL),
                &running(id.0, &generated.text(id.0, *stage)),
            );
        }
    }
}

#[test]
fn password_from_any_stage_reaches_all_files_and_stays() {
    let (setup, key) = (setup(), "ssl.truststore.password");
    let generated = setup.generate();
    for stage in STAGES {
        let old = generated.text(1, stage);
        let new = old.replace("password=old", "password=new");
        for changes in [running(1, &new), given(&new)] {
            let draft = setup.refresh(&generated, &changes);
            for (name, file) in draft.configs() {
                let changed = Vec::from_iter(changed_keys(generated.configs[&name].values(), file.values()));
                assert_eq!(
                    changed,
                    Vec::from_iter((name.0 != NodeId(2)).then_some(key)),
                    "{name:?}"
                );
            }
            for client in [&draft.broker_client, &draft.controller_client] {
                assert_eq!(client.values().get(key), Some("new"));
            }
            setup.assert_unchanged(&draft, &running(1, &old));
        }
    }
}

#[test]
fn password_from_a_nodes_jaas_file_replaces_the_earlier_one() {
    const JAAS: &str = "KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required \
        username=b password=old; };";
    let mut setup = Setup::new(&[&format!(
        "{PLAIN}listeners=SASL_PLAINTEXT://b1:9092\nsecurity.inter.broker.protocol=SASL_PLAINTEXT\n\
         sasl.mechanism.inter.broker.protocol=PLAIN"
    )])
    .online();
    setup.jaas = Some(JAAS);
    let root = tempfile::tempdir().unwrap();
    let (copy, options) = (
        root.path().join("jaas"),
        "-Djava.security.auth.login.config=/jaas",
    );
    let node = NodeCopies {
        id: NodeId(1),
        root: root.path().to_owned(),
        variables: Secret([("KAFKA_OPTS".to_owned(), options.to_owned())].into()),
    };
    let view = View::cluster(vec![node], OperatorFiles::default(), View::LOCAL.route);
    fs::write(&copy, JAAS).unwrap();
    let old = Draft::new(&setup.generate(), None, &view);
    let files_with =
        |draft: &Draft, password: &str| {
            let text = format!("password=\"{password}\"");
            let files = draft.files(None).unwrap().into_iter();
            Vec::from_iter(files.filter_map(|(path, content)| {
                String::from_utf8_lossy(&content).contains(&text).then_some(path)
            }))
        };

    fs::write(&copy, JAAS.replace("old", "new")).unwrap();
    let not_restarted = Changes {
        keeps_jaas_files: true,
        ..Changes::default()
    };
    setup.assert_unchanged(&old, &not_restarted);
    let new = old.refresh(&setup.cluster, &Changes::default()).unwrap();

    assert!(files_with(&old, "old").len() > 1);
    assert_eq!(files_with(&new, "new"), files_with(&old, "old"));
    assert!(files_with(&new, "old").is_empty() && new.findings.is_empty());
    fs::remove_file(&copy).unwrap();
    setup.assert_unchanged(&new, &Changes::default());
}

#[test]
fn manual_edits_and_a_controllers_own_store_are_kept() {
    let setup = setup();
    let mut generated = setup.generate();
    let changes = running(
        1,
        &generated
            .text(1, Stage::Kraft)
            .replace("password=old", "password=new"),
    );
    for (id, stage, key, value) in [
        (1, Stage::Kraft, "log.retention.hours", "2"),
        (3000, Stage::Final, "ssl.truststore.location", "/own"),
    ] {
        generated
            .configs
            .get_mut(&(NodeId(id), stage))
            .unwrap()
            .set(key, value);
    }
    let draft = setup.refresh(&generated, &changes);
    assert_eq!(value(&draft, 1, Stage::Kraft, "log.retention.hours"), "2");
    assert_eq!(
        value(&draft, 3000, Stage::Final, "ssl.truststore.password"),
        "old"
    );
    assert_eq!(
        Vec::from_iter(draft.findings.iter().map(|it| it.code)),
        [Code::EditKept]
    );
}

#[test]
fn changed_listeners_give_the_files_of_a_new_plan() {
    let text = |bound: &str, advertised: &str| {
        format!(
            "broker.id=1\nzookeeper.connect=z:2181\nlog.dirs=/data\nlisteners=PLAINTEXT://{bound}:9092\n\
             advertised.listeners=PLAINTEXT://{advertised}:9092\n"
        )
    };
    let setup = |text: &str| Setup::new(&[text]).controllers(&[(1, "kafka:9093")]);
    let (old, new) = (setup(&text("192.0.2.1", "192.0.2.1")), text("0.0.0.0", "kafka"));

    let draft = old.refresh(&old.generate(), &running(1, &new));

    assert_eq!(draft.findings, []);
    let expected = &setup(&new).generate().configs[&(NodeId(1), Stage::Final)];
    let actual = &draft.configs()[&(NodeId(1), Stage::Final)];
    assert_eq!(
        Vec::from_iter(changed_keys(expected.values(), actual.values())),
        [""; 0]
    );
}

#[test]
fn changed_dynamic_config_replaces_the_earlier_one() {
    let generated = setup().dynamic(Some(1), "num.io.threads", "9").generate();
    let draft = setup()
        .dynamic(Some(1), "num.io.threads", "12")
        .refresh(&generated, &Changes::default());
    assert_eq!(
        STAGES.map(|stage| value(&draft, 1, stage, "num.io.threads")),
        ["", "12", "12", "12"]
    );
}

#[test]
fn new_broker_gets_the_same_files_from_any_mode() {
    let setup = setup();
    let generated = setup.generate();
    for source in &STAGES[..3] {
        let configs = setup
            .refresh(&generated, &given(&renumbered(&generated.text(1, *source), 3)))
            .configs();
        for stage in STAGES {
            let expected = file(&renumbered(&generated.text(1, stage), 3));
            let changed = changed_keys(expected.values(), configs[&(NodeId(3), stage)].values());
            assert!(changed.is_empty(), "{source:?} to {stage:?}: {changed:?}");
        }
    }
}

#[test]
fn controllers_keep_the_store_of_a_removed_or_replaced_broker() {
    let setup = setup();
    let generated = setup.generate();
    let replacement = given(&setup.files[0].replace("/b1", "/b9"));
    let removed = setup.refresh(
        &generated,
        &Changes {
            removed: vec![NodeId(1)],
            ..Changes::default()
        },
    );
    assert_eq!(removed.manifest.removed_brokers, [NodeId(1)]);
    for draft in [
        removed.refresh(&setup.cluster, &replacement).unwrap(),
        setup.refresh(&generated, &replacement),
    ] {
        assert_eq!(&*draft.manifest.nodes[0].host, "b9");
        assert!(draft.manifest.removed_brokers.is_empty());
        assert_eq!(
            value(&draft, 3000, Stage::Final, "ssl.keystore.location"),
            "/b1.jks"
        );
    }
}

#[test]
fn moved_controller_shares_no_directory_or_port() {
    let setup = setup().controllers(&[(3000, "c1:1"), (3001, "c2:1")]);
    let generated = setup.generate();
    let setup = setup.controllers(&[(3000, "c1:1"), (3001, "c1:2")]);
    let changes = Changes {
        controllers: Some(setup.options.controllers.clone()),
        ..Changes::default()
    };
    let draft = setup.refresh(&generated, &changes);
    assert_eq!(
        value(&draft, 2, Stage::Kraft, "controller.quorum.voters"),
        "3000@c1:1,3001@c1:2"
    );
    assert_eq!(
        [3000, 3001].map(|id| value(&draft, id, Stage::Final, "log.dirs")),
        ["/meta", "/meta-3001"]
    );
    assert_eq!(draft.metrics_ports[&NodeId(3001)], 9405);
}

#[test]
fn adoption_of_mixed_files_restores_the_lost_plan() {
    let setup = setup();
    let lost = setup.generate();
    let files = [
        file(&lost.text(1, Stage::Kraft)),
        file(&lost.text(2, Stage::Original)),
        file(&lost.text(3000, Stage::Migration)),
    ];
    let adoption = Adoption::new(&files, files[0].values().clone());
    let origin = Origin {
        zookeeper: adoption.zookeeper(&[], None, &View::LOCAL).unwrap(),
        release: KafkaVersion(3, 9, 0),
        is_exact: true,
        protocol: Release::V3_9.into(),
    };
    let adopted = adoption
        .generate(&setup.cluster, &setup.options, &origin)
        .unwrap();
    for (name, file) in &lost.configs {
        let changed = changed_keys(file.values(), adopted.configs[name].values());
        assert!(changed.is_empty(), "{name:?}: {changed:?}");
    }
    assert_eq!(
        adopted.controller_client.to_bytes(),
        lost.controller_client.to_bytes()
    );
    assert_eq!(adopted.manifest.node_principals, lost.manifest.node_principals);
}

#[test]
fn adoption_of_kraft_files_needs_complete_zookeeper_settings() {
    let files = [file(&setup().generate().text(1, Stage::Final))];
    let adoption = Adoption::new(&files, files[0].values().clone());
    let error = |controllers: &[&RunningConfig]| {
        adoption
            .zookeeper(controllers, None, &View::LOCAL)
            .unwrap_err()
            .to_string()
    };
    assert!(error(&[]).contains("--from zk://"));
    let hiding = crate::running::tests::described("zookeeper.connect=z\npassword.encoder.secret=?");
    assert!(error(&[&hiding]).contains("needs password.encoder.secret"));
    assert!(adoption.zookeeper(&[], Some("z:1"), &View::LOCAL).is_ok());
}

#[test]
fn shorter_retention_is_a_blocker_unless_the_broker_runs_with_it() {
    let setup = setup();
    let generated = setup.generate();
    let [shorter, longer] =
        ["minutes=1", "hours=2"].map(|value| generated.text(1, Stage::Original).replace("hours=1", value));
    for (changes, blockers) in [
        (given(&shorter), 1),
        (given(&longer), 0),
        (running(1, &shorter), 0),
    ] {
        let findings = setup
            .refresh(&generated, &changes)
            .shortened_retention(&Draft::new(&generated, None, &View::LOCAL), &changes.running);
        assert_eq!(
            kraft_bridge_diagnostics::count_blockers(&findings),
            blockers,
            "{findings:?}"
        );
    }
}

#[test]
fn accepted_certificate_skips_only_the_controllers_host_names() {
    let (mut setup, key) = (setup(), "ssl.endpoint.identification.algorithm");
    let changes = Changes {
        accepted: vec!["controller-not-in-certificate".parse().unwrap()],
        ..Changes::default()
    };

    let refreshed = setup.refresh(&setup.generate(), &changes);
    setup.options.accepted = changes.accepted;

    for draft in [refreshed, Draft::new(&setup.generate(), None, &View::LOCAL)] {
        for ((id, stage), file) in draft.configs() {
            let expected = (stage != Stage::Original).then_some("");
            assert_eq!(
                file.values().for_listener("CONTROLLER").get(key),
                expected,
                "{id} {stage:?}"
            );
            assert_eq!(file.values().for_listener("INTERNAL").get(key), None);
        }
        assert_eq!(draft.controller_client.values().get(key), Some(""));
        assert_eq!(draft.broker_client.values().get(key), None);
    }
}

#[test]
fn listeners_have_their_advertised_and_bound_addresses() {
    for text in [
        "listeners=PLAINTEXT://:9092\nadvertised.listeners=PLAINTEXT://localhost:19092",
        "advertised.host.name=localhost\nadvertised.port=19092",
    ] {
        let (advertised, bound) = file(text).listeners().unwrap().remove(0);

        assert_eq!(format!("{advertised} {bound}"), "localhost:19092 :9092");
    }
}

/// The operator can edit the listener in this way.
#[test]
fn moved_controller_that_binds_its_host_binds_the_new_one() {
    let text = format!("{PLAIN}listeners=PLAINTEXT://:9092\nadvertised.listeners=PLAINTEXT://b1:9092");
    let setup = Setup::new(&[&text]);
    let mut generated = setup.generate();
    let file = generated.configs.get_mut(&(NodeId(3000), Stage::Final)).unwrap();
    file.assign("listeners", Some("CONTROLLER://c1:9093"));
    file.assign("advertised.listeners", None);
    let changes = Changes {
        controllers: Some([(NodeId(3000), "c2:9093".parse().unwrap())].into()),
        ..Changes::default()
    };

    let draft = setup.refresh(&generated, &changes);

    let values = ["listeners", "advertised.listeners"].map(|key| value(&draft, 3000, Stage::Final, key));
    assert_eq!(values, ["CONTROLLER://c2:9093", ""]);
}

#[test]
fn refresh_takes_a_reference_only_from_a_given_file() {
    let (setup, key) = (setup(), "password.encoder.secret");
    let generated = setup.generate();
    let text = generated
        .text(1, Stage::Original)
        .replace("=encoder", "=${env:MADE_UP}");
    let both = Changes {
        files: vec![file(&text)],
        ..running(1, &text)
    };
    for (changes, expected, findings) in [(running(1, &text), "encoder", 1), (both, "${env:MADE_UP}", 0)] {
        let draft = setup.refresh(&generated, &changes);

        assert_eq!(value(&draft, 1, Stage::Original, key), expected);
        assert_eq!(draft.findings.len(), findings);
    }
}

#[test]
fn refresh_gives_the_client_only_a_given_key_store() {
    let old = format!("{SECURED}listener.name.internal.ssl.client.auth=required\n");
    let (setup, new) = (Setup::new(&[&old]), old.replace("/b1.jks", "/new.jks"));
    let generated = setup.generate();
    for (changes, expected) in [(running(1, &new), "/b1.jks"), (given(&new), "/new.jks")] {
        let draft = setup.refresh(&generated, &changes);

        let key = "listener.name.internal.ssl.keystore.location";
        assert_eq!(value(&draft, 1, Stage::Final, key), "/new.jks");
        assert_eq!(
            draft.broker_client.values().get("ssl.keystore.location"),
            Some(expected)
        );
    }
}

#[test]
fn new_broker_with_its_own_reference_needs_its_file() {
    let mut setup = setup();
    let draft = Draft::new(&setup.generate(), None, &View::LOCAL);
    inputs::register(&mut setup, 3, "b3");
    let text = renumbered(SECURED, 3);
    let with_reference = text.replace("=encoder", "=${env:MADE_UP}");

    let error = draft
        .refresh(&setup.cluster, &running(3, &with_reference))
        .unwrap_err();

    assert!(error.to_string().contains("pass its file"), "{error}");
    assert_eq!(
        draft
            .refresh(&setup.cluster, &running(3, &text))
            .unwrap()
            .findings,
        []
    );
}
