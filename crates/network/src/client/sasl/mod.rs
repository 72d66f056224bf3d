//! Client-side SASL authentication (KIP-43, KIP-152). Mechanisms are modules that implement [`Exchange`].

#[cfg(feature = "kerberos")]
mod gssapi;
mod oauth;
mod password;

use std::time::Duration;

use kraft_bridge_config::SaslCredentials;
use kraft_bridge_protocol::rpc::{
    ErrorCode, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
};
use kraft_bridge_protocol::wire::Blob;

use super::connection::ClientConnection;
use crate::error::ConnectionError;

/// The client side of one mechanism, for one connection.
trait Exchange: Send {
    /// Processes the server's challenge, which is `None` before the first message.
    fn step(&mut self, challenge: Option<&[u8]>) -> Result<Step, ConnectionError>;

    /// Adds the client's details and a fix to the server's error message.
    fn explain_rejection(&self, message: String) -> String {
        message
    }
}

/// The client's next message.
struct Step {
    /// Not sent if it is empty and finishes the exchange after a challenge.
    message: Vec<u8>,
    /// True if the mechanism expects no further challenge.
    is_finished: bool,
}

/// Starts an exchange. A mechanism may first obtain a token or a ticket, without blocking the runtime.
async fn start(credentials: &SaslCredentials, host: &str) -> Result<Box<dyn Exchange>, ConnectionError> {
    match credentials {
        SaslCredentials::Password(credentials) => Ok(Box::new(password::start(credentials)?)),
        #[cfg(feature = "kerberos")]
        SaslCredentials::Kerberos(credentials) => Ok(Box::new(
            kraft_bridge_kerberos::Initiator::start(credentials, host).await?,
        )),
        #[cfg(not(feature = "kerberos"))]
        SaslCredentials::Kerberos(_) => Err(ConnectionError::Kerberos(format!(
            "this build cannot obtain a ticket for {host}"
        ))),
        SaslCredentials::OAuth(credentials) => Ok(Box::new(oauth::start(credentials).await?)),
    }
}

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
    let mut exchange = start(credentials, &connection.host).await?;
    let mut previous: Option<SaslAuthenticateResponse> = None;
    loop {
        let challenge = previous.as_ref().map(|previous| previous.auth_bytes.0.as_slice());
        let Step { message, is_finished } = exchange.step(challenge)?;
        if let Some(previous) = &previous
            && is_finished
            && message.is_empty()
        {
            return Ok(session_lifetime(previous));
        }
        let request = SaslAuthenticateRequest {
            auth_bytes: Blob(message),
            ..Default::default()
        };
        let response = connection.send(&request).await?;
        if response.error_code != ErrorCode::None {
            let message = response
                .error_message
                .unwrap_or_else(|| response.error_code.to_string());
            return Err(ConnectionError::AuthenticationFailed {
                user: credentials.name().to_owned(),
                problem: exchange.explain_rejection(message),
            });
        }
        if is_finished {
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
    let requested = credentials.mechanism().name();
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
