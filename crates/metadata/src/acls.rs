//! ACL entries and resource patterns, independent of their source: a znode, a record or a request.

use crate::cidr::CidrRange;
use crate::records::{AclOperation, AclPermission, PatternType, ResourceType};

/// The literal name that matches every resource of a type, and the host that matches every host.
pub const WILDCARD: &str = "*";

/// The principal that matches every principal, of any type.
pub const ANY_PRINCIPAL: &str = "User:*";

/// The name of the only resource of type [`ResourceType::Cluster`].
pub const CLUSTER_NAME: &str = "kafka-cluster";

/// The resources an ACL applies to. Ordered by type, then pattern type, then name.
/// Formats like Kafka's authorizer log: `Topic:PREFIXED:ord`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, derive_more::Display)]
#[display("{}:{}:{name}", resource_type.name(), pattern_type.name().to_uppercase())]
pub struct ResourcePattern {
    /// Kind of resource.
    pub resource_type: ResourceType,
    /// The matching rule for `name`.
    pub pattern_type: PatternType,
    /// Resource name or prefix, unescaped.
    pub name: String,
}

/// One entry of a resource's access control list.
/// Formats as `ALLOW User:alice Read from *`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, derive_more::Display)]
#[display("{} {principal} {} from {host}", permission.name().to_uppercase(), operation.name())]
pub struct Acl {
    /// `User:alice`.
    pub principal: String,
    /// Address, CIDR range, or `*` for any.
    pub host: String,
    /// The operation that is allowed or denied.
    pub operation: AclOperation,
    /// Allow or deny.
    pub permission: AclPermission,
}

impl Acl {
    /// Returns the host as a range, or `None` if it is not a valid one.
    pub fn range(&self) -> Option<CidrRange> {
        CidrRange::from_host(&self.host)?.ok()
    }
}

/// The ACLs of one resource, sorted and without duplicates.
///
/// Most resources have one or two ACLs, for which a `BTreeSet` would allocate 600 bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, derive_more::Deref, derive_more::IntoIterator)]
#[deref(forward)]
#[into_iterator(ref)]
pub struct AclSet(Vec<Acl>);

impl AclSet {
    /// Adds an ACL. Returns false if it was already present.
    pub fn insert(&mut self, acl: Acl) -> bool {
        let Err(index) = self.0.binary_search(&acl) else {
            return false;
        };
        if self.0.is_empty() {
            self.0.reserve_exact(1);
        }
        self.0.insert(index, acl);
        true
    }

    /// Returns true if the set has this ACL.
    pub fn contains(&self, acl: &Acl) -> bool {
        self.0.binary_search(acl).is_ok()
    }

    /// Returns the ACLs that are not in `other`.
    pub fn difference<'a>(&'a self, other: &AclSet) -> impl Iterator<Item = &'a Acl> {
        self.iter().filter(|acl| !other.contains(acl))
    }
}

impl FromIterator<Acl> for AclSet {
    fn from_iter<I: IntoIterator<Item = Acl>>(acls: I) -> AclSet {
        let mut acls: Vec<Acl> = acls.into_iter().collect();
        acls.sort_unstable();
        acls.dedup();
        acls.shrink_to_fit();
        AclSet(acls)
    }
}

/// Returns the operations that requests need on a resource type. ACLs for other operations have no effect.
///
/// Source: Kafka documentation, "Operations and Resources on Protocols", 4.3.
pub const fn operations(resource_type: ResourceType) -> &'static [AclOperation] {
    use AclOperation as Op;
    match resource_type {
        ResourceType::Topic => &[
            Op::Read,
            Op::Write,
            Op::Create,
            Op::Delete,
            Op::Alter,
            Op::Describe,
            Op::DescribeConfigs,
            Op::AlterConfigs,
        ],
        ResourceType::Group => &[
            Op::Read,
            Op::Delete,
            Op::Describe,
            Op::DescribeConfigs,
            Op::AlterConfigs,
        ],
        ResourceType::Cluster => &[
            Op::Create,
            Op::Alter,
            Op::Describe,
            Op::ClusterAction,
            Op::DescribeConfigs,
            Op::AlterConfigs,
            Op::IdempotentWrite,
        ],
        ResourceType::TransactionalId => &[Op::Write, Op::Describe],
        ResourceType::DelegationToken => &[Op::Describe],
        ResourceType::User => &[Op::CreateTokens, Op::DescribeTokens],
    }
}
