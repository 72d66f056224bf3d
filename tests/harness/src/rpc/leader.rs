//! Finds the active controller of a quorum.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::bail;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode};

use super::connection::Connection;
use super::topics::first_error;
use crate::{now, pause};

/// Timeout for a controller to become active.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Sends `request` to each port until a controller accepts it. Returns connection, response and index.
pub fn send_to_leader(
    ports: &[u16],
    request: &AnyRequest,
) -> anyhow::Result<(Connection, AnyResponse, usize)> {
    let (start, mut errors) = (now(), BTreeSet::new());
    while start.elapsed() < ELECTION_TIMEOUT {
        for (index, port) in ports.iter().enumerate() {
            if let Ok(mut connection) = Connection::open(*port)
                && let Ok(response) = connection.call(request)
            {
                match error_code(&response) {
                    ErrorCode::None | ErrorCode::TopicAlreadyExists => {
                        return Ok((connection, response, index));
                    }
                    // The controller is not active, or not ready.
                    code => errors.insert(format!("{code:?}")),
                };
            }
        }
        pause(POLL_INTERVAL);
    }
    bail!("no controller accepted the request within {ELECTION_TIMEOUT:?}; errors: {errors:?}")
}

fn error_code(response: &AnyResponse) -> ErrorCode {
    match response {
        AnyResponse::BrokerRegistration(response) => response.error_code,
        AnyResponse::CreateTopics(response) => first_error(response),
        _ => ErrorCode::None,
    }
}
