//! Detects the release line that a broker runs, such as `0.10.2`, `2.8` or `4.4`. Brokers do not report it.
//!
//! Source: the protocol guide of each release.

use kraft_bridge_metadata::image::{BrokerRegistration, METADATA_VERSION, supported_levels};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::ApiVersionsResponse;

/// Each release line with a ZooKeeper mode and ApiVersions, with an API key and a version that it introduced.
const INTRODUCED: [(&str, i16, i16); 25] = [
    ("0.10.0", 18, 0), // ApiVersions
    ("0.10.1", 1, 3),  // Fetch
    ("0.10.2", 9, 2),  // OffsetFetch
    ("0.11", 1, 5),    // Fetch
    ("1.0", 1, 6),     // Fetch
    ("1.1", 1, 7),     // Fetch
    ("2.0", 1, 8),     // Fetch
    ("2.1", 1, 10),    // Fetch
    ("2.2", 43, 0),    // ElectLeaders
    ("2.3", 1, 11),    // Fetch
    ("2.4", 18, 3),    // ApiVersions
    ("2.5", 11, 7),    // JoinGroup
    ("2.6", 48, 0),    // DescribeClientQuotas
    ("2.7", 1, 12),    // Fetch
    ("2.8", 60, 0),    // DescribeCluster
    ("3.0", 2, 7),     // ListOffsets
    ("3.1", 1, 13),    // Fetch
    ("3.2", 11, 9),    // JoinGroup
    ("3.3", 35, 4),    // DescribeLogDirs
    ("3.4", 4, 7),     // LeaderAndIsr
    ("3.5", 1, 15),    // Fetch
    ("3.6", 24, 4),    // AddPartitionsToTxn
    ("3.7", 1, 16),    // Fetch
    ("3.8", 0, 11),    // Produce
    ("3.9", 1, 17),    // Fetch
];

/// Returns the release line of a broker in ZooKeeper mode or migration mode; `None` if the response lists no
/// APIs. `inter.broker.protocol.version` does not affect the result.
pub fn from_api_versions(response: &ApiVersionsResponse) -> Option<&'static str> {
    let supports = |key, version| {
        let mut apis = response.api_keys.iter();
        apis.any(|api| api.api_key == key && api.max_version >= version)
    };
    let mut rows = INTRODUCED.into_iter();
    let newest = rows.rfind(|(_, key, version)| supports(*key, *version));
    newest.map(|(line, ..)| line)
}

/// Returns the release line of a broker in KRaft mode. `None` for a broker in migration mode, which registers
/// only its `inter.broker.protocol.version`, and for a release that is newer than this build.
pub fn from_registration(broker: &BrokerRegistration) -> Option<&'static str> {
    let highest = MetadataVersion(*supported_levels(&broker.features, METADATA_VERSION).end());
    let (line, _) = highest.name().split_once('-')?;
    (!broker.is_migrating_zk_broker).then_some(line)
}
