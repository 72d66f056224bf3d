//! The identity and permissions of the client that sent a request.

use std::net::SocketAddr;
use std::sync::Arc;

use kraft_bridge_metadata::authorizer::{AccessRequest, Authorizer, Requester};
use kraft_bridge_metadata::cidr::host_text;
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_protocol::Timestamp;

use super::log::ListenerLog;
use super::sasl::ProvisionalCredential;

/// The principal of an unauthenticated client.
pub(super) const ANONYMOUS: &str = "User:ANONYMOUS";

/// The client and connection that a request came from.
#[derive(Clone)]
pub struct RequestContext {
    /// Name of the listener that received the request.
    pub listener: String,
    /// The client's address.
    pub address: SocketAddr,
    /// `User:alice`, or `User:CN=broker1,O=Example` by certificate.
    pub principal: String,
    /// The client ID from the request header. Not authenticated.
    pub client_id: Option<String>,
    /// Whether the client authenticated by a method other than a delegation token.
    pub is_authenticated: bool,
    /// Whether a broker forwarded the request in an envelope.
    pub is_forwarded: bool,
    /// The authorizer for this request. Without one, every operation is allowed.
    pub(crate) authorizer: Option<Arc<Authorizer>>,
    /// The log for denied operations.
    pub(crate) log: Arc<ListenerLog>,
}

/// The identity that a client has authenticated as.
#[derive(Clone, Debug)]
pub(super) struct ClientIdentity {
    /// The principal, such as `User:alice`.
    pub(super) principal: String,
    /// Whether the client authenticated with a delegation token of that principal.
    pub(super) is_token: bool,
    /// Wall-clock time at which the identity expires, or `None` if it does not.
    pub(super) expires_at: Option<Timestamp>,
    /// The SCRAM credential that was used, if it must be checked again once the node has caught up.
    pub(super) provisional: Option<ProvisionalCredential>,
}

impl ClientIdentity {
    /// Creates the identity of a user who authenticated with a password.
    pub(super) fn for_user(name: &str) -> ClientIdentity {
        ClientIdentity::for_principal(format!("User:{name}"))
    }

    /// Creates an identity that is valid for the lifetime of the connection.
    pub(super) fn for_principal(principal: String) -> ClientIdentity {
        ClientIdentity {
            principal,
            is_token: false,
            expires_at: None,
            provisional: None,
        }
    }

    /// Returns whether the client authenticated by a method other than a delegation token.
    pub(super) fn is_authenticated(&self) -> bool {
        !self.is_token && self.principal != ANONYMOUS
    }

    /// Returns whether the identity has expired.
    pub(super) fn is_expired(&self, now: Timestamp) -> bool {
        self.expires_at.is_some_and(|expires_at| expires_at <= now)
    }
}

impl Requester for RequestContext {
    fn authorize(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        let is_allowed = self.authorize_silently(operation, resource_type, name);
        if !is_allowed {
            self.log.denied(self, operation, resource_type, name);
        }
        is_allowed
    }

    fn authorize_silently(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        self.authorizer.as_ref().is_none_or(|authorizer| {
            let request = AccessRequest {
                principal: self.principal.as_str().into(),
                host: self.host().into(),
                operation,
                resource_type,
                resource_name: name.into(),
            };
            authorizer.authorize(&request).allowed
        })
    }

    fn principal(&self) -> &str {
        &self.principal
    }

    fn client_id(&self) -> Option<&str> {
        self.client_id.as_deref()
    }

    fn allows_token_requests(&self) -> bool {
        self.is_authenticated
    }

    fn is_forwarded(&self) -> bool {
        self.is_forwarded
    }
}

impl RequestContext {
    /// Creates the context of a test client on the `CONTROLLER` listener.
    #[cfg(any(test, feature = "testing"))]
    pub fn for_test(principal: &str, authorizer: Option<Arc<Authorizer>>) -> RequestContext {
        RequestContext {
            listener: "CONTROLLER".to_owned(),
            address: ([127, 0, 0, 1], 1).into(),
            principal: principal.to_owned(),
            client_id: None,
            is_authenticated: principal != ANONYMOUS,
            is_forwarded: false,
            authorizer,
            log: Arc::new(ListenerLog::new("CONTROLLER")),
        }
    }

    /// Returns the client's IP address in Java's format, which ACL hosts are compared with.
    pub(super) fn host(&self) -> String {
        host_text(self.address.ip())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_is_formatted_as_in_java() {
        for (address, host) in [
            ("10.0.0.1:1", "10.0.0.1"),
            ("[::1]:1", "0:0:0:0:0:0:0:1"),
            ("[2001:DB8::a0]:1", "2001:db8:0:0:0:0:0:a0"),
            ("[::ffff:10.0.0.1]:1", "10.0.0.1"),
        ] {
            let context = RequestContext {
                address: address.parse().unwrap(),
                ..RequestContext::for_test(ANONYMOUS, None)
            };
            assert_eq!(context.host(), host);
        }
    }
}
