//! `--from` and the other arguments that specify a [`Source`].

use std::path::PathBuf;

use clap::Args;
use kraft_bridge_config::View;
use kraft_bridge_migration::zk::JUTE_MAXBUFFER;
use kraft_bridge_observe::source::Source;

/// Arguments that specify the ZooKeeper-mode cluster to read.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Source")]
pub(crate) struct SourceArgs {
    /// The ZooKeeper-mode cluster: zk://host1:2181,host2:2181/chroot, a broker's server.properties, a
    /// ZooKeeper data directory, a ZooKeeper snapshot file, or a file created by `capture`.
    #[arg(long, value_name = "SOURCE")]
    from: String,
    /// A ZooKeeper-mode broker's server.properties, for settings that are not in the source: the password
    /// encoder secret, TLS, the chroot in a data directory, and static configs.
    #[arg(long, value_name = "FILE")]
    old_config: Option<PathBuf>,
    /// JAAS file whose Client section the brokers use to authenticate to ZooKeeper (DIGEST-MD5 or Kerberos).
    #[arg(long, value_name = "FILE")]
    zookeeper_jaas: Option<PathBuf>,
    /// Maximum number of znodes to read per second from a live ensemble.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    znodes_per_second: Option<u32>,
    /// Maximum number of bytes to request at once from a live ensemble: its jute.maxbuffer.
    #[arg(long, value_name = "BYTES", default_value_t = JUTE_MAXBUFFER)]
    jute_maxbuffer: usize,
    /// File whose first line is the passphrase of an encrypted capture.
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
    /// Kafka's chroot inside a data directory that holds several clusters.
    #[arg(long, value_name = "PATH")]
    chroot: Option<String>,
    /// The ZooKeeper server's dataLogDir, if it is separate from the data directory.
    #[arg(long, value_name = "DIR")]
    zookeeper_log_dir: Option<PathBuf>,
}

impl From<&SourceArgs> for Source {
    fn from(args: &SourceArgs) -> Source {
        let args = args.clone();
        Source {
            view: View::LOCAL,
            client: Default::default(),
            password_encoder: None,
            from: args.from,
            old_config: args.old_config,
            zookeeper_jaas: args.zookeeper_jaas,
            znodes_per_second: args.znodes_per_second,
            jute_maxbuffer: args.jute_maxbuffer,
            passphrase_file: args.passphrase_file,
            chroot: args.chroot,
            zookeeper_log_dir: args.zookeeper_log_dir,
        }
    }
}
