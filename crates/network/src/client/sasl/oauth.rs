//! The client side of OAUTHBEARER (RFC 7628).

use std::sync::Arc;

use kraft_bridge_config::oauth::{OAuthCredentials, TokenSource};
use kraft_bridge_protocol::Secret;

use super::{Exchange, Step};
use crate::clock::wall;
use crate::error::ConnectionError;
use crate::oauth::{AccessToken, Cache, ERROR_ACKNOWLEDGEMENT, encode_client_response, token_cache};

pub(super) struct OAuthBearer {
    client_response: Secret<Vec<u8>>,
    token: Arc<AccessToken>,
    /// The cache that the token came from, or `None` for an unsigned token.
    cache: Option<Cache<AccessToken>>,
}

pub(super) async fn start(credentials: &OAuthCredentials) -> Result<OAuthBearer, ConnectionError> {
    let (token, cache) = match &credentials.source {
        TokenSource::Endpoint(retrieval) => {
            let cache = token_cache(retrieval)?;
            (cache.valid_token().await?, Some(cache))
        }
        TokenSource::Unsecured(contents) => (Arc::new(AccessToken::unsecured(contents, wall())), None),
    };
    Ok(OAuthBearer {
        client_response: Secret(encode_client_response(&token.value.0, &credentials.extensions)),
        token,
        cache,
    })
}

impl Exchange for OAuthBearer {
    fn step(&mut self, challenge: Option<&[u8]>) -> Result<Step, ConnectionError> {
        let message = match challenge {
            None => self.client_response.0.clone(),
            Some([]) => Vec::new(),
            Some(_error) => {
                // The token may have been revoked, or its key retired.
                self.cache.iter().for_each(Cache::request_refresh);
                ERROR_ACKNOWLEDGEMENT.to_vec()
            }
        };
        Ok(Step {
            message,
            is_finished: challenge.is_some(),
        })
    }

    fn explain_rejection(&self, message: String) -> String {
        match self.cache {
            Some(_) => format!(
                "{message}. The token has {}; compare these with the listener's sasl.oauthbearer.expected.issuer and \
                 sasl.oauthbearer.expected.audience, and check its sasl.oauthbearer.jwks.endpoint.url",
                self.token.issuer_and_audience
            ),
            None => format!(
                "{message}. The token is unsigned; for signed tokens, set sasl.login.callback.handler.class"
            ),
        }
    }
}
