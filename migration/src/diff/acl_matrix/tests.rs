//! Tests that differing decisions are all found and are reported correctly.

use std::fmt;

use kraft_bridge_metadata::acls::{ANY_PRINCIPAL, WILDCARD};
use proptest::collection::btree_set;
use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::legacy::{Acl, AclOperation, AclPermission, PatternType, ResourcePattern, ResourceType};

fn topics(pattern_type: PatternType, name: &str) -> ResourcePattern {
    ResourcePattern {
        resource_type: ResourceType::Topic,
        pattern_type,
        name: name.to_owned(),
    }
}

fn literal(name: &str) -> ResourcePattern {
    topics(PatternType::Literal, name)
}

fn prefixed(name: &str) -> ResourcePattern {
    topics(PatternType::Prefixed, name)
}

fn acl(permission: AclPermission, principal: &str, operation: AclOperation) -> Acl {
    Acl {
        principal: principal.to_owned(),
        host: WILDCARD.to_owned(),
        operation,
        permission,
    }
}

fn allow(principal: &str, operation: AclOperation) -> Acl {
    acl(AclPermission::Allow, principal, operation)
}

fn deny(principal: &str, operation: AclOperation) -> Acl {
    acl(AclPermission::Deny, principal, operation)
}

fn acls(entries: impl IntoIterator<Item = (ResourcePattern, Acl)>) -> Acls {
    let mut acls = Acls::new();
    for (pattern, acl) in entries {
        acls.entry(pattern).or_default().insert(acl);
    }
    acls
}

/// Compares the decisions with those of the newest release.
fn compare_decisions(zookeeper: &Acls, kraft: &Acls, options: &DecisionOptions) -> DecisionComparison {
    super::compare_decisions(zookeeper, kraft, HostMatching::Ranges, options)
}

/// Returns options with `allow.everyone.if.no.acl.found=false`, the default.
fn strict() -> DecisionOptions {
    DecisionOptions {
        allow_everyone: Some(false),
        ..DecisionOptions::default()
    }
}

/// `User:alice may Write Topic:orders from 10.0.0.1 in ZooKeeper (ALLOW …) but not in KRaft (no ACL
/// matches)`.
impl fmt::Display for DecisionDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let AccessRequest {
            principal,
            host,
            operation,
            resource_type,
            resource_name,
        } = &self.request;
        let (allowing, denying) = if self.zookeeper.allowed {
            (("ZooKeeper", &self.zookeeper), ("KRaft", &self.kraft))
        } else {
            (("KRaft", &self.kraft), ("ZooKeeper", &self.zookeeper))
        };
        write!(
            f,
            "{principal} may {} {}:{resource_name} from {host} in {} ({}) but not in {} ({})",
            operation.name(),
            resource_type.name(),
            allowing.0,
            allowing.1.cause,
            denying.0,
            denying.1.cause
        )?;
        if let Some(value) = self.only_if_allow_everyone {
            write!(f, ", if allow.everyone.if.no.acl.found={value}")?;
        }
        match self.requests {
            0 | 1 => Ok(()),
            requests => write!(f, "; {requests} requests in total"),
        }
    }
}

fn messages(comparison: &DecisionComparison) -> Vec<String> {
    comparison.differences.iter().map(ToString::to_string).collect()
}

#[test]
fn acl_missing_in_kraft_is_reported_once_with_both_causes() {
    let zookeeper = acls([(prefixed("ord"), allow("User:alice", AclOperation::Write))]);
    let comparison = compare_decisions(&zookeeper, &Acls::new(), &strict());
    assert_eq!(comparison.coverage, Coverage::Whole);
    assert_eq!(comparison.evaluated, comparison.requests);
    assert_eq!(
        messages(&comparison),
        [
            "User:alice may Write Topic:ord from 192.0.2.1 in ZooKeeper (ALLOW User:alice Write from * on \
             Topic:PREFIXED:ord) but not in KRaft (the resource has no ACL); 4 requests in total"
        ]
    );
}

#[test]
fn requests_allowed_only_by_kraft_are_listed_first() {
    let orders = || literal("orders");
    let write = || (orders(), allow("User:alice", AclOperation::Write));
    let zookeeper = acls([
        write(),
        (orders(), deny("User:bob", AclOperation::Read)),
        (orders(), allow("User:bob", AclOperation::Read)),
    ]);
    let kraft = acls([(orders(), allow("User:bob", AclOperation::Read))]);
    assert_eq!(
        messages(&compare_decisions(&zookeeper, &kraft, &strict())),
        [
            "User:bob may Read Topic:orders from 192.0.2.1 in KRaft (ALLOW User:bob Read from * on \
             Topic:LITERAL:orders) but not in ZooKeeper (DENY User:bob Read from * on Topic:LITERAL:orders)",
            "User:alice may Write Topic:orders from 192.0.2.1 in ZooKeeper (ALLOW User:alice Write from * \
             on Topic:LITERAL:orders) but not in KRaft (no ACL matches); 2 requests in total",
        ]
    );
}

#[test]
fn ineffective_entries_cause_no_difference() {
    let denied = (literal("*"), deny(ANY_PRINCIPAL, AclOperation::All));
    let useless = (literal("orders"), allow("User:alice", AclOperation::Read));
    let comparison = compare_decisions(&acls([denied.clone(), useless]), &acls([denied]), &strict());
    assert!(comparison.evaluated > 0 && comparison.differences.is_empty());
}

#[test]
fn literal_changed_to_prefix_is_detected() {
    let read = allow("User:alice", AclOperation::Read);
    let zookeeper = acls([(literal("ord"), read.clone())]);
    let kraft = acls([(prefixed("ord"), read)]);
    let comparison = compare_decisions(&zookeeper, &kraft, &strict());
    let [opened] = &comparison.differences[..] else {
        panic!("{:?}", messages(&comparison));
    };
    assert_eq!(opened.request.resource_name, "ordexample");
    assert!(opened.kraft.allowed && !opened.zookeeper.allowed);
}

#[test]
fn unknown_allow_everyone_is_reported_with_its_value() {
    let zookeeper = acls([(literal("audit"), allow("User:alice", AclOperation::Read))]);
    let comparison = compare_decisions(&zookeeper, &Acls::new(), &DecisionOptions::default());
    let under: BTreeSet<_> = comparison
        .differences
        .iter()
        .map(|difference| (difference.kraft.allowed, difference.only_if_allow_everyone))
        .collect();
    assert_eq!(under, BTreeSet::from([(true, Some(true)), (false, Some(false))]));
    let known = DecisionOptions {
        allow_everyone: Some(true),
        ..DecisionOptions::default()
    };
    let comparison = compare_decisions(&zookeeper, &Acls::new(), &known);
    assert!(comparison.differences.iter().all(|one| one.kraft.allowed));
    assert!(
        comparison
            .differences
            .iter()
            .all(|one| one.only_if_allow_everyone.is_none())
    );
}

#[test]
fn super_users_cause_no_difference() {
    let zookeeper = acls([(literal("audit"), allow("User:admin", AclOperation::Read))]);
    let options = DecisionOptions {
        super_users: BTreeSet::from(["User:admin".to_owned()]),
        ..strict()
    };
    assert_eq!(
        compare_decisions(&zookeeper, &Acls::new(), &options).differences,
        []
    );
}

#[test]
fn requests_are_evaluated_without_any_acls() {
    let comparison = compare_decisions(&Acls::new(), &Acls::new(), &DecisionOptions::default());
    assert!(comparison.evaluated > 0 && comparison.differences.is_empty());
}

#[test]
fn authorizers_differ_in_wildcard_matching() {
    let both = acls([
        (literal("*"), deny(ANY_PRINCIPAL, AclOperation::Read)),
        (literal("*x"), allow("User:alice", AclOperation::Read)),
    ]);
    assert_eq!(
        messages(&compare_decisions(&both, &both, &strict())),
        [
            "User:alice may Read Topic:*x from 192.0.2.1 in KRaft (ALLOW User:alice Read from * on \
             Topic:LITERAL:*x) but not in ZooKeeper (DENY User:* Read from * on Topic:LITERAL:*)"
        ]
    );
}

#[test]
fn cidr_acl_is_found_among_more_requests_than_the_limit() {
    let from = |host: String| Acl {
        host,
        ..allow("User:alice", AclOperation::Read)
    };
    let others = (0..200).map(|number| (literal(&format!("t{number}")), from(format!("11.0.0.{number}"))));
    let both = acls(others.chain([(literal("orders"), from("10.0.0.0/8".to_owned()))]));
    let options = DecisionOptions {
        requests_max: 100,
        ..strict()
    };

    let comparison = compare_decisions(&both, &both, &options);

    assert_eq!(comparison.coverage, Coverage::Differing);
    assert_eq!(
        messages(&comparison),
        [
            "User:alice may Read Topic:orders from 10.0.0.0 in KRaft (ALLOW User:alice Read from 10.0.0.0/8 on \
          Topic:LITERAL:orders) but not in ZooKeeper (no ACL matches); 2 requests in total"
        ]
    );
    let as_text = super::compare_decisions(&both, &both, HostMatching::Text, &options);
    assert_eq!(as_text.differences, []);
}

/// CVE-2024-27309 (Kafka 3.5.0 to 3.6.1): during a migration, the controller can write only one of a
/// resource's ACLs back to ZooKeeper. ZooKeeper-mode brokers then enforce only that one, while KRaft has all
/// of them.
#[test]
fn acls_lost_by_cve_2024_27309_are_detected() {
    let payments = || literal("payments");
    let read = allow(ANY_PRINCIPAL, AclOperation::Read);
    let write = allow("User:till", AclOperation::Write);
    let denied = deny("User:guest", AclOperation::Read);
    let kept = [read.clone(), write.clone(), denied.clone()].map(|acl| (payments(), acl));
    let enforced = acls([(payments(), read.clone())]);

    let comparison = compare_decisions(&enforced, &acls(kept), &strict());

    assert_eq!(
        messages(&comparison),
        [
            "User:till may Write Topic:payments from 192.0.2.1 in KRaft (ALLOW User:till Write from * on \
             Topic:LITERAL:payments) but not in ZooKeeper (no ACL matches)",
            "User:guest may Read Topic:payments from 192.0.2.1 in ZooKeeper (ALLOW User:* Read from * on \
             Topic:LITERAL:payments) but not in KRaft (DENY User:guest Read from * on \
             Topic:LITERAL:payments)",
        ]
    );
}

#[test]
fn over_limit_evaluates_requests_of_differing_acls() {
    let entry = |number: u32| {
        let principal = format!("User:user-{number:03}");
        (
            prefixed(&format!("team-{number:03}.")),
            allow(&principal, AclOperation::All),
        )
    };
    let zookeeper = acls((0..200).map(entry));
    let kraft = acls((0..200).filter(|number| *number != 77).map(entry));
    let options = |requests_max| DecisionOptions {
        requests_max,
        ..strict()
    };

    let differing = compare_decisions(&zookeeper, &kraft, &options(1000));
    assert_eq!(differing.coverage, Coverage::Differing);
    assert!(
        differing.evaluated < 100 && differing.requests > 500_000,
        "{differing:?}"
    );
    let messages = messages(&differing);
    assert!(messages.len() == 1 && messages[0].contains("Topic:PREFIXED:team-077."));

    let sample = compare_decisions(&zookeeper, &kraft, &options(10));
    assert_eq!((sample.coverage, sample.evaluated), (Coverage::Sample, 10));
    assert_eq!(sample.differences.len(), 1);

    let equal = compare_decisions(&zookeeper, &zookeeper, &options(1000));
    assert_eq!((equal.coverage, equal.evaluated), (Coverage::Sample, 1000));
    assert_eq!(equal.differences, []);
}

#[test]
fn sample_is_deterministic_and_within_limit() {
    let deny_all = |number: u32| {
        let entry = deny(
            ANY_PRINCIPAL,
            AclOperation::ALL[usize::try_from(number % 13).unwrap()],
        );
        (prefixed(&format!("p{number}")), entry)
    };
    let named = (0..300).map(|number| (literal("*"), allow(&format!("User:{number}"), AclOperation::Read)));
    let zookeeper = acls((0..300).map(deny_all).chain(named.clone()));
    let kraft = acls(named);
    let options = DecisionOptions {
        requests_max: 5000,
        ..strict()
    };
    let comparison = compare_decisions(&zookeeper, &kraft, &options);
    assert!(
        comparison.evaluated <= 5000 && comparison.evaluated > 4000,
        "{}",
        comparison.evaluated
    );
    assert_eq!(comparison.coverage, Coverage::Sample);
    assert_eq!(comparison, compare_decisions(&zookeeper, &kraft, &options));
}

prop_compose! {
    fn any_entry()(
        pattern_type in select(PatternType::ALL),
        name in "[ab]{1,3}|\\*|\\*a",
        principal in select(vec!["User:a", "User:b", ANY_PRINCIPAL]),
        host in select(vec!["10.0.0.1", WILDCARD, WILDCARD, "10.0.0.0/31", "10.0.0.0/30", "0.0.0.0/0", "a/b"]),
        operation in select(vec![AclOperation::All, AclOperation::Read, AclOperation::Describe]),
        permission in select(AclPermission::ALL),
    ) -> (ResourcePattern, Acl) {
        let acl = Acl { principal: principal.to_owned(), host: host.to_owned(), operation, permission };
        (topics(pattern_type, &name), acl)
    }
}

/// Returns all names of up to four letters. Names that start with `*` are included only if a pattern mentions
/// them, because the two authorizers always treat the others differently.
fn short_names(zookeeper: &Acls, kraft: &Acls) -> Vec<String> {
    let mut names = vec![String::new()];
    for length in 0..4 {
        let shorter: Vec<_> = names
            .iter()
            .filter(|name| name.len() == length)
            .cloned()
            .collect();
        for name in shorter {
            names.extend(["a", "b", "c", "*"].map(|letter| format!("{name}{letter}")));
        }
    }
    let named = |name: &str| {
        let mut patterns = zookeeper.keys().chain(kraft.keys());
        patterns.any(|pattern| match pattern.pattern_type {
            PatternType::Literal => name == pattern.name,
            PatternType::Prefixed => name.starts_with(&pattern.name),
        })
    };
    names.retain(|name| !name.is_empty() && (!name.starts_with('*') || named(name)));
    names
}

/// Returns whether the two sides decide any request for a short topic name differently.
fn differ_somewhere(zookeeper: &Acls, kraft: &Acls, allow_everyone: bool) -> bool {
    let observed = authorizer(AuthorizerMode::Zookeeper, zookeeper, &strict());
    let wanted = authorizer(AuthorizerMode::Kraft, kraft, &strict()).with_host_matching(HostMatching::Ranges);
    for name in short_names(zookeeper, kraft) {
        for principal in ["User:a", "User:b", "User:c"] {
            for host in ["10.0.0.0", "10.0.0.1", "10.0.0.2", "10.0.0.4", "0:0:0:0:0:0:0:1"] {
                for operation in [AclOperation::Read, AclOperation::Describe, AclOperation::Write] {
                    let request = AccessRequest {
                        principal: principal.into(),
                        host: host.into(),
                        operation,
                        resource_type: ResourceType::Topic,
                        resource_name: name.as_str().into(),
                    };
                    if differ((observed.rule(&request), wanted.rule(&request)), allow_everyone) {
                        return true;
                    }
                }
            }
        }
    }
    false
}

proptest! {
    #[test]
    fn differences_are_found_with_full_or_differing_coverage(
        common in btree_set(any_entry(), 0..6),
        left in btree_set(any_entry(), 0..3),
        right in btree_set(any_entry(), 0..3),
        allow_everyone: bool,
    ) {
        let options = DecisionOptions { allow_everyone: Some(allow_everyone), ..strict() };
        let zookeeper = acls(common.union(&left).cloned());
        let kraft = acls(common.union(&right).cloned());
        let full = compare_decisions(&zookeeper, &kraft, &options);
        prop_assert_eq!(full.coverage, Coverage::Whole);
        let differ = differ_somewhere(&zookeeper, &kraft, allow_everyone);
        prop_assert_eq!(!full.differences.is_empty(), differ);
        let fewer = DecisionOptions { requests_max: full.requests - 1, ..options };
        let fewer = compare_decisions(&zookeeper, &kraft, &fewer);
        if fewer.coverage == Coverage::Differing {
            prop_assert!(fewer.evaluated < full.evaluated);
            prop_assert_eq!(!fewer.differences.is_empty(), differ);
        }
    }
}
