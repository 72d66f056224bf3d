//! Checks the controller's dispatch against the API table.

use kraft_bridge_protocol::rpc::{AnyRequest, Handler};

use crate::fixture::{ControllerFixture, NEWEST, Permissions};

#[test]
fn controller_handles_exactly_the_apis_assigned_to_it() {
    for request in AnyRequest::defaults() {
        let mut fixture = ControllerFixture::new(NEWEST, &[1]);
        let (api, now) = (request.api(), fixture.time());
        let version = *api.known.as_ref().unwrap().end();
        let decision = fixture
            .controller
            .handle(now, &Permissions::All, version, &request);
        assert_eq!(
            decision.is_some(),
            api.handler == Some(Handler::Controller),
            "{}",
            api.name
        );
    }
}
