//! Finalized features and the ZooKeeper migration state.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use kraft_bridge_protocol::features::{
    KRAFT_VERSION, UnsupportedLevelError, check_kraft_version, check_level,
};

use crate::records::{
    FeatureLevelRecord, FeatureRangeRecord, MetadataRecord, ZkMigrationState, ZkMigrationStateRecord,
};
use crate::release::{MetadataVersion, Release};

/// Feature whose level determines the record versions.
pub const METADATA_VERSION: &str = "metadata.version";

/// Feature that marks a log whose migration is being, or has been, rolled back. No Kafka release supports it,
/// and controllers reject logs with unknown features, so the log cannot be mistaken for a finalized
/// migration.
pub const ROLLBACK_FEATURE: &str = "back.to.zookeeper";

/// Returns the levels of `feature` that a registration supports; only 0 if it omits the feature.
pub fn supported_levels(registered: &[FeatureRangeRecord], feature: &str) -> RangeInclusive<i16> {
    let range = registered.iter().find(|range| range.name == feature);
    range.map_or(0..=0, |range| {
        range.min_supported_version..=range.max_supported_version
    })
}

/// Checks that this build supports the feature level that `record` sets, if any. As in Kafka, an unknown
/// feature is supported only at level 0.
///
/// Call this before decoding the next record, which may be of a type that the level introduced.
///
/// # Errors
///
/// [`UnsupportedLevelError`] if the level is too high.
pub fn check_feature_level(record: &MetadataRecord) -> Result<(), UnsupportedLevelError> {
    let MetadataRecord::FeatureLevel(record) = record else {
        return Ok(());
    };
    let highest = match &*record.name {
        // Kafka accepts this level in a metadata record too, although only the control record has an effect.
        KRAFT_VERSION => return check_kraft_version(record.feature_level),
        ROLLBACK_FEATURE => Features::rollback_record().feature_level,
        name => Release::NEWEST
            .supported_features()
            .get(name)
            .map_or(0, |(_, highest)| *highest),
    };
    check_level(&record.name, record.feature_level, highest)
}

/// The finalized feature levels and the migration state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Features {
    /// Nonzero levels by feature name, including `metadata.version`.
    pub levels: BTreeMap<String, i16>,
    /// The ZooKeeper migration state; `None` if the log has no such record (4.0 and later write none).
    pub migration_state: Option<ZkMigrationState>,
}

impl Features {
    /// Returns the `metadata.version`, if the log has one.
    pub fn metadata_version(&self) -> Option<MetadataVersion> {
        self.levels.get(METADATA_VERSION).copied().map(MetadataVersion)
    }

    /// Returns true if a rollback has started or completed. The log then no longer controls the cluster.
    pub fn is_rolling_back(&self) -> bool {
        self.levels.contains_key(ROLLBACK_FEATURE)
    }

    /// Returns true if the rollback is complete: ZooKeeper has all metadata and is the source of truth again.
    pub fn is_rolled_back(&self) -> bool {
        self.is_rolling_back() && self.migration_state == Some(ZkMigrationState::None)
    }

    /// Returns the record that makes [`Features::is_rolling_back`] true.
    pub fn rollback_record() -> FeatureLevelRecord {
        FeatureLevelRecord::new(ROLLBACK_FEATURE, 1)
    }

    /// Returns `metadata.version` first, because later records depend on it, then the other features by name.
    pub(super) fn records(&self) -> impl Iterator<Item = MetadataRecord> {
        let is_first = |name: &&str| **name == *METADATA_VERSION;
        let names = self.levels.keys().map(String::as_str);
        let names = names
            .clone()
            .filter(is_first)
            .chain(names.filter(move |name| !is_first(name)));
        let levels = names.map(|name| FeatureLevelRecord::new(name, self.levels[name]).into());
        let state = self.migration_state.map(ZkMigrationStateRecord::new);
        levels.chain(state.map(MetadataRecord::from))
    }

    pub(super) fn set_level(&mut self, record: FeatureLevelRecord) {
        if record.feature_level == 0 {
            self.levels.remove(&record.name);
        } else {
            self.levels.insert(record.name, record.feature_level);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_feature_is_supported_up_to_its_highest_level() {
        let check = |name, level| check_feature_level(&FeatureLevelRecord::new(name, level).into());
        let kafka = Release::NEWEST.supported_features().into_iter();
        let others = [(KRAFT_VERSION, 1), (ROLLBACK_FEATURE, 1), ("future.version", 0)];
        for (name, highest) in kafka.map(|(name, (_, highest))| (name, highest)).chain(others) {
            assert!((0..=highest).all(|level| check(name, level).is_ok()), "{name}");
            assert!(check(name, -1).is_err(), "{name}");
            let error = check(name, highest + 1).unwrap_err().to_string();
            assert!(error.contains(&format!("{name}={}", highest + 1)), "{error}");
        }
    }
}
