//! CreateAcls, DeleteAcls and DescribeAcls.
//!
//! Source: KIP-11, KIP-290 (patterns), KIP-1276 (CIDR ranges), KAFKA-13892 (an ACL that matches several
//! filters is removed once).

use std::collections::BTreeSet;

use kraft_bridge_metadata::acls::{CLUSTER_NAME, WILDCARD};
use kraft_bridge_metadata::cidr::CidrRange;
use kraft_bridge_metadata::image::{Acls, MetadataImage};
use kraft_bridge_metadata::records::{
    AccessControlEntryRecord, AclOperation, AclPermission, PatternType, RemoveAccessControlEntryRecord,
    ResourceType,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_metadata::zookeeper::is_znode_name;
use kraft_bridge_protocol::Uuid;
use kraft_bridge_protocol::rpc::{
    AclCreation, AclCreationResult, AclFilter, CreateAclsRequest, CreateAclsResponse, DeleteAclsFilterResult,
    DeleteAclsRequest, DeleteAclsResponse, DeletedAcl, DescribeAclsRequest, DescribeAclsResponse,
    DescribedAcl, DescribedAclResource, ErrorCode,
};

use crate::decision::{ApiError, invalid_request};
use crate::draft::{BATCH_RECORDS_MAX, Draft, Size};
use crate::migration::INVALID_ZNODE_NAME;

/// Filter code that matches any value.
const ANY: i8 = 1;
/// Filter code for all patterns that apply to the given resource name.
const MATCH: i8 = 2;

/// Maximum number of ACLs in a DeleteAcls response. An ACL is listed once for each filter that matches it.
const MATCHES_MAX: usize = 10 * BATCH_RECORDS_MAX;

/// The fields that identify an ACL binding: everything except the id.
type Binding<'a> = (
    ResourceType,
    &'a str,
    PatternType,
    &'a str,
    &'a str,
    AclOperation,
    AclPermission,
);

fn binding(acl: &AccessControlEntryRecord) -> Binding<'_> {
    (
        acl.resource_type,
        &acl.resource_name,
        acl.pattern_type,
        &acl.principal,
        &acl.host,
        acl.operation,
        acl.permission_type,
    )
}

/// Handles CreateAcls, with one result per entry. Existing ACLs are not added again.
pub(crate) fn create(
    draft: &mut Draft<'_>,
    random: &mut fastrand::Rng,
    request: &CreateAclsRequest,
) -> CreateAclsResponse {
    let plans: Vec<Result<AccessControlEntryRecord, ApiError>> = request
        .creations
        .iter()
        .map(|creation| plan(draft, creation))
        .collect();
    let mut seen: BTreeSet<Binding<'_>> = BTreeSet::new();
    let valid = plans.iter().flatten();
    let new: Vec<_> = valid
        .filter(|acl| seen.insert(binding(acl)) && !draft.image.acls.contains_binding(acl))
        .collect();
    let fits = draft.reserve(new.iter().map(|acl| size(acl)));
    if fits.is_ok() {
        for acl in new {
            let id = unused_id(draft.image, random);
            draft.push(AccessControlEntryRecord { id, ..acl.clone() });
        }
    }
    let results = plans.iter().map(|plan| match plan.as_ref().and(fits.as_ref()) {
        Ok(()) => AclCreationResult::default(),
        Err(error) => AclCreationResult {
            error_code: error.code,
            error_message: error.message.clone(),
            ..Default::default()
        },
    });
    CreateAclsResponse {
        results: results.collect(),
        ..Default::default()
    }
}

fn size(acl: &AccessControlEntryRecord) -> Size {
    Size::record(acl.resource_name.len() + acl.principal.len() + acl.host.len())
}

fn unused_id(image: &MetadataImage, random: &mut fastrand::Rng) -> Uuid {
    loop {
        let id = Uuid::version_4(random.u128(..).to_be_bytes());
        if image.acls.get(id).is_none() {
            return id;
        }
    }
}

/// Validates an ACL and converts it to a record without an id.
fn plan(draft: &Draft<'_>, creation: &AclCreation) -> Result<AccessControlEntryRecord, ApiError> {
    let resource_type = ResourceType::from_code(creation.resource_type)
        .ok_or_else(|| invalid_request(format!("Invalid resourceType {}", creation.resource_type)))?;
    if resource_type == ResourceType::Cluster && creation.resource_name != CLUSTER_NAME {
        return Err(invalid_request(format!(
            "The only valid name for the CLUSTER resource is {CLUSTER_NAME}"
        )));
    }
    if creation.resource_name.is_empty() {
        return Err(invalid_request("Invalid empty resource name"));
    }
    // Such an ACL makes Apache Kafka brokers fail every request that it could apply to.
    if !creation.principal.contains(':') {
        return Err(invalid_request(format!(
            "Could not parse principal from `{}` (no colon is present separating the principal type from \
             the principal name)",
            creation.principal
        )));
    }
    check_host(&creation.host, draft.metadata_version())?;
    if draft.can_roll_back() && !is_znode_name(&creation.resource_name) {
        return Err(invalid_request(INVALID_ZNODE_NAME));
    }
    Ok(AccessControlEntryRecord {
        resource_type,
        resource_name: creation.resource_name.clone(),
        pattern_type: PatternType::from_code(creation.resource_pattern_type).ok_or_else(|| {
            invalid_request(format!("Invalid patternType {}", creation.resource_pattern_type))
        })?,
        principal: creation.principal.clone(),
        host: creation.host.clone(),
        operation: AclOperation::from_code(creation.operation)
            .ok_or_else(|| invalid_request(format!("Invalid operation {}", creation.operation)))?,
        permission_type: AclPermission::from_code(creation.permission_type)
            .ok_or_else(|| invalid_request(format!("Invalid permissionType {}", creation.permission_type)))?,
        ..Default::default()
    })
}

/// Validates a host as Kafka 4.4 does. Earlier releases store any text, but an empty host never matches, and
/// a range would take effect only with a later upgrade of the brokers.
fn check_host(host: &str, version: MetadataVersion) -> Result<(), ApiError> {
    match CidrRange::from_host(host) {
        None if host.is_empty() => Err(invalid_request("Host pattern cannot be null or empty")),
        Some(_) if version < MetadataVersion::CIDR_ACLS => Err(ApiError::new(
            ErrorCode::UnsupportedVersion,
            format!(
                "CIDR-based ACL host patterns require metadata version {} or higher.",
                MetadataVersion::CIDR_ACLS
            ),
        )),
        Some(Err(error)) => Err(invalid_request(format!(
            "Invalid CIDR notation '{host}': {error}"
        ))),
        None | Some(Ok(_)) => Ok(()),
    }
}

/// Handles DeleteAcls, with one result per filter.
pub(crate) fn delete(draft: &mut Draft<'_>, request: &DeleteAclsRequest) -> DeleteAclsResponse {
    let acls = &draft.image.acls;
    let found = find(acls, &request.filters).unwrap_or_else(|error| vec![Err(error); request.filters.len()]);
    let ids: BTreeSet<Uuid> = found.iter().flatten().flatten().copied().collect();
    let result = |found: Result<Vec<Uuid>, ApiError>| match found {
        Ok(ids) => DeleteAclsFilterResult {
            matching_acls: ids
                .iter()
                .filter_map(|id| acls.get(*id))
                .map(to_deleted)
                .collect(),
            ..Default::default()
        },
        Err(error) => DeleteAclsFilterResult {
            error_code: error.code,
            error_message: error.message,
            ..Default::default()
        },
    };
    let filter_results = found.into_iter().map(result).collect();
    for id in ids {
        draft.push(RemoveAccessControlEntryRecord {
            id,
            ..Default::default()
        });
    }
    DeleteAclsResponse {
        filter_results,
        ..Default::default()
    }
}

/// Returns the ids of the ACLs that each filter matches, or an error for the whole request if there are too
/// many.
fn find(acls: &Acls, filters: &[AclFilter]) -> Result<Vec<Result<Vec<Uuid>, ApiError>>, ApiError> {
    let too_many = |message: String| Err(invalid_request(message));
    let (mut found, mut unique_ids, mut matches) = (Vec::new(), BTreeSet::new(), 0);
    for filter in filters {
        let ids = select(acls, filter).map(|selected| selected.iter().map(|acl| acl.id).collect());
        unique_ids.extend(ids.iter().flatten().copied());
        matches += ids.as_ref().map_or(0, Vec::<Uuid>::len);
        if unique_ids.len() > BATCH_RECORDS_MAX {
            return too_many(format!(
                "Cannot remove more than {BATCH_RECORDS_MAX} acls in a single delete operation."
            ));
        }
        if matches > MATCHES_MAX {
            return too_many(format!(
                "The filters have more than {MATCHES_MAX} matches in total; remove overlapping filters."
            ));
        }
        found.push(ids);
    }
    Ok(found)
}

fn to_deleted(acl: &AccessControlEntryRecord) -> DeletedAcl {
    DeletedAcl {
        resource_type: acl.resource_type.code(),
        resource_name: acl.resource_name.clone(),
        pattern_type: acl.pattern_type.code(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.code(),
        permission_type: acl.permission_type.code(),
        ..Default::default()
    }
}

/// Returns the ACLs that match the filter, grouped by resource. Any controller can serve this.
pub fn describe_acls(image: &MetadataImage, request: &DescribeAclsRequest) -> DescribeAclsResponse {
    let filter = AclFilter {
        resource_type_filter: request.resource_type_filter,
        resource_name_filter: request.resource_name_filter.clone(),
        pattern_type_filter: request.pattern_type_filter,
        principal_filter: request.principal_filter.clone(),
        host_filter: request.host_filter.clone(),
        operation: request.operation,
        permission_type: request.permission_type,
        ..Default::default()
    };
    let mut found = match select(&image.acls, &filter) {
        Ok(found) => found,
        Err(error) => {
            return DescribeAclsResponse {
                error_code: error.code,
                error_message: error.message,
                ..Default::default()
            };
        }
    };
    found.sort_by_key(|acl| binding(acl));
    let same_resource = |a: &&AccessControlEntryRecord, b: &&AccessControlEntryRecord| {
        let resource = |acl: &AccessControlEntryRecord| (acl.resource_type, acl.pattern_type);
        resource(a) == resource(b) && a.resource_name == b.resource_name
    };
    let resources = found.chunk_by(same_resource).map(|acls| DescribedAclResource {
        resource_type: acls[0].resource_type.code(),
        resource_name: acls[0].resource_name.clone(),
        pattern_type: acls[0].pattern_type.code(),
        acls: acls.iter().map(|acl| to_described(acl)).collect(),
        ..Default::default()
    });
    DescribeAclsResponse {
        resources: resources.collect(),
        ..Default::default()
    }
}

fn to_described(acl: &AccessControlEntryRecord) -> DescribedAcl {
    DescribedAcl {
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.code(),
        permission_type: acl.permission_type.code(),
        ..Default::default()
    }
}

/// Validates a filter, and returns the ACLs that it matches.
fn select<'a>(acls: &'a Acls, filter: &AclFilter) -> Result<Vec<&'a AccessControlEntryRecord>, ApiError> {
    let pattern = filter.pattern_type_filter;
    let is_known_pattern = pattern == MATCH || is_known(pattern, PatternType::from_code);
    if !is_known_pattern || !is_known(filter.resource_type_filter, ResourceType::from_code) {
        return Err(invalid_request("Unknown patternFilter."));
    }
    if !is_known(filter.operation, AclOperation::from_code)
        || !is_known(filter.permission_type, AclPermission::from_code)
    {
        return Err(invalid_request("Unknown entryFilter."));
    }
    let is_selected = |acl: &&AccessControlEntryRecord| matches(filter, acl);
    Ok(match &filter.resource_name_filter {
        Some(name) => acls.matching(name).filter(is_selected).collect(),
        None => acls.values().filter(is_selected).collect(),
    })
}

/// Returns true if a filter code is `ANY` or the code of a value.
fn is_known<T>(code: i8, decode: impl Fn(i8) -> Option<T>) -> bool {
    code == ANY || decode(code).is_some()
}

fn matches(filter: &AclFilter, acl: &AccessControlEntryRecord) -> bool {
    let code = |expected: i8, actual: i8| expected == ANY || expected == actual;
    let text = |expected: Option<&str>, actual: &str| expected.is_none_or(|expected| expected == actual);
    let name = filter.resource_name_filter.as_deref();
    let matches_pattern = match (filter.pattern_type_filter, acl.pattern_type) {
        (MATCH, PatternType::Literal) => text(name, &acl.resource_name) || acl.resource_name == WILDCARD,
        (MATCH, PatternType::Prefixed) => name.is_none_or(|name| name.starts_with(&acl.resource_name)),
        (expected, actual) => code(expected, actual.code()) && text(name, &acl.resource_name),
    };
    matches_pattern
        && code(filter.resource_type_filter, acl.resource_type.code())
        && text(filter.principal_filter.as_deref(), &acl.principal)
        && text(filter.host_filter.as_deref(), &acl.host)
        && code(filter.operation, acl.operation.code())
        && code(filter.permission_type, acl.permission_type.code())
}
