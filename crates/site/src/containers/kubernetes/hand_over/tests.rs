use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use super::sources::Sources;
use super::template::{Builder, Definitions};
use crate::containers::Exec;
use crate::containers::hand_over::Entrypoint;
use crate::containers::hand_over::tests::definition;
use crate::containers::json::items;
use crate::containers::kubernetes::object::{host_variables, named};
use crate::containers::kubernetes::template::Base;
use crate::containers::kubernetes::tests::platform;

/// Builds the container of pods with these ids and settings. Each has its own key store.
fn build(pods: &[(i32, &str)]) -> Builder {
    let reference = |key| json!({"name": key, "valueFrom": {"secretKeyRef": {"name": "chart", "key": key}}});
    let spec = json!({"initContainers": [{"env": [reference("clients"), reference("broker")]}]});
    let data = [
        ("a-copy", "one"),
        ("clients", "one,two"),
        ("broker", "three"),
        ("0.jks", "store 0"),
    ];
    let data = Value::from_iter(data.map(|(key, value)| (key, BASE64_STANDARD.encode(value))));
    let secret = json!({"kind": "Secret", "metadata": {"name": "chart"}, "data": data});
    let container =
        json!({"env": [{"name": "HOST_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.hostIP"}}}]});
    let mut builder = Builder {
        base: Base {
            spec: json!({}),
            container: json!({}),
        },
        sources: Sources::new(&spec, &[secret], "own".to_owned()),
        script: String::new(),
        per_pod: Vec::new(),
        hosts: [0, 1]
            .map(|ordinal| {
                let pod = json!({"status": {"hostIP": format!("198.51.100.{ordinal}")}});
                (format!("kafka-{ordinal}"), host_variables(&container, &pod))
            })
            .into(),
    };
    let mut definitions = Definitions::new();
    for (ordinal, (id, settings)) in pods.iter().enumerate() {
        let pod = definitions
            .entry(format!("kafka-{ordinal}"))
            .or_insert(definition(*id, settings));
        pod.files
            .insert("/key.jks".into(), format!("store {ordinal}").into_bytes());
    }
    builder.add_variables(&definitions, &Value::Null).unwrap();
    builder.add_files(&definitions);
    builder
}

/// Returns a variable as the script computes it; `None` if the script fails.
fn evaluate(builder: &Builder, variables: &str, name: &str) -> Option<String> {
    let output = Exec::new(["env"]).script(&format!("{variables}\n{}printf %s \"${name}\"", builder.script));
    String::from_utf8(output.ok()?).ok()
}

#[test]
fn further_pod_gets_its_own_id_name_and_port() {
    let builder = build(&[
        (
            100,
            "advertised.listeners=A://kafka-0.k:9092,B://b0.example:31090",
        ),
        (
            101,
            "advertised.listeners=A://kafka-1.k:9092,B://b1.example:31091",
        ),
    ]);
    let value = |name| evaluate(&builder, "POD_NAME=kafka-12", name).unwrap();
    assert_eq!(value("KAFKA_NODE_ID"), "112");
    assert_eq!(
        value("KAFKA_ADVERTISED_LISTENERS"),
        "A://kafka-12.k:9092,B://b12.example:31102"
    );
    assert_eq!(builder.per_pod, ["/key.jks"]);
    assert_eq!(
        builder.base.spec["volumes"][0]["projected"]["sources"][0]["secret"]["name"],
        "chart"
    );
}

#[test]
fn generated_ids_stay_with_their_pods() {
    let builder = build(&[(1002, ""), (1001, "")]);
    let id = |ordinal| evaluate(&builder, &format!("POD_NAME=kafka-{ordinal}"), "KAFKA_NODE_ID").unwrap();
    assert_eq!([0, 1, 2].map(id), ["1002", "1001", "1004"]);
}

#[test]
fn further_pod_does_not_guess_an_external_address() {
    let pods = [
        (0, "advertised.listeners=A://192.0.2.0:1"),
        (1, "advertised.listeners=A://192.0.2.1:1"),
    ];
    for builder in [build(&pods), build(&pods[..1])] {
        let value = |pod| evaluate(&builder, pod, "KAFKA_ADVERTISED_LISTENERS");
        assert_eq!(value("POD_NAME=kafka-0").unwrap(), "A://192.0.2.0:1");
        assert_eq!(value("POD_NAME=kafka-2"), None);
        assert_eq!(builder.per_pod[0], "KAFKA_ADVERTISED_LISTENERS");
    }
}

#[test]
fn further_pod_advertises_the_address_of_its_own_host() {
    let builder = build(&[
        (
            0,
            "advertised.listeners=A://198.51.100.0:31090,B://198.51.100.10:1",
        ),
        (
            1,
            "advertised.listeners=A://198.51.100.1:31091,B://198.51.100.10:1",
        ),
    ]);

    assert_eq!(
        evaluate(
            &builder,
            "POD_NAME=kafka-2 HOST_IP=own",
            "KAFKA_ADVERTISED_LISTENERS"
        )
        .unwrap(),
        "A://own:31092,B://198.51.100.10:1"
    );
    assert!(named(&builder.base.container["env"], "HOST_IP")["valueFrom"]["fieldRef"].is_object());
}

#[test]
fn passwords_follow_their_secrets() {
    let settings = r#"sasl.jaas.config=M required username="u" password="three" user_a="one" user_b="two";
        listener.name.c.plain.sasl.jaas.config=M required password="hidden";
        listener.name.d.plain.sasl.jaas.config=M required password=hidden;
        ssl.key.password=three"#;
    let builder = build(&[(0, settings)]);
    let env = &builder.base.container["env"];

    assert_eq!(
        evaluate(
            &builder,
            "SECRET_CLIENTS=1,2 SECRET_BROKER=3",
            "KAFKA_SASL_JAAS_CONFIG"
        )
        .unwrap(),
        r#"M required username="u" password="3" user_a="1" user_b="2";"#
    );
    assert_eq!(
        named(env, "KAFKA_SSL_KEY_PASSWORD")["valueFrom"]["secretKeyRef"]["key"],
        "broker"
    );
    assert!(!format!("{env}{}", builder.script).contains("hidden"));
    assert_eq!(
        builder.sources.own_data().unwrap()["c-password"],
        BASE64_STANDARD.encode("hidden")
    );
}

#[test]
fn text_with_a_nul_character_becomes_no_variable() {
    let mut pod = definition(0, "");
    let option = "-Djava.security.auth.login.config=/jaas.conf";
    pod.variables.insert("KAFKA_OPTS".to_owned(), option.to_owned());
    pod.files.insert("/jaas.conf".into(), b"a\0b".to_vec());

    let mut pod = platform().without_old_inputs(pod);
    assert_eq!(
        (pod.files.len(), pod.variables["KAFKA_OPTS"].as_str()),
        (1, option)
    );

    pod.variables.insert("OTHER".to_owned(), "a\0b".to_owned());
    let definitions = Definitions::from([("kafka-0".to_owned(), pod)]);
    build(&[]).add_variables(&definitions, &Value::Null).unwrap_err();
}

#[test]
fn kubelet_expands_nothing_in_the_path_of_a_pods_file() {
    let mut definitions = Definitions::new();
    for id in [0, 1] {
        let mut pod = definition(id, "");
        pod.files.insert("/$(NAME)".into(), id.to_string().into_bytes());
        definitions.insert(format!("kafka-{id}"), pod);
    }
    let mut builder = build(&[]);
    builder.add_files(&definitions);
    assert_eq!(
        builder.base.container["volumeMounts"][0]["subPathExpr"],
        "$(POD_NAME)/$$(NAME)"
    );
}

#[test]
fn only_a_temporary_volume_is_removed_from_above_the_entrypoint() {
    let mut set = platform();
    set.original["spec"]["template"]["spec"]["volumes"] =
        json!([{"name": "rendered", "emptyDir": {}}, {"name": "files", "configMap": {}}]);
    let remaining = |name: &str, entrypoint| {
        let mut container = json!({"volumeMounts": [{"name": name, "mountPath": "/etc/kafka"}]});
        set.uncover(&mut container, entrypoint)?;
        anyhow::Ok(items(&container["volumeMounts"]).count())
    };

    assert_eq!(remaining("rendered", Entrypoint::Apache).unwrap(), 0);
    assert_eq!(remaining("rendered", Entrypoint::Confluent).unwrap(), 1);
    let error = remaining("files", Entrypoint::Apache).unwrap_err();
    assert!(error.to_string().contains("the volume files hides"), "{error}");
}
