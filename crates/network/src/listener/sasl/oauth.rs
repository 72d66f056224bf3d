//! The server side of OAUTHBEARER (RFC 7628), with signed tokens (KIP-768).

use std::sync::Arc;

use kraft_bridge_config::SaslConfig;

use super::{Exchange, SaslStep};
use crate::listener::request_context::ClientIdentity;
use crate::oauth::{ClientResponse, InvalidToken, TokenValidator};

/// The error challenge (RFC 7628, 3.2.2). As in Kafka, it is the same for every cause.
const INVALID_TOKEN: &[u8] = br#"{"status":"invalid_token"}"#;

pub(super) struct OAuthBearer {
    validator: Arc<TokenValidator>,
    has_refreshed_keys: bool,
}

impl OAuthBearer {
    pub(super) fn new(validator: Arc<TokenValidator>) -> OAuthBearer {
        OAuthBearer {
            validator,
            has_refreshed_keys: false,
        }
    }
}

impl<H> Exchange<H> for OAuthBearer {
    fn step(&mut self, message: &[u8], _: &SaslConfig, _: &H) -> Result<SaslStep, String> {
        let response = ClientResponse::decode(message).map_err(|error| error.to_string())?;
        match self.validator.validate(response.token) {
            Ok(token) if response.authorization_id.is_some_and(|id| id != token.subject) => {
                Err("the authorization ID does not match the token's subject".to_owned())
            }
            Ok(token) => Ok(SaslStep::Done {
                message: Vec::new(),
                identity: ClientIdentity {
                    expires_at: Some(token.expires_at),
                    ..ClientIdentity::for_user(&token.subject)
                },
            }),
            // The identity provider may have rotated its key.
            Err(InvalidToken::UnknownKey(_)) if !self.has_refreshed_keys => {
                self.has_refreshed_keys = true;
                Ok(SaslStep::Retry(Box::pin(self.validator.refresh_keys())))
            }
            Err(error) => Ok(SaslStep::Reject {
                challenge: INVALID_TOKEN.to_vec(),
                problem: self.validator.explain(&error),
            }),
        }
    }
}
