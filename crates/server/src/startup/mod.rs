//! Validation of the configuration and the log directory before the server starts.

pub(crate) mod bootstrap;
mod identity;
pub(crate) mod settings;
mod supported_keys;

pub(crate) use identity::DirectoryIdentity;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_network::oauth::check_token_endpoint;

use crate::ServeError;

/// Rejects an unsupported configuration, and logs warnings for ignored keys and risky security settings.
pub(crate) fn check_config(config: &KafkaConfig, keeps_leadership: bool) -> Result<(), ServeError> {
    supported_keys::check_roles(config)?;
    if keeps_leadership {
        supported_keys::check_policies(&config.properties)?;
    }
    let ignored = supported_keys::ignored_keys(&config.properties);
    if !ignored.is_empty() {
        tracing::warn!(
            keys = ignored.join(", "),
            "Ignoring configuration keys that have no effect on this controller"
        );
    }
    if let Some(principal) = config.unprivileged_principal()? {
        tracing::warn!(
            principal,
            "This controller's principal is not in super.users, so no leader can be elected after a \
             majority of controllers restarts; configure authentication between the controllers and add \
             their principals to super.users"
        );
    }
    if let Some(authorizer) = config.authorizer()?
        && authorizer.anonymous_is_super_user()
    {
        tracing::warn!(
            "super.users contains User:ANONYMOUS, so any client of a listener without authentication \
             has full access"
        );
    }
    Ok(())
}

/// Obtains the controller's OAuth tokens once. A single voter would otherwise not need one for a long time.
pub(crate) async fn check_tokens(config: &KafkaConfig, is_migrating: bool) -> Result<(), ServeError> {
    check_token_endpoint(&config.quorum_client()?).await?;
    if is_migrating {
        check_token_endpoint(&config.broker_client()?.1).await?;
    }
    Ok(())
}
