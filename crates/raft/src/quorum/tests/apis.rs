//! Checks the state machine's dispatch against the API table.

use std::time::Duration;

use kraft_bridge_protocol::rpc::{AnyRequest, Handler};
use kraft_bridge_protocol::{Now, Offset, Timestamp};

use crate::log::LogOutline;
use crate::quorum::testing_setup::config;
use crate::quorum::{CallId, Effect, Input, Raft, RecoveredState, VoterHistory};

#[test]
fn raft_responds_to_exactly_the_apis_assigned_to_it() {
    let now = Now {
        elapsed: Duration::ZERO,
        wall: Timestamp(0),
    };
    for request in AnyRequest::defaults() {
        let config = config(1, &[1, 2, 3]);
        let recovered = RecoveredState {
            log: LogOutline::default(),
            high_watermark: Offset(0),
            voters: VoterHistory::new(config.voters.clone()),
            quorum_state: None,
        };
        let (mut raft, _) = Raft::start(config, recovered, now);
        let (name, is_assigned) = (request.api().name, request.api().handler == Some(Handler::Raft));
        let input = Input::Request {
            call: CallId(1),
            listener: "CONTROLLER".into(),
            request,
        };
        let effects = raft.step(now, input);
        let responds = effects
            .iter()
            .any(|effect| matches!(effect, Effect::Respond { .. }));
        assert_eq!(responds, is_assigned, "{name}");
    }
}
