//! IncrementalAlterConfigs: sets, deletes, appends to or subtracts from individual configs.
//!
//! Source: KIP-339.

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::properties::list_elements;
use kraft_bridge_protocol::rpc::{
    AlterableConfig, AlterableResource, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

use super::resource::{Changes, alter_resources};
use super::{broker, topic};
use crate::decision::{ApiError, invalid_config, invalid_request};
use crate::draft::Draft;

/// Handles IncrementalAlterConfigs, with one result per resource.
pub(crate) fn alter(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    request: &IncrementalAlterConfigsRequest,
) -> IncrementalAlterConfigsResponse {
    let responses = alter_resources(
        draft,
        requester,
        &request.resources,
        |resource| (resource.resource_type, resource.resource_name.as_str()),
        changes,
        request.validate_only,
    );
    IncrementalAlterConfigsResponse {
        responses,
        ..Default::default()
    }
}

/// Resolves a resource's operations to new values.
fn changes(
    draft: &Draft<'_>,
    kind: ConfigResource,
    resource: &AlterableResource,
) -> Result<Changes, ApiError> {
    let mut changes = Changes::new();
    for config in &resource.configs {
        let change = match config.config_operation {
            // Setting a null value deletes the config.
            SET => config.value.clone(),
            DELETE => None,
            APPEND | SUBTRACT => Some(edit_list(draft, kind, &resource.resource_name, config)?),
            other => {
                return Err(invalid_request(format!("unknown config operation {other}")));
            }
        };
        if changes.insert(config.name.clone(), change).is_some() {
            return Err(invalid_request(format!("duplicate config key {}", config.name)));
        }
    }
    Ok(changes)
}

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

/// Applies an APPEND or SUBTRACT operation and returns the new list.
fn edit_list(
    draft: &Draft<'_>,
    kind: ConfigResource,
    resource: &str,
    config: &AlterableConfig,
) -> Result<String, ApiError> {
    let name = config.name.as_str();
    let release = draft.release();
    let default = match kind {
        ConfigResource::Topic => topic::default_list(name, release),
        ConfigResource::Broker => broker::default_list(name, release),
        // Only brokers know which of these configs are lists.
        ConfigResource::BrokerLogger | ConfigResource::ClientMetrics | ConfigResource::Group => None,
    };
    let Some(default) = default else {
        let operation = if config.config_operation == SUBTRACT {
            "SUBTRACT"
        } else {
            "APPEND"
        };
        return Err(invalid_config(format!(
            "Can't {operation} to key {name} because its type is not LIST."
        )));
    };
    let configs = draft.image.configs.get(kind, resource);
    let current = configs.and_then(|configs| configs.get(name));
    let mut list: Vec<&str> = list_elements(current.map_or(default, String::as_str)).collect();
    let operands: Vec<&str> = list_elements(config.value.as_deref().unwrap_or_default()).collect();
    if config.config_operation == SUBTRACT {
        list.retain(|element| !operands.contains(element));
    } else {
        for operand in operands {
            if !list.contains(&operand) {
                list.push(operand);
            }
        }
    }
    Ok(list.join(","))
}
