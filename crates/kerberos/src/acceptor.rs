//! The server side: verifies a client's ticket with the keytab. It never contacts the KDC.

use kraft_bridge_config::kerberos::{KerberosListener, KerberosLogin};
use libgssapi::context::{SecurityContext, ServerCtx};
use libgssapi::credential::{Cred, CredUsage};
use libgssapi::error::Error;

use crate::error::explain;
use crate::{KerberosError, NO_SECURITY_LAYER, store};

/// The server side of one authentication.
#[derive(Default)]
pub struct Acceptor {
    /// `None` until the first message arrives.
    context: Option<ServerCtx>,
    has_offered_layers: bool,
}

/// The outcome of a message that was accepted.
pub enum AcceptorStep {
    /// Send this challenge and wait for the next message.
    Challenge(Vec<u8>),
    /// The client has authenticated. Contains the user name that the rules give its principal.
    Done(String),
}

impl Acceptor {
    /// Processes the client's next message. Blocks while it reads the keytab.
    ///
    /// # Errors
    ///
    /// [`KerberosError`] if the keytab or the message is invalid, or no rule maps the client's principal.
    pub fn step(
        &mut self,
        message: &[u8],
        listener: &KerberosListener,
    ) -> Result<AcceptorStep, KerberosError> {
        self.advance(message, listener)
            .map_err(|problem| KerberosError::new(&listener.login, problem))
    }

    fn advance(&mut self, message: &[u8], listener: &KerberosListener) -> Result<AcceptorStep, String> {
        let login = &listener.login;
        let rejected =
            |error: Error| format!("cannot accept the client's ticket: {}", explain(&error, login));
        let context = match &mut self.context {
            Some(context) => context,
            none => none.insert(ServerCtx::new(Some(service_keys(login)?))),
        };
        if self.has_offered_layers {
            let selection = context.unwrap(message).map_err(rejected)?;
            let principal = context.source_name().map_err(rejected)?.to_string();
            check_selection(&selection, &principal)?;
            return user(&principal, listener).map(AcceptorStep::Done);
        }
        if !context.is_complete() {
            // There is a token only if the client requests mutual authentication, which Kafka's does not.
            let token = context.step(message, None).map_err(rejected)?;
            let token = token.as_deref().unwrap_or_default();
            if !token.is_empty() || !context.is_complete() {
                return Ok(AcceptorStep::Challenge(token.to_vec()));
            }
        }
        self.has_offered_layers = true;
        let offer = context.wrap(false, &NO_SECURITY_LAYER).map_err(rejected)?;
        Ok(AcceptorStep::Challenge(offer.to_vec()))
    }
}

/// Checks at startup that a listener's keytab has keys for its principal.
///
/// # Errors
///
/// [`KerberosError`] if the keytab is unreadable or has no such key.
pub fn check_keytab(login: &KerberosLogin) -> Result<(), KerberosError> {
    service_keys(login)
        .map(drop)
        .map_err(|problem| KerberosError::new(login, problem))
}

fn service_keys(login: &KerberosLogin) -> Result<Cred, String> {
    store::acquire(&store::load(login)?, CredUsage::Accept).map_err(|error| explain(&error, login))
}

/// Checks the client's last message: a security layer, a buffer size, and an optional authorization ID.
fn check_selection(selection: &[u8], principal: &str) -> Result<(), String> {
    match selection {
        [layer, _, _, _, id @ ..] if *layer == NO_SECURITY_LAYER[0] => {
            if id.is_empty() || id == principal.as_bytes() {
                Ok(())
            } else {
                Err(format!(
                    "the authorization ID does not match the principal {principal:?}"
                ))
            }
        }
        _ => Err("the client selected a SASL security layer, which is not supported".to_owned()),
    }
}

/// Returns the default realm in krb5.conf, if there is one.
pub fn default_realm() -> Option<String> {
    let example = store::with_realm("name").unwrap_or_default();
    example.strip_prefix("name@").map(str::to_owned)
}

fn user(principal: &str, listener: &KerberosListener) -> Result<String, String> {
    // As in Kafka, DEFAULT applies to no principal if there is no default realm.
    let default_realm = default_realm().unwrap_or_default();
    listener.rules.user(principal, &default_realm).ok_or_else(|| {
        format!(
            "no rule in sasl.kerberos.principal.to.local.rules maps {principal:?} to a name without / and @ \
             (default realm: {default_realm:?})"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn authorization_id_must_be_empty_or_the_principal() {
        for (selection, is_valid) in [
            (&b"\x01\0\0\0"[..], true),
            (b"\x01\x01\0\0alice@R", true),
            (b"\x01\0\0\0bob@R", false),
            (b"\x01\0\0\0alice", false),
            (b"\x02\0\0\0", false),
            (b"\x01\0\0", false),
        ] {
            assert_eq!(
                check_selection(selection, "alice@R").is_ok(),
                is_valid,
                "{selection:?}"
            );
        }
    }
}
