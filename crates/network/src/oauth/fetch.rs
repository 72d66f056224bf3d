//! Blocking requests to a token endpoint or a JWKS endpoint.

use std::io::Read;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use kraft_bridge_config::oauth::{ClientCredentialsGrant, OAuthEndpoint, OAuthLocation};
use ureq::http::StatusCode;
use ureq::{Agent, Timeout};

use crate::http::agent;
use crate::tls::{describe_tls_error, tls_error};

/// Maximum size of a response or a file. Tokens and key sets have a few kilobytes.
const DOCUMENT_BYTES_MAX: u64 = 256 * 1024;

const CHECK_SECRET: &str = "check clientId and clientSecret in sasl.jaas.config, or \
     sasl.oauthbearer.client.credentials.client.id and sasl.oauthbearer.client.credentials.client.secret";
/// The error codes of RFC 6749, 5.2, with their fixes. Other text in a response could repeat the secret.
const GRANT_ERRORS: [(&str, &str); 4] = [
    ("invalid_client", CHECK_SECRET),
    ("unauthorized_client", CHECK_SECRET),
    (
        "invalid_scope",
        "check scope in sasl.jaas.config, or sasl.oauthbearer.scope",
    ),
    (
        "unsupported_grant_type",
        "enable the client credentials grant for this client",
    ),
];

/// A failure to get a token or a key set.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{endpoint}: {problem}")]
pub struct EndpointError {
    /// The endpoint, as `KEY=URL`.
    endpoint: String,
    problem: String,
    /// Whether a retry with the same configuration would fail again.
    pub(crate) is_permanent: bool,
}

impl EndpointError {
    pub(super) fn transient(endpoint: &OAuthEndpoint, problem: impl Into<String>) -> EndpointError {
        EndpointError {
            endpoint: endpoint.to_string(),
            problem: problem.into(),
            is_permanent: false,
        }
    }

    pub(super) fn permanent(endpoint: &OAuthEndpoint, problem: impl Into<String>) -> EndpointError {
        EndpointError {
            is_permanent: true,
            ..EndpointError::transient(endpoint, problem)
        }
    }
}

/// Returns the endpoint's document: the file, the response to `grant`, or without a grant that to a GET.
pub(super) fn fetch(
    endpoint: &OAuthEndpoint,
    grant: Option<&ClientCredentialsGrant>,
) -> Result<Vec<u8>, EndpointError> {
    let config = Agent::config_builder()
        .http_status_as_error(false)
        // The secret must reach only the configured host. Kafka does not read `HTTPS_PROXY` either.
        .max_redirects(0)
        .proxy(None)
        .timeout_connect(Some(endpoint.connect_timeout))
        .timeout_recv_response(Some(endpoint.read_timeout))
        .timeout_global(Some(endpoint.connect_timeout + endpoint.read_timeout))
        .build();
    let tls = match &endpoint.location {
        OAuthLocation::File(file) => {
            let file = file
                .open()
                .map_err(|error| EndpointError::transient(endpoint, error.source.to_string()))?;
            return read_bounded(endpoint, file);
        }
        OAuthLocation::Http => None,
        OAuthLocation::Https(tls) => Some(&**tls),
    };
    let agent = agent(config, tls, &endpoint.route)
        .map_err(|error| EndpointError::permanent(endpoint, error.to_string()))?;
    let response = match grant {
        None => agent.get(&endpoint.url).call(),
        Some(grant) => {
            let scope = grant.scope.as_deref().map(|scope| ("scope", scope));
            let request = agent.post(&endpoint.url).header("Accept", "application/json");
            let request = request.header("Authorization", basic_authorization(grant));
            request.send_form([("grant_type", "client_credentials")].into_iter().chain(scope))
        }
    };
    let (head, body) = response
        .map_err(|error| request_error(endpoint, &error))?
        .into_parts();
    let body = read_bounded(endpoint, body.into_reader())?;
    if head.status.is_success() {
        Ok(body)
    } else {
        Err(status_error(endpoint, head.status, grant.map(|_| &*body)))
    }
}

fn read_bounded(endpoint: &OAuthEndpoint, reader: impl Read) -> Result<Vec<u8>, EndpointError> {
    let mut document = Vec::new();
    let mut reader = reader.take(DOCUMENT_BYTES_MAX + 1);
    match reader.read_to_end(&mut document) {
        Err(error) => Err(EndpointError::transient(
            endpoint,
            format!("reading failed ({error})"),
        )),
        Ok(_) if reader.limit() == 0 => Err(EndpointError::permanent(
            endpoint,
            format!("the content exceeds {DOCUMENT_BYTES_MAX} bytes; check the URL"),
        )),
        Ok(_) => Ok(document),
    }
}

/// Returns the value of the `Authorization` header (RFC 6749, 2.3.1).
fn basic_authorization(grant: &ClientCredentialsGrant) -> String {
    let encode = if grant.is_url_encoded {
        url_encode
    } else {
        str::to_owned
    };
    let pair = format!("{}:{}", encode(&grant.client_id), encode(&grant.client_secret.0));
    format!("Basic {}", BASE64_STANDARD.encode(pair))
}

/// Encodes like Java's `URLEncoder`.
fn url_encode(text: &str) -> String {
    let encode = |byte: u8| match byte {
        b' ' => "+".to_owned(),
        _ if byte.is_ascii_alphanumeric() || b".-*_".contains(&byte) => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    text.bytes().map(encode).collect()
}

fn request_error(endpoint: &OAuthEndpoint, error: &ureq::Error) -> EndpointError {
    let problem = match error {
        ureq::Error::Io(error) => match tls_error(error) {
            Some(tls) => {
                let problem = format!(
                    "TLS negotiation failed: {}; the trust store for this URL is the option \
                     ssl.truststore.location in sasl.jaas.config",
                    describe_tls_error(&tls)
                );
                return EndpointError::permanent(endpoint, problem);
            }
            None => format!("the endpoint is unreachable ({error})"),
        },
        ureq::Error::Timeout(Timeout::Connect) => {
            "connecting timed out (sasl.login.connect.timeout.ms)".to_owned()
        }
        ureq::Error::Timeout(_) => "the request timed out (sasl.login.read.timeout.ms)".to_owned(),
        error => format!("the request failed ({error})"),
    };
    EndpointError::transient(endpoint, problem)
}

/// Describes an HTTP error. `grant_response` is the body, if the request was for a token.
fn status_error(
    endpoint: &OAuthEndpoint,
    status: StatusCode,
    grant_response: Option<&[u8]>,
) -> EndpointError {
    let problem = format!("the endpoint responded with HTTP {status}");
    if status.is_server_error()
        || [StatusCode::REQUEST_TIMEOUT, StatusCode::TOO_MANY_REQUESTS].contains(&status)
    {
        return EndpointError::transient(endpoint, problem);
    }
    let json = grant_response.and_then(|body| serde_json::from_slice::<serde_json::Value>(body).ok());
    let known = json.and_then(|json| GRANT_ERRORS.into_iter().find(|(code, _)| json["error"] == *code));
    let problem = match known {
        Some((code, fix)) => format!("{problem} ({code}); {fix}"),
        None if grant_response.is_some() && status == StatusCode::UNAUTHORIZED => {
            format!("{problem}; {CHECK_SECRET}")
        }
        None => format!("{problem}; check the URL"),
    };
    EndpointError::permanent(endpoint, problem)
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::Secret;

    use super::*;

    #[test]
    fn credentials_are_url_encoded_only_on_request() {
        for (is_url_encoded, expected) in [(false, "a b:c+é*"), (true, "a+b:c%2B%C3%A9*")] {
            let grant = ClientCredentialsGrant {
                client_id: "a b".to_owned(),
                client_secret: Secret("c+é*".to_owned()),
                scope: None,
                is_url_encoded,
            };
            assert_eq!(
                basic_authorization(&grant),
                format!("Basic {}", BASE64_STANDARD.encode(expected))
            );
        }
    }
}
