//! The location, timeouts and retries of a token endpoint or a JWKS endpoint.

use std::time::Duration;

use kraft_bridge_tunnel::Route;

use crate::keystore::UNSUPPORTED_STORE_KEYS;
use crate::{ClientTls, ConfigError, FileRef, Properties, redacted_url};

/// Default connect timeout and read timeout. Kafka's default is to wait indefinitely.
const TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(10);

/// A token endpoint or a JWKS endpoint. Displayed as `KEY=URL`.
#[derive(Clone, Debug, derive_more::Display)]
#[display("{key}={}", redacted_url(url))]
pub struct OAuthEndpoint {
    /// The key that sets the URL.
    pub key: &'static str,
    /// The URL, which has no user name or password.
    pub url: String,
    /// The meaning of the URL.
    pub location: OAuthLocation,
    /// The route to the host.
    pub route: Route,
    /// `sasl.login.connect.timeout.ms`
    pub connect_timeout: Duration,
    /// `sasl.login.read.timeout.ms`
    pub read_timeout: Duration,
    /// Delay before the first retry. It doubles with each further one.
    pub backoff: Duration,
    /// Maximum delay between retries.
    pub backoff_max: Duration,
}

/// The resource behind an endpoint's URL.
#[derive(Clone, Debug)]
pub enum OAuthLocation {
    /// An `http:` URL.
    Http,
    /// An `https:` URL, with the `ssl.*` options of the JAAS entry.
    Https(Box<ClientTls>),
    /// A `file:` URL.
    File(FileRef),
}

/// The configuration keys of one endpoint.
#[derive(Clone, Copy)]
pub(super) struct EndpointKeys {
    pub(super) url: &'static str,
    pub(super) backoff: &'static str,
    pub(super) backoff_max: &'static str,
}

impl OAuthEndpoint {
    /// Parses an endpoint's keys. `options` are those of the JAAS entry.
    pub(super) fn decode(
        properties: &Properties,
        options: &Properties,
        keys: EndpointKeys,
    ) -> Result<OAuthEndpoint, ConfigError> {
        let url = properties.string(keys.url)?;
        let url = url.ok_or_else(|| {
            properties.missing(keys.url, "set it to the URL of the identity provider's endpoint")
        })?;
        Ok(OAuthEndpoint {
            key: keys.url,
            url: url.to_owned(),
            location: location(properties, options, keys.url, url)?,
            route: properties.view().route.clone(),
            connect_timeout: properties.millis("sasl.login.connect.timeout.ms", TIMEOUT)?,
            read_timeout: properties.millis("sasl.login.read.timeout.ms", TIMEOUT)?,
            backoff: properties.millis(keys.backoff, BACKOFF)?,
            backoff_max: properties.millis(keys.backoff_max, BACKOFF_MAX)?,
        })
    }
}

fn location(
    properties: &Properties,
    options: &Properties,
    key: &'static str,
    url: &str,
) -> Result<OAuthLocation, ConfigError> {
    let (scheme, rest) = url.split_once(':').unwrap_or_default();
    let (authority, path) = match rest.strip_prefix("//") {
        Some(rest) => rest.split_at(rest.find('/').unwrap_or(rest.len())),
        None => ("", rest),
    };
    if authority.contains('@') {
        return Err(properties.invalid_secret(key, "remove the user name and password from the URL"));
    }
    match (scheme.to_ascii_lowercase().as_str(), authority) {
        ("file", "" | "localhost") if path.starts_with('/') => {
            Ok(OAuthLocation::File(properties.view_of(key).file(path)))
        }
        ("http", host) if !host.is_empty() => Ok(OAuthLocation::Http),
        ("https", host) if !host.is_empty() => Ok(OAuthLocation::Https(Box::new(https(options)?))),
        _ => Err(properties.invalid(key, "expected https://HOST/PATH, http://HOST/PATH or file:/PATH")),
    }
}

fn https(options: &Properties) -> Result<ClientTls, ConfigError> {
    let mut unsupported = UNSUPPORTED_STORE_KEYS.into_iter();
    if let Some((key, hint)) = unsupported.find(|(key, _)| options.get(key).is_some()) {
        return Err(options.invalid_secret(key, hint));
    }
    Ok(ClientTls {
        // Kafka's HTTP client also verifies it, whatever `ssl.endpoint.identification.algorithm` is.
        verify_host_name: true,
        ..ClientTls::decode(options)?
    })
}
