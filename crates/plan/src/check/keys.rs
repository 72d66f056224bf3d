//! Keys that Kafka would ignore, and values that it would reject.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;

use itertools::Itertools;
use kraft_bridge_config::keys::{
    CONTROLLER_LISTENER_NAMES, KRAFT_BRIDGE_METRICS_ADDRESS, LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS,
    SASL_ENABLED_MECHANISMS, SASL_JAAS_CONFIG, SECURITY_INTER_BROKER_PROTOCOL,
};
use kraft_bridge_config::{Properties, SaslMechanism, login_module_class};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::config::ALLOW_EVERYONE;
use kraft_bridge_migration::secrets::shown;
use kraft_bridge_protocol::properties::list_elements;
use kraft_bridge_protocol::text::short_list;

use super::context::Context;
use super::definitions::{self, Key, suggestion};
use super::file::{File, warning_if};
use crate::document::Document;
use crate::lists;

pub(super) fn findings(file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    let mut findings = duplicates(file);
    findings.extend(dynamic_lists(file, context));
    let mut removed = Vec::new();
    for (key, value) in file.properties.with_prefix("") {
        let name = Key::parse(key).name;
        if let Some(known) = without_separator(file, key, value).filter(|_| !context.had_key(key)) {
            // The rest of the line is the value, which can be a secret.
            findings.push(file.at(Code::UnknownKey, known, format!("the line of {known} has no `=`")));
            continue;
        }
        findings.extend(invalid_value(file, key, value));
        if is_removed(file, name) && (context.had_key(key) || context.originals.is_empty()) {
            removed.push(key);
        } else if !context.had_key(key)
            && let Some(problem) = unknown(file, key)
        {
            let finding = file.at(Code::UnknownKey, key, problem);
            // Without an old file, a plugin's key looks like a mistake.
            findings.push(warning_if(context.originals.is_empty(), finding));
        }
    }
    if !removed.is_empty() {
        let problem = format!(
            "Kafka {} in KRaft mode ignores {}",
            file.release,
            short_list(removed)
        );
        findings.push(Code::RemovedKey.at_file(file.properties.path(), problem));
    }
    findings
}

/// Returns the key that an unknown key without a value starts with.
fn without_separator<'a>(file: &File<'_>, key: &'a str, value: &str) -> Option<&'a str> {
    let is_defined = |key: &&str| !definitions::history(Key::parse(key).name).is_empty();
    let mut prefixes = key.char_indices().rev().map(|(end, _)| &key[..end]);
    (value.is_empty() && unknown(file, key).is_some()).then(|| prefixes.find(is_defined))?
}

/// Returns whether a config of ZooKeeper mode has no effect on a node in KRaft mode.
fn is_removed(file: &File<'_>, name: &str) -> bool {
    let existed = definitions::history(name)
        .first()
        .is_some_and(|first| *first.releases.start() <= definitions::LAST_SOURCE);
    let exists = definitions::definition(name, file.line).is_some() && !name.starts_with("zookeeper.");
    existed && !exists && !file.uses_zookeeper()
}

/// Returns why Kafka would ignore a key.
fn unknown(file: &File<'_>, key: &str) -> Option<String> {
    let Key {
        listener,
        mechanism,
        name,
    } = Key::parse(key);
    let with_suggestion =
        |problem: String, text: &str, candidates: Vec<&str>| match suggestion(text, candidates) {
            Some(closest) => format!("{problem}; did you mean {closest}?"),
            None => problem,
        };
    if let Some(listener) = listener {
        let known = listener_names(&file.properties);
        if known
            .iter()
            .any(|known| known.contains('.') && key.contains(known))
        {
            // The parts of the key are ambiguous.
            return None;
        }
        if !known.contains(listener) {
            let problem = format!("the prefix of {key} does not name a listener in lower case");
            return Some(with_suggestion(
                problem,
                listener,
                known.iter().map(String::as_str).collect(),
            ));
        }
    }
    let known = || mechanisms(&file.properties);
    if let Some(mechanism) = mechanism.filter(|mechanism| !known().contains(*mechanism)) {
        let problem = format!("the prefix of {key} does not name a SASL mechanism in lower case");
        return Some(with_suggestion(
            problem,
            mechanism,
            known().iter().map(String::as_str).collect(),
        ));
    }
    if definitions::definition(name, file.line).is_some() || definitions::is_undeclared(name) {
        return None;
    }
    let problem = format!("Kafka {} has no config {name}", file.release);
    Some(match definitions::history(name) {
        [] => with_suggestion(problem, name, definitions::names(file.line).collect()),
        _ => format!("{problem}, which belongs to other releases"),
    })
}

/// Returns the names, in lower case, of the listeners that a node opens or connects to.
fn listener_names(properties: &Properties) -> BTreeSet<String> {
    let keys = [
        CONTROLLER_LISTENER_NAMES,
        SECURITY_INTER_BROKER_PROTOCOL,
        LISTENER_SECURITY_PROTOCOL_MAP,
        LISTENERS,
    ];
    let entries = keys
        .into_iter()
        .filter_map(|key| properties.get(key))
        .flat_map(list_elements);
    let names = entries.map(|entry| entry.split_once(':').map_or(entry, |(name, _)| name.trim()));
    names.map(str::to_lowercase).collect()
}

/// Returns the names, in lower case, of Kafka's SASL mechanisms and of the custom ones that a file enables.
fn mechanisms(properties: &Properties) -> BTreeSet<String> {
    let entries = properties.with_prefix("");
    let enabled = entries.filter(|(key, _)| key.ends_with(SASL_ENABLED_MECHANISMS));
    let names = enabled
        .flat_map(|(_, value)| list_elements(value))
        .chain(SaslMechanism::ALL.map(SaslMechanism::name));
    names.map(str::to_lowercase).collect()
}

fn invalid_value(file: &File<'_>, key: &str, value: &str) -> Option<Finding> {
    // `stores` reports unresolved references.
    if value.contains("${") {
        return None;
    }
    let Key { listener, name, .. } = Key::parse(key);
    let problem = if name == SASL_JAAS_CONFIG && !value.is_empty() {
        format!("{key} is invalid: {}", login_module_class(value).err()?)
    } else if key == KRAFT_BRIDGE_METRICS_ADDRESS && !value.is_empty() {
        value.parse::<SocketAddr>().err()?;
        format!("{key} is not an IP address and a port, such as 127.0.0.1:9404")
    } else {
        let expected = match name {
            ALLOW_EVERYONE => value
                .to_lowercase()
                .parse::<bool>()
                .err()
                .map(|_| "true or false".to_owned())?,
            // Kafka checks only the type of a value with a listener prefix, and then ignores its case.
            _ => definitions::expected(
                definitions::definition(name, file.line)?,
                value,
                listener.is_some(),
            )
            .or_else(|| lists::expected(key, value, file.release).map(str::to_owned))?,
        };
        rejection(file, key, value, &expected)
    };
    Some(file.at(Code::InvalidValue, key, problem))
}

/// Reports a broker's dynamic configs that are lists which the file's release rejects.
fn dynamic_lists(file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    let scopes = context.cluster.broker_configs.iter();
    for (broker, configs) in scopes.filter(|(broker, _)| broker.is_none_or(|id| id == file.id)) {
        let entity = broker.map_or("<default>".to_owned(), |id| id.to_string());
        findings.extend(configs.iter().filter_map(|(key, value)| {
            let expected = lists::expected(key, value, file.release)?;
            let problem = rejection(file, key, value, expected);
            let finding = Code::InvalidValue.at(format!("/config/brokers/{entity}"), problem);
            Some(finding.with_advice(
                "the brokers would not apply this dynamic config",
                "correct it with `kafka-configs.sh --alter --entity-type brokers`",
            ))
        }));
    }
    findings
}

fn rejection(file: &File<'_>, key: &str, value: &str, expected: &str) -> String {
    let entry = entry(key, value);
    format!("Kafka {} rejects {entry}; expected {expected}", file.release)
}

/// Returns `key=value`, unless the value may be or contain a secret.
pub(crate) fn entry(key: &str, value: &str) -> String {
    format!("{key}={}", shown(key, value))
}

/// Reports keys with conflicting lines, unless the old file has the same conflict.
fn duplicates(file: &File<'_>) -> Vec<Finding> {
    let before = file
        .original
        .map(|old| conflicting_lines(&old.path))
        .unwrap_or_default();
    let now = conflicting_lines(file.properties.path()).into_iter();
    now.filter(|(key, _)| !before.contains_key(key))
        .map(|(key, lines)| {
            let problem = format!(
                "{key} has different values in lines {}",
                lines.iter().join(" and ")
            );
            file.at(Code::DuplicateKey, &key, problem)
        })
        .collect()
}

/// Returns the line numbers of each key that a file sets to several values. The file was parsed before, so only
/// properties that do not come from a file are unreadable here.
fn conflicting_lines(path: &Path) -> BTreeMap<String, Vec<usize>> {
    let bytes = std::fs::read(path).unwrap_or_default();
    let document = Document::parse(path, &bytes);
    let mut entries = BTreeMap::<&str, BTreeMap<usize, &str>>::new();
    for (number, key, value) in document.iter().flat_map(Document::assignments) {
        entries.entry(key).or_default().insert(number, value.trim());
    }
    entries
        .into_iter()
        .filter(|(_, lines)| !lines.values().all_equal())
        .map(|(key, lines)| (key.to_owned(), lines.into_keys().collect()))
        .collect()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::release::Release;
    use kraft_bridge_migration::legacy::LegacyCluster;

    use super::super::testing::{broker_findings, new};
    use super::*;

    #[test]
    fn misspelt_key_gets_a_suggestion() {
        for (line, suggestion) in [
            ("num.partitons=1", "num.partitions"),
            ("listener.name.intrenal.ssl.client.auth=none", "internal"),
            ("listener.name.INTERNAL.ssl.client.auth=none", "internal"),
            ("listener.name.internal.plian.sasl.login.class=", "plain"),
        ] {
            let found = broker_findings("", line);
            let unknown = found
                .iter()
                .find(|finding| finding.code == Code::UnknownKey)
                .unwrap();
            assert!(
                unknown.problem.ends_with(&format!("did you mean {suggestion}?")),
                "{unknown}"
            );
        }
    }

    #[test]
    fn metrics_address_is_known_and_validated() {
        assert_eq!(broker_findings("", "kraft.bridge.metrics.address=[::]:9404"), []);
        let found = broker_findings("", "kraft.bridge.metrics.address=c1:9404");
        assert_eq!(
            found.iter().map(|finding| finding.code).collect_vec(),
            [Code::InvalidValue]
        );
    }

    #[test]
    fn keys_of_the_old_file_are_not_unknown() {
        assert_eq!(broker_findings("plugin.url=a", "plugin.url=a"), []);
        let found = broker_findings("zookeeper.set.acl=true", "zookeeper.set.acl=true");
        assert_eq!(
            found.iter().map(|finding| finding.code).collect_vec(),
            [Code::RemovedKey]
        );
    }

    #[test]
    fn empty_list_elements_are_invalid_from_kafka_4_2() {
        let file = new("log.dirs=/a,,/b\nlog.dir=\nssl.cipher.suites=\nsuper.users=User:a,");
        let mut cluster = LegacyCluster::default();
        cluster
            .broker_configs
            .entry(None)
            .or_default()
            .insert("metric.reporters".to_owned(), "a.B,".to_owned());
        let invalid = |release| {
            let found = crate::check::broker(&file, None, &cluster, release).into_iter();
            found
                .filter(|finding| finding.code == Code::InvalidValue)
                .map(|finding| finding.path)
                .collect_vec()
        };

        assert_eq!(invalid(Release::V4_1), [""; 0]);
        assert_eq!(
            invalid(Release::V4_2),
            [
                "/config/brokers/<default>",
                "no-such.properties: log.dir",
                "no-such.properties: log.dirs"
            ]
        );
    }

    #[test]
    fn only_conflicting_entries_are_duplicates() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "a=1\n# a=3 \\\nb=x \\\r\n  a=4\nc=1\nc = 1\na=2\n").unwrap();
        assert_eq!(
            conflicting_lines(file.path()),
            [("a".to_owned(), vec![1, 7])].into()
        );
    }
}
