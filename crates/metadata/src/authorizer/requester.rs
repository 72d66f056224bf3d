//! The sender of a request.

use crate::records::{AclOperation, ResourceType};

/// Identity and permissions of the client that sent a request.
pub trait Requester {
    /// Returns true if the client may perform `operation` on the resource. Logs a denial.
    fn authorize(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool;

    /// Like [`Self::authorize`], but does not log a denial. Use it when a denial does not fail the request.
    fn authorize_silently(&self, operation: AclOperation, resource_type: ResourceType, name: &str) -> bool {
        self.authorize(operation, resource_type, name)
    }

    /// Returns the principal, such as `User:alice`.
    fn principal(&self) -> &str;

    /// Returns the client id.
    fn client_id(&self) -> Option<&str>;

    /// Returns true if the client authenticated without a delegation token, as token requests require.
    fn allows_token_requests(&self) -> bool;

    /// Returns true if a broker forwarded the request, and so has run the broker-side validation.
    fn is_forwarded(&self) -> bool {
        false
    }
}
