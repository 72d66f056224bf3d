//! Takes connections, each into a task of its own.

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

use super::connection::{Shared, serve};
use super::connection_quotas::{Place, Places};
use super::log::Log;
use super::memory_pool::Budget;
use super::{Handler, ServerError, versions};
use crate::tls::server;

/// How long to wait after the system would not give a connection, for lack of file descriptors say.
const PAUSE: Duration = Duration::from_millis(100);

/// A listener that is open until this is dropped, and its connections with it.
#[derive(Debug)]
pub struct Server {
    address: SocketAddr,
    _accepting: JoinSet<()>,
}

impl Server {
    /// Opens a listener. Must be called from within an asynchronous runtime.
    ///
    /// # Errors
    ///
    /// [`ServerError`] when the address is taken, or a store is of no use.
    pub async fn bind<H: Handler>(config: ListenerConfig, handler: Arc<H>) -> Result<Server, ServerError> {
        let acceptor = |tls| server::renewed_acceptor(&config.name, tls);
        let tls = config.tls.as_ref().map(acceptor).transpose();
        let tls = tls.map_err(|source| ServerError::Store {
            listener: config.name.clone(),
            source,
        })?;
        let (address, listeners) = listen(&config).await.map_err(|source| ServerError::Bind {
            listener: config.name.clone(),
            address: format!("{}:{}", config.host.as_deref().unwrap_or(""), config.port),
            source,
        })?;
        let served = versions::served(handler.apis());
        let shared = Shared {
            log: Arc::new(Log::new(&config.name)),
            budget: Budget::new(config.limits.requests_bytes_max),
            config,
            tls,
            handler,
            served,
        };
        let mut accepting = JoinSet::new();
        let door = Arc::new(Door::new(shared));
        for listener in listeners {
            accepting.spawn(Arc::clone(&door).accept(listener));
        }
        Ok(Server {
            address,
            _accepting: accepting,
        })
    }

    /// Where it listens; one of the addresses if its host has several.
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

/// How many connections the system lets one of so many listeners have, and leave half the process's files to the log.
fn connections_by_files(listeners: usize) -> usize {
    usize::try_from(take_files() / 2).unwrap_or(usize::MAX) / listeners
}

/// How many files this process may open: as JVMs do, it takes all that it can have. What it is given at first, often 1024, is
/// little for a hundred brokers, each of which has several connections.
fn take_files() -> u64 {
    let limit = getrlimit(Resource::Nofile);
    let all = Rlimit {
        current: limit.maximum,
        ..limit
    };
    let files = match setrlimit(Resource::Nofile, all) {
        Ok(()) => limit.maximum,
        Err(_) => limit.current,
    };
    files.unwrap_or(u64::MAX)
}

/// Listens at every address of the host, since brokers try those of one kind only: of a host with both, those of IPv4.
async fn listen(config: &ListenerConfig) -> io::Result<(SocketAddr, Vec<TcpListener>)> {
    let addresses = addresses(config).await?;
    let mut port = config.port;
    let mut listeners = Vec::new();
    let mut problem = None;
    for mut address in addresses {
        address.set_port(port);
        match TcpListener::bind(address).await {
            Ok(listener) => {
                let address = listener.local_addr()?;
                tracing::info!(listener = config.name, %address, "listening");
                port = address.port();
                listeners.push((address, listener));
            }
            Err(error) => {
                tracing::debug!(listener = config.name, %address, %error, "not listening there");
                problem = Some(error);
            }
        }
    }
    let (addresses, listeners): (Vec<_>, Vec<_>) = listeners.into_iter().unzip();
    match (addresses.first(), problem) {
        (Some(first), _) => Ok((*first, listeners)),
        (None, Some(problem)) => Err(problem),
        (None, None) => Err(io::Error::new(io::ErrorKind::NotFound, "the host has no address")),
    }
}

/// All interfaces are one address where the system has IPv6 take in IPv4 as well, and two where it does not.
async fn addresses(config: &ListenerConfig) -> io::Result<Vec<SocketAddr>> {
    let all = [
        SocketAddr::from((Ipv6Addr::UNSPECIFIED, 0)),
        (Ipv4Addr::UNSPECIFIED, 0).into(),
    ];
    let Some(host) = &config.host else {
        return Ok(all.into());
    };
    let addresses: BTreeSet<_> = lookup_host((host.as_str(), config.port)).await?.collect();
    match addresses.iter().any(|address| address.ip().is_unspecified()) {
        true => Ok(all.into()),
        false => Ok(addresses.into_iter().collect()),
    }
}

/// What a task that takes connections knows.
struct Door<H> {
    shared: Arc<Shared<H>>,
    places: Arc<Places>,
}

impl<H: Handler> Door<H> {
    fn new(shared: Shared<H>) -> Door<H> {
        let limits = shared.config.limits;
        Door {
            shared: Arc::new(shared),
            places: Places::new(
                limits.connections_max.min(connections_by_files(limits.listeners)),
                limits.connections_per_address_max,
            ),
        }
    }

    async fn accept(self: Arc<Self>, listener: TcpListener) {
        let mut connections = JoinSet::new();
        loop {
            tokio::select! {
                accepted = listener.accept() => match accepted {
                    Ok((socket, peer)) => self.admit(&mut connections, socket, peer),
                    Err(error) => {
                        let log = &self.shared.log;
                        log.complain(log.nobody(), &format!("can't be taken in: {error}"));
                        sleep(PAUSE).await;
                    }
                },
                Some(ended) = connections.join_next() => if let Err(error) = ended {
                    tracing::error!(listener = self.shared.config.name, %error, "a connection's task failed");
                }
            }
        }
    }

    /// Gives a connection its task, or hangs up if there is no place.
    fn admit(&self, connections: &mut JoinSet<()>, socket: TcpStream, peer: SocketAddr) {
        match self.places.take(peer.ip().to_canonical()) {
            Ok(place) => {
                let shared = Arc::clone(&self.shared);
                connections.spawn(attend(socket, peer, place, shared));
            }
            Err(full) => self.shared.log.complain(peer, &full.to_string()),
        }
    }
}

async fn attend<H: Handler>(socket: TcpStream, peer: SocketAddr, place: Place, shared: Arc<Shared<H>>) {
    let closed = serve(socket, peer, place, &shared).await;
    shared.log.tell(peer, &closed);
}
