//! Reads the clients from every server of an ensemble.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;

use kraft_bridge_tunnel::Route;
use rayon::prelude::*;
use zookeeper_client::{Client, Error};

use super::{Clients, Server, parse};
use crate::capture::CaptureError;
use crate::zk::connect::{RECONNECT_BACKOFF, ensemble_error};
use crate::zk::session::{Session, await_response};
use crate::zk::{ConnectOptions, EnsembleUri, four_letter, live, open_sessions, probe};

/// Number of times that a server is read again while it counts more connections than it lists. The difference can
/// be a short connection, such as a health check.
const RETRIES: usize = 2;
/// The size of the smallest usual ensemble that is not standalone.
const REPLICATED_SERVERS_MIN: usize = 3;

impl Clients {
    /// Reads the ensemble's clients. Must not be called from an async runtime.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if the brokers' sessions cannot be read. A server that fails is part of the result.
    pub fn read(options: &ConnectOptions) -> Result<Clients, CaptureError> {
        let mut clients = Clients::default();
        let (closed, config) = live::runtime(options)?.block_on(async {
            let session = Session::open(options.clone()).await?;
            let id = session.client().session_id().0;
            let config = await_response(session.client(), clients.read_znodes(session.client())).await;
            session.close().await;
            config
                .map(|config| (id, config))
                .map_err(|error| ensemble_error(options, error.to_string()))
        })?;
        clients.own = open_sessions();
        let members = parse::members(&config);
        let addresses = clients.locate(options, &members);
        let read = |(address, host): (&SocketAddr, &String)| {
            let send = |command: &str| four_letter::send(*address, host, options, command);
            (address.to_string(), read_server(send))
        };
        clients.servers = addresses.par_iter().map(read).collect();
        for server in clients.servers.values_mut() {
            server.sessions.remove(&closed);
        }
        let expected = match members.len() {
            0 if clients.servers.values().any(|server| server.is_replicated) => REPLICATED_SERVERS_MIN,
            count => count,
        };
        if addresses.len() < expected {
            clients
                .gaps
                .push("the ensemble has more servers than the connect string lists".to_owned());
        }
        Ok(clients)
    }

    /// Reads the brokers' sessions. Returns the ensemble's configuration, which is empty before ZooKeeper 3.5.
    async fn read_znodes(&mut self, client: &Client) -> Result<String, Error> {
        let ids = match client.list_children("/brokers/ids").await {
            Err(Error::NoNode) => Vec::new(),
            ids => ids?,
        };
        for id in ids {
            let stat = client.check_stat(&format!("/brokers/ids/{id}")).await?;
            self.brokers.extend(stat.map(|stat| stat.ephemeral_owner));
        }
        match client.get_config().await {
            Err(Error::NoNode | Error::NoAuth) => Ok(String::new()),
            config => Ok(String::from_utf8_lossy(&config?.0).into_owned()),
        }
    }

    /// Returns the servers' addresses with their host names. The connect string need not list all `members`.
    fn locate(
        &mut self,
        options: &ConnectOptions,
        members: &[(&str, Option<u16>)],
    ) -> BTreeMap<SocketAddr, String> {
        let (route, mut addresses) = (&options.route, BTreeMap::new());
        // This normalizes the addresses.
        let servers = options
            .servers
            .parse()
            .map_or_else(|_| options.servers.clone(), |uri: EnsembleUri| uri.servers);
        for server in servers.split(',') {
            self.resolve(probe::host(server), probe::port(server), &mut addresses, route);
        }
        if addresses.len() < members.len()
            && let Some(usual_port) = addresses.keys().next().map(SocketAddr::port)
        {
            for &(host, port) in members {
                let port = port.filter(|_| options.tls.is_none()).unwrap_or(usual_port);
                self.resolve(host, port, &mut addresses, route);
            }
        }
        addresses
    }

    fn resolve(
        &mut self,
        host: &str,
        port: u16,
        addresses: &mut BTreeMap<SocketAddr, String>,
        route: &Route,
    ) {
        match route.resolve_blocking(host, port) {
            Ok(resolved) => {
                // A name can stand for several servers, but its IPv6 addresses repeat them.
                let (v4, v6): (Vec<_>, _) = resolved.into_iter().partition(SocketAddr::is_ipv4);
                for address in if v4.is_empty() { v6 } else { v4 } {
                    addresses.entry(address).or_insert_with(|| host.to_owned());
                }
            }
            Err(error) => self.gaps.push(format!("{host} cannot be resolved: {error}")),
        }
    }
}

/// Reads one server, to which `send` sends a four-letter command.
#[expect(
    clippy::disallowed_methods,
    reason = "no event signals that another client has disconnected"
)]
pub(super) fn read_server(send: impl Fn(&str) -> io::Result<String>) -> Server {
    let mut server = Server::default();
    for attempt in 0..=RETRIES {
        if attempt > 0 {
            std::thread::sleep(RECONNECT_BACKOFF);
        }
        if let Err(error) = read_connections(&send, &mut server) {
            server.gap = Some(error.to_string());
            return server;
        }
        if server.unlisted == 0 {
            break;
        }
    }
    // `dump` only adds evidence, so it need not be allowed.
    server.ephemerals = parse::ephemerals(&send("dump").unwrap_or_default());
    server
}

/// Compares `cons`, which lists the connections of one port, with `srvr`, which counts those of all ports.
fn read_connections(send: impl Fn(&str) -> io::Result<String>, server: &mut Server) -> io::Result<()> {
    let status = send("srvr")?;
    let count =
        parse::connection_count(&status).ok_or_else(|| io::Error::other("it is not serving requests"))?;
    let listed = send("cons").and_then(|response| {
        parse::connections(&response).ok_or_else(|| io::Error::other("its response to `cons` is malformed"))
    });
    let (listed, reason) = match listed {
        Ok(listed) => (
            listed,
            "`cons` omits the clients of the server's other port".to_owned(),
        ),
        // The command has a connection of its own.
        Err(error) => (vec![None], error.to_string()),
    };
    server.is_replicated = !status.contains("Mode: standalone");
    server.unlisted = count.saturating_sub(listed.len());
    server.gap = (server.unlisted > 0).then_some(reason);
    server.sessions = listed.into_iter().flatten().collect();
    Ok(())
}
