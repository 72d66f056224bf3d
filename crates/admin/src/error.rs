//! Errors of the admin client.

use std::io;

use kraft_bridge_config::{ClientConfig, SaslCredentials};
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::tls::TlsError;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::text::shell_quoted;
use kraft_bridge_raft::observer::{FetchFailure, ObserverError};

/// A failure to read or change a live quorum.
#[derive(Debug, thiserror::Error)]
pub enum QuorumError {
    /// A key store or trust store is invalid.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The async runtime cannot be started.
    #[error("cannot start the async runtime: {0}")]
    Runtime(#[source] io::Error),
    /// The controllers' authorizer denied the request.
    #[error(
        "{server}: {} is not authorized to {action} (CLUSTER_AUTHORIZATION_FAILED); run \
         `kafka-acls --bootstrap-server BROKER:9092 --command-config ADMIN.properties --add \
         --allow-principal {} --operation {operation} --cluster`, or add the principal to \
         super.users on the controllers{}",
        principal.name(), principal.argument(), principal.note()
    )]
    NotAuthorized {
        /// The server that denied the request.
        server: Endpoint,
        /// The client's principal.
        principal: AclPrincipal,
        /// Description of the denied action.
        action: &'static str,
        /// The required ACL operation on the cluster resource.
        operation: &'static str,
    },
    /// The client has no ticket or token. Holds the last failure of each server.
    #[error("cannot authenticate: {0}")]
    NoCredentials(String),
    /// A request to the leader at this address failed.
    #[error("{0}: {1}")]
    Leader(Endpoint, #[source] ConnectionError),
    /// The leader rejected a feature level with this message.
    #[error("{0} rejected the upgrade: {1}")]
    UpgradeRejected(Endpoint, String),
    /// The leader rejected the unregistration of this broker.
    #[error("{0} did not unregister broker {1}: {2}")]
    UnregisterRejected(Endpoint, NodeId, ErrorCode),
    /// Any other error response, or no response.
    #[error(transparent)]
    Observer(ObserverError),
}

/// The client's principal, for messages that suggest an ACL.
#[derive(Clone, Debug)]
pub enum AclPrincipal {
    /// The client's configuration determines it.
    Known(String),
    /// The result of the default Kerberos rule; the controllers may have other rules.
    ByDefaultRule(String),
    /// Only a description of the name is available.
    Unknown(String),
}

impl AclPrincipal {
    /// Returns the principal that a client with this configuration authenticates as.
    pub fn new(config: &ClientConfig) -> AclPrincipal {
        if let Some(SaslCredentials::Kerberos(credentials)) = &config.credentials
            && let Some(principal) = credentials.login.principal()
        {
            return AclPrincipal::from_kerberos(principal);
        }
        config
            .principal()
            .map_or_else(|unknown| AclPrincipal::Unknown(unknown.0), AclPrincipal::Known)
    }

    fn from_kerberos(principal: &str) -> AclPrincipal {
        let user = principal
            .split_once(['/', '@'])
            .map_or(principal, |(first, _)| first);
        AclPrincipal::ByDefaultRule(format!("User:{user}"))
    }

    fn name(&self) -> &str {
        match self {
            Self::Known(name) | Self::ByDefaultRule(name) => name,
            Self::Unknown(_) => "this client",
        }
    }

    /// Returns the value for `--allow-principal`. The placeholder has no type, so `kafka-acls` rejects it.
    fn argument(&self) -> String {
        match self {
            Self::Known(name) | Self::ByDefaultRule(name) => shell_quoted(name),
            Self::Unknown(_) => "PRINCIPAL".to_owned(),
        }
    }

    fn note(&self) -> String {
        match self {
            Self::Known(_) => String::new(),
            Self::ByDefaultRule(_) => {
                ". The name may differ if the controllers set sasl.kerberos.principal.to.local.rules"
                    .to_owned()
            }
            Self::Unknown(source) => format!(". PRINCIPAL is User:NAME, where NAME is {source}"),
        }
    }
}

/// Converts a failed request into the observer's input.
pub(super) fn connection_loss(error: &ConnectionError) -> FetchFailure {
    FetchFailure {
        reason: error.to_string(),
        is_permanent: error.is_permanent(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(principal: AclPrincipal) -> String {
        let error = QuorumError::NotAuthorized {
            server: Endpoint {
                host: "c1".to_owned(),
                port: 9093,
            },
            principal,
            action: "describe the quorum",
            operation: "Describe",
        };
        error.to_string()
    }

    #[test]
    fn kerberos_user_is_named_by_the_default_rule() {
        for principal in ["alice", "alice@EX.COM", "alice/host@EX.COM"] {
            let text = message(AclPrincipal::from_kerberos(principal));
            assert!(
                text.contains("--allow-principal User:alice --") && text.contains("may differ"),
                "{text}"
            );
        }
    }

    #[test]
    fn unknown_principal_is_described_outside_the_command() {
        let text = message(AclPrincipal::Unknown("the subject of the token".to_owned()));
        assert!(
            text.contains("--allow-principal PRINCIPAL --") && text.ends_with("is the subject of the token"),
            "{text}"
        );
    }

    #[test]
    fn principal_is_one_shell_word() {
        assert_eq!(
            AclPrincipal::Known("User:o'b".to_owned()).argument(),
            r"'User:o'\''b'"
        );
    }
}
