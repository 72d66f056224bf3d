//! The client side: obtains tickets and authenticates with them.
//!
//! ```text
//!  client ─▶ ticket        server ─▶ proof of its identity
//!         ─▶ (empty)              ─▶ security layers
//!         ─▶ no security layer
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread;

use kraft_bridge_config::kerberos::{
    CredentialSource, KerberosCredentials, KerberosLogin, Principal, TICKET_TIMEOUT,
};
use libgssapi::context::{ClientCtx, CtxFlags, SecurityContext};
use libgssapi::credential::{Cred, CredUsage};
use libgssapi::error::Error;
use libgssapi::name::Name;
use libgssapi::oid::{GSS_MECH_KRB5, GSS_NT_HOSTBASED_SERVICE};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::timeout;

use crate::error::{Cause, explain, message};
use crate::store::{self, with_store};
use crate::{KerberosError, NO_SECURITY_LAYER};

/// Maximum number of threads that obtain tickets for one service and host. While one waits for the KDC to
/// replace a ticket that is still valid, the other can use that ticket.
const THREADS_PER_SERVER: usize = 2;

/// The client side of one authentication.
pub struct Initiator {
    context: ClientCtx,
    principal: Principal,
    first_message: Vec<u8>,
    login: KerberosLogin,
}

impl Initiator {
    /// Obtains a ticket for the service on `host`. Waits for the KDC on another thread.
    ///
    /// # Errors
    ///
    /// [`KerberosError`] if the credentials are invalid, or the KDC is unreachable or rejects the request.
    pub async fn start(credentials: &KerberosCredentials, host: &str) -> Result<Initiator, KerberosError> {
        Initiator::start_with(credentials, host, CtxFlags::empty()).await
    }

    /// Like [`Initiator::start`], but also requests `flags`.
    async fn start_with(
        credentials: &KerberosCredentials,
        host: &str,
        flags: CtxFlags,
    ) -> Result<Initiator, KerberosError> {
        let login = &credentials.login;
        let result = timeout(
            TICKET_TIMEOUT,
            start_on_thread(credentials.clone(), host.to_owned(), flags),
        )
        .await;
        let result = result.map_err(|_| KerberosError::timeout(login, TICKET_TIMEOUT))?;
        result.map_err(|problem| KerberosError::new(login, problem))
    }

    /// Processes the server's challenge, which is `None` at first. Returns the next message and whether it is
    /// the last. Does not contact the KDC.
    ///
    /// # Errors
    ///
    /// [`KerberosError`] if the server does not prove its identity, or requires a security layer.
    pub fn step(&mut self, challenge: Option<&[u8]>) -> Result<(Vec<u8>, bool), KerberosError> {
        let invalid = |error: Error| {
            let problem = format!(
                "the server's response is invalid: {}",
                explain(&error, &self.login)
            );
            KerberosError::new(&self.login, problem)
        };
        let Some(challenge) = challenge else {
            return Ok((std::mem::take(&mut self.first_message), false));
        };
        if !self.context.is_complete() {
            let token = self.context.step(Some(challenge), None).map_err(invalid)?;
            return Ok((token.as_deref().unwrap_or_default().to_vec(), false));
        }
        match *self.context.unwrap(challenge).map_err(invalid)? {
            [layers, _, _, _] if layers & NO_SECURITY_LAYER[0] != 0 => {}
            _ => {
                return Err(KerberosError::new(
                    &self.login,
                    "the server requires a SASL security layer",
                ));
            }
        }
        let selection = self.context.wrap(false, &NO_SECURITY_LAYER).map_err(invalid)?;
        Ok((selection.to_vec(), true))
    }
}

/// Obtains a ticket-granting ticket, to detect wrong credentials at startup. Blocks on the KDC.
///
/// # Errors
///
/// Same as [`Initiator::start`].
pub fn log_in(login: &KerberosLogin) -> Result<(), KerberosError> {
    let result = ticket_granting_ticket(login);
    result
        .map(drop)
        .map_err(|problem| KerberosError::new(login, problem))
}

/// Obtains a ticket for the service on `host`, and makes its owner the default principal of the process. This
/// is for the ZooKeeper client, which calls the library itself and names no principal.
///
/// # Errors
///
/// Same as [`Initiator::start`].
pub async fn select_default(credentials: &KerberosCredentials, host: &str) -> Result<(), KerberosError> {
    // The ZooKeeper client requests delegation. This context, which is never sent, shows the effect.
    let delegation = CtxFlags::GSS_C_DELEG_FLAG;
    let Initiator {
        context,
        principal,
        login,
        ..
    } = Initiator::start_with(credentials, host, delegation).await?;
    let flags = context
        .flags()
        .map_err(|error| KerberosError::new(&login, explain(&error, &login)))?;
    if flags.contains(delegation) {
        tracing::warn!(
            %principal,
            host,
            "Delegating a forwardable Kerberos ticket to ZooKeeper; to prevent this, run `kinit -F` or use a keytab"
        );
    }
    with_store(|store| store.set_default(&principal)).map_err(|problem| KerberosError::new(&login, problem))
}

/// Runs [`start_blocking`] on a detached thread, because a runtime waits for its blocking tasks at shutdown.
async fn start_on_thread(
    credentials: KerberosCredentials,
    host: String,
    flags: CtxFlags,
) -> Result<Initiator, String> {
    static THREADS: Mutex<BTreeMap<String, Arc<Semaphore>>> = Mutex::new(BTreeMap::new());
    let service = format!("{}@{host}", credentials.service_name);
    let new_limit = || Arc::new(Semaphore::new(THREADS_PER_SERVER));
    let threads = Arc::clone(THREADS.lock().entry(service.clone()).or_insert_with(new_limit));
    let permit = threads
        .acquire_owned()
        .await
        .expect("the semaphore is never closed");
    let (sender, receiver) = oneshot::channel();
    let work = move || {
        let _permit = permit;
        // A caller that has timed out reports only the timeout.
        if let Err(Err(problem)) = sender.send(start_blocking(&credentials, &service, flags)) {
            tracing::warn!(
                login = credentials.login.origin,
                problem,
                "Failed to obtain a Kerberos ticket"
            );
        }
    };
    let spawned = thread::Builder::new().name("kerberos".to_owned()).spawn(work);
    spawned.map_err(|error| format!("cannot start a thread: {error}"))?;
    receiver.await.map_err(|_| "the Kerberos thread panicked")?
}

/// Obtains a ticket for `service`, which has the form `name@host`.
fn start_blocking(
    credentials: &KerberosCredentials,
    service: &str,
    flags: CtxFlags,
) -> Result<Initiator, String> {
    let login = &credentials.login;
    let (principal, ticket) = ticket_granting_ticket(login)?;
    let failed = |error: Error| {
        let problem = match Cause::of(&error) {
            Some(Cause::UnknownService) => format!(
                "{}; check {}, and connect to the host name in the server's principal",
                message(&error),
                credentials.service_name_key
            ),
            _ => explain(&error, login),
        };
        format!(
            "{principal} cannot obtain a ticket for {}: {problem}",
            service.replacen('@', "/", 1)
        )
    };
    let target = Name::new(service.as_bytes(), Some(GSS_NT_HOSTBASED_SERVICE)).map_err(failed)?;
    let flags =
        flags | CtxFlags::GSS_C_MUTUAL_FLAG | CtxFlags::GSS_C_SEQUENCE_FLAG | CtxFlags::GSS_C_INTEG_FLAG;
    let mut context = ClientCtx::new(Some(ticket), target, flags, Some(GSS_MECH_KRB5));
    let token = context.step(None, None).map_err(failed)?;
    Ok(Initiator {
        context,
        principal,
        first_message: token.as_deref().unwrap_or_default().to_vec(),
        login: login.clone(),
    })
}

/// Returns the login's principal and a ticket-granting ticket that has not expired.
fn ticket_granting_ticket(login: &KerberosLogin) -> Result<(Principal, Cred), String> {
    let principal = store::load(login)?;
    let acquire = || {
        let ticket = store::acquire(&principal, CredUsage::Initiate);
        ticket.map_err(|error| format!("{principal} cannot log in: {}", explain(&error, login)))
    };
    let ticket = acquire()?;
    let is_valid = ticket.lifetime().is_ok_and(|lifetime| !lifetime.is_zero());
    let ticket = match login.source {
        _ if is_valid => ticket,
        CredentialSource::Keytab { .. } => {
            // The library reports why it cannot obtain a ticket only if the cache has none.
            with_store(|store| store.clear_cache(&principal))?;
            acquire()?
        }
        CredentialSource::TicketCache { .. } => {
            return Err(format!(
                "the ticket of {principal} has expired; {}",
                Cause::Expired.fix(login)
            ));
        }
    };
    Ok((principal, ticket))
}
