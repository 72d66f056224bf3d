//! Connects to a listener as far as a client gets without credentials, and notes what the server presents.
//!
//! ```text
//!  TCP ─▶ [TLS] ─▶ ApiVersions ─▶ [SaslHandshake]
//! ```
//!
//! It accepts any certificate, because the trust stores of the cluster's clients are unknown. It sends nothing secret,
//! and the connection is never used for another request.

use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_config::tls::{verify_tls12_signature, verify_tls13_signature};
use kraft_bridge_metadata::records::SecurityProtocol;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::SaslHandshakeRequest;
use kraft_bridge_tunnel::Route;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, aws_lc_rs};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::{ClientConfig, DigitallySignedStruct, Error, SignatureScheme};

use super::{ClientConnection, ConnectionSettings, with_timeout};
use crate::error::ConnectionError;
use crate::tls::CertificateSummary;

/// The timeout of the TCP connect. A firewall often drops the packets for a listener that only applications use.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const TIMEOUT: Duration = Duration::from_secs(10);

/// The last part of a handshake that has succeeded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reach {
    /// None.
    #[default]
    Unreachable,
    /// The TCP connect.
    Connected,
    /// The server has proven that it has the key of its certificate. If it requires a client certificate, this is the end.
    Signed,
    /// The server has responded to every request.
    Responded,
}

/// The result of a handshake.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Handshake {
    /// The last part that has succeeded.
    pub reach: Reach,
    /// The reason why the next part has failed, as a predicate; `None` if there is no further part.
    pub problem: Option<String>,
    /// The certificates that the server has sent, leaf first.
    pub chain: Vec<CertificateSummary>,
    /// The SASL mechanisms that the server offers.
    pub mechanisms: Vec<String>,
}

impl Handshake {
    /// Connects to `server` along `route`. A failure is part of the result.
    ///
    /// The `earlier` result names a SASL mechanism. A broker counts a request for any other as a failed authentication,
    /// and delays its response.
    pub async fn perform(
        server: &Endpoint,
        protocol: SecurityProtocol,
        route: &Route,
        earlier: Option<&Handshake>,
    ) -> Handshake {
        let mechanism = earlier
            .and_then(|earlier| earlier.mechanisms.first())
            .map_or("PLAIN", String::as_str);
        let recorder = Arc::new(Recorder {
            handshake: Mutex::default(),
            algorithms: aws_lc_rs::default_provider().signature_verification_algorithms,
        });
        let result = with_timeout(TIMEOUT, exchange(server, protocol, mechanism, route, &recorder)).await;
        let mut handshake = recorder.handshake.lock().clone();
        match result {
            Ok(mechanisms) => (handshake.reach, handshake.mechanisms) = (Reach::Responded, mechanisms),
            Err(ConnectionError::Timeout(CONNECT_TIMEOUT)) => {
                handshake.problem = Some("is not reachable".to_owned())
            }
            Err(error @ (ConnectionError::Resolve(_) | ConnectionError::Connect(_))) => {
                handshake.problem = Some(error.to_string())
            }
            Err(error) => {
                handshake.reach = handshake.reach.max(Reach::Connected);
                handshake.problem = Some(error.to_string());
            }
        }
        handshake
    }
}

/// Returns the SASL mechanisms.
async fn exchange(
    server: &Endpoint,
    protocol: SecurityProtocol,
    mechanism: &str,
    route: &Route,
    recorder: &Arc<Recorder>,
) -> Result<Vec<String>, ConnectionError> {
    let (uses_tls, uses_sasl) = kraft_bridge_config::uses_tls_and_sasl(protocol);
    let connector = uses_tls
        .then(|| connector(recorder))
        .transpose()
        .map_err(ConnectionError::Tls)?;
    let settings = ConnectionSettings::anonymous(connector, CONNECT_TIMEOUT, route.clone());
    let mut connection = ClientConnection::open(server, &settings).await?;
    if !uses_sasl {
        return Ok(Vec::new());
    }
    // The response lists the enabled mechanisms, even if this one is not among them.
    let request = SaslHandshakeRequest {
        mechanism: mechanism.to_owned(),
        ..Default::default()
    };
    Ok(connection.send(&request).await?.mechanisms)
}

fn connector(recorder: &Arc<Recorder>) -> Result<TlsConnector, Error> {
    let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::<Recorder>::clone(recorder))
        .with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)))
}

/// A verifier that keeps the chain instead of verifying it.
#[derive(Debug)]
struct Recorder {
    handshake: Mutex<Handshake>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Recorder {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let chain = [leaf].into_iter().chain(intermediates);
        self.handshake.lock().chain = chain.map(|der| CertificateSummary::new(der)).collect();
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signed, &self.algorithms)
            .inspect(|_| self.handshake.lock().reach = Reach::Signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &self.algorithms)
            .inspect(|_| self.handshake.lock().reach = Reach::Signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
