//! Tests of session lifetimes and re-authentication (KIP-368).

use std::time::Duration;

use kraft_bridge_protocol::rpc::{
    ApiVersionsRequest, DescribeClusterRequest, ErrorCode, SaslHandshakeRequest,
};
use serde_json::Value;
use tokio::time::sleep;

use super::client::frame;
use super::oauth::{listener, provider};
use super::{SocketServer, TestClient, config, open};

const SCRAM_USER: &str = "scram,user=1";

/// Opens a listener on which PLAIN sessions last `lifetime_ms`, and SCRAM sessions a minute.
async fn server(lifetime_ms: u32) -> SocketServer {
    let keys = format!(
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256\nconnections.max.reauth.ms=60000\n\
         listener.name.controller.plain.connections.max.reauth.ms={lifetime_ms}\n\
         listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required user_alice=a user_bob=b \"user_{SCRAM_USER}\"=c;\nconnection.failed.authentication.delay.ms=0"
    );
    open(config("SASL_PLAINTEXT", &keys)).await
}

async fn authenticated(server: &SocketServer, mechanism: &str, user: &str, password: &str) -> TestClient {
    let mut client = TestClient::connect(server.address()).await;
    assert_eq!(
        client.authenticate(mechanism, user, password).await,
        ErrorCode::None
    );
    client
}

#[tokio::test]
async fn request_after_expiry_closes_the_connection() {
    let server = server(1).await;
    let mut first = authenticated(&server, "PLAIN", "alice", "a").await;
    let mut second = authenticated(&server, "PLAIN", "alice", "a").await;
    let mut scram = authenticated(&server, "SCRAM-SHA-256", SCRAM_USER, "scram-password").await;
    sleep(Duration::from_millis(2)).await;
    assert_eq!(first.principal().await, None);
    assert_eq!(second.call(&ApiVersionsRequest::default(), 2).await, None);
    assert!(scram.principal().await.is_some());
}

#[tokio::test]
async fn expired_session_is_renewed_with_a_new_token() {
    let provider = provider();
    let server = open(listener(&provider, "sasl.oauthbearer.clock.skew.seconds=2")).await;
    let mut client = TestClient::connect(server.address()).await;
    let now = jsonwebtoken::get_current_timestamp();
    let short = provider
        .token("alice", &serde_json::json!({"exp": now + 1}))
        .unwrap();
    let lifetime = client.authenticate_with_token(&short).await.session_lifetime_ms;
    assert!((1..=2000).contains(&lifetime), "{lifetime}");
    sleep(Duration::from_millis(lifetime.unsigned_abs() + 1)).await;

    let renewed = client
        .authenticate_with_token(&provider.token("alice", &Value::Null).unwrap())
        .await;
    assert!(renewed.session_lifetime_ms > 3_000_000);
    assert_eq!(client.principal().await.unwrap(), "User:alice");
}

#[tokio::test]
async fn pending_response_precedes_the_reauthentication() {
    let server = server(50_000).await;
    let mut client = authenticated(&server, "PLAIN", "alice", "a").await;
    let handshake = SaslHandshakeRequest {
        mechanism: "PLAIN".to_owned(),
        ..Default::default()
    };
    client
        .send(&[frame(&DescribeClusterRequest::default(), 1), frame(&handshake, 1)].concat())
        .await;
    assert_eq!(
        client
            .response::<DescribeClusterRequest>(1)
            .await
            .unwrap()
            .cluster_id,
        "User:alice"
    );
    assert_eq!(
        client
            .response::<SaslHandshakeRequest>(1)
            .await
            .unwrap()
            .error_code,
        ErrorCode::None
    );
    assert_eq!(
        client
            .sasl_authenticate(b"\0alice\0a", 2)
            .await
            .unwrap()
            .session_lifetime_ms,
        50_000
    );
    assert_eq!(client.principal().await.unwrap(), "User:alice");
}

#[tokio::test]
async fn reauthentication_needs_the_same_mechanism_principal_and_a_valid_password() {
    let server = server(60_000).await;
    for (mechanism, user, password, expected) in [
        ("PLAIN", SCRAM_USER, "c", ErrorCode::None),
        ("PLAIN", SCRAM_USER, "wrong", ErrorCode::SaslAuthenticationFailed),
        ("PLAIN", "bob", "b", ErrorCode::SaslAuthenticationFailed),
        (
            "SCRAM-SHA-256",
            SCRAM_USER,
            "scram-password",
            ErrorCode::SaslAuthenticationFailed,
        ),
        (
            "SCRAM-SHA-512",
            SCRAM_USER,
            "scram-password",
            ErrorCode::UnsupportedSaslMechanism,
        ),
    ] {
        let mut client = authenticated(&server, "PLAIN", SCRAM_USER, "c").await;
        assert_eq!(
            client.authenticate(mechanism, user, password).await,
            expected,
            "{mechanism} {user}"
        );
        assert_eq!(client.principal().await.is_some(), expected == ErrorCode::None);
    }
}

#[tokio::test]
async fn request_during_reauthentication_closes_the_connection() {
    let server = server(60_000).await;
    let mut client = authenticated(&server, "PLAIN", "alice", "a").await;
    client.sasl_handshake("PLAIN", 1).await.unwrap();
    assert_eq!(client.principal().await, None);
}
