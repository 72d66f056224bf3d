//! Checks the controller's inter-broker listener against the brokers' registrations in ZooKeeper.

use itertools::Itertools;
use kraft_bridge_config::{InterBrokerListener, protocol_name};
use kraft_bridge_diagnostics::{Blocker, BlockerCode};
use kraft_bridge_protocol::NodeId;

use crate::legacy::Broker;

/// Describes why the controller cannot reach a broker on this listener; `None` if name and protocol match.
pub(super) fn mismatch(listener: &InterBrokerListener, id: NodeId, broker: &Broker) -> Option<Blocker> {
    let blocker = |message: String| Blocker::new(BlockerCode::ListenerMismatch, message).with_brokers([id]);
    let name = &listener.name;
    let Some(endpoint) = broker.endpoints.get(name) else {
        return Some(blocker(format!(
            "the active controller uses the inter-broker listener {name}, but broker {id} advertises only \
             [{}]; set inter.broker.listener.name (and control.plane.listener.name, if used) in the \
             controllers' configuration files to the brokers' value, and restart the controllers",
            broker.endpoints.keys().join(", ")
        )));
    };
    (endpoint.security_protocol != listener.protocol).then(|| {
        blocker(format!(
            "the active controller maps the inter-broker listener {name} to {}, but broker {id} maps it \
                 to {}; correct listener.security.protocol.map in the controllers' configuration files, and \
                 restart the controllers",
            protocol_name(listener.protocol),
            protocol_name(endpoint.security_protocol)
        ))
    })
}
