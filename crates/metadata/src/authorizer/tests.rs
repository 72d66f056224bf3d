//! Authorizer tests: examples, and property tests against a linear scan.

use std::collections::BTreeMap;

use kraft_bridge_protocol::Uuid;
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::acls::{AclSet, WILDCARD};
use crate::records::PatternType;

fn pattern(pattern_type: PatternType, name: &str) -> ResourcePattern {
    ResourcePattern {
        resource_type: ResourceType::Topic,
        pattern_type,
        name: name.to_owned(),
    }
}

fn literal(name: &str) -> ResourcePattern {
    pattern(PatternType::Literal, name)
}

fn prefixed(name: &str) -> ResourcePattern {
    pattern(PatternType::Prefixed, name)
}

fn acl(permission: AclPermission, principal: &str, operation: AclOperation, host: &str) -> Acl {
    Acl {
        principal: principal.to_owned(),
        host: host.to_owned(),
        operation,
        permission,
    }
}

fn allow(principal: &str, operation: AclOperation) -> Acl {
    acl(AclPermission::Allow, principal, operation, WILDCARD)
}

fn deny(principal: &str, operation: AclOperation) -> Acl {
    acl(AclPermission::Deny, principal, operation, WILDCARD)
}

fn with_acls(acls: impl IntoIterator<Item = (ResourcePattern, Acl)>) -> Authorizer {
    with_index(acls.into_iter().collect())
}

fn with_index(acls: AclIndex) -> Authorizer {
    Authorizer::new(AuthorizerMode::Kraft, BTreeSet::new(), false, acls)
}

/// Returns a request by Alice from 10.0.0.1.
fn request(operation: AclOperation, topic: &str) -> AccessRequest<'_> {
    AccessRequest {
        principal: "User:alice".into(),
        host: "10.0.0.1".into(),
        operation,
        resource_type: ResourceType::Topic,
        resource_name: topic.into(),
    }
}

fn is_allowed(authorizer: &Authorizer, operation: AclOperation, topic: &str) -> bool {
    authorizer.authorize(&request(operation, topic)).allowed
}

#[test]
fn literal_prefixed_and_wildcard_patterns_match() {
    let read = || allow("User:alice", AclOperation::Read);
    for (pattern, matched, others) in [
        (literal("orders"), &["orders"][..], &["order", "orders.eu"][..]),
        (prefixed("ord"), &["ord", "orders"], &["or", "audit"]),
        (literal("*"), &["orders", "*", "a"], &[]),
        (prefixed("*"), &["*", "*a"], &["a"]),
        (prefixed("é"), &["é", "éa"], &["e", "è", "ê"]),
    ] {
        let authorizer = with_acls([(pattern.clone(), read())]);
        for topic in matched {
            let rule = authorizer.authorize(&request(AclOperation::Read, topic)).rule;
            assert_eq!(rule, AccessRule::Allow(&pattern, &read()), "{topic}");
        }
        for topic in others {
            let rule = authorizer.authorize(&request(AclOperation::Read, topic)).rule;
            assert_eq!(rule, AccessRule::NoAclForResource, "{pattern} {topic}");
        }
    }
}

#[test]
fn deny_overrides_a_more_specific_allow() {
    let authorizer = with_acls([
        (literal("orders"), allow("User:alice", AclOperation::All)),
        (literal("*"), deny(ANY_PRINCIPAL, AclOperation::Write)),
    ]);
    assert!(is_allowed(&authorizer, AclOperation::Read, "orders"));
    assert!(!is_allowed(&authorizer, AclOperation::Write, "orders"));
}

#[test]
fn only_allow_implies_other_operations() {
    use AclOperation as Op;
    for (granted, implied) in [
        (Op::Read, Op::Describe),
        (Op::Write, Op::Describe),
        (Op::Delete, Op::Describe),
        (Op::Alter, Op::Describe),
        (Op::AlterConfigs, Op::DescribeConfigs),
    ] {
        let allowing = with_acls([(literal("orders"), allow("User:alice", granted))]);
        assert!(is_allowed(&allowing, implied, "orders"));
        assert!(!is_allowed(&allowing, Op::Create, "orders"));
        let denying = with_acls([
            (literal("orders"), deny("User:alice", granted)),
            (literal("orders"), allow("User:alice", Op::All)),
        ]);
        assert!(is_allowed(&denying, implied, "orders"));
    }
    let describing = with_acls([(literal("orders"), allow("User:alice", Op::Describe))]);
    assert!(!is_allowed(&describing, Op::Read, "orders"));
}

#[test]
fn host_is_compared_as_text() {
    let same_host = acl(AclPermission::Allow, "User:alice", AclOperation::Read, "10.0.0.1");
    let other_host = acl(AclPermission::Allow, "User:alice", AclOperation::Read, "10.0.0.2");
    assert!(is_allowed(
        &with_acls([(literal("orders"), same_host)]),
        AclOperation::Read,
        "orders"
    ));
    assert!(!is_allowed(
        &with_acls([(literal("orders"), other_host)]),
        AclOperation::Read,
        "orders"
    ));
}

#[test]
fn allow_if_no_acl_applies_only_if_no_pattern_matches() {
    let bob_acls = [(prefixed("ord"), deny("User:bob", AclOperation::Write))];
    let authorizer = Authorizer::new(
        AuthorizerMode::Kraft,
        BTreeSet::new(),
        true,
        AclIndex::from_iter(bob_acls),
    );
    let decision = |topic| authorizer.authorize(&request(AclOperation::Read, topic));
    assert_eq!(
        (decision("audit").allowed, decision("audit").rule),
        (true, AccessRule::NoAclForResource)
    );
    assert_eq!(
        (decision("orders").allowed, decision("orders").rule),
        (false, AccessRule::NoMatchingAcl)
    );
}

#[test]
fn wildcard_matching_depends_on_the_mode() {
    let denied = (literal("*"), deny(ANY_PRINCIPAL, AclOperation::Read));
    for (mode, topic, expected) in [
        (
            AuthorizerMode::Zookeeper,
            "*x",
            AccessRule::Deny(&denied.0, &denied.1),
        ),
        (
            AuthorizerMode::Zookeeper,
            "*",
            AccessRule::Deny(&denied.0, &denied.1),
        ),
        (AuthorizerMode::Kraft, "*x", AccessRule::NoAclForResource),
        (AuthorizerMode::Kraft, "*", AccessRule::Deny(&denied.0, &denied.1)),
    ] {
        let authorizer = Authorizer::new(
            mode,
            BTreeSet::new(),
            false,
            AclIndex::from_iter([denied.clone()]),
        );
        assert_eq!(
            authorizer.rule(&request(AclOperation::Read, topic)),
            expected,
            "{mode:?} {topic}"
        );
    }
}

#[test]
fn super_user_bypasses_deny() {
    let denied = [(literal("*"), deny(ANY_PRINCIPAL, AclOperation::All))];
    let authorizer = Authorizer::new(
        AuthorizerMode::Kraft,
        BTreeSet::from(["User:alice".to_owned()]),
        false,
        AclIndex::from_iter(denied),
    );
    let decision = authorizer.authorize(&request(AclOperation::Read, "orders"));
    assert_eq!((decision.allowed, decision.rule), (true, AccessRule::SuperUser));
}

#[test]
fn removing_one_acl_keeps_the_others_enforced() {
    let (read, write) = (
        allow("User:alice", AclOperation::Read),
        allow("User:alice", AclOperation::Write),
    );
    let denied = deny("User:alice", AclOperation::Delete);
    let orders = literal("orders");
    let mut acls = AclIndex::from_iter([&read, &write, &denied].map(|acl| (orders.clone(), acl.clone())));
    acls.remove(&orders, write, Uuid::ZERO);
    let authorizer = with_index(acls);
    assert!(is_allowed(&authorizer, AclOperation::Read, "orders"));
    assert!(!is_allowed(&authorizer, AclOperation::Write, "orders"));
    let rule = authorizer
        .authorize(&request(AclOperation::Delete, "orders"))
        .rule;
    assert_eq!(rule, AccessRule::Deny(&orders, &denied));
}

#[test]
fn changing_a_clone_copies_only_the_affected_patterns() {
    let names: Vec<String> = (0..1000).map(|number| format!("orders-{number}")).collect();
    let read = || allow("User:alice", AclOperation::Read);
    let before: AclIndex = names.iter().map(|name| (literal(name), read())).collect();
    let mut after = before.clone();
    after.add(
        literal("orders-7"),
        allow("User:bob", AclOperation::Read),
        Uuid::ZERO,
    );
    after.add(literal("orders-new"), read(), Uuid::ZERO);
    after.remove(&literal("orders-8"), read(), Uuid::ZERO);

    let entries = |acls: &AclIndex, name: &str| {
        let found = acls.literal(ResourceType::Topic, name);
        found.map(|(_, entries)| std::ptr::from_ref(entries))
    };
    let is_shared = |name: &&String| entries(&before, name) == entries(&after, name);
    let others: Vec<&String> = names.iter().filter(|name| !is_shared(name)).collect();
    assert_eq!(others, ["orders-7", "orders-8"]);
}

/// Reference implementation of the documented rules: a linear scan without an index.
fn oracle(
    (mode, ranges): (AuthorizerMode, bool),
    acls: &[(ResourcePattern, Acl)],
    super_users: &BTreeSet<String>,
    allow_if_none: bool,
    request: &AccessRequest<'_>,
) -> bool {
    if super_users.contains(request.principal.as_ref()) {
        return true;
    }
    let (mut any, mut allowed) = (false, false);
    for (pattern, acl) in acls {
        let name_matches = match pattern.pattern_type {
            PatternType::Literal => {
                let skipped = mode == AuthorizerMode::Kraft && request.resource_name.starts_with('*');
                pattern.name == request.resource_name || (pattern.name == "*" && !skipped)
            }
            PatternType::Prefixed => request.resource_name.starts_with(&pattern.name),
        };
        if pattern.resource_type != request.resource_type || !name_matches {
            continue;
        }
        any = true;
        let principal = acl.principal == request.principal || acl.principal == "User:*";
        let in_range = acl.host == "10.0.0.0/31" && request.host == "10.0.0.1";
        let host = acl.host == request.host || acl.host == "*" || (ranges && in_range);
        if !principal || !host {
            continue;
        }
        let same = ["All", request.operation.name()].contains(&acl.operation.name());
        let implied = matches!(
            (acl.operation.name(), request.operation.name()),
            ("Read" | "Write" | "Delete" | "Alter", "Describe") | ("AlterConfigs", "DescribeConfigs")
        );
        match acl.permission {
            AclPermission::Deny if same => return false,
            AclPermission::Allow if same || implied => allowed = true,
            _ => {}
        }
    }
    allowed || (!any && allow_if_none)
}

/// Generates similar names, so that prefixes nest and diverge within words and within multi-byte characters.
fn any_name() -> impl Strategy<Value = String> {
    prop_oneof![8 => "[ab]{0,4}", 2 => "[aé*è]{1,3}", 1 => Just("*".to_owned())]
}

fn any_principal() -> impl Strategy<Value = String> {
    select(vec!["User:a", "User:b", "User:*", "Group:a", "User:root"]).prop_map(str::to_owned)
}

fn any_host() -> impl Strategy<Value = String> {
    select(vec!["*", "10.0.0.1", "10.0.0.2", "10.0.0.0/31", "10.0.0.0/33"]).prop_map(str::to_owned)
}

fn any_resource_type() -> impl Strategy<Value = ResourceType> {
    select(vec![ResourceType::Topic, ResourceType::Group])
}

prop_compose! {
    fn any_acl()(
        resource_type in any_resource_type(),
        pattern_type in select(PatternType::ALL),
        name in any_name(),
        principal in any_principal(),
        host in any_host(),
        operation in select(AclOperation::ALL),
        permission in select(AclPermission::ALL),
    ) -> (ResourcePattern, Acl) {
        (
            ResourcePattern { resource_type, pattern_type, name },
            Acl { principal, host, operation, permission },
        )
    }
}

prop_compose! {
    fn any_request()(
        principal in any_principal(),
        host in any_host(),
        operation in select(AclOperation::ALL),
        resource_type in any_resource_type(),
        name in any_name(),
    ) -> AccessRequest<'static> {
        AccessRequest {
            principal: principal.into(),
            host: host.into(),
            operation,
            resource_type,
            resource_name: name.into(),
        }
    }
}

proptest! {
    #[test]
    fn index_matches_a_linear_scan(
        acls in vec(any_acl(), 0..24),
        requests in vec(any_request(), 64),
        allow_if_none: bool,
        mode in select(vec![AuthorizerMode::Zookeeper, AuthorizerMode::Kraft]),
    ) {
        let super_users = BTreeSet::from(["User:root".to_owned()]);
        let authorizer: Authorizer = Authorizer::new(mode, super_users.clone(), allow_if_none, acls.iter().cloned().collect());
        let authorizers = [HostMatching::Text, HostMatching::Ranges, HostMatching::Mixed]
            .map(|hosts| authorizer.clone().with_host_matching(hosts));
        for request in &requests {
            let [text, ranges] =
                [false, true].map(|ranges| oracle((mode, ranges), &acls, &super_users, allow_if_none, request));
            let allowed = authorizers.each_ref().map(|authorizer| authorizer.authorize(request).allowed);
            prop_assert_eq!(allowed, [text, ranges, text && ranges], "{:?}", request);
        }
    }

    #[test]
    fn sorted_references_match_the_index(acls in vec(any_acl(), 0..24), requests in vec(any_request(), 64)) {
        let mut sets: BTreeMap<ResourcePattern, AclSet> = BTreeMap::new();
        for (pattern, acl) in acls.clone() {
            sets.entry(pattern).or_default().insert(acl);
        }
        for mode in [AuthorizerMode::Zookeeper, AuthorizerMode::Kraft] {
            let sorted = Authorizer::new(mode, BTreeSet::new(), false, Vec::from_iter(&sets));
            let indexed = Authorizer::new(mode, BTreeSet::new(), false, AclIndex::from_iter(acls.clone()));
            for request in &requests {
                prop_assert_eq!(sorted.rule(request), indexed.rule(request));
            }
        }
    }

    #[test]
    fn index_after_removals_matches_a_rebuilt_index(
        kept in btree_set(any_acl(), 0..12),
        removed in btree_set(any_acl(), 0..12),
        requests in vec(any_request(), 64),
    ) {
        let mut acls: AclIndex = kept.union(&removed).cloned().collect();
        for (pattern, acl) in &kept {
            // Add it again under another id: this copy must survive the removal of the first.
            acls.add(pattern.clone(), acl.clone(), Uuid::ONE);
        }
        for (pattern, acl) in kept.union(&removed) {
            prop_assert!(acls.contains(pattern, acl));
            acls.remove(pattern, acl.clone(), Uuid::ZERO);
            prop_assert_eq!(acls.contains(pattern, acl), kept.contains(&(pattern.clone(), acl.clone())));
        }
        let authorizer = with_index(acls);
        let rebuilt = with_acls(kept);
        for request in &requests {
            prop_assert_eq!(authorizer.authorize(request), rebuilt.authorize(request));
        }
    }
}
