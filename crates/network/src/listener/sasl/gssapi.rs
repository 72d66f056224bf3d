//! The server side of GSSAPI (RFC 4752).

use kraft_bridge_config::SaslConfig;
use kraft_bridge_kerberos::{Acceptor, AcceptorStep};
use tokio::task::block_in_place;

use super::{Exchange, SaslStep};
use crate::listener::request_context::ClientIdentity;

impl<H> Exchange<H> for Acceptor {
    /// Requires a multi-threaded runtime, which moves its other tasks away while the keytab is read.
    fn step(&mut self, message: &[u8], sasl: &SaslConfig, _: &H) -> Result<SaslStep, String> {
        let settings = sasl
            .kerberos
            .as_ref()
            .ok_or("the listener has no Kerberos settings")?;
        let step = block_in_place(|| Acceptor::step(self, message, settings));
        Ok(match step.map_err(|error| error.to_string())? {
            AcceptorStep::Challenge(challenge) => SaslStep::Continue(challenge),
            AcceptorStep::Done(user) => SaslStep::Done {
                message: Vec::new(),
                identity: ClientIdentity::for_user(&user),
            },
        })
    }
}
