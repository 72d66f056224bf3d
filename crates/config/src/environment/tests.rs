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
    let detect = |text: &str| Image::detect(text.as_bytes());

    assert_eq!(
        detect("# a.b=c\nTZ=UTC\nexport KAFKA_BROKER_ID=1"),
        Some(Image::Apache)
    );
    assert_eq!(detect("KAFKA_OPTS=\nKAFKA_CFG_BROKER_ID=1"), Some(Image::Bitnami));
    assert_eq!(detect("KAFKA_HEAP_OPTS=-Xmx1g\nbroker.id=1"), None);
    assert_eq!(detect(""), None);
}

#[test]
fn variables_and_keys_map_to_each_other() {
    let pairs = [
        (
            Image::Apache,
            "KAFKA_A_SASL__SSL_SCRAM___SHA___512_B",
            "a.sasl_ssl.scram-sha-512.b",
        ),
        (Image::Bitnami, "KAFKA_CFG_A_SASL_SSL_B", "a.sasl_ssl.b"),
        (
            Image::Bitnami,
            "KAFKA_CFG_ZOOKEEPER_CLIENTCNXNSOCKET",
            CLIENT_SOCKET,
        ),
    ];
    for (image, variable, key) in pairs {
        assert_eq!(image.key(variable).as_deref(), Some(key));
        assert_eq!(image.variable(key).as_deref(), Some(variable));
    }
    assert_eq!(Image::Bitnami.variable("listener.name.a_b.ssl.client.auth"), None);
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
        (
            "KAFKA_CFG_A=1\nKAFKA_CLIENT_PASSWORDS_FILE=/hush",
            "KAFKA_CLIENT_PASSWORDS_FILE",
        ),
    ] {
        let error = error(text);
        assert!(error.contains(expected) && !error.contains("hush"), "{error}");
    }
}

#[test]
fn confluent_defaults_and_secret_files_are_translated() {
    let text = "KAFKA_ADVERTISED_LISTENERS=SSL://b1:9093\nKAFKA_SSL_KEYSTORE_FILENAME=b1.jks\n\
                KAFKA_SSL_KEYSTORE_CREDENTIALS=pw\nKAFKA_SSL_TRUSTSTORE_FILENAME=ca.jks\n";
    let file = decode(text);

    assert_eq!(file.get("listeners"), Some("SSL://0.0.0.0:9093"));
    assert_eq!(file.get("log.dirs"), None);
    assert_eq!(
        file.get("ssl.keystore.location"),
        Some("/etc/kafka/secrets/b1.jks")
    );
    assert_eq!(
        file.get("ssl.keystore.password"),
        Some("${secrets:/etc/kafka/secrets:pw}")
    );
    assert_eq!(file.get("ssl.truststore.location"), None);
    assert_eq!(
        decode(&format!("{text}KAFKA_PROCESS_ROLES=broker")).get("log.dirs"),
        None
    );
}

#[test]
fn bitnami_users_become_login_modules() {
    let file = decode(
        "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:SASL_SSL\nKAFKA_INTER_BROKER_USER=b\n\
         KAFKA_INTER_BROKER_PASSWORD=p\nKAFKA_CERTIFICATE_PASSWORD=s\n",
    );

    let jaas = |mechanism| file.get(&format!("listener.name.internal.{mechanism}.sasl.jaas.config"));
    assert!(
        jaas("scram-sha-512")
            .unwrap()
            .ends_with("required username=\"b\" password=\"p\";")
    );
    assert!(
        jaas("plain")
            .unwrap()
            .ends_with("user_user=\"bitnami\" user_b=\"p\";")
    );
    assert_eq!(file.get("ssl.truststore.password"), Some("s"));
    assert_eq!(file.get("log.dirs"), Some("/bitnami/kafka/data"));
}

proptest! {
    #[test]
    fn lines_add_up_to_the_file(text in "((export )?KAFKA_[A_]=['\"a\\\\$é #]{0,4}\r?\n?|#.\n|\n){0,6}") {
        if let Ok(lines) = lines(text.as_bytes()) {
            prop_assert_eq!(lines.iter().map(|line| line.text).collect::<String>(), text.as_str());
        }
    }
}
