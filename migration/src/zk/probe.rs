//! Diagnoses a failure to open a session by trying TCP connections and TLS handshakes.

use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_config::ClientTls;
use kraft_bridge_tunnel::{DialError, Route};

use super::tls;
use super::uri::DEFAULT_PORT;

/// Connect timeout per address.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const NO_SESSION: &str = "accepts connections but opens no session: check that both sides use TLS or neither \
    does, that it trusts the client certificate, that it has a quorum, and on ZooKeeper 3.4 that the SASL \
    password is correct";

/// Returns a diagnosis for each of `servers` (`host1:2181,host2:2181`). Blocks for a few seconds at most.
pub(crate) fn diagnose(servers: &str, tls: Option<&ClientTls>, route: &Route) -> String {
    let describe = |server| format!("{server} {}", probe(server, tls, route));
    servers.split(',').map(describe).join("; ")
}

/// Returns the host of `host:port`, without the brackets of an IPv6 address.
pub(super) fn host(server: &str) -> &str {
    let host = server.rsplit_once(':').map_or(server, |(host, _)| host);
    host.trim_matches(['[', ']'])
}

/// Returns the port of `host:port`, or the default port.
pub(super) fn port(server: &str) -> u16 {
    let port = server.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
    port.unwrap_or(DEFAULT_PORT)
}

fn probe(server: &str, tls: Option<&ClientTls>, route: &Route) -> String {
    match route.dial_blocking(host(server), port(server), CONNECT_TIMEOUT) {
        Ok(socket) => {
            let rejection = tls.and_then(|tls| tls::diagnose(tls, socket, host(server)));
            rejection.unwrap_or_else(|| NO_SESSION.to_owned())
        }
        Err(DialError::Resolve(error)) => format!("cannot be resolved ({error})"),
        Err(DialError::Connect(error)) => format!("does not accept connections ({error})"),
        Err(error @ DialError::Tunnel(_)) => format!("was not checked ({error})"),
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn diagnosis_distinguishes_open_and_closed_ports() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let open = listener.local_addr().unwrap().to_string();
        let closed = TcpListener::bind("127.0.0.1:0")
            .unwrap()
            .local_addr()
            .unwrap()
            .to_string();
        let text = diagnose(&format!("{open},{closed}"), None, &Route::DIRECT);
        let (first, second) = text.split_once("; ").unwrap();
        assert!(
            first.starts_with(&open) && first.contains("accepts connections"),
            "{text}"
        );
        assert!(
            second.starts_with(&closed) && second.contains("does not accept connections"),
            "{text}"
        );
    }
}
