//! Settings whose effective value would change.
//!
//! A broker's file is compared with its old one. A controller's is compared with the brokers' old files, for the
//! settings that the controllers decide in KRaft mode. Dynamic configs override both sides.

mod authorizer;
mod defaults;
mod disagreements;
#[cfg(test)]
mod tests;
mod value;

use std::collections::BTreeSet;

use itertools::Itertools;
use kraft_bridge_config::{AUTHORIZER_CLASS, Properties, listener_prefix};
use kraft_bridge_controller::ReleaseLine;
use kraft_bridge_migration::config::{ALLOW_EVERYONE, ZkBrokerConfig};
use kraft_bridge_migration::finding::{Code, Finding, Severity};

use self::authorizer::of_authorizer;
pub(super) use self::defaults::changed_defaults;
pub(super) use self::disagreements::disagreements;
use self::value::{Setting, Value, settings_of};
use super::context::Context;
use super::definitions::{self, JMX_REPORTER, Key, LAST_SOURCE, list};
use super::file::File;
use super::{addresses, classes};
use crate::controller_keys::{
    BOTH_ROLES, CONTROLLERS_ONLY, POLICIES, SUPER_USERS, TIERED_LIMITS, TIERED_STORAGE,
};

/// Keys that the migration must change, that only KRaft uses, or that another check compares. A final dot makes
/// an entry a prefix.
#[rustfmt::skip]
const NOT_COMPARED: [&str; 30] = [
    "broker.id", "broker.id.generation.enable", "node.id", "process.roles", "reserved.broker.max.id",
    "broker.heartbeat.interval.ms", "broker.session.timeout.ms", "initial.broker.registration.timeout.ms",
    "controller.listener.names", "controller.quorum.", "sasl.mechanism.controller.protocol", "metadata.",
    "config.providers", "config.providers.", "early.start.listeners", "zookeeper.metadata.migration.enable",
    "inter.broker.protocol.version", "log.message.format.version", "auto.include.jmx.reporter",
    "listeners", "advertised.listeners", "listener.security.protocol.map", "log.dir", "log.dirs",
    "control.plane.listener.name", "inter.broker.listener.name", "security.inter.broker.protocol",
    AUTHORIZER_CLASS, ALLOW_EVERYONE, SUPER_USERS,
];
/// Keys that only matter while a node connects to ZooKeeper.
const ZOOKEEPER_ONLY: [&str; 3] = ["authorizer.zookeeper.", "password.encoder.", "zookeeper."];
/// Keys that a controller needs while it connects to ZooKeeper.
const ZOOKEEPER_CONNECTION: [&str; 4] = [
    "password.encoder.",
    "zookeeper.connect",
    "zookeeper.set.acl",
    "zookeeper.ssl.",
];
/// Keys that differ between brokers.
const PER_BROKER: [&str; 4] = [
    "broker.rack",
    "sasl.jaas.config",
    "ssl.key.password",
    "ssl.keystore.",
];
/// Values that are safer during a migration, and only get a warning.
const SAFER: [(&str, &str); 2] = [
    ("controlled.shutdown.enable", "true"),
    ("unclean.leader.election.enable", "false"),
];

fn is_in(keys: &[&str], name: &str) -> bool {
    keys.iter()
        .any(|key| name == *key || key.ends_with('.') && name.starts_with(key))
}

pub(super) fn findings(file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut originals = context.originals.clone();
    if let Some(old) = file.original.filter(|_| file.is_broker) {
        findings.extend(of_broker(file, old, context));
        findings.extend(lost_jmx_reporter(file, &old.properties));
        findings.extend(defaults::rejected_timestamps(file, &old.properties, context));
        originals = vec![old];
    } else if file.is_controller {
        findings.extend(of_controller(file, context));
    } else {
        return findings;
    }
    findings.extend(of_authorizer(file, &originals, context));
    findings
}

fn of_broker(file: &File<'_>, old: &ZkBrokerConfig, context: &Context<'_>) -> Vec<Finding> {
    let (cluster, old) = (context.cluster, &old.properties);
    let dynamic = |key: &str| {
        let is_encrypted = cluster
            .undecrypted_passwords
            .contains_key(&(Some(file.id), key.to_owned()));
        cluster
            .broker_config(file.id, key)
            .or(is_encrypted.then_some("[encrypted]"))
    };
    let keys = old.keys().chain(file.properties.keys());
    let names = keys.map(|key| {
        Some(Key::parse(key).name)
            .filter(|name| is_per_listener(name))
            .unwrap_or(key)
    });
    let names: BTreeSet<&str> = names
        .flat_map(settings_of)
        .filter(|name| is_compared(file, name))
        .collect();
    let settings = names.into_iter().flat_map(|name| {
        let scopes = scopes(file, old, name).into_iter();
        scopes.map(move |prefixes| Setting::new(name, prefixes))
    });
    let compare = |setting: Setting<'_>| {
        let was = setting.lookup(LAST_SOURCE, |key| dynamic(key).or(old.get(key)));
        let now = setting.lookup(file.line(), |key| dynamic(key).or(file.properties.get(key)));
        change(file, context, &setting, was, now)
    };
    settings.filter_map(compare).collect()
}

fn is_compared(file: &File<'_>, name: &str) -> bool {
    let is_left_to_controllers = (is_in(&CONTROLLERS_ONLY, name) || is_in(&POLICIES, name))
        && !file.is_controller
        && file.properties.get(name).is_none();
    !is_in(&NOT_COMPARED, name)
        && !definitions::is_removed(name, file.line())
        && (file.is_zookeeper_mode() || !is_in(&ZOOKEEPER_ONLY, name) && !is_left_to_controllers)
        && (file.own_original().is_some() || !is_in(&PER_BROKER, name))
}

fn is_per_listener(name: &str) -> bool {
    name.starts_with("ssl.") || name == "principal.builder.class" || definitions::is_per_mechanism(name)
}

/// Returns the key prefixes of a config for each listener and mechanism that uses it.
fn scopes(file: &File<'_>, old: &Properties, name: &str) -> Vec<Vec<String>> {
    if !is_per_listener(name) {
        return vec![vec![String::new()]];
    }
    let mut scopes = Vec::new();
    for (listener, protocol) in addresses::broker_listeners(&file.properties) {
        let (prefix, is_sasl) = (listener_prefix(&listener), protocol.starts_with("SASL"));
        let mut prefixes = vec![prefix.clone(), String::new()];
        if definitions::is_per_mechanism(name) {
            let key = "sasl.enabled.mechanisms";
            let enabled =
                [&file.properties, old].map(|file| file.get(&format!("{prefix}{key}")).or(file.get(key)));
            let mechanisms = enabled
                .into_iter()
                .flat_map(|enabled| list(enabled.unwrap_or("GSSAPI")));
            // Brokers read a JAAS config only with both prefixes.
            prefixes.retain(|_| name != "sasl.jaas.config");
            for mechanism in mechanisms.filter(|_| is_sasl).dedup() {
                scopes.push(
                    [
                        vec![format!("{prefix}{}.", mechanism.to_lowercase())],
                        prefixes.clone(),
                    ]
                    .concat(),
                );
            }
        } else if protocol.ends_with("SSL") || !name.starts_with("ssl.") {
            // A SASL listener reads this key only with its own prefix.
            prefixes.retain(|prefix| !(is_sasl && name == "ssl.client.auth" && prefix.is_empty()));
            scopes.push(prefixes);
        }
    }
    scopes
}

/// Reports the settings in which a controller differs from every broker. [`disagreements`] compares the brokers.
fn of_controller(file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    let mut names = [&CONTROLLERS_ONLY[..], &BOTH_ROLES].concat();
    if file
        .properties
        .flag(TIERED_STORAGE)
        .is_ok_and(|is_enabled| is_enabled)
    {
        names.extend(TIERED_LIMITS);
    }
    // During an online migration, policies are suspended.
    if file.uses_zookeeper() {
        names.extend(definitions::names(LAST_SOURCE).filter(|name| is_in(&ZOOKEEPER_CONNECTION, name)));
    } else {
        names.extend(POLICIES);
    }
    let defaults = context.cluster.broker_configs.get(&None);
    let dynamic = |key: &str| Some(defaults?.get(key)?.as_str());
    let compare = |name: &str| {
        let setting = Setting::new(name, vec![String::new()]);
        let applied = |key: &str| dynamic(key).filter(|_| !TIERED_LIMITS.contains(&name));
        let changes = context.originals.iter().map(|old| {
            let was = setting.lookup(LAST_SOURCE, |key| dynamic(key).or(old.properties.get(key)));
            let now = setting.lookup(file.line(), |key| applied(key).or(file.properties.get(key)));
            change(file, context, &setting, was, now)
        });
        let mut finding = changes.collect::<Option<Vec<_>>>()?.into_iter().next()?;
        if !is_in(&ZOOKEEPER_CONNECTION, name) {
            finding.problem += ": in KRaft mode, the controllers apply this setting";
        }
        Some(finding)
    };
    names.into_iter().filter_map(compare).collect()
}

/// Compares the old and the new value of a setting, each `None` if nothing sets it.
fn change(
    file: &File<'_>,
    context: &Context<'_>,
    setting: &Setting<'_>,
    was: Option<Value>,
    now: Option<Value>,
) -> Option<Finding> {
    let name = setting.name();
    let key = [&now, &was]
        .into_iter()
        .find_map(|value| value.as_ref()?.key.clone())?;
    let now = now.unwrap_or_else(|| setting.default(file.line()));
    let is_declared = !definitions::history(name).is_empty();
    let was = match was {
        Some(was) => was,
        // `keys` reports an unknown key.
        None if !is_declared && !definitions::is_undeclared(name) => return None,
        None if is_declared && is_default(setting, &now, context.source, file.line()) => return None,
        None => setting.default(LAST_SOURCE),
    };
    if was.normalized == now.normalized {
        return None;
    }
    let problem = match (was.to_string(), now.to_string()) {
        (was, now) if was == now => format!("{key} would differ from its old value"),
        (was, now) => format!("{was} would become {now}"),
    };
    let definition = was
        .key
        .as_deref()
        .and_then(|key| definitions::definition(Key::parse(key).name, file.line()));
    let is_forced = definition.is_some_and(|config| definitions::expected(config, &was.text, true).is_some());
    let is_unread = !is_declared && !definitions::is_undeclared(name) && !classes::has_plugin(file);
    let code = if file.is_broker && retains_less(name, &was, &now) {
        Code::RetentionReduced
    } else {
        Code::SettingChanged
    };
    let finding = file.at(code, &key, problem);
    let is_harmless = is_forced || is_unread || SAFER.contains(&(name, &now.normalized));
    Some(if is_harmless {
        finding.with_severity(Severity::Warning)
    } else {
        finding
    })
}

/// Returns whether a value is the default of the new release or of one that the old broker may be running, or
/// belongs to a setting that no such release has.
fn is_default(setting: &Setting<'_>, value: &Value, source: ReleaseLine, target: ReleaseLine) -> bool {
    // Kafka 0.8 has no table. Of its defaults, only this one matters.
    if source < (0, 10) && setting.name() == "log.cleaner.enable" {
        return true;
    }
    // `behaviour` compares this setting with the one that applied before.
    if source < (3, 4) && setting.name() == "producer.id.expiration.ms" {
        return true;
    }
    let mut lines = definitions::source_lines(source);
    lines.retain(|line| setting.exists(*line));
    lines.is_empty()
        || lines
            .into_iter()
            .chain([target])
            .any(|line| setting.default(line).normalized == value.normalized)
}

/// Returns whether a change would make a broker delete messages or offsets.
fn retains_less(name: &str, was: &Value, now: &Value) -> bool {
    let limit = |value: &Value| value.normalized.parse::<u64>().unwrap_or(u64::MAX);
    match name {
        "log.retention.bytes" | "log.retention.ms" | "offsets.retention.minutes" => limit(now) < limit(was),
        "log.cleanup.policy" => list(&now.normalized).any(|policy| !was.normalized.contains(policy)),
        _ => false,
    }
}

/// Reports a list of reporters without the one for JMX, which Kafka 4 no longer adds by itself.
fn lost_jmx_reporter(file: &File<'_>, old: &Properties) -> Option<Finding> {
    let key = "metric.reporters";
    let had_jmx = old
        .get("auto.include.jmx.reporter")
        .is_none_or(|value| value.eq_ignore_ascii_case("true"));
    let is_lost =
        had_jmx && file.release.is_at_least_4() && !file.properties.get(key)?.contains(JMX_REPORTER);
    let problem =
        format!("the broker would have no JMX metrics, because Kafka 4 requires {JMX_REPORTER} in {key}");
    is_lost.then(|| file.at(Code::SettingChanged, key, problem))
}
