//! Quorum URIs, which list controller listeners: `kafka://host1:9093,host2:9093`.

use std::str::FromStr;

use itertools::Itertools;
use kraft_bridge_protocol::endpoint::Endpoint;

/// Prefix of a quorum URI.
pub const SCHEME: &str = "kafka://";

/// The addresses of some or all controllers of a quorum, parsed from `kafka://host1:9093,host2:9093`.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{SCHEME}{}", servers.iter().join(","))]
pub struct QuorumUri {
    /// At least one address, in the order given.
    pub servers: Vec<Endpoint>,
}

/// An error parsing a quorum URI.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "invalid quorum URI {text:?}: {problem}; expected controller listeners, as in \
     kafka://host1:9093,host2:9093"
)]
pub struct QuorumUriError {
    text: String,
    problem: &'static str,
}

impl FromStr for QuorumUri {
    type Err = QuorumUriError;

    fn from_str(text: &str) -> Result<QuorumUri, QuorumUriError> {
        let rest = text.trim();
        let rest = rest.strip_prefix(SCHEME).unwrap_or(rest);
        if rest.contains('@') {
            // A password in the URI would be visible in the process list.
            return Err(QuorumUriError {
                text: format!("{SCHEME}[redacted]"),
                problem: "credentials belong in the client properties file",
            });
        }
        let servers = rest.trim_end_matches('/').split(',').map(|server| {
            let endpoint: Endpoint = server.trim().parse().ok()?;
            (endpoint.port > 0).then_some(endpoint)
        });
        match servers.collect::<Option<Vec<_>>>() {
            Some(servers) => Ok(QuorumUri { servers }),
            None => Err(QuorumUriError {
                text: text.to_owned(),
                problem: "each server must be host:port",
            }),
        }
    }
}

/// Returns the endpoint that a response names; `None` if the port is out of range.
pub fn reported_endpoint(host: &str, port: i32) -> Option<Endpoint> {
    let (host, port) = (host.to_owned(), port.try_into().ok()?);
    Some(Endpoint { host, port })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn display_round_trips() {
        for text in ["kafka://a:9093", "kafka://a:9093,b.example:1,[::1]:9093"] {
            assert_eq!(text.parse::<QuorumUri>().unwrap().to_string(), text);
        }
        let loose: QuorumUri = "a:1, b:2/".parse().unwrap();
        assert_eq!(loose.to_string(), "kafka://a:1,b:2");
    }

    #[test]
    fn malformed_uri_is_rejected() {
        for text in [
            "kafka://",
            "kafka://a",
            "kafka://a:0",
            "kafka://a:1,,b:2",
            "kafka://::1",
            "kafka://a:1/topic",
        ] {
            let error = text.parse::<QuorumUri>().unwrap_err();
            assert_eq!(error.problem, "each server must be host:port", "{text}");
        }
    }

    #[test]
    fn credentials_are_rejected_and_redacted() {
        let error = "kafka://alice:open-sesame@a:9093"
            .parse::<QuorumUri>()
            .unwrap_err();
        assert!(!error.to_string().contains("open-sesame"), "{error}");
    }
}
