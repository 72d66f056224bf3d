//! Opens a session through loopback forwarders: for TLS, and for the tunnel to a container network.
//!
//! The ZooKeeper client opens its own sockets and accepts no certificate verifier. It therefore gets a loopback
//! address for each server, and the forwarder behind it does TLS.

use std::io;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_config::ZookeeperCredentials;
use kraft_bridge_tunnel::{Forwarder, Route};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;
use zookeeper_client::{Client, Error};

use super::connect::Connector;
use super::options::ConnectOptions;
use super::probe;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Makes one attempt to open a session. With Kerberos or a tunnel, the session stays with `server` (`host:port`),
/// and is replaced if that server fails.
pub(super) async fn connect(
    options: &ConnectOptions,
    connector: Connector,
    server: &str,
) -> Result<Client, Error> {
    let Connector { client, tls } = connector;
    let (client, servers) = match &options.credentials {
        // The client accepts only one host name for the service principal.
        #[cfg(feature = "kerberos")]
        Some(ZookeeperCredentials::Kerberos(kerberos)) => {
            let sasl = zookeeper_client::SaslOptions::gssapi()
                .with_username(kerberos.service_name.clone())
                .with_hostname(probe::host(server).to_owned());
            (client.with_sasl(sasl), server)
        }
        None | Some(ZookeeperCredentials::Digest(_)) if options.route.is_direct() => {
            (client, options.servers.as_str())
        }
        _ => (client, server),
    };
    let start = |server: &str| {
        forwarder(server.trim(), tls.clone(), options.route.clone())
            .map_err(|error| Error::UnexpectedError(format!("cannot forward to {server}: {error}")))
    };
    let forwarders: Vec<Forwarder> = servers.split(',').map(start).try_collect()?;
    let addresses = forwarders.iter().map(Forwarder::address).join(",");
    let client = client.connect(&addresses).await?;
    let mut states = client.state_watcher();
    tokio::spawn(async move {
        while !states.state().is_terminated() {
            states.changed().await;
        }
        drop(forwarders);
    });
    Ok(client)
}

fn forwarder(server: &str, tls: Option<TlsConnector>, route: Route) -> io::Result<Forwarder> {
    let (host, port) = (probe::host(server).to_owned(), probe::port(server));
    let name = ServerName::try_from(host.clone());
    let open = move || {
        let (host, route) = (host.clone(), route.clone());
        async move {
            let socket = route.dial(&host, port, CONNECT_TIMEOUT).await?;
            // A request is forwarded in chunks, and the last one must not wait for an acknowledgement.
            socket.set_nodelay(true)?;
            io::Result::Ok(socket)
        }
    };
    let Some(connector) = tls else {
        return Forwarder::start(open);
    };
    let name = name.map_err(io::Error::other)?;
    Forwarder::start(move || {
        let (connector, name, socket) = (connector.clone(), name.clone(), open());
        async move { connector.connect(name, socket.await?).await }
    })
}
