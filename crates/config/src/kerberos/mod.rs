//! Kerberos settings: `Krb5LoginModule` entries, the service name, and the mapping of principals to users.
//!
//! As in Kafka, the login module is the first of these that exists:
//!
//! | node | client |
//! |---|---|
//! | `listener.name.<listener>.gssapi.sasl.jaas.config` | `sasl.jaas.config` |
//! | the section `<listener>.KafkaServer` of the JAAS file | the section `KafkaClient` of the JAAS file |
//! | the section `KafkaServer` of the JAAS file | |
//!
//! Source: Kafka's documentation of SASL/Kerberos; the Javadoc of `Krb5LoginModule`.

mod files;
mod login;
mod rules;

use std::time::Duration;

pub use files::{Keytab, Principal};
pub use login::{CredentialSource, KerberosLogin};
pub use rules::{PrincipalRules, RuleError};

use crate::jaas::{LoginModule, Section, parse_login_module, read_section};
use crate::keys::{JAAS_FILE, SASL_JAAS_CONFIG, SASL_MECHANISM, jaas_key};
use crate::{ConfigError, Properties, SaslMechanism, View};

/// Time to wait for a ticket. The Kerberos library itself waits much longer for a KDC that does not respond.
pub const TICKET_TIMEOUT: Duration = Duration::from_secs(10);

const SERVICE_NAME: &str = "sasl.kerberos.service.name";
pub(crate) const RULES: &str = "sasl.kerberos.principal.to.local.rules";

/// A client's Kerberos identity and the service that it connects to.
#[derive(Clone, Debug)]
pub struct KerberosCredentials {
    /// The client's principal and keys.
    pub login: KerberosLogin,
    /// First component of the servers' principals, such as `kafka` in `kafka/host@REALM`.
    pub service_name: String,
    /// The setting that selects `service_name`, for error messages.
    pub service_name_key: &'static str,
}

/// A listener's Kerberos settings.
#[derive(Clone, Debug)]
pub struct KerberosListener {
    /// The service principal and its keytab.
    pub login: KerberosLogin,
    /// `sasl.kerberos.principal.to.local.rules`
    pub rules: PrincipalRules,
}

/// Parses a client's settings. `listener` is the listener whose login module a node uses as a client, or
/// `None` for a client properties file.
///
/// # Errors
///
/// [`ConfigError`] if a setting is missing or invalid, or this build does not support Kerberos.
pub(crate) fn client(
    properties: &Properties,
    listener: Option<&str>,
) -> Result<KerberosCredentials, ConfigError> {
    let (login, module) = login(properties, properties.get(SASL_JAAS_CONFIG), listener)?;
    let in_module = module.options.get("serviceName").map(String::as_str);
    let (service_name, service_name_key) = match (properties.string(SERVICE_NAME)?, in_module) {
        (Some(name), Some(other)) if name != other => {
            let problem = format!("serviceName is {other} in {}; set only one of them", login.origin);
            return Err(properties.invalid(SERVICE_NAME, problem));
        }
        (Some(name), _) => (name, SERVICE_NAME),
        (None, Some(name)) => (name, "serviceName"),
        (None, None) => {
            let hint = "set it to the first component of the servers' principals, usually kafka";
            return Err(properties.missing(SERVICE_NAME, hint));
        }
    };
    Ok(KerberosCredentials {
        login,
        service_name: service_name.to_owned(),
        service_name_key,
    })
}

/// Parses a listener's settings from the view of its GSSAPI keys.
///
/// # Errors
///
/// Same as [`client`].
pub(crate) fn listener(properties: &Properties, name: &str) -> Result<KerberosListener, ConfigError> {
    let (login, _) = login(
        properties,
        properties.mechanism_override(SASL_JAAS_CONFIG),
        Some(name),
    )?;
    if !matches!(login.source, CredentialSource::Keytab { .. }) {
        return Err(ConfigError::Login {
            origin: login.origin,
            problem: "a listener needs a keytab; set useKeyTab=true, keyTab and principal".to_owned(),
        });
    }
    let rules = properties.string(RULES)?.unwrap_or("DEFAULT").parse();
    Ok(KerberosListener {
        login,
        rules: rules.map_err(|error: RuleError| properties.invalid(RULES, error.to_string()))?,
    })
}

/// Returns the login module in `inline`, the value of `sasl.jaas.config`, or else that in the JAAS file.
fn login(
    properties: &Properties,
    inline: Option<&str>,
    listener: Option<&str>,
) -> Result<(KerberosLogin, LoginModule), ConfigError> {
    let key = listener.map(|name| jaas_key(name, SaslMechanism::Gssapi.name()));
    let key = key.as_deref().unwrap_or(SASL_JAAS_CONFIG);
    let key = format!("{}: {key}", properties.path().display());
    let view = properties.view_of(SASL_JAAS_CONFIG).clone();
    let (origin, view, module) = match inline.filter(|text| !text.is_empty()) {
        Some(text) if properties.is_unresolved(text) => {
            (key, view, Err(properties.unresolved_problem(SASL_JAAS_CONFIG)))
        }
        Some(text) => (key, view, parse_login_module(text, SaslMechanism::Gssapi)),
        None => match static_module(properties, listener) {
            Ok((origin, view, module)) => (origin, view, Ok(module)),
            Err(problem) => (key, view, Err(not_set(&problem, listener.is_some()))),
        },
    };
    let decoded = module.and_then(|module| Ok((KerberosLogin::decode(&module, &origin, &view)?, module)));
    decoded.map_err(|problem| ConfigError::Login { origin, problem })
}

/// Returns the applicable section of the JAAS file.
pub(crate) fn static_section(properties: &Properties, listener: Option<&str>) -> Result<Section, String> {
    let view = properties.view_of(SASL_JAAS_CONFIG);
    let file = properties.jaas_file().cloned().or_else(|| view.jaas_file());
    let file = file.ok_or_else(|| format!("KAFKA_OPTS names no JAAS file (-D{JAAS_FILE})"))?;
    let own = listener.map(|name| format!("{}.KafkaServer", name.to_lowercase()));
    let names = match &own {
        Some(own) => vec![own.as_str(), "KafkaServer"],
        None => vec!["KafkaClient"],
    };
    read_section(&file, &names, view).map_err(|error| error.to_string())
}

/// Returns the origin, the view and the Kerberos login module of the applicable section of the JAAS file.
fn static_module(
    properties: &Properties,
    listener: Option<&str>,
) -> Result<(String, View, LoginModule), String> {
    let section = static_section(properties, listener)?;
    let module = section.modules.into_iter().find(KerberosLogin::is_module);
    let module = module.ok_or_else(|| format!("{} has no Krb5LoginModule", section.origin))?;
    Ok((section.origin, section.view, module))
}

/// Describes a missing login module. The cause is often that no mechanism was selected.
fn not_set(jaas_file_problem: &str, is_node: bool) -> String {
    let class = SaslMechanism::Gssapi.login_module();
    let keys = if is_node {
        "sasl.enabled.mechanisms, sasl.mechanism.controller.protocol and sasl.mechanism.inter.broker.protocol"
    } else {
        SASL_MECHANISM
    };
    format!(
        "the key is not set, and {jaas_file_problem}; set it to {class} required useKeyTab=true \
         keyTab=\"…\" principal=\"…\"; or replace GSSAPI, which is the default of {keys}"
    )
}

#[cfg(test)]
mod tests;
