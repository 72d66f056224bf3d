//! The arguments of `plan` for a cluster on hosts with systemd.

use std::path::{self, PathBuf};

use anyhow::Context;
use clap::{ArgGroup, Args};
use kraft_bridge_node::host::archive::Archive;
use kraft_bridge_site::systemd::Access;

use crate::workflows::plan::HostOptions;

/// The hosts, and the releases to install on them.
#[derive(Debug, Args)]
#[command(next_help_heading = "Hosts with systemd")]
#[command(group(ArgGroup::new("hosts").conflicts_with_all(["broker_config", "platform", "image", "namespace", "context"])))]
pub(super) struct HostArgs {
    /// The host of any broker.
    ///
    /// The other brokers are reached under their advertised names, unless you list their hosts too. Also valid with
    /// --refresh.
    #[arg(long, value_name = "[USER@]HOST", num_args = 1.., group = "hosts")]
    ssh: Vec<String>,
    /// An Ansible inventory, instead of --ssh.
    #[arg(long, value_name = "INVENTORY", group = "hosts")]
    ansible: Option<PathBuf>,
    /// The inventory's hosts to contact: those of this cluster's brokers and controllers [default: all].
    #[arg(long, value_name = "PATTERN", requires = "ansible", conflicts_with = "ssh")]
    #[arg(hide_short_help = true)]
    ansible_hosts: Option<String>,
    /// A binary release of Apache Kafka to install.
    ///
    /// Pass the target, and any other that an upgrade or a revert needs; can be repeated. An adjacent .sha512 file is
    /// checked. Also valid with --refresh.
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with_all = ["broker_config", "platform"])]
    kafka_archive: Vec<PathBuf>,
}

impl HostArgs {
    /// Reads the archives.
    pub(super) fn open(self) -> anyhow::Result<HostOptions> {
        let access = match self.ansible {
            Some(file) => {
                file.metadata()
                    .with_context(|| format!("--ansible {}", file.display()))?;
                let pattern = self.ansible_hosts.unwrap_or("all".to_owned());
                Some(Access::Ansible {
                    inventory: path::absolute(file)?,
                    pattern,
                })
            }
            None => (!self.ssh.is_empty()).then_some(Access::Ssh(self.ssh)),
        };
        let archives = self.kafka_archive.iter().map(|path| Archive::open(path));
        Ok(HostOptions {
            access,
            archives: archives.collect::<Result<_, _>>()?,
        })
    }
}
