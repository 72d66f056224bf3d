//! The protocol between a route and its relay, which are the same build.
//!
//! Each request is an HTTP/2 stream, with the [`Request`] and its result as JSON in a header. The two bodies carry
//! a connection's bytes. Trailers mean that the connection broke; unlike a stream reset, they follow the data.

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use h2::{Reason, RecvStream, SendStream};
use http::{HeaderMap, HeaderValue};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use socket2::SockRef;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};

use crate::{DialError, Target};

/// Unread bytes of one connection.
pub(crate) const STREAM_WINDOW_BYTES: u32 = 2 * 1024 * 1024;
/// Unread bytes of all connections: so many that those which are not being read do not block the others.
pub(crate) const SESSION_WINDOW_BYTES: u32 = 512 * STREAM_WINDOW_BYTES;
pub(crate) const FRAME_BYTES: u32 = 64 * 1024;
const HEADER: &str = "message";

#[derive(Serialize, Deserialize)]
pub(crate) enum Request {
    Check,
    Resolve(Target),
    Dial(Target, Duration),
}

/// Has addresses only for [`Request::Resolve`].
pub(crate) type Response = Result<Vec<SocketAddr>, Failure>;

/// The encoding of a [`DialError`].
#[derive(Serialize, Deserialize)]
pub(crate) enum Failure {
    Resolve(String),
    /// The system's error number; `None` if the limit has passed.
    Connect(Option<i32>),
    Tunnel(String),
}

impl From<DialError> for Failure {
    fn from(error: DialError) -> Failure {
        match error {
            DialError::Resolve(error) => Failure::Resolve(error.to_string()),
            DialError::Connect(error) => Failure::Connect(error.raw_os_error()),
            DialError::Tunnel(reason) => Failure::Tunnel(reason),
        }
    }
}

impl From<Failure> for DialError {
    fn from(failure: Failure) -> DialError {
        match failure {
            Failure::Resolve(reason) => DialError::Resolve(io::Error::other(reason)),
            Failure::Connect(Some(number)) => DialError::Connect(io::Error::from_raw_os_error(number)),
            Failure::Connect(None) => DialError::Connect(ErrorKind::TimedOut.into()),
            Failure::Tunnel(reason) => DialError::Tunnel(reason),
        }
    }
}

pub(crate) fn encode(message: &impl Serialize, headers: &mut HeaderMap) -> io::Result<()> {
    let value = HeaderValue::try_from(serde_json::to_vec(message)?).map_err(io::Error::other)?;
    headers.insert(HEADER, value);
    Ok(())
}

pub(crate) fn decode<T: DeserializeOwned>(headers: &HeaderMap) -> io::Result<T> {
    let value = headers.get(HEADER).ok_or(ErrorKind::InvalidData)?;
    Ok(serde_json::from_slice(value.as_bytes())?)
}

/// Both directions of one request.
pub(crate) struct Stream(pub(crate) SendStream<Bytes>, pub(crate) RecvStream);

impl Stream {
    /// Copies in both directions. A failure resets `socket`, so that truncated data does not appear complete.
    pub(crate) async fn attach(mut self, mut socket: TcpStream) {
        let (reader, writer) = socket.split();
        if let Err(error) = tokio::try_join!(send(reader, &mut self.0), receive(&mut self.1, writer)) {
            let reset = SockRef::from(&socket).set_linger(Some(Duration::ZERO));
            tracing::debug!(%error, ?reset, "A connection through the tunnel broke");
        }
    }
}

async fn send(mut socket: ReadHalf<'_>, stream: &mut SendStream<Bytes>) -> Result<(), h2::Error> {
    let mut buffer = vec![0; FRAME_BYTES as usize];
    loop {
        let mut data = match socket.read(&mut buffer).await {
            Ok(0) => return stream.send_data(Bytes::new(), true),
            Ok(length) => Bytes::copy_from_slice(&buffer[..length]),
            Err(_) => return stream.send_trailers(HeaderMap::new()),
        };
        while !data.is_empty() {
            stream.reserve_capacity(data.len());
            while stream.capacity() == 0 {
                poll_fn(|context| stream.poll_capacity(context))
                    .await
                    .ok_or(Reason::CANCEL)??;
            }
            stream.send_data(data.split_to(stream.capacity().min(data.len())), false)?;
        }
    }
}

async fn receive(stream: &mut RecvStream, mut socket: WriteHalf<'_>) -> Result<(), h2::Error> {
    // After a failed write, `send` still has to deliver the peer's last bytes, such as a TLS alert.
    let mut written = Ok(());
    while let Some(data) = stream.data().await.transpose()? {
        if written.is_ok() {
            written = socket.write_all(&data).await;
        }
        stream.flow_control().release_capacity(data.len())?;
    }
    if stream.trailers().await?.is_some() {
        return Err(Reason::CONNECT_ERROR.into());
    }
    if let Err(error) = written.and(socket.shutdown().await) {
        tracing::debug!(%error, "The peer closed a connection before the end of its data");
    }
    Ok(())
}
