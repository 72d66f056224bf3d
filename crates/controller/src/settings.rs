//! Static controller configuration. The active controller's values apply to the whole cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use hmac::{Hmac, Mac};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::wire::Blob;
use sha2::Sha512;

/// Controller settings. The defaults are Kafka's.
#[derive(Clone, Debug, PartialEq)]
pub struct ControllerSettings {
    /// This node's id. Its per-broker dynamic configs apply in the same way as static ones.
    pub node_id: NodeId,
    /// The cluster id. Brokers with a different one are rejected.
    pub cluster_id: String,
    /// `default.replication.factor`
    pub default_replication_factor: i16,
    /// `num.partitions`
    pub partitions: i32,
    /// Static values of the configs listed by [`inherited_keys`](crate::inherited_keys).
    pub inherited: BTreeMap<String, String>,
    /// Static bounds for group configs, listed by [`group_limit_keys`](crate::group_limit_keys).
    pub group_limits: BTreeMap<String, i32>,
    /// `group.streams.assignors`, a comma-separated list
    pub streams_assignors: String,
    /// `delete.topic.enable`
    pub delete_topic_enabled: bool,
    /// `remote.log.storage.system.enable`
    pub remote_storage: bool,
    /// `broker.session.timeout.ms`
    pub session_timeout: Duration,
    /// `leader.imbalance.check.interval.seconds`: interval between preferred leader elections. `None` if
    /// `auto.leader.rebalance.enable` is false.
    pub balance_interval: Option<Duration>,
    /// `unclean.leader.election.interval.ms`: interval between checks for leaderless partitions that allow an
    /// unclean election.
    pub unclean_interval: Duration,
    /// `delegation.token.secret.key`. `None` disables delegation tokens.
    pub token_secret: Option<TokenSecret>,
    /// `delegation.token.max.lifetime.ms`
    pub token_lifetime_max: Duration,
    /// `delegation.token.expiry.time.ms`: time until a token expires unless it is renewed.
    pub token_renewal: Duration,
    /// `delegation.token.expiry.check.interval.ms`
    pub token_sweep_interval: Duration,
    /// `metadata.max.idle.interval.ms`: interval between no-op records. `None` if it is 0.
    pub idle_interval: Option<Duration>,
    /// `zookeeper.metadata.migration.enable`: an empty log waits for the copy from ZooKeeper, and
    /// ZooKeeper-mode brokers can register.
    pub migration_enabled: bool,
    /// True if `authorizer.class.name` is not set at all, not even to an empty value.
    pub lacks_authorizer: bool,
    /// True if `password.encoder.secret` is set, so that passwords can be written to ZooKeeper.
    pub encodes_passwords: bool,
    /// `inter.broker.listener.name`: the listener for control requests to ZooKeeper-mode brokers.
    pub inter_broker_listener: String,
}

impl ControllerSettings {
    /// Returns Kafka's defaults for the given node and cluster.
    pub fn new(node_id: NodeId, cluster_id: &str) -> ControllerSettings {
        ControllerSettings {
            node_id,
            cluster_id: cluster_id.to_owned(),
            default_replication_factor: 1,
            partitions: 1,
            inherited: BTreeMap::new(),
            group_limits: BTreeMap::new(),
            streams_assignors: "sticky".to_owned(),
            delete_topic_enabled: true,
            remote_storage: false,
            session_timeout: Duration::from_secs(9),
            balance_interval: Some(Duration::from_mins(5)),
            unclean_interval: Duration::from_mins(5),
            token_secret: None,
            token_lifetime_max: Duration::from_hours(7 * 24),
            token_renewal: Duration::from_hours(24),
            token_sweep_interval: Duration::from_hours(1),
            idle_interval: Some(Duration::from_millis(500)),
            migration_enabled: false,
            lacks_authorizer: false,
            encodes_passwords: false,
            inter_broker_listener: "PLAINTEXT".to_owned(),
        }
    }
}

/// The key from which delegation token HMACs are derived. Prints as `[redacted]`.
#[derive(Clone, PartialEq, derive_more::Debug)]
#[debug("[redacted]")]
pub struct TokenSecret(String);

impl TokenSecret {
    /// Wraps the value of `delegation.token.secret.key`.
    pub fn new(secret: String) -> TokenSecret {
        TokenSecret(secret)
    }

    /// Returns a token's HMAC, which is derived from its id (KIP-48).
    pub fn hmac(&self, token_id: &str) -> Blob {
        Blob(self.mac(token_id).finalize().into_bytes().to_vec())
    }

    /// Returns true if `hmac` belongs to the token. Compares in constant time.
    pub(crate) fn verify(&self, token_id: &str, hmac: &[u8]) -> bool {
        self.mac(token_id).verify_slice(hmac).is_ok()
    }

    fn mac(&self, token_id: &str) -> Hmac<Sha512> {
        let mut mac = <Hmac<Sha512> as Mac>::new_from_slice(self.0.as_bytes())
            .expect("HMAC accepts keys of any length");
        mac.update(token_id.as_bytes());
        mac
    }
}
