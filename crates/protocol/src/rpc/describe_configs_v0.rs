//! Version 0 of DescribeConfigs, the only one of Kafka 0.11 and 1.0. It is separate because controllers must not
//! advertise it (KIP-896).

use super::{DescribeConfigsResource, ErrorCode};

crate::messages! {
    /// Requests the configs of resources.
    ///
    /// Source: `DescribeConfigsRequest.json`, Kafka 3.9.
    DescribeConfigsV0Request (key 32, versions 0..=0, flexible since 4) -> DescribeConfigsV0Response {
        /// The resources to describe.
        resources: Vec<DescribeConfigsResource>, since 0;
    }

    /// The configs.
    ///
    /// Source: `DescribeConfigsResponse.json`, Kafka 3.9.
    DescribeConfigsV0Response (key 32, versions 0..=0, flexible since 4) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// One result per resource.
        results: Vec<DescribeConfigsV0Result>, since 0;
    }

    /// Configs of one resource.
    DescribeConfigsV0Result (versions 0..=0) {
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// Resource type code.
        resource_type: i8, since 0;
        /// Resource name.
        resource_name: String, since 0;
        /// The configs that Kafka declares.
        configs: Vec<DescribedConfigV0>, since 0;
    }

    /// One config.
    DescribedConfigV0 (versions 0..=0) {
        /// The key.
        name: String, since 0;
        /// The value, or `None` if it is sensitive.
        value: Option<String>, since 0;
        /// Whether the config is read-only.
        read_only: bool, since 0;
        /// True unless the broker was started with this key.
        is_default: bool, since 0;
        /// Whether the config is sensitive.
        is_sensitive: bool, since 0;
    }
}
