//! A way to a server that can be cut: what lies between client and server when a network fails.
//!
//! ```text
//!  client ─▶ Proxy ─▶ server     cut:   connections end, new ones come through
//!                                close: connections end, none comes through until open
//!                                mute:  requests come through, answers do not, until cut
//!                                hold:  requests come through late, when delivered
//! ```

use std::io::{Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};

use anyhow::Context;

/// Passes bytes on, both ways, until it is cut or dropped.
#[derive(Debug)]
pub struct Proxy {
    /// `127.0.0.1:port`, instead of the server's.
    pub address: String,
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    server: String,
    is_closed: AtomicBool,
    is_mute: AtomicBool,
    is_over: AtomicBool,
    is_holding: Mutex<bool>,
    delivered: Condvar,
    /// Both ends of every connection since the last cut.
    ends: Mutex<Vec<TcpStream>>,
}

impl Proxy {
    /// A proxy to the server at `host:port`, open.
    ///
    /// # Errors
    ///
    /// When the system has no port left.
    pub fn to(server: &str) -> anyhow::Result<Proxy> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).context("no free port")?;
        let address = listener.local_addr()?.to_string();
        let shared = Arc::new(Shared {
            server: server.to_owned(),
            is_closed: AtomicBool::new(false),
            is_mute: AtomicBool::new(false),
            is_over: AtomicBool::new(false),
            is_holding: Mutex::new(false),
            delivered: Condvar::new(),
            ends: Mutex::new(Vec::new()),
        });
        let accepting = shared.clone();
        std::thread::spawn(move || accepting.accept(&listener));
        Ok(Proxy { address, shared })
    }

    /// Ends every connection.
    pub fn cut(&self) {
        self.shared.cut();
    }

    /// Ends every connection, and lets none through until [`Proxy::open`].
    pub fn close(&self) {
        self.shared.is_closed.store(true, Ordering::SeqCst);
        self.shared.cut();
    }

    /// Loses every answer of the server from now on, while requests arrive, until [`Proxy::cut`] or [`Proxy::close`].
    pub fn mute(&self) {
        self.shared.is_mute.store(true, Ordering::SeqCst);
    }

    /// Keeps requests back from now on, until [`Proxy::deliver`].
    pub fn hold(&self) {
        self.shared.set_holding(true);
    }

    /// Passes on what was kept back, and what comes.
    pub fn deliver(&self) {
        self.shared.set_holding(false);
    }

    /// Lets connections through again.
    pub fn open(&self) {
        self.shared.is_closed.store(false, Ordering::SeqCst);
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.shared.is_over.store(true, Ordering::SeqCst);
        // Wakes up who waits for the next connection.
        drop(TcpStream::connect(&self.address));
        self.cut();
        self.deliver();
    }
}

impl Shared {
    fn accept(self: Arc<Shared>, listener: &TcpListener) {
        for client in listener.incoming() {
            if self.is_over.load(Ordering::SeqCst) {
                return;
            }
            // A connection that can't be passed on is hung up, as a network would.
            let passed = client
                .map_err(anyhow::Error::from)
                .and_then(|client| self.pass(client));
            drop(passed);
        }
    }

    fn pass(self: &Arc<Shared>, client: TcpStream) -> anyhow::Result<()> {
        let server = TcpStream::connect(&self.server)?;
        // As both ends have it: else the second of two short messages waits for 40 ms.
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
        // Under the lock, so that no connection slips through a cut.
        if self.is_closed.load(Ordering::SeqCst) {
            return Ok(());
        }
        ends.extend([client.try_clone()?, server.try_clone()?]);
        let requests = (client.try_clone()?, server.try_clone()?);
        let ways = [
            (requests, Shared::is_request_passed as fn(&Shared) -> bool),
            ((server, client), Shared::is_answer_passed),
        ];
        for ((from, to), is_passed) in ways {
            let shared = self.clone();
            std::thread::spawn(move || {
                drop(shared.pump(&from, &to, is_passed));
                for end in [&from, &to] {
                    drop(end.shutdown(Shutdown::Both));
                }
            });
        }
        Ok(())
    }

    fn cut(&self) {
        let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
        // One that has ended already can't be ended again.
        ends.drain(..).for_each(|end| drop(end.shutdown(Shutdown::Both)));
        self.is_mute.store(false, Ordering::SeqCst);
    }

    fn set_holding(&self, is_holding: bool) {
        *self.is_holding.lock().unwrap_or_else(PoisonError::into_inner) = is_holding;
        self.delivered.notify_all();
    }

    /// Waits while requests are kept back.
    fn is_request_passed(&self) -> bool {
        let is_holding = self.is_holding.lock().unwrap_or_else(PoisonError::into_inner);
        drop(self.delivered.wait_while(is_holding, |is_holding| *is_holding));
        true
    }

    fn is_answer_passed(&self) -> bool {
        !self.is_mute.load(Ordering::SeqCst)
    }

    /// Passes on what one end sends until either is gone.
    fn pump(
        &self,
        mut from: &TcpStream,
        mut to: &TcpStream,
        is_passed: fn(&Shared) -> bool,
    ) -> std::io::Result<()> {
        let mut bytes = [0; 16 * 1024];
        loop {
            let length = from.read(&mut bytes)?;
            if length == 0 {
                return Ok(());
            }
            if is_passed(self) {
                to.write_all(&bytes[..length])?;
            }
        }
    }
}
