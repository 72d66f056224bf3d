//! Opens sessions, with TLS and SASL, and describes failures to do so. No other module opens sessions.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use kraft_bridge_config::ZookeeperCredentials;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use zookeeper_client::{Client, Error, SaslOptions, StateWatcher};

use super::options::ConnectOptions;
use super::{digest_failure, forward, probe, tls};
use crate::capture::CaptureError;

/// Initial timeout for opening a session; it doubles after each timeout. A starting server accepts requests
/// that it never responds to.
const INITIAL_CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// Backoff between attempts to open a session.
pub(super) const RECONNECT_BACKOFF: Duration = Duration::from_millis(100);
/// Bounds [`SESSIONS`], because a session whose runtime is dropped never reports its end.
const SESSIONS_MAX: usize = 256;

/// The sessions of this process, newest first. A server has no other means to distinguish them from an application's.
static SESSIONS: Mutex<Vec<(i64, StateWatcher)>> = Mutex::new(Vec::new());

/// The settings of a session, with the contents of the stores.
#[derive(Clone)]
pub(super) struct Connector {
    pub(super) client: zookeeper_client::Connector,
    /// `None` for plaintext.
    pub(super) tls: Option<TlsConnector>,
}

/// Returns the ids of this process's sessions that are not known to have ended.
pub fn open_sessions() -> Vec<i64> {
    sessions().iter().map(|(id, _)| *id).collect()
}

fn sessions() -> MutexGuard<'static, Vec<(i64, StateWatcher)>> {
    let mut sessions = SESSIONS.lock().unwrap_or_else(PoisonError::into_inner);
    sessions.retain(|(_, watcher)| !watcher.peek_state().is_terminated());
    sessions.truncate(SESSIONS_MAX);
    sessions
}

pub(super) fn ensemble_error(options: &ConnectOptions, problem: String) -> CaptureError {
    CaptureError::Ensemble {
        servers: options.servers.clone(),
        problem,
    }
}

/// Opens a session, retrying indefinitely.
///
/// # Errors
///
/// [`CaptureError::Ensemble`] if authentication fails. Other errors are retried.
pub(super) async fn connect(options: &ConnectOptions, connector: &Connector) -> Result<Client, CaptureError> {
    let mut attempt_timeout = INITIAL_CONNECT_TIMEOUT;
    let mut outage = None;
    let mut servers = options.servers.split(',').cycle();
    #[cfg(feature = "kerberos")]
    if let Some(ZookeeperCredentials::Kerberos(credentials)) = &options.credentials {
        let obtained = super::kerberos::obtain_ticket(credentials, &options.servers).await;
        obtained.map_err(|problem| ensemble_error(options, problem))?;
    }
    loop {
        let server = servers.next().unwrap_or_default().trim();
        // An unoptimized build would copy this large future into the stack frame of every caller.
        let connecting = Box::pin(connect_once(options, connector.clone(), server));
        let connected = timeout(attempt_timeout, connecting).await.unwrap_or_else(|_| {
            attempt_timeout *= 2;
            Err(Error::Timeout)
        });
        match connected {
            Ok(client) => {
                sessions().insert(0, (client.session_id().0, client.state_watcher()));
                return client.chroot(options.chroot.as_str()).map_err(|_| {
                    CaptureError::Chroot(format!(
                        "{}: {:?} is not a valid chroot",
                        options.servers, options.chroot
                    ))
                });
            }
            Err(Error::AuthFailed) => {
                return Err(ensemble_error(
                    options,
                    Box::pin(auth_failure_message(options)).await,
                ));
            }
            Err(Error::BadArguments(problem)) => return Err(ensemble_error(options, (*problem).to_owned())),
            Err(error) => {
                tracing::debug!(servers = options.servers, %error, "Failed to open a ZooKeeper session; retrying")
            }
        }
        outage.get_or_insert_with(|| options.outage.begin());
        sleep(RECONNECT_BACKOFF).await;
    }
}

/// Makes one attempt to open a session. [`forward::connect`] describes when it is limited to `server`.
async fn connect_once(options: &ConnectOptions, connector: Connector, server: &str) -> Result<Client, Error> {
    let connecting = {
        let (options, server) = (options.clone(), server.to_owned());
        async move {
            if options.route.is_direct() && connector.tls.is_none() {
                connector.client.connect(&options.servers).await
            } else {
                forward::connect(&options, connector, &server).await
            }
        }
    };
    #[cfg(feature = "kerberos")]
    if let Some(ZookeeperCredentials::Kerberos(_)) = options.credentials {
        return super::kerberos::on_own_thread(connecting).await;
    }
    connecting.await
}

async fn auth_failure_message(options: &ConnectOptions) -> String {
    match &options.credentials {
        Some(ZookeeperCredentials::Digest(digest)) => digest_failure::diagnose(options, &digest.user).await,
        Some(ZookeeperCredentials::Kerberos(kerberos)) => format!(
            "{}: the servers rejected the Kerberos ticket of {}; check the clock skew between the hosts, \
             {}, and the servers' keytab and log",
            kerberos.login.origin,
            kerberos.login.name(),
            kerberos.service_name_key
        ),
        None => format!(
            "the servers require authentication; {}",
            digest_failure::CHECK_PASSWORD
        ),
    }
}

pub(super) fn connector(options: &ConnectOptions) -> Result<Connector, CaptureError> {
    let mut connector = Client::connector()
        .with_session_timeout(options.session_timeout)
        // Selects the form of a create request that all releases accept.
        .with_server_version(3, 4, 0)
        .with_fail_eagerly();
    match &options.credentials {
        Some(ZookeeperCredentials::Digest(digest)) => {
            connector = connector.with_sasl(SaslOptions::digest_md5(
                digest.user.clone(),
                digest.password.0.clone(),
            ));
        }
        #[cfg(feature = "kerberos")]
        Some(ZookeeperCredentials::Kerberos(kerberos)) => {
            connector =
                connector.with_sasl(SaslOptions::gssapi().with_username(kerberos.service_name.clone()));
        }
        #[cfg(not(feature = "kerberos"))]
        Some(ZookeeperCredentials::Kerberos(_)) => {
            return Err(ensemble_error(
                options,
                "this build does not support Kerberos".to_owned(),
            ));
        }
        None => {}
    }
    let tls = options.tls.as_ref().map(tls::config).transpose();
    let tls = tls.map_err(|problem| ensemble_error(options, problem))?;
    Ok(Connector {
        client: connector,
        tls: tls.map(TlsConnector::from),
    })
}

/// Applies the connection timeout to `connecting`. The time to open a tunnel does not count.
pub(super) async fn with_connection_timeout<T>(
    options: &ConnectOptions,
    connecting: impl Future<Output = Result<T, CaptureError>>,
) -> Result<T, CaptureError> {
    let opened = options.route.opened().await;
    opened.map_err(|error| ensemble_error(options, error.to_string()))?;
    let waited = options.connection_timeout;
    if let Ok(result) = timeout(waited, connecting).await {
        return result;
    }
    let probed = options.clone();
    let reasons =
        spawn_blocking(move || probe::diagnose(&probed.servers, probed.tls.as_ref(), &probed.route)).await;
    let reasons = reasons.unwrap_or_default();
    let problem = format!("no server could be reached within {waited:?}: {reasons}");
    Err(ensemble_error(options, problem))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn future_of_a_connection_is_small() {
        fn size<'a, F>(_: fn(&'a ConnectOptions, &'a Connector) -> F) -> usize {
            size_of::<F>()
        }
        assert!(size(connect) < 4096, "{} bytes", size(connect));
    }
}
