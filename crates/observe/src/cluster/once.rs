//! Single readings of ports and of the quorum, for the commands that write or check a plan.

use std::path::Path;

use itertools::Itertools;
use kraft_bridge_admin::{QuorumStatus, QuorumUri, ReplicaStatus, describe_quorum};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_health::Phase;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::legacy::{Broker, LegacyCluster};
use kraft_bridge_migration::parity::KraftSource;
use kraft_bridge_migration::translate::project::Projection;
use kraft_bridge_network::client::{ClientConnection, ConnectionSettings};
use kraft_bridge_plan::sequencer::ApacheProcess;
use kraft_bridge_plan::{Method, Plan, zookeeper};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_tunnel::Route;
use rayon::prelude::*;

use super::{apache, interpret, port};
use crate::metadata::KraftMetadata;

/// The state of a quorum that has a leader.
pub struct QuorumState {
    /// The leader and the replicas of the metadata log.
    pub status: QuorumStatus,
    /// The committed metadata.
    pub image: MetadataImage,
    /// The phase according to that metadata.
    pub phase: Phase,
    /// True if the voters are in the metadata log (KIP-853).
    pub is_dynamic: bool,
}

/// Returns true if a broker of a plan responds at `endpoint`. For a release without ApiVersions, an open port suffices.
pub fn broker_responds(plan: &Plan, endpoint: &Endpoint) -> bool {
    let is_old = ["0.8", "0.9"]
        .iter()
        .any(|it| plan.manifest.source_release.starts_with(it));
    is_open(endpoint, &plan.view.route) && (is_old || !is_silent(plan, &plan.broker_client(), endpoint))
}

/// Returns true if a controller of a plan responds at `endpoint`.
pub fn controller_responds(plan: &Plan, endpoint: &Endpoint) -> bool {
    is_open(endpoint, &plan.view.route) && !is_silent(plan, &plan.controller_client(), endpoint)
}

/// Returns true if a request with the `client` properties has no response. They can be invalid until a refresh.
fn is_silent(plan: &Plan, client: &Path, endpoint: &Endpoint) -> bool {
    let send = || {
        let settings = ConnectionSettings::new(&ClientConfig::load(client, &plan.view)?)?;
        anyhow::Ok(kraft_bridge_admin::runtime()?.block_on(port::ping(endpoint, &settings)))
    };
    send().is_ok_and(|response| response.is_err())
}

/// Returns true if a port accepts connections, which a proxy also does while its node is down.
pub fn is_open(endpoint: &Endpoint, route: &Route) -> bool {
    route.probe(&endpoint.host, endpoint.port) == Some(true)
}

/// Returns the addresses of a plan's ZooKeeper servers, for this host.
pub fn zookeeper_servers(plan: &Plan) -> anyhow::Result<Vec<Endpoint>> {
    let broker = ZkBrokerConfig::load(&plan.old_config(), &plan.view)?;
    let (options, _) = broker.with_client(&plan.zookeeper_client()).connections()?;
    Ok(zookeeper::servers(&options.servers).collect())
}

/// Returns true if one of a plan's ZooKeeper servers accepts connections.
pub fn is_zookeeper_open(plan: &Plan) -> anyhow::Result<bool> {
    Ok(zookeeper_servers(plan)?
        .iter()
        .any(|it| is_open(it, &plan.view.route)))
}

/// Returns the first open one of the `configured` and the reported addresses of a voter, or else the first one.
pub fn voter_address<'a>(
    voter: &ReplicaStatus,
    configured: impl IntoIterator<Item = &'a Endpoint>,
    route: &Route,
) -> Option<Endpoint> {
    let addresses = configured.into_iter().cloned().chain(voter.addresses());
    addresses.dedup().find_or_first(|it| is_open(it, route))
}

/// Describes each of the controllers that responds, with `None` for kraft-bridge.
pub fn apache_controllers<'a>(
    controllers: impl IntoIterator<Item = &'a Endpoint>,
    client: &ClientConfig,
) -> anyhow::Result<Vec<Option<ApacheProcess>>> {
    let (settings, runtime) = (ConnectionSettings::new(client)?, kraft_bridge_admin::runtime()?);
    let open = controllers.into_iter().filter(|it| is_open(it, &client.route));
    let describe = |endpoint| {
        runtime.block_on(async {
            ClientConnection::open(endpoint, &settings)
                .await
                .ok()
                .map(|it| apache::process(&it))
        })
    };
    Ok(open.filter_map(describe).collect())
}

/// Returns true if all ports of a broker are closed. It stays registered until its session expires.
pub fn has_exited(broker: &Broker, route: &Route) -> bool {
    broker
        .endpoints
        .values()
        .all(|it| route.probe(&it.host, it.port) == Some(false))
}

impl QuorumState {
    /// Reads the status and the log. If `cluster_id` is given, the quorum of another cluster is an error.
    ///
    /// # Errors
    ///
    /// Fails if no leader responds.
    pub fn read(
        controllers: impl Iterator<Item = Endpoint>,
        client: &ClientConfig,
        cluster_id: Option<&str>,
    ) -> anyhow::Result<QuorumState> {
        let servers: Vec<Endpoint> = Vec::from_iter(controllers)
            .into_par_iter()
            .filter(|it| is_open(it, &client.route))
            .collect();
        anyhow::ensure!(!servers.is_empty(), "no controller accepts connections");
        let uri = QuorumUri { servers };
        let status = describe_quorum(&uri, client)?;
        let log = KraftMetadata::from_quorum(&uri, client, cluster_id)?;
        let image = log.wanted().replay.image().clone();
        // The log alone shows the phase of either method.
        let phase = interpret::phase_in_quorum(Some(Method::Offline), None, Some(&image));
        Ok(QuorumState {
            status,
            phase: phase.unwrap_or(Phase::Zookeeper),
            image,
            is_dynamic: log.has_dynamic_voters(),
        })
    }

    /// Returns the metadata in the source of truth, with the live brokers of every mode. Calls `zookeeper` unless
    /// the migration is finalized.
    ///
    /// # Errors
    ///
    /// The error of `zookeeper`.
    pub fn cluster(
        &self,
        cluster_id: &str,
        zookeeper: impl FnOnce() -> anyhow::Result<LegacyCluster>,
    ) -> anyhow::Result<LegacyCluster> {
        let in_log = || Projection::new(&self.image).cluster(cluster_id);
        if self.phase == Phase::Finalized {
            return Ok(in_log());
        }
        let zookeeper = zookeeper()?;
        let is_in_log =
            self.phase == Phase::DualWrite && interpret::zookeeper_controller(&zookeeper).is_none();
        if !is_in_log || zookeeper.cluster_id.as_deref() != Some(cluster_id) {
            return Ok(zookeeper);
        }
        let mut cluster = in_log();
        cluster.brokers.extend(zookeeper.brokers);
        Ok(cluster)
    }
}
