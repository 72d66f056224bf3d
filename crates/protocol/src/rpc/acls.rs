//! DescribeAcls, CreateAcls and DeleteAcls: ACL management.
//!
//! Resource types, pattern types, operations and permission types are kept as raw codes, because filters have
//! codes for "any" and unknown codes get a specific error response.
//!
//! Source: KIP-11, KIP-140; KIP-290 (version 1: prefixed patterns).

use super::ErrorCode;

/// Code of the `LITERAL` pattern type.
const LITERAL: i8 = 3;

crate::messages! {
    /// Lists the ACLs that match a filter.
    ///
    /// Source: `DescribeAclsRequest.json`, Kafka 4.3.
    DescribeAclsRequest (key 29, versions 1..=3, flexible since 2) -> DescribeAclsResponse {
        /// Resource type, or 1 for any.
        resource_type_filter: i8, since 0;
        /// Resource name, or `None` for any.
        resource_name_filter: Option<String>, since 0;
        /// Pattern type; 1 for any, or 2 for all patterns that match the name.
        pattern_type_filter: i8 = LITERAL, since 1;
        /// Principal, such as `User:alice`, or `None` for any.
        principal_filter: Option<String>, since 0;
        /// Host address or `*`; `None` for any.
        host_filter: Option<String>, since 0;
        /// Operation, or 1 for any.
        operation: i8, since 0;
        /// Permission type: 2 for deny, 3 for allow, 1 for any.
        permission_type: i8, since 0;
    }

    /// The matching ACLs, grouped by resource.
    ///
    /// Source: `DescribeAclsResponse.json`, Kafka 4.3.
    DescribeAclsResponse (key 29, versions 1..=3, flexible since 2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// The resource patterns that have matching ACLs.
        resources: Vec<DescribedAclResource>, since 0;
    }

    /// The ACLs of one resource pattern.
    DescribedAclResource (versions 0..=3) {
        /// Resource type.
        resource_type: i8, since 0;
        /// Resource name or prefix.
        resource_name: String, since 0;
        /// Pattern type.
        pattern_type: i8 = LITERAL, since 1;
        /// The ACLs.
        acls: Vec<DescribedAcl>, since 0;
    }

    /// One ACL.
    DescribedAcl (versions 0..=3) {
        /// Principal, such as `User:alice`.
        principal: String, since 0;
        /// Host address or `*`.
        host: String, since 0;
        /// Operation.
        operation: i8, since 0;
        /// Permission type: 2 for deny, 3 for allow.
        permission_type: i8, since 0;
    }

    /// Creates ACLs.
    ///
    /// Source: `CreateAclsRequest.json`, Kafka 3.9 and 4.3.
    CreateAclsRequest (key 30, versions 0..=3, flexible since 2) -> CreateAclsResponse {
        /// The ACLs to create.
        creations: Vec<AclCreation>, since 0;
    }

    /// An ACL to create.
    AclCreation (versions 0..=3) {
        /// Resource type.
        resource_type: i8, since 0;
        /// Resource name or prefix.
        resource_name: String, since 0;
        /// Pattern type.
        resource_pattern_type: i8 = LITERAL, since 1;
        /// Principal, such as `User:alice`.
        principal: String, since 0;
        /// Host address or `*`.
        host: String, since 0;
        /// Operation.
        operation: i8, since 0;
        /// Permission type: 2 for deny, 3 for allow.
        permission_type: i8, since 0;
    }

    /// The results of creating ACLs.
    ///
    /// Source: `CreateAclsResponse.json`, Kafka 3.9 and 4.3.
    CreateAclsResponse (key 30, versions 0..=3, flexible since 2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// One result per ACL, in request order.
        results: Vec<AclCreationResult>, since 0;
    }

    /// The result for one ACL.
    AclCreationResult (versions 0..=3) {
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }

    /// Deletes the ACLs that match the filters.
    ///
    /// Source: `DeleteAclsRequest.json`, Kafka 3.9 and 4.3.
    DeleteAclsRequest (key 31, versions 0..=3, flexible since 2) -> DeleteAclsResponse {
        /// The filters.
        filters: Vec<AclFilter>, since 0;
    }

    /// A filter that selects ACLs to delete.
    AclFilter (versions 0..=3) {
        /// Resource type, or 1 for any.
        resource_type_filter: i8, since 0;
        /// Resource name, or `None` for any.
        resource_name_filter: Option<String>, since 0;
        /// Pattern type; 1 for any, or 2 for all patterns that match the name.
        pattern_type_filter: i8 = LITERAL, since 1;
        /// Principal, such as `User:alice`, or `None` for any.
        principal_filter: Option<String>, since 0;
        /// Host address or `*`; `None` for any.
        host_filter: Option<String>, since 0;
        /// Operation, or 1 for any.
        operation: i8, since 0;
        /// Permission type: 2 for deny, 3 for allow, 1 for any.
        permission_type: i8, since 0;
    }

    /// The results of deleting ACLs.
    ///
    /// Source: `DeleteAclsResponse.json`, Kafka 3.9 and 4.3.
    DeleteAclsResponse (key 31, versions 0..=3, flexible since 2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// One result per filter, in request order.
        filter_results: Vec<DeleteAclsFilterResult>, since 0;
    }

    /// The result for one filter.
    DeleteAclsFilterResult (versions 0..=3) {
        /// The error code for the filter.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// The ACLs that matched.
        matching_acls: Vec<DeletedAcl>, since 0;
    }

    /// An ACL that matched a filter.
    DeletedAcl (versions 0..=3) {
        /// The error code for this ACL.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// Resource type.
        resource_type: i8, since 0;
        /// Resource name or prefix.
        resource_name: String, since 0;
        /// Pattern type.
        pattern_type: i8 = LITERAL, since 1;
        /// Principal, such as `User:alice`.
        principal: String, since 0;
        /// Host address or `*`.
        host: String, since 0;
        /// Operation.
        operation: i8, since 0;
        /// Permission type: 2 for deny, 3 for allow.
        permission_type: i8, since 0;
    }
}
