//! ApiVersions: the APIs, versions and features that a node supports.
//!
//! A request with an unsupported version gets a version 0 response with `UNSUPPORTED_VERSION` and the
//! supported versions.

use super::ErrorCode;
use crate::NodeId;

crate::messages! {
    /// Requests a node's supported API versions.
    ///
    /// Source: `ApiVersionsRequest.json`, Kafka 4.4.
    ApiVersionsRequest (key 18, versions 0..=5, flexible since 3) -> ApiVersionsResponse {
        /// Client software name: letters, digits, `-` and `.`.
        client_software_name: String, since 3;
        /// Client software version, with the same character set.
        client_software_version: String, since 3;
        /// The cluster that the client expects to reach, if known (KIP-1242).
        cluster_id: Option<String>, since 5 or dropped;
        /// The node that the client expects to reach, or −1 if `cluster_id` is `None`.
        node_id: NodeId = NodeId(-1), since 5 or dropped;
    }

    /// A node's supported API versions and features.
    ///
    /// Source: `ApiVersionsResponse.json`, Kafka 4.4.
    ApiVersionsResponse (key 18, versions 0..=5, flexible since 3) {
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The supported APIs, in no particular order.
        api_keys: Vec<ApiVersion>, since 0;
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 1;
        /// The supported features. Before version 4, features with minimum level 0 are omitted.
        supported_features: Vec<SupportedFeature>, since 3, tag 0;
        /// Offset of the latest record that finalized features, or −1 if unknown.
        finalized_features_epoch: i64 = -1, since 3, tag 1;
        /// The cluster's finalized features. Valid only if the epoch is known.
        finalized_features: Vec<FinalizedFeature>, since 3, tag 2;
        /// Whether the controller has Apache Kafka's ZooKeeper migration (KIP-866) enabled.
        zk_migration_ready: bool, since 3, tag 3;
    }

    /// The supported version range of one API.
    ApiVersion (versions 0..=0) {
        /// The API key.
        api_key: i16, since 0;
        /// Minimum version, inclusive.
        min_version: i16, since 0;
        /// Maximum version, inclusive.
        max_version: i16, since 0;
    }

    /// The supported level range of one feature.
    SupportedFeature (versions 0..=0) {
        /// The feature name.
        name: String, since 0;
        /// Minimum level, inclusive.
        min_version: i16, since 0;
        /// Maximum level, inclusive.
        max_version: i16, since 0;
    }

    /// The finalized level of one feature.
    FinalizedFeature (versions 0..=0) {
        /// The feature name.
        name: String, since 0;
        /// Maximum level. Equal to the minimum in KRaft.
        max_version_level: i16, since 0;
        /// Minimum level.
        min_version_level: i16, since 0;
    }
}

impl SupportedFeature {
    /// Creates a feature with the given inclusive level range.
    pub fn new(name: &str, min_version: i16, max_version: i16) -> SupportedFeature {
        SupportedFeature {
            name: name.to_owned(),
            min_version,
            max_version,
            ..Default::default()
        }
    }
}
