//! Tests of token validation, and of the errors of the endpoints.

use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use jsonwebtoken::{EncodingKey, Header};
use kraft_bridge_config::oauth::{ExpectedClaims, TokenRetrieval, TokenSource, UnsecuredToken};
use kraft_bridge_config::{ClientConfig, Properties, SaslCredentials, View};
use kraft_bridge_harness::oauth::{AUDIENCE, CLIENT_SECRET, ISSUER};
use kraft_bridge_harness::{IdentityProvider, wait_for};
use kraft_bridge_protocol::Timestamp;
use serde_json::{Value, json};

use super::*;

const HOUR: Duration = Duration::from_secs(3600);
const NOW: Timestamp = Timestamp(1_000_000);

fn expected() -> ExpectedClaims {
    ExpectedClaims {
        issuer: Some(ISSUER.to_owned()),
        audiences: vec!["other".to_owned(), AUDIENCE.to_owned()],
        clock_skew_seconds: 30,
        subject_claim: "sub".to_owned(),
        scope_claim: "scope".to_owned(),
    }
}

fn validate(jwks: &Value, token: &str, expected: &ExpectedClaims) -> Result<ValidToken, InvalidToken> {
    KeySet::decode(jwks.to_string().as_bytes())
        .unwrap()
        .validate(token, expected, NOW)
}

#[test]
fn session_ends_at_expiry_or_after_the_clock_skew() {
    let provider = IdentityProvider::start(HOUR).unwrap();
    for (claims, end) in [
        (json!({"exp": 1001, "nbf": 1030}), 1_001_000),
        (
            json!({"exp": 1000.5, "aud": ["x", AUDIENCE], "scope": ["a", "b"]}),
            1_000_500,
        ),
        (json!({"exp": 971}), 1_001_000),
    ] {
        let token = provider.token("alice", &claims).unwrap();
        let valid = validate(&provider.jwks().unwrap(), &token, &expected()).unwrap();
        assert_eq!((&*valid.subject, valid.expires_at), ("alice", Timestamp(end)));
    }
}

#[test]
fn invalid_claim_error_names_the_cause_and_the_key() {
    let provider = IdentityProvider::start(HOUR).unwrap();
    for (claims, message) in [
        (
            json!({"exp": 970}),
            "expired 30 s ago; check the clocks and sasl.oauthbearer.clock.skew.seconds",
        ),
        (json!({"nbf": 1031}), "not valid for another 31 s"),
        (json!({"nbf": "soon"}), "no valid nbf claim"),
        (json!({"exp": null}), "no valid exp claim"),
        (json!({"iat": null}), "no valid iat claim"),
        (
            json!({"iss": "x"}),
            "issuer is \"x\", but sasl.oauthbearer.expected.issuer is https://issuer.example",
        ),
        (json!({"iss": null}), "issuer is null"),
        (
            json!({"aud": ["x"]}),
            "audience is [\"x\"], but sasl.oauthbearer.expected.audience is other,kafka",
        ),
        (json!({"aud": []}), "audience is []"),
        (json!({"aud": null}), "audience is null"),
        (
            json!({"sub": " "}),
            "no sub claim (sasl.oauthbearer.sub.claim.name)",
        ),
        (
            json!({"scope": ["a", "a"]}),
            "repeated scope (sasl.oauthbearer.scope.claim.name)",
        ),
    ] {
        let token = provider.token("alice", &claims).unwrap();
        let error = validate(&provider.jwks().unwrap(), &token, &expected())
            .unwrap_err()
            .to_string();
        assert!(error.contains(message), "{claims}: {error}");
    }
}

#[test]
fn claim_names_and_waivers_are_honored() {
    let provider = IdentityProvider::start(HOUR).unwrap();
    let expected = ExpectedClaims {
        issuer: None,
        audiences: Vec::new(),
        subject_claim: "azp".to_owned(),
        scope_claim: "scp".to_owned(),
        ..expected()
    };
    let token = provider
        .token(
            "alice",
            &json!({"iss": "x", "aud": null, "azp": "app", "scope": ""}),
        )
        .unwrap();
    assert_eq!(
        validate(&provider.jwks().unwrap(), &token, &expected)
            .unwrap()
            .subject,
        "app"
    );
}

#[test]
fn only_a_published_asymmetric_key_can_sign() {
    let [provider, untrusted] = [(); 2].map(|()| IdentityProvider::start(HOUR).unwrap());
    let mut jwks = provider.jwks().unwrap();
    let skipped = [json!({"kty": "oct", "k": "c2hhcmVk"}), json!({"kty": "future"})];
    jwks["keys"].as_array_mut().unwrap().extend(skipped);
    let error = |token: &str| validate(&jwks, token, &expected()).unwrap_err();

    let foreign = untrusted.token("alice", &Value::Null).unwrap();
    assert!(matches!(error(&foreign), InvalidToken::Signature(id) if id == "key-0"));
    untrusted.rotate_key().unwrap();
    let foreign = untrusted.token("alice", &Value::Null).unwrap();
    assert!(matches!(error(&foreign), InvalidToken::UnknownKey(id) if id == "key-1"));

    let shared = EncodingKey::from_secret(b"shared").unwrap();
    let symmetric = jsonwebtoken::encode(&Header::default(), &json!({}), &shared).unwrap();
    let contents = UnsecuredToken {
        subject: String::new(),
        claims: [].into(),
        lifetime_seconds: 60,
    };
    for token in [
        &symmetric,
        &AccessToken::unsecured(&contents, NOW).value.0,
        "opaque",
    ] {
        assert!(matches!(error(token), InvalidToken::Format), "{token}");
    }

    jwks["keys"][0]["use"] = json!("enc");
    assert!(KeySet::decode(jwks.to_string().as_bytes()).is_err());
}

/// Returns the settings of the client `alice`, with one attempt per 10 ms and the `extra` keys.
fn retrieval(provider: &IdentityProvider, extra: &str) -> Arc<TokenRetrieval> {
    let client = provider.client_properties("alice").text();
    let text =
        format!("security.protocol=SASL_PLAINTEXT\nsasl.login.retry.backoff.max.ms=10\n{client}{extra}");
    let config = ClientConfig::decode(
        &Properties::decode(Path::new("client"), text.as_bytes())
            .unwrap()
            .resolved(&View::LOCAL),
    );
    match config.unwrap().credentials {
        Some(SaslCredentials::OAuth(credentials)) => match credentials.source {
            TokenSource::Endpoint(retrieval) => retrieval,
            other => panic!("{other:?}"),
        },
        other => panic!("{other:?}"),
    }
}

async fn token(retrieval: &Arc<TokenRetrieval>) -> Result<String, EndpointError> {
    Ok(token_cache(retrieval)?.valid_token().await?.value.0.clone())
}

fn wait_until(condition: impl Fn() -> bool) {
    wait_for(Duration::from_secs(60), || {
        condition().then_some(()).ok_or_else(String::new)
    })
    .unwrap();
}

#[tokio::test]
async fn token_is_shared_and_kept_while_the_endpoint_is_down() {
    let provider = IdentityProvider::start(HOUR).unwrap();
    let retrieval = retrieval(&provider, "");
    let first = token(&retrieval).await.unwrap();
    assert_eq!(token(&retrieval).await.unwrap(), first);
    assert_eq!(provider.tokens_issued(), 1);

    provider.set_available(false);
    let cache = token_cache(&retrieval).unwrap();
    cache.request_refresh();
    wait_until(|| cache.error().is_some());
    assert_eq!(token(&retrieval).await.unwrap(), first);
}

#[tokio::test]
async fn token_is_refreshed_unprompted_and_not_used_after_expiry() {
    let provider = IdentityProvider::start(Duration::from_secs(2)).unwrap();
    let retrieval = retrieval(&provider, "");
    let cache = token_cache(&retrieval).unwrap();
    wait_until(|| provider.tokens_issued() >= 2);

    provider.set_available(false);
    tokio::time::sleep(Duration::from_secs(2)).await;
    wait_until(|| cache.error().is_some());
    let error = token(&retrieval).await.unwrap_err();
    assert!(
        error.to_string().contains("HTTP 503") && !error.is_permanent,
        "{error}"
    );
}

#[tokio::test]
async fn token_is_read_from_a_file() {
    let provider = IdentityProvider::start(HOUR).unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    let url = format!(
        "sasl.oauthbearer.token.endpoint.url=file:{}",
        file.path().display()
    );
    let valid = provider.token("alice", &Value::Null).unwrap();
    std::fs::write(&file, format!("{valid}\n")).unwrap();
    assert_eq!(token(&retrieval(&provider, &url)).await.unwrap(), valid);

    for (content, message) in [
        (
            provider.token("alice", &json!({"exp": 1})).unwrap(),
            "the token expired",
        ),
        ("opaque".to_owned(), "the token is not a JWT"),
        ("x".repeat(300_000), "the content exceeds 262144 bytes"),
    ] {
        std::fs::write(&file, &content).unwrap();
        let error = token(&retrieval(&provider, &url)).await.unwrap_err().to_string();
        assert!(
            error.starts_with(&format!("{url}: {message}")) && !error.contains(&content),
            "{error}"
        );
    }
}

#[tokio::test]
async fn token_endpoint_error_names_the_cause_and_the_key() {
    let provider = IdentityProvider::start(HOUR).unwrap();
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = "sasl.oauthbearer.token.endpoint.url";
    for (keys, message, is_permanent) in [
        (
            format!("sasl.oauthbearer.client.credentials.client.secret=not-{CLIENT_SECRET}"),
            "HTTP 401 Unauthorized (invalid_client); check clientId and clientSecret in sasl.jaas.config",
            true,
        ),
        (
            format!("{url}={}", provider.jwks_url()),
            "HTTP 404 Not Found; check the URL",
            true,
        ),
        (
            format!("{url}=http://127.0.0.1:1/token"),
            "the endpoint is unreachable (Connection refused",
            false,
        ),
        (
            format!(
                "{url}=http://{}/\nsasl.login.read.timeout.ms=50",
                silent.local_addr().unwrap()
            ),
            "timed out (sasl.login.read.timeout.ms)",
            false,
        ),
    ] {
        let error = token(&retrieval(&provider, &keys)).await.unwrap_err();
        let text = error.to_string();
        assert!(
            text.starts_with(url) && text.contains(message) && !text.contains(CLIENT_SECRET),
            "{text}"
        );
        assert_eq!(error.is_permanent, is_permanent, "{text}");
    }
}
