//! ACLs.

use kraft_bridge_controller::describe_acls;
use kraft_bridge_protocol::rpc::{
    AclCreation, AclFilter, AnyRequest, AnyResponse, CreateAclsRequest, DeleteAclsFilterResult,
    DeleteAclsRequest, DescribeAclsRequest, ErrorCode,
};

use crate::fixture::{ALICE, ControllerFixture, LEVEL, registration};
use crate::migration::zk_topic;

const ANY: i8 = 1;
const MATCH: i8 = 2;
const TOPIC: i8 = 2;
const CLUSTER: i8 = 4;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const READ: i8 = 3;
const WRITE: i8 = 4;
const DENY: i8 = 2;
const ALLOW: i8 = 3;

/// Returns an ACL that allows Alice to read the matching topics.
fn acl(name: &str, pattern: i8) -> AclCreation {
    AclCreation {
        resource_type: TOPIC,
        resource_name: name.to_owned(),
        resource_pattern_type: pattern,
        principal: ALICE.to_owned(),
        host: "*".to_owned(),
        operation: READ,
        permission_type: ALLOW,
        ..Default::default()
    }
}

/// Returns a filter that matches every ACL.
fn any() -> AclFilter {
    AclFilter {
        resource_type_filter: ANY,
        pattern_type_filter: ANY,
        operation: ANY,
        permission_type: ANY,
        ..Default::default()
    }
}

impl ControllerFixture {
    fn create_acls(&mut self, creations: Vec<AclCreation>) -> Vec<ErrorCode> {
        let request = CreateAclsRequest {
            creations,
            ..Default::default()
        };
        match self.send(AnyRequest::CreateAcls(request)) {
            AnyResponse::CreateAcls(response) => {
                response.results.iter().map(|result| result.error_code).collect()
            }
            other => panic!("{other:?}"),
        }
    }

    fn delete_acls(&mut self, filters: Vec<AclFilter>) -> Vec<DeleteAclsFilterResult> {
        let request = DeleteAclsRequest {
            filters,
            ..Default::default()
        };
        match self.send(AnyRequest::DeleteAcls(request)) {
            AnyResponse::DeleteAcls(response) => response.filter_results,
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn duplicate_acl_is_added_once() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    let errors = fixture.create_acls(vec![acl("a", LITERAL), acl("a", LITERAL), acl("a", PREFIXED)]);
    assert_eq!(errors, [ErrorCode::None; 3]);
    assert_eq!(fixture.replica.acls.values().count(), 2);
    let before = fixture.end;
    assert_eq!(fixture.create_acls(vec![acl("a", LITERAL)]), [ErrorCode::None]);
    assert_eq!(fixture.end, before, "the ACL already exists");
}

#[test]
fn invalid_acl_is_rejected_and_the_others_are_added() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    let change = |change: fn(&mut AclCreation)| {
        let mut acl = acl("a", LITERAL);
        change(&mut acl);
        acl
    };
    let bad = [
        change(|acl| acl.resource_type = ANY),
        change(|acl| acl.resource_type = 99),
        change(|acl| acl.resource_type = CLUSTER),
        change(|acl| acl.resource_pattern_type = MATCH),
        change(|acl| acl.operation = ANY),
        change(|acl| acl.operation = 0),
        change(|acl| acl.permission_type = ANY),
        change(|acl| acl.resource_name.clear()),
        change(|acl| "alice".clone_into(&mut acl.principal)),
    ];
    for bad in bad {
        let errors = fixture.create_acls(vec![bad.clone(), acl(&format!("{bad:?}"), LITERAL)]);
        assert_eq!(errors, [ErrorCode::InvalidRequest, ErrorCode::None], "{bad:?}");
    }
}

fn from_host(host: &str) -> AclCreation {
    AclCreation {
        host: host.to_owned(),
        ..acl("a", LITERAL)
    }
}

#[test]
fn cidr_range_requires_its_metadata_version() {
    use ErrorCode::{InvalidRequest, None, UnsupportedVersion};
    for (level, expected) in [
        (31, [InvalidRequest, None, UnsupportedVersion, UnsupportedVersion]),
        (32, [InvalidRequest, None, None, InvalidRequest]),
    ] {
        let creations = ["", "any text", "10.0.0.0/8", "a/b"].map(from_host);
        let errors = ControllerFixture::new(level, &[]).create_acls(creations.into());
        assert_eq!(errors, expected, "{level}");
    }
}

#[test]
fn cidr_range_is_rejected_in_dual_write() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.copy(zk_topic("t", &[1], &[1], Some(1))).unwrap();
    let errors = fixture.create_acls(vec![from_host("10.0.0.0/8")]);
    assert_eq!(errors, [ErrorCode::UnsupportedVersion]);
}

#[test]
fn acl_with_invalid_znode_name_is_rejected_until_finalized() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.copy(zk_topic("t", &[1], &[1], Some(1))).unwrap();
    let errors = fixture.create_acls(vec![
        acl("team/app", LITERAL),
        acl("..", PREFIXED),
        acl("team", LITERAL),
    ]);
    assert_eq!(
        errors,
        [
            ErrorCode::InvalidRequest,
            ErrorCode::InvalidRequest,
            ErrorCode::None
        ]
    );
    fixture.fence(1);
    fixture.join_as(registration(1, 2));
    fixture.finalize().unwrap();
    assert_eq!(
        fixture.create_acls(vec![acl("team/app", LITERAL)]),
        [ErrorCode::None]
    );
}

#[test]
fn filters_select_matching_acls() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    let mut writes = acl("orders", LITERAL);
    (writes.operation, writes.permission_type, writes.host) = (WRITE, DENY, "10.0.0.1".to_owned());
    fixture.create_acls(vec![
        acl("orders", LITERAL),
        acl("ord", PREFIXED),
        acl("*", LITERAL),
        acl("audit", LITERAL),
        writes,
    ]);
    let named = |pattern, name: &str| AclFilter {
        resource_type_filter: TOPIC,
        pattern_type_filter: pattern,
        resource_name_filter: Some(name.to_owned()),
        ..any()
    };
    for (filter, count) in [
        (any(), 5),
        (named(ANY, "orders"), 2),
        (named(LITERAL, "orders"), 2),
        (named(PREFIXED, "orders"), 0),
        (named(PREFIXED, "ord"), 1),
        (named(MATCH, "orders"), 4),
        (named(MATCH, "other"), 1),
        (
            AclFilter {
                resource_type_filter: CLUSTER,
                ..any()
            },
            0,
        ),
        (
            AclFilter {
                operation: READ,
                ..any()
            },
            4,
        ),
        (
            AclFilter {
                permission_type: DENY,
                ..any()
            },
            1,
        ),
        (
            AclFilter {
                host_filter: Some("*".to_owned()),
                ..any()
            },
            4,
        ),
        (
            AclFilter {
                principal_filter: Some("User:bob".to_owned()),
                ..any()
            },
            0,
        ),
    ] {
        let described = describe_acls(
            &fixture.replica,
            &DescribeAclsRequest {
                resource_type_filter: filter.resource_type_filter,
                resource_name_filter: filter.resource_name_filter.clone(),
                pattern_type_filter: filter.pattern_type_filter,
                principal_filter: filter.principal_filter.clone(),
                host_filter: filter.host_filter.clone(),
                operation: filter.operation,
                permission_type: filter.permission_type,
                ..Default::default()
            },
        );
        let found: usize = described
            .resources
            .iter()
            .map(|resource| resource.acls.len())
            .sum();
        assert_eq!(found, count, "{filter:?}");
    }
}

#[test]
fn acl_matched_by_several_filters_is_removed_once() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    fixture.create_acls(vec![acl("a", LITERAL), acl("b", LITERAL)]);
    let only_a = AclFilter {
        resource_name_filter: Some("a".to_owned()),
        ..any()
    };
    let unknown = AclFilter {
        operation: 99,
        ..any()
    };
    let results = fixture.delete_acls(vec![any(), only_a, unknown]);
    let found: Vec<usize> = results.iter().map(|result| result.matching_acls.len()).collect();
    assert_eq!(found, [2, 1, 0]);
    assert_eq!(results[2].error_code, ErrorCode::InvalidRequest);
    assert_eq!(fixture.replica.acls.values().count(), 0);
}
