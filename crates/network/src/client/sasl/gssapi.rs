//! The client side of GSSAPI (RFC 4752).

use kraft_bridge_kerberos::{Initiator, KerberosError};

use super::{Exchange, Step};
use crate::error::ConnectionError;

impl Exchange for Initiator {
    fn step(&mut self, challenge: Option<&[u8]>) -> Result<Step, ConnectionError> {
        let (message, is_finished) = Initiator::step(self, challenge)?;
        Ok(Step { message, is_finished })
    }
}

impl From<KerberosError> for ConnectionError {
    fn from(error: KerberosError) -> ConnectionError {
        ConnectionError::Kerberos(error.to_string())
    }
}
