//! Tests for the ACL, SCRAM credential, delegation token and quota APIs.

use super::*;
use crate::Timestamp;

fn text(text: &str) -> Option<String> {
    Some(text.to_owned())
}

/// Returns `PREFIXED` if the version supports it, otherwise `LITERAL`.
fn pattern(version: i16) -> i8 {
    if version >= 1 { 4 } else { 3 }
}

#[test]
fn describe_acls_matches_kafka() {
    assert_matches_kafka(
        |_| DescribeAclsRequest {
            resource_type_filter: 2,
            pattern_type_filter: 4,
            principal_filter: text("User:alice"),
            operation: 1,
            permission_type: 3,
            ..Default::default()
        },
        |_| DescribeAclsResponse {
            throttle_time_ms: 1,
            error_code: ErrorCode::SecurityDisabled,
            error_message: error_message(),
            resources: vec![DescribedAclResource {
                resource_type: 2,
                resource_name: "orders".to_owned(),
                pattern_type: 4,
                acls: vec![DescribedAcl {
                    principal: "User:alice".to_owned(),
                    host: "*".to_owned(),
                    operation: 3,
                    permission_type: 2,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}

#[test]
fn create_acls_matches_kafka() {
    assert_matches_kafka(
        |version| CreateAclsRequest {
            creations: vec![AclCreation {
                resource_type: 2,
                resource_name: "orders".to_owned(),
                resource_pattern_type: pattern(version),
                principal: "User:alice".to_owned(),
                host: "*".to_owned(),
                operation: 3,
                permission_type: 2,
                ..Default::default()
            }],
            ..Default::default()
        },
        |_| CreateAclsResponse {
            throttle_time_ms: 1,
            results: vec![
                AclCreationResult::default(),
                AclCreationResult {
                    error_code: ErrorCode::InvalidRequest,
                    error_message: error_message(),
                    ..Default::default()
                },
            ],
            ..Default::default()
        },
    );
}

#[test]
fn delete_acls_matches_kafka() {
    assert_matches_kafka(
        |version| DeleteAclsRequest {
            filters: vec![AclFilter {
                resource_type_filter: 2,
                resource_name_filter: text("orders"),
                pattern_type_filter: pattern(version),
                host_filter: text("*"),
                operation: 1,
                permission_type: 1,
                ..Default::default()
            }],
            ..Default::default()
        },
        |version| DeleteAclsResponse {
            throttle_time_ms: 1,
            filter_results: vec![
                DeleteAclsFilterResult {
                    matching_acls: vec![DeletedAcl {
                        error_code: ErrorCode::UnknownServerError,
                        error_message: error_message(),
                        resource_type: 2,
                        resource_name: "orders".to_owned(),
                        pattern_type: pattern(version),
                        principal: "User:alice".to_owned(),
                        host: "*".to_owned(),
                        operation: 3,
                        permission_type: 2,
                        ..Default::default()
                    }],
                    ..Default::default()
                },
                DeleteAclsFilterResult {
                    error_code: ErrorCode::InvalidRequest,
                    error_message: error_message(),
                    ..Default::default()
                },
            ],
            ..Default::default()
        },
    );
}

#[test]
fn create_delegation_token_matches_kafka() {
    assert_matches_kafka(create_token, |version| CreateDelegationTokenResponse {
        error_code: ErrorCode::DelegationTokenAuthDisabled,
        principal_type: "User".to_owned(),
        principal_name: "alice".to_owned(),
        token_requester_principal_type: since(3, version, "User".to_owned()),
        token_requester_principal_name: since(3, version, "admin".to_owned()),
        issue_timestamp: Timestamp(5),
        expiry_timestamp: Timestamp(6),
        max_timestamp: Timestamp(7),
        token_id: "t".to_owned(),
        hmac: Blob(b"secret".to_vec()),
        throttle_time_ms: 1,
        ..Default::default()
    });
}

fn create_token(version: i16) -> CreateDelegationTokenRequest {
    CreateDelegationTokenRequest {
        owner_principal_type: since(3, version, text("User")),
        owner_principal_name: since(3, version, text("alice")),
        renewers: vec![TokenRenewer {
            principal_type: "User".to_owned(),
            principal_name: "bob".to_owned(),
            ..Default::default()
        }],
        max_lifetime_ms: -1,
        ..Default::default()
    }
}

#[test]
fn renew_and_expire_delegation_token_match_kafka() {
    assert_matches_kafka(
        |_| RenewDelegationTokenRequest {
            hmac: Blob(b"secret".to_vec()),
            renew_period_ms: -1,
            ..Default::default()
        },
        |_| RenewDelegationTokenResponse {
            error_code: ErrorCode::DelegationTokenNotFound,
            expiry_timestamp: Timestamp(6),
            throttle_time_ms: 1,
            ..Default::default()
        },
    );
    assert_matches_kafka(
        |_| ExpireDelegationTokenRequest {
            hmac: Blob(b"secret".to_vec()),
            expiry_time_period_ms: 9,
            ..Default::default()
        },
        |_| ExpireDelegationTokenResponse {
            error_code: ErrorCode::DelegationTokenExpired,
            expiry_timestamp: Timestamp(6),
            throttle_time_ms: 1,
            ..Default::default()
        },
    );
}

#[test]
fn alter_client_quotas_matches_kafka() {
    let part = |entity_type: &str, entity_name| QuotaEntityName {
        entity_type: entity_type.to_owned(),
        entity_name,
        ..Default::default()
    };
    let change = |key: &str, value, remove| QuotaChange {
        key: key.to_owned(),
        value,
        remove,
        ..Default::default()
    };
    assert_matches_kafka(
        |_| AlterClientQuotasRequest {
            entries: vec![QuotaAlteration {
                entity: vec![part("user", text("alice")), part("client-id", None)],
                ops: vec![change("k", 1.5, false), change("n", 0.0, true)],
                ..Default::default()
            }],
            validate_only: true,
            ..Default::default()
        },
        |_| AlterClientQuotasResponse {
            throttle_time_ms: 1,
            entries: vec![AlterClientQuotasResult {
                error_code: ErrorCode::InvalidRequest,
                error_message: error_message(),
                entity: vec![part("user", None)],
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}

#[test]
fn alter_user_scram_credentials_matches_kafka() {
    assert_matches_kafka(
        |_| AlterUserScramCredentialsRequest {
            deletions: vec![ScramDeletion {
                name: "bob".to_owned(),
                mechanism: 1,
                ..Default::default()
            }],
            upsertions: vec![ScramUpsertion {
                name: "alice".to_owned(),
                mechanism: 2,
                iterations: 4096,
                salt: Blob(b"salt".to_vec()),
                salted_password: Blob(b"secret".to_vec()),
                ..Default::default()
            }],
            ..Default::default()
        },
        |_| AlterUserScramCredentialsResponse {
            throttle_time_ms: 1,
            results: vec![AlterUserScramCredentialsResult {
                user: "bob".to_owned(),
                error_code: ErrorCode::ResourceNotFound,
                error_message: error_message(),
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}
