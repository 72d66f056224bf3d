//! The end of the tunnel that runs in the container network.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use h2::RecvStream;
use h2::server::{Builder, SendResponse};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::wire::{self, Request, Response, Stream};
use crate::{DialError, background, direct};

const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// Time after which a connection without acknowledgements breaks. A removed container sends no reset.
const SILENCE_MAX: Duration = Duration::from_secs(20);
/// After a stall, all requests that were cancelled in the meantime arrive at once.
const CANCELLED_REQUESTS_MAX: usize = 4096;

/// Serves a tunnel on stdin and stdout, until stdin ends.
///
/// # Errors
///
/// Fails if the input is not from a tunnel.
pub fn relay() -> io::Result<()> {
    let serving = serve(tokio::io::join(tokio::io::stdin(), tokio::io::stdout()));
    match background::runtime()?.block_on(serving) {
        // The other end exits without notice, even in the middle of a frame.
        Err(error) if error.is_io() => Ok(()),
        result => result.map_err(io::Error::other),
    }
}

pub(crate) async fn serve(transport: impl AsyncRead + AsyncWrite + Unpin) -> Result<(), h2::Error> {
    let mut connection = Builder::new()
        .initial_window_size(wire::STREAM_WINDOW_BYTES)
        .initial_connection_window_size(wire::SESSION_WINDOW_BYTES)
        .max_frame_size(wire::FRAME_BYTES)
        .max_pending_accept_reset_streams(CANCELLED_REQUESTS_MAX)
        .handshake(transport)
        .await?;
    while let Some((request, responder)) = connection.accept().await.transpose()? {
        tokio::spawn(async {
            if let Err(error) = respond(request, responder).await {
                tracing::debug!(%error, "Failed to respond to a tunnel request");
            }
        });
    }
    Ok(())
}

async fn respond(request: http::Request<RecvStream>, mut responder: SendResponse<Bytes>) -> io::Result<()> {
    let (result, socket) = match wire::decode(request.headers())? {
        Request::Check => (Ok(Vec::new()), None),
        Request::Resolve(target) => (direct::resolve(&target).await, None),
        Request::Dial(target, limit) => match direct::dial(&target, limit).await.and_then(configure) {
            Ok(socket) => (Ok(Vec::new()), Some(socket)),
            Err(error) => (Err(error), None),
        },
    };
    let result: Response = result.map_err(Into::into);
    let mut response = http::Response::new(());
    wire::encode(&result, response.headers_mut())?;
    let sender = responder
        .send_response(response, socket.is_none())
        .map_err(io::Error::other)?;
    if let Some(socket) = socket {
        Stream(sender, request.into_body()).attach(socket).await;
    }
    Ok(())
}

fn configure(socket: TcpStream) -> Result<TcpStream, DialError> {
    let keepalive = TcpKeepalive::new()
        .with_time(KEEPALIVE_INTERVAL)
        .with_interval(KEEPALIVE_INTERVAL);
    let options = SockRef::from(&socket);
    socket
        .set_nodelay(true)
        .and_then(|()| options.set_tcp_keepalive(&keepalive))
        .and_then(|()| options.set_tcp_user_timeout(Some(SILENCE_MAX)))
        .map_err(DialError::tunnel)?;
    Ok(socket)
}
