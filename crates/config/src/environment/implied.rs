//! The configs that an image derives from its own variables and defaults.

use std::collections::BTreeMap;

use crate::keys::{
    ADVERTISED_LISTENERS, CONFIG_PROVIDERS, CONTROLLER_LISTENER_NAMES, INTER_BROKER_LISTENER_NAME,
    LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS, LOG_DIRS, SASL_ENABLED_MECHANISMS,
    SASL_MECHANISM_CONTROLLER_PROTOCOL, SSL_CLIENT_AUTH, jaas_key,
};
use crate::{SaslMechanism, listener_prefix};

type Values = BTreeMap<String, String>;

const SECRETS: &str = "/etc/kafka/secrets";
/// The config provider that stands for reading a `*_CREDENTIALS` file, so that no password is copied.
const SECRETS_PROVIDER: &str = "secrets";
const BITNAMI_CERTIFICATES: &str = "/opt/bitnami/kafka/config/certs";
/// The JAAS file whose presence keeps the Bitnami image from deriving login modules.
pub const BITNAMI_JAAS_FILE: &str = "/opt/bitnami/kafka/config/kafka_jaas.conf";
const USE_PROPERTIES: &str =
    "pass a copy of the container's /opt/bitnami/kafka/config/server.properties instead";

/// Adds the configs that the Apache and Confluent images derive.
pub(super) fn apache(variables: &Values, values: &mut Values) {
    let Some(advertised) = non_empty(values, ADVERTISED_LISTENERS).map(str::to_owned) else {
        return;
    };
    if non_empty(values, LISTENERS).is_none() {
        let any_host = |listener: &str| match (listener.split_once("://"), listener.rsplit_once(':')) {
            (Some((name, _)), Some((_, port))) => format!("{name}://0.0.0.0:{port}"),
            _ => listener.to_owned(),
        };
        let listeners: Vec<String> = advertised.split(',').map(any_host).collect();
        set(values, LISTENERS, listeners.join(","));
    }
    if advertised.contains("SSL://") {
        secret_files(variables, values);
    }
}

/// Translates `KAFKA_SSL_*_FILENAME` and `KAFKA_SSL_*_CREDENTIALS`.
fn secret_files(variables: &Values, values: &mut Values) {
    let checks_clients = matches!(non_empty(values, SSL_CLIENT_AUTH), Some("required" | "requested"));
    let stores = ["key", "keystore"].into_iter();
    let mut has_password = false;
    for store in stores.chain(checks_clients.then_some("truststore")) {
        let file = |suffix| non_empty(variables, &format!("KAFKA_SSL_{}_{suffix}", store.to_uppercase()));
        if let Some(name) = file("FILENAME") {
            set(
                values,
                &format!("ssl.{store}.location"),
                format!("{SECRETS}/{name}"),
            );
        }
        if let Some(name) = file("CREDENTIALS") {
            let reference = format!("${{{SECRETS_PROVIDER}:{SECRETS}:{name}}}");
            set(values, &format!("ssl.{store}.password"), reference);
            has_password = true;
        }
    }
    if has_password {
        let others = non_empty(values, CONFIG_PROVIDERS).map(|names| format!("{names},"));
        set(
            values,
            CONFIG_PROVIDERS,
            others.unwrap_or_default() + SECRETS_PROVIDER,
        );
        let class = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
        set(
            values,
            &format!("{CONFIG_PROVIDERS}.{SECRETS_PROVIDER}.class"),
            class,
        );
    }
}

/// Adds the configs that the Bitnami image derives.
///
/// # Errors
///
/// A description of a variable that cannot be translated, and the fix.
pub(super) fn bitnami(variables: &Values, values: &mut Values) -> Result<(), String> {
    let is_unsupported = |(name, value): &(&String, &String)| match name.as_str() {
        "KAFKA_TLS_TYPE" => *value == "PEM",
        "KAFKA_ZOOKEEPER_PROTOCOL" => value.contains("SSL"),
        _ => name.starts_with("KAFKA_") && name.ends_with("_FILE") && !name.ends_with("TRUSTSTORE_FILE"),
    };
    if let Some((name, _)) = variables.iter().find(is_unsupported) {
        return Err(format!(
            "{name} makes the image read files in the container; {USE_PROPERTIES}"
        ));
    }
    // The image's value of `log.dirs` takes precedence over `log.dir`.
    set_default(values, LOG_DIRS, "/bitnami/kafka/data");
    let map = non_empty(values, LISTENER_SECURITY_PROTOCOL_MAP)
        .unwrap_or_default()
        .to_owned();
    let named = non_empty(values, LISTENERS).unwrap_or_default().to_owned();
    let protocols = map.split(',').filter_map(|entry| entry.trim().split_once(':'));
    if protocols.clone().any(|(_, protocol)| protocol.ends_with("SSL")) || named.contains("SSL://") {
        bitnami_tls(variables, values);
    }
    if protocols
        .clone()
        .any(|(_, protocol)| protocol.starts_with("SASL"))
        || named.contains("SASL_")
    {
        set_default(
            values,
            SASL_ENABLED_MECHANISMS,
            "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        );
    }
    let has_jaas_file =
        non_empty(variables, "KAFKA_OPTS").is_some_and(|options| options.contains(BITNAMI_JAAS_FILE));
    for (listener, protocol) in protocols {
        if let Some(value) = non_empty(variables, &format!("KAFKA_TLS_{listener}_CLIENT_AUTH")) {
            set(
                values,
                &format!("{}ssl.client.auth", listener_prefix(listener)),
                value,
            );
        }
        if protocol.starts_with("SASL") && !has_jaas_file {
            bitnami_sasl(variables, values, listener);
        }
    }
    Ok(())
}

fn bitnami_tls(variables: &Values, values: &mut Values) {
    let client_auth = non_empty(variables, "KAFKA_TLS_CLIENT_AUTH");
    set(values, SSL_CLIENT_AUTH, client_auth.unwrap_or("required"));
    let trust_store =
        non_empty(variables, "KAFKA_TLS_TRUSTSTORE_FILE").and_then(|path| path.rsplit('/').next());
    let trust_store = trust_store.unwrap_or("kafka.truststore.jks");
    for (store, file) in [("keystore", "kafka.keystore.jks"), ("truststore", trust_store)] {
        set(values, &format!("ssl.{store}.type"), "JKS");
        set(
            values,
            &format!("ssl.{store}.location"),
            format!("{BITNAMI_CERTIFICATES}/{file}"),
        );
    }
    if let Some(password) = non_empty(variables, "KAFKA_CERTIFICATE_PASSWORD") {
        for store in ["key", "keystore", "truststore"] {
            set(values, &format!("ssl.{store}.password"), password);
        }
    }
}

/// Sets a listener's PLAIN and SCRAM login modules, which replace those of `KAFKA_CFG_*` variables.
fn bitnami_sasl(variables: &Values, values: &mut Values, listener: &str) {
    let variable = |name: &str, default| non_empty(variables, &format!("KAFKA_{name}")).unwrap_or(default);
    let has_role = |key, default| non_empty(values, key).unwrap_or(default) == listener;
    let list = |alias, name, default| variable(alias, variable(name, default)).split([',', ';']);
    let mut users: Vec<_> = list("BROKER_USER", "CLIENT_USERS", "user")
        .zip(list("BROKER_PASSWORD", "CLIENT_PASSWORDS", "bitnami"))
        .collect();
    let (mechanisms, own) = if has_role(CONTROLLER_LISTENER_NAMES, "CONTROLLER") {
        users.clear();
        let user = variable("CONTROLLER_USER", "controller_user");
        (
            SASL_MECHANISM_CONTROLLER_PROTOCOL,
            Some((user, variable("CONTROLLER_PASSWORD", "bitnami"))),
        )
    } else {
        let own = (
            variable("INTER_BROKER_USER", "user"),
            variable("INTER_BROKER_PASSWORD", "bitnami"),
        );
        (
            SASL_ENABLED_MECHANISMS,
            has_role(INTER_BROKER_LISTENER_NAME, "INTERNAL").then_some(own),
        )
    };
    users.extend(own);
    let mechanisms = non_empty(values, mechanisms).unwrap_or_default().to_owned();
    for mechanism in mechanisms.split(',').filter_map(SaslMechanism::from_name) {
        let accepted = match mechanism {
            SaslMechanism::Plain => &users[..],
            SaslMechanism::ScramSha256 | SaslMechanism::ScramSha512 => &[],
            SaslMechanism::Gssapi | SaslMechanism::OAuthBearer => continue,
        };
        let own = own.map(|(user, password)| format!(" username=\"{user}\" password=\"{password}\""));
        let accepted = accepted
            .iter()
            .map(|(user, password)| format!(" user_{user}=\"{password}\""));
        let options: String = own.into_iter().chain(accepted).collect();
        let key = jaas_key(listener, mechanism.name());
        set(
            values,
            &key,
            format!("{} required{options};", mechanism.login_module()),
        );
    }
}

fn non_empty<'a>(values: &'a Values, key: &str) -> Option<&'a str> {
    values
        .get(key)
        .map(|value| value.trim())
        .filter(|value| !value.is_empty())
}

fn set(values: &mut Values, key: &str, value: impl Into<String>) {
    values.insert(key.to_owned(), value.into());
}

fn set_default(values: &mut Values, key: &str, value: &str) {
    if non_empty(values, key).is_none() {
        set(values, key, value);
    }
}
