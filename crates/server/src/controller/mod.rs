//! Runs the controller state machine while this node is the leader, and registers the node.

mod deferred;
pub(crate) mod event_loop;
pub(crate) mod registration;

use std::sync::Arc;

use event_loop::{ControllerEventLoop, ControllerHandle};
use kraft_bridge_controller::ControllerConfig;
use kraft_bridge_migration::config::OnlineMigrationConfig;
use kraft_bridge_network::random_bytes;
use kraft_bridge_protocol::Uuid;
use registration::RegistrationTask;
use tokio::runtime::{Builder, Handle};

use crate::ServeError;
use crate::context::NodeContext;
use crate::metrics::QueueTimes;
use crate::startup::bootstrap::Bootstrap;
use crate::startup::settings;
use crate::workers::Workers;

/// Starts the event loop on its own thread, and the registration task on the current runtime.
pub(crate) fn start(
    node: &NodeContext<'_>,
    bootstrap: Bootstrap,
    keeps_leadership: bool,
    migration: Option<&OnlineMigrationConfig>,
    times: QueueTimes,
    workers: &mut Workers,
) -> Result<ControllerHandle, ServeError> {
    let NodeContext { config, raft, .. } = node;
    let mut settings = settings::controller(config, &node.identity)?;
    if let Some(migration) = migration {
        settings.migration_enabled = true;
        settings.lacks_authorizer = migration.lacks_authorizer;
        settings.encodes_passwords = migration.password_encoder.is_some();
        settings.inter_broker_listener = config.broker_client()?.0;
    }
    let (controller, events) = event_loop::queue(raft.clock);
    let incarnation_id = Uuid::version_4(random_bytes()?);
    let registration = RegistrationTask {
        request: registration::request(config, incarnation_id, migration.is_some())?,
        peers: Arc::clone(&raft.peers),
        image: Arc::clone(&node.image),
        raft: raft.handle.clone(),
        controller: controller.clone(),
        status: raft.watch.status.clone(),
        replayed: node.replayed.clone(),
    };
    tokio::spawn(registration.run());
    let event_loop = ControllerEventLoop {
        keeps_leadership,
        config: ControllerConfig {
            settings,
            bootstrap: bootstrap.records,
        },
        bootstrap_file: bootstrap.file,
        clock: raft.clock,
        heartbeat_timeout: settings::heartbeat_timeout(&config.properties)?,
        times,
        image: Arc::clone(&node.image),
        raft: raft.handle.clone(),
        status: raft.watch.status.clone(),
        leader_epoch: raft.watch.leader_epoch.clone(),
        replayed: node.replayed.clone(),
        runtime: Handle::current(),
    };
    let runtime = Builder::new_current_thread().enable_time().build()?;
    workers.spawn("controller", move |_, stop| {
        runtime.block_on(stop.run_until_stopped(event_loop.run(events)));
    })?;
    Ok(controller)
}
