//! Client-side SASL authentication with a user name and password (KIP-43, KIP-152).

use std::time::Duration;

use kraft_bridge_config::SaslCredentials;
use kraft_bridge_protocol::rpc::{
    ErrorCode, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
};
use kraft_bridge_protocol::wire::Blob;
use rsasl::prelude::{Mechname, SASLClient, SASLConfig, State};

use super::connection::ClientConnection;
use crate::error::ConnectionError;

/// Authenticates a new connection. Returns the session lifetime, or `None` if it is unlimited (KIP-368).
///
/// # Errors
///
/// [`ConnectionError`] if the server does not support the mechanism, rejects the credentials, or sends an
/// invalid SCRAM signature.
pub(super) async fn authenticate(
    connection: &mut ClientConnection,
    credentials: &SaslCredentials,
) -> Result<Option<Duration>, ConnectionError> {
    handshake(connection, credentials).await?;
    let mut session = session(credentials)?;
    let mut previous: Option<SaslAuthenticateResponse> = None;
    loop {
        let mut message = Vec::new();
        let challenge = previous.as_ref().map(|previous| previous.auth_bytes.0.as_slice());
        let state = session
            .step(challenge, &mut message)
            .map_err(|error| ConnectionError::Sasl(error.to_string()))?;
        if let (State::Finished(_), Some(previous), true) = (&state, &previous, message.is_empty()) {
            return Ok(session_lifetime(previous));
        }
        let response = exchange(connection, credentials, message).await?;
        if matches!(state, State::Finished(_)) {
            return Ok(session_lifetime(&response));
        }
        previous = Some(response);
    }
}

fn session_lifetime(last: &SaslAuthenticateResponse) -> Option<Duration> {
    let millis = u64::try_from(last.session_lifetime_ms).ok();
    millis.filter(|millis| *millis > 0).map(Duration::from_millis)
}

async fn handshake(
    connection: &mut ClientConnection,
    credentials: &SaslCredentials,
) -> Result<(), ConnectionError> {
    let requested = credentials.mechanism.name();
    let request = SaslHandshakeRequest {
        mechanism: requested.to_owned(),
        ..Default::default()
    };
    let response = connection.send(&request).await?;
    match response.error_code {
        ErrorCode::None => Ok(()),
        ErrorCode::UnsupportedSaslMechanism => Err(ConnectionError::UnsupportedMechanism {
            requested,
            enabled: response.mechanisms.join(", "),
        }),
        ErrorCode::IllegalSaslState => Err(ConnectionError::Sasl(
            "the listener does not use SASL; set security.protocol to PLAINTEXT or SSL".to_owned(),
        )),
        error => Err(ConnectionError::Sasl(error.to_string())),
    }
}

fn session(credentials: &SaslCredentials) -> Result<rsasl::prelude::Session, ConnectionError> {
    let to_error = |error: &dyn std::error::Error| ConnectionError::Sasl(error.to_string());
    let config = SASLConfig::with_credentials(None, credentials.user.clone(), credentials.password.0.clone())
        .map_err(|error| to_error(&error))?;
    let mechanism =
        Mechname::parse(credentials.mechanism.name().as_bytes()).map_err(|error| to_error(&error))?;
    SASLClient::new(config)
        .start_suggested(&[mechanism])
        .map_err(|error| to_error(&error))
}

/// Sends one SASL message and returns the server's response.
async fn exchange(
    connection: &mut ClientConnection,
    credentials: &SaslCredentials,
    message: Vec<u8>,
) -> Result<SaslAuthenticateResponse, ConnectionError> {
    let request = SaslAuthenticateRequest {
        auth_bytes: Blob(message),
        ..Default::default()
    };
    let response = connection.send(&request).await?;
    match response.error_code {
        ErrorCode::None => Ok(response),
        error => Err(ConnectionError::AuthenticationFailed {
            user: credentials.user.clone(),
            problem: response.error_message.unwrap_or_else(|| error.to_string()),
        }),
    }
}
