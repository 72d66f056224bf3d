//! Asking the active controller how an online migration stands, or to end it.

use kraft_bridge_config::ClientConfig;
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{Connection, Settings, within};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{ErrorCode, OnlineMigrationRequest, OnlineMigrationResponse};

use super::describe_quorum::describe_quorum;
use super::quorum_status::QuorumStatus;
use super::uri::QuorumUri;
use super::{QuorumError, log_reader};

/// Why a migration cannot be asked for.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MigrationError {
    /// The quorum's leader is not found, or lets us not ask.
    #[error(transparent)]
    Quorum(#[from] QuorumError),
    /// The leader cannot be asked.
    #[error(
        "{leader} {error}. Only controllers of kraft-bridge know of online migrations; if it is one, ask by the same build of \
         kraft-bridge that it runs"
    )]
    Leader {
        /// Who.
        leader: Endpoint,
        /// Why.
        error: ConnectionError,
    },
    /// Another one leads by now.
    #[error("the quorum has just changed its leader: try again")]
    Moved,
}

impl MigrationError {
    /// Whether it only means that we are told of no migration: Kafka's own controllers know of none, and not everybody may ask.
    pub(crate) fn is_silence(&self) -> bool {
        matches!(
            self,
            MigrationError::Quorum(QuorumError::NotAuthorized { .. })
                | MigrationError::Leader {
                    error: ConnectionError::NoCommonVersion { .. },
                    ..
                }
        )
    }
}

/// Asks the leader of a quorum.
///
/// Must not be called from within an asynchronous runtime: it has its own.
///
/// # Errors
///
/// [`MigrationError`].
pub(crate) fn ask_migration(
    uri: &QuorumUri,
    config: &ClientConfig,
    request: &OnlineMigrationRequest,
) -> Result<OnlineMigrationResponse, MigrationError> {
    ask_leader(&describe_quorum(uri, config)?, uri, config, request)
}

/// The same of a quorum whose leader is known.
///
/// # Errors
///
/// As [`ask_migration`].
pub(crate) fn ask_leader(
    status: &QuorumStatus,
    uri: &QuorumUri,
    config: &ClientConfig,
    request: &OnlineMigrationRequest,
) -> Result<OnlineMigrationResponse, MigrationError> {
    let leader = status
        .voters
        .iter()
        .find(|voter| voter.node_id == status.leader_id);
    let endpoints = leader.into_iter().flat_map(|leader| &leader.endpoints);
    let mut endpoints = endpoints.filter_map(|at| {
        let port = u16::try_from(at.port).ok()?;
        Some(Endpoint {
            host: at.host.clone(),
            port,
        })
    });
    let leader = endpoints.next().unwrap_or_else(|| uri.servers[0].clone());
    let settings = Settings::new(config).map_err(QuorumError::Tls)?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(QuorumError::Runtime)?;
    let asked = runtime.block_on(within(settings.request_timeout, async {
        let mut connection = Connection::open(&leader, &settings).await?;
        connection.ask(request).await
    }));
    match asked {
        Ok(response) if response.error_code == ErrorCode::NotController => Err(MigrationError::Moved),
        Ok(response) if response.error_code == ErrorCode::ClusterAuthorizationFailed => {
            Err(MigrationError::Quorum(QuorumError::NotAuthorized {
                server: leader,
                principal: log_reader::principal(config),
                what: "ask for the migration",
                operation: "Alter",
            }))
        }
        Ok(response) => Ok(response),
        Err(error) => Err(MigrationError::Leader { leader, error }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_controller_of_kafkas_own_is_silent_and_one_that_is_not_understood_is_a_problem() {
        let leader = |error| MigrationError::Leader {
            leader: Endpoint {
                host: "c1".to_owned(),
                port: 9093,
            },
            error,
        };
        let of_kafka = ConnectionError::NoCommonVersion {
            api: "OnlineMigration",
            theirs: "(none)".to_owned(),
            lacks: None,
        };
        assert!(leader(of_kafka).is_silence());
        assert!(!leader(ConnectionError::HungUp).is_silence());
        assert!(!MigrationError::Moved.is_silence());
    }
}
