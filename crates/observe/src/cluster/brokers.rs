//! Detects the release and the mode of each ZooKeeper-mode broker, with one probe per broker process.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_health::version;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::legacy::{Broker, LegacyCluster};
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{ClientConnection, ConnectionSettings, with_timeout};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{BrokerEpoch, NodeId};

use super::attempt::{Attempt, Failure};

/// The properties of a running broker that ZooKeeper does not show.
#[derive(Clone, Copy, Debug)]
pub(super) struct BrokerProcess {
    pub(super) version: Option<&'static str>,
    /// The value of `zookeeper.metadata.migration.enable`.
    pub(super) is_migration_enabled: bool,
}

/// The probes of a plan's brokers.
pub(super) struct BrokerProbes {
    settings: ConnectionSettings,
    endpoints: BTreeMap<NodeId, Endpoint>,
    /// A restarted broker has a new epoch.
    probes: BTreeMap<(NodeId, BrokerEpoch), Probe>,
}

#[derive(Default)]
struct Probe {
    attempt: Attempt<BrokerProcess>,
    process: Option<BrokerProcess>,
}

impl BrokerProbes {
    pub(super) fn new(settings: ConnectionSettings, endpoints: BTreeMap<NodeId, Endpoint>) -> BrokerProbes {
        BrokerProbes {
            settings,
            endpoints,
            probes: BTreeMap::new(),
        }
    }

    /// Returns the brokers that are registered in ZooKeeper and have responded.
    pub(super) async fn read(
        &mut self,
        cluster: &LegacyCluster,
        wait: Duration,
        problems: &mut Vec<String>,
    ) -> BTreeMap<NodeId, BrokerProcess> {
        let epoch = |id: &NodeId| cluster.brokers.get(id).map(|broker| broker.epoch);
        self.probes.retain(|(id, probed), _| epoch(id) == Some(*probed));
        for (id, endpoint) in &self.endpoints {
            let Some(broker) = cluster.brokers.get(id) else {
                continue;
            };
            let state = self.probes.entry((*id, broker.epoch)).or_default();
            if state.process.is_none() {
                let work = probe(endpoint.clone(), self.settings.clone(), broker.clone());
                state.attempt.start(wait, work);
            }
        }
        let mut processes = BTreeMap::new();
        for ((id, _), state) in &mut self.probes {
            if state.process.is_none() {
                match state.attempt.result().await {
                    Ok(process) => state.process = Some(process),
                    Err(reason) => problems.push(format!(
                        "the version of broker {id} is unknown: {} {}",
                        self.endpoints[id],
                        reason.as_deref().unwrap_or("has not responded yet")
                    )),
                }
            }
            processes.extend(state.process.map(|process| (*id, process)));
        }
        processes
    }
}

/// Returns the release line of a broker in ZooKeeper mode.
///
/// # Errors
///
/// The reason why it is unknown, as a predicate of the broker's address.
pub async fn probe_release(
    endpoint: Endpoint,
    settings: ConnectionSettings,
    broker: Broker,
) -> Result<KafkaVersion, String> {
    let process = probe(endpoint, settings, broker)
        .await
        .map_err(|failure| failure.reason)?;
    let release = process.version.and_then(|version| version.parse().ok());
    release.ok_or_else(|| "supports the request versions of no known release".to_owned())
}

async fn probe(
    endpoint: Endpoint,
    settings: ConnectionSettings,
    broker: Broker,
) -> Result<BrokerProcess, Failure> {
    let old = |version| BrokerProcess {
        version: Some(version),
        is_migration_enabled: false,
    };
    if let Some(version) = broker.release_line() {
        return Ok(old(version));
    }
    let request = ClientConnection::probe_api_versions(&endpoint, &settings);
    let result = with_timeout(settings.request_timeout, request).await;
    match (result, broker.release_line_without_api_versions()) {
        (Ok(response), _) => Ok(BrokerProcess {
            version: version::from_api_versions(&response),
            is_migration_enabled: response.zk_migration_ready,
        }),
        (Err(ConnectionError::Closed | ConnectionError::Io(_)), Some(version)) => Ok(old(version)),
        (Err(error), _) => Err(error.into()),
    }
}
