//! ACL checks: whether an authorizer enforces the ACLs, and whether all of them were captured.

use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::acls::{CLUSTER_NAME, WILDCARD};
use kraft_bridge_metadata::authorizer::STANDARD_AUTHORIZER;
use kraft_bridge_protocol::text::short_list;

use super::Preflight;
use super::findings::Findings;
use crate::legacy::paths::acl_path;
use crate::legacy::{PatternType, ResourcePattern, ResourceType};

/// The authorizers that store their ACLs in ZooKeeper.
pub const ZOOKEEPER_AUTHORIZERS: [&str; 2] = [
    "kafka.security.authorizer.AclAuthorizer",
    "kafka.security.auth.SimpleAclAuthorizer",
];

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    check_authorizer(preflight, findings);
    entries(preflight, findings);
    check_wildcards(preflight, findings);
}

fn check_authorizer(preflight: &Preflight<'_>, findings: &mut Findings) {
    let empty = preflight.cluster.acls.is_empty();
    let Some(broker) = preflight.broker else {
        if !empty {
            findings.push(Code::AuthorizerRequired.summary_at("/kafka-acl"));
        }
        return;
    };
    let is_apache = |class: &str| ZOOKEEPER_AUTHORIZERS.contains(&class) || class == STANDARD_AUTHORIZER;
    let mut report = |code: Code, problem: &str| findings.add(code, &broker.file, problem);
    match (&broker.authorizer, &broker.unread_acl_store) {
        (Some(_), Some(store)) => report(
            Code::AclStoreNotRead,
            &format!("the authorizer stores its ACLs in {store}, which was not read"),
        ),
        (None, _) if !empty => report(
            Code::AclsWithoutAuthorizer,
            "the cluster has ACLs, but this file does not set authorizer.class.name, so they are not \
             enforced",
        ),
        (Some(class), None) if !is_apache(class) => report(
            Code::CustomAuthorizer,
            &format!("{class} is not an Apache Kafka authorizer"),
        ),
        (Some(_), None) if empty => report(
            Code::AuthorizerWithoutAcls,
            "this file sets an authorizer, but no ACLs were found",
        ),
        _ => {}
    }
    // Controllers must be able to connect to each other before they can load ACLs from the log (KIP-801).
    if broker.authorizer.is_some() && !broker.super_users {
        let problem = "this file sets an authorizer, but not super.users";
        report(Code::NoSuperUsers, problem);
    }
}

fn entries(preflight: &Preflight<'_>, findings: &mut Findings) {
    for (pattern, acls) in &preflight.cluster.acls {
        if pattern.resource_type == ResourceType::Cluster && pattern.name != CLUSTER_NAME {
            let problem = format!(
                "these ACLs never match, because the cluster resource is always named {CLUSTER_NAME}"
            );
            findings.add(Code::InvalidClusterResourceName, acl_path(pattern), problem);
        }
        if pattern.name.as_str() < WILDCARD {
            let problem = format!(
                "KRaft's authorizer does not support the resource name {:?}",
                pattern.name
            );
            findings.add(Code::UnsupportedAclName, acl_path(pattern), problem);
        }
        let others = acls.iter().filter(|acl| !acl.principal.starts_with("User:"));
        let others: Vec<&str> = others.map(|acl| acl.principal.as_str()).collect();
        if !others.is_empty() {
            let problem = format!(
                "ACLs for principals that are not of type User: {}",
                short_list(&others)
            );
            findings.add(Code::NonUserPrincipalAcl, acl_path(pattern), problem);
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
            .is_some_and(|prefixed_acls| acls.difference(prefixed_acls).next().is_none())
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
            let problem = format!(
                "KRaft's authorizer does not apply the wildcard ACLs on * to these resources, which \
                 have their own ACLs: {}",
                short_list(&names)
            );
            findings.add(Code::WildcardAclNotEnforced, acl_path(wildcard), problem);
        }
    }
}
