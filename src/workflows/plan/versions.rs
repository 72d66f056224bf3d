//! Queries the running brokers for their release.

use std::collections::BTreeMap;

use kraft_bridge_admin::runtime;
use kraft_bridge_config::keys::{SECURITY_PROTOCOL, SSL_ENDPOINT_IDENTIFICATION_ALGORITHM};
use kraft_bridge_config::{ClientConfig, Properties};
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::legacy::{Broker, LegacyCluster};
use kraft_bridge_network::client::ConnectionSettings;
use kraft_bridge_observe::cluster::probe_release;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_terminal::plain_text;
use tokio::task::JoinSet;

/// The release of each broker, or the reason why it is unknown.
type Versions = BTreeMap<NodeId, Result<KafkaVersion, String>>;

/// Asks the registered brokers for their release, as a client with these properties.
pub(super) fn query<'a>(
    endpoints: impl IntoIterator<Item = (NodeId, &'a Endpoint)>,
    cluster: &LegacyCluster,
    client: &Properties,
) -> Versions {
    let registered = |(id, endpoint)| Some((id, endpoint, cluster.brokers.get(&id)?));
    let brokers: Vec<_> = endpoints.into_iter().filter_map(registered).collect();
    releases(&brokers, client).unwrap_or_else(|error| {
        let failed = brokers.iter().map(|(id, ..)| (*id, Err(plain_text(&error))));
        failed.collect()
    })
}

fn releases(brokers: &[(NodeId, &Endpoint, &Broker)], client: &Properties) -> anyhow::Result<Versions> {
    // The probe sends no credentials, and brokers older than 2.0 often have certificates without their host.
    let uses_tls = client
        .get(SECURITY_PROTOCOL)
        .is_some_and(|protocol| protocol.ends_with("SSL"));
    let protocol = if uses_tls { "SSL" } else { "PLAINTEXT" };
    let anonymous = client.with_overrides([
        (SECURITY_PROTOCOL, protocol),
        (SSL_ENDPOINT_IDENTIFICATION_ALGORITHM, ""),
    ]);
    let settings = ConnectionSettings::new(&ClientConfig::decode(&anonymous)?)?;
    let responses = runtime()?.block_on(async {
        let mut probes = JoinSet::new();
        for &(id, endpoint, broker) in brokers {
            let (probe, endpoint) = (
                probe_release(endpoint.clone(), settings.clone(), broker.clone()),
                endpoint.clone(),
            );
            probes.spawn(async move { (id, probe.await.map_err(|problem| format!("{endpoint} {problem}"))) });
        }
        probes.join_all().await
    });
    Ok(responses.into_iter().collect())
}
