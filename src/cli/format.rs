//! `kraft-bridge step format`

use std::path::PathBuf;

use clap::Args;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_node::format::{FormatOptions, InitialController, format_node};
use kraft_bridge_terminal::Output;

use super::Outcome;

/// Format a node's log directories, like kafka-storage format.
///
/// Use it for a new cluster or an online migration. An offline migration does not need it: `migrate` formats
/// the controllers.
///
/// If the configuration sets zookeeper.metadata.migration.enable=true, the cluster id is read from ZooKeeper
/// and the release from the brokers registered there. Values given on the command line must match them.
#[derive(Debug, Args)]
pub(crate) struct Format {
    /// Configuration file that the node will be started with.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Cluster id, the same on all nodes; create one with `random-uuid`. Required except for an online
    /// migration.
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    cluster_id: Option<String>,
    /// Oldest Kafka release that will run in the cluster. Default: the newest release; for an online
    /// migration, the brokers' inter.broker.protocol.version.
    #[arg(long, value_name = "RELEASE")]
    release_version: Option<Release>,
    /// JAAS file whose Client section authenticates to ZooKeeper, for an online migration.
    #[arg(long, value_name = "FILE")]
    zookeeper_jaas: Option<PathBuf>,
    /// Make this controller the only initial voter of a dynamic quorum. Others can join later.
    #[arg(long, group = "voters")]
    standalone: bool,
    /// Initial voters of a dynamic quorum, as a comma-separated list of id@host:port:directory-id.
    #[arg(long, value_name = "LIST", value_delimiter = ',', group = "voters")]
    initial_controllers: Vec<InitialController>,
    /// Format a controller that will be added to an existing quorum.
    #[arg(long, group = "voters")]
    no_initial_controllers: bool,
}

impl Format {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        out.print(&format_node(&FormatOptions {
            config: self.config,
            cluster_id: self.cluster_id,
            release_version: self.release_version,
            zookeeper_jaas: self.zookeeper_jaas,
            standalone: self.standalone,
            initial_controllers: self.initial_controllers,
            no_initial_controllers: self.no_initial_controllers,
        })?)?;
        Ok(Outcome::Done)
    }
}
