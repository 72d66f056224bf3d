//! Reads the certificates that a TLS server presents, in order to report problems with them.
//!
//! The handshake is always aborted once they have arrived, so nothing is trusted and no data is sent.

use std::io;
use std::net::TcpStream;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::{
    AlertDescription, CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, Error,
    SignatureScheme,
};

/// Timeout of each read and write.
const IO_TIMEOUT: Duration = Duration::from_secs(5);
const ABORTED: Error = Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure);

/// The reason that a server presented no certificate.
#[derive(Debug, thiserror::Error)]
pub enum PresentedChainError {
    /// The server supports none of the client's signature algorithms, cipher suites or protocol versions.
    #[error(
        "the server has no TLS algorithm in common with kraft-bridge: it has a DSA key, or does not enable TLS \
         1.2 or 1.3 with an ECDHE and GCM cipher suite"
    )]
    NoCommonAlgorithm,
    /// The connection or the handshake failed for another reason.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Returns the chain, leaf first, that the server at the other end of `socket` presents for `host`. Blocks.
///
/// # Errors
///
/// [`PresentedChainError`] if the handshake ends earlier.
pub fn presented_chain(
    mut socket: TcpStream,
    host: &str,
) -> Result<Vec<CertificateDer<'static>>, PresentedChainError> {
    socket.set_read_timeout(Some(IO_TIMEOUT))?;
    socket.set_write_timeout(Some(IO_TIMEOUT))?;
    let recorder = Arc::new(Recorder::default());
    let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(recorder.clone())
        .with_no_client_auth();
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let mut connection = ClientConnection::new(Arc::new(config), name).map_err(io::Error::other)?;
    let outcome = connection.complete_io(&mut socket);
    if let Some(chain) = recorder.0.get() {
        return Ok(chain.clone());
    }
    let error = outcome.err().unwrap_or_else(|| io::ErrorKind::TimedOut.into());
    Err(match error.get_ref().and_then(|cause| cause.downcast_ref()) {
        Some(
            Error::AlertReceived(AlertDescription::HandshakeFailure | AlertDescription::ProtocolVersion)
            | Error::PeerIncompatible(_),
        ) => PresentedChainError::NoCommonAlgorithm,
        _ => error.into(),
    })
}

/// A verifier that records the chain and rejects it.
#[derive(Debug, Default)]
struct Recorder(OnceLock<Vec<CertificateDer<'static>>>);

impl ServerCertVerifier for Recorder {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let chain = std::iter::once(leaf).chain(intermediates);
        self.0.get_or_init(|| {
            chain
                .map(|certificate| certificate.clone().into_owned())
                .collect()
        });
        Err(ABORTED)
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(ABORTED)
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(ABORTED)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        aws_lc_rs::default_provider()
            .signature_verification_algorithms
            .supported_schemes()
    }
}
