//! Access control entries.

use kraft_bridge_protocol::{Uuid, codes, messages};

codes! {
    /// Kind of resource that an ACL protects.
    #[expect(missing_docs, reason = "the variants use Kafka's names")]
    ResourceType: i8 {
        Topic = 2,
        Group = 3,
        Cluster = 4,
        TransactionalId = 5,
        DelegationToken = 6,
        User = 7,
    }

    /// The matching rule for an ACL's resource name.
    PatternType: i8 {
        /// The exact name, or every name for `*`.
        Literal = 3,
        /// Every name with this prefix.
        Prefixed = 4,
    }

    /// An operation that an ACL allows or denies.
    #[expect(missing_docs, reason = "the variants use Kafka's names")]
    AclOperation: i8 {
        All = 2,
        Read = 3,
        Write = 4,
        Create = 5,
        Delete = 6,
        Alter = 7,
        Describe = 8,
        ClusterAction = 9,
        DescribeConfigs = 10,
        AlterConfigs = 11,
        IdempotentWrite = 12,
        CreateTokens = 13,
        DescribeTokens = 14,
        TwoPhaseCommit = 15,
    }

    /// Whether an ACL allows or denies.
    #[expect(missing_docs, reason = "the variants use Kafka's names")]
    AclPermission: i8 {
        Deny = 2,
        Allow = 3,
    }
}

messages! {
    /// Adds one ACL.
    ///
    /// Source: `AccessControlEntryRecord.json`, Kafka 4.3.
    AccessControlEntryRecord (key 18, versions 0..=0) {
        /// Id of the ACL.
        id: Uuid, since 0;
        /// Kind of resource.
        resource_type: ResourceType = ResourceType::Topic, since 0;
        /// Name or prefix.
        resource_name: String, since 0;
        /// The matching rule for the name.
        pattern_type: PatternType = PatternType::Literal, since 0;
        /// `User:alice`.
        principal: String, since 0;
        /// Address, CIDR range, or `*`.
        host: String, since 0;
        /// The operation that is allowed or denied.
        operation: AclOperation = AclOperation::All, since 0;
        /// Allow or deny.
        permission_type: AclPermission = AclPermission::Allow, since 0;
    }

    /// Removes one ACL.
    ///
    /// Source: `RemoveAccessControlEntryRecord.json`, Kafka 4.3.
    RemoveAccessControlEntryRecord (key 19, versions 0..=0) {
        /// Id of the ACL.
        id: Uuid, since 0;
    }
}
