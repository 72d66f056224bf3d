//! The configuration of a ZooKeeper-mode broker: its ensemble, and the settings that are not stored in
//! ZooKeeper.
//!
//! ```text
//! server.properties ─▶ ZkBrokerConfig ─┬─▶ ConnectOptions   the ensemble, and the ACL store
//!                                      ├─▶ PasswordEncoder  decrypts passwords in broker configs
//!                                      └─▶ BrokerFacts      log.dirs, authorizer, tokens
//! ```
//!
//! The keys and their defaults are those of Kafka's `KafkaConfig` up to 3.9.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kraft_bridge_config::keys::{
    AUTHORIZER_CLASS_NAME, BROKER_ID, DELEGATION_TOKEN_MASTER_KEY, DELEGATION_TOKEN_SECRET_KEY,
    MIN_INSYNC_REPLICAS, PROCESS_ROLES, SUPER_USERS, ZOOKEEPER_CONNECT,
};
use kraft_bridge_config::{ConfigError, Properties, View, log_dirs, super_users};
use kraft_bridge_protocol::{NodeId, Secret};

use super::encoder_secrets;
use super::zookeeper::{ZkClientRole, acl_store, connect_options, without_tls};
use crate::capture::CaptureSummary;
use crate::diff::acl_matrix::DecisionOptions;
use crate::legacy::DeleteTopicEnable;
use crate::legacy::password_encoder::PasswordEncoder;
use crate::preflight::BrokerFacts;
use crate::zk::{ConnectOptions, SCHEME};

/// The key that allows access to resources without ACLs.
pub const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";
const DELETE_TOPIC_ENABLE: &str = "delete.topic.enable";

/// The settings with which this host reaches the brokers' ensemble, as far as the brokers' own do not work here.
#[derive(Clone, Debug, Default)]
pub struct ZookeeperClient {
    /// The brokers' `zookeeper.connect`.
    pub replaced: String,
    /// The values that replace those in a broker's file, by key.
    pub settings: Secret<BTreeMap<String, String>>,
}

/// The configuration of one broker in ZooKeeper mode.
#[derive(Clone, Debug)]
pub struct ZkBrokerConfig {
    /// `broker.id`, or `None` if the ID is generated.
    pub broker_id: Option<NodeId>,
    /// `log.dirs`, else `log.dir`, else `/tmp/kafka-logs`, as written.
    pub(crate) log_dirs: Vec<PathBuf>,
    /// `zookeeper.*`: the ensemble, without TLS settings. Use [`ZkBrokerConfig::connections`] to connect.
    zookeeper: ConnectOptions,
    /// The authorizer's separate ensemble or chroot, if any (`authorizer.zookeeper.url`).
    acl_store: Option<ConnectOptions>,
    /// The settings that replace the file's in [`ZkBrokerConfig::connections`].
    client: Secret<BTreeMap<String, String>>,
    /// `authorizer.class.name`, if any.
    pub authorizer: Option<String>,
    /// `super.users`, as written.
    pub(crate) super_users: Option<String>,
    /// `allow.everyone.if.no.acl.found`, if it is set.
    pub(crate) allow_everyone: Option<bool>,
    /// `delete.topic.enable`
    pub delete_topic_enable: DeleteTopicEnable,
    /// `password.encoder.*`; `None` if no secret is set or resolved.
    pub password_encoder: Option<PasswordEncoder>,
    /// Whether `delegation.token.secret.key` or its deprecated alias is set.
    pub(crate) delegation_tokens: bool,
    /// `min.insync.replicas`, 1 by default.
    pub min_insync_replicas: u32,
    /// Path of the configuration file.
    pub path: PathBuf,
    /// All keys and values of the file.
    pub properties: Properties,
}

impl ZkBrokerConfig {
    /// Returns the authorizer settings for comparing ACL decisions. `allow_everyone` is `None` without an
    /// authorizer.
    pub fn decision_options(&self) -> DecisionOptions {
        DecisionOptions {
            super_users: super_users(self.super_users.as_deref().unwrap_or_default()),
            allow_everyone: self
                .authorizer
                .as_ref()
                .map(|_| self.allow_everyone.unwrap_or(false)),
            ..DecisionOptions::default()
        }
    }

    /// Reads and validates a configuration file.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] with the file, the key and the fix.
    pub fn load(path: &Path, view: &View) -> Result<ZkBrokerConfig, ConfigError> {
        ZkBrokerConfig::decode(&Properties::load(path, view)?)
    }

    /// Validates parsed properties.
    ///
    /// # Errors
    ///
    /// Same as [`ZkBrokerConfig::load`].
    pub fn decode(properties: &Properties) -> Result<ZkBrokerConfig, ConfigError> {
        reject_kraft_node(properties)?;
        let authorizer = properties.string(AUTHORIZER_CLASS_NAME)?.map(str::to_owned);
        let zookeeper = without_tls(properties, ZkClientRole::Broker)?;
        let acl_store = match &authorizer {
            Some(_) => acl_store(properties, &zookeeper)?,
            None => None,
        };
        let flag = |key| properties.string(key)?.map(|_| properties.flag(key)).transpose();
        Ok(ZkBrokerConfig {
            broker_id: properties
                .parsed(BROKER_ID, "a number")?
                .filter(|id| *id >= 0)
                .map(NodeId),
            log_dirs: log_dirs(properties)?,
            zookeeper,
            acl_store,
            client: Secret::default(),
            authorizer,
            super_users: properties.string(SUPER_USERS)?.map(str::to_owned),
            allow_everyone: flag(ALLOW_EVERYONE)?,
            delete_topic_enable: flag(DELETE_TOPIC_ENABLE)?
                .map_or(DeleteTopicEnable::Unset, DeleteTopicEnable::Set),
            password_encoder: encoder_secrets::encoder(properties),
            delegation_tokens: [DELEGATION_TOKEN_SECRET_KEY, DELEGATION_TOKEN_MASTER_KEY]
                .iter()
                .any(|key| properties.get(key).is_some_and(|value| !value.is_empty())),
            min_insync_replicas: properties
                .positive(MIN_INSYNC_REPLICAS, "a positive number")?
                .unwrap_or(1),
            path: properties.path().to_owned(),
            properties: properties.clone(),
        })
    }

    /// Makes [`ZkBrokerConfig::connections`] use the settings of `client`, unless the file has another ensemble.
    #[must_use]
    pub fn with_client(mut self, client: &ZookeeperClient) -> ZkBrokerConfig {
        if self.properties.get(ZOOKEEPER_CONNECT) == Some(&client.replaced) {
            self.client = client.settings.clone();
        }
        self
    }

    /// Returns `zookeeper.connect` as a `zk://` URI.
    pub fn uri(&self) -> String {
        format!("{SCHEME}{}{}", self.zookeeper.servers, self.zookeeper.chroot)
    }

    /// Returns the chroot in `zookeeper.connect`, `/` for none.
    pub fn chroot(&self) -> &str {
        &self.zookeeper.chroot
    }

    /// Reads the options for connecting to the broker's ensemble and, if it has its own, the authorizer's.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if a `zookeeper.ssl.*` setting is invalid.
    pub fn connections(&self) -> Result<(ConnectOptions, Option<ConnectOptions>), ConfigError> {
        let overrides = self
            .client
            .0
            .iter()
            .map(|(key, value)| (key.as_str(), value.as_str()));
        let properties = Properties::load(&self.path, self.properties.view())?.with_overrides(overrides);
        let options = |owner| connect_options(&properties, owner);
        let acls = self.acl_store.as_ref().map(|_| options(ZkClientRole::Authorizer));
        Ok((options(ZkClientRole::Broker)?, acls.transpose()?))
    }

    /// Returns true if the authorizer stores its ACLs in another ensemble or chroot.
    pub(crate) fn has_acl_store(&self) -> bool {
        self.acl_store.is_some()
    }

    /// Returns the location of the authorizer's separate ACL store, if the capture does not include it.
    pub fn uncaptured_acl_store(&self, summary: &CaptureSummary) -> Option<String> {
        let store = self.acl_store.as_ref().filter(|_| !summary.has_acl_store());
        store.map(|store| format!("{}{}", store.servers, store.chroot))
    }

    /// Returns the broker settings that preflight checks together with the capture.
    pub fn facts(&self, summary: &CaptureSummary) -> BrokerFacts {
        let configs = self.properties.with_prefix("");
        let configs = configs.map(|(key, value)| (key.to_owned(), value.to_owned()));
        BrokerFacts {
            configs: Secret(configs.collect()),
            file: self.path.display().to_string(),
            broker: self.broker_id,
            log_dirs: self.log_dirs.len(),
            authorizer: self.authorizer.clone(),
            super_users: self.super_users.is_some(),
            unread_acl_store: self.uncaptured_acl_store(summary),
            delegation_tokens: self.delegation_tokens,
        }
    }
}

/// Rejects a KRaft node's configuration file, which would look like a cluster without znodes.
fn reject_kraft_node(properties: &Properties) -> Result<(), ConfigError> {
    let key = PROCESS_ROLES;
    if properties.string(key)?.is_some() {
        return Err(properties.invalid(
            key,
            "this is a KRaft node's configuration; specify the server.properties that a broker used in \
             ZooKeeper mode",
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode(text: &str) -> Result<ZkBrokerConfig, ConfigError> {
        ZkBrokerConfig::decode(&Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap())
    }

    #[test]
    fn static_settings_are_read() {
        let broker = decode(
            "broker.id=4\nzookeeper.connect=z1:2181/kafka\nlog.dirs=/d1,/d2\nmin.insync.replicas=2\n\
             authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nsuper.users=User:admin\n\
             delegation.token.master.key=hush\n\
             password.encoder.secret=hush\n",
        )
        .unwrap();

        assert_eq!(broker.broker_id, Some(NodeId(4)));
        assert_eq!(broker.log_dirs, [Path::new("/d1"), Path::new("/d2")]);
        assert_eq!(broker.min_insync_replicas, 2);
        assert_eq!(
            broker.authorizer.as_deref(),
            Some("kafka.security.authorizer.AclAuthorizer")
        );
        assert_eq!(broker.super_users.as_deref(), Some("User:admin"));
        assert!(broker.delegation_tokens && broker.acl_store.is_none());
        assert!(broker.password_encoder.is_some());
        assert!(!format!("{broker:?}").contains("hush"));
    }

    #[test]
    fn allow_everyone_defaults_to_false_with_an_authorizer() {
        let file = "zookeeper.connect=z1\nsuper.users=User:admin; User:CN=ops,O=x\n";
        let options = |extra: &str| decode(&format!("{file}{extra}")).unwrap().decision_options();

        assert_eq!(options("").allow_everyone, None);
        let strict = options("authorizer.class.name=x.Authorizer");
        assert_eq!(strict.allow_everyone, Some(false));
        assert!(strict.super_users.iter().eq(["User:CN=ops,O=x", "User:admin"]));
        let lenient = options("authorizer.class.name=x.Authorizer\nallow.everyone.if.no.acl.found=True");
        assert_eq!(lenient.allow_everyone, Some(true));
    }

    #[test]
    fn unset_keys_have_kafka_defaults() {
        let broker = decode("zookeeper.connect=z1").unwrap();

        assert_eq!(broker.broker_id, None);
        assert_eq!(broker.log_dirs, [Path::new("/tmp/kafka-logs")]);
        assert_eq!(broker.min_insync_replicas, 1);
        assert!(!broker.delegation_tokens);
        assert!(broker.password_encoder.is_none());
    }

    #[test]
    fn generated_broker_id_is_none() {
        assert_eq!(
            decode("zookeeper.connect=z1\nbroker.id=-1").unwrap().broker_id,
            None
        );
    }

    #[test]
    fn kraft_node_file_is_rejected() {
        let error = decode("process.roles=broker\nnode.id=1").unwrap_err().to_string();

        assert!(
            error.starts_with("server.properties: process.roles=broker:"),
            "{error}"
        );
        assert!(error.contains("in ZooKeeper mode"), "{error}");
    }

    #[test]
    fn separate_acl_store_requires_an_authorizer() {
        let file = "zookeeper.connect=z1:2181/kafka\nzookeeper.session.timeout.ms=5000\n\
                    authorizer.zookeeper.url=z9:2181/acls\nauthorizer.zookeeper.session.timeout.ms=7000\n";
        assert!(decode(file).unwrap().acl_store.is_none());

        let acls = decode(&format!("{file}authorizer.class.name=x.Authorizer"))
            .unwrap()
            .acl_store
            .unwrap();
        assert_eq!(
            (acls.servers.as_str(), acls.chroot.as_str()),
            ("z9:2181", "/acls")
        );
        assert_eq!(acls.session_timeout.as_millis(), 7000);
    }

    #[test]
    fn acl_store_at_same_location_is_ignored() {
        for url in ["z1:2181/kafka/", "Z2/kafka", "z3:2181,z2:2181/kafka"] {
            let broker = decode(&format!(
                "zookeeper.connect=z1:2181,z2:2181/kafka\nauthorizer.class.name=x.Authorizer\n\
                 authorizer.zookeeper.url={url}"
            ));
            assert!(broker.unwrap().acl_store.is_none(), "{url}");
        }
    }

    #[test]
    fn facts_include_uncaptured_acl_store() {
        let summary = CaptureSummary {
            source: "zk://z1".to_owned(),
            chroot: "/".to_owned(),
            consistent_cut: true,
            ..CaptureSummary::default()
        };
        let facts = decode(
            "zookeeper.connect=z1\nauthorizer.class.name=x.Authorizer\nauthorizer.zookeeper.url=z9:2181/acls\n\
             log.dirs=/d1,/d2\nbroker.id=4",
        )
        .unwrap()
        .facts(&summary);

        assert_eq!(facts.unread_acl_store.as_deref(), Some("z9:2181/acls"));
        assert_eq!(
            (facts.broker, facts.log_dirs, facts.super_users),
            (Some(NodeId(4)), 2, false)
        );
    }

    #[test]
    fn invalid_value_error_names_the_key() {
        for extra in [
            "min.insync.replicas=0",
            "broker.id=four",
            "delete.topic.enable=yes",
            "log.dirs=/a,/a",
        ] {
            let error = decode(&format!("zookeeper.connect=z1\n{extra}")).unwrap_err();
            assert!(
                error.to_string().contains(extra.split('=').next().unwrap()),
                "{error}"
            );
        }
    }

    #[test]
    fn tls_settings_are_checked_only_for_a_connection() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("server.properties");
        for (extra, key) in [
            (
                "zookeeper.ssl.truststore.type=BCFKS",
                "zookeeper.ssl.truststore.type",
            ),
            (
                "config.providers=vault\nzookeeper.ssl.truststore.password=${vault:a:b}",
                "zookeeper.ssl.truststore.password",
            ),
        ] {
            let text = format!(
                "zookeeper.connect=z1\nauthorizer.class.name=x.Authorizer\nzookeeper.ssl.client.enable=true\n\
                 zookeeper.ssl.truststore.location=/missing.jks\n{extra}"
            );
            std::fs::write(&file, text).unwrap();
            let error = ZkBrokerConfig::load(&file, &View::LOCAL)
                .unwrap()
                .connections()
                .unwrap_err()
                .to_string();
            assert!(
                error.contains("server.properties") && error.contains(key),
                "{error}"
            );
        }
    }
}
