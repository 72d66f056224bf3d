//! What a controller's file says of a migration that brokers go on through: `zookeeper.metadata.migration.enable`, and how
//! the ensemble is reached.
//!
//! Source: KIP-866; the keys are those that stock controllers of 3.4 to 3.9 take.

use kraft_bridge_config::{ConfigError, DigestCredentials, KafkaConfig, authorizer};

use super::zk_broker::password_encoder;
use super::zookeeper::{Owner, acl_store, connect_options};
use crate::legacy::password_encoder::PasswordEncoder;
use crate::online::driver::Consent;
use crate::zk::ConnectOptions;

const ENABLE: &str = "zookeeper.metadata.migration.enable";

/// How a controller migrates a cluster that runs.
#[derive(Clone, Debug)]
pub struct OnlineMigration {
    /// `zookeeper.*`: the ensemble of the brokers.
    pub zookeeper: ConnectOptions,
    /// `password.encoder.*`, as the brokers have it: opens and closes the passwords of broker configs.
    pub password_encoder: Option<PasswordEncoder>,
    /// `zookeeper.set.acl`: whether znodes that it makes may be changed by its own login only.
    pub sets_acls: bool,
    /// No `authorizer.class.name`, not even an empty one.
    pub forgets_acls: bool,
    /// What only the command line tells.
    pub consent: Consent,
}

impl OnlineMigration {
    /// What the file says of an online migration; `None` unless it is switched on. The ensemble may want a
    /// login, which stands in another file.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] names the file, the key and the remedy.
    pub fn from_config(
        config: &KafkaConfig,
        login: Option<DigestCredentials>,
    ) -> Result<Option<OnlineMigration>, ConfigError> {
        let properties = &config.properties;
        if !Self::is_enabled(config)? {
            return Ok(None);
        }
        let mut zookeeper = connect_options(properties, Owner::Broker)?;
        if acl_store(properties, &zookeeper)?.is_some() {
            return Err(properties.invalid(
                "authorizer.zookeeper.url",
                "ACLs kept there are not carried over online: copy them to the brokers' own ensemble (zookeeper.connect) \
                 first, and take this key out of all files; or migrate in one step (MIGRATION.md)",
            ));
        }
        zookeeper.digest = login;
        Ok(Some(OnlineMigration {
            zookeeper,
            password_encoder: password_encoder(properties)?,
            sets_acls: properties.flag("zookeeper.set.acl")?,
            forgets_acls: properties.get(authorizer::CLASS).is_none(),
            consent: Consent::default(),
        }))
    }

    /// Whether an online migration is switched on.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if the switch is neither on nor off.
    pub fn is_enabled(config: &KafkaConfig) -> Result<bool, ConfigError> {
        config.properties.flag(ENABLE)
    }

    /// Refuses a file for a log that is migrated in one step: with the switch on, a stock controller refuses that log.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if the switch is on.
    pub fn require_disabled(config: &KafkaConfig) -> Result<(), ConfigError> {
        if Self::is_enabled(config)? {
            return Err(config.properties.invalid(
                ENABLE,
                "this is for a cluster that runs while it is migrated, and refuses a log that is already migrated: remove it",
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

    fn config(more: &str) -> KafkaConfig {
        let text = format!("{CONTROLLER}{more}\n");
        KafkaConfig::decode(Properties::decode(Path::new("c.properties"), text.as_bytes()).unwrap()).unwrap()
    }

    #[test]
    fn a_controller_migrates_online_only_when_it_is_told_to() {
        assert!(
            OnlineMigration::from_config(&config("zookeeper.connect=z:2181"), None)
                .unwrap()
                .is_none()
        );
        let on = "zookeeper.metadata.migration.enable=true\nzookeeper.connect=z1:2181,z2:2181/kafka\n\
                  password.encoder.secret=hush\nzookeeper.set.acl=true";
        let migration = OnlineMigration::from_config(&config(on), None).unwrap().unwrap();
        assert_eq!(migration.zookeeper.chroot, "/kafka");
        assert!(migration.sets_acls && migration.password_encoder.is_some());
    }

    #[test]
    fn acls_are_forgotten_only_by_a_file_that_says_nothing_of_an_authorizer() {
        let on = "zookeeper.metadata.migration.enable=true\nzookeeper.connect=z1:2181\n";
        let forgets_acls = |more: &str| {
            let config = config(&format!("{on}{more}"));
            OnlineMigration::from_config(&config, None)
                .unwrap()
                .unwrap()
                .forgets_acls
        };
        assert!(forgets_acls(""));
        assert!(!forgets_acls("authorizer.class.name="));
    }

    #[test]
    fn acls_elsewhere_are_not_left_behind_by_an_online_migration() {
        let migration = |acls: &str| {
            let on = "zookeeper.metadata.migration.enable=true\nzookeeper.connect=z1:2181/kafka";
            OnlineMigration::from_config(&config(&format!("{on}\nauthorizer.zookeeper.url={acls}")), None)
        };
        for elsewhere in ["z9:2181/kafka", "z1:2181/acls", "z1:2181"] {
            let error = migration(elsewhere).unwrap_err().to_string();
            assert!(
                error.contains(&format!("authorizer.zookeeper.url={elsewhere}")),
                "{error}"
            );
            assert!(error.contains("migrate in one step"), "{error}");
        }
        assert!(migration("z1:2181/kafka").is_ok());
    }

    #[test]
    fn an_online_migration_needs_an_ensemble_and_excludes_the_one_step() {
        let on = config("zookeeper.metadata.migration.enable=true");
        let error = OnlineMigration::from_config(&on, None).unwrap_err().to_string();
        assert!(error.contains("zookeeper.connect"), "{error}");
        let error = OnlineMigration::require_disabled(&on).unwrap_err().to_string();
        assert!(error.contains("remove it"), "{error}");
        let off = config("zookeeper.metadata.migration.enable=false");
        assert!(OnlineMigration::require_disabled(&off).is_ok());
    }
}
