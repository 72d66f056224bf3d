//! Finalized features, and how far a migration from ZooKeeper has come.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::records::{
    FeatureLevelRecord, FeatureRangeRecord, MetadataRecord, MigrationState, ZkMigrationStateRecord,
};
use crate::release::MetadataVersion;

/// Feature whose level decides which records are written.
pub const METADATA_VERSION: &str = "metadata.version";

/// Feature that a log has from when its cluster goes back to ZooKeeper on. No release of Kafka's knows it, and a
/// controller refuses a log with a feature that it does not know: nobody takes it for the log of a finished migration.
pub const BACK_TO_ZOOKEEPER: &str = "back.to.zookeeper";

/// Levels of a feature that a node supports, which has registered with these; 0 alone if it does not know the feature.
pub fn supported_levels(registered: &[FeatureRangeRecord], feature: &str) -> RangeInclusive<i16> {
    let known = registered.iter().find(|known| known.name == feature);
    known.map_or(0..=0, |known| {
        known.min_supported_version..=known.max_supported_version
    })
}

/// What the log says about levels.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Features {
    /// Levels above 0 by feature, `metadata.version` among them.
    pub levels: BTreeMap<String, i16>,
    /// State of a migration from ZooKeeper, absent where no record tells (4.0 and newer write none).
    pub migration_state: Option<MigrationState>,
}

impl Features {
    /// Level of `metadata.version`, if the log tells it.
    pub fn metadata_version(&self) -> Option<MetadataVersion> {
        self.levels.get(METADATA_VERSION).copied().map(MetadataVersion)
    }

    /// Whether the cluster goes back to ZooKeeper, or has gone: this log changes nothing of it any more.
    pub fn goes_back(&self) -> bool {
        self.levels.contains_key(BACK_TO_ZOOKEEPER)
    }

    /// Whether ZooKeeper has the cluster again, and all that this log held of it.
    pub fn has_gone_back(&self) -> bool {
        self.goes_back() && self.migration_state == Some(MigrationState::None)
    }

    /// The record after which [`Features::goes_back`] holds.
    pub fn going_back() -> FeatureLevelRecord {
        FeatureLevelRecord {
            name: BACK_TO_ZOOKEEPER.to_owned(),
            feature_level: 1,
            ..Default::default()
        }
    }

    /// `metadata.version` first, because what follows is read in its light, then the others by name.
    pub(super) fn records(&self) -> impl Iterator<Item = MetadataRecord> {
        let is_first = |name: &&str| **name == *METADATA_VERSION;
        let names = self.levels.keys().map(String::as_str);
        let names = names
            .clone()
            .filter(is_first)
            .chain(names.filter(move |name| !is_first(name)));
        let levels = names.map(|name| {
            FeatureLevelRecord {
                name: name.to_owned(),
                feature_level: self.levels[name],
                ..Default::default()
            }
            .into()
        });
        let state = self.migration_state.map(|zk_migration_state| {
            ZkMigrationStateRecord {
                zk_migration_state,
                ..Default::default()
            }
            .into()
        });
        levels.chain(state)
    }

    pub(super) fn set_level(&mut self, record: FeatureLevelRecord) {
        if record.feature_level == 0 {
            self.levels.remove(&record.name);
        } else {
            self.levels.insert(record.name, record.feature_level);
        }
    }
}
