//! ControllerRegistration and UnregisterController: record and remove each controller's endpoints and
//! supported features.
//!
//! Source: KIP-919, KIP-1312.

use kraft_bridge_metadata::records::{RegisterControllerRecord, UnregisterControllerRecord};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{
    ControllerRegistrationRequest, ControllerRegistrationResponse, ErrorCode, UnregisterControllerRequest,
    UnregisterControllerResponse,
};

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

/// Unregisters a controller, whether or not it is a voter. If it is still running, it registers again.
pub(crate) fn unregister(
    draft: &mut Draft<'_>,
    request: &UnregisterControllerRequest,
) -> UnregisterControllerResponse {
    let controller_id = request.controller_id;
    let rejected = |error_code, message: &str| UnregisterControllerResponse {
        error_code,
        error_message: Some(message.to_owned()),
        ..Default::default()
    };
    if controller_id == draft.settings.node_id {
        return rejected(
            ErrorCode::InvalidRequest,
            "Controller cannot unregister itself while it is active.",
        );
    }
    if draft.metadata_version() < MetadataVersion::CONTROLLER_UNREGISTRATION {
        return rejected(
            ErrorCode::UnsupportedVersion,
            "The current MetadataVersion is too old to support controller unregistration.",
        );
    }
    if !draft.image.controllers.contains_key(&controller_id) {
        return rejected(
            ErrorCode::ControllerIdNotRegistered,
            &format!("Controller ID {controller_id} is not currently registered."),
        );
    }
    draft.push(UnregisterControllerRecord {
        controller_id,
        ..Default::default()
    });
    UnregisterControllerResponse::default()
}

fn error_response(error_code: ErrorCode, message: String) -> ControllerRegistrationResponse {
    ControllerRegistrationResponse {
        error_code,
        error_message: Some(message),
        ..Default::default()
    }
}
