//! Opens a session through the tunnel to a container network.
//!
//! The ZooKeeper client opens its own sockets, so it gets a loopback address. It would verify the certificate
//! against that address, so the forwarder does TLS instead. It accepts only one Kerberos host name, so a session
//! stays with one server, and is replaced if that server fails.

use std::io;
use std::time::Duration;

use kraft_bridge_config::ClientTls;
use kraft_bridge_tunnel::{Forwarder, Route};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;
use zookeeper_client::{Client, Connector, Error};

use super::options::ConnectOptions;
use super::{probe, tls};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Makes one attempt to open a session with `server` (`host:port`).
pub(super) async fn connect(
    options: &ConnectOptions,
    connector: Connector,
    server: &str,
) -> Result<Client, Error> {
    #[cfg(feature = "kerberos")]
    let connector = match &options.credentials {
        Some(kraft_bridge_config::ZookeeperCredentials::Kerberos(kerberos)) => connector.with_sasl(
            zookeeper_client::SaslOptions::gssapi()
                .with_username(kerberos.service_name.clone())
                .with_hostname(probe::host(server).to_owned()),
        ),
        _ => connector,
    };
    let forwarder = forwarder(server, options.tls.as_ref(), options.route.clone())
        .map_err(|error| Error::UnexpectedError(format!("cannot forward to {server}: {error}")))?;
    let client = connector.connect(&forwarder.address().to_string()).await?;
    let mut states = client.state_watcher();
    tokio::spawn(async move {
        while !states.state().is_terminated() {
            states.changed().await;
        }
        drop(forwarder);
    });
    Ok(client)
}

fn forwarder(server: &str, tls: Option<&ClientTls>, route: Route) -> io::Result<Forwarder> {
    let (host, port) = (probe::host(server).to_owned(), probe::port(server));
    let name = ServerName::try_from(host.clone());
    let open = move || {
        let (host, route) = (host.clone(), route.clone());
        async move { io::Result::Ok(route.dial(&host, port, CONNECT_TIMEOUT).await?) }
    };
    let Some(tls) = tls else {
        return Forwarder::start(open);
    };
    let connector = TlsConnector::from(tls::config(tls).map_err(io::Error::other)?);
    let name = name.map_err(io::Error::other)?;
    Forwarder::start(move || {
        let (connector, name, socket) = (connector.clone(), name.clone(), open());
        async move { connector.connect(name, socket.await?).await }
    })
}
