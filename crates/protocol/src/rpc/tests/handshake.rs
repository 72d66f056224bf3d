//! Tests for connection setup: ApiVersions and SASL authentication.

use super::*;

#[test]
fn api_versions_matches_kafka() {
    assert_matches_kafka(
        |version| match version {
            0..=2 => ApiVersionsRequest::default(),
            _ => ApiVersionsRequest {
                client_software_name: "kraft-bridge".to_owned(),
                client_software_version: "0.1.0".to_owned(),
                cluster_id: since(5, version, Some("c".to_owned())),
                node_id: NodeId(if version >= 5 { 7 } else { -1 }),
                ..Default::default()
            },
        },
        |version| {
            let api = |api_key, min_version, max_version| ApiVersion {
                api_key,
                min_version,
                max_version,
                ..Default::default()
            };
            let response = ApiVersionsResponse {
                api_keys: vec![api(1, 4, 18), api(59, 0, 1)],
                throttle_time_ms: i32::from(version > 0),
                ..Default::default()
            };
            if version < 3 {
                return response;
            }
            ApiVersionsResponse {
                supported_features: vec![SupportedFeature {
                    name: "metadata.version".to_owned(),
                    min_version: 7,
                    max_version: 30,
                    ..Default::default()
                }],
                finalized_features_epoch: 42,
                finalized_features: vec![FinalizedFeature {
                    name: "metadata.version".to_owned(),
                    max_version_level: 22,
                    min_version_level: 21,
                    ..Default::default()
                }],
                zk_migration_ready: true,
                ..response
            }
        },
    );
}

#[test]
fn sasl_messages_match_kafka() {
    assert_matches_kafka(
        |_| SaslHandshakeRequest {
            mechanism: "SCRAM-SHA-512".to_owned(),
            ..Default::default()
        },
        |_| SaslHandshakeResponse {
            error_code: ErrorCode::UnsupportedSaslMechanism,
            mechanisms: vec!["PLAIN".to_owned(), "GSSAPI".to_owned()],
            ..Default::default()
        },
    );
    assert_matches_kafka(
        |_| SaslAuthenticateRequest {
            auth_bytes: Blob(b"n,,n=a".to_vec()),
            ..Default::default()
        },
        |version| SaslAuthenticateResponse {
            error_code: ErrorCode::SaslAuthenticationFailed,
            error_message: Some("no".to_owned()),
            auth_bytes: Blob(b"r=1".to_vec()),
            session_lifetime_ms: if version > 0 { 60_000 } else { 0 },
            ..Default::default()
        },
    );
}
