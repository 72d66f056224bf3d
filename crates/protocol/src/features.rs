//! Feature levels, as far as the Raft layer and the metadata layer share them.
//!
//! Source: KIP-584, KIP-778, KIP-853.

/// Name of the Raft layer's feature.
pub const KRAFT_VERSION: &str = "kraft.version";

/// The minimum and maximum supported `kraft.version`, both inclusive.
pub const KRAFT_VERSIONS: (i16, i16) = (0, 1);

/// A feature level that this build does not support. The records after it could be misinterpreted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "unsupported feature level {feature}={level}: it comes from a newer Kafka release, and this build {}; use a \
     newer kraft-bridge, or an Apache Kafka controller that supports this level",
    match .highest {
        0 => "does not know the feature".to_owned(),
        highest => format!("supports levels up to {highest}"),
    }
)]
pub struct UnsupportedLevelError {
    feature: String,
    level: i16,
    highest: i16,
}

/// Checks a feature's level against the `highest` supported one, which is 0 for an unknown feature.
///
/// # Errors
///
/// [`UnsupportedLevelError`] if the level is higher, or negative.
pub fn check_level(feature: &str, level: i16, highest: i16) -> Result<(), UnsupportedLevelError> {
    if (0..=highest).contains(&level) {
        return Ok(());
    }
    Err(UnsupportedLevelError {
        feature: feature.to_owned(),
        level,
        highest,
    })
}

/// Checks a level of `kraft.version`.
///
/// # Errors
///
/// [`UnsupportedLevelError`] if it is not within [`KRAFT_VERSIONS`].
pub fn check_kraft_version(level: i16) -> Result<(), UnsupportedLevelError> {
    check_level(KRAFT_VERSION, level, KRAFT_VERSIONS.1)
}
