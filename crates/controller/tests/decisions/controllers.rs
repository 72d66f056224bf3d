//! UnregisterController.

use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ControllerRegistrationRequest, ErrorCode, UnregisterControllerRequest,
};

use crate::fixture::{ControllerFixture, nodes};

/// The fixture's own id.
const ACTIVE: i32 = 3000;
const STANDBY: i32 = 3001;
const UNKNOWN: i32 = 3002;
/// 4.4-IV2, the first metadata version with `UnregisterControllerRecord`.
const UNREGISTRATION: i16 = 33;

fn with_two_controllers(level: i16) -> ControllerFixture {
    let mut fixture = ControllerFixture::new(level, &[]);
    for id in [ACTIVE, STANDBY] {
        let request = ControllerRegistrationRequest {
            controller_id: NodeId(id),
            ..Default::default()
        };
        fixture.send(AnyRequest::ControllerRegistration(request));
    }
    fixture
}

fn unregister(fixture: &mut ControllerFixture, id: i32) -> ErrorCode {
    let request = UnregisterControllerRequest {
        controller_id: NodeId(id),
        ..Default::default()
    };
    match fixture.send(AnyRequest::UnregisterController(request)) {
        AnyResponse::UnregisterController(response) => response.error_code,
        other => panic!("{other:?}"),
    }
}

fn registered(fixture: &ControllerFixture) -> Vec<NodeId> {
    fixture.replica.controllers.keys().copied().collect()
}

#[test]
fn only_a_registered_standby_can_be_unregistered() {
    let mut fixture = with_two_controllers(UNREGISTRATION);
    let errors = [ACTIVE, UNKNOWN, STANDBY, STANDBY].map(|id| unregister(&mut fixture, id));
    let expected = [
        ErrorCode::InvalidRequest,
        ErrorCode::ControllerIdNotRegistered,
        ErrorCode::None,
        ErrorCode::ControllerIdNotRegistered,
    ];
    assert_eq!(errors, expected);
    assert_eq!(registered(&fixture), nodes(&[ACTIVE]));
}

#[test]
fn metadata_version_is_checked_between_own_id_and_registration() {
    let mut fixture = with_two_controllers(UNREGISTRATION - 1);
    let errors = [ACTIVE, UNKNOWN, STANDBY].map(|id| unregister(&mut fixture, id));
    let expected = [
        ErrorCode::InvalidRequest,
        ErrorCode::UnsupportedVersion,
        ErrorCode::UnsupportedVersion,
    ];
    assert_eq!(errors, expected);
    assert_eq!(registered(&fixture), nodes(&[ACTIVE, STANDBY]));
}
