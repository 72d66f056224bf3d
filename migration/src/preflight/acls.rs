//! ACL checks: whether an authorizer enforces the ACLs, and whether all of them were captured.

use kraft_bridge_metadata::authorizer::STANDARD_AUTHORIZER;
use kraft_bridge_protocol::text::short_list;

use super::Preflight;
use super::findings::Findings;
use crate::finding::Code;
use crate::legacy::{PatternType, ResourcePattern, ResourceType};

const ROOT: &str = "/kafka-acl";
/// The authorizers that store their ACLs in ZooKeeper.
pub const ZOOKEEPER_AUTHORIZERS: [&str; 2] = [
    "kafka.security.authorizer.AclAuthorizer",
    "kafka.security.auth.SimpleAclAuthorizer",
];

/// The only valid name of the cluster resource.
const CLUSTER_NAME: &str = "kafka-cluster";
/// The wildcard resource name.
const WILDCARD: &str = "*";

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    check_authorizer(preflight, findings);
    super_users(preflight, findings);
    entries(preflight, findings);
    check_wildcards(preflight, findings);
}

fn check_authorizer(preflight: &Preflight<'_>, findings: &mut Findings) {
    let empty = preflight.cluster.acls.is_empty();
    let Some(broker) = preflight.broker else {
        if !empty {
            findings.add(Code::AuthorizerRequired, ROOT, "the cluster has ACLs");
        }
        return;
    };
    match (&broker.authorizer, &broker.unread_acl_store) {
        (Some(_), Some(store)) => findings.add(
            Code::AclStoreNotRead,
            &broker.file,
            format!("the authorizer stores its ACLs in {store}, which was not read"),
        ),
        (None, _) if !empty => findings.add(
            Code::AclsWithoutAuthorizer,
            &broker.file,
            "the cluster has ACLs, but this file does not set authorizer.class.name, so they are not \
             enforced",
        ),
        (Some(class), None)
            if !ZOOKEEPER_AUTHORIZERS.contains(&class.as_str()) && class != STANDARD_AUTHORIZER =>
        {
            findings.add(
                Code::CustomAuthorizer,
                &broker.file,
                format!("{class} is not an Apache Kafka authorizer"),
            )
        }
        (Some(_), None) if empty => findings.add(
            Code::AuthorizerWithoutAcls,
            &broker.file,
            "this file sets an authorizer, but no ACLs were found",
        ),
        _ => {}
    }
}

/// Controllers must be able to connect to each other before they can load ACLs from the log (KIP-801).
fn super_users(preflight: &Preflight<'_>, findings: &mut Findings) {
    if let Some(broker) = preflight.broker
        && broker.authorizer.is_some()
        && !broker.super_users
    {
        findings.add(
            Code::NoSuperUsers,
            &broker.file,
            "this file sets an authorizer, but not super.users",
        );
    }
}

fn entries(preflight: &Preflight<'_>, findings: &mut Findings) {
    for (pattern, acls) in &preflight.cluster.acls {
        if pattern.resource_type == ResourceType::Cluster && pattern.name != CLUSTER_NAME {
            findings.add(
                Code::InvalidClusterResourceName,
                path(pattern),
                format!(
                    "these ACLs never match, because the cluster resource is always named {CLUSTER_NAME}"
                ),
            );
        }
        if pattern.name.as_str() < WILDCARD {
            findings.add(
                Code::UnsupportedAclName,
                path(pattern),
                format!(
                    "KRaft's authorizer does not support the resource name {:?}",
                    pattern.name
                ),
            );
        }
        let others = acls.iter().filter(|acl| !acl.principal.starts_with("User:"));
        let others: Vec<&str> = others.map(|acl| acl.principal.as_str()).collect();
        if !others.is_empty() {
            findings.add(
                Code::NonUserPrincipalAcl,
                path(pattern),
                format!(
                    "ACLs for principals that are not of type User: {}",
                    short_list(&others)
                ),
            );
        }
    }
}

/// Reports wildcard ACLs that KRaft's authorizer may skip, unless prefixed ACLs duplicate them.
fn check_wildcards(preflight: &Preflight<'_>, findings: &mut Findings) {
    let all = &preflight.cluster.acls;
    let is_wildcard =
        |pattern: &ResourcePattern| pattern.pattern_type == PatternType::Literal && pattern.name == WILDCARD;
    for (wildcard, acls) in all.iter().filter(|(pattern, _)| is_wildcard(pattern)) {
        let prefixed = ResourcePattern {
            pattern_type: PatternType::Prefixed,
            ..wildcard.clone()
        };
        if all
            .get(&prefixed)
            .is_some_and(|prefixed_acls| acls.is_subset(prefixed_acls))
        {
            continue;
        }
        let others = all.keys().filter(|pattern| {
            pattern.resource_type == wildcard.resource_type
                && pattern.name.starts_with(WILDCARD)
                && !is_wildcard(pattern)
        });
        let names: Vec<&str> = others.map(|pattern| pattern.name.as_str()).collect();
        if !names.is_empty() {
            findings.add(
                Code::WildcardAclNotEnforced,
                path(wildcard),
                format!(
                    "KRaft's authorizer does not apply the wildcard ACLs on * to these resources, which \
                     have their own ACLs: {}",
                    short_list(&names)
                ),
            );
        }
    }
}

fn path(pattern: &ResourcePattern) -> String {
    let root = match pattern.pattern_type {
        PatternType::Literal => ROOT,
        PatternType::Prefixed => "/kafka-acl-extended/prefixed",
    };
    format!("{root}/{}/{}", pattern.resource_type.name(), pattern.name)
}
