//! An OAuth identity provider on loopback, with a token endpoint and a JWKS endpoint over HTTP.
//!
//! It issues a token for every client id that comes with [`CLIENT_SECRET`]. The client id becomes the subject.
//! The first signing key is RSA, and the later ones are ECDSA.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use anyhow::Context;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256, PKCS_RSA_SHA256};
use serde_json::{Value, json};

use crate::Properties;

/// The secret of every client.
pub const CLIENT_SECRET: &str = "made-up-client-secret";
/// The `iss` claim.
pub const ISSUER: &str = "https://issuer.example";
/// The `aud` claim.
pub const AUDIENCE: &str = "kafka";
/// The package of Kafka's login module and callback handlers.
pub const PACKAGE: &str = "org.apache.kafka.common.security.oauthbearer";

/// Length of the PKCS#8 header before a 2048-bit RSA key in PKCS#1.
const PKCS8_HEADER_BYTES: usize = 26;

/// A running identity provider; stopped when dropped.
pub struct IdentityProvider {
    /// The address of both endpoints.
    pub address: SocketAddr,
    state: Arc<Mutex<State>>,
}

struct State {
    lifetime: Duration,
    /// All published keys. The last one signs.
    keys: Vec<(Header, EncodingKey)>,
    is_available: bool,
    /// The subject of each token that the token endpoint has issued.
    subjects: Vec<String>,
    jwks_requests: usize,
}

impl IdentityProvider {
    /// Starts a provider whose tokens are valid for `lifetime`, in whole seconds.
    ///
    /// # Errors
    ///
    /// Fails if no port is free.
    pub fn start(lifetime: Duration) -> anyhow::Result<IdentityProvider> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).context("no free port")?;
        let pkcs8 = KeyPair::generate_for(&PKCS_RSA_SHA256)?.serialize_der();
        let key = EncodingKey::from_rsa_der(&pkcs8[PKCS8_HEADER_BYTES..]);
        let provider = IdentityProvider {
            address: listener.local_addr()?,
            state: Arc::new(Mutex::new(State {
                lifetime,
                keys: vec![(header(Algorithm::RS256, 0), key)],
                is_available: true,
                subjects: Vec::new(),
                jwks_requests: 0,
            })),
        };
        let state = Arc::downgrade(&provider.state);
        std::thread::spawn(move || accept(&listener, &state));
        Ok(provider)
    }

    /// Returns the value for `sasl.oauthbearer.token.endpoint.url`.
    pub fn token_url(&self) -> String {
        format!("http://{}/token", self.address)
    }

    /// Returns the value for `sasl.oauthbearer.jwks.endpoint.url`.
    pub fn jwks_url(&self) -> String {
        format!("http://{}/jwks", self.address)
    }

    /// Returns the JVM option without which Kafka 4 does not access the endpoints. Kafka 3.9 accepts it too.
    pub fn jvm_argument(&self) -> String {
        format!(
            "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={},{}",
            self.token_url(),
            self.jwks_url()
        )
    }

    /// Returns the SASL properties of a client that authenticates as `User:<user>`, without `security.protocol`.
    pub fn client_properties(&self, user: &str) -> Properties {
        self.login_properties("", user)
            .with("sasl.mechanism", "OAUTHBEARER")
    }

    /// Returns the properties with which a node accepts tokens on `listener`, and connects to that listener of
    /// other nodes as `User:<user>`. The caller maps the listener to a SASL protocol, and sets
    /// `sasl.mechanism.inter.broker.protocol` or `sasl.mechanism.controller.protocol`.
    pub fn listener_properties(&self, listener: &str, user: &str) -> Properties {
        let listener = format!("listener.name.{}.", listener.to_lowercase());
        let mechanism = format!("{listener}oauthbearer.");
        self.login_properties(&mechanism, user)
            .with(format!("{listener}sasl.enabled.mechanisms"), "OAUTHBEARER")
            .with(
                format!("{mechanism}sasl.server.callback.handler.class"),
                format!("{PACKAGE}.OAuthBearerValidatorCallbackHandler"),
            )
            .with("sasl.oauthbearer.jwks.endpoint.url", self.jwks_url())
            .with("sasl.oauthbearer.expected.issuer", ISSUER)
            .with("sasl.oauthbearer.expected.audience", AUDIENCE)
    }

    fn login_properties(&self, prefix: &str, user: &str) -> Properties {
        let jaas = format!(
            "{PACKAGE}.OAuthBearerLoginModule required clientId=\"{user}\" clientSecret=\"{CLIENT_SECRET}\";"
        );
        Properties::new()
            .with(format!("{prefix}sasl.jaas.config"), jaas)
            .with(
                format!("{prefix}sasl.login.callback.handler.class"),
                format!("{PACKAGE}.OAuthBearerLoginCallbackHandler"),
            )
            .with("sasl.oauthbearer.token.endpoint.url", self.token_url())
            // Kafka refreshes after 80% of the lifetime by default, which is too late for short-lived tokens.
            .with("sasl.login.refresh.window.factor", 0.5)
    }

    /// Returns the number of tokens that the token endpoint has issued.
    pub fn tokens_issued(&self) -> usize {
        lock(&self.state).subjects.len()
    }

    /// Returns the number of tokens that the token endpoint has issued to `user`.
    pub fn tokens_issued_to(&self, user: &str) -> usize {
        let state = lock(&self.state);
        state.subjects.iter().filter(|subject| *subject == user).count()
    }

    /// Returns the number of requests to the JWKS endpoint, including failed ones.
    pub fn jwks_requests(&self) -> usize {
        lock(&self.state).jwks_requests
    }

    /// Makes both endpoints work, or respond with HTTP 503.
    pub fn set_available(&self, is_available: bool) {
        lock(&self.state).is_available = is_available;
    }

    /// Publishes a new key and signs with it from now on.
    ///
    /// # Errors
    ///
    /// Fails if the key cannot be generated.
    pub fn rotate_key(&self) -> anyhow::Result<()> {
        let key = EncodingKey::from_ec_der(&KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?.serialize_der());
        let mut state = lock(&self.state);
        let header = header(Algorithm::ES256, state.keys.len());
        state.keys.push((header, key));
        Ok(())
    }

    /// Returns a token for `user` in which the members of `overrides` replace claims. `null` removes a claim.
    ///
    /// # Errors
    ///
    /// Fails if signing fails.
    pub fn token(&self, user: &str, overrides: &Value) -> anyhow::Result<String> {
        lock(&self.state).token(user, overrides)
    }

    /// Returns the JWKS document.
    ///
    /// # Errors
    ///
    /// Fails if a key is invalid.
    pub fn jwks(&self) -> anyhow::Result<Value> {
        lock(&self.state).jwks()
    }
}

impl Drop for IdentityProvider {
    fn drop(&mut self) {
        // A provider without keys is stopped. The connection wakes its thread, unless that has ended.
        lock(&self.state).keys.clear();
        drop(TcpStream::connect(self.address));
    }
}

impl State {
    fn token(&self, user: &str, overrides: &Value) -> anyhow::Result<String> {
        let now = jsonwebtoken::get_current_timestamp();
        let mut claims = json!({"iss": ISSUER, "aud": AUDIENCE, "sub": user, "iat": now, "exp": now + self.lifetime.as_secs()});
        let members = claims.as_object_mut().context("the claims are not an object")?;
        members.extend(overrides.as_object().cloned().unwrap_or_default());
        members.retain(|_, value| !value.is_null());
        let (header, key) = self.keys.last().context("the provider has stopped")?;
        Ok(jsonwebtoken::encode(header, &claims, key)?)
    }

    fn jwks(&self) -> anyhow::Result<Value> {
        let keys = self.keys.iter().map(|(header, key)| {
            let mut jwk = Jwk::from_encoding_key(key, header.alg)?;
            jwk.common.key_id.clone_from(&header.kid);
            Ok(jwk)
        });
        Ok(json!({"keys": keys.collect::<anyhow::Result<Vec<_>>>()?}))
    }

    fn respond(&mut self, request: &Request) -> anyhow::Result<(u16, Value)> {
        let is_jwks = request.line.starts_with("GET /jwks ");
        self.jwks_requests += usize::from(is_jwks);
        let is_grant = request.line.starts_with("POST /token ")
            && request.body.starts_with("grant_type=client_credentials");
        Ok(match request.credentials.split_once(':') {
            _ if !self.is_available => (503, json!({})),
            _ if is_jwks => (200, self.jwks()?),
            _ if !is_grant => (404, json!({})),
            Some((user, CLIENT_SECRET)) => {
                self.subjects.push(user.to_owned());
                (
                    200,
                    json!({"access_token": self.token(user, &Value::Null)?, "token_type": "Bearer"}),
                )
            }
            _ => (401, json!({"error": "invalid_client"})),
        })
    }
}

fn header(algorithm: Algorithm, index: usize) -> Header {
    Header {
        kid: Some(format!("key-{index}")),
        ..Header::new(algorithm)
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

fn accept(listener: &TcpListener, state: &Weak<Mutex<State>>) {
    for socket in listener.incoming().flatten() {
        let Some(state) = state.upgrade().filter(|state| !lock(state).keys.is_empty()) else {
            return;
        };
        // A failure closes the connection, which the client reports.
        std::thread::spawn(move || serve(&socket, &state));
    }
}

fn serve(mut socket: &TcpStream, state: &Mutex<State>) -> anyhow::Result<()> {
    let request = Request::read(socket)?;
    let (status, body) = lock(state).respond(&request)?;
    let body = body.to_string();
    let head = format!(
        "Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close",
        body.len()
    );
    Ok(socket.write_all(format!("HTTP/1.1 {status} Status\r\n{head}\r\n\r\n{body}").as_bytes())?)
}

#[derive(Default)]
struct Request {
    line: String,
    /// `ID:SECRET` from the `Authorization` header, or empty.
    credentials: String,
    body: String,
}

impl Request {
    fn read(socket: &TcpStream) -> anyhow::Result<Request> {
        let mut reader = BufReader::new(socket);
        let mut request = Request::default();
        reader.read_line(&mut request.line)?;
        let mut length = 0;
        for line in reader.by_ref().lines() {
            let line = line?;
            let Some((name, value)) = line.split_once(": ") else {
                break;
            };
            if name.eq_ignore_ascii_case("content-length") {
                length = value.parse()?;
            } else if let Some(encoded) = value.strip_prefix("Basic ") {
                request.credentials = String::from_utf8(BASE64_STANDARD.decode(encoded)?)?;
            }
        }
        reader.take(length).read_to_string(&mut request.body)?;
        Ok(request)
    }
}
