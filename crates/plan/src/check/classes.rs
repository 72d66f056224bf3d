//! Plugin classes that the release does not have. `fixtures/configs/make` generates the table from Kafka's jars.

use kraft_bridge_config::keys::{AUTHORIZER_CLASS_NAME, SASL_JAAS_CONFIG};
use kraft_bridge_config::{Properties, login_module_class};
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_metadata::version::{ReleaseLine, release_line};
use kraft_bridge_migration::preflight::ZOOKEEPER_AUTHORIZERS;
use kraft_bridge_protocol::properties::list_elements;
use kraft_bridge_protocol::text::short_list;

use super::context::Context;
use super::definitions::{Key, history, is_undeclared, suggestion};
use super::file::File;

/// The endings of keys whose values are classes.
const CLASS_KEYS: [&str; 5] = [
    ".class",
    ".class.name",
    "metric.reporters",
    "metrics.reporters",
    "security.providers",
];

/// Returns Kafka's plugin classes, each with the first and last release that has it.
fn table() -> impl Iterator<Item = (&'static str, ReleaseLine, ReleaseLine)> {
    include_str!("classes.txt").lines().filter_map(|row| {
        let (class, releases) = row.split_once('\t')?;
        let (first, last) = releases.split_once('-')?;
        Some((class, release_line(first)?, release_line(last)?))
    })
}

/// Returns the classes that a key names.
pub fn named(key: &str, value: &str) -> Vec<String> {
    if Key::parse(key).name == SASL_JAAS_CONFIG {
        // `keys` reports a syntax error.
        Vec::from_iter(login_module_class(value))
    } else if CLASS_KEYS.iter().any(|ending| key.ends_with(ending)) && !value.contains("${") {
        list_elements(value).map(str::to_owned).collect()
    } else {
        Vec::new()
    }
}

/// Returns the entries of a broker's file that a controller lacks, and that its plugins may read.
pub(crate) fn missing_plugin_entries<'a>(
    controller: &Properties,
    broker: &'a Properties,
) -> Vec<(&'a str, &'a str)> {
    if !names_plugin(controller) {
        return Vec::new();
    }
    let is_kafka_key = |key: &str| {
        !history(key).is_empty()
            || is_undeclared(key)
            || key.starts_with("listener.name.")
            || key.starts_with("zookeeper.")
    };
    let entries = broker.with_prefix("");
    entries
        .filter(|(key, _)| !is_kafka_key(key) && controller.get(key).is_none())
        .collect()
}

/// Returns whether a file names a class that is not Kafka's, which may read keys of its own.
pub(super) fn names_plugin(file: &Properties) -> bool {
    let mut classes = file.with_prefix("").flat_map(|(key, value)| named(key, value));
    classes.any(|class| is_custom(&class))
}

/// Returns whether a class is neither Kafka's nor the JDK's.
pub(crate) fn is_custom(class: &str) -> bool {
    !is_jdk(class) && table().all(|(known, ..)| known != class)
}

fn is_jdk(class: &str) -> bool {
    class == "com.sun.security.auth.module.Krb5LoginModule"
}

pub(super) fn findings(file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    let mut findings = Vec::from_iter(missing_plugin_keys(file, context));
    for (key, value) in file.properties.with_prefix("") {
        let classes = named(key, value);
        findings.extend(
            classes
                .iter()
                .filter_map(|class| finding(file, context, key, class)),
        );
    }
    findings
}

/// Reports a controller that has a plugin, but not the plugin keys of any broker.
fn missing_plugin_keys(file: &File<'_>, context: &Context<'_>) -> Option<Finding> {
    if file.is_broker || file.is_kraft_bridge {
        return None;
    }
    let originals = context.originals.iter();
    let missing = originals.map(|old| missing_plugin_entries(&file.properties, &old.properties));
    let keys = Vec::from_iter(missing.min_by_key(Vec::len)?.into_iter().map(|(key, _)| key));
    let problem = format!(
        "the controller's plugins may need {}, which only the brokers set",
        short_list(&keys)
    );
    Some(
        file.at(Code::SettingChanged, keys.first()?, problem)
            .with_severity(Severity::Warning),
    )
}

fn finding(file: &File<'_>, context: &Context<'_>, key: &str, class: &str) -> Option<Finding> {
    let available = || {
        let rows = table().filter(|(_, first, last)| (*first..=*last).contains(&file.line));
        rows.map(|(class, ..)| class)
    };
    // `security` and `oauth` have specific advice for these.
    let is_reported = !file.is_zookeeper_mode()
        && (ZOOKEEPER_AUTHORIZERS.contains(&class) || class.contains(".oauthbearer.secured."));
    if is_reported || is_jdk(class) || available().any(|known| known == class) {
        return None;
    }
    let closest = suggestion(class, available());
    let is_custom = table().all(|(known, ..)| known != class)
        && (context.mentions(class) || context.originals.is_empty() && closest.is_none());
    if is_custom {
        let problem = format!("{class} is not part of Apache Kafka");
        return (key != AUTHORIZER_CLASS_NAME).then(|| file.at(Code::ClassNotChecked, key, problem));
    }
    let hint = closest.map(|closest| format!("; did you mean {closest}?"));
    let problem = format!(
        "Kafka {} has no class {class}{}",
        file.release,
        hint.unwrap_or_default()
    );
    Some(file.at(Code::ClassNotFound, key, problem))
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::release::Release;
    use kraft_bridge_migration::legacy::LegacyCluster;

    use super::super::testing::{broker_findings, new, old};
    use super::*;

    #[test]
    fn controller_without_the_keys_of_its_plugin_is_reported() {
        let policy = "create.topic.policy.class.name=a.Policy";
        let complete = format!("{policy}\npolicy.limit=3");
        for (lines, is_reported) in [(policy, true), (&complete, false), ("", false)] {
            let (old, cluster) = (old(&complete), LegacyCluster::default());

            let found = crate::check::controllers(&[new(lines)], &[], Some(&old), &cluster, Release::NEWEST);

            assert_eq!(
                found
                    .iter()
                    .any(|finding| finding.problem.contains("may need policy.limit,")),
                is_reported
            );
        }
    }

    #[test]
    fn class_of_the_old_file_is_removed_custom_or_available() {
        assert_eq!(table().count(), include_str!("classes.txt").lines().count());
        for (class, expected) in [
            (
                "org.apache.kafka.common.security.auth.DefaultPrincipalBuilder",
                Some(Code::ClassNotFound),
            ),
            ("com.example.Builder", Some(Code::ClassNotChecked)),
            (
                "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
                None,
            ),
        ] {
            let line = format!("principal.builder.class={class}");
            let codes: Vec<Code> = broker_findings(&line, &line)
                .iter()
                .map(|found| found.code)
                .collect();
            assert_eq!(codes, Vec::from_iter(expected), "{class}");
        }
    }
}
