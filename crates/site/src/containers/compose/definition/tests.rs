use super::*;

fn document() -> Value {
    json!({"services": {"kafka": {
        "image": "old",
        "command": "run",
        "environment": {"PASSWORD": "secret"},
        "healthcheck": {"test": "nc -z zookeeper 2181"},
        "networks": {"back": {"aliases": ["broker"]}},
        "ports": ["${PORT}:9092"],
        "stop_grace_period": "1h",
        "volumes": ["/kafka/", "${STORES:-./tls}:/tls:ro"],
    }}})
}

fn manage_with(document: &mut Value, name: &str, needs_bundle: bool) {
    let launch = Launch {
        image: "new",
        user: &User {
            uid: 1001,
            gid: 0,
            groups: Vec::new(),
        },
        command: vec!["$0".to_owned()],
        mounts: [(CONFIG_MOUNT.into(), ".kraft-bridge/p/1".into())].into(),
        needs_bundle,
        listener: Some(("localhost".parse().unwrap(), 9092)),
    };
    manage(document, name, &launch);
}

#[test]
fn managed_service_has_no_secret_and_no_trace_of_a_hold() {
    let mut document = document();
    manage_with(&mut document, "kafka", false);
    let first = document.clone();
    assert!(!first.to_string().contains("secret") && !first.to_string().contains("zookeeper"));
    assert_eq!(first["services"]["kafka"]["entrypoint"], json!(["$$0"]));
    hold(&mut document["services"]["kafka"]);
    manage_with(&mut document, "kafka", false);
    assert_eq!(document, first);
}

#[test]
fn release_restores_the_definition_and_keeps_later_edits() {
    let mut document = document();
    let mut own = document["services"]["kafka"].clone();
    manage_with(&mut document, "kafka", false);
    let service = &mut document["services"]["kafka"];
    service["mem_limit"] = json!("2g");
    push(&mut service["volumes"], json!("./key:/copied/key:ro"));
    release(service, &own, "old", &["/copied/key".as_ref(), "/tls".as_ref()]);
    own["mem_limit"] = json!("2g");
    assert_eq!(*service, own);
}

#[test]
fn pin_replaces_the_anonymous_mount() {
    let mut document = document();
    pin_volume(
        &mut document,
        "kafka",
        &Mount {
            name: "ab".into(),
            destination: "/kafka".into(),
            ..Mount::default()
        },
        "kafka-data",
    );
    assert_eq!(
        document["services"]["kafka"]["volumes"],
        json!(["${STORES:-./tls}:/tls:ro", "kafka-data:/kafka"])
    );
    assert_eq!(
        document["volumes"],
        json!({"kafka-data": {"external": true, "name": "ab"}})
    );
}

#[test]
fn controller_shares_neither_data_nor_addresses_and_leaves_nothing() {
    let mut edited = document();
    add_controller(&mut edited, "c", "kafka", &["/kafka/logs".into()]);
    manage_with(&mut edited, "c", true);
    let service = &edited["services"]["c"];
    let targets: Vec<&str> = items(&service["volumes"]).map(target).collect();
    assert_eq!(targets, ["/tls", CONTROLLER_VOLUME, CONFIG_MOUNT, BUNDLE_MOUNT]);
    assert_eq!(
        (&service["networks"], service.get("ports")),
        (&json!(["back"]), None)
    );
    remove_controller(&mut edited, "c");
    assert_eq!(edited, document());
}

#[test]
fn broker_depends_on_a_controller_until_that_is_removed() {
    let started = json!({"condition": "service_started"});
    for (own, expected) in [
        (json!(["zk"]), json!(["zk", "c"])),
        (json!({"zk": started}), json!({"zk": started, "c": started})),
    ] {
        let mut document = json!({"services": {"b": {"depends_on": own}, "c": {}}});
        for _ in 0..2 {
            depend_on(&mut document, "b", &["c", "undefined"]);
            assert_eq!(document["services"]["b"]["depends_on"], expected);
        }
        remove_controller(&mut document, "c");
        assert_eq!(document, json!({"services": {"b": {"depends_on": own}}}));
    }
}

#[test]
fn config_directory_is_listed_once_for_all_files() {
    let mut managed = document();
    manage_with(&mut managed, "kafka", false);
    let directories = config_directories(&[document(), managed.clone(), managed], Path::new("/app"));
    assert_eq!(directories, [Path::new("/app/.kraft-bridge/p/1")]);
}
