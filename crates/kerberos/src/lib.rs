//! Kerberos tickets and the GSSAPI mechanism of SASL (RFC 4752), through the system's MIT Kerberos library.
//!
//! The library finds keytabs and ticket caches only through the process environment, which safe Rust cannot
//! change. [`isolate_process`] therefore executes the program again, with variables that point to a private
//! directory. Each JAAS entry adds its principal there when it is used:
//!
//! ```text
//!  keytabs ───── keys of the configured principals ─▶ keytab      a link to anonymous memory
//!  KDC ───────── tickets ───────────────────────────▶ tkt0, …     one cache for each principal
//!  ticket cache ─ copy ─────────────────────────────▶
//! ```
//!
//! The source files are read for every new connection, so a rotated keytab takes effect at once. The library
//! replaces a ticket on its first use after half of its lifetime. Open connections need no tickets.
//!
//! The directory is on a memory file system, and is removed when the process ends.

#![cfg(feature = "gssapi")]

mod acceptor;
mod environment;
mod error;
mod initiator;
mod store;

pub use acceptor::{Acceptor, AcceptorStep, check_keytab, default_realm};
pub use environment::isolate_process;
pub use error::KerberosError;
pub use initiator::{Initiator, log_in, select_default};

/// The message that offers or selects no security layer, with a maximum buffer size of 0. Kafka uses TLS
/// instead.
const NO_SECURITY_LAYER: [u8; 4] = [1, 0, 0, 0];
