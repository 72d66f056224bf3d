//! Simulated brokers that register and send heartbeats.

use anyhow::{bail, ensure};
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, BrokerHeartbeatRequest, BrokerRegistrationRequest, RegisteredListener,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Offset, Uuid};

use super::leader::send_to_leader;

/// Builds a registration without supported features.
pub fn registration(id: NodeId, cluster_id: &str) -> BrokerRegistrationRequest {
    let number = u128::try_from(id.0).expect("ids are positive");
    BrokerRegistrationRequest {
        broker_id: id,
        cluster_id: cluster_id.to_owned(),
        incarnation_id: Uuid::from_u128(0x1000_0000_0000 + number),
        listeners: vec![RegisteredListener {
            name: "PLAINTEXT".to_owned(),
            host: "localhost".to_owned(),
            port: 9092,
            ..Default::default()
        }],
        log_dirs: vec![Uuid::from_u128(0x2000_0000_0000 + number)],
        ..Default::default()
    }
}

/// Registers a broker with the active controller and unfences it.
pub fn register(ports: &[u16], broker: BrokerRegistrationRequest) -> anyhow::Result<BrokerEpoch> {
    let id = broker.broker_id;
    let (mut connection, response, _) = send_to_leader(ports, &AnyRequest::BrokerRegistration(broker))?;
    let AnyResponse::BrokerRegistration(response) = response else {
        bail!("{response:?}");
    };
    let reply = connection.call(&heartbeat(id, response.broker_epoch, false))?;
    ensure!(
        matches!(&reply, AnyResponse::BrokerHeartbeat(reply) if !reply.is_fenced),
        "{reply:?}"
    );
    Ok(response.broker_epoch)
}

/// Builds the heartbeat of a broker that is caught up, optionally requesting to be fenced.
pub fn heartbeat(broker_id: NodeId, broker_epoch: BrokerEpoch, want_fence: bool) -> AnyRequest {
    AnyRequest::BrokerHeartbeat(BrokerHeartbeatRequest {
        broker_id,
        broker_epoch,
        current_metadata_offset: Offset(i64::MAX - 1),
        want_fence,
        ..Default::default()
    })
}
