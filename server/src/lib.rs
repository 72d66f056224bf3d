//! A controller node that runs: the shell around `raft`'s node.
//!
//! ```text
//!            server: listeners ─┐            ┌─ Driver, a thread: the node and its log
//!  other nodes                  ├─▶ events ─▶│
//!            client: peers ─────┘            └─▶ status ─▶ Replayer: the image, checkpoints
//!                                                      ├─▶ Controlling: what decides for brokers while this node leads
//!                                                      ├─▶ Migrating: what keeps ZooKeeper in step, as long as brokers need it
//!                                                      └─▶ Registration: who this node is, told to the one that leads
//! ```
//!
//! Nothing here decides anything about the quorum: `raft` does.

mod apis;
mod controller;
mod controller_server;
mod error;
mod http;
mod loader;
mod metrics;
mod migration;
mod raft;
mod startup;
#[cfg(test)]
mod testing;
mod workers;

use std::io;
use std::net::SocketAddr;

pub use controller_server::Running;
pub(crate) use error::ServeError;
use http::Web;
pub use http::html::Page;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_migration::config::OnlineMigration;
pub use raft::driver::Events;
use tokio::runtime::Builder;
use tokio::signal::unix::{SignalKind, signal};

/// Serves as the configuration says until the process is told to stop (SIGTERM, SIGINT) or the node cannot go on.
///
/// With `keeps_leadership` it stays leader once it is, and decides for brokers; else it hands over. It migrates a cluster
/// from ZooKeeper if it is told how. At the address, if there is one, it tells of itself.
///
/// # Errors
///
/// [`ServeError`] says what to do.
pub fn serve(
    config: &KafkaConfig,
    keeps_leadership: bool,
    migration: Option<OnlineMigration>,
    web: Option<SocketAddr>,
) -> Result<(), ServeError> {
    let runtime = Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    runtime.block_on(async {
        let mut node = Running::start(config, keeps_leadership, migration).await?;
        let _web = match web {
            Some(address) => Some(Web::serve(address, node.figures(), node.shown()).await?),
            None => None,
        };
        tokio::select! {
            ended = node.ended() => return ended,
            stopped = told_to_stop() => stopped?,
        }
        node.stop().await
    })
}

async fn told_to_stop() -> io::Result<()> {
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    Ok(())
}
