//! The login: SASL by user and password, in Kafka's frames (KIP-43, KIP-152).

use std::time::Duration;

use kraft_bridge_config::Login;
use kraft_bridge_protocol::rpc::{
    ErrorCode, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
};
use kraft_bridge_protocol::wire::Blob;
use rsasl::prelude::{Mechname, SASLClient, SASLConfig, State};

use super::connection::Connection;
use crate::error::ConnectionError;

/// Logs in on a connection that has just been opened; returns how long the login counts, if it does not for ever (KIP-368).
///
/// # Errors
///
/// [`ConnectionError`] when the server lacks the mechanism or refuses the login, or does not prove that it knows the
/// password as well (SCRAM).
pub(super) async fn log_in(
    connection: &mut Connection,
    login: &Login,
) -> Result<Option<Duration>, ConnectionError> {
    shake_hands(connection, login).await?;
    let mut session = session(login)?;
    let mut answer: Option<SaslAuthenticateResponse> = None;
    loop {
        let mut word = Vec::new();
        let heard = answer.as_ref().map(|answer| answer.auth_bytes.0.as_slice());
        let state = session
            .step(heard, &mut word)
            .map_err(|error| ConnectionError::Login(error.to_string()))?;
        if let (State::Finished(_), Some(answer), true) = (&state, &answer, word.is_empty()) {
            return Ok(lifetime(answer));
        }
        let answered = say(connection, login, word).await?;
        if matches!(state, State::Finished(_)) {
            return Ok(lifetime(&answered));
        }
        answer = Some(answered);
    }
}

fn lifetime(last: &SaslAuthenticateResponse) -> Option<Duration> {
    let millis = u64::try_from(last.session_lifetime_ms).ok();
    millis.filter(|millis| *millis > 0).map(Duration::from_millis)
}

async fn shake_hands(connection: &mut Connection, login: &Login) -> Result<(), ConnectionError> {
    let wanted = login.mechanism.name();
    let request = SaslHandshakeRequest {
        mechanism: wanted.to_owned(),
        ..Default::default()
    };
    let response = connection.ask(&request).await?;
    match response.error_code {
        ErrorCode::None => Ok(()),
        ErrorCode::UnsupportedSaslMechanism => Err(ConnectionError::Mechanism {
            wanted,
            offered: response.mechanisms.join(", "),
        }),
        ErrorCode::IllegalSaslState => Err(ConnectionError::Login(
            "it wants no login: set security.protocol to PLAINTEXT or SSL".to_owned(),
        )),
        error => Err(ConnectionError::Login(error.to_string())),
    }
}

fn session(login: &Login) -> Result<rsasl::prelude::Session, ConnectionError> {
    let failed = |error: &dyn std::error::Error| ConnectionError::Login(error.to_string());
    let config = SASLConfig::with_credentials(None, login.user.clone(), login.password.0.clone())
        .map_err(|error| failed(&error))?;
    let mechanism = Mechname::parse(login.mechanism.name().as_bytes()).map_err(|error| failed(&error))?;
    SASLClient::new(config)
        .start_suggested(&[mechanism])
        .map_err(|error| failed(&error))
}

/// Says one word of the login; returns the server's.
async fn say(
    connection: &mut Connection,
    login: &Login,
    word: Vec<u8>,
) -> Result<SaslAuthenticateResponse, ConnectionError> {
    let request = SaslAuthenticateRequest {
        auth_bytes: Blob(word),
        ..Default::default()
    };
    let response = connection.ask(&request).await?;
    match response.error_code {
        ErrorCode::None => Ok(response),
        error => Err(ConnectionError::LoginRefused {
            user: login.user.clone(),
            problem: response.error_message.unwrap_or_else(|| error.to_string()),
        }),
    }
}
