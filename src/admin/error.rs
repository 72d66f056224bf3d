//! Errors of the admin client.

use std::io;

use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::tls::TlsError;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_raft::observer::{FetchFailure, ObserverError};

/// An error reading from a live quorum.
#[derive(Debug, thiserror::Error)]
pub(crate) enum QuorumError {
    /// A key store or trust store is invalid.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The async runtime cannot be started.
    #[error("cannot start the async runtime: {0}")]
    Runtime(#[source] io::Error),
    /// The controllers' authorizer denied the request.
    #[error(
        "{server}: {principal} is not authorized to {action} (CLUSTER_AUTHORIZATION_FAILED); run \
         `kafka-acls --bootstrap-server BROKER:9092 --command-config ADMIN.properties --add \
         --allow-principal '{principal}' --operation {operation} --cluster`, or add the principal to \
         super.users on the controllers"
    )]
    NotAuthorized {
        /// The server that denied the request.
        server: Endpoint,
        /// The client's principal.
        principal: String,
        /// Description of the denied action.
        action: &'static str,
        /// The required ACL operation on the cluster resource.
        operation: &'static str,
    },
    /// Any other error response, or no response.
    #[error(transparent)]
    Observer(ObserverError),
}

/// Converts a failed request into the observer's input.
pub(super) fn connection_loss(error: &ConnectionError) -> FetchFailure {
    FetchFailure {
        reason: error.to_string(),
        is_permanent: error.is_permanent(),
    }
}
