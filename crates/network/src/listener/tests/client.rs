//! A low-level client for tests.

use std::net::SocketAddr;

use kraft_bridge_config::ClientTls;
use kraft_bridge_protocol::rpc::{
    DescribeClusterRequest, ErrorCode, Request, SaslAuthenticateRequest, SaslAuthenticateResponse,
    SaslHandshakeRequest, SaslHandshakeResponse, decode_response, request_frame,
};
use kraft_bridge_protocol::wire::Blob;
use rsasl::prelude::{Mechname, SASLClient, SASLConfig};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::rustls::pki_types::ServerName;

use super::with_timeout;
use crate::stream::BoxedStream;
use crate::tls::connector;

const CORRELATION_ID: i32 = 77;

pub(super) struct TestClient {
    pub(super) stream: BoxedStream,
}

impl TestClient {
    pub(super) async fn connect(address: SocketAddr) -> TestClient {
        let stream = TcpStream::connect(address).await.unwrap();
        TestClient {
            stream: Box::new(stream),
        }
    }

    /// Connects with TLS.
    pub(super) async fn connect_tls(address: SocketAddr, tls: &ClientTls) -> std::io::Result<TestClient> {
        let socket = TcpStream::connect(address).await.unwrap();
        let name = ServerName::from(address.ip());
        let stream = connector(tls).unwrap().connect(name, socket).await?;
        Ok(TestClient {
            stream: Box::new(stream),
        })
    }

    /// Sends raw bytes. A closed connection only shows on the next receive.
    pub(super) async fn send(&mut self, bytes: &[u8]) {
        if self.stream.write_all(bytes).await.is_ok() {
            drop(self.stream.flush().await);
        }
    }

    /// Reads until the server closes the connection.
    pub(super) async fn wait_for_close(&mut self) {
        drop(with_timeout(self.stream.read_to_end(&mut Vec::new())).await);
    }

    /// Returns the payload of the next frame, or `None` if the server disconnects.
    pub(super) async fn receive(&mut self) -> Option<Vec<u8>> {
        with_timeout(async {
            let length = self.stream.read_u32().await.ok()?;
            let mut payload = vec![0; usize::try_from(length).unwrap()];
            self.stream.read_exact(&mut payload).await.ok()?;
            Some(payload)
        })
        .await
    }

    /// Sends a request and returns the response, or `None` if the server disconnects.
    pub(super) async fn call<R: Request>(&mut self, request: &R, version: i16) -> Option<R::Response> {
        self.send(&frame(request, version)).await;
        self.response::<R>(version).await
    }

    /// Returns the next response, or `None` if the server disconnects.
    pub(super) async fn response<R: Request>(&mut self, version: i16) -> Option<R::Response> {
        let payload = self.receive().await?;
        Some(decode_response::<R>(&payload.into(), version, CORRELATION_ID).unwrap())
    }

    /// Returns the client's principal on the server, or `None` if the server disconnects.
    pub(super) async fn principal(&mut self) -> Option<String> {
        let response = self.call(&DescribeClusterRequest::default(), 1).await?;
        Some(response.cluster_id)
    }

    /// Returns whether the server allows this client to request delegation tokens.
    pub(super) async fn can_request_tokens(&mut self) -> bool {
        let response = self.call(&DescribeClusterRequest::default(), 1).await.unwrap();
        response.error_message.unwrap().ends_with("true")
    }

    pub(super) async fn sasl_handshake(
        &mut self,
        mechanism: &str,
        version: i16,
    ) -> Option<SaslHandshakeResponse> {
        let request = SaslHandshakeRequest {
            mechanism: mechanism.to_owned(),
            ..Default::default()
        };
        self.call(&request, version).await
    }

    pub(super) async fn sasl_authenticate(
        &mut self,
        message: &[u8],
        version: i16,
    ) -> Option<SaslAuthenticateResponse> {
        let request = SaslAuthenticateRequest {
            auth_bytes: Blob(message.to_vec()),
            ..Default::default()
        };
        self.call(&request, version).await
    }

    /// Runs an OAUTHBEARER exchange and returns its last response.
    pub(super) async fn authenticate_with_token(&mut self, token: &str) -> SaslAuthenticateResponse {
        assert_eq!(
            self.sasl_handshake("OAUTHBEARER", 1).await.unwrap().error_code,
            ErrorCode::None
        );
        let message = format!("n,,\x01auth=Bearer {token}\x01\x01");
        match self.sasl_authenticate(message.as_bytes(), 2).await.unwrap() {
            response if response.auth_bytes.0.is_empty() => response,
            _error_challenge => self.sasl_authenticate(b"\x01", 2).await.unwrap(),
        }
    }

    /// Runs a SASL exchange with a password and returns its final error code.
    pub(super) async fn authenticate(&mut self, mechanism: &str, user: &str, password: &str) -> ErrorCode {
        let response = self.sasl_handshake(mechanism, 1).await.unwrap();
        if response.error_code != ErrorCode::None {
            return response.error_code;
        }
        let config = SASLConfig::with_credentials(None, user.to_owned(), password.to_owned()).unwrap();
        let name = Mechname::parse(mechanism.as_bytes()).unwrap();
        let mut session = SASLClient::new(config).start_suggested(&[name]).unwrap();
        let mut challenge: Option<Vec<u8>> = None;
        loop {
            let mut message = Vec::new();
            let state = session.step(challenge.as_deref(), &mut message).unwrap();
            if !state.is_running() && message.is_empty() {
                return ErrorCode::None;
            }
            let response = self.sasl_authenticate(&message, 2).await.unwrap();
            if response.error_code != ErrorCode::None {
                return response.error_code;
            }
            if !state.is_running() {
                return ErrorCode::None;
            }
            challenge = Some(response.auth_bytes.0);
        }
    }
}

pub(super) fn frame<R: Request>(request: &R, version: i16) -> Vec<u8> {
    request_frame(request, version, CORRELATION_ID, Some("test")).unwrap()
}
