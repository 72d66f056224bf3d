//! Network address of a broker or controller.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

/// The host and port of a listener, written as `host:port` or `[ipv6]:port`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Endpoint {
    /// Host name or IP address. IPv6 addresses have no brackets.
    pub host: String,
    /// TCP port.
    pub port: u16,
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

crate::serde_as_text!(Endpoint);

/// Returns true if `host` is `localhost` or a loopback address.
pub fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// Error for a string that is not an [`Endpoint`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected host:port")]
pub struct ParseEndpointError;

impl FromStr for Endpoint {
    type Err = ParseEndpointError;

    fn from_str(text: &str) -> Result<Endpoint, ParseEndpointError> {
        let (host, port) = text.rsplit_once(':').ok_or(ParseEndpointError)?;
        let host = match host.strip_prefix('[') {
            Some(rest) => rest.strip_suffix(']').ok_or(ParseEndpointError)?,
            None if host.contains(':') => return Err(ParseEndpointError),
            None => host,
        };
        if host.is_empty() {
            return Err(ParseEndpointError);
        }
        Ok(Endpoint {
            host: host.to_owned(),
            port: port.parse().map_err(|_| ParseEndpointError)?,
        })
    }
}
