//! AlterConfigs: replaces all configs of a resource. Configs that are not listed are removed.
//!
//! Source: KIP-133; deprecated by KIP-339.

use super::AlterConfigsResourceResponse;

crate::messages! {
    /// Replaces the configs of resources.
    ///
    /// Source: `AlterConfigsRequest.json`, Kafka 4.3.
    AlterConfigsRequest (key 33, versions 0..=2, flexible since 2) -> AlterConfigsResponse {
        /// The resources to update.
        resources: Vec<AlterConfigsResource>, since 0;
        /// Whether to validate the request without applying it.
        validate_only: bool, since 0;
    }

    /// The complete new configuration of one resource.
    AlterConfigsResource (versions 0..=0) {
        /// Resource type code; see [`super::AlterableResource`].
        resource_type: i8, since 0;
        /// Resource name; empty for the default resource of this type.
        resource_name: String, since 0;
        /// The configs.
        configs: Vec<AlterConfigsEntry>, since 0;
    }

    /// One config.
    AlterConfigsEntry (versions 0..=0) {
        /// The key.
        name: String, since 0;
        /// The value.
        value: Option<String>, since 0;
    }

    /// The results of replacing configs.
    ///
    /// Source: `AlterConfigsResponse.json`, Kafka 4.3.
    AlterConfigsResponse (key 33, versions 0..=2, flexible since 2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// One result per resource.
        responses: Vec<AlterConfigsResourceResponse>, since 0;
    }
}
