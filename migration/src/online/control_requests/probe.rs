//! Whether brokers would heed a node, before it becomes their controller: a cluster whose brokers refuse it is without one.

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ListenerRecord;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ControlRequestType, ErrorCode, UpdateMetadataRequest,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId};

use super::contents::endpoint;
use super::refusal;

/// What one broker is asked.
#[derive(Clone, Debug)]
pub struct Trial {
    /// The broker.
    pub broker: NodeId,
    /// Where it is reached.
    pub endpoint: ListenerRecord,
    /// Changes nothing there.
    pub request: AnyRequest,
}

/// A broker that would not heed a controller.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "broker {broker} would not heed these controllers ({problem}): correct inter.broker.listener.name and the login in their \
     files, and allow them ClusterAction on the cluster, or name them in super.users of all brokers"
)]
pub struct Unheeded {
    /// The broker.
    pub broker: NodeId,
    /// What it answers, or why it cannot be reached.
    pub problem: String,
}

/// One for each broker in ZooKeeper mode that runs. A broker first looks at what the sender may do, and then at the epoch of the
/// broker that is meant, which is nobody's.
///
/// # Errors
///
/// [`Unheeded`] if a broker has no listener of that name.
pub fn trials(image: &MetadataImage, listener: &str, own: NodeId) -> Result<Vec<Trial>, Unheeded> {
    let brokers = image.brokers.values();
    let live = brokers.filter(|broker| broker.is_migrating_zk_broker && !broker.fenced);
    let trial = live.map(|broker| {
        let request = UpdateMetadataRequest {
            controller_id: own,
            is_kraft_controller: true,
            broker_epoch: BrokerEpoch(0),
            request_type: ControlRequestType::Incremental,
            ..Default::default()
        };
        Ok(Trial {
            broker: broker.broker_id,
            endpoint: endpoint(broker, listener).cloned().ok_or_else(|| Unheeded {
                broker: broker.broker_id,
                problem: format!("it has no listener {listener}"),
            })?,
            request: AnyRequest::UpdateMetadata(request),
        })
    });
    trial.collect()
}

/// Why a broker would not heed the sender, if it says so.
pub fn objection(response: &AnyResponse) -> Option<ErrorCode> {
    refusal(response).filter(|error| *error != ErrorCode::StaleBrokerEpoch)
}
