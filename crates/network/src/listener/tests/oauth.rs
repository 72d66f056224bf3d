//! Tests of OAUTHBEARER on the listener, with a local identity provider.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_config::ListenerConfig;
use kraft_bridge_harness::IdentityProvider;
use kraft_bridge_harness::oauth::CLIENT_SECRET;
use kraft_bridge_protocol::rpc::{DescribeClusterRequest, ErrorCode};
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::subprocess::{CapturedLog, run_in_subprocess};
use super::{
    STORE_PASSWORD, SocketServer, StubHandler, TestClient, config, node, open, server_stores, store,
    with_timeout,
};
use crate::ConnectionError;
use crate::client::{ClientConnection, ConnectionSettings};
use crate::tls::server::reloading_acceptor;

const JWKS_URL: &str = "sasl.oauthbearer.jwks.endpoint.url";

pub(super) fn provider() -> IdentityProvider {
    IdentityProvider::start(Duration::from_secs(3600)).unwrap()
}

/// Returns the keys of a controller that is `User:alice` as a client.
fn keys(provider: &IdentityProvider, extra: &str) -> String {
    let oauth = provider.listener_properties("CONTROLLER", "alice").text();
    format!(
        "{oauth}sasl.mechanism.controller.protocol=OAUTHBEARER\nconnection.failed.authentication.delay.ms=0\n\
         sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms=10\n{extra}"
    )
}

pub(super) fn listener(provider: &IdentityProvider, extra: &str) -> ListenerConfig {
    config("SASL_PLAINTEXT", &keys(provider, extra))
}

/// Connects with the product's client, and returns its principal.
async fn connect(server: &SocketServer, keys: &str) -> Result<String, ConnectionError> {
    let mut settings =
        ConnectionSettings::new(&node("SASL_PLAINTEXT", keys).quorum_client().unwrap()).unwrap();
    settings.requires_controller = false;
    let mut connection =
        ClientConnection::open(&server.address().to_string().parse().unwrap(), &settings).await?;
    Ok(connection
        .send(&DescribeClusterRequest::default())
        .await?
        .cluster_id)
}

async fn is_accepted(address: SocketAddr, token: String) -> bool {
    let mut client = TestClient::connect(address).await;
    client.authenticate_with_token(&token).await.error_code == ErrorCode::None
}

fn token(provider: &IdentityProvider) -> String {
    provider.token("alice", &Value::Null).unwrap()
}

#[tokio::test]
async fn client_explains_a_rejected_token() {
    let provider = provider();
    let server = open(listener(&provider, "sasl.oauthbearer.expected.audience=other")).await;
    let error = connect(&server, &keys(&provider, "")).await.unwrap_err();
    let message = "rejected authentication as \"alice\": Authentication failed with SASL mechanism OAUTHBEARER: \
                   invalid token; the server's log has the cause. The token has issuer \
                   \"https://issuer.example\" and audience \"kafka\"; compare these with the listener's \
                   sasl.oauthbearer.expected.issuer";
    assert!(error.to_string().starts_with(message), "{error}");
}

#[tokio::test]
async fn authorization_id_must_be_the_subject() {
    let provider = provider();
    let server = open(listener(&provider, "")).await;
    for (id, expected) in [
        ("alice", ErrorCode::None),
        ("bob", ErrorCode::SaslAuthenticationFailed),
    ] {
        let mut client = TestClient::connect(server.address()).await;
        client.sasl_handshake("OAUTHBEARER", 1).await.unwrap();
        let message = format!("n,a={id},\x01auth=Bearer {}\x01\x01", token(&provider));
        assert_eq!(
            client
                .sasl_authenticate(message.as_bytes(), 2)
                .await
                .unwrap()
                .error_code,
            expected
        );
    }
}

#[tokio::test]
async fn rotated_key_is_accepted_at_the_first_attempt() {
    let provider = provider();
    let server = open(listener(&provider, "")).await;
    let old = token(&provider);
    provider.rotate_key().unwrap();
    assert!(is_accepted(server.address(), token(&provider)).await);
    assert!(is_accepted(server.address(), old).await);
    assert_eq!(provider.jwks_requests(), 2);
}

#[tokio::test]
async fn unknown_keys_cause_a_limited_number_of_refreshes() {
    let (provider, untrusted) = (provider(), provider());
    untrusted.rotate_key().unwrap();
    let server = open(listener(&provider, "")).await;
    let started = Instant::now();
    let mut clients = JoinSet::new();
    for _ in 0..20 {
        clients.spawn(is_accepted(server.address(), token(&untrusted)));
        sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(clients.join_all().await, [false; 20]);
    // One request at startup, one immediately, and then one per interval.
    assert!(provider.jwks_requests() as u64 <= 2 + started.elapsed().as_secs() / 5);
}

#[tokio::test]
async fn periodic_refresh_retires_a_key_and_survives_a_bad_file() {
    let (old, new) = (provider(), provider());
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, old.jwks().unwrap().to_string()).unwrap();
    let keys = format!(
        "{JWKS_URL}=file:{}\nsasl.oauthbearer.jwks.endpoint.refresh.ms=10",
        file.path().display()
    );
    let server = open(listener(&old, &keys)).await;

    std::fs::write(&file, "{").unwrap();
    sleep(Duration::from_millis(100)).await;
    assert!(is_accepted(server.address(), token(&old)).await);

    // Both keys have the same id, so no client causes a refresh.
    std::fs::write(&file, new.jwks().unwrap().to_string()).unwrap();
    with_timeout(async { while !is_accepted(server.address(), token(&new)).await {} }).await;
    assert!(!is_accepted(server.address(), token(&old)).await);
}

#[tokio::test]
async fn listener_does_not_open_without_keys() {
    let config = listener(&provider(), &format!("{JWKS_URL}=http://127.0.0.1:1/jwks"));
    let error = SocketServer::bind(config, Arc::new(StubHandler::default()))
        .await
        .unwrap_err()
        .to_string();
    let message = format!("{JWKS_URL}=http://127.0.0.1:1/jwks: the endpoint is unreachable");
    assert!(error.contains(&message), "{error}");
}

#[tokio::test]
async fn startup_check_reports_wrong_secret_and_unreachable_token_endpoint() {
    let provider = provider();
    let check = async |keys: &str| {
        let client = node("SASL_PLAINTEXT", keys).quorum_client().unwrap();
        crate::oauth::check_token_endpoint(&client).await
    };
    let valid = keys(&provider, "sasl.login.retry.backoff.max.ms=10\n");
    check(&valid).await.unwrap();
    let rejected = check(&valid.replace(CLIENT_SECRET, "wrong")).await;
    assert!(rejected.unwrap_err().is_permanent);
    let unreachable = format!("{valid}sasl.oauthbearer.token.endpoint.url=http://127.0.0.1:1/token");
    let error = check(&unreachable).await.unwrap_err().to_string();
    assert!(error.contains("/token: the endpoint is unreachable"), "{error}");
}

/// Starts a TLS proxy for the provider, and returns its port. Its certificate is for 127.0.0.1.
async fn https_proxy(provider: SocketAddr) -> u16 {
    let acceptor = reloading_acceptor("PROXY", &config("SSL", &server_stores()).tls.unwrap()).unwrap();
    let acceptor = acceptor.borrow().clone();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        loop {
            if let Ok(mut client) = acceptor.accept(listener.accept().await.unwrap().0).await {
                let mut server = TcpStream::connect(provider).await.unwrap();
                drop(tokio::io::copy_bidirectional(&mut client, &mut server).await);
            }
        }
    });
    port
}

#[tokio::test]
async fn https_endpoints_are_verified_with_the_jaas_trust_store() {
    let provider = provider();
    let port = https_proxy(provider.address).await;
    let keys = |host: &str, trust_store: &str| {
        let urls = format!(
            "{JWKS_URL}=https://{host}:{port}/jwks\nsasl.oauthbearer.token.endpoint.url=https://{host}:{port}/token"
        );
        let path = store(trust_store);
        let options =
            format!("required ssl.truststore.location=\"{path}\" ssl.truststore.password={STORE_PASSWORD}");
        keys(&provider, &urls).replace("required", &options)
    };
    let trusted = keys("127.0.0.1", "trusts-server.p12");
    let server = open(config("SASL_PLAINTEXT", &trusted)).await;
    assert_eq!(connect(&server, &trusted).await.unwrap(), "User:alice");

    for untrusted in [
        keys("127.0.0.1", "trusts-other.p12"),
        keys("localhost", "trusts-server.p12"),
    ] {
        let error = connect(&server, &untrusted).await.unwrap_err().to_string();
        assert!(
            error.contains("TLS negotiation failed") && error.contains("ssl.truststore.location"),
            "{error}"
        );
    }
}

#[test]
fn log_has_the_cause_of_a_rejection_but_no_token() {
    run_in_subprocess(":", async {
        let (log, _guard) = CapturedLog::start();
        let (provider, untrusted) = (provider(), provider());
        let expired = provider.token("alice", &json!({"exp": 1})).unwrap();
        let forged = token(&untrusted);
        untrusted.rotate_key().unwrap();
        let url = format!("{JWKS_URL}={}", provider.jwks_url());
        for (token, is_available, cause) in [
            (expired, true, "sasl.oauthbearer.clock.skew.seconds".to_owned()),
            (
                forged,
                true,
                format!("check that {url} belongs to the token's issuer"),
            ),
            (
                token(&untrusted),
                false,
                format!("the keys cannot be refreshed: {url}: the endpoint responded"),
            ),
        ] {
            // Each listener limits its warnings separately.
            let server = open(listener(&provider, "")).await;
            provider.set_available(is_available);
            let mut client = TestClient::connect(server.address()).await;
            client.sasl_handshake("OAUTHBEARER", 1).await.unwrap();
            let message = format!("n,,\x01auth=Bearer {token}\x01\x01");
            let challenge = client.sasl_authenticate(message.as_bytes(), 2).await.unwrap();
            assert_eq!(challenge.auth_bytes.0, br#"{"status":"invalid_token"}"#);
            drop(client);
            with_timeout(async {
                while !log.text().contains(&cause) {
                    sleep(Duration::from_millis(10)).await;
                }
            })
            .await;
            assert!(
                token
                    .split('.')
                    .chain([CLIENT_SECRET])
                    .all(|secret| !log.text().contains(secret))
            );
        }
    });
}
