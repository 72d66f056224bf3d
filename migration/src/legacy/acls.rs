//! ACLs: `/kafka-acl/<Type>/<name>` (literal) and `/kafka-acl-extended/prefixed/<Type>/<name>`.
//!
//! `{"version":1,"acls":[{"principal":"User:alice","permissionType":"Allow","operation":"Read","host":"*"}]}`

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::Code;
pub use kraft_bridge_metadata::acls::{Acl, AclSet, ResourcePattern};
pub use kraft_bridge_metadata::records::{AclOperation, AclPermission, PatternType, ResourceType};
use serde_json::{Map, Value, json};

use super::finding_sink::FindingSink;
use super::json::{self, int, required};

/// Parses the resource type in a path segment, and reports a blocker if it is unknown.
///
/// Kafka skips unknown types, but they may contain DENY entries, so they must not be dropped silently.
/// Matching is case-sensitive: the authorizer reads `Topic` and never `topic`.
pub(super) fn resource_type(segment: &str, sink: &mut FindingSink<'_>) -> Option<ResourceType> {
    let found = ResourceType::ALL
        .iter()
        .copied()
        .find(|kind| kind.name() == segment);
    if found.is_none() {
        let problem = format!("unknown ACL resource type {segment:?}");
        sink.add(Code::UnknownAclResourceType, problem);
    }
    found
}

/// Decodes the entries of one resource. An invalid entry is reported and the others are kept.
pub(super) fn decode(data: &[u8], sink: &mut FindingSink<'_>) -> AclSet {
    let Some(object) = json::object(data, sink) else {
        return AclSet::default();
    };
    if object.is_empty() {
        return AclSet::default();
    }
    if required(&object, "version", int, sink).is_some_and(|version| version != 1) {
        sink.undecodable("unsupported version (expected 1)");
    }
    let Some(entries) = required(&object, "acls", Value::as_array, sink) else {
        return AclSet::default();
    };
    let mut acls = AclSet::default();
    for entry in entries {
        let Some(acl) = entry.as_object().and_then(|entry| decode_entry(entry, sink)) else {
            sink.undecodable(format_args!("invalid ACL {entry}"));
            continue;
        };
        if !acls.insert(acl) {
            sink.add(Code::DuplicateAcl, format!("duplicate ACL {entry}"));
        }
    }
    acls
}

/// Reports the entries of a znode that is nested under a resource's znode.
///
/// They belong to a resource whose name contains a slash. Kafka 0.11 and 1.0 create such znodes with all
/// their parents; later releases only if the name before the slash has ACLs. Running brokers enforce them,
/// but do not load them at startup.
pub(super) fn check_nested(data: &[u8], sink: &mut FindingSink<'_>) {
    if !decode(data, sink).is_empty() {
        let problem = "ACLs are set on a resource name that contains a slash";
        sink.add(Code::AclOnNameWithSlash, problem);
    }
}

/// Encodes the entries of one resource as a znode payload.
pub(crate) fn encode(acls: &AclSet) -> Vec<u8> {
    let mut entries: Vec<Value> = acls.iter().map(encode_entry).collect();
    if mutant!(WritesOnlyFirstAcl) {
        entries.truncate(1);
    }
    json!({"version": 1, "acls": entries}).to_string().into_bytes()
}

fn encode_entry(acl: &Acl) -> Value {
    json!({
        "principal": acl.principal,
        "permissionType": acl.permission.name(),
        "operation": acl.operation.name(),
        "host": acl.host,
    })
}

/// Encodes the ACL change notification for a resource, in the format of Kafka 2.5 and later.
pub(crate) fn encode_change(pattern: &ResourcePattern) -> Vec<u8> {
    let resource_type = to_constant_case(pattern.resource_type.name());
    let text = match pattern.pattern_type {
        PatternType::Literal => format!("{resource_type}:{}", pattern.name),
        PatternType::Prefixed => json!({
            "version": 1,
            "resourceType": resource_type,
            "name": pattern.name,
            "patternType": to_constant_case(pattern.pattern_type.name()),
        })
        .to_string(),
    };
    text.into_bytes()
}

/// Converts `TransactionalId` to the Java constant name `TRANSACTIONAL_ID`.
fn to_constant_case(name: &str) -> String {
    let mut constant = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !constant.is_empty() {
            constant.push('_');
        }
        constant.push(letter.to_ascii_uppercase());
    }
    constant
}

fn decode_entry(entry: &Map<String, Value>, sink: &mut FindingSink<'_>) -> Option<Acl> {
    let text = |key: &str| entry.get(key).and_then(Value::as_str);
    let principal = text("principal")?;
    if principal.split_once(':').is_none_or(|(kind, _)| kind.is_empty()) {
        sink.undecodable(format_args!(
            "principal {principal:?} is not of the form Type:name"
        ));
    }
    Some(Acl {
        principal: principal.to_owned(),
        host: text("host")?.to_owned(),
        operation: by_name(AclOperation::ALL, AclOperation::name, text("operation")?)?,
        permission: by_name(AclPermission::ALL, AclPermission::name, text("permissionType")?)?,
    })
}

/// Looks up a value by name, ignoring case as Kafka does.
fn by_name<T: Copy>(all: &[T], name: impl Fn(T) -> &'static str, text: &str) -> Option<T> {
    all.iter()
        .copied()
        .find(|value| name(*value).eq_ignore_ascii_case(text))
}

/// Access control entries by resource.
pub type Acls = BTreeMap<ResourcePattern, AclSet>;
