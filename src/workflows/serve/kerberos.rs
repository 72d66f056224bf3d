//! Checks a controller's Kerberos credentials before it starts, as Apache Kafka does.

use kraft_bridge_config::{KafkaConfig, SaslCredentials, ZookeeperCredentials};
use kraft_bridge_kerberos::{check_keytab, default_realm, log_in};
use kraft_bridge_migration::config::OnlineMigrationConfig;

/// Checks the listeners' keytabs and rules, and obtains a ticket for each of the controller's principals.
///
/// # Errors
///
/// Fails if the configuration or a keytab is invalid, or the KDC is unreachable.
pub(super) fn check_credentials(
    config: &KafkaConfig,
    migration: Option<&OnlineMigrationConfig>,
) -> anyhow::Result<()> {
    for listener in config.controller_listeners()? {
        if let Some(kerberos) = listener.sasl.and_then(|sasl| sasl.kerberos) {
            check_keytab(&kerberos.login)?;
            config.check_principal_rules(default_realm().as_deref())?;
        }
    }
    let mut clients = vec![config.quorum_client()?];
    if let Some(migration) = migration {
        clients.push(config.broker_client()?.1);
        if let Some(ZookeeperCredentials::Kerberos(credentials)) = &migration.zookeeper.credentials {
            log_in(&credentials.login)?;
        }
    }
    for client in clients {
        if let Some(SaslCredentials::Kerberos(credentials)) = client.credentials {
            log_in(&credentials.login)?;
        }
    }
    Ok(())
}
