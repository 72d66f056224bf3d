//! Tests of SASL authentication.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use hmac::{Hmac, Mac};
use kraft_bridge_config::{ListenerConfig, ListenerLimits, SaslMechanism};
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::rpc::{ApiVersionsRequest, DescribeClusterRequest, ErrorCode};
use rsasl::mechanisms::scram::tools::{derive_keys, hash_password};
use sha2::{Digest, Sha256};
use tokio::sync::watch;

use super::client::frame;
use super::{
    SCRAM_ITERATIONS, SocketServer, StubHandler, TOKEN, TOKEN_OWNER, TOKEN_SECRET, TestClient, config, open,
    with_limits,
};
use crate::clock::wall;

const USER: &str = "scram,user=1";

fn sasl_listener() -> ListenerConfig {
    config(
        "SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=GSSAPI\n\
         listener.name.controller.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512\n\
         listener.name.controller.plain.sasl.jaas.config=\
         org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=\"alice-password\";\n\
         connection.failed.authentication.delay.ms=0",
    )
}

#[tokio::test]
async fn each_mechanism_accepts_only_valid_credentials() {
    let server = open(sasl_listener()).await;
    for mechanism in SaslMechanism::ALL {
        let (user, password) = match mechanism {
            SaslMechanism::Plain => ("alice", "alice-password"),
            SaslMechanism::ScramSha256 | SaslMechanism::ScramSha512 => (USER, "scram-password"),
            // It needs a KDC and a process of its own: see tests/kafka/kerberos.
            SaslMechanism::Gssapi => continue,
            // It has no password; see the module `oauth`.
            SaslMechanism::OAuthBearer => continue,
        };
        let mechanism = mechanism.name();
        let mut client = TestClient::connect(server.address()).await;
        assert_eq!(
            client.authenticate(mechanism, user, password).await,
            ErrorCode::None,
            "{mechanism}"
        );
        assert_eq!(client.principal().await.unwrap(), format!("User:{user}"));
        assert!(client.can_request_tokens().await);

        for (user, password) in [(user, "wrong"), ("nobody", password)] {
            let mut client = TestClient::connect(server.address()).await;
            let error = client.authenticate(mechanism, user, password).await;
            assert_eq!(error, ErrorCode::SaslAuthenticationFailed, "{mechanism} {user}");
            assert_eq!(client.receive().await, None);
        }
    }
}

#[tokio::test]
async fn only_api_versions_is_served_before_authentication() {
    let server = open(sasl_listener()).await;
    let mut client = TestClient::connect(server.address()).await;
    let versions = client.call(&ApiVersionsRequest::default(), 2).await.unwrap();
    assert_eq!(versions.api_keys.len(), 7);
    assert_eq!(client.principal().await, None);

    let mut client = TestClient::connect(server.address()).await;
    client.sasl_handshake("PLAIN", 1).await.unwrap();
    assert_eq!(client.principal().await, None);

    let mut client = TestClient::connect(server.address()).await;
    assert_eq!(
        client.sasl_authenticate(b"\0alice\0alice-password", 2).await,
        None
    );
}

#[tokio::test]
async fn second_authentication_is_rejected_without_session_expiry() {
    let server = open(sasl_listener()).await;
    let mut client = TestClient::connect(server.address()).await;
    client.authenticate("PLAIN", "alice", "alice-password").await;
    let response = client.sasl_handshake("SCRAM-SHA-512", 1).await.unwrap();
    assert_eq!(response.error_code, ErrorCode::IllegalSaslState);
    assert_eq!(
        client.sasl_authenticate(b"", 2).await.unwrap().error_code,
        ErrorCode::IllegalSaslState
    );
    assert_eq!(client.principal().await.unwrap(), "User:alice");
}

#[tokio::test]
async fn unsupported_mechanism_response_lists_enabled_ones() {
    let server = open(sasl_listener()).await;
    let mut client = TestClient::connect(server.address()).await;
    let response = client.sasl_handshake("GSSAPI", 1).await.unwrap();
    assert_eq!(response.error_code, ErrorCode::UnsupportedSaslMechanism);
    assert_eq!(response.mechanisms, ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]);
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn plain_rejects_other_authzid_and_empty_password() {
    let server = open(sasl_listener()).await;
    for message in [
        &b"bob\0alice\0alice-password"[..],
        b"\0alice\0",
        b"\0\0",
        b"alice-password",
        b"",
    ] {
        let mut client = TestClient::connect(server.address()).await;
        client.sasl_handshake("PLAIN", 1).await.unwrap();
        let response = client.sasl_authenticate(message, 0).await.unwrap();
        assert_eq!(
            response.error_code,
            ErrorCode::SaslAuthenticationFailed,
            "{message:?}"
        );
        assert!(!response.error_message.unwrap().contains("alice"));
    }
    let mut client = TestClient::connect(server.address()).await;
    client.sasl_handshake("PLAIN", 1).await.unwrap();
    assert_eq!(
        client
            .sasl_authenticate(b"alice\0alice\0alice-password", 0)
            .await
            .unwrap()
            .error_code,
        ErrorCode::None
    );
}

#[tokio::test]
async fn handshake_v0_uses_raw_frames() {
    let server = open(sasl_listener()).await;
    for (message, is_accepted) in [
        (&b"\0alice\0alice-password"[..], true),
        (b"\0alice\0wrong", false),
    ] {
        let mut client = TestClient::connect(server.address()).await;
        client.sasl_handshake("PLAIN", 0).await.unwrap();
        let length = u32::try_from(message.len()).unwrap();
        client.send(&[&length.to_be_bytes()[..], message].concat()).await;
        assert_eq!(client.receive().await.is_some(), is_accepted);
        if is_accepted {
            assert_eq!(client.principal().await.unwrap(), "User:alice");
        }
    }
}

#[tokio::test]
async fn malformed_scram_messages_are_rejected() {
    let server = open(sasl_listener()).await;
    for message in [
        &b"n,,n=scram=2Cuser=3D1,r=abc"[..],
        b"n,,n=scram=2Cuser=3D1,r=abc,x",
        b"n,,n=scram=2Cuser=3D1,r=abc,",
        b"n,,n=,r=",
        b"n,,n",
        b"n,,n=a,r",
        b"n,a,n=a,r=b",
        b"n,a=,n=a,r=b",
        b"n",
        b"y,,n=a,r=b",
        b"p=tls-unique,,n=a,r=b",
        b",,,,",
        b"",
        b"\xff\xff,,n=\xff,r=\xff",
        b"n,,n==,r=b",
        b"n,,m=x,n=a,r=b",
    ] {
        for second in [
            &b"c=biws,r=abc,p=AAAA"[..],
            b"c",
            b"c=,r=,p=",
            b",,,",
            b"",
            b"c=biws,r=abc",
        ] {
            let mut client = TestClient::connect(server.address()).await;
            client.sasl_handshake("SCRAM-SHA-256", 1).await.unwrap();
            let mut response = client.sasl_authenticate(message, 2).await.unwrap();
            if response.error_code == ErrorCode::None {
                response = client.sasl_authenticate(second, 2).await.unwrap();
            }
            assert_eq!(
                response.error_code,
                ErrorCode::SaslAuthenticationFailed,
                "{message:?} {second:?}"
            );
            assert_eq!(client.receive().await, None);
        }
    }
}

#[tokio::test]
async fn authentication_timeout_closes_the_connection() {
    let short_timeout =
        |limits: &mut ListenerLimits| limits.auth_timeout = std::time::Duration::from_millis(50);
    let server = open(with_limits(sasl_listener(), short_timeout)).await;
    let mut client = TestClient::connect(server.address()).await;
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn unauthenticated_clients_are_evicted_at_the_limit() {
    let limits: [fn(&mut ListenerLimits); 2] = [
        |limits| limits.connections_max = 2,
        |limits| limits.connections_per_address_max = 2,
    ];
    for limit in limits {
        let server = open(with_limits(sasl_listener(), limit)).await;
        let mut silent = TestClient::connect(server.address()).await;
        let mut others = vec![TestClient::connect(server.address()).await];

        let mut alice = TestClient::connect(server.address()).await;
        assert_eq!(
            alice.authenticate("PLAIN", "alice", "alice-password").await,
            ErrorCode::None
        );
        assert_eq!(silent.receive().await, None, "the oldest connection is evicted");

        for _ in 0..3 {
            others.push(TestClient::connect(server.address()).await);
        }
        assert_eq!(others[2].receive().await, None);
        assert!(
            alice.principal().await.is_some(),
            "an authenticated connection is not evicted"
        );
    }
}

#[tokio::test]
async fn request_size_is_limited_before_authentication() {
    let server = open(sasl_listener()).await;
    let mut client = TestClient::connect(server.address()).await;
    client.send(&65_537u32.to_be_bytes()).await;
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn request_pipelined_after_authentication_is_served() {
    let server = open(sasl_listener()).await;
    let mut client = TestClient::connect(server.address()).await;
    client.sasl_handshake("PLAIN", 0).await.unwrap();
    let message = b"\0alice\0alice-password";
    let length = u32::try_from(message.len()).unwrap();
    let request = frame(&DescribeClusterRequest::default(), 1);
    client
        .send(&[&length.to_be_bytes()[..], message, &request].concat())
        .await;
    assert_eq!(client.receive().await.unwrap(), b"");
    assert!(client.receive().await.is_some());
}

#[tokio::test]
async fn credential_used_during_startup_is_revalidated() {
    for is_deleted in [true, false] {
        let handler = Arc::new(StubHandler {
            has_caught_up: watch::Sender::new(false),
            ..StubHandler::default()
        });
        let server = SocketServer::bind(sasl_listener(), Arc::clone(&handler))
            .await
            .unwrap();
        let mut client = TestClient::connect(server.address()).await;
        let error_code = client.authenticate("SCRAM-SHA-256", USER, "scram-password").await;
        assert_eq!(error_code, ErrorCode::None);
        assert!(client.principal().await.is_some());

        if is_deleted {
            handler.credentials.lock().unwrap().clear();
        }
        assert!(client.principal().await.is_some());
        handler.has_caught_up.send_replace(true);
        assert_eq!(client.principal().await.is_none(), is_deleted);
        // After that, as in Kafka, authentication lasts as long as the connection.
        handler.credentials.lock().unwrap().clear();
        assert_eq!(client.principal().await.is_none(), is_deleted);
    }
}

/// Builds the client-final message for the test token.
fn token_proof(first: &str, server_first: &[u8]) -> Vec<u8> {
    let server_first = std::str::from_utf8(server_first).unwrap();
    let mut parts = server_first.split(',').map(|part| &part[2..]);
    let (nonce, salt) = (parts.next().unwrap(), parts.next().unwrap());
    let salt = BASE64_STANDARD.decode(salt).unwrap();
    let mut salted = Default::default();
    let password = BASE64_STANDARD.encode(TOKEN_SECRET);
    hash_password::<Sha256>(password.as_bytes(), SCRAM_ITERATIONS, &salt, &mut salted);
    let (client_key, _) = derive_keys::<Sha256>(&salted);
    let without_proof = format!("c=biws,r={nonce}");
    let mut mac = <Hmac<Sha256> as Mac>::new_from_slice(&Sha256::digest(client_key)).unwrap();
    mac.update(format!("{first},{server_first},{without_proof}").as_bytes());
    let signature = mac.finalize().into_bytes();
    let proof: Vec<u8> = signature.iter().zip(client_key).map(|(a, b)| a ^ b).collect();
    format!("{without_proof},p={}", BASE64_STANDARD.encode(proof)).into_bytes()
}

/// Authenticates with a token that expires at the given time. Returns the server, the client and the error
/// code.
async fn authenticate_with_token(token_expires: Timestamp) -> (SocketServer, TestClient, ErrorCode) {
    let handler = StubHandler {
        token_expires,
        ..StubHandler::default()
    };
    let server = SocketServer::bind(sasl_listener(), Arc::new(handler))
        .await
        .unwrap();
    let mut client = TestClient::connect(server.address()).await;
    client.sasl_handshake("SCRAM-SHA-256", 1).await.unwrap();
    let first = format!("n={TOKEN},r=abc,tokenauth=true");
    let server_first = client
        .sasl_authenticate(format!("n,,{first}").as_bytes(), 2)
        .await
        .unwrap();
    let proof = token_proof(&first, &server_first.auth_bytes.0);
    let error_code = client.sasl_authenticate(&proof, 2).await.unwrap().error_code;
    (server, client, error_code)
}

#[tokio::test]
async fn token_acts_for_its_owner_until_expiry() {
    // On a busy host, the key derivations alone take seconds.
    const LIFETIME_MS: i64 = 10_000;
    let (_server, mut client, error_code) = authenticate_with_token(Timestamp(wall().0 + LIFETIME_MS)).await;
    assert_eq!(error_code, ErrorCode::None);
    assert_eq!(client.principal().await.unwrap(), TOKEN_OWNER);
    assert!(!client.can_request_tokens().await);
    tokio::time::sleep(Duration::from_millis(LIFETIME_MS.cast_unsigned())).await;
    assert_eq!(client.principal().await, None);

    let (_server, mut client, error_code) = authenticate_with_token(wall()).await;
    assert_eq!(error_code, ErrorCode::SaslAuthenticationFailed);
    assert_eq!(client.receive().await, None);
}
