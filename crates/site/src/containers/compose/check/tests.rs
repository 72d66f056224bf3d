use serde_json::json;

use super::*;

fn container() -> Container {
    let value = json!({
        "Id": "1", "Image": "i", "RestartCount": 0, "State": {"Status": "running", "ExitCode": 0},
        "Mounts": [{"Type": "volume", "Name": "p_data", "Destination": "/data", "RW": true}],
        "Config": {"Env": ["A=a$b"], "Labels": {"com.docker.compose.service": "k"}},
        "HostConfig": {"PortBindings": {"9092/tcp": [{"HostPort": ""}]}},
        "NetworkSettings": {"Ports": {"9092/tcp": [{"HostPort": "32768"}]}},
    });
    serde_json::from_value(value).unwrap()
}

fn resolved(volume: &str, variable: &str) -> Value {
    json!({
        "services": {"k": {"environment": {"A": variable}, "volumes": [{"source": "data", "target": "/data"}]}},
        "volumes": {"data": {"name": volume}},
    })
}

#[test]
fn other_volume_or_variable_is_a_difference() {
    assert!(differences(&container(), &resolved("p_data", "a$$b")).is_empty());
    assert_eq!(
        differences(&container(), &resolved("data", ""))
            .into_iter()
            .map(|it| it.problem)
            .collect_vec(),
        [
            "only the container mounts p_data at /data",
            "the variable A has another value in the container"
        ]
    );
}

#[test]
fn random_port_blocks_only_if_it_is_advertised() {
    let count = |config| random_ports(&container(), &Value::Null, config).len();
    assert_eq!(count("advertised.listeners=A://h:32768"), 1);
    assert_eq!(count("advertised.listeners=A://k:9092\nbuffer=32768"), 0);
}

#[test]
fn unsupported_features_are_blockers() {
    let count =
        |service: Value| features("k", &[&service], &json!({"services": {"k": service}}), 1, false).len();
    assert_eq!(count(json!({"scale": 1, "volumes": ["${A:-./a}:/data"]})), 0);
    assert_eq!(
        count(json!({"scale": 2, "volumes": ["./a:${A}"], "network_mode": "bridge"})),
        3
    );
}

#[test]
fn anonymous_data_volume_is_reported_until_it_is_pinned() {
    let (mut container, volume) = (container(), "a".repeat(64));
    container.mounts[0].name.clone_from(&volume);
    container.config["Healthcheck"] = json!({});
    let codes = |declared: &str| {
        let findings = upcoming_edits(&container, &resolved(declared, ""), &["/data/logs".into()]);
        findings.iter().map(|it| it.code).collect_vec()
    };
    assert_eq!(codes("other"), [Code::AnonymousVolume, Code::HealthCheckReplaced]);
    assert_eq!(codes(&volume), [Code::HealthCheckReplaced]);
}

#[test]
fn only_an_extended_file_is_reported() {
    let code = |extends| expanded("k", &json!({"extends": extends})).map(|finding| finding.code);
    assert_eq!(code(json!("other")), None);
    assert_eq!(
        code(json!({"file": "base.yaml", "service": "other"})),
        Some(Code::ComposeFeatureLost)
    );
}
