use kraft_bridge_diagnostics::{Finding, Severity};
use kraft_bridge_protocol::NodeId;
use proptest::prelude::*;

use super::*;
use crate::legacy::LegacyCluster;
use crate::legacy::finding_sink::FindingSink;
use crate::legacy::paths::broker_config_path;
use crate::znode::redacted::REDACTED_SECRET;

/// The password `pâss-1`, encrypted with the secret `correct horse` and a short salt.
const EXAMPLE: &str = "keyFactoryAlgorithm:PBKDF2WithHmacSHA512,cipherAlgorithm:AES/CBC/PKCS5Padding,keyLength:128,\
    salt:AQIDBAUGBwgJCgsMDQ4PEA==,iterations:4096,initializationVector:oKGio6SlpqeoqaqrrK2urw==,\
    encryptedPassword:fWJ38rzGtLUEvDNX/MP7Iw==,passwordLength:6";

const KAFKA_SAMPLES: &str = include_str!("../../../../fixtures/passwords/kafka-3.9.2.tsv");

fn encoder(secret: &str) -> PasswordEncoder {
    PasswordEncoder::new(Secret(secret.to_owned()), None)
}

fn plaintext(text: &str) -> Result<Secret<String>, PasswordError> {
    Ok(Secret(text.to_owned()))
}

fn decrypt_broker_passwords(cluster: &mut LegacyCluster, encoder: Option<&PasswordEncoder>) -> Vec<Finding> {
    let (mut findings, undecrypted) = (Vec::new(), &mut cluster.undecrypted_passwords);
    for (broker, configs) in &mut cluster.broker_configs {
        let path = broker_config_path(*broker);
        let sink = &mut FindingSink::new(&path, &mut findings);
        decrypt_passwords(*broker, configs, encoder, undecrypted, sink);
    }
    findings
}

#[test]
fn password_length_is_counted_in_utf16() {
    assert_eq!(encoder("correct horse").decode(EXAMPLE), plaintext("pâss-1"));
}

#[test]
fn decrypts_all_aes_variants_written_by_kafka() {
    let mut algorithms = std::collections::BTreeSet::new();
    for line in KAFKA_SAMPLES.lines().filter(|line| !line.contains("DES/")) {
        let [secret, password, encoded] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let pairs = pairs(encoded);
        algorithms.insert((pairs["keyFactoryAlgorithm"], pairs["cipherAlgorithm"]));
        assert_eq!(encoder(secret).decode(encoded), plaintext(password), "{line}");
        assert!(is_encoded(encoded));
    }
    assert_eq!(algorithms.len(), 10, "{algorithms:?}");
}

#[test]
fn des_is_rejected_by_name() {
    let line = KAFKA_SAMPLES.lines().find(|line| line.contains("DES/")).unwrap();
    let encoded = line.rsplit('\t').next().unwrap();
    let error = encoder("correct horse").decode(encoded).unwrap_err();
    assert_eq!(error.to_string(), "\"DES/CBC/PKCS5Padding\" is not supported");
}

#[test]
fn old_secret_is_used_as_fallback() {
    let both = PasswordEncoder::new(Secret("new".to_owned()), Some(Secret("correct horse".to_owned())));
    assert_eq!(both.decode(EXAMPLE), plaintext("pâss-1"));
    assert_eq!(encoder("new").decode(EXAMPLE), Err(PasswordError::WrongSecret));
}

#[test]
fn pair_order_and_whitespace_are_ignored() {
    let mut pairs: Vec<&str> = EXAMPLE.split(',').collect();
    pairs.reverse();
    assert_eq!(
        encoder("correct horse").decode(&format!(" {} ", pairs.join(" , "))),
        plaintext("pâss-1")
    );
}

#[test]
fn length_mismatch_means_wrong_secret() {
    let text = EXAMPLE.replace("passwordLength:6", "passwordLength:7");
    assert_eq!(
        encoder("correct horse").decode(&text),
        Err(PasswordError::WrongSecret)
    );
}

#[test]
fn malformed_value_error_names_field_without_leaking() {
    for (from, to, problem) in [
        (",iterations:4096", "", "iterations is missing"),
        ("iterations:4096", "iterations:many", "iterations is not a number"),
        (
            "iterations:4096",
            "iterations:0",
            "iterations is 0; expected 1 to 10000000",
        ),
        (
            "keyLength:128",
            "keyLength:64",
            "keyLength is 64; expected 128, 192 or 256",
        ),
        ("salt:", "salt:!", "salt is not base64"),
        (
            "keyLength:128",
            "keyLength:128,authenticationTagLength:96",
            "authenticationTagLength is not 128",
        ),
        ("SHA512", "MD5", "\"PBKDF2WithHmacMD5\" is not supported"),
    ] {
        let error = encoder("correct horse")
            .decode(&EXAMPLE.replace(from, to))
            .unwrap_err();
        assert_eq!(error.to_string(), problem);
    }
}

#[test]
fn secrets_do_not_show_in_debug_output() {
    assert!(!format!("{:?}", encoder("correct horse")).contains("correct"));
}

/// Returns a cluster in which broker 4 has these configs.
fn cluster(configs: &[(&str, &str)]) -> LegacyCluster {
    let configs = configs
        .iter()
        .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
        .collect();
    LegacyCluster {
        broker_configs: [(Some(NodeId(4)), configs)].into(),
        ..LegacyCluster::default()
    }
}

fn codes(findings: &[Finding]) -> Vec<(Severity, &str)> {
    findings
        .iter()
        .map(|finding| (finding.severity, finding.code.name()))
        .collect()
}

#[test]
fn encrypted_broker_configs_are_decrypted() {
    let mut cluster = cluster(&[
        ("listener.name.tls.ssl.key.password", EXAMPLE),
        ("my.plugin.token", EXAMPLE),
        ("log.cleaner.threads", "2"),
    ]);
    let findings = decrypt_broker_passwords(&mut cluster, Some(&encoder("correct horse")));
    let configs = &cluster.broker_configs[&Some(NodeId(4))];
    assert_eq!(configs["listener.name.tls.ssl.key.password"], "pâss-1");
    assert_eq!(configs["my.plugin.token"], "pâss-1");
    assert_eq!(configs["log.cleaner.threads"], "2");
    assert_eq!(codes(&findings), [(Severity::Info, "password-in-plaintext")]);
}

#[test]
fn missing_or_wrong_secret_is_blocker_with_path_and_key() {
    for (encoder, code) in [
        (None, "password-encoder-secret-missing"),
        (Some(encoder("wrong")), "password-encoder-secret-wrong"),
    ] {
        let mut cluster = cluster(&[("ssl.key.password", EXAMPLE)]);
        let findings = decrypt_broker_passwords(&mut cluster, encoder.as_ref());
        assert_eq!(codes(&findings), [(Severity::Blocker, code)]);
        assert_eq!(findings[0].path, "/config/brokers/4");
        assert!(findings[0].problem.contains("ssl.key.password"));
        assert!(
            cluster.broker_configs[&Some(NodeId(4))].is_empty(),
            "the ciphertext must not be migrated as the password"
        );
    }
}

#[test]
fn redacted_or_des_password_is_blocker() {
    let des = KAFKA_SAMPLES.lines().last().unwrap().rsplit('\t').next().unwrap();
    for (value, code) in [
        (REDACTED_SECRET, "secret-redacted"),
        (des, "password-not-decodable"),
    ] {
        let mut cluster = cluster(&[("ssl.key.password", value)]);
        let findings = decrypt_broker_passwords(&mut cluster, Some(&encoder("correct horse")));
        assert_eq!(codes(&findings), [(Severity::Blocker, code)]);
    }
}

#[test]
fn plaintext_password_is_reported_without_its_value() {
    let mut cluster = cluster(&[("listener.name.a.plain.sasl.jaas.config", "hush")]);
    let findings = decrypt_broker_passwords(&mut cluster, None);
    assert_eq!(codes(&findings), [(Severity::Warning, "password-not-encoded")]);
    assert!(!findings[0].to_string().contains("hush"));
}

#[test]
fn encoding_matches_kafka_for_same_salt_and_iv() {
    let (salt, iv) = (
        (1..=16).collect::<Vec<u8>>(),
        std::array::from_fn(|index| 0xa0 + u8::try_from(index).unwrap()),
    );
    let encoded = encode(&Secret("correct horse".to_owned()), "pâss-1", &salt, iv);
    assert_eq!(pairs(&encoded), pairs(EXAMPLE));
}

proptest! {
    // Few cases, because each runs Kafka's full iteration count twice.
    #![proptest_config(ProptestConfig { cases: 30, ..ProptestConfig::default() })]

    #[test]
    fn encoding_round_trips(secret: String, password: String, seed: [u8; 32]) {
        let encoded = encoder(&secret).encode(&password, seed);
        prop_assert_eq!(encoder(&secret).decode(&encoded), Ok(Secret(password)));
    }
}

proptest! {
    #[test]
    fn arbitrary_input_never_panics(text: String, index in 0..EXAMPLE.len(), replacement: char) {
        prop_assert!(encoder("x").decode(&text).is_err());
        let mut corrupted: String = EXAMPLE[..index].to_owned();
        corrupted.push(replacement);
        corrupted.push_str(&EXAMPLE[index + 1..]);
        drop(encoder("x").decode(&corrupted));
    }
}
