//! AlterConfigs: replaces all configs of a resource. Configs that the request omits are removed.
//!
//! Source: KIP-133.

use std::collections::BTreeMap;

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::rpc::{AlterConfigsRequest, AlterConfigsResource, AlterConfigsResponse};

use super::resource::{Changes, alter_resources};
use crate::decision::{ApiError, invalid_config};
use crate::draft::Draft;

/// Handles AlterConfigs, with one result per resource.
pub(crate) fn replace(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    request: &AlterConfigsRequest,
) -> AlterConfigsResponse {
    let responses = alter_resources(
        draft,
        requester,
        &request.resources,
        |resource| (resource.resource_type, resource.resource_name.as_str()),
        changes,
        request.validate_only,
    );
    AlterConfigsResponse {
        responses,
        ..Default::default()
    }
}

/// Returns the changes that replace a resource's configs with those in the request.
fn changes(
    draft: &Draft<'_>,
    kind: ConfigResource,
    resource: &AlterConfigsResource,
) -> Result<Changes, ApiError> {
    // Remove every existing config unless the request sets it.
    let current = draft.image.configs.get(kind, &resource.resource_name);
    let current = current.into_iter().flat_map(BTreeMap::keys);
    let mut changes: Changes = current.map(|key| (key.clone(), None)).collect();
    for config in &resource.configs {
        let value = config
            .value
            .clone()
            .ok_or_else(|| invalid_config(format!("Null value not supported for: {}", config.name)))?;
        changes.insert(config.name.clone(), Some(value));
    }
    Ok(changes)
}
