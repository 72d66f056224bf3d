//! Rate-limited logging of a listener's closed connections and authorization denials.

use std::net::{IpAddr, SocketAddr};

use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use parking_lot::Mutex;

use super::RequestContext;
use super::error::CloseReason;
use crate::log_limiter::LogRateLimiter;

/// The rate-limited log of one listener.
#[derive(Debug)]
pub(crate) struct ListenerLog {
    listener: String,
    warnings: Mutex<LogRateLimiter<IpAddr>>,
    denials: Mutex<LogRateLimiter<(String, AclOperation, ResourceType)>>,
}

impl ListenerLog {
    pub(super) fn new(listener: &str) -> ListenerLog {
        ListenerLog {
            listener: listener.to_owned(),
            warnings: Mutex::default(),
            denials: Mutex::default(),
        }
    }

    /// Logs why a connection was closed.
    pub(super) fn connection_closed(&self, peer: SocketAddr, reason: &CloseReason) {
        if reason.is_normal() {
            tracing::debug!(listener = self.listener, %peer, reason = %reason, "Connection closed")
        } else {
            self.warn(peer, &reason.to_string())
        }
    }

    /// Logs a warning, rate-limited by the client's IP address.
    pub(super) fn warn(&self, peer: SocketAddr, reason: &str) {
        let mut limiter = self.warnings.lock();
        if let Some(suppressed) = limiter.check(peer.ip()) {
            tracing::warn!(listener = self.listener, %peer, reason, suppressed, "Connection closed abnormally");
        }
    }

    /// Logs a denial, rate-limited by principal, operation and resource type.
    pub(super) fn denied(
        &self,
        context: &RequestContext,
        operation: AclOperation,
        resource_type: ResourceType,
        name: &str,
    ) {
        let key = (context.principal.clone(), operation, resource_type);
        let mut limiter = self.denials.lock();
        let Some(suppressed) = limiter.check(key) else {
            return;
        };
        if operation == AclOperation::ClusterAction {
            tracing::warn!(
                listener = self.listener,
                principal = context.principal,
                host = context.host(),
                operation = operation.name(),
                suppressed,
                "Authorization denied; if this is a broker or a controller, add its principal to \
                 super.users on all controllers"
            );
        } else {
            tracing::info!(
                listener = self.listener,
                principal = context.principal,
                host = context.host(),
                operation = operation.name(),
                resource_type = resource_type.name(),
                resource = name,
                suppressed,
                "Authorization denied"
            );
        }
    }
}
