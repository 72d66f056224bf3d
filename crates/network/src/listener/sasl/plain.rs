//! The server side of PLAIN (RFC 4616), with the users of the listener's JAAS configuration.

use kraft_bridge_config::SaslConfig;
use sha2::{Digest, Sha256};

use super::{Exchange, SaslStep};
use crate::listener::request_context::ClientIdentity;

pub(super) struct Plain;

impl<H> Exchange<H> for Plain {
    /// Verifies `[authzid] NUL user NUL password`, comparing bytes as Kafka does.
    fn step(&mut self, message: &[u8], sasl: &SaslConfig, _: &H) -> Result<SaslStep, String> {
        let parts: Vec<&[u8]> = message.split(|byte| *byte == 0).collect();
        let [authzid, user, password] = parts[..] else {
            return Err("malformed PLAIN message".to_owned());
        };
        let known = std::str::from_utf8(user)
            .ok()
            .and_then(|user| sasl.plain_users.get_key_value(user));
        match known {
            _ if !authzid.is_empty() && authzid != user => {
                Err("the authorization ID does not match the user name".to_owned())
            }
            Some((user, secret))
                if !password.is_empty() && passwords_match(secret.0.as_bytes(), password) =>
            {
                Ok(SaslStep::Done {
                    message: Vec::new(),
                    identity: ClientIdentity::for_user(user),
                })
            }
            _ => Err("invalid user name or password".to_owned()),
        }
    }
}

/// Compares hashes, so that the timing does not reveal where the passwords differ.
fn passwords_match(password: &[u8], provided: &[u8]) -> bool {
    Sha256::digest(password) == Sha256::digest(provided)
}
