//! The matching of an ACL's host, which depends on a node's binaries and not on the metadata version.
//!
//! Source: KIP-1276, and Kafka 4.4.0 at metadata version 4.3-IV0.

use itertools::Itertools;

use crate::acls::{Acl, WILDCARD};
use crate::image::{METADATA_VERSION, MetadataImage, supported_levels};
use crate::records::{AclPermission, ZkMigrationState};
use crate::release::MetadataVersion;

/// The treatment of ACLs whose host is a CIDR range.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum HostMatching {
    /// Kafka up to 4.3: hosts are compared as text, so a range never matches.
    #[default]
    Text,
    /// Kafka 4.4 and later: a range matches the addresses in it.
    Ranges,
    /// Only the range of a DENY matches. This allows exactly the requests that both other variants allow.
    Mixed,
}

impl HostMatching {
    /// Returns how the cluster's brokers match hosts, or `None` if the metadata does not show it.
    ///
    /// A fenced broker counts until it is unregistered, because it may still receive requests.
    pub fn of_brokers(image: &MetadataImage) -> Option<HostMatching> {
        if image.features.metadata_version() >= Some(MetadataVersion::CIDR_ACLS) {
            return Some(HostMatching::Ranges);
        }
        // The placeholder registrations of an offline migration have no features.
        let brokers = image
            .brokers
            .values()
            .filter(|broker| !broker.features.is_empty());
        let mut supports_ranges = brokers.map(|broker| {
            *supported_levels(&broker.features, METADATA_VERSION).end() >= MetadataVersion::CIDR_ACLS.0
        });
        match supports_ranges.all_equal_value().map_err(|error| error.0) {
            Ok(true) => Some(HostMatching::Ranges),
            Ok(false) => Some(HostMatching::Text),
            Err(Some(_)) => Some(HostMatching::Mixed),
            // Before an online migration, all brokers run in ZooKeeper mode.
            Err(None) => {
                let is_before = image.features.migration_state == Some(ZkMigrationState::PreMigration);
                is_before.then_some(HostMatching::Text)
            }
        }
    }

    /// Returns true if the ACL applies to a client with this address.
    pub(super) fn matches(self, acl: &Acl, address: &str) -> bool {
        let matches_range = match self {
            HostMatching::Text => false,
            HostMatching::Ranges => true,
            HostMatching::Mixed => acl.permission == AclPermission::Deny,
        };
        let is_in_range = || {
            acl.range()
                .is_some_and(|range| address.parse().is_ok_and(|address| range.contains(address)))
        };
        acl.host == WILDCARD || acl.host == address || (matches_range && is_in_range())
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;

    use super::HostMatching::{Mixed, Ranges, Text};
    use super::*;
    use crate::records::{FeatureLevelRecord, FeatureRangeRecord, RegisterBrokerRecord};

    /// Returns an image with one broker for each highest supported level; `None` is a placeholder.
    fn image(level: i16, brokers: &[Option<i16>]) -> MetadataImage {
        let mut image = MetadataImage::default();
        image
            .replay(FeatureLevelRecord::new(METADATA_VERSION, level).into())
            .unwrap();
        for (id, highest) in (1..).zip(brokers) {
            let feature = highest.map(|max_supported_version| FeatureRangeRecord {
                name: METADATA_VERSION.to_owned(),
                min_supported_version: 7,
                max_supported_version,
                ..Default::default()
            });
            let broker = RegisterBrokerRecord {
                broker_id: NodeId(id),
                features: Vec::from_iter(feature),
                ..Default::default()
            };
            image.replay(broker.into()).unwrap();
        }
        image
    }

    #[test]
    fn matching_follows_the_registered_brokers() {
        for (level, brokers, expected) in [
            (21, &[Some(21), Some(31), None][..], Some(Text)),
            (21, &[Some(32), Some(33), None], Some(Ranges)),
            (21, &[Some(30), Some(33)], Some(Mixed)),
            (31, &[None], None),
            (32, &[None], Some(Ranges)),
        ] {
            assert_eq!(
                HostMatching::of_brokers(&image(level, brokers)),
                expected,
                "{level} {brokers:?}"
            );
        }
    }

    #[test]
    fn unregistered_zookeeper_brokers_compare_text() {
        let mut image = image(21, &[]);
        image.features.migration_state = Some(ZkMigrationState::PreMigration);
        assert_eq!(HostMatching::of_brokers(&image), Some(Text));
    }
}
