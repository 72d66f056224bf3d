//! Opens the controller's listeners.

use std::sync::Arc;

use kraft_bridge_network::listener::SocketServer;
use tokio::sync::Mutex;

use super::{ControllerApis, FetchGate};
use crate::ServeError;
use crate::context::NodeContext;
use crate::controller::event_loop::ControllerHandle;
use crate::migration::MigrationApi;
use crate::startup::settings;

/// Starts serving requests on every controller listener. Dropping a server closes its listener.
pub(crate) async fn start(
    node: &NodeContext<'_>,
    controller: ControllerHandle,
    migration: MigrationApi,
) -> Result<Vec<SocketServer>, ServeError> {
    let handler = Arc::new(ControllerApis {
        node_id: node.config.node_id,
        cluster_id: node.identity.cluster_id.clone(),
        static_config: settings::static_config(node.config),
        token_secret: settings::token_secret(&node.config.properties)?,
        raft: node.raft.handle.clone(),
        controller,
        image: Arc::clone(&node.image),
        status: node.raft.watch.status.clone(),
        replayed: node.replayed.clone(),
        migration,
        updating_features: Mutex::default(),
        fetch_gate: FetchGate::default(),
    });
    let mut servers = Vec::new();
    for listener in node.config.controller_listeners()? {
        servers.push(SocketServer::bind(listener, Arc::clone(&handler)).await?);
    }
    Ok(servers)
}
