//! ControllerRegistration: records each controller's endpoints and supported features (KIP-919).

use kraft_bridge_metadata::records::RegisterControllerRecord;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{ControllerRegistrationRequest, ControllerRegistrationResponse, ErrorCode};

use crate::draft::Draft;
use crate::registrations;

/// Registers a controller.
pub(crate) fn register(
    draft: &mut Draft<'_>,
    request: &ControllerRegistrationRequest,
) -> ControllerRegistrationResponse {
    if draft.metadata_version() < MetadataVersion::CONTROLLER_REGISTRATIONS {
        return error_response(
            ErrorCode::UnsupportedVersion,
            "The current MetadataVersion is too old to support controller registrations.".to_owned(),
        );
    }
    let end_points = match registrations::listeners(&request.listeners) {
        Ok(end_points) => end_points,
        Err(name) => {
            return error_response(
                ErrorCode::InvalidRequest,
                format!("listener {name} is duplicated or has an unknown security protocol"),
            );
        }
    };
    draft.push(RegisterControllerRecord {
        controller_id: request.controller_id,
        incarnation_id: request.incarnation_id,
        zk_migration_ready: request.zk_migration_ready,
        end_points,
        features: registrations::features(&request.features),
        ..Default::default()
    });
    ControllerRegistrationResponse::default()
}

fn error_response(error_code: ErrorCode, message: String) -> ControllerRegistrationResponse {
    ControllerRegistrationResponse {
        error_code,
        error_message: Some(message),
        ..Default::default()
    }
}
