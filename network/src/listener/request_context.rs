//! Who is at the other end of a connection, and what it may do.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use kraft_bridge_metadata::authorizer::{Authorizer, Request};
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_protocol::Timestamp;

use super::log::Log;
use super::sasl::Proof;

/// The name of who shows neither user nor certificate.
pub(super) const ANONYMOUS: &str = "User:ANONYMOUS";

/// Who asks.
#[derive(Clone, Debug)]
pub struct Caller {
    /// Name of the listener that was called.
    pub listener: String,
    /// Where from.
    pub address: SocketAddr,
    /// `User:alice`, or `User:CN=broker1,O=Example` by certificate.
    pub principal: String,
    /// What the request's header says; not to be trusted.
    pub client_id: Option<String>,
    /// Whether it has shown that it is that principal, by other means than a token.
    pub is_authenticated: bool,
    /// Whether it has asked a broker, which hands that on.
    pub is_forwarded: bool,
    /// Who decides what it may do.
    pub(crate) rights: Rights,
    /// Whom to tell what it is refused.
    pub(crate) log: Arc<Log>,
}

/// Who a caller has shown to be.
#[derive(Clone, Debug)]
pub(super) struct Who {
    /// `User:alice`
    pub(super) principal: String,
    /// Whether all that it has shown is a delegation token of that principal's.
    pub(super) is_by_token: bool,
    /// When that is over; `None` if it is not.
    pub(super) until: Option<Timestamp>,
    /// What it has shown, if that is to be looked at again once the node has caught up.
    pub(super) early: Option<Proof>,
}

impl Who {
    /// Somebody who knows the user's password.
    pub(super) fn user(name: &str) -> Who {
        Who::principal(format!("User:{name}"))
    }

    /// Somebody who has shown to be this principal, for as long as the connection lasts.
    pub(super) fn principal(principal: String) -> Who {
        Who {
            principal,
            is_by_token: false,
            until: None,
            early: None,
        }
    }

    /// Whether it has shown that, by other means than a token.
    pub(super) fn is_authenticated(&self) -> bool {
        !self.is_by_token && self.principal != ANONYMOUS
    }

    /// Whether what it has shown is worth nothing any more.
    pub(super) fn is_over(&self, now: Timestamp) -> bool {
        self.until.is_some_and(|until| until <= now)
    }
}

/// Who decides what callers may do.
#[derive(Clone, Default)]
pub enum Rights {
    /// Nobody: everybody may do everything.
    #[default]
    Unlimited,
    /// An authorizer, by ACLs.
    Limited(Arc<Authorizer>),
}

impl kraft_bridge_metadata::authorizer::Requester for Caller {
    fn may(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        Caller::may(self, operation, resource_type, name)
    }

    fn could(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        Caller::could(self, operation, resource_type, name)
    }

    fn principal(&self) -> &str {
        &self.principal
    }

    fn client_id(&self) -> Option<&str> {
        self.client_id.as_deref()
    }

    fn may_ask_for_tokens(&self) -> bool {
        self.is_authenticated
    }

    fn is_forwarded(&self) -> bool {
        self.is_forwarded
    }
}

impl Caller {
    /// Who has called a controller's listener by this name, and may do so much.
    #[cfg(any(test, feature = "testing"))]
    pub fn at_controller(principal: &str, rights: Rights) -> Caller {
        Caller {
            listener: "CONTROLLER".to_owned(),
            address: ([127, 0, 0, 1], 1).into(),
            principal: principal.to_owned(),
            client_id: None,
            is_authenticated: principal != ANONYMOUS,
            is_forwarded: false,
            rights,
            log: Arc::new(Log::new("CONTROLLER")),
        }
    }

    /// Whether the caller may do this to the resource of this name, as it has asked to: if not, the log is told.
    pub(crate) fn may(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        let is_allowed = self.could(operation, resource_type, name);
        if !is_allowed {
            self.log.refused(self, operation, resource_type, name);
        }
        is_allowed
    }

    /// Whether it might, if it asked.
    pub fn could(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        match &self.rights {
            Rights::Unlimited => true,
            Rights::Limited(authorizer) => {
                let request = Request {
                    principal: self.principal.as_str().into(),
                    host: self.host().into(),
                    operation,
                    resource_type,
                    resource_name: name.into(),
                };
                authorizer.decide(&request).allowed
            }
        }
    }

    /// The caller's host as Java writes it, which ACLs are compared with.
    pub(super) fn host(&self) -> String {
        match self.address.ip().to_canonical() {
            IpAddr::V4(address) => address.to_string(),
            IpAddr::V6(address) => {
                let groups = address.segments().map(|group| format!("{group:x}"));
                groups.join(":")
            }
        }
    }
}

/// Without the ACLs, which are many.
impl fmt::Debug for Rights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Rights::Unlimited => "Unlimited",
            Rights::Limited(_) => "Limited",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_written_as_java_does() {
        for (address, host) in [
            ("10.0.0.1:1", "10.0.0.1"),
            ("[::1]:1", "0:0:0:0:0:0:0:1"),
            ("[2001:DB8::a0]:1", "2001:db8:0:0:0:0:0:a0"),
            ("[::ffff:10.0.0.1]:1", "10.0.0.1"),
        ] {
            let caller = Caller {
                address: address.parse().unwrap(),
                ..Caller::at_controller(ANONYMOUS, Rights::Unlimited)
            };
            assert_eq!(caller.host(), host);
        }
    }
}
