//! A controller's online migration settings: `zookeeper.metadata.migration.enable` and the ZooKeeper
//! connection.
//!
//! Source: KIP-866. The keys are those of Apache Kafka 3.4 to 3.9 controllers.

use kraft_bridge_config::keys::{
    AUTHORIZER_CLASS_NAME, AUTHORIZER_ZOOKEEPER_URL, ZOOKEEPER_CONNECT, ZOOKEEPER_METADATA_MIGRATION_ENABLE,
};
use kraft_bridge_config::{ConfigError, KafkaConfig, ZookeeperCredentials};

use super::encoder_secrets;
use super::zookeeper::{ZkClientRole, acl_store, connect_options};
use crate::legacy::password_encoder::PasswordEncoder;
use crate::online::driver::Overrides;
use crate::zk::ConnectOptions;

/// The settings of an online migration.
#[derive(Clone, Debug)]
pub struct OnlineMigrationConfig {
    /// `zookeeper.*`: the brokers' ensemble.
    pub zookeeper: ConnectOptions,
    /// `password.encoder.*`, as on the brokers. Decrypts and encrypts passwords in broker configs.
    pub password_encoder: Option<PasswordEncoder>,
    /// `zookeeper.set.acl`: whether new znodes are writable only by the controller's ZooKeeper user.
    pub sets_acls: bool,
    /// Whether `authorizer.class.name` is absent. An empty value counts as present.
    pub lacks_authorizer: bool,
    /// Operator overrides from the command line.
    pub overrides: Overrides,
}

impl OnlineMigrationConfig {
    /// Returns the online migration settings, or `None` if migration is disabled. `credentials` comes from a
    /// separate JAAS file.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] with the file, the key and the fix.
    pub fn from_config(
        config: &KafkaConfig,
        credentials: Option<ZookeeperCredentials>,
    ) -> Result<Option<OnlineMigrationConfig>, ConfigError> {
        let properties = &config.properties;
        if !Self::is_enabled(config)? {
            return Ok(None);
        }
        if properties.string(ZOOKEEPER_CONNECT)?.is_none() {
            let hint = "an online migration needs it; set it to the brokers' value, including the chroot";
            return Err(properties.missing(ZOOKEEPER_CONNECT, hint));
        }
        let mut zookeeper = connect_options(properties, ZkClientRole::Broker)?;
        if acl_store(properties, &zookeeper)?.is_some() {
            return Err(properties.invalid(
                AUTHORIZER_ZOOKEEPER_URL,
                "an online migration does not support a separate ACL store; copy the ACLs to the ensemble \
                 in zookeeper.connect and remove this key from all files, or use an offline migration \
                 (docs/guides/manual-migration.md)",
            ));
        }
        encoder_secrets::require_resolved(properties)?;
        zookeeper.credentials = credentials;
        Ok(Some(OnlineMigrationConfig {
            zookeeper,
            password_encoder: encoder_secrets::encoder(properties),
            sets_acls: properties.flag("zookeeper.set.acl")?,
            lacks_authorizer: properties.get(AUTHORIZER_CLASS_NAME).is_none(),
            overrides: Overrides::default(),
        }))
    }

    /// Returns whether online migration is enabled.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if the value is not a boolean.
    pub fn is_enabled(config: &KafkaConfig) -> Result<bool, ConfigError> {
        config.properties.flag(ZOOKEEPER_METADATA_MIGRATION_ENABLE)
    }

    /// Checks that migration is disabled, as an offline migration requires: with it enabled, an Apache Kafka
    /// controller rejects the migrated log.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if migration is enabled.
    pub fn require_disabled(config: &KafkaConfig) -> Result<(), ConfigError> {
        if Self::is_enabled(config)? {
            return Err(config.properties.invalid(
                ZOOKEEPER_METADATA_MIGRATION_ENABLE,
                "this key is for online migrations and makes a controller reject an already migrated log; \
                 remove it",
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::Properties;

    use super::*;

    const CONTROLLER: &str = "node.id=3000\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\n\
                              controller.quorum.voters=3000@c1:9093\nlisteners=CONTROLLER://c1:9093\nlog.dirs=/c\n";

    fn config(extra: &str) -> KafkaConfig {
        let text = format!("{CONTROLLER}{extra}\n");
        KafkaConfig::decode(Properties::decode(Path::new("c.properties"), text.as_bytes()).unwrap()).unwrap()
    }

    #[test]
    fn online_migration_requires_the_enable_flag() {
        assert!(
            OnlineMigrationConfig::from_config(&config("zookeeper.connect=z:2181"), None)
                .unwrap()
                .is_none()
        );
        let enabled = "zookeeper.metadata.migration.enable=true\nzookeeper.connect=z1:2181,z2:2181/kafka\n\
                  password.encoder.secret=hush\nzookeeper.set.acl=true";
        let migration = OnlineMigrationConfig::from_config(&config(enabled), None)
            .unwrap()
            .unwrap();
        assert_eq!(migration.zookeeper.chroot, "/kafka");
        assert!(migration.sets_acls && migration.password_encoder.is_some());
    }

    #[test]
    fn empty_authorizer_class_counts_as_present() {
        let enabled = "zookeeper.metadata.migration.enable=true\nzookeeper.connect=z1:2181\n";
        let lacks_authorizer = |extra: &str| {
            let config = config(&format!("{enabled}{extra}"));
            OnlineMigrationConfig::from_config(&config, None)
                .unwrap()
                .unwrap()
                .lacks_authorizer
        };
        assert!(lacks_authorizer(""));
        assert!(!lacks_authorizer("authorizer.class.name="));
    }

    #[test]
    fn separate_acl_store_is_rejected() {
        let migration = |acls: &str| {
            let enabled = "zookeeper.metadata.migration.enable=true\nzookeeper.connect=z1:2181/kafka";
            OnlineMigrationConfig::from_config(
                &config(&format!("{enabled}\nauthorizer.zookeeper.url={acls}")),
                None,
            )
        };
        for url in ["z9:2181/kafka", "z1:2181/acls", "z1:2181"] {
            let error = migration(url).unwrap_err().to_string();
            assert!(
                error.contains(&format!("authorizer.zookeeper.url={url}")),
                "{error}"
            );
            assert!(error.contains("use an offline migration"), "{error}");
        }
        assert!(migration("z1:2181/kafka").is_ok());
    }

    #[test]
    fn enable_flag_requires_zookeeper_and_excludes_offline() {
        let enabled = config("zookeeper.metadata.migration.enable=true");
        let error = OnlineMigrationConfig::from_config(&enabled, None)
            .unwrap_err()
            .to_string();
        assert!(error.contains("zookeeper.connect"), "{error}");
        let error = OnlineMigrationConfig::require_disabled(&enabled)
            .unwrap_err()
            .to_string();
        assert!(error.contains("remove it"), "{error}");
        let disabled = config("zookeeper.metadata.migration.enable=false");
        assert!(OnlineMigrationConfig::require_disabled(&disabled).is_ok());
    }
}
