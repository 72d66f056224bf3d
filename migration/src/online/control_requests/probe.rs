//! Probes whether brokers accept a node before it becomes their controller. A cluster whose brokers reject it
//! would have no controller.

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ListenerRecord;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ControlRequestType, ErrorCode, UpdateMetadataRequest,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId};

use super::contents::endpoint;
use super::first_error;

/// A probe request for one broker.
#[derive(Clone, Debug)]
pub struct BrokerProbe {
    /// The destination broker.
    pub broker: NodeId,
    /// The broker's inter-broker endpoint.
    pub endpoint: ListenerRecord,
    /// A request that changes nothing on the broker.
    pub request: AnyRequest,
}

/// A broker would not accept requests from this controller.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "broker {broker} would not accept these controllers ({problem}); check inter.broker.listener.name and \
     the credentials in controller.properties, and grant the controllers ClusterAction on the cluster or \
     add them to super.users on all brokers"
)]
pub struct ProbeError {
    /// The broker that failed the probe.
    pub broker: NodeId,
    /// The broker's error, or the reason it is unreachable.
    pub problem: String,
}

/// Builds a probe for each unfenced ZooKeeper-mode broker. A broker authorizes the sender first, and then
/// rejects the probe's invalid broker epoch.
///
/// # Errors
///
/// [`ProbeError`] if a broker has no listener named `listener`.
pub fn broker_probes(
    image: &MetadataImage,
    listener: &str,
    node_id: NodeId,
) -> Result<Vec<BrokerProbe>, ProbeError> {
    let brokers = image.brokers.values();
    let live = brokers.filter(|broker| broker.is_migrating_zk_broker && !broker.fenced);
    let probes = live.map(|broker| {
        let request = UpdateMetadataRequest {
            controller_id: node_id,
            is_kraft_controller: true,
            broker_epoch: BrokerEpoch(0),
            request_type: ControlRequestType::Incremental,
            ..Default::default()
        };
        Ok(BrokerProbe {
            broker: broker.broker_id,
            endpoint: endpoint(broker, listener).cloned().ok_or_else(|| ProbeError {
                broker: broker.broker_id,
                problem: format!("it has no listener named {listener}"),
            })?,
            request: AnyRequest::UpdateMetadata(request),
        })
    });
    probes.collect()
}

/// Returns the error in a probe response, other than the expected stale broker epoch.
pub fn probe_error_code(response: &AnyResponse) -> Option<ErrorCode> {
    first_error(response).filter(|error| *error != ErrorCode::StaleBrokerEpoch)
}
