//! Expiry of the change notifications that ZooKeeper-mode brokers watch.

use kraft_bridge_protocol::Timestamp;

use super::Planner;
use crate::znode::{ZkTransaction, ZnodeOp};

/// Time that a starting broker may need a notification, in milliseconds: from its first read of a config
/// until
/// its watch is set.
const NOTIFICATION_RETENTION_MS: i64 = 15 * 60 * 1000;

impl Planner<'_> {
    /// Deletes expired notifications. ZooKeeper-mode brokers do this themselves, but once all brokers are in
    /// KRaft mode they would accumulate, and after a rollback each broker reads them all before it serves
    /// requests.
    pub(super) fn expired_notifications(&self) -> Vec<ZkTransaction> {
        let mut brokers = self.wanted.image.brokers.values();
        if brokers.any(|broker| broker.is_migrating_zk_broker) {
            return Vec::new();
        }
        let cutoff = Timestamp(self.options.now.0 - NOTIFICATION_RETENTION_MS);
        let notifications = self.observed.notifications.iter();
        let expired = notifications.filter(|(_, created)| **created < cutoff);
        expired.map(|(path, _)| vec![ZnodeOp::delete(path)]).collect()
    }
}
