//! An ACL authorizer that makes the same decisions as Kafka's.
//!
//! ```text
//! Request ─▶ super user? ─no─▶ patterns that match the resource's name ─▶ their ACLs for the principal, or for User:*
//!               │yes             │none: allow.everyone.if.no.acl.found       │DENY for host and operation: denied
//!               ▼                ▼                                           │ALLOW, or an operation that implies it: allowed
//!            allowed          the setting decides                            │neither: denied, regardless of the setting
//! ```
//!
//! A pattern matches a name if it is literal and equal, literal and `*`, or a prefix of the name. A DENY
//! overrides every ALLOW. Only an ALLOW implies other operations: Read, Write, Delete and Alter imply
//! Describe; AlterConfigs implies DescribeConfigs.
//!
//! ZooKeeper mode's `AclAuthorizer` and KRaft's `StandardAuthorizer` differ in one respect; see
//! [`AuthorizerMode`]. In both, any ACL whose pattern matches the name disables
//! `allow.everyone.if.no.acl.found`, regardless of its principal, host, operation and permission. Only KRaft
//! can store an empty prefix, which matches every name. From 4.4 on, a host can be a CIDR range; see
//! [`HostMatching`].
//!
//! Kafka's `StandardAuthorizer` up to 4.3 can fail or hang on certain resource names. This authorizer applies
//! the rules above to all names, and `preflight` reports the affected ACLs.
//!
//! Source: KIP-11, KIP-290, and differential tests against Kafka's authorizer classes.

mod hosts;
mod index;
mod lookup;
mod requester;

/// Kafka's authorizer in KRaft mode.
pub const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::BTreeSet;

pub use hosts::HostMatching;
pub use index::AclIndex;
pub use lookup::AclLookup;
pub use requester::Requester;

use crate::acls::{ANY_PRINCIPAL, Acl, ResourcePattern};
use crate::records::{AclOperation, AclPermission, ResourceType};

/// The Kafka authorizer to emulate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum AuthorizerMode {
    /// `AclAuthorizer`: the literal pattern `*` matches every name.
    Zookeeper,
    /// `StandardAuthorizer`: the literal pattern `*` does not match certain names, as observed in 3.9.2 and
    /// 4.3.1.
    #[default]
    Kraft,
}

/// An operation on a resource that needs authorization.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub struct AccessRequest<'a> {
    /// `User:alice`.
    pub principal: Cow<'a, str>,
    /// The client's address, as formatted by [`crate::cidr::host_text`].
    pub host: Cow<'a, str>,
    /// The requested operation.
    pub operation: AclOperation,
    /// Kind of resource.
    pub resource_type: ResourceType,
    /// Name of the resource.
    pub resource_name: Cow<'a, str>,
}

impl AccessRequest<'_> {
    /// Converts the request to one that owns its strings.
    pub fn into_owned(self) -> AccessRequest<'static> {
        AccessRequest {
            principal: Cow::Owned(self.principal.into_owned()),
            host: Cow::Owned(self.host.into_owned()),
            operation: self.operation,
            resource_type: self.resource_type,
            resource_name: Cow::Owned(self.resource_name.into_owned()),
        }
    }
}

/// The rule that decides a request.
/// Formats as `DENY User:alice Read from * on Topic:LITERAL:orders`, or as a reason if no ACL applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
pub enum AccessRule<'a> {
    /// The principal is a super user.
    #[display("super user")]
    SuperUser,
    /// This ACL denies the request. It is the first match in this order: literal, prefixes from longest to
    /// shortest, `*`.
    #[display("{_1} on {_0}")]
    Deny(&'a ResourcePattern, &'a Acl),
    /// This ACL allows the operation or one that implies it, and no ACL denies it.
    #[display("{_1} on {_0}")]
    Allow(&'a ResourcePattern, &'a Acl),
    /// The resource has ACLs, but none matches this principal, host and operation.
    #[display("no ACL matches")]
    NoMatchingAcl,
    /// The resource has no ACL at all: allowed if `allow.everyone.if.no.acl.found` is true.
    #[display("the resource has no ACL")]
    NoAclForResource,
}

impl AccessRule<'_> {
    /// Returns true if the rule allows the request, given the value of `allow.everyone.if.no.acl.found`.
    pub fn allows(self, allow_everyone_if_no_acl_found: bool) -> bool {
        match self {
            AccessRule::SuperUser | AccessRule::Allow(..) => true,
            AccessRule::Deny(..) | AccessRule::NoMatchingAcl => false,
            AccessRule::NoAclForResource => allow_everyone_if_no_acl_found,
        }
    }
}

/// The result of authorizing a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AccessDecision<'a> {
    /// True if the request is allowed.
    pub allowed: bool,
    /// The deciding rule.
    pub rule: AccessRule<'a>,
}

/// A cluster's ACLs and authorizer settings.
#[derive(Clone, Debug, Default)]
pub struct Authorizer<A = AclIndex> {
    mode: AuthorizerMode,
    hosts: HostMatching,
    super_users: BTreeSet<String>,
    allow_everyone_if_no_acl_found: bool,
    acls: A,
}

impl<A: AclLookup> Authorizer<A> {
    /// Creates an authorizer from `super.users` (such as `User:admin`) and `allow.everyone.if.no.acl.found`.
    pub fn new(
        mode: AuthorizerMode,
        super_users: BTreeSet<String>,
        allow_everyone_if_no_acl_found: bool,
        acls: A,
    ) -> Self {
        Authorizer {
            mode,
            hosts: HostMatching::default(),
            super_users,
            allow_everyone_if_no_acl_found,
            acls,
        }
    }

    /// Sets the treatment of CIDR ranges, which by default never match.
    pub fn with_host_matching(self, hosts: HostMatching) -> Self {
        Authorizer { hosts, ..self }
    }

    /// Returns true if the principal is a super user, which bypasses all ACLs.
    pub fn is_super_user(&self, principal: &str) -> bool {
        self.super_users.contains(principal)
    }

    /// Authorizes a request.
    pub fn authorize(&self, request: &AccessRequest<'_>) -> AccessDecision<'_> {
        let rule = self.rule(request);
        AccessDecision {
            allowed: rule.allows(self.allow_everyone_if_no_acl_found),
            rule,
        }
    }

    /// Returns the rule that decides a request. It does not depend on `allow.everyone.if.no.acl.found`.
    pub fn rule(&self, request: &AccessRequest<'_>) -> AccessRule<'_> {
        if self.is_super_user(&request.principal) {
            return AccessRule::SuperUser;
        }
        let mut rule = AccessRule::NoAclForResource;
        // The principal's own ACLs come first.
        let any = (request.principal != ANY_PRINCIPAL).then_some(ANY_PRINCIPAL);
        let principals = std::iter::once(&*request.principal).chain(any);
        let (resource_type, name) = (request.resource_type, &request.resource_name);
        for (pattern, entries) in lookup::matching(&self.acls, resource_type, name, self.mode) {
            if rule == AccessRule::NoAclForResource {
                rule = AccessRule::NoMatchingAcl;
            }
            for acl in principals
                .clone()
                .flat_map(|principal| A::with_principal(entries, principal))
                .filter(|acl| covers(acl, request.operation) && self.hosts.matches(acl, &request.host))
            {
                match acl.permission {
                    AclPermission::Deny => return AccessRule::Deny(pattern, acl),
                    AclPermission::Allow if rule == AccessRule::NoMatchingAcl => {
                        rule = AccessRule::Allow(pattern, acl);
                    }
                    AclPermission::Allow => {}
                }
            }
        }
        rule
    }
}

/// Returns true if the ACL applies to the operation.
fn covers(acl: &Acl, operation: AclOperation) -> bool {
    acl.operation == AclOperation::All
        || acl.operation == operation
        || (acl.permission == AclPermission::Allow && implies(acl.operation, operation))
}

/// Returns true if permission for `allowed` implies permission for `requested`.
fn implies(allowed: AclOperation, requested: AclOperation) -> bool {
    use AclOperation as Op;
    match requested {
        Op::Describe => matches!(allowed, Op::Read | Op::Write | Op::Delete | Op::Alter),
        Op::DescribeConfigs => allowed == Op::AlterConfigs,
        _ => false,
    }
}
