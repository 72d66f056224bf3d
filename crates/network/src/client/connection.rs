//! A connection to one server, with TLS and SASL as configured and one request in flight.
//!
//! ```text
//!  TCP ─▶ [TLS] ─▶ ApiVersions ─▶ [SaslHandshake, SaslAuthenticate …] ─▶ requests
//! ```
//!
//! Only the TCP connect has a built-in timeout. The caller applies all others with [`with_timeout`] and drops
//! the connection when one expires.
//!
//! Source: the protocol guide; KIP-511 (ApiVersions and its fallback).

use std::net::IpAddr;
use std::time::Duration;

use bytes::Bytes;
use kraft_bridge_config::kerberos::TICKET_TIMEOUT;
use kraft_bridge_config::{ClientConfig, ClientTls, SaslCredentials};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::messages::EncodeError;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ApiVersionsRequest, ApiVersionsResponse, ErrorCode, FetchSnapshotRequest,
    Request, decode_response, request_frame,
};
use kraft_bridge_tunnel::Route;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;

use super::sasl::authenticate;
use crate::error::ConnectionError;
use crate::stream::{
    BROKER_RESPONSE_BYTES_MAX, BoxedStream, CONTROLLER_RESPONSE_BYTES_MAX, open_stream, read_frame,
};
use crate::tls::{TlsError, connector, reloading_connector};

/// ApiVersions version that is tried first, the lowest that lists features whose minimum level is 0.
const API_VERSIONS_MAX: i16 = 4;
/// Lowest ApiVersions version that lists features. Every release with KRaft supports it.
const API_VERSIONS_MIN: i16 = 3;
/// TCP connect timeout, as in the Java client (`socket.connection.setup.timeout.ms`). A host that was down
/// only sees the next attempt.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for the steps that precede the wait for a ticket or a token, plus the longer of those waits.
const CREDENTIALS_TIMEOUT: Duration = Duration::from_secs(2).saturating_add(TICKET_TIMEOUT);
/// Share of the SASL session lifetime after which to reconnect. A request in flight at expiry gets no
/// response.
const SESSION_USAGE_PERCENT: u32 = 85;

/// Settings for opening connections.
#[derive(Clone)]
pub struct ConnectionSettings {
    pub(super) client_id: String,
    /// `request.timeout.ms`: how long to wait for a response.
    pub request_timeout: Duration,
    /// Whether to reject a server that is not a controller.
    pub requires_controller: bool,
    /// The address to connect to, whatever the server's host; `None` to resolve the host. TLS still verifies the host.
    pub address: Option<IpAddr>,
    tls: Option<watch::Receiver<TlsConnector>>,
    credentials: Option<SaslCredentials>,
    /// The route to the servers.
    pub route: Route,
}

impl ConnectionSettings {
    /// Loads the configured key store and trust store.
    ///
    /// # Errors
    ///
    /// [`TlsError`] naming the invalid store.
    pub fn new(config: &ClientConfig) -> Result<ConnectionSettings, TlsError> {
        ConnectionSettings::with_connector(config, |tls| Ok(watch::channel(connector(tls)?).1))
    }

    /// Like [`ConnectionSettings::new`], but reloads the stores when they change. With TLS, must be called on
    /// a tokio runtime.
    ///
    /// # Errors
    ///
    /// Same as [`ConnectionSettings::new`].
    pub(super) fn reloading(config: &ClientConfig) -> Result<ConnectionSettings, TlsError> {
        ConnectionSettings::with_connector(config, reloading_connector)
    }

    /// Returns the settings for a broker, without credentials. `timeout` limits the TCP connect.
    pub(super) fn anonymous(
        tls: Option<TlsConnector>,
        timeout: Duration,
        route: Route,
    ) -> ConnectionSettings {
        ConnectionSettings {
            client_id: ClientConfig::default().client_id,
            request_timeout: timeout,
            requires_controller: false,
            address: None,
            tls: tls.map(|connector| watch::channel(connector).1),
            credentials: None,
            route,
        }
    }

    /// Returns the timeout for an operation that opens a connection: `limit`, extended if necessary so that
    /// a KDC or token endpoint that does not respond is reported instead of the server.
    pub fn setup_timeout(&self, limit: Duration) -> Duration {
        match self.credentials {
            Some(SaslCredentials::Kerberos(_) | SaslCredentials::OAuth(_)) => limit.max(CREDENTIALS_TIMEOUT),
            Some(SaslCredentials::Password(_)) | None => limit,
        }
    }

    fn with_connector(
        config: &ClientConfig,
        connector: impl Fn(&ClientTls) -> Result<watch::Receiver<TlsConnector>, TlsError>,
    ) -> Result<ConnectionSettings, TlsError> {
        Ok(ConnectionSettings {
            client_id: config.client_id.clone(),
            request_timeout: config.request_timeout,
            requires_controller: true,
            address: None,
            tls: config.tls.as_ref().map(connector).transpose()?,
            credentials: config.credentials.clone(),
            route: config.route.clone(),
        })
    }
}

/// An open connection that is ready for requests.
pub struct ClientConnection {
    stream: BoxedStream,
    /// The server's host, which is part of its Kerberos principal.
    pub(super) host: String,
    client_id: String,
    correlation_id: i32,
    /// The ApiVersions response received when the connection was opened.
    api_versions: ApiVersionsResponse,
    /// Deadline for re-authentication, or `None` if sessions do not expire (`connections.max.reauth.ms`).
    reauth_deadline: Option<Instant>,
    response_bytes_max: u32,
}

impl ClientConnection {
    /// Connects, negotiates API versions and authenticates.
    ///
    /// # Errors
    ///
    /// [`ConnectionError`] if any of these steps fails.
    pub async fn open(
        server: &Endpoint,
        settings: &ConnectionSettings,
    ) -> Result<ClientConnection, ConnectionError> {
        let mut connection = ClientConnection::connect(server, settings).await?;
        connection.negotiate_versions().await?;
        if let Some(credentials) = &settings.credentials {
            let lifetime = authenticate(&mut connection, credentials).await?;
            connection.reauth_deadline =
                lifetime.map(|time| Instant::now() + time * SESSION_USAGE_PERCENT / 100);
        }
        if settings.requires_controller && !connection.supports::<FetchSnapshotRequest>() {
            return Err(ConnectionError::NotAController);
        }
        Ok(connection)
    }

    /// Requests the APIs of a broker from Kafka 0.10.0 on, without SASL authentication. Older brokers log an
    /// error and close the connection.
    ///
    /// # Errors
    ///
    /// [`ConnectionError`] if the broker does not respond.
    pub async fn probe_api_versions(
        server: &Endpoint,
        settings: &ConnectionSettings,
    ) -> Result<ApiVersionsResponse, ConnectionError> {
        // A SASL listener accepts only one successful ApiVersions request per connection.
        let send = async |version| {
            let mut connection = ClientConnection::connect(server, settings).await?;
            let response = connection.send_api_versions(version).await?;
            match response.error_code {
                ErrorCode::None => Ok(response),
                error => Err(ConnectionError::Versions(error)),
            }
        };
        let response = send(0).await?;
        match versions(&response, key::<ApiVersionsRequest>()) {
            Some((_, highest)) if highest >= API_VERSIONS_MIN => send(API_VERSIONS_MIN).await,
            _ => Ok(response),
        }
    }

    /// Waits for the response to one ApiVersions request, without SASL authentication.
    ///
    /// # Errors
    ///
    /// [`ConnectionError`] if there is none.
    pub async fn ping(server: &Endpoint, settings: &ConnectionSettings) -> Result<(), ConnectionError> {
        let mut connection = ClientConnection::connect(server, settings).await?;
        connection.send_api_versions(0).await.map(drop)
    }

    async fn connect(
        server: &Endpoint,
        settings: &ConnectionSettings,
    ) -> Result<ClientConnection, ConnectionError> {
        let limit = settings.request_timeout.min(CONNECT_TIMEOUT);
        let connector = settings.tls.as_ref().map(|tls| tls.borrow().clone());
        Ok(ClientConnection {
            stream: open_stream(
                server,
                settings.address,
                connector.as_ref(),
                limit,
                &settings.route,
            )
            .await?,
            host: server.host.clone(),
            client_id: settings.client_id.clone(),
            correlation_id: 0,
            api_versions: ApiVersionsResponse::default(),
            reauth_deadline: None,
            response_bytes_max: if settings.requires_controller {
                CONTROLLER_RESPONSE_BYTES_MAX
            } else {
                BROKER_RESPONSE_BYTES_MAX
            },
        })
    }

    /// Returns the APIs and features that the server reported when the connection was opened.
    pub fn api_versions(&self) -> &ApiVersionsResponse {
        &self.api_versions
    }

    /// Returns whether the server supports any version of an API.
    pub fn supports<R: Request>(&self) -> bool {
        versions(&self.api_versions, key::<R>()).is_some()
    }

    /// Returns whether the SASL session is about to expire. After expiry, the server disconnects on the next
    /// request.
    pub fn is_expiring(&self) -> bool {
        self.reauth_deadline
            .is_some_and(|reauth_deadline| reauth_deadline <= Instant::now())
    }

    async fn negotiate_versions(&mut self) -> Result<(), ConnectionError> {
        let response = match self.send_api_versions(API_VERSIONS_MAX).await? {
            response if response.error_code == ErrorCode::UnsupportedVersion => {
                self.send_api_versions(fallback_version(&response)?).await?
            }
            response => response,
        };
        if response.error_code != ErrorCode::None {
            return Err(ConnectionError::Versions(response.error_code));
        }
        self.api_versions = response;
        Ok(())
    }

    async fn send_api_versions(&mut self, version: i16) -> Result<ApiVersionsResponse, ConnectionError> {
        let mut request = ApiVersionsRequest::default();
        // Older versions do not have these fields.
        if version >= API_VERSIONS_MIN {
            request.client_software_name = env!("CARGO_PKG_NAME").to_owned();
            request.client_software_version = env!("CARGO_PKG_VERSION").to_owned();
        }
        let id = self.next_id();
        let frame = request_frame(&request, version, id, Some(&self.client_id))?;
        let payload = self.exchange(&frame).await?;
        // A server that does not support the request version responds in version 0.
        match decode_response::<ApiVersionsRequest>(&payload, 0, id) {
            Ok(response) if response.error_code == ErrorCode::UnsupportedVersion => Ok(response),
            _ => Ok(decode_response::<ApiVersionsRequest>(&payload, version, id)?),
        }
    }

    /// Sends a request in the highest common version and waits for the response.
    ///
    /// # Errors
    ///
    /// [`ConnectionError`]. The connection is unusable afterwards unless the request [was not
    /// sent](ConnectionError::was_not_sent). Dropping the future also leaves it unusable.
    pub async fn send<R: Request>(&mut self, request: &R) -> Result<R::Response, ConnectionError> {
        let version = self.version(R::NAME, key::<R>(), R::VERSIONS.into_inner())?;
        let id = self.next_id();
        let frame = request_frame(request, version, id, Some(&self.client_id))
            .map_err(|error| self.encode_error(R::NAME, key::<R>(), error))?;
        let payload = self.exchange(&frame).await?;
        Ok(decode_response::<R>(&payload, version, id)?)
    }

    /// Like [`ClientConnection::send`], for a request whose type is only known at run time.
    ///
    /// # Errors
    ///
    /// Same as [`ClientConnection::send`].
    pub(super) async fn send_any(&mut self, request: &AnyRequest) -> Result<AnyResponse, ConnectionError> {
        let api = request.api();
        let known = api.versions();
        let known = known.expect("every constructible request has supported versions");
        let version = self.version(api.name, known.api_key, (known.min_version, known.max_version))?;
        let id = self.next_id();
        let frame = request
            .frame(version, id, Some(&self.client_id))
            .map_err(|error| self.encode_error(api.name, known.api_key, error))?;
        let payload = self.exchange(&frame).await?;
        Ok(request.decode_response(&payload, version, id)?)
    }

    /// Returns the highest version of an API that both client and server support.
    fn version(&self, api: &'static str, key: i16, supported: (i16, i16)) -> Result<i16, ConnectionError> {
        let unsupported = || ConnectionError::NoCommonVersion {
            api,
            server_versions: self.version_range(key),
            missing_field: None,
        };
        let (lowest, highest) = versions(&self.api_versions, key).ok_or_else(unsupported)?;
        let version = highest.min(supported.1);
        if version >= lowest.max(supported.0) {
            Ok(version)
        } else {
            Err(unsupported())
        }
    }

    /// Formats the server's version range for an API.
    fn version_range(&self, key: i16) -> String {
        match versions(&self.api_versions, key) {
            None => "(none)".to_owned(),
            Some((lowest, highest)) => format!("{lowest} to {highest}"),
        }
    }

    /// Converts an encoding error. A required field that the version lacks means that the server is too old.
    fn encode_error(&self, api: &'static str, key: i16, error: EncodeError) -> ConnectionError {
        match error {
            EncodeError::FieldNotInVersion { field, .. } => ConnectionError::NoCommonVersion {
                api,
                server_versions: self.version_range(key),
                missing_field: Some(field),
            },
            error => ConnectionError::Request(error),
        }
    }

    fn next_id(&mut self) -> i32 {
        self.correlation_id = self.correlation_id.wrapping_add(1);
        self.correlation_id
    }

    async fn exchange(&mut self, frame: &[u8]) -> Result<Bytes, ConnectionError> {
        self.stream.write_all(frame).await?;
        self.stream.flush().await?;
        Ok(read_frame(&mut self.stream, self.response_bytes_max)
            .await?
            .into())
    }

    /// Waits until an idle connection fails and returns the cause. Cancel safe.
    pub(super) async fn closed(&mut self) -> ConnectionError {
        let mut byte = [0];
        match self.stream.read(&mut byte).await {
            Ok(0) => ConnectionError::Closed,
            Ok(_) => ConnectionError::UnsolicitedData,
            Err(error) => error.into(),
        }
    }
}

fn key<R: Request>() -> i16 {
    i16::try_from(R::KEY).expect("API keys fit into i16")
}

/// Returns the lowest and highest version of an API, or `None` if the server does not support it.
fn versions(response: &ApiVersionsResponse, key: i16) -> Option<(i16, i16)> {
    let api = response.api_keys.iter().find(|api| api.api_key == key)?;
    Some((api.min_version, api.max_version))
}

/// Returns the ApiVersions version to retry with after the server rejected the first one.
fn fallback_version(response: &ApiVersionsResponse) -> Result<i16, ConnectionError> {
    // Brokers before Kafka 2.4 do not list their versions in a rejection.
    let Some((_, highest)) = versions(response, key::<ApiVersionsRequest>()) else {
        return Ok(0);
    };
    Some(highest)
        .filter(|version| (API_VERSIONS_MIN..API_VERSIONS_MAX).contains(version))
        .ok_or(ConnectionError::Versions(ErrorCode::UnsupportedVersion))
}

/// Runs `work` with a timeout.
///
/// # Errors
///
/// [`ConnectionError::Timeout`], or the error of `work`.
pub async fn with_timeout<T>(
    limit: Duration,
    work: impl Future<Output = Result<T, ConnectionError>>,
) -> Result<T, ConnectionError> {
    timeout(limit, work)
        .await
        .unwrap_or(Err(ConnectionError::Timeout(limit)))
}
