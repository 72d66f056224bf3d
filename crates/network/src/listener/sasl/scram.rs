//! The server side of a SCRAM exchange (RFC 5802), without channel binding, like Kafka's clients.
//!
//! ```text
//!  n,,n=alice,r=NONCE ─▶              client-first
//!                     ◀─ r=…,s=…,i=…  server-first: salt and iterations
//!  c=biws,r=…,p=…     ─▶              client-final: client proof
//!                     ◀─ v=…          server-final: server signature
//! ```
//!
//! For delegation tokens, the client adds the extension `tokenauth=true` after the nonce. The user name is
//! then the token ID, and the password is the token's HMAC in Base64 (KIP-48). SCRAM is implemented here
//! because existing libraries do not include extensions in the signature.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use hmac::{Hmac, Mac};
use kraft_bridge_config::SaslConfig;
use kraft_bridge_metadata::image::ScramCredential;
use kraft_bridge_metadata::records::ScramMechanism;
use kraft_bridge_protocol::wire::Blob;
use parking_lot::Mutex;
use pbkdf2::pbkdf2_hmac;
use sha2::{Digest, Sha256, Sha512};

use super::{Exchange, SaslStep, salt};
use crate::listener::handler::{RequestHandler, TokenCredential};
use crate::listener::request_context::ClientIdentity;

/// Iteration count for tokens and unknown users: the minimum that Kafka's clients accept.
const ITERATIONS: u32 = 4096;
/// Number of random bytes in a nonce.
pub(super) const RANDOM_BYTES: usize = 24;
/// Maximum number of cached token credentials.
const TOKENS_MAX: usize = 10_000;

/// Process-wide cache of token credentials by secret. Each is derived once, so that unauthenticated clients
/// cannot cause repeated key derivations.
static TOKENS: Mutex<BTreeMap<(ScramMechanism, Vec<u8>), ScramCredential>> = Mutex::new(BTreeMap::new());

/// SCRAM with one hash function.
pub(super) struct Scram {
    mechanism: ScramMechanism,
    /// `None` until the client-first message arrives.
    started: Option<ScramExchange>,
}

impl Scram {
    pub(super) fn new(mechanism: ScramMechanism) -> Scram {
        Scram {
            mechanism,
            started: None,
        }
    }
}

impl<H: RequestHandler> Exchange<H> for Scram {
    fn step(&mut self, message: &[u8], _: &SaslConfig, handler: &H) -> Result<SaslStep, String> {
        if let Some(started) = self.started.take() {
            let (message, identity) = started.finish(message)?;
            return Ok(SaslStep::Done { message, identity });
        }
        let (challenge, started) = ScramExchange::begin(message, self.mechanism, handler)?;
        self.started = Some(started);
        Ok(SaslStep::Continue(challenge))
    }
}

/// A SCRAM exchange that is waiting for the client-final message.
struct ScramExchange {
    mechanism: ScramMechanism,
    /// The GS2 header in Base64, which the client-final message must repeat.
    binding: String,
    /// The combined client and server nonce.
    nonce: String,
    /// The start of the `AuthMessage`: client-first-bare and server-first.
    auth_message: String,
    /// The credential and the identity that it grants, or `None` for an unknown name.
    expected: Option<(ScramCredential, ClientIdentity)>,
}

/// The credential that a client authenticated with, kept for revalidation.
#[derive(Clone, Debug)]
pub(crate) struct ProvisionalCredential {
    mechanism: ScramMechanism,
    name: String,
    is_token: bool,
    stored_key: Blob,
}

impl ProvisionalCredential {
    /// Returns the client's current identity, or `None` if the credential was changed or deleted.
    pub(crate) fn revalidate(&self, handler: &impl RequestHandler) -> Option<ClientIdentity> {
        let salt = salt::for_name(self.mechanism, &self.name).ok()?;
        let (credential, identity) =
            lookup_credential(self.mechanism, &self.name, self.is_token, &salt, handler)?;
        (credential.stored_key == self.stored_key).then_some(identity)
    }
}

/// Looks up the credential for a user name or token ID, and the identity that it grants.
fn lookup_credential(
    mechanism: ScramMechanism,
    name: &str,
    is_token: bool,
    salt: &[u8],
    handler: &impl RequestHandler,
) -> Option<(ScramCredential, ClientIdentity)> {
    if is_token {
        handler
            .token_credential(name)
            .map(|token| token_credential(mechanism, token, salt))
    } else {
        handler
            .scram_credential(mechanism, name)
            .map(|credential| (credential, ClientIdentity::for_user(name)))
    }
}

impl ScramExchange {
    /// Processes the client-first message. Returns the server-first message and the exchange.
    ///
    /// # Errors
    ///
    /// Returns the reason for the log.
    fn begin(
        message: &[u8],
        mechanism: ScramMechanism,
        handler: &impl RequestHandler,
    ) -> Result<(Vec<u8>, ScramExchange), String> {
        let first = ClientFirst::parse(message).ok_or("malformed SCRAM client-first message")?;
        if first.authzid.is_some_and(|authzid| authzid != first.name) {
            return Err("the authorization ID does not match the user name".to_owned());
        }
        let salt = salt::for_name(mechanism, &first.name)?;
        let is_provisional = !handler.has_caught_up();
        let mut expected = lookup_credential(mechanism, &first.name, first.is_token, &salt, handler);
        if let Some((credential, identity)) = expected.as_mut().filter(|_| is_provisional) {
            identity.provisional = Some(ProvisionalCredential {
                mechanism,
                name: first.name.clone(),
                is_token: first.is_token,
                stored_key: credential.stored_key.clone(),
            });
        }
        let (salt, iterations) = match &expected {
            Some((credential, _)) => (BASE64_STANDARD.encode(&credential.salt.0), credential.iterations),
            // An unknown user gets a plausible challenge and fails at the same step as a wrong password.
            None => (BASE64_STANDARD.encode(salt), ITERATIONS.cast_signed()),
        };
        let nonce = format!("{}{}", first.nonce, BASE64_STANDARD.encode(random_bytes()?));
        let server_first = format!("r={nonce},s={salt},i={iterations}");
        let scram = ScramExchange {
            mechanism,
            binding: BASE64_STANDARD.encode(first.binding),
            nonce,
            auth_message: format!("{},{server_first}", first.bare),
            expected,
        };
        Ok((server_first.into_bytes(), scram))
    }

    /// Processes the client-final message. Returns the server-final message and the client's identity.
    ///
    /// # Errors
    ///
    /// Returns the reason for the log.
    fn finish(self, message: &[u8]) -> Result<(Vec<u8>, ClientIdentity), String> {
        let last = ClientFinal::parse(message).ok_or("malformed SCRAM client-final message")?;
        if last.binding != self.binding || last.nonce != self.nonce {
            return Err(
                "the nonce or channel binding in the SCRAM client-final message does not match".to_owned(),
            );
        }
        let (credential, identity) = self.expected.ok_or("unknown user or delegation token")?;
        let auth_message = format!("{},{}", self.auth_message, last.without_proof);
        let signature = sign(self.mechanism, &credential.stored_key.0, &auth_message);
        let key: Vec<u8> = signature.iter().zip(&last.proof).map(|(a, b)| a ^ b).collect();
        // This compares a hash of the client's input, so the timing reveals nothing about the key.
        if last.proof.len() != signature.len() || digest(self.mechanism, &key) != credential.stored_key.0 {
            return Err("invalid password".to_owned());
        }
        let proof = BASE64_STANDARD.encode(sign(self.mechanism, &credential.server_key.0, &auth_message));
        Ok((format!("v={proof}").into_bytes(), identity))
    }
}

/// The client-first message.
struct ClientFirst<'a> {
    /// The GS2 header: the channel binding flag and the authorization ID.
    binding: &'a str,
    /// The message without the GS2 header.
    bare: &'a str,
    /// The authorization ID, if any.
    authzid: Option<String>,
    name: String,
    nonce: &'a str,
    is_token: bool,
}

impl<'a> ClientFirst<'a> {
    fn parse(message: &'a [u8]) -> Option<ClientFirst<'a>> {
        let message = std::str::from_utf8(message).ok()?;
        let mut parts = message.splitn(3, ',');
        if parts.next()? != "n" {
            return None;
        }
        let authzid = match parts.next()? {
            "" => None,
            authzid => Some(unescape(authzid.strip_prefix("a=")?)?),
        };
        let bare = parts.next()?;
        let mut parts = bare.split(',');
        let name = unescape(parts.next()?.strip_prefix("n=")?)?;
        let nonce = parts.next()?.strip_prefix("r=")?;
        let extensions: Option<Vec<(&str, &str)>> = parts.map(|part| part.split_once('=')).collect();
        let is_token = extensions?
            .iter()
            .any(|(key, value)| *key == "tokenauth" && value.eq_ignore_ascii_case("true"));
        let is_valid =
            !name.is_empty() && !nonce.is_empty() && nonce.bytes().all(|byte| byte.is_ascii_graphic());
        is_valid.then_some(ClientFirst {
            binding: &message[..message.len() - bare.len()],
            bare,
            authzid,
            name,
            nonce,
            is_token,
        })
    }
}

/// The client-final message.
struct ClientFinal<'a> {
    /// The GS2 header in Base64.
    binding: &'a str,
    nonce: &'a str,
    /// The message without the proof.
    without_proof: &'a str,
    proof: Vec<u8>,
}

impl<'a> ClientFinal<'a> {
    fn parse(message: &'a [u8]) -> Option<ClientFinal<'a>> {
        let message = std::str::from_utf8(message).ok()?;
        let (without_proof, proof) = message.rsplit_once(",p=")?;
        let mut parts = without_proof.split(',');
        Some(ClientFinal {
            binding: parts.next()?.strip_prefix("c=")?,
            nonce: parts.next()?.strip_prefix("r=")?,
            without_proof,
            proof: BASE64_STANDARD.decode(proof).ok()?,
        })
    }
}

/// Returns a token's SCRAM credential and the identity that it grants.
fn token_credential(
    mechanism: ScramMechanism,
    token: TokenCredential,
    salt: &[u8],
) -> (ScramCredential, ClientIdentity) {
    let cache = || TOKENS.lock();
    let key = (mechanism, token.secret.0);
    let found = cache().get(&key).cloned();
    let credential = found.unwrap_or_else(|| {
        let credential = derive_credential(mechanism, &key.1, salt);
        let mut cache = cache();
        if cache.len() >= TOKENS_MAX {
            cache.clear();
        }
        cache.insert(key, credential.clone());
        credential
    });
    let identity = ClientIdentity {
        principal: token.owner,
        is_token: true,
        expires_at: Some(token.expires),
        provisional: None,
    };
    (credential, identity)
}

/// Derives the SCRAM credential for a token. The password is the secret in Base64.
fn derive_credential(mechanism: ScramMechanism, secret: &[u8], salt: &[u8]) -> ScramCredential {
    let salted = salted_password(mechanism, BASE64_STANDARD.encode(secret).as_bytes(), salt);
    ScramCredential {
        mechanism,
        salt: Blob(salt.to_vec()),
        stored_key: Blob(digest(mechanism, &sign(mechanism, &salted, "Client Key"))),
        server_key: Blob(sign(mechanism, &salted, "Server Key")),
        iterations: ITERATIONS.cast_signed(),
        ..Default::default()
    }
}

fn salted_password(mechanism: ScramMechanism, password: &[u8], salt: &[u8]) -> Vec<u8> {
    let mut salted = digest(mechanism, b"");
    match mechanism {
        ScramMechanism::Sha256 => pbkdf2_hmac::<Sha256>(password, salt, ITERATIONS, &mut salted),
        ScramMechanism::Sha512 => pbkdf2_hmac::<Sha512>(password, salt, ITERATIONS, &mut salted),
    }
    salted
}

fn sign(mechanism: ScramMechanism, key: &[u8], auth_message: &str) -> Vec<u8> {
    fn sign_with<M: Mac + hmac::digest::KeyInit>(key: &[u8], auth_message: &str) -> Vec<u8> {
        let mut mac = <M as Mac>::new_from_slice(key).expect("HMAC accepts keys of any length");
        mac.update(auth_message.as_bytes());
        mac.finalize().into_bytes().to_vec()
    }
    match mechanism {
        ScramMechanism::Sha256 => sign_with::<Hmac<Sha256>>(key, auth_message),
        ScramMechanism::Sha512 => sign_with::<Hmac<Sha512>>(key, auth_message),
    }
}

fn digest(mechanism: ScramMechanism, bytes: &[u8]) -> Vec<u8> {
    match mechanism {
        ScramMechanism::Sha256 => Sha256::digest(bytes).to_vec(),
        ScramMechanism::Sha512 => Sha512::digest(bytes).to_vec(),
    }
}

/// Returns cryptographically secure random bytes.
pub(super) fn random_bytes() -> Result<[u8; RANDOM_BYTES], String> {
    crate::random_bytes().map_err(|error| error.to_string())
}

/// Decodes `=2C` and `=3D` in a user name to `,` and `=`. Returns `None` for any other `=`.
fn unescape(name: &str) -> Option<String> {
    let mut parts = name.split('=');
    let mut out = parts.next()?.to_owned();
    for part in parts {
        let (character, rest) = match (part.strip_prefix("2C"), part.strip_prefix("3D")) {
            (Some(rest), _) => (',', rest),
            (None, Some(rest)) => ('=', rest),
            (None, None) => return None,
        };
        out.push(character);
        out.push_str(rest);
    }
    Some(out)
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::Timestamp;
    use proptest::prelude::*;

    use super::*;
    use crate::listener::tests::StubHandler;

    #[test]
    fn user_name_is_unescaped() {
        for (escaped, name) in [
            ("alice", Some("alice")),
            ("a=2Cb=3D", Some("a,b=")),
            ("=3D2C", Some("=2C")),
            ("a=2c", None),
            ("a=", None),
        ] {
            assert_eq!(unescape(escaped).as_deref(), name);
        }
    }

    /// Returns the server-first message for a user name.
    fn server_first(name: &str) -> String {
        let message = format!("n,,n={name},r=abc");
        let (response, _) = ScramExchange::begin(
            message.as_bytes(),
            ScramMechanism::Sha256,
            &StubHandler::default(),
        )
        .unwrap();
        String::from_utf8(response).unwrap()
    }

    #[test]
    fn token_credential_is_cached() {
        let credential = |salt| {
            let token = TokenCredential {
                owner: "User:alice".to_owned(),
                secret: Blob(b"known to this test alone".to_vec()),
                expires: Timestamp(0),
            };
            token_credential(ScramMechanism::Sha256, token, salt).0
        };
        // A second derivation would use the other salt.
        assert_eq!(credential(b"first"), credential(b"second"));
    }

    #[test]
    fn salt_does_not_reveal_whether_a_user_exists() {
        let salt = |name| server_first(name).split(',').nth(1).map(str::to_owned);
        for name in ["scram=2Cuser=3D1", "nobody"] {
            assert_eq!(salt(name), salt(name), "{name}");
        }
        assert_ne!(salt("nobody"), salt("nobody-else"));
    }

    proptest! {
        #[test]
        fn arbitrary_messages_never_authenticate(
            first in "(n|y|p=x|[a-z]?),(a=b?)?,(n=(scram=2Cuser=3D1)?|[nm=]{0,3}),r=?[!-z]{0,4}(,[xa=]{0,4})?|.{0,12}",
            second in "c=(biws|[A-Z=]{0,4})?,r=?[!-z]{0,8}(,x?=?)?,p=?[A-Za-z=]{0,100}|.{0,12}",
        ) {
            // Creating the handler derives its credentials, which is slow.
            static HANDLER: std::sync::LazyLock<StubHandler> = std::sync::LazyLock::new(StubHandler::default);
            let started = ScramExchange::begin(first.as_bytes(), ScramMechanism::Sha512, &*HANDLER);
            if let Ok((_, scram)) = started {
                prop_assert!(scram.finish(second.as_bytes()).is_err());
            }
        }
    }
}
