//! Detects the release lines of the brokers in ZooKeeper mode and migration mode, which neither ZooKeeper nor
//! their registrations contain. Each broker is probed by its own task.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_health::version;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use tokio::sync::watch;
use tokio::time::timeout;

use super::{Propagator, endpoint_of};

/// Interval between probes of a broker that responded.
const PROBE_INTERVAL: Duration = Duration::from_mins(1);
/// Backoff after a failed probe.
const RETRY_BACKOFF: Duration = Duration::from_secs(5);

/// The result of the latest probe; `None` if there was none, or if it failed.
type Latest = Option<&'static str>;

/// Periodic ApiVersions requests. Dropping it ends them.
pub(in crate::migration) struct VersionProbes {
    peers: Arc<PeerPool>,
    /// Name of the brokers' listener.
    listener: String,
    probes: BTreeMap<(NodeId, Endpoint), watch::Receiver<Latest>>,
}

impl VersionProbes {
    /// Returns idle probes of the brokers' releases.
    pub(in crate::migration) fn new(propagator: &Propagator) -> VersionProbes {
        VersionProbes {
            peers: Arc::clone(&propagator.peers),
            listener: propagator.listener.clone(),
            probes: BTreeMap::new(),
        }
    }

    /// Probes the brokers `in_zookeeper` and the unfenced brokers in migration mode from now on. Returns the
    /// release lines that are known. A broker's result is discarded when it stops.
    pub(in crate::migration) fn update(
        &mut self,
        in_zookeeper: &BTreeMap<NodeId, Endpoint>,
        image: &MetadataImage,
    ) -> BTreeMap<NodeId, &'static str> {
        let brokers = image.brokers.values();
        let migrating = brokers.filter(|broker| broker.is_migrating_zk_broker && !broker.fenced);
        let registered = migrating.filter_map(|broker| {
            let listener = broker.end_points.iter().find(|it| it.name == self.listener)?;
            Some((broker.broker_id, endpoint_of(listener.clone())))
        });
        let mut live: BTreeMap<NodeId, Endpoint> = registered.collect();
        live.extend(in_zookeeper.clone());
        self.probes
            .retain(|(id, endpoint), _| live.get(id) == Some(endpoint));
        for broker in live {
            self.probes.entry(broker).or_insert_with_key(|(_, endpoint)| {
                let (sender, latest) = watch::channel(None);
                tokio::spawn(run(endpoint.clone(), Arc::clone(&self.peers), sender));
                latest
            });
        }
        let probes = self.probes.iter();
        probes
            .filter_map(|((id, _), latest)| Some((*id, (*latest.borrow())?)))
            .collect()
    }
}

/// Probes one broker until the receiver is dropped.
async fn run(endpoint: Endpoint, peers: Arc<PeerPool>, latest: watch::Sender<Latest>) {
    loop {
        let (line, pause) = match peers.probe_api_versions(&endpoint).await {
            Ok(response) => (version::from_api_versions(&response), PROBE_INTERVAL),
            Err(error) => {
                tracing::debug!(%endpoint, %error, "Failed to detect a broker's release");
                (None, RETRY_BACKOFF)
            }
        };
        latest.send_replace(line);
        if timeout(pause, latest.closed()).await.is_ok() {
            return;
        }
    }
}
