//! The settings that each broker applies in ZooKeeper mode, and that the controllers apply in KRaft mode. `generate`
//! copies them, and `check` compares them.

use kraft_bridge_config::keys::{AUTHORIZER_CLASS_NAME, REMOTE_LOG_STORAGE_SYSTEM_ENABLE, SUPER_USERS};
use kraft_bridge_migration::config::ALLOW_EVERYONE;

/// The settings of the authorizer.
pub(crate) const AUTHORIZATION: [&str; 3] = [AUTHORIZER_CLASS_NAME, ALLOW_EVERYONE, SUPER_USERS];
/// Plugins that only Apache Kafka's controllers can load.
pub(crate) const POLICIES: [&str; 2] = ["alter.config.policy.class.name", "create.topic.policy.class.name"];
/// Settings that only the controllers apply in KRaft mode, besides [`POLICIES`].
#[rustfmt::skip]
pub(crate) const CONTROLLERS_ONLY: [&str; 3] = [
    "auto.leader.rebalance.enable", "delete.topic.enable", "leader.imbalance.check.interval.seconds",
];
/// Settings that both controllers and brokers apply.
#[rustfmt::skip]
pub(crate) const BOTH_ROLES: [&str; 9] = [
    "default.replication.factor", "min.insync.replicas", "num.partitions", "unclean.leader.election.enable",
    "delegation.token.expiry.time.ms", "delegation.token.max.lifetime.ms", "delegation.token.secret.key",
    "delegation.token.expiry.check.interval.ms", REMOTE_LOG_STORAGE_SYSTEM_ENABLE,
];
/// Settings against which controllers validate tiered topics. They read them from their files only.
#[rustfmt::skip]
pub(crate) const TIERED_LIMITS: [&str; 5] = [
    "log.cleanup.policy", "log.local.retention.bytes", "log.local.retention.ms", "log.retention.bytes",
    "log.retention.ms",
];
/// The counterpart of `broker.session.timeout.ms` in ZooKeeper mode.
pub(crate) const ZOOKEEPER_SESSION_TIMEOUT: &str = "zookeeper.session.timeout.ms";
