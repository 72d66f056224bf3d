//! Who asks.

use crate::records::{AclOperation, ResourceType};

/// Who asks, and what it may do.
pub trait Requester {
    /// Whether it may do this to the resource of this name, as it has asked to. If not, that is a refusal, which is told.
    fn may(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool;

    /// The same where it is refused nothing, or not yet.
    fn could(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        self.may(operation, resource_type, name)
    }

    /// Its principal, `User:alice`.
    fn principal(&self) -> &str;

    /// What its client calls itself.
    fn client_id(&self) -> Option<&str>;

    /// Whether it has shown who it is, by other means than a token: only then may it get tokens, or prolong them.
    fn may_ask_for_tokens(&self) -> bool;

    /// Whether a broker hands on what it asks, and has checked what brokers alone can.
    fn is_forwarded(&self) -> bool {
        false
    }
}
