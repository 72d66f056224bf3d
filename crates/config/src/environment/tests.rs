use std::path::Path;

use proptest::prelude::*;

use super::*;
use crate::Properties;

fn decode(text: &str) -> Properties {
    Properties::decode(Path::new("kafka.env"), text.as_bytes()).unwrap()
}

fn error(text: &str) -> String {
    let decoded = Properties::decode(Path::new("kafka.env"), text.as_bytes());
    decoded.unwrap_err().to_string()
}

#[test]
fn form_is_detected_by_content() {
    assert!(is_environment_file(b"# a.b=c\nTZ=UTC\nexport KAFKA_BROKER_ID=1"));
    assert!(!is_environment_file(b"KAFKA_HEAP_OPTS=-Xmx1g\nbroker.id=1"));
    assert!(!is_environment_file(b""));
}

#[test]
fn variables_and_keys_map_to_each_other() {
    for (name, config) in [
        (
            "KAFKA_A_SASL__SSL_SCRAM___SHA___512_B",
            "a.sasl_ssl.scram-sha-512.b",
        ),
        ("KAFKA_ZOOKEEPER_CLIENTCNXNSOCKET", CLIENT_SOCKET),
    ] {
        assert_eq!(key(name).as_deref(), Some(config));
        assert_eq!(variable(config).as_deref(), Some(name));
    }
    assert_eq!(variable("plugin.camelCase"), None);
}

#[test]
fn values_lose_their_quotes_and_jvm_options_are_not_configs() {
    let file = decode(
        "KAFKA_A=x=\"y\" # z\r\n  export KAFKA_B=\"\\\"q\\\" \\$\" # comment\nKAFKA_C='${p:k}\n\\u00e9'\n\
         KAFKA_OPTS=\"$MORE\"\nKAFKA_HEAP_OPTS=-Xmx1g\nCLUSTER_ID=x\n",
    );

    let values: Vec<_> = file.with_prefix("").collect();
    assert_eq!(
        values,
        [("a", "x=\"y\" # z"), ("b", "\"q\" $"), ("c", "${p:k} é")]
    );
}

#[test]
fn errors_name_the_line_or_variable_but_no_value() {
    for (text, expected) in [
        ("KAFKA_A=1\nhush\n", "line 2 is not of the form"),
        ("KAFKA_A='hush\n", "line 1 has a quote"),
        ("KAFKA_A='hush'x\n", "line 1 has text after"),
        ("export KAFKA_A=$hush\n", "KAFKA_A refers to another variable"),
    ] {
        let error = error(text);
        assert!(error.contains(expected) && !error.contains("hush"), "{error}");
    }
}

#[test]
fn listeners_default_to_the_advertised_ports() {
    let file = decode("KAFKA_ADVERTISED_LISTENERS=A://b1:9092,B://b1:9093\n");

    assert_eq!(file.get("listeners"), Some("A://0.0.0.0:9092,B://0.0.0.0:9093"));
}

#[test]
fn file_that_depends_on_a_start_script_is_rejected() {
    for name in [
        "KAFKA_CFG_LOG_DIRS",
        "ALLOW_PLAINTEXT_LISTENER",
        "KAFKA_INTER_BROKER_USER",
        "KAFKA_SSL_KEY_CREDENTIALS",
        "BROKER_ID_COMMAND",
    ] {
        let error = error(&format!("KAFKA_BROKER_ID=1\n{name}=hush\n"));
        assert!(error.contains(name) && error.contains("--compose"), "{error}");
        assert!(!error.contains("hush"), "{error}");
    }
}

#[test]
fn compose_file_or_manifest_is_rejected_with_the_options_for_it() {
    for text in [
        "version: '3'\nservices:\n  kafka:\n    environment:\n      - KAFKA_BROKER_ID=1\n",
        "---\napiVersion: apps/v1\nkind: StatefulSet\n",
        "{\n    \"apiVersion\": \"apps/v1\"\n}\n",
    ] {
        assert!(
            error(text).contains("--compose FILE or --statefulset NAME"),
            "{text}"
        );
    }
    assert_eq!(
        decode("# services:\na: b,\\\n  services:2181").get("a"),
        Some("b,services:2181")
    );
}

proptest! {
    #[test]
    fn lines_add_up_to_the_file(text in "((export )?KAFKA_[A_]=['\"a\\\\$é #]{0,4}\r?\n?|#.\n|\n){0,6}") {
        if let Ok(lines) = lines(text.as_bytes()) {
            prop_assert_eq!(lines.iter().map(|line| line.text).collect::<String>(), text.as_str());
        }
    }
}
