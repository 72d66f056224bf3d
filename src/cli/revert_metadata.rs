//! `kraft-bridge step revert-metadata`

use std::path::PathBuf;

use clap::Args;
use kraft_bridge_config::View;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_terminal::Output;

use super::Outcome;
use crate::Acceptance;
use crate::workflows::revert::{MetadataRevert, Mode, revert_metadata};

/// Write a KRaft cluster's metadata to ZooKeeper.
///
/// Without --apply, nothing is changed: the command lists what it would write, and what the old release cannot
/// represent. That is possible while the cluster runs.
///
/// With --apply, it saves a backup of the chroot, replaces Kafka's znodes, and verifies them. The chroot must be
/// empty or hold this cluster's outdated tree. Until the tree is verified, brokers cannot elect a controller. After
/// an interruption, run the command again.
///
/// Exit status: 0 if the metadata was or can be written, 1 if there are blockers, 2 on error.
#[derive(Debug, Args)]
pub(crate) struct RevertMetadata {
    /// The directory with the files that `export-metadata` wrote, from all controllers or at least a majority.
    #[arg(long, value_name = "DIR")]
    from: PathBuf,
    /// The ZooKeeper-mode server.properties of every broker. The metadata is written to their zookeeper.connect.
    #[arg(long, value_name = "FILE", num_args = 1.., required = true)]
    old_config: Vec<PathBuf>,
    /// The Kafka release that the brokers will run, from 1.1 to 3.9.
    #[arg(long, value_name = "RELEASE", required_unless_present = "undo")]
    to: Option<ZkRelease>,
    /// JAAS file whose Client section the brokers use to authenticate to ZooKeeper (DIGEST-MD5 or Kerberos).
    #[arg(long, value_name = "FILE")]
    zookeeper_jaas: Option<PathBuf>,
    /// Treat blockers with this code (shown in brackets) as warnings, everywhere or at one znode or key; can be
    /// repeated.
    #[arg(long, value_name = "CODE[@ZNODE]")]
    accept: Vec<Acceptance>,
    /// The backup of the chroot. Default: zookeeper-backup.capture in the --from directory.
    #[arg(long, value_name = "FILE")]
    backup: Option<PathBuf>,
    /// Write the metadata. Without this flag, nothing is changed.
    #[arg(long)]
    apply: bool,
    /// Restore the backup. This is possible until a broker starts in ZooKeeper mode.
    #[arg(long, conflicts_with = "apply")]
    undo: bool,
}

impl RevertMetadata {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let mode = match (self.apply, self.undo) {
            (true, _) => Mode::Apply,
            (_, true) => Mode::Undo,
            _ => Mode::DryRun,
        };
        let output = revert_metadata(&MetadataRevert {
            view: View::LOCAL,
            client: Default::default(),
            backup: self
                .backup
                .unwrap_or_else(|| self.from.join("zookeeper-backup.capture")),
            exports: self.from,
            old_configs: self.old_config,
            zookeeper_jaas: self.zookeeper_jaas,
            release: self.to.unwrap_or(ZkRelease::NEWEST),
            accepted: self.accept.clone(),
            mode,
        })?;
        out.report_unmatched(&self.accept, &output.findings);
        out.print(&output)?;
        Ok(Outcome::from_success(output.is_clear()))
    }
}
