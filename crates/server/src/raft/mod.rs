//! Drives the Raft node: its thread, its outgoing requests and its published status.

mod channel;
pub(crate) mod driver;
mod log_reader;
mod status;

use std::sync::Arc;
use std::time::Duration;

use channel::RaftChannel;
use driver::RaftDriver;
pub(crate) use driver::{RaftEvent, RaftHandle, RaftWatch};
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_network::clock::{Clock, wall};
use kraft_bridge_network::random_bytes;
use kraft_bridge_protocol::Now;
use kraft_bridge_raft::log::{Directory, Log};
use kraft_bridge_raft::node::{self, Node, NodeError};
use kraft_bridge_raft::storage::file_names;
pub(crate) use log_reader::{CommittedChunk, PendingSnapshot};
pub(crate) use status::RaftStatus;
use tokio::runtime::Builder;

use crate::ServeError;
use crate::error::LoaderError;
use crate::startup::{DirectoryIdentity, settings};
use crate::workers::{ThreadExit, start_thread};

/// The handles to a running Raft driver.
pub(crate) struct RaftContext {
    pub(crate) handle: RaftHandle,
    pub(crate) watch: RaftWatch,
    /// The connections to the other controllers.
    pub(crate) peers: Arc<PeerPool>,
    /// The node's monotonic clock.
    pub(crate) clock: Clock,
}

/// Opens the log and starts the Raft driver on its own thread. The node joins the quorum only if the log
/// passes `check_log`.
pub(crate) fn start(
    config: &KafkaConfig,
    identity: &DirectoryIdentity,
    keeps_leadership: bool,
    check_log: fn(&Log) -> Result<(), LoaderError>,
) -> Result<(RaftContext, ThreadExit<Result<(), NodeError>>), ServeError> {
    let (handle, events) = driver::queue();
    let (peers, lost) = PeerPool::new(&config.quorum_client()?)?;
    let peers = Arc::new(peers);
    let (node, initial) = start_node(config, identity, keeps_leadership, check_log)?;
    // Start the clock only now: opening the log may take longer than the fetch timeout.
    let clock = Clock::start();
    // Sharing a thread with the peer connections means that a follower wakes up only once per fetch.
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let channel = RaftChannel::new(Arc::clone(&peers), lost, runtime.handle().clone(), handle.clone());
    let (driver, watch) = RaftDriver::new(node, clock, initial, channel, &handle);
    let exit = start_thread("raft", move || runtime.block_on(driver.run(events)))?;
    let context = RaftContext {
        handle,
        watch,
        peers,
        clock,
    };
    Ok((context, exit))
}

/// Opens the log directory, checks it and starts the Raft node. Returns it with its initial effects.
fn start_node(
    config: &KafkaConfig,
    identity: &DirectoryIdentity,
    keeps_leadership: bool,
    check_log: fn(&Log) -> Result<(), LoaderError>,
) -> Result<(Node, Vec<node::Outgoing>), ServeError> {
    let seed = u64::from_le_bytes(random_bytes()?);
    let raft = settings::raft(config, identity, keeps_leadership, seed)?;
    let log_config = settings::log(&config.properties)?;
    let disk = Directory::open(&config.metadata_log_dir.join(file_names::METADATA_PARTITION))?;
    let log = Log::open(Arc::new(disk), log_config).map_err(NodeError::from)?;
    check_log(&log)?;
    let now = Now {
        elapsed: Duration::ZERO,
        wall: wall(),
    };
    Ok(Node::start(raft, log, now)?)
}
