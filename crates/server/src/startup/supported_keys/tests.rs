//! Tests the classification of keys. Also generates `docs/reference/configuration.md`, and checks it against the code
//! that reads the keys.

use std::fs;
use std::path::Path;

use kraft_bridge_config::keystore::UNSUPPORTED_STORE_KEYS;
use kraft_bridge_config::{UNSUPPORTED_CLIENT_KEYS, UNSUPPORTED_LISTENER_KEYS};
use kraft_bridge_harness::assert_snapshot;
use kraft_bridge_protocol::Uuid;

use super::*;
use crate::startup::{DirectoryIdentity, settings};

/// Returns the page: the hand-written template with the tables filled in.
fn page() -> String {
    let sections = SUPPORTED_KEYS.iter().map(|(title, keys)| {
        let rows = keys
            .iter()
            .map(|(key, default, effect)| format!("| `{key}` | {default} | {effect} |\n"));
        format!(
            "### {title}\n\n| Key | Default | Effect |\n|---|---|---|\n{}",
            rows.collect::<String>()
        )
    });
    let policies = POLICY_KEYS.map(|key| (key, POLICY_UNSUPPORTED));
    include_str!("reference.md")
        .replace("{supported}\n", &sections.collect::<Vec<_>>().join("\n"))
        .replace("{inherited}\n", &list(inherited_keys()))
        .replace("{group_limits}\n", &list(group_limit_keys()))
        .replace(
            "{rejected_by_serve}\n",
            &rejected(policies.into_iter().chain(UNSUPPORTED_LISTENER_KEYS)),
        )
        .replace("{rejected_by_clients}\n", &rejected(UNSUPPORTED_CLIENT_KEYS))
}

fn list(keys: impl Iterator<Item = &'static str>) -> String {
    keys.map(|key| format!("- `{key}`\n")).collect()
}

fn rejected(keys: impl IntoIterator<Item = (&'static str, &'static str)>) -> String {
    let keys = keys.into_iter().chain(UNSUPPORTED_STORE_KEYS);
    let rows: String = keys
        .map(|(key, error)| format!("| `{key}` | {error} |\n"))
        .collect();
    format!("| Key | Error |\n|---|---|\n{rows}")
}

#[test]
fn configuration_page_is_current() {
    assert_snapshot("docs/reference/configuration.md", &page());
}

/// Returns all settings that a minimal configuration file with one more `line` results in.
fn settings_with(line: &str) -> String {
    let text = format!(
        "node.id=1\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.voters=1@c1:9093\nlisteners=CONTROLLER://c1:9093\n{line}"
    );
    let properties = Properties::decode(Path::new("controller.properties"), text.as_bytes()).unwrap();
    let config = KafkaConfig::decode(properties).unwrap();
    let identity = DirectoryIdentity {
        cluster_id: "cluster".to_owned(),
        directory_id: Uuid::ZERO,
    };
    let settings = (
        settings::raft(&config, &identity, true, 0).unwrap(),
        settings::log(&config.properties).unwrap(),
        settings::snapshots(&config.properties).unwrap(),
        settings::controller(&config, &identity).unwrap(),
        settings::heartbeat_timeout(&config.properties).unwrap(),
        config.controller_listeners().unwrap(),
        config.broker_client().unwrap(),
    );
    format!("{settings:#?}")
}

#[test]
fn documented_defaults_change_no_setting() {
    let expected = settings_with("");
    assert_ne!(settings_with("num.partitions=2"), expected);
    let keys = SUPPORTED_KEYS.iter().flat_map(|(_, keys)| *keys);
    for (key, default, _) in keys.filter(|(_, default, _)| !default.is_empty()) {
        assert_eq!(settings_with(&format!("{key}={default}")), expected, "{key}");
    }
}

/// Returns the configuration keys in the product code at or below `path`: literals, and constants of `keys`.
fn keys_in(path: &Path) -> Vec<String> {
    if path.is_dir() {
        let entries = fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path());
        // `environment` has the container images' spellings and file names.
        let is_skipped = |stem: &std::ffi::OsStr| stem == "tests" || stem == "environment";
        let entries = entries.filter(|entry| !entry.file_stem().is_some_and(is_skipped));
        return entries.flat_map(|entry| keys_in(&entry)).collect();
    }
    let text = fs::read_to_string(path).unwrap();
    let declared = include_str!("../../../../config/src/keys.rs");
    if text == declared {
        return Vec::new();
    }
    let product = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let is_word = |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphabetic());
    let is_key =
        |text: &&str| text.contains('.') && !text.starts_with("org.") && text.split('.').all(is_word);
    let lines = product
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"));
    let words = Vec::from_iter(product.split(|char: char| !char.is_alphanumeric() && char != '_'));
    let constants = declared
        .split('"')
        .filter(|key| words.contains(&&*key.to_uppercase().replace('.', "_")));
    lines
        .flat_map(|line| line.split('"'))
        .chain(constants)
        .filter(is_key)
        .map(str::to_owned)
        .collect()
}

#[test]
fn every_key_in_the_code_is_documented() {
    let page = page();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let readers = [
        "crates/config/src",
        "migration/src/config",
        "crates/server/src/startup/settings.rs",
    ];
    let mut keys: Vec<String> = readers
        .iter()
        .flat_map(|path| keys_in(&root.join(path)))
        .collect();
    assert!(keys.iter().any(|key| key == "node.id"));

    keys.retain(|key| {
        // The page describes these two prefixes once, not for each key.
        let plain = key.strip_prefix("authorizer.").or(key.strip_prefix("plain."));
        !([Some(key.as_str()), plain].iter().flatten()).any(|key| page.contains(&format!("`{key}`")))
    });

    assert_eq!(keys, [""; 0], "add these keys to table.rs or reference.md");
}

fn properties(text: &str) -> Properties {
    Properties::decode(Path::new("controller.properties"), text.as_bytes()).unwrap()
}

#[test]
fn policy_class_is_rejected() {
    for key in POLICY_KEYS {
        let error = check_policies(&properties(&format!("{key}=x.Y")))
            .unwrap_err()
            .to_string();
        assert!(error.contains(key) && error.contains("remove the key"), "{error}");
    }
    assert!(check_policies(&properties("node.id=1")).is_ok());
}

#[test]
fn combined_mode_is_rejected() {
    let check = |roles: &str, listeners: &str| {
        let file = format!(
            "node.id=1\nprocess.roles={roles}\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.voters=1@c1:9093\nlisteners={listeners}"
        );
        check_roles(&KafkaConfig::decode(properties(&file)).unwrap())
    };
    assert!(check("controller", "CONTROLLER://c1:9093").is_ok());
    let both = check("broker,controller", "CONTROLLER://c1:9093,PLAINTEXT://c1:9092");
    let error = both.unwrap_err().to_string();
    assert!(
        error.contains("process.roles=broker,controller: combined mode is not supported"),
        "{error}"
    );
}

#[test]
fn ignored_keys_are_listed() {
    let file = "node.id=1\nssl.protocol=TLSv1.3\nlistener.name.c.ssl.protocol=TLSv1.3\nnum.io.threads=8\nlog.dri=/x\n\
                log.retention.hours=9\nmin.insync.replicas=2\ngroup.share.max.session.timeout.ms=90000\n\
                max.connections.per.ip=9\nmax.connections.per.ip.overrides=10.0.0.1:0\n\
                listener.name.c.scram-sha-512.sasl.jaas.config=x\nlistener.name.c.max.connection.creation.rate=9";
    let expected = [
        "listener.name.c.max.connection.creation.rate",
        "log.dri",
        "max.connections.per.ip.overrides",
        "num.io.threads",
    ];
    assert_eq!(ignored_keys(&properties(file)), expected);
}

#[test]
fn sasl_row_names_every_mechanism() {
    let mut rows = SUPPORTED_KEYS.iter().flat_map(|(_, keys)| *keys);
    let (_, _, effect) = rows.find(|(key, ..)| *key == "sasl.*").unwrap();
    let listed: Vec<&str> = effect.split('`').skip(1).step_by(2).collect();
    assert_eq!(listed, SaslMechanism::ALL.map(SaslMechanism::name));
}
