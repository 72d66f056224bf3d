//! `kraft-bridge step prepare-broker`

use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use kraft_bridge_diagnostics::Acceptance;
use kraft_bridge_log_dir::SegmentSamples;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_node::prepare_broker::{FormatCheck, PrepareMode, prepare_broker, undo_prepare};
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::Method;
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::source::SourceArgs;
use crate::workflows::check_offsets::check_offsets;

/// Prepare a broker's log directories for KRaft mode.
///
/// Run it on the broker's host. Without --apply it only prints the planned changes and reports old message
/// formats, which is safe while the old cluster runs. --apply requires the broker to be stopped. It records
/// every change in `.kraft-bridge-undo` in each log directory, so --undo can revert them until the broker
/// starts in KRaft mode.
///
/// If the broker was started in KRaft mode without this step, --apply restores its -stray directories.
#[derive(Debug, Args)]
pub(crate) struct PrepareBroker {
    /// The server.properties that the broker will be started with in KRaft mode.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Kafka release that the broker will run in KRaft mode. Default: the newest release; with --online, 3.9.
    #[arg(long, value_name = "RELEASE", conflicts_with = "undo")]
    release_version: Option<Release>,
    /// Apply the changes. Without this flag, they are only printed.
    #[arg(long, conflicts_with = "undo")]
    apply: bool,
    /// Revert the changes of an earlier --apply.
    #[arg(long, conflicts_with = "from")]
    undo: bool,
    /// Exit with 1 unless the broker is already prepared. Changes nothing.
    #[arg(long, conflicts_with_all = ["apply", "undo", "online", "check_offsets"])]
    check: bool,
    /// Check the configuration for an online migration; reports a blocker if dual write has not started.
    #[arg(long, conflicts_with_all = ["apply", "undo", "check_offsets"])]
    online: bool,
    /// After restoring -stray directories, only check that every replica has all committed records. Takes the
    /// files written by `record-offsets`, or a directory of them.
    #[arg(long, value_name = "PATH", num_args = 1.., conflicts_with_all = ["apply", "undo"])]
    check_offsets: Vec<PathBuf>,
    /// Continue despite blockers with this code (shown in brackets), including those accepted for `migrate`;
    /// can be repeated.
    #[arg(long, value_name = "CODE[@ZNODE]", conflicts_with = "undo")]
    accept: Vec<Acceptance>,
    #[command(flatten)]
    source: Option<SourceArgs>,
}

impl PrepareBroker {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        if self.undo {
            out.print(&undo_prepare(&self.config)?)?;
            return Ok(Outcome::Done);
        }
        let source = self.source.as_ref().map(Source::from);
        let source = source.context("--from is required; specify the cluster that the broker belongs to")?;
        if !self.check_offsets.is_empty() {
            let output = check_offsets(&self.config, &source, &self.check_offsets)?;
            out.print(&output)?;
            return Ok(Outcome::from_success(output.findings.is_empty()));
        }
        let mode = match (self.apply, self.check, self.online) {
            (true, _, _) => PrepareMode::Apply,
            (_, true, _) => PrepareMode::Check,
            (_, _, true) => PrepareMode::Online,
            _ => PrepareMode::Preview,
        };
        let mut samples = SegmentSamples::default();
        let formats = FormatCheck::Sampled(&mut samples);
        let output = prepare_broker(
            &self.config,
            &source,
            self.release_version,
            &self.accept,
            if self.online {
                Method::Online
            } else {
                Method::Offline
            },
            mode,
            formats,
        )?;
        out.print(&output)?;
        out.report_unmatched(&self.accept, &output.plan.findings);
        Ok(Outcome::from_success(
            !output.plan.is_blocked() && !output.failed_check,
        ))
    }
}
