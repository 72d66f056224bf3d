//! UpdateFeatures: changes finalized feature levels, including `metadata.version`.
//!
//! Source: KIP-584; KIP-778 (version 1: upgrade types, validate-only); KIP-1022 (version 2: atomic updates).

use super::ErrorCode;

crate::messages! {
    /// Changes feature levels.
    ///
    /// Source: `UpdateFeaturesRequest.json`, Kafka 4.3.
    UpdateFeaturesRequest (key 57, versions 0..=2) -> UpdateFeaturesResponse {
        /// Timeout in milliseconds.
        timeout_ms: i32 = 60_000, since 0;
        /// The changes.
        feature_updates: Vec<FeatureUpdate>, since 0;
        /// Whether to validate the request without applying it.
        validate_only: bool, since 1;
    }

    /// An update to one feature.
    FeatureUpdate (versions 0..=2) {
        /// The feature name.
        feature: String, since 0;
        /// The new level. A value below 1 removes the feature.
        max_version_level: i16, since 0;
        /// Whether a downgrade is allowed.
        allow_downgrade: bool, since 0, until 0;
        /// Upgrade type: 1 upgrade, 2 safe (lossless) downgrade, 3 unsafe downgrade. A raw code, because
        /// unknown values get a specific error response.
        upgrade_type: i8 = 1, since 1;
    }

    /// The results of updating features.
    ///
    /// Source: `UpdateFeaturesResponse.json`, Kafka 4.3.
    UpdateFeaturesResponse (key 57, versions 0..=2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The top-level error code. From version 2, it also reports per-feature errors.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// One result per feature.
        results: Vec<UpdatableFeatureResult>, since 0, until 1 or dropped;
    }

    /// The result for one feature.
    UpdatableFeatureResult (versions 0..=0) {
        /// The feature name.
        feature: String, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }
}
