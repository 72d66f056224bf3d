//! Queries the running brokers for their release and their `inter.broker.protocol.version`.

use std::collections::BTreeMap;

use kraft_bridge_config::{ClientConfig, ConfigError};
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_plan::generate::{Generator, ReportedVersions, Version};
use kraft_bridge_protocol::NodeId;

use crate::admin::config_values;

/// Returns what the brokers for which `is_live` returns true report. `given` replaces their release.
///
/// Failures are only logged, because the generator reports each broker whose release remains unknown.
pub(super) fn query(
    generator: &Generator<'_>,
    client: Result<ClientConfig, ConfigError>,
    is_live: impl Fn(NodeId) -> bool,
    given: Option<Version>,
) -> BTreeMap<NodeId, ReportedVersions> {
    let live = generator.endpoints().filter(|(id, _)| is_live(*id));
    let live: Vec<_> = live.map(|(id, endpoint)| (id, Ok(endpoint.clone()))).collect();
    let protocols = || {
        let client = client?;
        let key = "inter.broker.protocol.version";
        anyhow::Ok(config_values(key, live.iter().cloned(), || {
            PeerPool::for_brokers(&client)
        })?)
    };
    let protocols = if live.is_empty() {
        Ok(BTreeMap::new())
    } else {
        protocols()
    };
    let protocols = protocols.unwrap_or_else(|error| {
        tracing::warn!(%error, "Could not query the brokers' versions");
        BTreeMap::new()
    });
    let versions = generator.endpoints().map(|(id, _)| {
        let protocol = protocols
            .get(&id)
            .and_then(|value| value.as_ref().ok()?.parse().ok());
        (
            id,
            ReportedVersions {
                release: given,
                protocol,
            },
        )
    });
    versions.collect()
}
