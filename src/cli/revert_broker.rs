//! `kraft-bridge step revert-broker`

use std::path::PathBuf;

use clap::Args;
use kraft_bridge_diagnostics::{Acceptance, count_blockers};
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_node::revert::broker::{RevertOptions, revert_broker, undo_revert};
use kraft_bridge_terminal::Output;

use super::Outcome;

/// Revert a broker's log directories to ZooKeeper mode.
///
/// Run it on the broker's host. Without --apply it only prints the planned changes and the findings, which is
/// safe while the cluster runs. --apply requires a stopped broker and the exports of stopped controllers. If it is
/// interrupted, no broker can start until it is repeated or undone.
///
/// Nothing is deleted: files are renamed to `.kraft-bridge-aside.…` and listed in `.kraft-bridge-revert` in each
/// log directory, so --undo can restore them until the broker starts in ZooKeeper mode.
#[derive(Debug, Args)]
pub(crate) struct RevertBroker {
    /// The server.properties that the broker has in KRaft mode.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// The server.properties that the broker will be started with in ZooKeeper mode.
    #[arg(long, value_name = "FILE", required_unless_present = "undo")]
    old_config: Option<PathBuf>,
    /// Directory with the files that `export-metadata` wrote on the controllers. For --apply, it must also have the
    /// file zookeeper.written from `revert-metadata --apply`.
    #[arg(long, value_name = "DIR", required_unless_present = "undo")]
    from: Option<PathBuf>,
    /// Kafka release that the broker will run in ZooKeeper mode, from 1.1 to 3.9.
    #[arg(long, value_name = "RELEASE", required_unless_present = "undo")]
    to: Option<ZkRelease>,
    /// Continue despite blockers with this code (shown in brackets); can be repeated.
    #[arg(long, value_name = "CODE[@PATH]")]
    accept: Vec<Acceptance>,
    /// Apply the changes. Without this flag, they are only printed.
    #[arg(long)]
    apply: bool,
    /// Undo the changes of an earlier --apply.
    #[arg(long, conflicts_with_all = ["old_config", "from", "to", "accept", "apply"])]
    undo: bool,
}

impl RevertBroker {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let (Some(old_config), Some(from), Some(to)) = (self.old_config, self.from, self.to) else {
            let output = undo_revert(&self.config)?;
            out.print(&output)?;
            return Ok(Outcome::from_success(output.findings.is_empty()));
        };
        let output = revert_broker(&RevertOptions {
            config: self.config,
            old_config,
            from,
            to,
            accept: self.accept.clone(),
            apply: self.apply,
        })?;
        out.report_unmatched(&self.accept, &output.findings);
        out.print_with(&output, &output.conclusion())?;
        Ok(Outcome::from_success(count_blockers(&output.findings) == 0))
    }
}
