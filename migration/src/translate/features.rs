//! Translates feature levels and the ZooKeeper migration state.

use std::collections::BTreeMap;

use kraft_bridge_metadata::image::METADATA_VERSION;
use kraft_bridge_metadata::records::{
    FeatureLevelRecord, MetadataRecord, ZkMigrationState, ZkMigrationStateRecord,
};
use kraft_bridge_metadata::release::MetadataVersion;

use super::Translation;

pub(super) fn records<'a>(translation: &'a Translation<'_>) -> impl Iterator<Item = MetadataRecord> + 'a {
    // Marks the cluster as migrated from ZooKeeper. Kafka 4.0 and later do not write or use this record.
    let state = (!translation.target.release.is_at_least_4()).then(|| {
        let zk_migration_state = ZkMigrationState::PostMigration;
        ZkMigrationStateRecord {
            zk_migration_state,
            ..Default::default()
        }
        .into()
    });
    let target = translation.target;
    levels(target.metadata_version(), target.features()).chain(state)
}

/// Returns the feature records as in a bootstrap snapshot: `metadata.version` first, then by name.
pub fn levels(
    metadata_version: MetadataVersion,
    others: BTreeMap<&'static str, i16>,
) -> impl Iterator<Item = MetadataRecord> + use<> {
    std::iter::once((METADATA_VERSION, metadata_version.0))
        .chain(others)
        .map(|(name, feature_level)| {
            FeatureLevelRecord {
                name: name.to_owned(),
                feature_level,
                ..Default::default()
            }
            .into()
        })
}
