//! Connects to each advertised listener of a broker before its stop and after its start, as a client would.
//!
//! The run and the other brokers use only one listener. A broker that returns with another key store on a second one
//! is in sync, and serves no application.

mod check;
pub(crate) mod judge;
mod read;

use std::collections::BTreeMap;

use kraft_bridge_network::client::Handshake;
use serde::{Deserialize, Serialize};

pub use self::check::{check, record};

/// The listeners of a broker, by name.
pub(crate) type Listeners = BTreeMap<String, Listener>;

/// An advertised listener, and the result of a connection from this host.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Listener {
    /// Its host and port.
    pub(crate) address: String,
    pub(crate) handshake: Handshake,
    /// True once the restart after this recording has passed its check. If the broker then fails, no stop renews the record.
    #[serde(default)]
    is_outdated: bool,
}

impl Listener {
    pub(crate) fn new(address: String, handshake: Handshake) -> Listener {
        Listener {
            address,
            handshake,
            is_outdated: false,
        }
    }
}
