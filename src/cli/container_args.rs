//! The arguments of `plan` for a cluster in containers.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use kraft_bridge_site::containers::Location;
use kraft_bridge_site::containers::compose::Project;
use kraft_bridge_site::containers::images::ImageChoice;
use kraft_bridge_site::containers::kubernetes::StatefulSet;

/// A Compose project or a StatefulSet, and the images to run.
#[derive(Debug, Args)]
#[command(next_help_heading = "Containers")]
#[command(group(
    ArgGroup::new("platform")
        .requires("method")
        .conflicts_with_all(["broker_config", "refresh", "from", "controller_log_dir"])
))]
pub(super) struct ContainerArgs {
    /// The files of the running Compose project.
    #[arg(long, value_name = "FILE", num_args = 1.., group = "platform")]
    compose: Vec<PathBuf>,
    /// The brokers' StatefulSet.
    #[arg(long, value_name = "NAME", group = "platform")]
    statefulset: Option<String>,
    /// The namespace of the StatefulSet.
    ///
    /// The default is that of the context.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["compose", "broker_config", "refresh"])]
    namespace: Option<String>,
    /// The kubectl context [default: the current one].
    #[arg(long, value_name = "NAME", conflicts_with_all = ["compose", "broker_config", "refresh"])]
    #[arg(hide_short_help = true)]
    context: Option<String>,
    /// The image of the target release.
    ///
    /// The default is cp-kafka for its users, or else apache/kafka. Repeat it for another release that an upgrade or a
    /// revert needs, as in 3.9=IMAGE. Also valid with --refresh.
    #[arg(long, value_name = "[RELEASE=]IMAGE", conflicts_with = "broker_config")]
    pub(super) image: Vec<ImageChoice>,
}

impl ContainerArgs {
    /// Reads the definitions; `None` if no platform was given.
    pub(super) fn open(&self) -> anyhow::Result<Option<Location>> {
        Ok(match &self.statefulset {
            Some(name) => Some(Location::StatefulSet(StatefulSet::open(
                name,
                self.namespace.as_deref(),
                self.context.as_deref(),
            )?)),
            None if self.compose.is_empty() => None,
            None => Some(Location::Compose(Project::open(&self.compose)?)),
        })
    }
}
