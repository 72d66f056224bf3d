//! Blocking HTTP requests.

mod https;
mod tunnel;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_config::ClientTls;
use kraft_bridge_tunnel::Route;
use ureq::Agent;
use ureq::config::Config;
use ureq::unversioned::resolver::{DefaultResolver, Resolver};
use ureq::unversioned::transport::{Connector, TcpConnector};

use self::https::HttpsConnector;
use self::tunnel::Tunnel;
use crate::tls::{TlsError, connector};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The metrics of a broker with many partitions have tens of megabytes.
const BODY_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// Returns an agent for `https:` URLs if `tls` is given, and otherwise for `http:` URLs.
pub(crate) fn agent(config: Config, tls: Option<&ClientTls>, route: &Route) -> Result<Agent, TlsError> {
    if route.is_direct() {
        agent_with(config, tls, TcpConnector::default(), DefaultResolver::default())
    } else {
        agent_with(config, tls, Tunnel(route.clone()), Tunnel(route.clone()))
    }
}

fn agent_with(
    config: Config,
    tls: Option<&ClientTls>,
    tcp: impl Connector,
    resolver: impl Resolver,
) -> Result<Agent, TlsError> {
    let Some(tls) = tls else {
        return Ok(Agent::with_parts(config, tcp, resolver));
    };
    let https = HttpsConnector(Arc::clone(connector(tls)?.config()));
    Ok(Agent::with_parts(config, tcp.chain(https), resolver))
}

/// Returns the response to a GET, or to a POST of `json`. Trusts the system's CA certificates, and sends the
/// credentials in `url` with basic authentication.
///
/// # Errors
///
/// Fails unless a complete and successful response arrives within `timeout`.
pub fn fetch(url: &str, json: Option<&str>, timeout: Duration, route: &Route) -> io::Result<Vec<u8>> {
    let config = Agent::config_builder()
        .http_status_as_error(false)
        .max_redirects(0)
        .proxy(None)
        .timeout_connect(Some(CONNECT_TIMEOUT))
        .timeout_global(Some(timeout))
        .build();
    let tls = ClientTls {
        trust: None,
        identity: None,
        verify_host_name: true,
    };
    let agent = agent(config, url.starts_with("https:").then_some(&tls), route).map_err(io::Error::other)?;
    let response = match json {
        None => agent.get(url).call(),
        Some(json) => agent.post(url).content_type("application/json").send(json),
    };
    let response = response.map_err(|error| match error {
        // Its message repeats the URL, with the password.
        ureq::Error::BadUri(_) => io::Error::other("the URL is invalid"),
        error => error.into_io(),
    })?;
    if !response.status().is_success() {
        return Err(io::Error::other(format!(
            "the server responded with HTTP {}",
            response.status()
        )));
    }
    let body = response.into_body().into_with_config().limit(BODY_BYTES_MAX);
    body.read_to_vec().map_err(ureq::Error::into_io)
}
