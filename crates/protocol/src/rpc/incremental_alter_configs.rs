//! IncrementalAlterConfigs: changes individual configs.
//!
//! Source: KIP-339.

use super::ErrorCode;

crate::messages! {
    /// Changes individual configs of resources.
    ///
    /// Source: `IncrementalAlterConfigsRequest.json`, Kafka 4.3.
    IncrementalAlterConfigsRequest (key 44, versions 0..=1, flexible since 1)
        -> IncrementalAlterConfigsResponse {
        /// The resources to update.
        resources: Vec<AlterableResource>, since 0;
        /// Whether to validate the request without applying it.
        validate_only: bool, since 0;
    }

    /// The config changes for one resource.
    AlterableResource (versions 0..=0) {
        /// Resource type: 2 topic, 4 broker, 8 logger, 16 client metrics, 32 group. A raw code, because
        /// unknown values get a specific error response.
        resource_type: i8, since 0;
        /// Resource name; empty for the default resource of this type.
        resource_name: String, since 0;
        /// The changes.
        configs: Vec<AlterableConfig>, since 0;
    }

    /// A change to one config.
    AlterableConfig (versions 0..=0) {
        /// The key.
        name: String, since 0;
        /// Operation: 0 set, 1 delete, 2 append, 3 subtract. A raw code, because unknown values get a
        /// specific error response.
        config_operation: i8, since 0;
        /// The value.
        value: Option<String>, since 0;
    }

    /// The results of changing configs.
    ///
    /// Source: `IncrementalAlterConfigsResponse.json`, Kafka 4.3.
    IncrementalAlterConfigsResponse (key 44, versions 0..=1, flexible since 1) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// One result per resource.
        responses: Vec<AlterConfigsResourceResponse>, since 0;
    }

    /// The result for one resource.
    AlterConfigsResourceResponse (versions 0..=0) {
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// Resource type code.
        resource_type: i8, since 0;
        /// Resource name.
        resource_name: String, since 0;
    }
}
