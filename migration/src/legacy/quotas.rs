//! Client quotas: `/config/{users,clients,ips}/<entity>` and `/config/users/<user>/clients/<client>`.

use std::collections::BTreeMap;
use std::fmt;

use kraft_bridge_diagnostics::Code;

use super::configs::DEFAULT_ENTITY;
use super::finding_sink::FindingSink;
use super::{ConfigMap, scram};
use crate::znode::sanitizer;

/// The name in one component of a quota entity.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum QuotaName {
    /// The default entity: `<default>` in ZooKeeper, null in KRaft.
    Default,
    /// A specific user, client id or IP address, unescaped.
    Named(String),
}

/// The entity that a quota applies to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, derive_more::Display)]
#[serde(rename_all = "kebab-case")]
pub enum QuotaEntity {
    /// `/config/users/<u>`
    #[display("user {_0}")]
    User(QuotaName),
    /// `/config/clients/<c>`
    #[display("client-id {_0}")]
    Client(QuotaName),
    /// `/config/users/<u>/clients/<c>`
    #[display("user {_0}, client-id {_1}")]
    UserClient(QuotaName, QuotaName),
    /// `/config/ips/<ip>`
    #[display("ip {_0}")]
    Ip(QuotaName),
}

impl fmt::Display for QuotaName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            QuotaName::Default => f.write_str(DEFAULT_ENTITY),
            // Distinguish an entity that is literally named `<default>`.
            QuotaName::Named(name) if name == DEFAULT_ENTITY => write!(f, "'{name}'"),
            QuotaName::Named(name) => f.write_str(name),
        }
    }
}

/// Quota keys that Kafka parses as integers.
const INTEGER_KEYS: [&str; 3] = [
    "producer_byte_rate",
    "consumer_byte_rate",
    "connection_creation_rate",
];
/// Quota keys that Kafka parses as floating-point numbers.
const FLOAT_KEYS: [&str; 2] = ["request_percentage", "controller_mutation_rate"];

/// Encodes quotas as entity configs.
pub(crate) fn encode(quotas: &BTreeMap<String, f64>) -> ConfigMap {
    let text = |(key, value): (&String, &f64)| (key.clone(), encode_value(key, *value));
    quotas.iter().map(text).collect()
}

/// Formats a quota so that ZooKeeper-mode brokers can parse it: no exponent, and no fraction for integer
/// keys.
pub(crate) fn encode_value(key: &str, value: f64) -> String {
    if INTEGER_KEYS.contains(&key) {
        let integer: Result<i64, _> = format!("{value:.0}").parse();
        return integer.unwrap_or(i64::MAX).to_string();
    }
    let text = value.to_string();
    if text.contains('.') { text } else { text + ".0" }
}

/// Unescapes the name in a path segment, and reports a blocker if it is malformed.
pub(super) fn name(segment: &str, sink: &mut FindingSink<'_>) -> Option<QuotaName> {
    if segment == DEFAULT_ENTITY {
        return Some(QuotaName::Default);
    }
    let name = sanitizer::decode(segment).filter(|name| !name.is_empty());
    if name.is_none() {
        sink.undecodable(format_args!("{segment:?} is not a valid escaped name"));
    }
    name.map(QuotaName::Named)
}

/// Decodes the quotas in an entity's configs, skipping a user's SCRAM credentials.
pub(super) fn decode(
    entity: &QuotaEntity,
    configs: &ConfigMap,
    sink: &mut FindingSink<'_>,
) -> BTreeMap<String, f64> {
    let mut quotas = BTreeMap::new();
    let is_user = matches!(entity, QuotaEntity::User(_));
    for (key, text) in configs {
        if is_user && scram::mechanism(key).is_some() {
            continue;
        }
        let is_ip_key = key == "connection_creation_rate";
        let known = INTEGER_KEYS.contains(&key.as_str()) || FLOAT_KEYS.contains(&key.as_str());
        if !known || is_ip_key != matches!(entity, QuotaEntity::Ip(_)) {
            let problem = format!("{key} is not a valid quota for this entity type");
            sink.add(Code::UnknownQuota, problem);
            continue;
        }
        match text.trim().parse::<f64>() {
            Ok(value) if value.is_finite() && value >= 0.0 => {
                if INTEGER_KEYS.contains(&key.as_str()) && value.fract() != 0.0 {
                    let problem =
                        format!("{key}={text} is not an integer, so ZooKeeper-mode brokers cannot apply it");
                    sink.add(Code::FractionalQuota, problem);
                }
                quotas.insert(key.clone(), value);
            }
            _ => sink.add(
                Code::QuotaNotANumber,
                format!("{key}={text:?} is not a finite, non-negative number"),
            ),
        }
    }
    quotas
}
