//! The controller process: the threads, tasks and I/O around the state machines of the `raft`, `controller`
//! and `migration` crates.
//!
//! ```text
//!  listeners ─▶ apis ─┬─▶ raft: drives the Raft node and its log ◀─▶ other controllers
//!                     │     └─▶ loader: replays committed records into the image, writes snapshots
//!                     ├─▶ controller: the active controller's event loop; registers this node
//!                     └─▶ migration: keeps ZooKeeper and its brokers in sync, and monitors parity
//! ```
//!
//! `startup` validates the configuration and the log directory. `http` serves the status page and `metrics`.
//! [`serve`] runs a controller until it receives a signal.
//!
//! # Example
//!
//! Run a controller on a formatted log directory, with metrics on port 9404:
//!
//! ```no_run
//! use std::path::Path;
//!
//! use kraft_bridge_config::KafkaConfig;
//!
//! let config = KafkaConfig::load(Path::new("controller.properties"))?;
//! let (keeps_leadership, migration) = (true, None);
//! kraft_bridge_server::serve(&config, keeps_leadership, migration, Some("127.0.0.1:9404".parse()?))?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod apis;
mod context;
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

use controller_server::ControllerServer;
pub use error::ServeError;
pub use http::html::HtmlPage;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_migration::config::OnlineMigrationConfig;
use tokio::runtime::Builder;
use tokio::signal::unix::{SignalKind, signal};

/// Runs a controller until it receives SIGTERM or SIGINT, or fails.
///
/// If `keeps_leadership` is false, the node resigns whenever it is elected. `migration` enables an online
/// migration. `web` is the address for the metrics and status pages; it overrides
/// `kraft.bridge.metrics.address`. A failure to bind is fatal only for `web`.
///
/// # Errors
///
/// [`ServeError`] if startup fails or the node hits a fatal error.
pub fn serve(
    config: &KafkaConfig,
    keeps_leadership: bool,
    migration: Option<OnlineMigrationConfig>,
    web: Option<SocketAddr>,
) -> Result<(), ServeError> {
    let configured = startup::settings::metrics_address(&config.properties)?;
    let runtime = Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    runtime.block_on(async {
        let mut node = ControllerServer::start(config, keeps_leadership, migration).await?;
        let _web = match (web, configured) {
            (Some(address), _) => Some(node.serve_http(address).await?),
            // `plan` sets the key by default, so a busy port must not stop a migration. A retry could take the port
            // from a broker's exporter while that broker restarts.
            (None, Some(address)) => node
                .serve_http(address)
                .await
                .inspect_err(
                    |error| tracing::warn!(%error, "Running without the status page and the metrics"),
                )
                .ok(),
            (None, None) => None,
        };
        tokio::select! {
            result = node.wait() => return result,
            signaled = shutdown_signal() => signaled?,
        }
        node.stop().await
    })
}

async fn shutdown_signal() -> io::Result<()> {
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    Ok(())
}
