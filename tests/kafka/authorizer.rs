//! Compares the authorizer's decisions with Kafka's authorizers for KRaft mode and ZooKeeper mode.
//!
//! ```text
//! generated ACLs, settings and requests ─┬─ Authorizer                         ─┐
//!                                        ├─ StandardAuthorizer, 3.9 and newest ─┼─ same decisions
//!                                        └─ AclAuthorizer 3.9.2                ─┘
//! ```

use std::collections::BTreeSet;
use std::fmt::Write;
use std::fs;
use std::path::Path;

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{Call, Tool, Tools};
use kraft_bridge_metadata::acls::{Acl, ResourcePattern};
use kraft_bridge_metadata::authorizer::{AccessRequest, Authorizer, AuthorizerMode, HostMatching};
use kraft_bridge_metadata::records::{AclOperation, AclPermission, PatternType, ResourceType};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

/// Number of generated ACL sets, and of requests per set.
const AUTHORIZERS: usize = 120;
const REQUESTS: usize = 50;

const SUPER_USER: &str = "User:root";

/// Hosts of ACLs that contain a slash: ranges in each spelling, and invalid ones.
const RANGES: [&str; 14] = [
    "10.0.0.0/8",
    "10.0.0.3/31",
    "10.0.0.1/32",
    "010.0.0.0/08",
    "0.0.0.0/0",
    "::/0",
    "::1/128",
    "2001:DB8::1/+032",
    "[2001:db8::%1]/127",
    "::10.0.0.0/104",
    "::ffff:10.0.0.0/104",
    "10.0.0.0/255.0.0.0",
    "10.0.0.0/33",
    "10/8",
];
/// Addresses of clients, including the bounds of the ranges.
const ADDRESSES: [&str; 9] = [
    "10.0.0.0",
    "10.0.0.1",
    "10.0.0.2",
    "10.255.255.255",
    "11.0.0.0",
    "0.0.0.0",
    "0:0:0:0:0:0:0:1",
    "2001:db8:0:0:0:0:0:1",
    "2001:db8:0:0:0:0:0:2",
];

/// An authorizer's configuration and the requests to evaluate.
#[derive(Clone, Debug)]
struct Case {
    allow_everyone: bool,
    acls: Vec<(ResourcePattern, Acl)>,
    requests: Vec<AccessRequest<'static>>,
}

/// Generates few, similar names, so that patterns nest and most requests match an ACL.
fn any_name() -> impl Strategy<Value = String> {
    prop_oneof![6 => "[a-c]{1,4}", 2 => "[aéü字]{1,3}", 1 => Just("*".to_owned())]
}

/// Generates the requesting principal.
fn any_principal() -> impl Strategy<Value = &'static str> {
    select(vec!["User:a", "User:b:c", "User:d", "Group:a", SUPER_USER])
}

fn any_resource_type() -> impl Strategy<Value = ResourceType> {
    prop_oneof![2 => Just(ResourceType::Topic), 1 => select(ResourceType::ALL)]
}

prop_compose! {
    fn any_acl()(
        resource_type in any_resource_type(),
        pattern_type in select(PatternType::ALL),
        name in any_name(),
        principal in prop_oneof![any_principal(), Just("User:*")],
        host in prop_oneof![2 => select(vec!["*", "*", "10.0.0.1", "::1", "0:0:0:0:0:0:0:1"]), 1 => select(&RANGES[..])],
        operation in select(AclOperation::ALL),
        permission in select(vec![AclPermission::Allow, AclPermission::Allow, AclPermission::Deny]),
    ) -> (ResourcePattern, Acl) {
        // The wildcard is a literal name.
        let pattern_type = if name == "*" { PatternType::Literal } else { pattern_type };
        (
            ResourcePattern { resource_type, pattern_type, name },
            Acl { principal: principal.to_owned(), host: host.to_owned(), operation, permission },
        )
    }
}

prop_compose! {
    fn any_request()(
        principal in any_principal(),
        host in prop_oneof![select(vec!["10.0.0.1", "0:0:0:0:0:0:0:1"]), select(&ADDRESSES[..])],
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

prop_compose! {
    fn any_case()(
        allow_everyone: bool,
        acls in vec(any_acl(), 0..40),
        requests in vec(any_request(), REQUESTS),
    ) -> Case {
        Case { allow_everyone, acls, requests }
    }
}

/// Generates the cases deterministically.
fn cases() -> Vec<Case> {
    let mut runner = TestRunner::deterministic();
    let cases = vec(any_case(), AUTHORIZERS);
    let mut cases = cases.new_tree(&mut runner).unwrap().current();
    cases.extend(RANGES.map(range_case));
    cases
}

/// Returns a case that allows one range, with a request from every address.
fn range_case(range: &str) -> Case {
    let (resource_type, operation) = (ResourceType::Topic, AclOperation::Read);
    let pattern = ResourcePattern {
        resource_type,
        pattern_type: PatternType::Literal,
        name: "a".to_owned(),
    };
    let acl = Acl {
        principal: "User:a".to_owned(),
        host: range.to_owned(),
        operation,
        permission: AclPermission::Allow,
    };
    let requests = ADDRESSES.map(|address| AccessRequest {
        principal: "User:a".into(),
        host: address.into(),
        operation,
        resource_type,
        resource_name: "a".into(),
    });
    Case {
        allow_everyone: false,
        acls: vec![(pattern, acl)],
        requests: requests.into(),
    }
}

/// Renders the cases as input for `Decisions.java`.
fn render_input(cases: &[Case]) -> String {
    let mut text = String::new();
    for case in cases {
        writeln!(text, "authorizer\t{SUPER_USER}\t{}", case.allow_everyone).unwrap();
        for (pattern, acl) in &case.acls {
            let (kind, pattern_code) = (pattern.resource_type.code(), pattern.pattern_type.code());
            let (operation, permission) = (acl.operation.code(), acl.permission.code());
            let (name, principal, host) = (&pattern.name, &acl.principal, &acl.host);
            writeln!(
                text,
                "acl\t{kind}\t{pattern_code}\t{name}\t{principal}\t{host}\t{operation}\t{permission}"
            )
            .unwrap();
        }
        for request in &case.requests {
            let (operation, kind) = (request.operation.code(), request.resource_type.code());
            let (principal, host, name) = (&request.principal, &request.host, &request.resource_name);
            writeln!(text, "ask\t{principal}\t{host}\t{operation}\t{kind}\t{name}").unwrap();
        }
    }
    text
}

/// Returns kraft-bridge's decisions in the output format of `Decisions.java`.
fn bridge_decisions(mode: AuthorizerMode, hosts: HostMatching, cases: &[Case]) -> Vec<&'static str> {
    let mut results = Vec::new();
    for case in cases {
        let super_users = BTreeSet::from([SUPER_USER.to_owned()]);
        let acls = case.acls.iter().cloned().collect();
        let authorizer: Authorizer =
            Authorizer::new(mode, super_users, case.allow_everyone, acls).with_host_matching(hosts);
        let decisions = case.requests.iter().map(|request| authorizer.authorize(request));
        results.extend(decisions.map(|decision| if decision.allowed { "allowed" } else { "denied" }));
    }
    results
}

/// Returns the decisions of Kafka's authorizer for this version and mode, or its failure.
fn kafka_decisions(version: &str, mode: AuthorizerMode, input: &Path) -> anyhow::Result<Vec<String>> {
    let mode = match mode {
        AuthorizerMode::Zookeeper => "zookeeper",
        AuthorizerMode::Kraft => "kraft",
    };
    let call = Call::new(Tool::Decisions, mode).and(input.display().to_string());
    let output = Tools::new(version)?.run(&[call])?.concat();
    Ok(output.lines().map(str::to_owned).collect())
}

#[test]
fn decisions_match_kafka_in_both_modes() {
    let cases = cases();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("requests");
    fs::write(&file, render_input(&cases)).unwrap();
    let requests = || {
        cases
            .iter()
            .flat_map(|case| case.requests.iter().map(move |request| (case, request)))
    };
    for (version, mode, hosts) in [
        (KAFKA_3_9, AuthorizerMode::Zookeeper, HostMatching::Text),
        (KAFKA_3_9, AuthorizerMode::Kraft, HostMatching::Text),
        (KAFKA_NEWEST, AuthorizerMode::Kraft, HostMatching::Ranges),
    ] {
        let (actual, expected) = (
            bridge_decisions(mode, hosts, &cases),
            kafka_decisions(version, mode, &file).unwrap(),
        );
        assert_eq!(expected.len(), actual.len(), "{version} {mode:?}");
        for (((case, request), actual), expected) in requests().zip(&actual).zip(&expected) {
            assert_eq!(actual, expected, "{version} {mode:?}: {request:?} of {case:?}");
        }
        let allowed = actual.iter().filter(|decision| **decision == "allowed").count();
        let balanced = actual.len() / 5..actual.len() / 5 * 4;
        assert!(
            balanced.contains(&allowed),
            "{allowed} of {} requests were allowed; the sample is too one-sided",
            actual.len()
        );
    }
}
