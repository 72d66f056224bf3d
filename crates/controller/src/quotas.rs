//! AlterClientQuotas.
//!
//! Source: KIP-546, KIP-612 (connection rate per IP), KIP-599 (controller mutation rate).

use std::collections::BTreeMap;
use std::net::IpAddr;

use itertools::Itertools;
use kraft_bridge_metadata::image::{ClientQuotas, QuotaEntity};
use kraft_bridge_metadata::zookeeper::is_dot_segment;
use kraft_bridge_protocol::rpc::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, AlterClientQuotasResult, ErrorCode, QuotaAlteration,
    QuotaEntityName,
};

use crate::decision::{ApiError, invalid_request};
use crate::distinct::distinct;
use crate::draft::{Draft, Size};
use crate::migration::INVALID_ZNODE_NAME;

const USER: &str = "user";
const CLIENT_ID: &str = "client-id";
const IP: &str = "ip";

/// Value type of a quota.
#[derive(Clone, Copy, PartialEq)]
enum ValueType {
    /// A 32-bit integer.
    Int,
    /// A 64-bit integer.
    Long,
    Any,
}

const LONG_MAX: f64 = i64::MAX as f64;
const INT_MAX: f64 = i32::MAX as f64;

/// Quota keys for users and client ids.
const CLIENT_QUOTAS: &[(&str, ValueType)] = &[
    ("producer_byte_rate", ValueType::Long),
    ("consumer_byte_rate", ValueType::Long),
    ("request_percentage", ValueType::Any),
    ("controller_mutation_rate", ValueType::Any),
];
/// Quota keys for IP addresses.
const IP_QUOTAS: &[(&str, ValueType)] = &[("connection_creation_rate", ValueType::Int)];

/// Returns true if `key` names a quota of any entity type.
pub(crate) fn is_known(key: &str) -> bool {
    let mut all = CLIENT_QUOTAS.iter().chain(IP_QUOTAS.iter());
    all.any(|(name, _)| *name == key)
}

/// New value for each key; `None` removes the key.
type Changes = BTreeMap<String, Option<f64>>;

/// An entity as it appears in the request, and its validated changes.
type Plan<'a> = (&'a [QuotaEntityName], Result<(QuotaEntity, Changes), ApiError>);

/// Handles AlterClientQuotas, with one result per entity.
pub(crate) fn alter(draft: &mut Draft<'_>, request: &AlterClientQuotasRequest) -> AlterClientQuotasResponse {
    let key = |entry: &QuotaAlteration| to_entity(&entry.entity);
    let plans: Vec<Plan<'_>> = distinct(&request.entries, key, |entry| duplicate(&key(entry)))
        .into_iter()
        .map(|(entry, unique)| (&entry.entity[..], unique.and_then(|()| plan(entry, draft))))
        .collect();
    let sizes = plans
        .iter()
        .flat_map(|(_, plan)| plan)
        .map(|(entity, changes)| size(entity, changes));
    let fits = draft.reserve(sizes);
    let mut entries = Vec::with_capacity(plans.len());
    for (entity, plan) in plans {
        let error = fits.clone().and(plan).map(|(entity, changes)| {
            if !request.validate_only {
                for (key, value) in changes {
                    draft.push(ClientQuotas::record(&entity, &key, value));
                }
            }
        });
        let error = error.err();
        entries.push(AlterClientQuotasResult {
            error_code: error.as_ref().map_or(ErrorCode::None, |error| error.code),
            error_message: error.and_then(|error| error.message),
            entity: entity.to_vec(),
            ..Default::default()
        });
    }
    AlterClientQuotasResponse {
        entries,
        ..Default::default()
    }
}

/// Builds an entity from its parts, whose order is irrelevant.
fn to_entity(parts: &[QuotaEntityName]) -> QuotaEntity {
    let parts = parts.iter();
    parts
        .map(|part| (part.entity_type.clone(), part.entity_name.clone()))
        .collect()
}

/// Returns Kafka's error message for an entity that has two changes in one request.
fn duplicate(entity: &QuotaEntity) -> String {
    let parts = entity
        .iter()
        .map(|(kind, name)| format!("{kind}={}", name.as_deref().unwrap_or("null")))
        .join(", ");
    format!("Ignoring duplicate entity ClientQuotaEntity(entries={{{parts}}})")
}

fn size(entity: &QuotaEntity, changes: &Changes) -> Size {
    let parts = entity.iter();
    let entity: usize = parts
        .map(|(kind, name)| kind.len() + name.as_ref().map_or(0, String::len))
        .sum();
    changes.keys().map(|key| Size::record(entity + key.len())).sum()
}

fn plan(entry: &QuotaAlteration, draft: &Draft<'_>) -> Result<(QuotaEntity, Changes), ApiError> {
    let entity = to_entity(&entry.entity);
    let mut changes = Changes::new();
    for change in &entry.ops {
        let value = (!change.remove).then_some(change.value);
        if changes.insert(change.key.clone(), value).is_some() {
            return Err(invalid_request(format!(
                "{}: duplicate quota key {}",
                duplicate(&entity),
                change.key
            )));
        }
    }
    if entity.len() < entry.entity.len() {
        return Err(invalid_request(
            "the entity contains the same entity type more than once",
        ));
    }
    let quotas = quota_keys(&entity, &draft.image.client_quotas).map_err(invalid_request)?;
    let is_invalid_znode =
        draft.can_roll_back() && entity.values().flatten().any(|name| is_dot_segment(name));
    let mut reasons = Vec::new();
    for (key, value) in &changes {
        // Removing an unset quota succeeds, even if the key is unknown.
        let Some(value) = *value else { continue };
        if is_invalid_znode {
            return Err(invalid_request(INVALID_ZNODE_NAME));
        }
        let kind = quotas
            .iter()
            .find(|(quota_key, _)| quota_key == key)
            .map(|(_, kind)| *kind);
        reasons.extend(check(key, value, kind).err());
    }
    // Kafka reports an arbitrary one of them.
    if !reasons.is_empty() {
        return Err(invalid_request(reasons.join("; ")));
    }
    let current = draft.image.client_quotas.0.get(&entity);
    changes.retain(|key, value| current.and_then(|quotas| quotas.get(key).copied()) != *value);
    Ok((entity, changes))
}

/// Validates an entity and returns the quota keys that apply to it.
fn quota_keys(
    entity: &QuotaEntity,
    existing: &ClientQuotas,
) -> Result<&'static [(&'static str, ValueType)], String> {
    for (kind, name) in entity {
        if ![USER, CLIENT_ID, IP].contains(&kind.as_str()) {
            return Err(format!("Unhandled client quota entity type: {kind}"));
        }
        if name.as_ref().is_some_and(String::is_empty) {
            return Err(format!("Empty {kind} not supported"));
        }
    }
    match entity.get(IP) {
        None if entity.is_empty() => Err("Invalid empty client quota entity".to_owned()),
        None => Ok(CLIENT_QUOTAS),
        Some(_) if entity.len() > 1 => Err(
            "Invalid quota entity combination, IP entity should not be combined with User or ClientId"
                .to_owned(),
        ),
        // Host names are rejected because brokers could resolve them differently. Migrated ones can still be
        // removed.
        Some(Some(ip)) if ip.parse::<IpAddr>().is_err() && !existing.0.contains_key(entity) => Err(format!(
            "{ip} is not a valid IP or resolvable host. This controller does not resolve host names; use \
             the IP address."
        )),
        Some(_) => Ok(IP_QUOTAS),
    }
}

fn check(key: &str, value: f64, kind: Option<ValueType>) -> Result<(), String> {
    let kind = kind.ok_or_else(|| format!("Invalid configuration key {key}"))?;
    if value <= 0.0 {
        return Err(format!("Quota {key} must be greater than 0"));
    }
    if !value.is_finite() {
        return Err(format!("Quota {key} must be a finite number"));
    }
    match kind {
        ValueType::Int if value > INT_MAX => {
            Err(format!("Proposed value for {key} is too large for an INT."))
        }
        ValueType::Long if value > LONG_MAX => {
            Err(format!("Proposed value for {key} is too large for a LONG."))
        }
        ValueType::Int | ValueType::Long if (value % 1.0).abs() > 1e-6 => {
            Err(format!("{key} cannot be a fractional value."))
        }
        ValueType::Int | ValueType::Long | ValueType::Any => Ok(()),
    }
}
