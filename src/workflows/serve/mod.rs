//! Loads a controller's configuration, and runs the controller.

#[cfg(feature = "kerberos")]
mod kerberos;

use std::net::SocketAddr;
use std::path::Path;

use kraft_bridge_config::{KafkaConfig, Properties, View, zookeeper_credentials};
use kraft_bridge_migration::config::OnlineMigrationConfig;
use kraft_bridge_migration::online::driver::Overrides;

/// Runs a controller until SIGTERM or SIGINT.
///
/// # Errors
///
/// Fails if the configuration or the credentials are invalid, or if the controller fails.
pub(crate) fn serve(
    config: &Path,
    jaas: Option<&Path>,
    overrides: Overrides,
    can_lead: bool,
    metrics: Option<SocketAddr>,
) -> anyhow::Result<()> {
    let config = KafkaConfig::decode(Properties::load(config, &View::LOCAL)?.with_jaas_file(jaas))?;
    config.require_metadata_log_dir()?;
    let credentials = jaas
        .map(|file| zookeeper_credentials(file, &View::LOCAL))
        .transpose()?;
    let mut migration = OnlineMigrationConfig::from_config(&config, credentials)?;
    if let Some(migration) = &mut migration {
        migration.overrides = overrides;
    }
    #[cfg(feature = "kerberos")]
    kerberos::check_credentials(&config, migration.as_ref())?;
    Ok(kraft_bridge_server::serve(&config, can_lead, migration, metrics)?)
}
