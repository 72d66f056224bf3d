//! ACL checks: whether an authorizer enforces the ACLs, and whether all of them were captured.

use kraft_bridge_metadata::authorizer::STANDARD_AUTHORIZER;

use super::Preflight;
use super::findings::{Findings, short_list};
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
            findings.info(
                "acls-need-an-authorizer",
                ROOT,
                "the cluster has ACLs".to_owned(),
                "migrated; set \
                 authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer in the new \
                 configuration files",
            );
        }
        return;
    };
    match (&broker.authorizer, &broker.unread_acl_store) {
        (Some(_), Some(store)) => findings.blocker(
            "acls-elsewhere",
            &broker.file,
            format!("the authorizer stores its ACLs in {store}, which was not read"),
            "without these ACLs, the new cluster would deny or allow every request. Read from the live \
             ensemble with this configuration file, which also reads the ACL ensemble, or use a capture \
             that was created that way",
        ),
        (None, _) if !empty => findings.warning(
            "acls-without-authorizer",
            &broker.file,
            "the cluster has ACLs, but this file does not set authorizer.class.name, so they are not \
             enforced".to_owned(),
            "migrated; they will be enforced as soon as a new configuration file sets an authorizer",
        ),
        (Some(class), None) if !ZOOKEEPER_AUTHORIZERS.contains(&class.as_str()) && class != STANDARD_AUTHORIZER => findings.warning(
            "custom-authorizer",
            &broker.file,
            format!("{class} is not an Apache Kafka authorizer; its rules are not stored in ZooKeeper, or not \
                 in Kafka's format"),
            "not migrated; verify that this authorizer works in KRaft mode",
        ),
        (Some(_), None) if empty => findings.warning(
            "authorizer-without-acls",
            &broker.file,
            "this file sets an authorizer, but no ACLs were found".to_owned(),
            "no ACLs are migrated; if you expected some, check whether they are in another ensemble or \
             chroot",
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
        findings.warning(
            "no-super-users",
            &broker.file,
            "this file sets an authorizer, but not super.users".to_owned(),
            "add the principals of the controllers and brokers to super.users in the new configuration \
             files; only super users are authorized until the ACLs are loaded",
        );
    }
}

fn entries(preflight: &Preflight<'_>, findings: &mut Findings) {
    for (pattern, acls) in &preflight.cluster.acls {
        if pattern.resource_type == ResourceType::Cluster && pattern.name != CLUSTER_NAME {
            findings.info(
                "acl-of-no-cluster",
                path(pattern),
                format!(
                    "these ACLs never match, because the cluster resource is always named {CLUSTER_NAME}"
                ),
                "migrated unchanged; they still have no effect",
            );
        }
        if pattern.name.as_str() < WILDCARD {
            findings.warning(
                "acl-name-before-asterisk",
                path(pattern),
                format!(
                    "the ACL on {:?} can make KRaft's authorizer fail or hang (seen in 3.9.2 and 4.3.1); \
                     ZooKeeper mode is not affected",
                    pattern.name
                ),
                "migrated unchanged; before the migration, rename these groups or transactional ids, and \
                 their ACLs, to start with a letter or a digit. Adding an ACL on * does not help",
            );
        }
        let others = acls.iter().filter(|acl| !acl.principal.starts_with("User:"));
        let others: Vec<&str> = others.map(|acl| acl.principal.as_str()).collect();
        if !others.is_empty() {
            findings.info(
                "acl-of-other-principal",
                path(pattern),
                format!(
                    "ACLs for principals that are not of type User: {}",
                    short_list(&others)
                ),
                "migrated unchanged; keep the same principal builder in KRaft mode",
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
            findings.warning(
                "acl-on-asterisk-passed-over",
                path(wildcard),
                format!(
                    "KRaft's authorizer does not apply the wildcard ACLs on * to these resources, which \
                     have their own ACLs: {}",
                    short_list(&names)
                ),
                "migrated, but KRaft may allow requests that the wildcard ACLs deny; before the migration, \
                 also add the same ACLs on * with --resource-pattern-type prefixed",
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
