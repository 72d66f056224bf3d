//! The end of the tunnel that sends requests, and replaces a relay that has failed.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use h2::client::SendRequest;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::session::{self, EXIT_TIMEOUT, Open, SharedOpen, State};
use crate::wire::{self, Request, Response, Stream};
use crate::{DialError, Target, loopback};

pub(crate) struct Client {
    pub(crate) open: SharedOpen,
    aliases: BTreeMap<Target, Target>,
    session: Mutex<Option<watch::Receiver<State>>>,
    /// The first probe that did not reach the container network.
    pub(crate) failed_probe: OnceLock<String>,
}

impl Client {
    pub(crate) fn new(open: Option<Open>, aliases: BTreeMap<Target, Target>) -> Arc<Client> {
        Arc::new(Client {
            open: Arc::new(Mutex::new(open)),
            aliases,
            session: Mutex::new(None),
            failed_probe: OnceLock::new(),
        })
    }

    pub(crate) async fn check(self: Arc<Self>) -> Result<(), DialError> {
        self.send(Request::Check).await.map(drop)
    }

    pub(crate) async fn resolve(self: Arc<Self>, target: Target) -> Result<Vec<SocketAddr>, DialError> {
        let (addresses, _) = self.send(Request::Resolve(self.rewrite(target))).await?;
        Ok(addresses)
    }

    pub(crate) async fn dial(
        self: Arc<Self>,
        target: Target,
        limit: Duration,
    ) -> Result<TcpStream, DialError> {
        let (_, stream) = self.send(Request::Dial(self.rewrite(target), limit)).await?;
        let (outer, inner) = loopback::pair().await.map_err(DialError::tunnel)?;
        tokio::spawn(stream.attach(inner));
        Ok(outer)
    }

    fn rewrite(&self, target: Target) -> Target {
        self.aliases.get(&target).cloned().unwrap_or(target)
    }

    /// Sends a request, and repeats it once if the relay fails. The session's pings bound the wait.
    async fn send(&self, request: Request) -> Result<(Vec<SocketAddr>, Stream), DialError> {
        let mut session = self.session();
        let mut result = exchange(sender(&mut session).await?, &request).await;
        if result.is_err() {
            let ended = async { while session.changed().await.is_ok() {} };
            if timeout(3 * EXIT_TIMEOUT, ended).await.is_ok() {
                result = exchange(sender(&mut self.session()).await?, &request).await;
            }
        }
        let (response, stream) = result.map_err(DialError::tunnel)?;
        Ok((response?, stream))
    }

    /// Returns the current session, or a new one if that has ended.
    fn session(&self) -> watch::Receiver<State> {
        let mut session = self.session.lock();
        session.take_if(|state| state.has_changed().is_err());
        session
            .get_or_insert_with(|| session::start(Arc::clone(&self.open)))
            .clone()
    }
}

async fn sender(session: &mut watch::Receiver<State>) -> Result<SendRequest<Bytes>, DialError> {
    loop {
        let state = session.borrow_and_update().clone();
        match state {
            State::Opening => session.changed().await.map_err(DialError::tunnel)?,
            State::Open(sender) => return Ok(sender),
            State::Closed(reason) => return Err(DialError::Tunnel(reason)),
        }
    }
}

async fn exchange(sender: SendRequest<Bytes>, request: &Request) -> io::Result<(Response, Stream)> {
    let mut head = http::Request::post("http://relay/")
        .body(())
        .map_err(io::Error::other)?;
    wire::encode(request, head.headers_mut())?;
    let mut sender = sender.ready().await.map_err(io::Error::other)?;
    let has_body = matches!(request, Request::Dial(..));
    let (response, body) = sender.send_request(head, !has_body).map_err(io::Error::other)?;
    let response = response.await.map_err(io::Error::other)?;
    Ok((
        wire::decode(response.headers())?,
        Stream(body, response.into_body()),
    ))
}
