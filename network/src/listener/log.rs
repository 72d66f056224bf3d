//! What the log is told of a listener's connections and callers, however many there are.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Mutex, PoisonError};

use kraft_bridge_metadata::records::{AclOperation, ResourceType};

use super::Caller;
use super::error::Closed;
use crate::log_limiter::Complaints;

/// Tells the log of one listener.
#[derive(Debug)]
pub(crate) struct Log {
    listener: String,
    closed: Mutex<Complaints<IpAddr>>,
    refused: Mutex<Complaints<(String, AclOperation, ResourceType)>>,
}

impl Log {
    pub(super) fn new(listener: &str) -> Log {
        Log {
            listener: listener.to_owned(),
            closed: Mutex::default(),
            refused: Mutex::default(),
        }
    }

    /// Tells why a connection has ended.
    pub(super) fn tell(&self, peer: SocketAddr, closed: &Closed) {
        match closed.is_ordinary() {
            true => tracing::debug!(listener = self.listener, %peer, reason = %closed, "connection ended"),
            false => self.complain(peer, &closed.to_string()),
        }
    }

    /// Warns, unless a warning of this address was written of late.
    pub(super) fn complain(&self, peer: SocketAddr, reason: &str) {
        let mut closed = self.closed.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(passed_over) = closed.take_turn(peer.ip()) {
            tracing::warn!(listener = self.listener, %peer, reason, passed_over, "connection closed");
        }
    }

    /// In place of a caller that is not known.
    pub(super) fn nobody(&self) -> SocketAddr {
        SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0))
    }

    /// Tells who was refused what, unless the same was refused it on another resource of late.
    pub(super) fn refused(&self, caller: &Caller, operation: AclOperation, on: ResourceType, name: &str) {
        let subject = (caller.principal.clone(), operation, on);
        let mut refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(passed_over) = refused.take_turn(subject) {
            tracing::info!(
                listener = self.listener,
                principal = caller.principal,
                host = caller.host(),
                operation = operation.name(),
                resource_type = on.name(),
                resource = name,
                passed_over,
                "not allowed"
            );
        }
    }
}
