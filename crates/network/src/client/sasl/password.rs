//! The client side of PLAIN and SCRAM. The `rsasl` crate implements both from a user name and a password.

use kraft_bridge_config::PasswordCredentials;
use rsasl::prelude::{Mechname, SASLClient, SASLConfig, Session};

use super::{Exchange, Step};
use crate::error::ConnectionError;

pub(super) fn start(credentials: &PasswordCredentials) -> Result<Session, ConnectionError> {
    let (user, password) = (credentials.user.clone(), credentials.password.0.clone());
    let config = SASLConfig::with_credentials(None, user, password).map_err(sasl_error)?;
    let mechanism = Mechname::parse(credentials.mechanism.name().as_bytes()).map_err(sasl_error)?;
    SASLClient::new(config)
        .start_suggested(&[mechanism])
        .map_err(sasl_error)
}

impl Exchange for Session {
    fn step(&mut self, challenge: Option<&[u8]>) -> Result<Step, ConnectionError> {
        let mut message = Vec::new();
        let state = Session::step(self, challenge, &mut message).map_err(sasl_error)?;
        Ok(Step {
            message,
            is_finished: state.is_finished(),
        })
    }
}

fn sasl_error(error: impl std::error::Error) -> ConnectionError {
    ConnectionError::Sasl(error.to_string())
}
