//! Notifications, by which brokers in ZooKeeper mode learn what has changed.

use kraft_bridge_protocol::Timestamp;

use super::Planner;
use crate::znode::{Operation, Unit};

/// How long a broker that starts may need one, in milliseconds: between its first look at a config and the moment from which on it is
/// notified.
const NEEDED_MS: i64 = 15 * 60 * 1000;

impl Planner<'_> {
    /// Removes those that nobody needs any more. Brokers do so whenever they are notified, but none is once all run in KRaft mode.
    /// There would be one for each change from then on, and whoever goes back reads them all before it serves.
    pub(super) fn expired_notifications(&self) -> Vec<Unit> {
        let mut brokers = self.wanted.image.brokers.values();
        if brokers.any(|broker| broker.is_migrating_zk_broker) {
            return Vec::new();
        }
        let needed_from = Timestamp(self.options.now.0 - NEEDED_MS);
        let notifications = self.observed.notifications.iter();
        let expired = notifications.filter(|(_, made)| **made < needed_from);
        let delete = |path: &String| Operation::Delete { path: path.clone() };
        expired.map(|(path, _)| vec![delete(path)]).collect()
    }
}
