//! Accepts connections and spawns a task for each.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_config::ListenerConfig;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::connection::{ListenerState, serve};
use super::connection_quotas::{ConnectionQuotas, ConnectionSlot};
use super::log::ListenerLog;
use super::memory_pool::MemoryPool;
use super::{ListenerError, RequestHandler, versions};
use crate::oauth::TokenValidator;
use crate::tls::server;

/// Backoff after a failed accept, for example when file descriptors run out.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// An open listener. Dropping it closes the listener and its connections.
#[derive(Debug)]
pub struct SocketServer {
    address: SocketAddr,
    _accepting: JoinSet<()>,
}

impl SocketServer {
    /// Opens a listener. Must be called on a tokio runtime.
    ///
    /// # Errors
    ///
    /// [`ListenerError`] if the address cannot be bound, a store is invalid or the JWKS endpoint fails.
    pub async fn bind<H: RequestHandler>(
        config: ListenerConfig,
        handler: Arc<H>,
    ) -> Result<SocketServer, ListenerError> {
        let tls_acceptor = |tls| server::reloading_acceptor(&config.name, tls);
        let tls = config.tls.as_ref().map(tls_acceptor).transpose();
        let tls = tls.map_err(|source| ListenerError::Store {
            listener: config.name.clone(),
            source,
        })?;
        let tokens = token_validator(&config).await?;
        let (address, listeners) = listen(&config).await.map_err(|source| ListenerError::Bind {
            listener: config.name.clone(),
            address: format!("{}:{}", config.host.as_deref().unwrap_or(""), config.port),
            source,
        })?;
        let served = versions::served(handler.apis());
        let limits = config.limits;
        let files_max = connections_max_from_file_limit(limits.listener_count);
        let quotas = ConnectionQuotas::new(
            limits.connections_max.min(files_max),
            limits.connections_per_address_max,
        );
        let shared = Arc::new(ListenerState {
            log: Arc::new(ListenerLog::new(&config.name)),
            memory_pool: MemoryPool::new(limits.queued_bytes_max),
            config,
            tls,
            tokens,
            handler,
            served,
        });
        let mut accepting = JoinSet::new();
        for listener in listeners {
            accepting.spawn(accept(listener, Arc::clone(&quotas), Arc::clone(&shared)));
        }
        Ok(SocketServer {
            address,
            _accepting: accepting,
        })
    }

    /// Returns the bound address, or the first one if the host has several.
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

/// Loads the signing keys, if the listener accepts OAUTHBEARER.
async fn token_validator(config: &ListenerConfig) -> Result<Option<Arc<TokenValidator>>, ListenerError> {
    let Some(oauth) = config.sasl.as_ref().and_then(|sasl| sasl.oauth.as_ref()) else {
        return Ok(None);
    };
    let validator = TokenValidator::start(oauth)
        .await
        .map_err(|source| ListenerError::SigningKeys {
            listener: config.name.clone(),
            source,
        })?;
    Ok(Some(Arc::new(validator)))
}

/// Returns each listener's share of half the open file limit. The other half is reserved for the log.
fn connections_max_from_file_limit(listeners: usize) -> usize {
    usize::try_from(raise_file_limit() / 2).unwrap_or(usize::MAX) / listeners
}

/// Raises the open file limit to the hard limit, as the JVM does, and returns it. The usual soft limit of
/// 1024 is too low for a hundred brokers with several connections each.
fn raise_file_limit() -> u64 {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit {
        current: limit.maximum,
        ..limit
    };
    let files = match setrlimit(Resource::Nofile, raised) {
        Ok(()) => limit.maximum,
        Err(_) => limit.current,
    };
    files.unwrap_or(u64::MAX)
}

/// Binds every address of the host, since brokers try only one address family (IPv4 if both exist).
async fn listen(config: &ListenerConfig) -> io::Result<(SocketAddr, Vec<TcpListener>)> {
    let addresses = addresses(config).await?;
    let mut port = config.port;
    let mut listeners = Vec::new();
    let mut last_error = io::Error::new(io::ErrorKind::NotFound, "the host name resolves to no address");
    for mut address in addresses {
        address.set_port(port);
        match TcpListener::bind(address).await {
            Ok(listener) => {
                let address = listener.local_addr()?;
                tracing::info!(listener = config.name, %address, "Listening for connections");
                port = address.port();
                listeners.push(listener);
            }
            Err(error) => {
                tracing::debug!(listener = config.name, %address, %error, "Failed to bind address");
                last_error = error;
            }
        }
    }
    let address = listeners.first().ok_or(last_error)?.local_addr()?;
    Ok((address, listeners))
}

/// Resolves the addresses to bind. A wildcard yields both families, since not every system has dual-stack
/// sockets.
async fn addresses(config: &ListenerConfig) -> io::Result<Vec<SocketAddr>> {
    let wildcards = [
        SocketAddr::from((Ipv6Addr::UNSPECIFIED, 0)),
        (Ipv4Addr::UNSPECIFIED, 0).into(),
    ];
    let Some(host) = &config.host else {
        return Ok(wildcards.into());
    };
    let addresses: BTreeSet<_> = lookup_host((host.as_str(), config.port)).await?.collect();
    if addresses.iter().any(|address| address.ip().is_unspecified()) {
        Ok(wildcards.into())
    } else {
        Ok(addresses.into_iter().collect())
    }
}

/// Spawns a task for each connection, or closes it if a connection limit is reached.
async fn accept<H: RequestHandler>(
    listener: TcpListener,
    quotas: Arc<ConnectionQuotas>,
    shared: Arc<ListenerState<H>>,
) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((socket, peer)) => match quotas.acquire(peer.ip().to_canonical()) {
                    Ok(slot) => {
                        connections.spawn(run_connection(socket, peer, slot, Arc::clone(&shared)));
                    }
                    Err(error) => shared.log.warn(peer, &error.to_string()),
                },
                Err(error) => {
                    let unknown_peer = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0));
                    shared.log.warn(unknown_peer, &format!("failed to accept a connection: {error}"));
                    sleep(ACCEPT_BACKOFF).await;
                }
            },
            Some(joined) = connections.join_next() => if let Err(error) = joined {
                tracing::error!(listener = shared.config.name, %error, "Connection task failed");
            }
        }
    }
}

async fn run_connection<H: RequestHandler>(
    socket: TcpStream,
    peer: SocketAddr,
    slot: ConnectionSlot,
    shared: Arc<ListenerState<H>>,
) {
    let reason = serve(socket, peer, slot, &shared).await;
    shared.log.connection_closed(peer, &reason);
}
