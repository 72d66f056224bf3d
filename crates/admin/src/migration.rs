//! Sends online migration requests to the active controller.

use kraft_bridge_config::ClientConfig;
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::ConnectionSettings;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{ErrorCode, OnlineMigrationRequest, OnlineMigrationResponse, Request};

use super::error::AclPrincipal;
use super::quorum_status::QuorumStatus;
use super::uri::QuorumUri;
use super::{Connection, QuorumError};

/// An error sending a migration request.
#[derive(Debug, thiserror::Error)]
pub enum MigrationRequestError {
    /// The leader was not found, or authorization failed.
    #[error(transparent)]
    Quorum(#[from] QuorumError),
    /// The request to the leader failed.
    #[error(
        "{leader} {error}. Only kraft-bridge controllers support the online migration API; if this is one, \
         use the same kraft-bridge build as the controller"
    )]
    Leader {
        /// The leader's address.
        leader: Endpoint,
        /// The cause.
        error: ConnectionError,
    },
    /// Leadership changed during the request.
    #[error("the quorum leader changed during the request; try again")]
    LeaderChanged,
}

impl MigrationRequestError {
    /// Returns whether the migration status is merely unavailable: the leader is an Apache Kafka controller,
    /// or the client is not authorized.
    pub fn is_unavailable(&self) -> bool {
        matches!(
            self,
            MigrationRequestError::Quorum(QuorumError::NotAuthorized { .. })
                | MigrationRequestError::Leader {
                    error: ConnectionError::NoCommonVersion { .. },
                    ..
                }
        )
    }
}

/// Sends the request to the leader in `status`.
///
/// Must not be called from an async runtime.
///
/// # Errors
///
/// [`MigrationRequestError`] if the request fails.
pub fn send_to_leader(
    status: &QuorumStatus,
    uri: &QuorumUri,
    config: &ClientConfig,
    request: &OnlineMigrationRequest,
) -> Result<OnlineMigrationResponse, MigrationRequestError> {
    let leader = leader_endpoint(status, uri);
    match call(&leader, config, request)? {
        Ok(response) if response.error_code == ErrorCode::NotController => {
            Err(MigrationRequestError::LeaderChanged)
        }
        Ok(response) if response.error_code == ErrorCode::ClusterAuthorizationFailed => {
            Err(MigrationRequestError::Quorum(QuorumError::NotAuthorized {
                server: leader,
                principal: AclPrincipal::new(config),
                action: "manage the migration",
                operation: "Alter",
            }))
        }
        Ok(response) => Ok(response),
        Err(error) if error.lacks_credentials() => {
            Err(QuorumError::NoCredentials(format!("{leader} {error}")).into())
        }
        Err(error) => Err(MigrationRequestError::Leader { leader, error }),
    }
}

/// Requests the status from one controller. A follower sets only the fields about its own process.
///
/// # Errors
///
/// Returns the reason if the request fails or is denied.
pub fn describe_controller(
    server: &Endpoint,
    config: &ClientConfig,
) -> Result<OnlineMigrationResponse, String> {
    let response = call(server, config, &OnlineMigrationRequest::default())
        .map_err(|error| error.to_string())?
        .map_err(|error| format!("{server} {error}"))?;
    match response.error_code {
        ErrorCode::None | ErrorCode::NotController => Ok(response),
        error => Err(format!("{server} returned {error}")),
    }
}

/// Returns the address of the leader, or else the first one in `uri`.
pub(super) fn leader_endpoint(status: &QuorumStatus, uri: &QuorumUri) -> Endpoint {
    let address = status.leader().and_then(|leader| leader.addresses().next());
    address.unwrap_or_else(|| uri.servers[0].clone())
}

/// Sends one request on a new connection. The outer error is about the client's settings.
pub(super) fn call<R: Request>(
    server: &Endpoint,
    config: &ClientConfig,
    request: &R,
) -> Result<Result<R::Response, ConnectionError>, QuorumError> {
    let mut connection = Connection::new(server, &ConnectionSettings::new(config)?);
    Ok(super::runtime()?.block_on(connection.send(request)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsupported_api_is_unavailable_but_other_errors_are_not() {
        let leader = |error| MigrationRequestError::Leader {
            leader: Endpoint {
                host: "c1".to_owned(),
                port: 9093,
            },
            error,
        };
        let unsupported = ConnectionError::NoCommonVersion {
            api: "OnlineMigration",
            server_versions: "(none)".to_owned(),
            missing_field: None,
        };
        assert!(leader(unsupported).is_unavailable());
        assert!(!leader(ConnectionError::Closed).is_unavailable());
        assert!(!MigrationRequestError::LeaderChanged.is_unavailable());
    }
}
