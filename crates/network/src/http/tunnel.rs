//! Lookups and connections for `ureq` through the tunnel to a container network.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use kraft_bridge_tunnel::Route;
use ureq::Error;
use ureq::config::Config;
use ureq::http::Uri;
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, LazyBuffers, NextTimeout, Transport,
};

#[derive(Debug)]
pub(super) struct Tunnel(pub(super) Route);

#[derive(Debug)]
pub(super) struct TunnelTransport {
    socket: TcpStream,
    buffers: LazyBuffers,
}

impl Resolver for Tunnel {
    /// Returns one address, as `ureq` requires. The connector tries all of them.
    fn resolve(&self, uri: &Uri, _: &Config, _: NextTimeout) -> Result<ResolvedSocketAddrs, Error> {
        let (host, port) = target(uri);
        let addresses = self.0.resolve_blocking(host, port).map_err(io::Error::from)?;
        let mut first = self.empty();
        first.push(*addresses.first().ok_or(Error::HostNotFound)?);
        Ok(first)
    }
}

impl Connector for Tunnel {
    type Out = TunnelTransport;

    fn connect(
        &self,
        details: &ConnectionDetails<'_>,
        _: Option<()>,
    ) -> Result<Option<TunnelTransport>, Error> {
        let (host, port) = target(details.uri);
        let socket = self.0.dial_blocking(
            host,
            port,
            limit(details.timeout)?.unwrap_or(super::CONNECT_TIMEOUT),
        );
        Ok(Some(TunnelTransport {
            socket: socket.map_err(|error| failure(error.into(), details.timeout))?,
            buffers: LazyBuffers::new(
                details.config.input_buffer_size(),
                details.config.output_buffer_size(),
            ),
        }))
    }
}

impl Transport for TunnelTransport {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.socket.set_write_timeout(limit(timeout)?)?;
        let written = self.socket.write_all(&self.buffers.output()[..amount]);
        written.map_err(|error| failure(error, timeout))
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.socket.set_read_timeout(limit(timeout)?)?;
        let received = loop {
            match self.socket.read(self.buffers.input_append_buf()) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                result => break result.map_err(|error| failure(error, timeout))?,
            }
        };
        self.buffers.input_appended(received);
        Ok(received > 0)
    }

    /// Prevents reuse, since each connection serves one request.
    fn is_open(&mut self) -> bool {
        false
    }
}

fn target(uri: &Uri) -> (&str, u16) {
    let default_port = if uri.scheme_str() == Some("https") {
        443
    } else {
        80
    };
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    (host, uri.port_u16().unwrap_or(default_port))
}

fn limit(timeout: NextTimeout) -> Result<Option<Duration>, Error> {
    if timeout.after.is_zero() {
        return Err(Error::Timeout(timeout.reason));
    }
    Ok(timeout.not_zero().map(|limit| *limit))
}

fn failure(error: io::Error, timeout: NextTimeout) -> Error {
    match error.kind() {
        ErrorKind::TimedOut | ErrorKind::WouldBlock => Error::Timeout(timeout.reason),
        _ => error.into(),
    }
}
