use std::fs;

use super::*;

#[test]
fn broker_with_a_generated_id_is_read_with_its_files() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path().canonicalize().unwrap();
    let expand = |text: &str| text.replace('~', root.to_str().unwrap());
    fs::create_dir(root.join("data")).unwrap();
    for (name, content) in [
        (
            "config",
            "broker.id=-1\nlog.dirs=/x\nssl.keystore.location=~/data/store\nssl.truststore.location=~/unused",
        ),
        ("data/meta.properties", "broker.id=1001"),
        ("data/store", ""),
        ("jaas", "KafkaServer { a.B required keyTab=\"~/keytab\"; };"),
        ("keytab", ""),
        ("log4j", ""),
    ] {
        fs::write(root.join(name), expand(content)).unwrap();
    }
    let options = [
        "-Djava.security.auth.login.config=~/jaas",
        "-Dlog4j.configuration=file:~/bin/../log4j",
        "-Dkafka.logs.dir=~/logs",
    ];
    let line = format!(
        "java {} kafka.Kafka config --override log.dirs=~/data",
        options.join(" ")
    );
    let process = ContainerProcess {
        directory: root.clone(),
        mounts: expand("2 1 8:1 / ~/data rw - ext4 /dev/a rw"),
        ..ContainerProcess::with_arguments(&expand(&line))
    };
    let candidate = Candidate {
        name: "kafka".to_owned(),
        image: "old".to_owned(),
        exec: Exec::new(["env"]),
        user: None,
        variables: Vec::new(),
        values: Variables::new(),
        volumes: vec![root.join("data")],
        anonymous_volumes: Vec::new(),
        has_host_network: false,
        is_rolled_back: false,
        placement: Vec::new(),
    };

    let Inspected {
        id, broker, findings, ..
    } = read_broker(&candidate, &process).unwrap().unwrap();

    assert_eq!(
        (id, broker.jaas(), findings),
        (NodeId(1001), Some(root.join("jaas")), Vec::new())
    );
    assert_eq!(
        broker.files.keys().cloned().collect_vec(),
        ["data/store", "jaas", "keytab", "log4j"].map(|name| root.join(name))
    );
    assert_eq!(
        broker.files[&root.join("data/store")].storage,
        Storage::DataVolume
    );
    assert_eq!(broker.files[&root.join("jaas")].storage, Storage::Container);
    assert_eq!(broker.unused_stores, [root.join("unused")]);
    assert_eq!(
        broker.environment.keys().collect_vec(),
        [kraft_bridge_node::kafka::variables::LOGGING, variables::OPTIONS]
    );
}

#[test]
fn only_the_whole_address_is_a_blocker() {
    let settings =
        properties::decode(b"listeners=A://10.0.0.2:9092\nzookeeper.connect=10.0.0.21:2181").unwrap();
    let findings = own_addresses("kafka", &settings, &["10.0.0.2".to_owned()]);
    assert_eq!(
        findings.iter().map(Finding::key).collect_vec(),
        [Some("listeners")]
    );
}

#[test]
fn refresh_takes_a_new_image_only_from_the_user() {
    for (is_generated, expected) in [(true, "old"), (false, "new")] {
        let [earlier, mut broker] = ["old", "new"].map(|image| Broker {
            image: image.to_owned(),
            ..Broker::default()
        });
        broker.origin.is_generated = is_generated;
        broker.keep_origin(&earlier);
        assert_eq!(broker.image, expected);
    }
}

#[test]
fn value_that_depends_on_the_pods_host_is_a_blocker() {
    let candidate = Candidate {
        name: "kafka-0".to_owned(),
        image: "old".to_owned(),
        exec: Exec::new(["env"]),
        user: None,
        variables: Vec::new(),
        values: Variables::new(),
        volumes: Vec::new(),
        anonymous_volumes: Vec::new(),
        has_host_network: false,
        is_rolled_back: false,
        placement: vec![
            ("status.hostIP", "10.0.0.2".into()),
            ("spec.nodeName", "worker-1".into()),
        ],
    };
    let file =
        b"a=A://10.0.0.2:31090\nb=worker-1\nc=-Dhost=worker-1.example\nd=110.0.0.2,10.0.0.21,worker-12";
    let findings = placement_values(&candidate, properties::decode(file).unwrap().iter(), &[]);
    assert_eq!(
        findings.iter().map(|it| (it.code, it.key())).collect_vec(),
        ["a", "b", "c"].map(|key| (Code::PodPlacementInConfig, Some(key)))
    );
}
