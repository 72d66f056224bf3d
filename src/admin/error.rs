//! Errors of the admin client.

use std::io;

use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::tls::TlsError;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_raft::observer::{Loss, ObserverError};

/// Why a live quorum cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum QuorumError {
    /// A key store or trust store is invalid.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The system gives no thread.
    #[error("no thread can be started: {0}")]
    Runtime(#[source] io::Error),
    /// The controllers have an authorizer, and we may not ask this.
    #[error(
        "{server}: {principal} may not {what} (CLUSTER_AUTHORIZATION_FAILED); grant it by `kafka-acls \
         --bootstrap-server BROKER:9092 --command-config ADMIN.properties --add --allow-principal '{principal}' \
         --operation {operation} --cluster`, or name it in super.users of the controllers"
    )]
    NotAuthorized {
        /// Who refused.
        server: Endpoint,
        /// Who we are there.
        principal: String,
        /// What was asked for.
        what: &'static str,
        /// The operation on the cluster that it takes.
        operation: &'static str,
    },
    /// Anything else that the servers answered, or did not.
    #[error(transparent)]
    Observer(ObserverError),
}

/// Converts a failed request into the observer's input.
pub(super) fn connection_loss(error: &ConnectionError) -> Loss {
    Loss {
        reason: error.to_string(),
        is_final: error.is_permanent(),
    }
}
