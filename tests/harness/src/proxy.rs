//! A TCP proxy that injects network faults.
//!
//! ```text
//!  client ─▶ Proxy ─▶ server     cut:   closes connections, accepts new ones
//!                                close: closes connections, rejects new ones until open
//!                                mute:  forwards requests, drops responses until cut
//!                                hold:  delays requests until deliver
//! ```

use std::io::{Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};

use anyhow::Context;

/// Forwards bytes in both directions until it is cut or dropped.
#[derive(Debug)]
pub struct Proxy {
    /// `127.0.0.1:port`, to use instead of the server's address.
    pub address: String,
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    server: String,
    is_closed: AtomicBool,
    is_mute: AtomicBool,
    is_stopped: AtomicBool,
    is_holding: Mutex<bool>,
    delivered: Condvar,
    /// Both sockets of every connection since the last cut.
    sockets: Mutex<Vec<TcpStream>>,
}

impl Proxy {
    /// Starts a proxy to the server at `host:port`.
    ///
    /// # Errors
    ///
    /// Fails if no port is free.
    pub fn start(server: &str) -> anyhow::Result<Proxy> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).context("no free port")?;
        let address = listener.local_addr()?.to_string();
        let shared = Arc::new(Shared {
            server: server.to_owned(),
            is_closed: AtomicBool::new(false),
            is_mute: AtomicBool::new(false),
            is_stopped: AtomicBool::new(false),
            is_holding: Mutex::new(false),
            delivered: Condvar::new(),
            sockets: Mutex::new(Vec::new()),
        });
        let acceptor = shared.clone();
        std::thread::spawn(move || acceptor.accept(&listener));
        Ok(Proxy { address, shared })
    }

    /// Closes every connection.
    pub fn cut(&self) {
        self.shared.cut();
    }

    /// Closes every connection and rejects new ones until [`Proxy::open`].
    pub fn close(&self) {
        self.shared.is_closed.store(true, Ordering::SeqCst);
        self.shared.cut();
    }

    /// Drops all responses but still forwards requests, until [`Proxy::cut`] or [`Proxy::close`].
    pub fn mute(&self) {
        self.shared.is_mute.store(true, Ordering::SeqCst);
    }

    /// Delays requests until [`Proxy::deliver`].
    pub fn hold(&self) {
        self.shared.set_holding(true);
    }

    /// Forwards the delayed requests and stops delaying.
    pub fn deliver(&self) {
        self.shared.set_holding(false);
    }

    /// Accepts connections again.
    pub fn open(&self) {
        self.shared.is_closed.store(false, Ordering::SeqCst);
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.shared.is_stopped.store(true, Ordering::SeqCst);
        // Wake up the accept loop.
        drop(TcpStream::connect(&self.address));
        self.cut();
        self.deliver();
    }
}

impl Shared {
    fn accept(self: Arc<Shared>, listener: &TcpListener) {
        for client in listener.incoming() {
            if self.is_stopped.load(Ordering::SeqCst) {
                return;
            }
            // A connection that cannot be forwarded is closed.
            let result = client
                .map_err(anyhow::Error::from)
                .and_then(|client| self.forward(client));
            drop(result);
        }
    }

    fn forward(self: &Arc<Shared>, client: TcpStream) -> anyhow::Result<()> {
        let server = TcpStream::connect(&self.server)?;
        // Match both peers: otherwise the second of two short messages is delayed by 40 ms.
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        let mut sockets = self.sockets.lock().unwrap_or_else(PoisonError::into_inner);
        // Checked under the lock, so that no connection races with a cut.
        if self.is_closed.load(Ordering::SeqCst) {
            return Ok(());
        }
        sockets.extend([client.try_clone()?, server.try_clone()?]);
        let requests = (client.try_clone()?, server.try_clone()?);
        let directions = [
            (requests, Shared::should_forward_request as fn(&Shared) -> bool),
            ((server, client), Shared::should_forward_response),
        ];
        for ((from, to), should_forward) in directions {
            let shared = self.clone();
            std::thread::spawn(move || {
                drop(shared.pump(&from, &to, should_forward));
                for socket in [&from, &to] {
                    drop(socket.shutdown(Shutdown::Both));
                }
            });
        }
        Ok(())
    }

    fn cut(&self) {
        let mut sockets = self.sockets.lock().unwrap_or_else(PoisonError::into_inner);
        // Shutdown fails for sockets that are already closed.
        sockets
            .drain(..)
            .for_each(|socket| drop(socket.shutdown(Shutdown::Both)));
        self.is_mute.store(false, Ordering::SeqCst);
    }

    fn set_holding(&self, is_holding: bool) {
        *self.is_holding.lock().unwrap_or_else(PoisonError::into_inner) = is_holding;
        self.delivered.notify_all();
    }

    /// Blocks while requests are held.
    fn should_forward_request(&self) -> bool {
        let is_holding = self.is_holding.lock().unwrap_or_else(PoisonError::into_inner);
        drop(self.delivered.wait_while(is_holding, |is_holding| *is_holding));
        true
    }

    fn should_forward_response(&self) -> bool {
        !self.is_mute.load(Ordering::SeqCst)
    }

    /// Copies bytes in one direction until either socket closes.
    fn pump(
        &self,
        mut from: &TcpStream,
        mut to: &TcpStream,
        should_forward: fn(&Shared) -> bool,
    ) -> std::io::Result<()> {
        let mut bytes = [0; 16 * 1024];
        loop {
            let length = from.read(&mut bytes)?;
            if length == 0 {
                return Ok(());
            }
            if should_forward(self) {
                to.write_all(&bytes[..length])?;
            }
        }
    }
}
