//! Connects to the listeners that brokers have registered.

use std::collections::BTreeMap;

use kraft_bridge_network::client::{Handshake, Reach};
use kraft_bridge_plan::sequencer::Scope;
use kraft_bridge_protocol::NodeId;
use tokio::task::JoinSet;

use super::{Listener, Listeners};
use crate::Context;

/// Connects to all listeners of `brokers` at once, and omits a broker without a registration. A listener that was
/// unreachable `before` keeps that result, because each attempt can take seconds.
pub(super) fn connect(
    context: &mut Context<'_>,
    brokers: &[NodeId],
    before: &BTreeMap<NodeId, Listeners>,
) -> anyhow::Result<BTreeMap<NodeId, Listeners>> {
    if brokers.iter().any(|&id| context.observer.listeners(id).is_none()) {
        context.observer.observe(Scope::Partitions);
    }
    let (runtime, mut attempts) = (kraft_bridge_admin::runtime()?, JoinSet::new());
    for &id in brokers {
        for (name, endpoint) in context.observer.listeners(id).unwrap_or_default() {
            let server = endpoint.address();
            let address = server.to_string();
            let earlier = before.get(&id).and_then(|listeners| listeners.get(&name));
            let earlier = earlier.filter(|earlier| earlier.address == address);
            let earlier = earlier.map(|earlier| earlier.handshake.clone());
            let route = context.plan.view.route.clone();
            let attempt = async move {
                let handshake = match earlier {
                    Some(earlier) if earlier.reach == Reach::Unreachable => earlier,
                    _ => {
                        Handshake::perform(&server, endpoint.security_protocol, &route, earlier.as_ref())
                            .await
                    }
                };
                (id, name, Listener::new(address, handshake))
            };
            attempts.spawn_on(attempt, runtime.handle());
        }
    }
    let mut all = BTreeMap::<NodeId, Listeners>::new();
    for (id, name, listener) in runtime.block_on(attempts.join_all()) {
        all.entry(id).or_default().insert(name, listener);
    }
    Ok(all)
}
