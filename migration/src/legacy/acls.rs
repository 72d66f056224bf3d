//! ACLs: `/kafka-acl/<Type>/<name>` (literal) and `/kafka-acl-extended/prefixed/<Type>/<name>`.
//!
//! `{"version":1,"acls":[{"principal":"User:alice","permissionType":"Allow","operation":"Read","host":"*"}]}`

use std::collections::{BTreeMap, BTreeSet};

pub use kraft_bridge_metadata::acls::{Acl, ResourcePattern};
pub use kraft_bridge_metadata::records::{AclOperation, AclPermission, PatternType, ResourceType};
use serde_json::{Map, Value, json};

use super::json::{self, int, required};
use super::notes::Notes;

/// The resource type that a path segment names; noted when there is none.
///
/// Kafka skips directories it does not know. A DENY may be in them, so we do not.
/// The case must match: the authorizer reads `Topic` and never `topic`.
pub(super) fn resource_type(segment: &str, notes: &mut Notes<'_>) -> Option<ResourceType> {
    let found = ResourceType::ALL
        .iter()
        .copied()
        .find(|kind| kind.name() == segment);
    if found.is_none() {
        notes.blocker(
            "unknown-acl-resource-type",
            format!("{segment:?} is no resource type of Kafka's, so its ACLs can't be carried"),
            "refused: remove the ACLs with the tool that made them",
        );
    }
    found
}

/// The entries of one resource. One bad entry is noted and does not hide the others.
pub(super) fn decode(data: &[u8], notes: &mut Notes<'_>) -> BTreeSet<Acl> {
    let Some(object) = json::object(data, notes) else {
        return BTreeSet::new();
    };
    if object.is_empty() {
        return BTreeSet::new();
    }
    if required(&object, "version", int, notes).is_some_and(|version| version != 1) {
        notes.undecodable("version is not 1");
    }
    let Some(entries) = required(&object, "acls", Value::as_array, notes) else {
        return BTreeSet::new();
    };
    let mut acls = BTreeSet::new();
    for entry in entries {
        let Some(acl) = entry.as_object().and_then(|entry| decode_entry(entry, notes)) else {
            notes.undecodable(format_args!("ACL {entry}"));
            continue;
        };
        if !acls.insert(acl) {
            notes.info(
                "duplicate-acl",
                format!("the ACL {entry} is there twice"),
                "carried once",
            );
        }
    }
    acls
}

/// Notes the entries of a znode that lies below a resource's.
///
/// They are of a resource whose name has a slash. Kafka 0.11 and 1.0 make them with all their parents, later releases if there
/// are ACLs on the name before the slash. Brokers heed them when they are made, and do not find them when they start.
pub(super) fn look_below(data: &[u8], notes: &mut Notes<'_>) {
    if !decode(data, notes).is_empty() {
        notes.blocker(
            "acl-on-name-with-slash",
            "ACLs on a name with a slash: brokers that run may heed them, and forget them when they are restarted",
            "refused: delete the znode with zookeeper-shell.sh, and if the ACLs are wanted add them with kafka-acls.sh once the \
             migration is over: KRaft can hold them",
        );
    }
}

/// The payload that holds these entries.
pub(crate) fn encode(acls: &BTreeSet<Acl>) -> Vec<u8> {
    let kept = if mutant!(WritesFirstAclAlone) {
        1
    } else {
        acls.len()
    };
    let entries: Vec<Value> = acls.iter().take(kept).map(encode_entry).collect();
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

/// What tells brokers that the ACLs of a resource have changed, as 2.5 and newer read it.
pub(crate) fn encode_change(pattern: &ResourcePattern) -> Vec<u8> {
    let resource_type = constant(pattern.resource_type.name());
    let text = match pattern.pattern_type {
        PatternType::Literal => format!("{resource_type}:{}", pattern.name),
        PatternType::Prefixed => json!({
            "version": 1,
            "resourceType": resource_type,
            "name": pattern.name,
            "patternType": constant(pattern.pattern_type.name()),
        })
        .to_string(),
    };
    text.into_bytes()
}

/// `TransactionalId` as Java names a constant: `TRANSACTIONAL_ID`.
fn constant(name: &str) -> String {
    let mut constant = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !constant.is_empty() {
            constant.push('_');
        }
        constant.push(letter.to_ascii_uppercase());
    }
    constant
}

fn decode_entry(entry: &Map<String, Value>, notes: &mut Notes<'_>) -> Option<Acl> {
    let text = |key: &str| entry.get(key).and_then(Value::as_str);
    let principal = text("principal")?;
    if principal.split_once(':').is_none_or(|(kind, _)| kind.is_empty()) {
        notes.undecodable(format_args!(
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

/// The value of that name, whatever its case, as Kafka reads it.
fn by_name<T: Copy>(all: &[T], name: impl Fn(T) -> &'static str, text: &str) -> Option<T> {
    all.iter()
        .copied()
        .find(|value| name(*value).eq_ignore_ascii_case(text))
}

/// The ACLs of one side.
pub type Acls = BTreeMap<ResourcePattern, BTreeSet<Acl>>;
