//! Removes the registrations of brokers, like `kafka-cluster.sh unregister`.

use kraft_bridge_config::ClientConfig;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{ErrorCode, UnregisterBrokerRequest};

use super::migration::{call, leader_endpoint};
use super::{AclPrincipal, QuorumError, QuorumUri, describe_quorum};

/// Unregisters those of the `brokers` that are registered. Their replicas stay assigned to them.
///
/// # Errors
///
/// Fails if the active controller cannot be reached, or rejects a request.
pub fn unregister_brokers(
    uri: &QuorumUri,
    config: &ClientConfig,
    brokers: &[NodeId],
) -> Result<(), QuorumError> {
    let leader = leader_endpoint(&describe_quorum(uri, config)?, uri);
    for &broker_id in brokers {
        let request = UnregisterBrokerRequest {
            broker_id,
            ..Default::default()
        };
        let response =
            call(&leader, config, &request)?.map_err(|error| QuorumError::Leader(leader.clone(), error))?;
        match response.error_code {
            ErrorCode::None | ErrorCode::BrokerIdNotRegistered => {}
            ErrorCode::ClusterAuthorizationFailed => {
                return Err(QuorumError::NotAuthorized {
                    server: leader,
                    principal: AclPrincipal::new(config),
                    action: "unregister brokers",
                    operation: "Alter",
                });
            }
            code => return Err(QuorumError::UnregisterRejected(leader, broker_id, code)),
        }
    }
    Ok(())
}
