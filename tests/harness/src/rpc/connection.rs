//! A blocking connection to a controller, with one request in flight.

use std::io::{BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::os::fd::{AsFd, BorrowedFd};
use std::time::Duration;

use anyhow::Context;
use bytes::Bytes;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};

use crate::versions::{KAFKA_3_9, KAFKA_NEWEST, controller_api_versions};

/// Timeout for a response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(600);

/// A connection to a controller.
pub struct Connection {
    stream: BufReader<TcpStream>,
    correlation_id: i32,
    /// Buffer of the last response. Reused because allocating a large one costs more than reading it.
    buffer: Bytes,
}

impl Connection {
    /// Connects to a port on the loopback interface.
    pub fn open(port: u16) -> anyhow::Result<Connection> {
        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
        Ok(Connection {
            stream: BufReader::new(stream),
            correlation_id: 0,
            buffer: Bytes::new(),
        })
    }

    /// Sends `request` in the newest version that all controllers support, and waits for the response.
    pub fn call(&mut self, request: &AnyRequest) -> anyhow::Result<AnyResponse> {
        self.send(request)?;
        self.receive(request)
    }

    /// Sends a request. The caller must receive its response before sending the next one.
    pub fn send(&mut self, request: &AnyRequest) -> anyhow::Result<()> {
        self.correlation_id += 1;
        let frame = request.frame(version(request)?, self.correlation_id, Some("bench"))?;
        Ok(self.stream.get_mut().write_all(&frame)?)
    }

    /// Receives the response to `request`.
    pub fn receive(&mut self, request: &AnyRequest) -> anyhow::Result<AnyResponse> {
        let mut length = [0; 4];
        self.stream.read_exact(&mut length)?;
        let mut buffer = std::mem::take(&mut self.buffer)
            .try_into_mut()
            .unwrap_or_default();
        buffer.resize(usize::try_from(i32::from_be_bytes(length))?, 0);
        self.stream.read_exact(&mut buffer)?;
        self.buffer = buffer.freeze();
        Ok(request.decode_response(&self.buffer, version(request)?, self.correlation_id)?)
    }
}

/// Allows polling many connections.
impl AsFd for Connection {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.stream.get_ref().as_fd()
    }
}

/// Returns the highest version that Kafka 3.9, the newest Kafka and kraft-bridge all support.
fn version(request: &AnyRequest) -> anyhow::Result<i16> {
    let api = request.api();
    let kafka = [KAFKA_3_9, KAFKA_NEWEST].map(|kafka| controller_api_versions(kafka, api.key));
    let newest = kafka
        .iter()
        .chain([&api.known])
        .flatten()
        .map(|versions| *versions.end());
    newest.min().context("no controller supports this API")
}
