//! Kafka releases and metadata versions, as one table each. Other modules refer to both by name only.
//!
//! Source: the `MetadataVersion` and `Feature` enumerations of the released jars.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use itertools::Itertools;
use kraft_bridge_protocol::messages::EncodeError;

use crate::image::METADATA_VERSION;
use crate::records::{BrokerRegistrationChangeRecord, ControlledShutdownChange, MetadataRecord};
use crate::version::{KafkaVersion, ReleaseLine};

/// A level of the feature `metadata.version`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize)]
#[serde(transparent)]
pub struct MetadataVersion(pub i16);

/// Whether a metadata version changed the record format (Kafka's `didMetadataChange`).
#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Same,
    Changed,
}

use Format::{Changed, Same};

/// The level, name and record format of every production metadata version.
const METADATA_VERSIONS: &[(i16, &str, Format)] = &[
    (1, "3.0-IV1", Same),
    (2, "3.1-IV0", Same),
    (3, "3.2-IV0", Same),
    (4, "3.3-IV0", Same),
    (5, "3.3-IV1", Same),
    (6, "3.3-IV2", Same),
    (7, "3.3-IV3", Changed),
    (8, "3.4-IV0", Changed),
    (9, "3.5-IV0", Same),
    (10, "3.5-IV1", Same),
    (11, "3.5-IV2", Changed),
    (12, "3.6-IV0", Same),
    (13, "3.6-IV1", Changed),
    (14, "3.6-IV2", Changed),
    (15, "3.7-IV0", Changed),
    (16, "3.7-IV1", Same),
    (17, "3.7-IV2", Changed),
    (18, "3.7-IV3", Same),
    (19, "3.7-IV4", Same),
    (20, "3.8-IV0", Same),
    (21, "3.9-IV0", Same),
    (22, "4.0-IV0", Same),
    (23, "4.0-IV1", Changed),
    (24, "4.0-IV2", Same),
    (25, "4.0-IV3", Same),
    (26, "4.1-IV0", Same),
    (27, "4.1-IV1", Same),
    (28, "4.2-IV0", Same),
    (29, "4.2-IV1", Same),
    (30, "4.3-IV0", Changed),
    (31, "4.4-IV0", Same),
    (32, "4.4-IV1", Changed),
    (33, "4.4-IV2", Changed),
];

impl MetadataVersion {
    /// The version of a log that has no `metadata.version` record.
    pub const INITIAL: Self = Self::named("3.0-IV1");
    /// Records the leader recovery state (KIP-704).
    pub const LEADER_RECOVERY: Self = Self::named("3.2-IV0");
    /// Adds `NoOpRecord` (KIP-835).
    pub const NO_OP_RECORDS: Self = Self::named("3.3-IV1");
    /// Adds `BrokerRegistrationChangeRecord`.
    pub const REGISTRATION_CHANGES: Self = Self::named("3.3-IV2");
    /// Records controlled shutdowns (KIP-841).
    pub const CONTROLLED_SHUTDOWN: Self = Self::named("3.3-IV3");
    /// The lowest version that Kafka 4 accepts, and that a request can set.
    pub const MINIMUM: Self = Self::named("3.3-IV3");
    /// Registers ZooKeeper-mode brokers (KIP-866).
    pub const ZOOKEEPER_BROKERS: Self = Self::named("3.4-IV0");
    /// Adds SCRAM credentials (KIP-900).
    pub const SCRAM: Self = Self::named("3.5-IV2");
    /// An ISR shrink alone no longer bumps the leader epoch.
    pub const ISR_SHRINK_KEEPS_EPOCH: Self = Self::named("3.6-IV0");
    /// Adds metadata transactions (KIP-868).
    pub const TRANSACTIONS: Self = Self::named("3.6-IV1");
    /// Adds delegation tokens.
    pub const DELEGATION_TOKENS: Self = Self::named("3.6-IV2");
    /// Adds controller registration (KIP-919).
    pub const CONTROLLER_REGISTRATIONS: Self = Self::named("3.7-IV0");
    /// Records log directories, and allows several per broker (KIP-858).
    pub const DIRECTORIES: Self = Self::named("3.7-IV2");
    /// Implies that no ZooKeeper-mode broker writes a config while the controller is a KRaft one. Kafka 3.7.0 does.
    pub const FENCED_CONFIG_WRITES: Self = Self::named("3.8-IV0");
    /// Allows dynamic quorums (`kraft.version` 1, KIP-853).
    pub const DYNAMIC_VOTERS: Self = Self::named("3.9-IV0");
    /// The highest version that ZooKeeper-mode brokers support.
    pub const LAST_WITH_ZOOKEEPER: Self = Self::named("3.9-IV0");
    /// The lowest version that Kafka 3.9 does not support.
    pub const KAFKA_4: Self = Self::named("4.0-IV0");
    /// Records eligible leader replicas (KIP-966).
    pub const ELIGIBLE_LEADER_REPLICAS: Self = Self::named("4.0-IV1");
    /// Records cordoned log directories.
    pub const CORDONED_DIRECTORIES: Self = Self::named("4.3-IV0");
    /// Allows ACLs whose host is a CIDR range (KIP-1276).
    pub const CIDR_ACLS: Self = Self::named("4.4-IV1");
    /// Adds `UnregisterControllerRecord` (KIP-1312).
    pub const CONTROLLER_UNREGISTRATION: Self = Self::named("4.4-IV2");

    /// Looks up a version by name. Called only in constants, so an unknown name fails to compile.
    const fn named(name: &str) -> MetadataVersion {
        let mut rows = METADATA_VERSIONS;
        while let [(level, known, _), rest @ ..] = rows {
            if known.eq_ignore_ascii_case(name) {
                return MetadataVersion(*level);
            }
            rows = rest;
        }
        panic!("the name is not in METADATA_VERSIONS")
    }

    /// Returns the version's name, such as `3.9-IV0`.
    pub fn name(self) -> &'static str {
        let row = METADATA_VERSIONS.iter().find(|(level, ..)| *level == self.0);
        row.map_or("unknown", |(_, name, _)| name)
    }

    /// Returns true if the record format changed after `target`, so that a downgrade could lose metadata.
    pub fn is_lossy_downgrade(self, target: MetadataVersion) -> bool {
        let mut rows = METADATA_VERSIONS.iter();
        rows.any(|(level, _, format)| *format == Changed && target.0 < *level && *level <= self.0)
    }

    /// Returns the oldest release that supports this version, or the newest release if none does.
    pub fn first_release(self) -> Release {
        let mut releases = Release::ALL.into_iter();
        let first = releases.find(|release| self <= release.metadata_version());
        first.unwrap_or(Release::NEWEST)
    }

    /// Returns the record version that this metadata version uses for `record`.
    pub fn record_version(self, record: &MetadataRecord) -> i16 {
        use MetadataRecord as R;
        // The metadata versions that introduced record version 1, 2 and so on.
        let introduced: &[MetadataVersion] = match record {
            R::RegisterBroker(_) => &[
                Self::CONTROLLED_SHUTDOWN,
                Self::ZOOKEEPER_BROKERS,
                Self::DIRECTORIES,
                Self::CORDONED_DIRECTORIES,
            ],
            R::Partition(_) | R::PartitionChange(_) => &[Self::DIRECTORIES, Self::ELIGIBLE_LEADER_REPLICAS],
            R::BrokerRegistrationChange(change) => return lowest_version(change),
            // A test fails if a record with several versions is missing above.
            _ => &[],
        };
        introduced.iter().map(|since| i16::from(self >= *since)).sum()
    }

    /// Encodes `record`, including its frame, for this metadata version.
    ///
    /// # Errors
    ///
    /// [`EncodeError`] if a field is set that this record version does not have.
    pub fn encode(self, record: &MetadataRecord) -> Result<Vec<u8>, EncodeError> {
        let mut bytes = Vec::with_capacity(128);
        record.encode(self.record_version(record), &mut bytes)?;
        Ok(bytes)
    }
}

/// Returns the lowest record version that has all fields that are set, whatever the metadata version is.
fn lowest_version(change: &BrokerRegistrationChangeRecord) -> i16 {
    if change.cordoned_log_dirs.is_some() {
        3
    } else if !change.log_dirs.is_empty() {
        2
    } else {
        i16::from(change.in_controlled_shutdown != ControlledShutdownChange::None)
    }
}

impl fmt::Display for MetadataVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Feature that keeps replicas eligible for leadership after they leave the ISR (KIP-966).
pub const ELR_FEATURE: &str = "eligible.leader.replicas.version";

/// Feature levels that require a metadata version: the feature, its level, and the lowest metadata version.
pub const FEATURE_DEPENDENCIES: &[(&str, i16, MetadataVersion)] =
    &[(ELR_FEATURE, 1, MetadataVersion::ELIGIBLE_LEADER_REPLICAS)];

macro_rules! releases {
    ($( $release:ident $name:literal, $latest:literal, $features:expr; )*) => {
        /// A release line of Kafka that a migrated cluster can run on.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Release { $( #[doc = concat!("Kafka ", $name, ".")] $release, )* }

        impl Release {
            /// Every release line, oldest first.
            pub const ALL: [Release; [$($name),*].len()] = [$(Release::$release),*];

            /// Returns the release number, such as `4.3`.
            pub fn name(self) -> &'static str {
                match self { $( Release::$release => $name, )* }
            }

            /// Returns the release's latest production metadata version.
            pub fn metadata_version(self) -> MetadataVersion {
                match self { $( Release::$release => const { MetadataVersion::named($latest) }, )* }
            }

            fn new_default_features(self) -> &'static [(&'static str, i16)] {
                match self { $( Release::$release => &$features, )* }
            }
        }
    };
}

// Each row has the release number, its latest production metadata version, and the default feature levels
// that differ from those of the release before it.
releases! {
    V3_6 "3.6", "3.6-IV2", [];
    V3_7 "3.7", "3.7-IV4", [];
    V3_8 "3.8", "3.8-IV0", [];
    V3_9 "3.9", "3.9-IV0", [];
    V4_0 "4.0", "4.0-IV3", [("transaction.version", 2), ("group.version", 1)];
    V4_1 "4.1", "4.1-IV1", [(ELR_FEATURE, 1)];
    V4_2 "4.2", "4.2-IV1", [("share.version", 1), ("streams.version", 1)];
    V4_3 "4.3", "4.3-IV0", [];
    V4_4 "4.4", "4.4-IV2", [("share.version", 2)];
}

impl Release {
    /// The newest release line.
    pub const NEWEST: Release = Release::ALL[Release::ALL.len() - 1];

    /// Returns the newest release whose metadata version is at most `version`, or `None` if there is none.
    pub fn for_metadata_version(version: MetadataVersion) -> Option<Release> {
        let mut newest_first = Release::ALL.into_iter().rev();
        newest_first.find(|release| release.metadata_version() <= version)
    }

    /// Returns the lowest and highest `metadata.version` that the release accepts, both inclusive.
    pub fn accepted_metadata_versions(self) -> (MetadataVersion, MetadataVersion) {
        let lowest = if self.is_at_least_4() {
            MetadataVersion::MINIMUM
        } else {
            MetadataVersion::INITIAL
        };
        (lowest, self.metadata_version())
    }

    /// Returns the major and the minor version.
    pub fn line(self) -> ReleaseLine {
        KafkaVersion::from(self).line()
    }

    /// Returns true for 4.0 and later.
    pub fn is_at_least_4(self) -> bool {
        self >= Release::V4_0
    }

    /// Returns the inclusive range of levels for each supported feature, except `kraft.version`, which
    /// belongs to the Raft layer.
    pub fn supported_features(self) -> BTreeMap<&'static str, (i16, i16)> {
        let (lowest, highest) = self.accepted_metadata_versions();
        let others = self.default_features().into_iter();
        others
            .map(|(name, level)| (name, (0, level)))
            .chain([(METADATA_VERSION, (lowest.0, highest.0))])
            .collect()
    }

    /// Returns the feature levels, other than `metadata.version`, that the release sets for a new cluster.
    pub fn default_features(self) -> BTreeMap<&'static str, i16> {
        let releases = Release::ALL.into_iter().filter(|release| *release <= self);
        releases
            .flat_map(Release::new_default_features)
            .copied()
            .collect()
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

kraft_bridge_protocol::serde_as_text!(Release);

/// Error for a string that is not a supported target release.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unsupported target release {text:?}; use one of {}", Release::ALL.iter().join(", "))]
pub struct ParseReleaseError {
    /// The invalid input.
    pub text: String,
}

impl FromStr for Release {
    type Err = ParseReleaseError;

    /// Parses a release line (`4.3`), a patch release (`4.3.1`), or its metadata version (`4.3-IV0`).
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Release::ALL
            .into_iter()
            .find(|release| {
                text == release.metadata_version().name()
                    || text.strip_prefix(release.name()).is_some_and(is_patch_number)
            })
            .ok_or_else(|| ParseReleaseError {
                text: text.to_owned(),
            })
    }
}

fn is_patch_number(rest: &str) -> bool {
    rest.is_empty()
        || rest
            .strip_prefix('.')
            .is_some_and(|patch| patch.parse::<u16>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn release_parses_from_line_patch_or_metadata_version() {
        for text in ["4.3", "4.3.1", "4.3-IV0"] {
            assert_eq!(text.parse(), Ok(Release::V4_3), "{text}");
        }
        for text in ["", "4", "4.99", "4.31", "3.5", "4.3-IV1", "4.3."] {
            assert!(text.parse::<Release>().is_err(), "{text}");
        }
    }

    #[test]
    fn version_between_two_releases_maps_to_the_older_one() {
        assert_eq!(Release::for_metadata_version(MetadataVersion(13)), None);
        assert_eq!(
            Release::for_metadata_version(MetadataVersion(18)),
            Some(Release::V3_6)
        );
        assert_eq!(
            Release::for_metadata_version(MetadataVersion(21)),
            Some(Release::V3_9)
        );
    }

    #[test]
    fn version_between_two_releases_is_first_supported_by_the_newer_one() {
        let first = [1, 14, 15, 21, 22, i16::MAX].map(|level| MetadataVersion(level).first_release());
        let expected = [
            Release::V3_6,
            Release::V3_6,
            Release::V3_7,
            Release::V3_9,
            Release::V4_0,
            Release::NEWEST,
        ];
        assert_eq!(first, expected);
    }

    #[test]
    fn levels_are_consecutive_and_end_at_the_newest_release() {
        let levels = METADATA_VERSIONS.iter().map(|(level, ..)| *level);
        itertools::assert_equal(levels, 1..=Release::NEWEST.metadata_version().0);
    }

    #[test]
    fn metadata_version_name_starts_with_the_release_number() {
        for release in Release::ALL {
            let name = release.metadata_version().name();
            assert!(name.starts_with(release.name()), "{release}: {name}");
        }
    }

    #[test]
    fn default_features_match_kafka_storage_format() {
        assert!(Release::V3_9.default_features().is_empty());
        let features: Vec<_> = Release::V4_3.default_features().into_iter().collect();
        assert_eq!(
            features,
            [
                ("eligible.leader.replicas.version", 1),
                ("group.version", 1),
                ("share.version", 1),
                ("streams.version", 1),
                ("transaction.version", 2),
            ]
        );
        let mut expected = Release::V4_3.default_features();
        expected.insert("share.version", 2);
        assert_eq!(Release::V4_4.default_features(), expected);
    }
}
