//! IncrementalAlterConfigs: some configs of resources are set, removed, or added to.
//!
//! Source: KIP-339.

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::rpc::{
    AlterableConfig, AlterableResource, ErrorCode, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};

use super::resource::{Changes, change_each};
use super::topic::KAFKA_4;
use super::{broker, topic};
use crate::decision::Refusal;
use crate::draft::Draft;

/// Changes configs, or says of each resource why not.
pub(crate) fn alter(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    request: &IncrementalAlterConfigsRequest,
) -> IncrementalAlterConfigsResponse {
    let responses = change_each(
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

/// What the operations come to.
fn changes(
    draft: &Draft<'_>,
    kind: ConfigResource,
    resource: &AlterableResource,
) -> Result<Changes, Refusal> {
    let mut changes = Changes::new();
    for config in &resource.configs {
        let change = match config.config_operation {
            // Set to nothing is removed.
            SET => config.value.clone(),
            DELETE => None,
            APPEND | SUBTRACT => Some(of_list(draft, kind, &resource.resource_name, config)?),
            other => {
                return Err(Refusal::new(
                    ErrorCode::InvalidRequest,
                    format!("{other} is no operation on a config"),
                ));
            }
        };
        if changes.insert(config.name.clone(), change).is_some() {
            return Err(Refusal::new(
                ErrorCode::InvalidRequest,
                format!("{} is changed twice", config.name),
            ));
        }
    }
    Ok(changes)
}

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

/// A list with something added or taken away.
fn of_list(
    draft: &Draft<'_>,
    kind: ConfigResource,
    resource: &str,
    config: &AlterableConfig,
) -> Result<String, Refusal> {
    let name = config.name.as_str();
    let is_kafka_4 = draft.level() >= KAFKA_4;
    let default = match kind {
        ConfigResource::Topic => topic::default_list(name, is_kafka_4),
        ConfigResource::Broker => broker::default_list(name, is_kafka_4),
        // As lists they are known to brokers alone.
        ConfigResource::BrokerLogger | ConfigResource::ClientMetrics | ConfigResource::Group => None,
    };
    let Some(default) = default else {
        let operation = if config.config_operation == SUBTRACT {
            "SUBTRACT"
        } else {
            "APPEND"
        };
        return Err(Refusal::new(
            ErrorCode::InvalidConfig,
            format!("Can't {operation} to key {name} because its type is not LIST."),
        ));
    };
    let now = draft
        .image
        .configs
        .get(kind, resource)
        .and_then(|configs| configs.get(name));
    let now = now.map_or(default, String::as_str);
    let elements = |list: &str| -> Vec<String> {
        let elements = list
            .split(',')
            .map(str::trim)
            .filter(|element| !element.is_empty());
        elements.map(str::to_owned).collect()
    };
    let (mut list, others) = (
        elements(now),
        elements(config.value.as_deref().unwrap_or_default()),
    );
    if config.config_operation == SUBTRACT {
        list.retain(|element| !others.contains(element));
    } else {
        for other in others {
            if !list.contains(&other) {
                list.push(other);
            }
        }
    }
    Ok(list.join(","))
}
