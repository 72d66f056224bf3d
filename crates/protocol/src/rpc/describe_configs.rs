//! DescribeConfigs: lists the configs of a resource and their sources.
//!
//! Source: KIP-133; KIP-226 (version 1: config sources), KIP-569 (version 3: types and documentation).

use super::ErrorCode;

crate::messages! {
    /// Lists the configs of resources.
    ///
    /// Source: `DescribeConfigsRequest.json`, Kafka 4.3.
    DescribeConfigsRequest (key 32, versions 1..=4, flexible since 4) -> DescribeConfigsResponse {
        /// The resources to describe.
        resources: Vec<DescribeConfigsResource>, since 0;
        /// Whether to include each config's value from every source.
        include_synonyms: bool, since 1;
        /// Whether to include each config's documentation.
        include_documentation: bool, since 3;
    }

    /// A resource to describe.
    DescribeConfigsResource (versions 0..=0) {
        /// Resource type code; see [`super::AlterableResource`].
        resource_type: i8, since 0;
        /// Resource name; empty for the default resource of this type.
        resource_name: String, since 0;
        /// The keys to list, or `None` for all.
        configuration_keys: Option<Vec<String>>, since 0;
    }

    /// The configs.
    ///
    /// Source: `DescribeConfigsResponse.json`, Kafka 4.3.
    DescribeConfigsResponse (key 32, versions 1..=4, flexible since 4) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// One result per resource.
        results: Vec<DescribeConfigsResult>, since 0;
    }

    /// Configs of one resource.
    DescribeConfigsResult (versions 0..=4) {
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// Resource type code.
        resource_type: i8, since 0;
        /// Resource name.
        resource_name: String, since 0;
        /// The configs.
        configs: Vec<DescribedConfig>, since 0;
    }

    /// One config.
    DescribedConfig (versions 0..=4) {
        /// The key.
        name: String, since 0;
        /// The value, or `None` if it is sensitive.
        value: Option<String>, since 0;
        /// Whether the config is read-only.
        read_only: bool, since 0;
        /// The source of the effective value; see [`ConfigSource`].
        config_source: ConfigSource = ConfigSource::Unknown, since 1 or dropped;
        /// Whether the config is sensitive.
        is_sensitive: bool, since 0;
        /// The value from each source, in order of precedence.
        synonyms: Vec<ConfigSynonym>, since 1 or dropped;
        /// The data type.
        config_type: ConfigType = ConfigType::Unknown, since 3 or dropped;
        /// The documentation.
        documentation: Option<String>, since 3 or dropped;
    }

    /// A config's value from one source.
    ConfigSynonym (versions 0..=4) {
        /// The key used by this source.
        name: String, since 0;
        /// The value, or `None` if it is sensitive.
        value: Option<String>, since 0;
        /// The source.
        source: ConfigSource = ConfigSource::Unknown, since 0;
    }
}

crate::codes! {
    /// The source of a config value.
    ConfigSource: i8 {
        /// Not specified in the response.
        Unknown = -1,
        /// A dynamic topic config.
        Topic = 1,
        /// A dynamic per-broker config.
        Broker = 2,
        /// A dynamic cluster-wide broker default.
        DefaultBroker = 3,
        /// The node's configuration file.
        StaticBroker = 4,
        /// Kafka's default.
        Default = 5,
        /// A dynamic logger level.
        BrokerLogger = 6,
        /// A dynamic client metrics subscription config.
        ClientMetrics = 7,
        /// A dynamic group config.
        Group = 8,
    }
}

crate::codes! {
    /// The data type of a config.
    ConfigType: i8 {
        /// Not specified.
        Unknown = 0,
        /// `true` or `false`.
        Boolean = 1,
        /// A string.
        String = 2,
        /// A 32-bit integer.
        Int = 3,
        /// A 16-bit integer.
        Short = 4,
        /// A 64-bit integer.
        Long = 5,
        /// A floating-point number.
        Double = 6,
        /// A comma-separated list of strings.
        List = 7,
        /// A Java class name.
        Class = 8,
        /// A sensitive string.
        Password = 9,
    }
}
