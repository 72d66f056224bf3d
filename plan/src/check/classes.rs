//! Plugin classes that the release does not have. `fixtures/configs/make` generates the table from Kafka's jars.

use kraft_bridge_config::{AUTHORIZER_CLASS, login_module_class};
use kraft_bridge_controller::{ReleaseLine, release_line};
use kraft_bridge_migration::finding::{Code, Finding};
use kraft_bridge_migration::preflight::ZOOKEEPER_AUTHORIZERS;

use super::context::Context;
use super::definitions::{Key, list, suggestion};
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
    if Key::parse(key).name == "sasl.jaas.config" {
        // `keys` reports a syntax error.
        Vec::from_iter(login_module_class(value))
    } else if CLASS_KEYS.iter().any(|ending| key.ends_with(ending)) && !value.contains("${") {
        list(value).map(str::to_owned).collect()
    } else {
        Vec::new()
    }
}

/// Returns whether a file names a class that is not Kafka's, which may read keys of its own.
pub(super) fn has_plugin(file: &File<'_>) -> bool {
    let mut classes = file
        .properties
        .with_prefix("")
        .flat_map(|(key, value)| named(key, value));
    classes.any(|class| !is_jdk(&class) && table().all(|(known, ..)| known != class))
}

fn is_jdk(class: &str) -> bool {
    class == "com.sun.security.auth.module.Krb5LoginModule"
}

pub(super) fn findings(file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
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

fn finding(file: &File<'_>, context: &Context<'_>, key: &str, class: &str) -> Option<Finding> {
    let available = || {
        let rows = table().filter(|(_, first, last)| (*first..=*last).contains(&file.line()));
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
        return (key != AUTHORIZER_CLASS).then(|| file.at(Code::ClassNotChecked, key, problem));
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
    use super::super::testing::broker_findings;
    use super::*;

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
