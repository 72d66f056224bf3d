//! Queries the running brokers for their release and their `inter.broker.protocol.version`.

use std::collections::BTreeMap;

use kraft_bridge_config::{ClientConfig, Properties};
use kraft_bridge_migration::legacy::{Broker, LegacyCluster};
use kraft_bridge_network::client::{ConnectionSettings, PeerPool};
use kraft_bridge_plan::generate::{Generator, ReportedVersions, Version};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use tokio::task::JoinSet;

use crate::admin::{config_values, runtime};
use crate::observe::probe_release;

const PROTOCOL: &str = "security.protocol";
/// The first release with DescribeConfigs.
const DESCRIBE_CONFIGS_MIN: Version = Version(0, 11, 0);

type Versions = BTreeMap<NodeId, Version>;

/// Returns what the registered brokers report to a client with these properties.
///
/// Failures are only logged, because the generator reports each broker whose release remains unknown.
pub(super) fn query(
    generator: &Generator<'_>,
    cluster: &LegacyCluster,
    client: &Properties,
) -> BTreeMap<NodeId, ReportedVersions> {
    let logged = |error: anyhow::Error| {
        tracing::info!(%error, "Could not query the brokers' versions");
        Versions::new()
    };
    let registered = |(id, endpoint)| Some((id, endpoint, cluster.brokers.get(&id)?));
    let brokers: Vec<_> = generator.endpoints().filter_map(registered).collect();
    let releases = releases(&brokers, client).unwrap_or_else(logged);
    let describing = brokers
        .iter()
        .filter(|(id, ..)| releases.get(id) >= Some(&DESCRIBE_CONFIGS_MIN));
    let protocols =
        protocols(describing.map(|(id, endpoint, _)| (*id, *endpoint)), client).unwrap_or_else(logged);
    let reported = |(id, release): (NodeId, Version)| {
        let (release, protocol) = (Some(release), protocols.get(&id).copied());
        (id, ReportedVersions { release, protocol })
    };
    releases.into_iter().map(reported).collect()
}

fn releases(brokers: &[(NodeId, &Endpoint, &Broker)], client: &Properties) -> anyhow::Result<Versions> {
    // The probe sends no credentials, and brokers older than 2.0 often have certificates without their host.
    let uses_tls = client
        .get(PROTOCOL)
        .is_some_and(|protocol| protocol.ends_with("SSL"));
    let protocol = if uses_tls { "SSL" } else { "PLAINTEXT" };
    let anonymous = client.with_overrides([
        (PROTOCOL, protocol),
        ("ssl.endpoint.identification.algorithm", ""),
    ]);
    let settings = ConnectionSettings::new(&ClientConfig::decode(&anonymous)?)?;
    let responses = runtime()?.block_on(async {
        let mut probes = JoinSet::new();
        for &(id, endpoint, broker) in brokers {
            let probe = probe_release(endpoint.clone(), settings.clone(), broker.clone());
            probes.spawn(async move { Some((id, probe.await?.parse().ok()?)) });
        }
        probes.join_all().await
    });
    Ok(responses.into_iter().flatten().collect())
}

fn protocols<'a>(
    brokers: impl Iterator<Item = (NodeId, &'a Endpoint)>,
    client: &Properties,
) -> anyhow::Result<Versions> {
    let client = ClientConfig::decode(client)?;
    let brokers = brokers.map(|(id, endpoint)| (id, Ok(endpoint.clone())));
    let values = config_values("inter.broker.protocol.version", brokers, || {
        PeerPool::for_brokers(&client)
    })?;
    let versions = values
        .into_iter()
        .filter_map(|(id, value)| Some((id, value.ok()?.parse().ok()?)));
    Ok(versions.collect())
}
