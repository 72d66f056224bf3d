use kraft_bridge_config::environment::BITNAMI_JAAS_FILE;

use super::*;
use crate::Stage::Final;

const ALIASES: &str = "KAFKA_BROKER_ID=1\nKAFKA_ZOOKEEPER_CONNECT=zk\nKAFKA_LISTENERS=PLAINTEXT://b1:9092\n\
                       KAFKA_LOG_DIRS=/data\nALLOW_PLAINTEXT_LISTENER=yes\n";

#[test]
fn bitnami_aliases_override_prefixed_variables() {
    let file = format!(
        "{ALIASES}KAFKA_LOGS_DIRS=/a\nKAFKA_MAX_MESSAGE_BYTES=7\nKAFKA_CFG_MESSAGE_MAX_BYTES=8\n\
         KAFKA_LOG_RETENTION_MS=1\n"
    );

    let generated = Setup::new(&[&file]).generate();

    generated.assert(
        1,
        Final,
        &["log.dirs=/data", "message.max.bytes=7", "log.retention.ms"],
    );
    assert!(!generated.text(1, Final).contains("ZOOKEEPER"));
    assert_eq!(
        generated.problems(Code::VariableIgnored),
        ["the Bitnami image ignores KAFKA_LOG_RETENTION_MS"]
    );
}

#[test]
fn file_with_only_aliases_must_identify_its_image() {
    let fix = "BITNAMI_APP_NAME=kafka";
    assert!(Setup::new(&[ALIASES]).error().contains(fix));

    let generated = Setup::new(&[&format!("{ALIASES}{fix}")]).generate();

    assert!(
        generated
            .text(1, Final)
            .contains("KAFKA_CFG_CONTROLLER_LISTENER_NAMES=")
    );
}

#[test]
fn bitnami_listener_keeps_the_users_of_its_jaas_file() {
    let file = format!(
        "{ALIASES}KAFKA_LISTENERS=PLAINTEXT://b1:9092,SASL_PLAINTEXT://b1:9094\nBITNAMI_DEBUG=false\n"
    );
    assert!(Setup::new(&[&file]).error().contains(BITNAMI_JAAS_FILE));

    let fixed = format!("{file}KAFKA_OPTS=-Djava.security.auth.login.config={BITNAMI_JAAS_FILE}");

    Setup::new(&[&fixed]).generate().assert(
        1,
        Final,
        &["listener.name.sasl_plaintext.plain.sasl.jaas.config"],
    );
}

#[test]
fn advertised_port_does_not_become_the_bound_port() {
    let file =
        "KAFKA_BROKER_ID=1\nKAFKA_LOG_DIRS=/data\nKAFKA_ADVERTISED_HOST_NAME=b1\nKAFKA_ADVERTISED_PORT=32000";

    let generated = Setup::new(&[file]).release("2.8").generate();

    generated.assert(
        1,
        Final,
        &[
            "listeners=PLAINTEXT://:9092",
            "advertised.listeners=PLAINTEXT://b1:32000",
        ],
    );
}
